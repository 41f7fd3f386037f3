package modules

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// node is a virtual host, a listener or a cluster. Exactly one is set.
type node struct {
	host     *ir.VirtualHost
	listener *ir.Listener
	cluster  *ir.Cluster
}

func (n node) kind() string {
	switch {
	case n.host != nil:
		return kindVirtualHost
	case n.listener != nil:
		return kindListener
	}
	return kindCluster
}

func (n node) name() string {
	switch {
	case n.host != nil:
		return n.host.Name
	case n.listener != nil:
		return n.listener.Name
	}
	return n.cluster.Name
}

func (n node) text() []byte {
	switch {
	case n.host != nil:
		return encode(n.host)
	case n.listener != nil:
		return encode(withSharingGateways(n.listener))
	}
	return encode(n.cluster)
}

// withSharingGateways returns the listener as a Wasm module sees it, with those Gateways after the object that opens the port.
func withSharingGateways(l *ir.Listener) *ir.Listener {
	if len(l.SharingGateways) == 0 {
		return l
	}
	extended := func(origins []ir.Origin) []ir.Origin {
		missing := slices.DeleteFunc(slices.Clone(l.SharingGateways), func(gateway ir.Origin) bool { return slices.Contains(origins, gateway) })
		return slices.Insert(slices.Clone(origins), min(len(l.Origins), len(origins)), missing...)
	}
	seen := *l
	seen.Origins = extended(l.Origins)
	seen.Chains = nil
	for _, c := range l.Chains {
		chain := *c
		chain.Origins = extended(c.Origins)
		seen.Chains = append(seen.Chains, &chain)
	}
	return &seen
}

// origins are the source objects that the node and everything in it came from.
func (n node) origins() []snapshot.Ref {
	var all []snapshot.Ref
	seen := map[snapshot.Ref]bool{}
	add := func(list []ir.Origin) {
		for _, o := range list {
			if !seen[o] {
				seen[o] = true
				all = append(all, o)
			}
		}
	}
	switch {
	case n.host != nil:
		add(n.host.Origins)
		for _, r := range n.host.Routes {
			add(r.Origins)
		}
	case n.listener != nil:
		add(n.listener.Origins)
		add(n.listener.SharingGateways)
	default:
		add(n.cluster.Origins)
	}
	slices.SortFunc(all, snapshot.Ref.Compare)
	return all
}

// nodeCache caches the units of phase ir between compiles.
type nodeCache struct {
	caches  unitCaches[node]
	configs map[string]*ir.RouteConfig
	lists   struct {
		configs   []*ir.RouteConfig
		listeners []*ir.Listener
		clusters  []*ir.Cluster
	}
}

// units builds the units for the node kinds that modules read.
func (n *nodeCache) units(s *snapshot.Snapshot, p *ir.Program, read readSet) []cachedUnit[node] {
	var out []cachedUnit[node]
	add := func(key, config string, members []node) {
		m := n.caches.get(key, members, func(x node, h *hasher) []snapshot.Ref {
			h.add(hashText(x.text()))
			return x.origins()
		})
		var related []*snapshot.Object
		var h hasher
		h.add(m.hash)
		if read.all || len(read.objects) > 0 {
			for _, ref := range m.origins {
				if !read.has(ref.GroupKind().String()) {
					continue
				}
				if o := s.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil && exposable(o) {
					related = append(related, o)
					h.add(o.Hash)
				}
			}
		}
		out = append(out, cachedUnit[node]{config: config, cache: m, unit: wasm.Unit{Key: key, Tenant: m.tenant, Hash: h.hash(), Divide: divider(members), Items: func() []abi.Item {
			items := make([]abi.Item, 0, len(members)+len(related))
			for _, x := range members {
				items = append(items, abi.Item{Kind: x.kind(), Name: x.name(), Value: x.text()})
			}
			for _, o := range related {
				items = append(items, objectItem(o, true))
			}
			return items
		}}})
	}
	if read.has(kindVirtualHost) {
		for _, c := range p.RouteConfigs {
			for _, v := range c.VirtualHosts {
				add("virtual host "+c.Name+" "+v.Name, c.Name, []node{{host: v}})
			}
		}
	}
	if read.has(kindListener) {
		for _, l := range p.Listeners {
			add("listener "+l.Name, "", []node{{listener: l}})
		}
	}
	if read.has(kindCluster) {
		clusters := make([]node, len(p.Clusters))
		for i, c := range p.Clusters {
			clusters[i].cluster = c
		}
		addBuckets(clusters, func(x node) (string, []ir.Origin) { return x.name(), x.cluster.Origins }, func(key string, set []node) { add(key, "", set) })
	}
	n.caches.sweep()
	return out
}
