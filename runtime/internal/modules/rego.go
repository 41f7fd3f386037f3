package modules

import (
	"slices"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// compileRego implements wasm.RegoCompiler.
func compileRego(text string) (wasm.Rules, error) {
	rules, err := engine.CompileTranslator(text)
	if err != nil {
		return nil, err
	}
	return rules, nil
}

// originCache holds wasm.Unit.Origins for the members of a unit of phase xds.
type originCache struct {
	wasm.Origins
	// listener is the unit's node, if it is a listener. A Gateway can join one without changing its resource.
	listener *ir.Listener
}

// of returns the origins of Envoy resources that were made from p.
func (c *originCache) of(p *ir.Program, members []*ir.Resource) wasm.Origins {
	var listener *ir.Listener
	if members[0].Type == ir.TypeListener {
		listener = ir.Find(p.Listeners, members[0].Name)
	}
	if c.ByItem != nil && c.listener == listener {
		return c.Origins
	}
	byItem := map[abi.Origin][]snapshot.Ref{}
	var text []byte
	for _, r := range members {
		refs := originsOf(p, r, listener)
		slices.SortFunc(refs, snapshot.Ref.Compare)
		refs = slices.Compact(refs)
		byItem[abi.Origin{Kind: resourceKind(r.Type), Name: r.Name}] = refs
		for _, ref := range refs {
			text = append(append(text, ref.String()...), 0)
		}
		text = append(text, '\n')
	}
	*c = originCache{wasm.Origins{ByItem: byItem, Hash: hashText(text)}, listener}
	return c.Origins
}

// originsOf adds the Gateways and Services that a resource's own origins lack. listener is nil for other types.
func originsOf(p *ir.Program, r *ir.Resource, listener *ir.Listener) []snapshot.Ref {
	isSynthesized := func(ref snapshot.Ref) bool { return ref.Kind == "Ambient" } // It stands for the global configuration.
	refs := slices.DeleteFunc(slices.Clone(r.Origins), isSynthesized)
	addService := func(namespace, name string) {
		if name != "" {
			refs = append(refs, snapshot.Ref{Kind: snapshot.KindService.Kind, Namespace: namespace, Name: name})
		}
	}
	switch {
	case r.Type == ir.TypeRouteConfig: // With all routes in the list, each edit would run the rules again.
		return nil
	case r.Type == ir.TypeEndpoint:
		namespace, name, _, _ := ir.ParseServiceSet(r.Name)
		addService(namespace, name)
	case r.Type == ir.TypeCluster:
		if c := ir.Find(p.Clusters, r.Name); c != nil {
			addService(c.Namespace, c.Service)
		}
	case listener != nil:
		refs = append(refs, listener.SharingGateways...)
		for _, chain := range listener.Chains {
			refs = append(refs, chain.Origins...)
		}
	}
	return refs
}
