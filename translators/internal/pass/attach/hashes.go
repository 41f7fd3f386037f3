package attach

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// checkHashes warns about a RoutePolicy's hash on a route that Envoy chooses by weight, before it computes the hash.
func (p *pass) checkHashes(l *attachedList) {
	for i, r := range l.routes {
		// A canary with a weight of 0 or 100 leaves one backend, and no fraction.
		if r.Match.Fraction == nil || !hasPolicyHash(r, l.linked[i]) || hasBackendOfNext(l.linked, i) {
			continue
		}
		if source := p.get(cmp.Or(r.Origins...)); source != nil {
			l.diagnostics = append(l.diagnostics, traffic.SplitHash(source))
		}
	}
}

func hasPolicyHash(attached, linked *ir.Route) bool {
	if attached.Forward == nil || linked.Forward == nil {
		return false
	}
	return len(attached.Forward.Hash) > 0 && !reflect.DeepEqual(attached.Forward.Hash, linked.Forward.Hash)
}

// hasBackendOfNext reports whether the next route of the split has the same clusters, as with a canary that only adds a header.
func hasBackendOfNext(routes []*ir.Route, i int) bool {
	for _, next := range routes[i+1:] {
		if next.Forward != nil {
			isSameCluster := func(a, b ir.WeightedCluster) bool { return a.Cluster == b.Cluster }
			return slices.EqualFunc(routes[i].Forward.Clusters, next.Forward.Clusters, isSameCluster)
		}
	}
	return false
}
