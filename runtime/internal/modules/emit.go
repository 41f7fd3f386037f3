package modules

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

const typePrefix = "type.googleapis.com/"

// resourceTypes lists the Envoy resource types that modules may read, in the order of their units.
var resourceTypes = []string{ir.TypeCluster, ir.TypeEndpoint, ir.TypeListener, ir.TypeRouteConfig}

// resourceCache caches the units of phase xds between compiles.
type resourceCache struct {
	caches unitCaches[*ir.Resource]
	// joined is the last result of join. joinedFrom is empty if that call reported a conflict.
	joined     ir.ResourceSet
	joinedFrom joinInput
	// configs is nil unless the units have only the heads of route configurations.
	configs map[string]*splitConfig
	// buckets are the members of the units for clusters.
	clusters []*ir.Resource
	buckets  []clusterBucket
}

// joinInput has the resources that the modules received, and their results by unit.
type joinInput struct {
	set     ir.ResourceSet
	results [][]*ir.Resource
}

func (in joinInput) equal(other joinInput) bool {
	return maps.EqualFunc(in.set, other.set, slices.Equal) && slices.EqualFunc(in.results, other.results, slices.Equal)
}

type clusterBucket struct {
	key     string
	members []*ir.Resource
}

// bucketsOf groups clusters into units. Most edits change no cluster, and reuse the groups.
func (n *resourceCache) bucketsOf(clusters []*ir.Resource) []clusterBucket {
	if slices.Equal(clusters, n.clusters) {
		return n.buckets
	}
	n.clusters = clusters
	n.buckets = nil
	identify := func(r *ir.Resource) (string, []ir.Origin) { return r.Name, r.Origins }
	addBuckets(clusters, identify, func(key string, members []*ir.Resource) { n.buckets = append(n.buckets, clusterBucket{key, members}) })
	return n.buckets
}

func (n *resourceCache) units(p *ir.Program, set ir.ResourceSet, read readSet) []cachedUnit[*ir.Resource] {
	var out []cachedUnit[*ir.Resource]
	add := func(key string, members []*ir.Resource) {
		m := n.caches.get(key, members, func(r *ir.Resource, h *hasher) []snapshot.Ref {
			h.add(hashText([]byte(r.Name)))
			h.add(hashText(r.Value))
			return r.Origins
		})
		if m.items == nil {
			m.items = sync.OnceValue(func() []abi.Item { return resourceItems(members) })
		}
		items := func() []abi.Item { return slices.Clone(m.items()) } // Callers sort them.
		unit := wasm.Unit{Key: key, Tenant: m.tenant, Hash: m.hash, Divide: resourceDivider(p, members), Items: items}
		out = append(out, cachedUnit[*ir.Resource]{cache: m, unit: unit})
		out[len(out)-1].unit.Origins = func() wasm.Origins { return m.regoOrigins.of(p, members) }
	}
	for _, url := range resourceTypes {
		if !read.has(resourceKind(url)) {
			continue
		}
		if url != ir.TypeCluster {
			for _, r := range set[url] {
				add(strings.TrimPrefix(resourceKind(url), kindPrefixXDS)+" "+r.Name, []*ir.Resource{r})
			}
			continue
		}
		for _, b := range n.bucketsOf(set[url]) {
			add(b.key, b.members)
		}
	}
	n.caches.sweep()
	return out
}

// resourceItems returns the resources as translators receive them.
func resourceItems(resources []*ir.Resource) (items []abi.Item) {
	for _, r := range resources {
		if text, err := envoy.Text(r); err == nil {
			items = append(items, abi.Item{Kind: resourceKind(r.Type), Name: r.Name, Value: text})
		}
	}
	return items
}

func resourceKind(url string) string { return kindPrefixXDS + strings.TrimPrefix(url, typePrefix) }

var _ translators.ResourceReader = (*run)(nil)

// ReadsResources implements translators.ResourceReader.
func (r *run) ReadsResources(typeURL string) bool {
	return phaseReads(r.set, abi.XDS).has(resourceKind(typeURL))
}

// Emit implements translators.Extension.
func (r *run) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	defer r.recordIdleRego() // This is the last phase that writes.
	r.inputs.resources = set
	n := &r.modules.resources
	read := phaseReads(r.set, abi.XDS)
	if read.none() {
		*n = resourceCache{}
		return set, nil
	}
	input := n.split(set, r.UsesOnlyHeads())
	units := n.units(r.inputs.program, input, read)
	xds := phase[*ir.Resource]{name: abi.XDS, decode: r.modules.parsed.decodeResources, closed: closedResources}
	found := xds.run(r, r.inputs.program, units)
	r.modules.parsed.clear()
	found = append(found, r.writesBeyondGrants(units)...)
	r.emitted = units
	n.advanceHosts(units)
	touched := map[string]bool{}
	for _, u := range units {
		if m := u.cache; !slices.Equal(m.result, m.members) {
			touched[m.members[0].Type] = true
			for _, x := range m.result {
				touched[x.Type] = true
			}
		}
	}
	if len(touched) == 0 {
		return set, found
	}
	output := n.withHosts(n.join(input, units, touched, &found))
	return restrictResources(output, r.inputs.program, units), found
}

// decodeResources decodes the resources of an outcome. Unchanged resources keep their pointers.
func (p *parsedResources) decodeResources(m *unitCache[*ir.Resource], key string, o *wasm.Outcome) {
	originals := map[string]*ir.Resource{}
	for _, r := range m.members {
		originals[resourceKind(r.Type)+"\x00"+r.Name] = r
	}
	originalTexts := map[string][]byte{}
	for _, i := range m.items() {
		originalTexts[i.Kind+"\x00"+i.Name] = i.Value
	}
	last := m.result
	m.result, m.writes, m.diagnostics = []*ir.Resource{}, nil, nil
	for _, i := range o.Items {
		original := originals[i.Kind+"\x00"+i.Name]
		if text, found := originalTexts[i.Kind+"\x00"+i.Name]; found && bytes.Equal(text, i.Value) {
			m.result = append(m.result, original)
			continue
		}
		origins := m.origins
		if original != nil {
			origins = original.Origins
		}
		parsed, err := p.parse(i, origins)
		if err != nil {
			m.diagnostics = append(m.diagnostics, invalidResource(i, err, original)...)
			if original != nil {
				m.result = append(m.result, closedResources(original)...)
			}
			continue
		}
		if original != nil && parsed.Version == original.Version {
			parsed = original
		}
		if k := slices.IndexFunc(last, func(l *ir.Resource) bool {
			return l.Type == parsed.Type && l.Name == parsed.Name && l.Version == parsed.Version && slices.Equal(l.Origins, parsed.Origins)
		}); k >= 0 {
			parsed = last[k]
		}
		m.result = append(m.result, parsed)
	}
	for _, w := range o.Writes {
		objects := m.origins
		if original := originals[w.Kind+"\x00"+w.Name]; original != nil {
			objects = original.Origins
		}
		m.writes = append(m.writes, wasmroutes.Written(w, abi.XDS, key, objects))
	}
}

// invalidResource reports an invalid item on each source object of the original resource, which may be nil.
func invalidResource(i abi.Item, err error, original *ir.Resource) []snapshot.Diagnostic {
	d := snapshot.Diagnostic{Severity: snapshot.Error, Code: codeInvalid, Message: fmt.Sprintf("%s %s: %s", i.Kind, i.Name, err)}
	var rule *envoy.Violation
	if errors.As(err, &rule) {
		d.Code = rule.Code
	}
	if original == nil || len(original.Origins) == 0 {
		return []snapshot.Diagnostic{d}
	}
	out := make([]snapshot.Diagnostic, len(original.Origins))
	for k, o := range original.Origins {
		out[k], out[k].Object = d, o
	}
	return out
}

// join returns a copy of the set with the units' results.
func (n *resourceCache) join(set ir.ResourceSet, units []cachedUnit[*ir.Resource], touched map[string]bool, found *[]snapshot.Diagnostic) ir.ResourceSet {
	from := joinInput{set: maps.Clone(set)}
	for _, u := range units {
		from.results = append(from.results, u.cache.result)
	}
	if from.equal(n.joinedFrom) {
		return n.joined
	}
	n.joinedFrom = from
	out := maps.Clone(set)
	// The back end's own resources take precedence over added ones of the same name.
	var own, added []*ir.Resource
	hasUnit := map[string]bool{} // by type
	for _, u := range units {
		hasUnit[u.cache.members[0].Type] = true
		for _, x := range u.cache.result {
			if !u.cache.changed || slices.ContainsFunc(u.cache.members, func(m *ir.Resource) bool { return m.Name == x.Name && m.Type == x.Type }) {
				own = append(own, x)
			} else {
				added = append(added, x)
			}
		}
	}
	for url := range touched {
		if !hasUnit[url] {
			own = append(own, set[url]...)
		}
	}
	lists := map[string][]*ir.Resource{}
	taken := map[[2]string]*ir.Resource{}
	for _, x := range append(own, added...) {
		id := [2]string{x.Type, x.Name}
		if other := taken[id]; other == nil {
			taken[id], lists[x.Type] = x, append(lists[x.Type], x)
		} else if other.Version != x.Version { // several units may add the same resource
			n.joinedFrom = joinInput{}
			*found = append(*found, snapshot.Diagnostic{Severity: snapshot.Error, Code: codeInvalid,
				Message: fmt.Sprintf("a translator generates %s %s, but an existing one with that name takes precedence", resourceKind(x.Type), x.Name)})
		}
	}
	for url := range touched {
		list, last := lists[url], n.joined[url]
		slices.SortStableFunc(list, func(a, b *ir.Resource) int { return strings.Compare(a.Name, b.Name) })
		out[url] = reuseIfEqual(list, &last)
	}
	n.joined = out
	return out
}

// closedResources returns the replacements for resources that must fail closed. A listener has none.
func closedResources(all ...*ir.Resource) []*ir.Resource {
	out := []*ir.Resource{}
	for _, x := range all {
		if c := envoy.Closed(x); c != nil {
			out = append(out, c)
		}
	}
	return out
}
