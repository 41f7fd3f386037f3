package targets

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func refIn(kind snapshot.GroupKind, namespace, name string) snapshot.Ref {
	return snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Namespace: namespace, Name: name}
}

// translated is an object with the result of its front end, which may be nil.
type translated struct {
	object    *snapshot.Object
	fragments *ir.Fragments
}

// routePolicy returns a policy with a guard and a setting. The namespace "platform" is that of the platform.
func routePolicy(t *testing.T, namespace, name, spec string) translated {
	t.Helper()
	o := &snapshot.Object{Ref: refIn(v1alpha1.KindRoutePolicy, namespace, name), Spec: &v1alpha1.RoutePolicySpec{}}
	if err := yaml.UnmarshalStrict([]byte(spec), o.Spec); err != nil {
		t.Fatal(err)
	}
	p := &ir.RoutePolicy{Origin: o, Platform: namespace == "platform", Settings: ir.TrafficSettings{LogLevel: new("Off")}}
	p.Guards = []ir.PolicyGuard{{Name: "ipAllow", Feature: &ir.Feature{Addresses: &ir.AddressRules{}}}}
	return translated{o, &ir.Fragments{Policy: p}}
}

// webRoute returns the HTTPRoute shop/web. parent may be nil.
func webRoute(parent *snapshot.Object, policies string) translated {
	o := &snapshot.Object{Ref: refIn(api.KindHTTPRoute, "shop", "web"), Parent: parent}
	if policies != "" {
		o.Annotations = map[string]string{v1alpha1.AnnotationRoutePolicies: policies}
	}
	return translated{o, &ir.Fragments{Routes: []*ir.RouteFragment{{}}}}
}

func namespaceIn(name, zone string) translated {
	return translated{object: &snapshot.Object{Ref: refIn(snapshot.KindNamespace, "", name), Labels: map[string]string{"zone": zone}}}
}

// fixture passes successive edits to a Resolver, and keeps the last result for each object.
type fixture struct {
	resolver  *Resolver
	objects   *snapshot.Snapshot
	fragments map[snapshot.Ref]*ir.Fragments
	findings  []snapshot.Diagnostic
	results   map[snapshot.Ref]Result
}

func newFixture() *fixture {
	return &fixture{resolver: NewResolver(), objects: snapshot.Empty(), fragments: map[snapshot.Ref]*ir.Fragments{}, results: map[snapshot.Ref]Result{}}
}

func (f *fixture) apply(edits ...translated) []Result {
	in := Input{Findings: f.findings, All: maps.All(f.fragments), Fragments: func(ref snapshot.Ref) *ir.Fragments { return f.fragments[ref] }}
	edited := map[snapshot.Ref]*ir.Fragments{}
	for _, e := range edits {
		ref := e.object.Ref
		in.Changes = append(in.Changes, snapshot.Change{Old: f.objects.Get(ref.GroupKind(), ref.Namespace, ref.Name), New: e.object})
		// Derive would keep the old version, because these objects have no hash.
		f.objects = f.objects.Derive(nil, []snapshot.Ref{ref}, nil).Derive([]*snapshot.Object{e.object}, nil, nil)
		if e.fragments != nil {
			edited[ref] = e.fragments
		}
	}
	maps.Copy(f.fragments, edited)
	in.Objects = f.objects
	in.Edits = maps.All(edited)
	results := f.resolver.Update(in)
	for _, r := range results {
		f.results[r.Ref] = r
	}
	return results
}

// attached lists the names of all attached policies. "!" marks a closed one, and "?" one with only its guards.
func (f *fixture) attached() string {
	var names []string
	for _, fragments := range f.resolver.Fragments {
		for _, a := range fragments.Attachments {
			name := a.Policy.Origin.Name
			if a.Policy.Closed {
				name += "!"
			} else if a.Policy.Settings == (ir.TrafficSettings{}) {
				name += "?"
			}
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

func (f *fixture) messages(object snapshot.Ref) string {
	var messages []string
	for _, d := range f.results[resultRef(object)].Diagnostics {
		messages = append(messages, d.Message)
	}
	return strings.Join(messages, "\n")
}

func TestPoliciesThatAttachToARoute(t *testing.T) {
	t.Parallel()
	const internal = "targetSelectors: [{namespaceSelector: {matchLabels: {zone: internal}}}]"
	named := func(spec string) translated { return routePolicy(t, "shop", "p", spec) }
	ofPlatform := func(spec string) translated { return routePolicy(t, "platform", "p", spec) }
	edit := func(x translated, change func(translated)) translated {
		change(x)
		return x
	}
	web := webRoute(nil, "")
	inCluster := edit(webRoute(nil, ""), func(x translated) { x.object.UID = "1" })
	app := &snapshot.Object{Ref: appRef, Labels: map[string]string{"tier": "admin"}}
	carrier := func(namespace, policies string) translated {
		annotations := map[string]string{manifest.Annotation: "---"}
		if policies != "" {
			annotations[v1alpha1.AnnotationRoutePolicies] = policies
		}
		return translated{object: &snapshot.Object{Ref: refIn(snapshot.KindService, namespace, "carrier"), Annotations: annotations}}
	}
	withoutGuards := func(response *ir.Route) translated {
		return edit(ofPlatform(internal), func(x translated) {
			x.fragments.Policy.Guards = nil
			x.fragments.Policy.Settings.Response = response
		})
	}
	// The objects of then arrive in a second update.
	for name, c := range map[string]struct {
		first, then []translated
		want        string
	}{
		"named twice and selected":                 {first: []translated{webRoute(nil, "p,p"), named("targetSelectors: [{}]")}, want: "p"},
		"a withheld policy":                        {first: []translated{webRoute(nil, "p"), edit(named("{}"), func(x translated) { x.object.Withheld = true })}, want: "p!"},
		"an untranslated policy":                   {first: []translated{webRoute(nil, "p"), {named("{}").object, &ir.Fragments{}}}, want: "p!"},
		"an untranslated route":                    {first: []translated{{object: webRoute(nil, "p").object}, named("{}")}},
		"a route without a parent":                 {first: []translated{{webRoute(nil, "p").object, &ir.Fragments{Status: &ir.Status{}}}, named("{}")}},
		"a carrier in a selecting namespace":       {first: []translated{webRoute(carrier("blog", "").object, ""), routePolicy(t, "blog", "p", "targetSelectors: [{}]")}, want: "p"},
		"an invalid selector":                      {first: []translated{web, named("targetSelectors: [{kinds: [HTTPRout]}]")}, want: "p?"},
		"two selected routes":                      {first: []translated{web, edit(webRoute(nil, ""), func(x translated) { x.object.Name = "api" }), named("targetSelectors: [{}]")}, want: "p p"},
		"a later policy":                           {first: []translated{web}, then: []translated{named("targetSelectors: [{}]")}, want: "p"},
		"a later route":                            {first: []translated{named("targetSelectors: [{}]")}, then: []translated{web}, want: "p"},
		"a removed annotation":                     {first: []translated{webRoute(nil, "p"), named("{}")}, then: []translated{web}},
		"an unknown Namespace":                     {first: []translated{inCluster, ofPlatform(internal)}, want: "p!"},
		"an unknown Namespace, a 403":              {first: []translated{inCluster, withoutGuards(&ir.Route{Direct: &ir.DirectResponse{Status: 403}})}, want: "p!"},
		"an unknown Namespace, settings":           {first: []translated{inCluster, withoutGuards(nil)}},
		"an unknown Namespace, no selector for it": {first: []translated{inCluster, ofPlatform("targetSelectors: [{}]"), routePolicy(t, "shop", "own", "targetSelectors: [{}]")}, want: "own"},
		"a Namespace gets the label":               {first: []translated{web, ofPlatform(internal)}, then: []translated{namespaceIn("shop", "internal")}, want: "p"},
		"the label on an embedded route's Namespace": {first: []translated{webRoute(carrier("blog", "").object, ""), ofPlatform(internal)},
			then: []translated{namespaceIn("shop", "internal")}, want: "p"},
		"the label on its carrier's Namespace": {first: []translated{webRoute(carrier("blog", "").object, ""), ofPlatform(internal)},
			then: []translated{namespaceIn("blog", "internal")}, want: "p"},
		"a cluster-scoped source has no Namespace": {first: []translated{namespaceIn("shop", "public"), ofPlatform(internal),
			webRoute(&snapshot.Object{Ref: snapshot.Ref{Group: appRef.Group, Kind: appRef.Kind, Name: "web"}, UID: "1"}, "")}},
		"the carrier names a policy":  {first: []translated{webRoute(carrier("shop", "").object, ""), named("{}")}, then: []translated{carrier("shop", "p")}, want: "p"},
		"the carrier stops naming it": {first: []translated{carrier("shop", "p"), webRoute(carrier("shop", "p").object, ""), named("{}")}, then: []translated{carrier("shop", "")}},
		"the source's name":           {first: []translated{webRoute(app, ""), named("targetRefs: [{group: example.com, kind: App, name: web}]")}, want: "p"},
		"the source's labels":         {first: []translated{webRoute(app, ""), named("targetSelectors: [{matchLabels: {tier: admin}}]")}, want: "p"},
		"the source's kind":           {first: []translated{webRoute(app, ""), named("targetSelectors: [{kinds: [App.example.com]}]")}, want: "p"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture()
			f.apply(c.first...)
			f.apply(c.then...)
			if got := f.attached(); got != c.want {
				t.Errorf("got the policies %q, want %q", got, c.want)
			}
		})
	}
}

func TestAnnotationWithoutAValidNameClosesItsRoute(t *testing.T) {
	t.Parallel()
	for names, problem := range map[string]string{" , ": "the annotation names no RoutePolicy", "shop/p": `"shop/p" is not a valid name`} {
		t.Run(names, func(t *testing.T) {
			f, web := newFixture(), webRoute(nil, names)
			f.apply(web)
			if got, want := f.messages(web.object.Ref), problem+", so the route responds with 503"; got != want || !strings.HasSuffix(f.attached(), "!") {
				t.Errorf("got %q and the policies %q, want %q and a closed policy", got, f.attached(), want)
			}
		})
	}
}

func TestNamedPolicyConflictsWithAnOlderOneOnTheWholeRoute(t *testing.T) {
	t.Parallel()
	const conflict = "spec.timeouts.request of RoutePolicy/shop/b has no effect, because RoutePolicy/shop/a is older and takes precedence"
	for name, c := range map[string]struct {
		section    string
		guardsOnly bool
		want       string
	}{
		"the whole route":  {want: conflict},
		"one rule":         {section: "admin"},
		"a guessed target": {guardsOnly: true},
	} {
		t.Run(name, func(t *testing.T) {
			f, web := newFixture(), webRoute(nil, "b")
			f.apply(web, routePolicy(t, "shop", "b", "timeouts: {request: 2s}"))
			older := routePolicy(t, "shop", "a", "timeouts: {request: 1s}")
			a := ir.Attachment{Target: web.object.Ref, Section: c.section, Policy: older.fragments.Policy}
			if c.guardsOnly {
				a.Policy = GuardsOnly(a.Policy)
			}
			older.fragments.Attachments = []ir.Attachment{a}
			f.apply(older)
			if got := f.messages(web.object.Ref); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestNarrowestMatchingSelectorDeterminesTheBinding(t *testing.T) {
	t.Parallel()
	for selectors, want := range map[string]ir.Binding{
		"[{namespaceSelector: {}}, {}]":                 ir.BySelector,
		"[{}, {namespaceSelector: {}}]":                 ir.BySelector,
		"[{namespaceSelector: {}}, {kinds: [Ingress]}]": ir.ByNamespace,
	} {
		t.Run(selectors, func(t *testing.T) {
			f, web := newFixture(), webRoute(nil, "")
			web.object.Namespace = "platform"
			f.apply(web, routePolicy(t, "platform", "p", "targetSelectors: "+selectors))
			got := f.results[resultRef(web.object.Ref)].New
			if got == nil || got.Attachments[0].Binding != want {
				t.Errorf("got %+v, want the binding %d", got, want)
			}
		})
	}
}

func TestCustomObjectWithoutRoutesIsNotFound(t *testing.T) {
	t.Parallel()
	const missing = "App.example.com shop/api does not exist, was rejected, or has no attached route from a Wasm module"
	f, web := newFixture(), webRoute(&snapshot.Object{Ref: appRef}, "")
	p := routePolicy(t, "shop", "p", "targetRefs: [{group: example.com, kind: App, name: web}, {group: example.com, kind: App, name: api}]")
	p.fragments.Status = &ir.Status{}
	for _, name := range []string{"web", "api"} {
		parent := ir.ParentRef{Group: appRef.Group, Kind: appRef.Kind, Namespace: "shop", Name: name}
		p.fragments.Status.Parents = append(p.fragments.Status.Parents, ir.ParentStatus{Parent: parent, Conditions: []ir.Condition{{Reason: "Accepted"}}})
	}
	f.apply(web, p, routePolicy(t, "shop", "selector", "{targetSelectors: [{}], targetRefs: [{group: example.com, kind: App, name: api}]}"))
	if got := f.messages(p.object.Ref); got != missing {
		t.Errorf("got the warnings %q, want %q", got, missing)
	}
	parents := f.results[resultRef(p.object.Ref)].Status.Parents
	if parents[0].Conditions[0].Reason != "Accepted" || parents[1].Conditions[0].Reason != "TargetNotFound" {
		t.Errorf("got the ancestors %+v", parents)
	}
	got := f.results[resultRef(web.object.Ref)].New.Attachments
	if len(got) != 2 || got[0].Source != appRef || got[1].Source != (snapshot.Ref{}) {
		t.Errorf("got %+v, want the source only for the policy that names it", got)
	}
}

func TestPolicyHasAtMost16Ancestors(t *testing.T) {
	t.Parallel()
	f, p := newFixture(), routePolicy(t, "shop", "p", "targetSelectors: [{}]")
	p.fragments.Status = &ir.Status{Parents: []ir.ParentStatus{{Parent: ir.ParentRef{Kind: "Gateway", Name: "edge"}},
		{Parent: ir.ParentRef{Group: api.KindHTTPRoute.Group, Kind: "HTTPRoute", Namespace: "shop", Name: "web-00"}}}}
	edits := []translated{p}
	for i := range 20 {
		web := webRoute(nil, "")
		web.object.Name = fmt.Sprintf("web-%02d", i)
		edits = append(edits, web)
	}
	f.apply(edits...)
	got := f.results[resultRef(p.object.Ref)].Status.Parents
	if len(got) != 16 || got[0].Parent.Name != "edge" || got[15].Parent.Name != "web-14" {
		t.Errorf("got the ancestors %+v", got)
	}
}

func TestRouteStatusGainsAConditionForAMissingPolicy(t *testing.T) {
	t.Parallel()
	f, web := newFixture(), webRoute(nil, "p")
	web.fragments.Status = &ir.Status{Parents: []ir.ParentStatus{{}}}
	f.apply(web)
	want := []ir.Condition{{Type: "ResolvedRefs", Reason: "RoutePolicyUnavailable", Message: "RoutePolicy/shop/p does not exist, so the route responds with 503"}}
	if got := f.results[resultRef(web.object.Ref)].Status.Parents[0].Conditions; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestRouteReportsThatItsPolicyBelongsToAnotherInstallation(t *testing.T) {
	t.Parallel()
	f, web := newFixture(), webRoute(nil, "p")
	f.apply(web)
	for _, name := range []string{"p", "unnamed"} {
		f.findings = append(f.findings, snapshot.Diagnostic{Object: refIn(v1alpha1.KindRoutePolicy, "shop", name), Code: &snapshot.Code{ID: codeIgnored}})
	}
	f.apply()
	if got, want := f.messages(web.object.Ref), "RoutePolicy/shop/p belongs to another installation, so the route responds with 503"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if results := f.apply(); len(results) > 0 {
		t.Errorf("an update without changes gives %+v", results)
	}
}

func TestAnnotationWithoutEffectIsReported(t *testing.T) {
	t.Parallel()
	canary := webRoute(nil, "p")
	canary.object.Ref = snapshot.Ref{Group: "networking.k8s.io", Kind: "Ingress", Namespace: "shop", Name: "canary"}
	canary.object.Annotations["nginx.ingress.kubernetes.io/canary"] = "true"
	shadow := webRoute(nil, "p")
	shadow.object.Ref = refIn(v3alpha1.KindMapping, "shop", "shadow")
	shadow.fragments.Routes[0].Shadow = true
	for want, route := range map[string]translated{
		"only the policies of the main Ingress apply to a canary":           canary,
		"only the policies of the mirrored route apply to a shadow Mapping": shadow,
	} {
		t.Run(route.object.Name, func(t *testing.T) {
			f := newFixture()
			f.apply(route)
			if got := f.messages(route.object.Ref); got != "the annotation has no effect: "+want || f.attached() != "" {
				t.Errorf("got the warning %q and the policies %q", got, f.attached())
			}
		})
	}
}

func TestDeletedRouteLosesItsAttachments(t *testing.T) {
	t.Parallel()
	f, web := newFixture(), webRoute(nil, "p")
	web.fragments.Status = &ir.Status{}
	f.apply(web)
	none := map[snapshot.Ref]*ir.Fragments{}
	results := f.resolver.Update(Input{Objects: snapshot.Empty(), Changes: []snapshot.Change{{Old: web.object}}, Edits: maps.All(none), All: maps.All(none),
		Fragments: func(snapshot.Ref) *ir.Fragments { return web.fragments }})
	if got := results[0]; got.Old == nil || got.New != nil || got.Status != nil || f.attached() != "" {
		t.Errorf("got %+v and the policies %q", got, f.attached())
	}
}

func TestUnknownTenantOfASelectorIsReportedOnlyForThePlatform(t *testing.T) {
	t.Parallel()
	for namespace, want := range map[string]string{
		"platform": UnusedMessage + "\n" + `Tenant "shop" does not exist or was rejected`,
		"shop":     UnusedMessage, // The front end rejects the field.
	} {
		t.Run(namespace, func(t *testing.T) {
			f, p := newFixture(), routePolicy(t, namespace, "p", "targetSelectors: [{tenants: [shop]}]")
			f.apply(p)
			if got := f.messages(p.object.Ref); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
