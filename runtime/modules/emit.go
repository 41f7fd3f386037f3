package modules

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

const typePrefix = "type.googleapis.com/"

// resourceTypes are the types whose resources modules may see, in the order in which their units are made.
var resourceTypes = []string{ir.TypeCluster, ir.TypeEndpoint, ir.TypeListener, ir.TypeRouteConfig}

// resources remembers the units of Envoy's resources from one compile to the next.
type resources struct {
	memos memos[*ir.Resource]
	// joined is the last result of join.
	joined ir.ResourceSet
}

func (n *resources) units(p *ir.Program, set ir.ResourceSet, read reads) []memoUnit[*ir.Resource] {
	var out []memoUnit[*ir.Resource]
	add := func(key string, members []*ir.Resource) {
		m := n.memos.get(key, members, func(r *ir.Resource, h *hasher) []snapshot.Ref {
			h.add(hashText([]byte(r.Name)))
			h.add(hashText(r.Value))
			return r.Origins
		})
		out = append(out, memoUnit[*ir.Resource]{memo: m, unit: wasm.Unit{Key: key, Tenant: m.tenant, Hash: m.hash, Divide: resourceDivider(p, members), Items: func() []abi.Item {
			var items []abi.Item
			for _, r := range members {
				if text, err := envoy.Text(r); err == nil {
					items = append(items, abi.Item{Kind: resourceKind(r.Type), Name: r.Name, Value: text})
				}
			}
			return items
		}}})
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
		addBuckets(set[url], func(r *ir.Resource) (string, []ir.Origin) { return r.Name, r.Origins }, add)
	}
	n.memos.sweep()
	return out
}

func resourceKind(url string) string { return kindPrefixXDS + strings.TrimPrefix(url, typePrefix) }

var _ translators.RouteConfigReader = (*run)(nil)

// ReadsRouteConfigs implements translators.RouteConfigReader.
func (r *run) ReadsRouteConfigs() bool {
	return newReads(r.set, abi.XDS).has(resourceKind(ir.TypeRouteConfig))
}

// Emit implements translators.Extension.
func (r *run) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	r.present.set = set
	n := &r.modules.results
	read := newReads(r.set, abi.XDS)
	if read.none() {
		*n = resources{}
		return set, nil
	}
	units := n.units(r.present.program, set, read)
	found := phase[*ir.Resource]{name: abi.XDS, take: takeResources, closed: closedResources}.run(r, r.present.program, units)
	r.emitted = units
	touched := map[string]bool{}
	for _, u := range units {
		if m := u.memo; !slices.Equal(m.result, m.members) {
			for _, x := range slices.Concat(m.result, m.members) {
				touched[x.Type] = true
			}
		}
	}
	if len(touched) == 0 {
		return set, found
	}
	return restrictResources(n.join(set, units, touched, &found), r.present.program, units), found
}

// takeResources reads the resources of an outcome. What did not change keeps its pointer.
func takeResources(m *memo[*ir.Resource], key string, o *wasm.Outcome) {
	former := map[string]*ir.Resource{}
	for _, r := range m.members {
		former[resourceKind(r.Type)+"\x00"+r.Name] = r
	}
	last := m.result
	m.result, m.writes, m.found = []*ir.Resource{}, nil, nil
	for _, i := range o.Items {
		was := former[i.Kind+"\x00"+i.Name]
		if was != nil {
			if text, err := envoy.Text(was); err == nil && bytes.Equal(text, i.Value) {
				m.result = append(m.result, was)
				continue
			}
		}
		origins := m.origins
		if was != nil {
			origins = was.Origins
		}
		now, err := envoy.Parse(typePrefix+strings.TrimPrefix(i.Kind, kindPrefixXDS), i.Value, origins)
		if err != nil {
			m.found = append(m.found, about(i, err, was)...)
			if was != nil {
				m.result = append(m.result, closedResources(was)...)
			}
			continue
		}
		if was != nil && now.Version == was.Version {
			now = was
		}
		if k := slices.IndexFunc(last, func(l *ir.Resource) bool {
			return l.Type == now.Type && l.Name == now.Name && l.Version == now.Version && slices.Equal(l.Origins, now.Origins)
		}); k >= 0 {
			now = last[k]
		}
		m.result = append(m.result, now)
	}
	for _, w := range o.Writes {
		objects := m.origins
		if was := former[w.Kind+"\x00"+w.Name]; was != nil {
			objects = was.Origins
		}
		m.writes = append(m.writes, wasmroutes.Written(w, abi.XDS, key, objects))
	}
}

// about tells why an item is not taken, to each object that its former self comes from.
func about(i abi.Item, err error, was *ir.Resource) []snapshot.Diagnostic {
	d := snapshot.Diagnostic{Severity: snapshot.Error, Code: codeInvalid, Message: fmt.Sprintf("%s %s: %s", i.Kind, i.Name, err)}
	var rule *envoy.Violation
	if errors.As(err, &rule) {
		d.Code = rule.Code
	}
	if was == nil || len(was.Origins) == 0 {
		return []snapshot.Diagnostic{d}
	}
	out := make([]snapshot.Diagnostic, len(was.Origins))
	for k, o := range was.Origins {
		out[k], out[k].Object = d, o
	}
	return out
}

// join puts the results into a copy of the set.
func (n *resources) join(set ir.ResourceSet, units []memoUnit[*ir.Resource], touched map[string]bool, found *[]snapshot.Diagnostic) ir.ResourceSet {
	out := maps.Clone(set)
	// The back end's own resources take precedence over added ones of the same name.
	var own, added []*ir.Resource
	given := map[string]bool{} // by type
	for _, u := range units {
		given[u.memo.members[0].Type] = true
		for _, x := range u.memo.result {
			if !u.memo.changed || slices.ContainsFunc(u.memo.members, func(m *ir.Resource) bool { return m.Name == x.Name && m.Type == x.Type }) {
				own = append(own, x)
			} else {
				added = append(added, x)
			}
		}
	}
	for url := range touched {
		if !given[url] {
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
			*found = append(*found, snapshot.Diagnostic{Severity: snapshot.Error, Code: codeInvalid,
				Message: fmt.Sprintf("a Wasm module generates %s %s, but an existing one with that name takes precedence", resourceKind(x.Type), x.Name)})
		}
	}
	for url := range touched {
		list, last := lists[url], n.joined[url]
		slices.SortStableFunc(list, func(a, b *ir.Resource) int { return strings.Compare(a.Name, b.Name) })
		out[url] = same(list, &last)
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
