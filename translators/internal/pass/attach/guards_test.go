package attach

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRateLimitPerTargetNamesItsBucket(t *testing.T) {
	t.Parallel()
	limit := guardOf("p", "localRateLimit", ir.Feature{LocalRateLimit: &ir.LocalRateLimit{PerTarget: true}})
	elsewhere := httpRef
	elsewhere.Namespace = "other"
	for name, c := range map[string]struct {
		target        ir.Origin
		section, want string
	}{
		"in targetRefs":     {httpRef, "first", "HTTPRoute/app/r first"},
		"the whole route":   {httpRef, "", "Namespace app"},
		"another kind":      {refTo(api.KindGRPCRoute, "r"), "first", "Namespace app"},
		"another name":      {refTo(api.KindHTTPRoute, "other"), "first", "Namespace app"},
		"another namespace": {elsewhere, "first", "Namespace other"},
	} {
		t.Run(name, func(t *testing.T) {
			l := layer{RoutePolicy: policy("p"), target: c.target, section: c.section}
			l.Origin.Spec = &v1alpha1.RoutePolicySpec{TargetRefs: []v1alpha1.TargetRef{{Kind: "HTTPRoute", Name: "r", SectionName: "first"}}}
			if got := l.forTarget(limit).LocalRateLimit.Target; got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestPolicyOfAnotherKindHasARateLimitBucketForEachTarget(t *testing.T) {
	t.Parallel()
	limit := guardOf("p", "localRateLimit", ir.Feature{LocalRateLimit: &ir.LocalRateLimit{PerTarget: true}})
	p := newPass(ir.Attachment{Target: httpRef, Policy: layerWith(levelRoute, "p", limit).RoutePolicy})
	r := forwarding(ir.PathPrefix, "/", httpRef)
	if got := p.withGuards(r, p.layers(r, nil)).route.Features[0].LocalRateLimit.Target; got != "HTTPRoute/app/r" {
		t.Errorf("got the bucket %q", got)
	}
}

func TestRouteKeepsItsOwnFeaturesNextToInheritedOnes(t *testing.T) {
	t.Parallel()
	ofOtherPolicy := guardOf("q", "basicAuth", *passwordGuard)
	got := withOwnFeatures([]*ir.Feature{passwordGuard}, []*ir.Feature{new(*passwordGuard), ofOtherPolicy, allowGuard, nil})
	if want := []*ir.Feature{passwordGuard, ofOtherPolicy, allowGuard, nil}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSkipGuardsRemovesOnlyOptionalGuards(t *testing.T) {
	t.Parallel()
	parentWith := func(g ir.PolicyGuard) layer {
		return changed(layerWith(levelHost, "p"), func(p *ir.RoutePolicy) {
			p.Guards = []ir.PolicyGuard{g}
			p.Closed = g.Unusable
		})
	}
	for name, c := range map[string]struct {
		guard         ir.PolicyGuard
		want, warning string
	}{
		"a global rate limit": {guard: ir.PolicyGuard{Name: "globalRateLimit", Optional: true, Descriptors: []ir.RateLimitDescriptor{{}}}},
		"an unusable guard":   {guard: ir.PolicyGuard{Name: "basicAuth", Optional: true, Unusable: true, Feature: passwordGuard}, want: "-x-user"},
		"a required unusable guard": {ir.PolicyGuard{Name: "basicAuth", Unusable: true, Feature: passwordGuard}, "503",
			"basicAuth of RoutePolicy/app/p is not optional, so it still applies"},
	} {
		t.Run(name, func(t *testing.T) {
			layers := []layer{parentWith(c.guard), skippingLayer(layerWith(levelRoute, "public"), c.guard.Name)}
			a := newPass().withGuards(forwarding(ir.PathPrefix, "/", httpRef), layers)
			if got := protection(a.route); got != c.want || a.route.Filters != nil {
				t.Errorf("got %q with the filters %v, want %q", got, a.route.Filters, c.want)
			}
			wantMessages(t, a.diagnostics, c.warning)
		})
	}
}

func TestAllowListsWithoutACommonAddressAreReported(t *testing.T) {
	t.Parallel()
	const disjoint = "no address of this list is also allowed by RoutePolicy/app/p, so their common routes respond with 403"
	at := func(prefix string, bits uint32) ir.AddressRange { return ir.AddressRange{Prefix: prefix, Bits: bits} }
	for name, c := range map[string]struct {
		first, second []ir.AddressRange
		want          string
	}{
		"other networks":                {officeRanges, []ir.AddressRange{at("10.0.0.0", 8)}, disjoint},
		"a wider range":                 {[]ir.AddressRange{at("192.0.2.128", 25)}, officeRanges, ""},
		"a narrower range":              {officeRanges, []ir.AddressRange{at("192.0.2.128", 25)}, ""},
		"the first list's later range":  {[]ir.AddressRange{at("10.0.0.0", 24), at("192.0.2.0", 24)}, officeRanges, ""},
		"the second list's later range": {officeRanges, []ir.AddressRange{at("10.0.0.0", 24), at("192.0.2.0", 24)}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var s Stage
			list := func(owner string, ranges []ir.AddressRange) ir.Attachment {
				l := layerWith(levelRoute, owner, guardOf(owner, "ipAllow", ir.Feature{Addresses: &ir.AddressRules{Allow: ranges}}))
				return ir.Attachment{Target: httpRef, Policy: l.RoutePolicy}
			}
			s.byTarget = map[snapshot.Ref][]ir.Attachment{httpRef: {list("p", c.first), list("q", c.second)}}
			result := s.Apply(passWith(policy("q").Origin).snapshot, programOf(forwarding(ir.PathPrefix, "/", httpRef)), nil)
			wantMessages(t, result.Diagnostics, c.want)
		})
	}
}
