package guards

import (
	"slices"

	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matchingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/matching/v3"
	descriptorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	limitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// MergeSlot returns a filter slot with the entries of both versions, which serves the old and the new routes. An entry of new takes
// precedence. added holds the names by which routes select the entries and rate limits that old lacks.
func MergeSlot(old, new *ir.Resource) (merged *ir.Resource, added []string) {
	prev, now := decodeSlot(old), decodeSlot(new)
	if len(now.entries) == 0 && len(prev.entries) > 0 {
		return old, nil
	}
	keepsOld := false
	for id, entry := range now.entries {
		if prev.entries[id] == nil {
			added = append(added, id)
		}
		action, limits := decodeLimits(entry)
		if limits == nil {
			continue
		}
		_, oldLimits := decodeLimits(prev.entries[id])
		added = append(added, addedDescriptorNames(oldLimits, limits)...)
		if keepOldLimits(oldLimits, limits) {
			encodeLimits(entry, action, limits)
			keepsOld = true
		}
	}
	for id, entry := range prev.entries {
		if now.entries[id] == nil {
			now.entries[id], keepsOld = entry, true
		}
	}
	if !keepsOld {
		return new, added
	}
	return now.encode(), added
}

// PruneSlot returns a filter slot without the entries and rate limits that have the names, which are those of MergeSlot.
func PruneSlot(r *ir.Resource, names []string) *ir.Resource {
	s, pruned := decodeSlot(r), map[string]bool{}
	for _, name := range names {
		pruned[name] = true
		delete(s.entries, name)
	}
	for _, entry := range s.entries {
		action, limits := decodeLimits(entry)
		if limits == nil {
			continue
		}
		limits.Descriptors = slices.DeleteFunc(limits.Descriptors, func(d *descriptorv3.LocalRateLimitDescriptor) bool {
			return pruned[d.Entries[0].Key]
		})
		limits.RateLimits = slices.DeleteFunc(limits.RateLimits, func(l *routev3.RateLimit) bool {
			return pruned[l.Actions[0].GetMetadata().GetDescriptorKey()]
		})
		encodeLimits(entry, action, limits)
	}
	return s.encode()
}

// decodedSlot is a slot's resource with its entries by id. Changes to them affect encode.
type decodedSlot struct {
	resource *ir.Resource
	filter   *matchingv3.ExtensionWithMatcher
	entries  map[string]*xdsmatcherv3.Matcher_OnMatch
}

// decodeSlot finds no entries in a resource that is not a slot.
func decodeSlot(r *ir.Resource) decodedSlot {
	s, config := decodedSlot{resource: r, filter: &matchingv3.ExtensionWithMatcher{}}, &corev3.TypedExtensionConfig{}
	if proto.Unmarshal(r.Value, config) == nil && config.GetTypedConfig().UnmarshalTo(s.filter) == nil {
		s.entries = s.filter.XdsMatcher.GetMatcherTree().GetExactMatchMap().GetMap()
	}
	return s
}

func (s decodedSlot) encode() *ir.Resource {
	return wire.WithMessage(s.resource, &corev3.TypedExtensionConfig{Name: s.resource.Name, TypedConfig: new(checks.Errors).Pack("", s.filter)})
}

// decodeLimits returns nil if the entry is not a local rate limit filter.
func decodeLimits(entry *xdsmatcherv3.Matcher_OnMatch) (*compositev3.ExecuteFilterAction, *limitv3.LocalRateLimit) {
	action, limits := &compositev3.ExecuteFilterAction{}, &limitv3.LocalRateLimit{}
	if entry.GetAction().GetTypedConfig().UnmarshalTo(action) != nil || action.GetTypedConfig().GetTypedConfig().UnmarshalTo(limits) != nil {
		return nil, nil
	}
	if limits.StatPrefix == closedStatPrefix { // closedFilter must stay whole.
		return nil, nil
	}
	return action, limits
}

// encodeLimits puts the results of decodeLimits back into their entry.
func encodeLimits(entry *xdsmatcherv3.Matcher_OnMatch, action *compositev3.ExecuteFilterAction, limits *limitv3.LocalRateLimit) {
	action.TypedConfig.TypedConfig = build.Pack(limits)
	entry.GetAction().TypedConfig = build.Pack(action)
}

// addedDescriptorNames returns the descriptor keys and values that only new has.
func addedDescriptorNames(old, new *limitv3.LocalRateLimit) (names []string) {
	known := map[string]bool{"": true}
	for _, d := range old.GetDescriptors() {
		for _, e := range d.Entries {
			known[e.Key], known[e.Value] = true, true
		}
	}
	for _, d := range new.Descriptors {
		for _, e := range d.Entries {
			names = append(names, e.Key, e.Value)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return known[name] })
}

// keepOldLimits adds the descriptors and actions of old that new lacks, and reports whether there are any.
func keepOldLimits(old, new *limitv3.LocalRateLimit) bool {
	before := len(new.Descriptors) + len(new.RateLimits)
	new.Descriptors = appendMissing(new.Descriptors, old.GetDescriptors(), func(d *descriptorv3.LocalRateLimitDescriptor) proto.Message {
		return &descriptorv3.LocalRateLimitDescriptor{Entries: d.Entries}
	})
	new.RateLimits = appendMissing(new.RateLimits, old.GetRateLimits(), func(r *routev3.RateLimit) proto.Message { return r })
	return len(new.Descriptors)+len(new.RateLimits) > before
}

// appendMissing appends the elements of more whose key is not in the list.
func appendMissing[T any](list, more []T, key func(T) proto.Message) []T {
	encode := func(x T) string { return string(new(checks.Errors).Marshal("", key(x))) }
	present := map[string]bool{}
	for _, x := range list {
		present[encode(x)] = true
	}
	for _, x := range more {
		if !present[encode(x)] {
			list = append(list, x)
		}
	}
	return list
}
