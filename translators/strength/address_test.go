package strength

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRouteDependsOnTheAddressOnlyIfThatCanRejectIt(t *testing.T) {
	t.Parallel()
	plain, listed := &ir.HTTPChain{}, &ir.HTTPChain{Filters: []*ir.Filter{{Config: &ir.AddressRules{Allow: office}}}}
	guarded := func(f ir.Feature) ir.Route { return ir.Route{Features: []*ir.Feature{&f}} }
	for name, c := range map[string]struct {
		route ir.Route
		chain *ir.HTTPChain
		want  bool
	}{
		"no guard":             {ir.Route{}, plain, false},
		"JWT":                  {guarded(ir.Feature{JWT: &ir.JWT{}}), plain, false},
		"skipped JWT":          {guarded(ir.Feature{JWT: &ir.JWT{}, SkipFrom: office}), plain, true},
		"allow list":           {guarded(ir.Feature{Addresses: &ir.AddressRules{Allow: office}}), plain, true},
		"everyone":             {guarded(ir.Feature{Addresses: &ir.AddressRules{Allow: everyone}}), plain, false},
		"everyone except some": {guarded(ir.Feature{Addresses: &ir.AddressRules{Allow: everyone, Deny: office}}), plain, true},
		"global list":          {ir.Route{}, listed, true},
		"own response":         {ir.Route{Own: true}, listed, false},
	} {
		testenv.Equal(t, name, DependsOnAddress(&ir.FilterChain{HTTP: c.chain}, &c.route), c.want)
	}
}
