package modules

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

func keyOf(i abi.Item) abi.Origin {
	return abi.Origin{Kind: i.Kind, Namespace: i.Namespace, Name: i.Name}
}

func refOf(o abi.Origin) snapshot.Ref {
	k := wasmroutes.Kind(o.Kind)
	return snapshot.Ref{Group: k.Group, Kind: k.Kind, Namespace: o.Namespace, Name: o.Name}
}

// divideItems divides a unit whose members are its writable items: objects or clusters. Every part gets all read-only items.
// A closed member is left out, except that a closed Envoy cluster stays without endpoints, because routes refer to it.
func divideItems(items []abi.Item, source func(abi.Item) snapshot.Ref) *wasm.Batch {
	var members, readOnly []abi.Item
	b := &wasm.Batch{}
	for _, i := range items {
		if i.ReadOnly {
			readOnly = append(readOnly, i)
		} else {
			members = append(members, i)
			b.Members = append(b.Members, wasm.Member{Object: source(i), Size: len(i.Value)})
		}
	}
	b.Select = func(selected []int) (out []abi.Item) {
		for _, i := range selected {
			out = append(out, members[i])
		}
		return append(out, readOnly...)
	}
	b.Join = func(_ []abi.Item, parts []wasm.Part) ([]abi.Item, error) {
		out := slices.Clone(readOnly)
		for _, p := range parts {
			out = append(out, p.Items...)
			for _, n := range p.Members {
				if i := members[n]; p.Closed && i.Kind == resourceKind(ir.TypeCluster) {
					i.Value = encode(map[string]string{"name": i.Name, "type": "STATIC"})
					out = append(out, i)
				}
			}
		}
		return distinctItems(out), nil
	}
	return b
}

// distinctItems keeps the first item of each name.
func distinctItems(items []abi.Item) []abi.Item {
	seen := map[abi.Origin]bool{}
	return slices.DeleteFunc(items, func(i abi.Item) bool {
		duplicate := seen[keyOf(i)]
		seen[keyOf(i)] = true
		return duplicate
	})
}

// divider returns Unit.Divide for nodes of the IR.
func divider(members []node) func([]abi.Item) *wasm.Batch {
	return func(items []abi.Item) *wasm.Batch {
		if n := members[0]; n.cluster == nil {
			return divideRows(items, abi.Origin{Kind: n.kind(), Name: n.name()}, nil)
		}
		sources := map[string]snapshot.Ref{}
		for _, n := range members {
			sources[n.name()] = cmp.Or(n.cluster.Origins...)
		}
		return divideItems(items, func(i abi.Item) snapshot.Ref { return sources[i.Name] })
	}
}

// resourceDivider returns Unit.Divide for Envoy resources that were made from p.
func resourceDivider(p *ir.Program, members []*ir.Resource) func([]abi.Item) *wasm.Batch {
	return func(items []abi.Item) *wasm.Batch {
		if r := members[0]; r.Type != ir.TypeCluster {
			return divideRows(items, abi.Origin{Kind: resourceKind(r.Type), Name: r.Name}, partSources(p, r))
		}
		sources := map[string]snapshot.Ref{}
		for _, r := range members {
			sources[r.Name] = cmp.Or(r.Origins...)
		}
		return divideItems(items, func(i abi.Item) snapshot.Ref { return sources[i.Name] })
	}
}

// partSources returns the source objects of a resource's routes or filter chains, by name.
func partSources(p *ir.Program, r *ir.Resource) map[string]snapshot.Ref {
	sources := map[string]snapshot.Ref{}
	for _, c := range p.RouteConfigs {
		if r.Type != ir.TypeRouteConfig || c.Name != r.Name {
			continue
		}
		for _, v := range c.VirtualHosts {
			for _, route := range v.Routes {
				if !route.Own { // these share their names
					sources[route.Name] = cmp.Or(route.Origins...)
				}
			}
		}
	}
	for _, l := range p.Listeners {
		if r.Type == ir.TypeListener && l.Name == r.Name {
			for _, c := range l.Chains {
				sources[c.Name] = ownOrigin(c.Origins, l.Origins)
			}
		}
	}
	return sources
}

// ownOrigin returns the first origin of a filter chain or route that it does not share with its listener or virtual host.
func ownOrigin(origins, shared []ir.Origin) snapshot.Ref {
	for _, o := range origins {
		if !slices.Contains(shared, o) {
			return o
		}
	}
	return cmp.Or(origins...)
}
