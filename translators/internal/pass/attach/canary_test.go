package attach

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestCanaryMappingTakesTheSettingsOfItsMainMapping(t *testing.T) {
	t.Parallel()
	shadowRef, secondRef, deletedRef := refTo(v3alpha1.KindMapping, "shadow"), refTo(v3alpha1.KindMapping, "second"), refTo(v3alpha1.KindMapping, "deleted")
	objects := []*snapshot.Object{
		{Ref: canaryRef, Spec: &v3alpha1.MappingSpec{Weight: new(int64(10))}},
		{Ref: shadowRef, Spec: &v3alpha1.MappingSpec{Shadow: true}},
		{Ref: secondRef, Spec: &v3alpha1.MappingSpec{}},
	}
	ofMain := ir.Attachment{Target: mappingRef, Policy: policy("main"), Binding: ir.BySelector}
	for name, c := range map[string]struct {
		origins, others []ir.Origin // others are further members of the group
		own             ir.Attachment
		want            bool
	}{
		"a copy without labels":         {origins: []ir.Origin{canaryRef}, want: true},
		"members that cannot be main":   {origins: []ir.Origin{canaryRef}, others: []ir.Origin{shadowRef, deletedRef, httpRef}, want: true},
		"two Mappings without a weight": {origins: []ir.Origin{canaryRef}, others: []ir.Origin{secondRef}},
		"an Ingress":                    {origins: []ir.Origin{ingressRef}},
		"no origin":                     {},
		"a selector for both":           {origins: []ir.Origin{canaryRef}, own: ir.Attachment{Policy: ofMain.Policy, Binding: ir.BySelector}, want: true},
		"a selector for the canary":     {origins: []ir.Origin{canaryRef}, own: ir.Attachment{Policy: policy("own"), Binding: ir.BySelector}},
		"a policy that names it":        {origins: []ir.Origin{canaryRef}, own: ir.Attachment{Policy: ofMain.Policy}},
	} {
		t.Run(name, func(t *testing.T) {
			p := passWith(objects...)
			p.byTarget[mappingRef] = []ir.Attachment{ofMain}
			if c.own.Policy != nil {
				p.byTarget[canaryRef] = []ir.Attachment{c.own}
			}
			r := forwarding(ir.PathPrefix, "/", c.origins...)
			r.Split = slices.Concat(c.origins, c.others, []ir.Origin{mappingRef})
			got := slices.Contains(p.settingLayers(r, nil, nil), layer{RoutePolicy: ofMain.Policy, level: levelSelector, target: mappingRef})
			if got != c.want {
				t.Errorf("got the settings of the main Mapping: %t, want %t", got, c.want)
			}
		})
	}
}

func TestSelectorOfAWholeCanaryGroupAppliesOnce(t *testing.T) {
	t.Parallel()
	for binding, want := range map[ir.Binding]level{ir.BySelector: levelSelector, ir.ByNamespace: levelNamespace} {
		guard := policy("p", "basicAuth")
		p := newPass(ir.Attachment{Target: mappingRef, Policy: guard, Binding: binding}, ir.Attachment{Target: canaryRef, Policy: guard, Binding: binding})
		r := with(forwarding(ir.PathPrefix, "/", mappingRef), func(r *ir.Route) { r.Split = []ir.Origin{canaryRef, mappingRef} })
		if got := p.layers(r, nil); len(got) != 1 || got[0].level != want {
			t.Errorf("got the layers %v, want one of the level %d", got, want)
		}
	}
}

func TestCanaryMemberIsAttachedAgainAfterAnEditOfAnotherMember(t *testing.T) {
	t.Parallel()
	var s Stage
	linked := programOf(with(forwarding(ir.PathPrefix, "/", canaryRef), func(r *ir.Route) { r.Split = []ir.Origin{canaryRef, mappingRef} }))
	var old *ir.Fragments
	for _, name := range []string{"first", "second"} {
		now := &ir.Fragments{Attachments: []ir.Attachment{{Target: mappingRef, Policy: policy(name, "a")}}}
		s.Update(old, now)
		if got := protection(onlyRoute(s.Apply(testObjects(), linked, nil).Program)); got != name+".a" {
			t.Errorf("the canary has the guards %q, want those of the policy %s", got, name)
		}
		old = now
	}
}

func TestHashOfAPolicyOnAWeightedRouteIsReported(t *testing.T) {
	t.Parallel()
	const warning = "loadBalancer of a RoutePolicy cannot work: the weights select a backend for each request, so the hash does not keep a client on one backend"
	route := func(cluster string, hash ...ir.HashPolicy) *ir.Route {
		r := forwarding(ir.PathPrefix, "/", mappingRef)
		r.Match.Fraction = &ir.Fraction{Numerator: 10, Denominator: 100}
		r.Forward = &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: cluster}}, Hash: hash}
		return r
	}
	plain, hashed := route("canary"), route("canary", ir.HashPolicy{SourceIP: true})
	for name, c := range map[string]struct {
		linked, attached *ir.Route
		next, want       string
	}{
		"a policy's hash":      {plain, hashed, "web", warning},
		"the same backend":     {plain, hashed, "canary", ""},
		"the route's own hash": {hashed, hashed, "web", ""},
		"a removed hash":       {hashed, plain, "web", ""},
		"a closed route":       {plain, plain.Closed(503, false), "web", ""},
		"no weight":            {plain, with(hashed, func(r *ir.Route) { r.Match.Fraction = nil }), "web", ""},
	} {
		t.Run(name, func(t *testing.T) {
			next := route(c.next)
			l := &attachedList{linked: []*ir.Route{c.linked, next}, routes: []*ir.Route{c.attached, next}}
			newPass().checkHashes(l)
			wantMessages(t, l.diagnostics, c.want)
		})
	}
}
