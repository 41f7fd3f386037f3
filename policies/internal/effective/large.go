package effective

import (
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/policies/internal/part"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file replaces the large values of an input with placeholders, and derives each such value once for all routes.

// A text or map is large from largeBytes, and a list of addresses from largeRanges.
const (
	largeBytes  = 1024
	largeRanges = 50
)

// largeValues caches values by the IR nodes that they come from.
type largeValues struct{ sync.Map }

// derived is a value with placeholders, and their parts.
type derived[T any] struct {
	value T
	parts partSet
}

// once returns the result of derive for a key, and keeps its parts alive for the builder's inputs.
func once[T any](b *builder, key any, derive func(*partSet) T) T {
	cached, _ := b.large.Load(key)
	d, isKnown := cached.(*derived[T])
	if !isKnown {
		d = &derived[T]{}
		d.value = derive(&d.parts)
		if len(d.parts) > 0 {
			b.large.Store(key, d)
		}
	}
	for _, p := range d.parts {
		if !slices.Contains(b.parts, p) {
			b.parts = append(b.parts, p)
		}
	}
	return d.value
}

// partSet collects parts. Its methods return a small value itself, and otherwise a placeholder.
type partSet []*part.Part

func (s *partSet) add(value any) (name string) {
	p := part.Of(marshal(value))
	*s = append(*s, p)
	return p.Name
}

func (s *partSet) text(text string) string {
	if len(text) < largeBytes {
		return text
	}
	return s.add(text)
}

func (s *partSet) ranges(list []string) []string {
	if len(list) < largeRanges {
		return list
	}
	return []string{s.add(list)}
}

func (s *partSet) entries(entries map[string]string) map[string]string {
	size := 0
	for key, value := range entries {
		size += len(key) + len(value)
	}
	if size < largeBytes {
		return entries
	}
	return map[string]string{s.add(entries): ""}
}

func (b *builder) sharedText(text string) string {
	return once(b, text, func(s *partSet) string { return s.text(text) })
}

func (b *builder) sharedDescription(f *ir.Feature) string {
	return once(b, f, func(s *partSet) string { return s.text(f.String()) })
}

func (b *builder) sharedRanges(ranges []ir.AddressRange) []string {
	if len(ranges) < largeRanges {
		return cidrs(ranges)
	}
	type slice struct {
		first  *ir.AddressRange
		length int
	}
	return once(b, slice{&ranges[0], len(ranges)}, func(s *partSet) []string { return s.ranges(cidrs(ranges)) })
}

func (b *builder) sharedIPRules(all []*ir.AddressRules, proxied bool) IPRules {
	if len(all) == 0 {
		return IPRules{}
	}
	var key any = proxied // A slice is not comparable, but nested pairs are.
	for _, rules := range all {
		key = [2]any{key, rules}
	}
	return once(b, key, func(s *partSet) IPRules {
		combined := ipRules(all, proxied)
		return IPRules{Allow: s.ranges(combined.Allow), Deny: s.ranges(combined.Deny)}
	})
}
