package translators

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestClusterInputsAreTheResourcesThatAClusterCanNeed(t *testing.T) {
	t.Parallel()
	base := clusterInputsOf(nil, nil, &ir.Program{})
	for url, isInput := range map[string]bool{
		ir.TypeCluster: true, ir.TypeEndpoint: true, ir.TypeSecret: true, ir.TypeExtension: true,
		ir.TypeRouteConfig: false, ir.TypeListener: false,
	} {
		if differs := !clusterInputsOf(ir.ResourceSet{url: {{}}}, nil, &ir.Program{}).equal(base); differs != isInput {
			t.Errorf("%s changes the inputs: got %t, want %t", url, differs, isInput)
		}
	}
	if clusterInputsOf(nil, ir.ResourceSet{ir.TypeCluster: {{}}}, &ir.Program{}).equal(base) {
		t.Error("the back end's clusters are no input")
	}
	if clusterInputsOf(nil, nil, &ir.Program{Bootstrap: &ir.Bootstrap{RegexMaxSize: 7}}).equal(base) {
		t.Error("the limit for regular expressions is no input")
	}
}
