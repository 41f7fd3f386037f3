package translators

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// clusterInputs has the values on which the checks of an extension's clusters depend, except for Envoy's rejections.
// An edit of a route changes none of them, so it need not repeat those checks.
type clusterInputs struct {
	// written has the clusters, and the resources that they can refer to.
	written    ir.ResourceSet
	originals  []*ir.Resource
	regexLimit uint32
}

func clusterInputsOf(written, original ir.ResourceSet, p *ir.Program) *clusterInputs {
	in := &clusterInputs{written: ir.ResourceSet{}, originals: original[ir.TypeCluster], regexLimit: p.Bootstrap.RegexLimit()}
	for _, url := range []string{ir.TypeCluster, ir.TypeEndpoint, ir.TypeSecret, ir.TypeExtension} {
		in.written[url] = written[url]
	}
	return in
}

// equal compares resources by pointer. other may be nil.
func (in *clusterInputs) equal(other *clusterInputs) bool {
	return other != nil && in.regexLimit == other.regexLimit && slices.Equal(in.originals, other.originals) && sameSet(in.written, other.written)
}
