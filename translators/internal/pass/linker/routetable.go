package linker

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// routeTable indexes all route fragments by host pattern and by label, and holds the route sets. A set watches the buckets and labels
// that can contain its routes, so a changed fragment updates only the sets that may select it.
type routeTable struct {
	buckets map[pattern]*bucket
	// sections holds the routes of each section. Hosts never select those.
	sections map[string]*sectionTable
	// regexes holds the buckets of regular expression patterns, which match every host without a selector.
	regexes map[pattern]*bucket
	// labels lists fragments by "key\x00value", for hosts that select by label.
	labels map[string]map[*ir.RouteFragment]struct{}
	// sets holds every route set by key; bySelector those that find their routes by a label pair.
	sets       map[string]*routeSet
	bySelector map[string]map[*routeSet]struct{}
	// globs indexes the buckets of host globs. It is nil after one was added or removed.
	globs *hostname.Index[*bucket]
	// attached counts the sets that hold each fragment. unattached holds the fragments that are in no set.
	attached   map[*ir.RouteFragment]int
	unattached map[*ir.RouteFragment]struct{}
	// touched maps the buckets that changed since the last Link to whether they were empty then. An added or removed host pattern
	// invalidates the hosts' bucket lists.
	touched  map[*bucket]bool
	variants variants
}

// sectionTable indexes the routes of one section by host name.
type sectionTable struct{ names map[string]*bucket }

// pattern is a host pattern without port.
type pattern struct {
	kind  ir.HostPatternKind
	value string
}

func (p pattern) String() string { return string('0'+rune(p.kind)) + p.value }

// bucket holds the fragments of one host pattern, and the sets that watch it. A set without a selector has all those fragments.
type bucket struct {
	pattern   pattern
	section   string // "" for the routes that hosts select
	fragments map[*ir.RouteFragment]struct{}
	sets      []*routeSet
}

func newRouteTable() routeTable {
	t := routeTable{
		buckets:    map[pattern]*bucket{},
		sections:   map[string]*sectionTable{},
		touched:    map[*bucket]bool{},
		regexes:    map[pattern]*bucket{},
		labels:     map[string]map[*ir.RouteFragment]struct{}{},
		sets:       map[string]*routeSet{},
		bySelector: map[string]map[*routeSet]struct{}{},
		attached:   map[*ir.RouteFragment]int{},
		unattached: map[*ir.RouteFragment]struct{}{},
		variants:   newVariants(),
	}
	t.bucket(everyHost)
	return t
}

// reserve preallocates an empty table for n fragments.
func (t *routeTable) reserve(n int) {
	t.attached = make(map[*ir.RouteFragment]int, n)
	t.unattached = make(map[*ir.RouteFragment]struct{}, n)
	t.variants.redirects = make(map[redirectKey]*ir.Route, n)
}

// everyHost is the pattern of routes that attach to every host, regardless of its selector. Its bucket always exists.
var everyHost = pattern{kind: ir.HostEvery}

func (t *routeTable) bucket(p pattern) *bucket {
	b := t.buckets[p]
	if b == nil {
		b = &bucket{pattern: p, fragments: map[*ir.RouteFragment]struct{}{}}
		t.buckets[p], t.globs = b, nil
		if p.kind == ir.HostRegex {
			t.regexes[p] = b
		}
	}
	return b
}

// prune removes the dropped sets from the buckets, and deletes empty buckets.
func (t *routeTable) prune() {
	for p, b := range t.buckets {
		t.unwatchDropped(b)
		if len(b.fragments) == 0 && p != everyHost {
			t.deleteBucket(b)
		}
	}
	t.pruneSections()
}

func (t *routeTable) deleteBucket(b *bucket) {
	if b.section == "" {
		delete(t.buckets, b.pattern)
		delete(t.regexes, b.pattern)
		t.globs = nil
		return
	}
	names := t.sections[b.section].names
	delete(names, b.pattern.value)
	if len(names) == 0 {
		delete(t.sections, b.section)
	}
}

func (b *bucket) unwatch(s *routeSet) {
	b.sets = slices.DeleteFunc(b.sets, func(other *routeSet) bool { return other == s })
}

func (t *routeTable) unwatchDropped(b *bucket) {
	b.sets = slices.DeleteFunc(b.sets, func(s *routeSet) bool { return t.sets[s.key] != s })
}

func patternOf(f *ir.RouteFragment) pattern {
	if f.Hosts.Kind == ir.HostNone || f.Hosts.Kind == ir.HostEvery {
		return pattern{kind: f.Hosts.Kind}
	}
	return pattern{f.Hosts.Kind, f.Hosts.Value}
}

func labelPairs(f *ir.RouteFragment) []string {
	out := make([]string, 0, len(f.Labels))
	for k, v := range f.Labels {
		out = append(out, k+"\x00"+v)
	}
	if isChallenge(f) {
		out = append(out, challengePair)
	}
	return out
}

func (t *routeTable) add(f *ir.RouteFragment) {
	b := t.bucketOf(f)
	t.touch(b)
	b.fragments[f] = struct{}{}
	t.unattached[f] = struct{}{}
	for _, s := range b.sets {
		t.offer(s, f)
	}
	if f.Section != "" {
		return
	}
	for _, pair := range labelPairs(f) {
		posting := t.labels[pair]
		if posting == nil {
			posting = map[*ir.RouteFragment]struct{}{}
			t.labels[pair] = posting
		}
		posting[f] = struct{}{}
		for s := range t.bySelector[pair] {
			t.offer(s, f)
		}
	}
}

// offer attaches a fragment that the set watches, unless its selector rejects it.
func (t *routeTable) offer(s *routeSet, f *ir.RouteFragment) {
	if s.host.Select == nil || hostSelects(s.host, f) {
		t.attach(s, f)
	} else if s.hides(f) {
		s.add(f) // It is still reported as unattached.
	}
}

// bucketOf returns the fragment's bucket, and creates it if necessary.
func (t *routeTable) bucketOf(f *ir.RouteFragment) *bucket {
	if f.Section != "" {
		return t.sectionBucket(f)
	}
	return t.bucket(patternOf(f))
}

func (t *routeTable) remove(f *ir.RouteFragment) {
	b := t.bucketOf(f)
	t.touch(b)
	delete(b.fragments, f)
	for _, s := range b.sets {
		t.detach(s, f)
	}
	for _, pair := range labelPairs(f) {
		delete(t.labels[pair], f)
		if len(t.labels[pair]) == 0 {
			delete(t.labels, pair)
		}
		for s := range t.bySelector[pair] {
			t.detach(s, f)
		}
	}
	delete(t.attached, f)
	delete(t.unattached, f)
}

// touch must be called before a bucket changes.
func (t *routeTable) touch(b *bucket) {
	if _, ok := t.touched[b]; !ok {
		t.touched[b] = len(b.fragments) == 0
	}
}

// takeChanges returns the buckets of the host patterns that were added or removed since the last call.
func (t *routeTable) takeChanges() (patterns []*bucket) {
	for b, wasEmpty := range t.touched {
		if wasEmpty != (len(b.fragments) == 0) {
			patterns = append(patterns, b)
		}
	}
	t.touched = map[*bucket]bool{} // a cleared map would keep its size, which each later range would pay for
	return patterns
}

func (t *routeTable) attach(s *routeSet, f *ir.RouteFragment) {
	if s.add(f) {
		t.attached[f]++
		s.challenges += btoi(isChallenge(f))
		delete(t.unattached, f)
	}
}

func (t *routeTable) detach(s *routeSet, f *ir.RouteFragment) {
	wasPresent := s.remove(f)
	if wasPresent && !s.hides(f) {
		s.challenges -= btoi(isChallenge(f))
		t.release(f)
	}
}

// release records that one set no longer holds the fragment.
func (t *routeTable) release(f *ir.RouteFragment) {
	t.attached[f]--
	if t.attached[f] <= 0 {
		delete(t.attached, f)
		t.unattached[f] = struct{}{}
	}
}

// bucketsOf returns the non-empty buckets that match a server name, sorted.
func (t *routeTable) bucketsOf(sni string) []*bucket {
	var out []*bucket
	take := func(p pattern) {
		if b := t.buckets[p]; b != nil && len(b.fragments) > 0 {
			out = append(out, b)
		}
	}
	take(everyHost)
	for p := range t.regexes {
		take(p)
	}
	if strings.Contains(sni, "*") {
		if t.globs == nil {
			globs := filter(slices.Collect(maps.Values(t.buckets)), func(b *bucket) bool { return b.pattern.kind == ir.HostGlob })
			t.globs = hostname.NewIndex(globs, func(b *bucket) string { return b.pattern.value })
		}
		for _, b := range t.globs.Overlapping(sni) {
			take(b.pattern)
		}
	} else {
		for glob := range hostname.Covering(sni) {
			take(pattern{ir.HostGlob, glob})
		}
	}
	slices.SortFunc(out, func(a, b *bucket) int {
		return cmp.Or(cmp.Compare(a.pattern.kind, b.pattern.kind), strings.Compare(a.pattern.value, b.pattern.value))
	})
	return out
}

// setFor returns the host's route set. If no set has the key, it adapts last, the host's previous set, so that unchanged groups are
// not relinked. It creates a new set if last is nil, is unsuitable, or has a key in claimed, which means that a host still uses it.
func (t *routeTable) setFor(h *ir.HostFragment, key string, buckets []*bucket, last *routeSet, claimed map[string]bool) *routeSet {
	if h.Select != nil {
		return t.selectorSet(h, key)
	}
	if s := t.sets[key]; s != nil {
		return s
	}
	s := last
	if s == nil || s.host.Select != nil || s.host.SNI != h.SNI || claimed[s.key] || t.sets[s.key] != s {
		expected := 0
		for _, b := range buckets {
			expected += len(b.fragments)
		}
		s = newRouteSet(h, expected)
	} else {
		delete(t.sets, s.key)
	}
	s.key = key
	t.sets[key] = s
	t.watch(s, buckets)
	return s
}

// watch replaces the buckets of a set.
func (t *routeTable) watch(s *routeSet, buckets []*bucket) {
	if slices.Equal(s.buckets, buckets) {
		return
	}
	had, wanted := setOf(s.buckets), setOf(buckets)
	for _, b := range s.buckets {
		if !wanted[b] {
			b.unwatch(s)
			for f := range b.fragments {
				t.detach(s, f)
			}
		}
	}
	for _, b := range buckets {
		if !had[b] {
			b.sets = append(b.sets, s)
			for f := range b.fragments {
				t.offer(s, f)
			}
		}
	}
	s.buckets = buckets
}

func setOf(buckets []*bucket) map[*bucket]bool {
	out := make(map[*bucket]bool, len(buckets))
	for _, b := range buckets {
		out[b] = true
	}
	return out
}

// selectorSet returns the set of a host with a selector. If a route must match both the name and the selector, the set watches
// whichever has fewer routes: all Ingresses have the same label, and Mappings that are selected by label often have no name.
func (t *routeTable) selectorSet(h *ir.HostFragment, key string) *routeSet {
	buckets := t.bucketsOf(h.SNI)
	if b := t.buckets[pattern{kind: ir.HostNone}]; b != nil && len(b.fragments) > 0 && !h.SelectAny {
		buckets = append(buckets, b)
	}
	s := t.sets[key]
	if s == nil {
		s = newRouteSet(h, 0)
		s.key, t.sets[key] = key, s
		for k, v := range h.Select {
			s.labels = append(s.labels, k+"\x00"+v)
		}
		if !h.SelectAny {
			s.labels = t.cheaperThan(buckets, s.labels)
		}
		for _, pair := range s.labels {
			if t.bySelector[pair] == nil {
				t.bySelector[pair] = map[*routeSet]struct{}{}
			}
			t.bySelector[pair][s] = struct{}{}
			for f := range t.labels[pair] {
				t.offer(s, f)
			}
		}
	}
	if !s.findsByName() {
		buckets = []*bucket{t.buckets[everyHost]} // probe routes attach to every host, regardless of its selector
	}
	t.watch(s, buckets)
	return s
}

// findsByName reports whether a set with a selector watches the buckets of its host's name.
func (s *routeSet) findsByName() bool { return s.labels == nil || s.host.SelectAny }

// cheaperThan returns the label pairs to watch instead of the buckets, or nil if the buckets have no more routes.
func (t *routeTable) cheaperThan(buckets []*bucket, required []string) (watched []string) {
	cost := 0
	for _, b := range buckets {
		cost += len(b.fragments)
	}
	for _, pair := range required {
		if n := len(t.labels[pair]) + len(t.labels[challengePair]) + len(t.buckets[everyHost].fragments); n < cost {
			watched, cost = []string{pair, challengePair}, n
		}
	}
	return watched
}

// drop removes a set that no host uses any more. The caller must call prune afterwards.
func (t *routeTable) drop(s *routeSet) {
	delete(t.sets, s.key)
	for _, pair := range s.labels {
		delete(t.bySelector[pair], s)
		if len(t.bySelector[pair]) == 0 {
			delete(t.bySelector, pair)
		}
	}
	for _, g := range s.groups {
		for _, f := range g.fragments {
			if !s.hides(f) {
				t.release(f)
			}
		}
	}
}

// setKey names the route set of a host: hosts with equal keys have the same routes.
func setKey(h *ir.HostFragment, buckets []*bucket) string {
	var b strings.Builder
	if h.Select != nil {
		b.WriteString("selector\x00" + h.SNI)
		keys := make([]string, 0, len(h.Select))
		for k, v := range h.Select {
			keys = append(keys, k+"="+v)
		}
		slices.Sort(keys)
		for _, k := range keys {
			b.WriteString("\x00" + k)
		}
		if h.SelectAny {
			b.WriteString("\x00any")
		}
		if h.Shared {
			b.WriteString("\x00shared")
		}
		if h.IngressRulesOnly {
			b.WriteString("\x00except " + strings.Join(h.ExceptNames, " "))
		}
		return b.String()
	}
	for _, k := range buckets {
		b.WriteString(k.pattern.String())
		if k.pattern.kind == ir.HostGlob && k.pattern.value == h.SNI {
			b.WriteByte('=')
		}
		b.WriteByte(0)
	}
	return b.String()
}
