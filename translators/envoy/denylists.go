package envoy

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	networkrbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/rbac/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy drains a filter chain that changes, but not one whose network filter changes through ECDS. A Gateway's ipDeny therefore
// reaches its TCP chains as an ECDS resource. The chain cannot match on those ranges, so a listed client is rejected at its first byte.

func denyListName(list *ir.Feature) string {
	policy := cmp.Or(list.Origins...)
	return "chancery.ip_deny/" + policy.Namespace + "/" + policy.Name
}

// denyListFilter returns the filter that subscribes to a list. Envoy closes new connections while it lacks the resource.
func denyListFilter(list *ir.Feature) *listenerv3.Filter {
	source := &corev3.ExtensionConfigSource{ConfigSource: build.WarmingADS, TypeUrls: []string{build.Pack(&networkrbacv3.RBAC{}).TypeUrl}}
	return &listenerv3.Filter{Name: denyListName(list), ConfigType: &listenerv3.Filter_ConfigDiscovery{ConfigDiscovery: source}}
}

// denyListCache holds the ECDS resource of each list, which all chains of a Gateway share.
type denyListCache map[*ir.AddressRules]*ir.Resource

// withDenyLists returns the slots and the lists that the listeners subscribe to, sorted by name.
func (e *Emitter) withDenyLists(slots []*ir.Resource, listeners []*ir.Listener) []*ir.Resource {
	last := e.denyLists
	e.denyLists = denyListCache{}
	for _, l := range listeners {
		for _, c := range l.Chains {
			for _, list := range ir.GuardsOf(c, nil).Features {
				if isInChain(list) {
					continue
				}
				r := cmp.Or(e.denyLists[list.Addresses], last[list.Addresses])
				if r == nil {
					// The front end has validated the ranges, and a Wasm module cannot write such a list.
					r = encode.Extension(denyListName(list), build.Pack(streamRules(list.Addresses, new(checks.Errors))))
					r.Origins = list.Origins
				}
				e.denyLists[list.Addresses] = r
			}
		}
	}
	if len(e.denyLists) == 0 {
		return slots
	}
	all := slices.AppendSeq(slices.Clone(slots), maps.Values(e.denyLists))
	slices.SortFunc(all, func(a, b *ir.Resource) int { return strings.Compare(a.Name, b.Name) })
	return all
}
