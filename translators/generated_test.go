package translators

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// fixedOutput is an extension whose lower phase returns the result that a test has set.
type fixedOutput struct {
	noExtension
	Lowered
	isStale    bool
	namespaces []string
	known      func(snapshot.GroupKind) bool
}

func (f *fixedOutput) Begin() Extension { return f }

func (f *fixedOutput) Aside() Extender { return f }

func (f *fixedOutput) Fresh() bool { return !f.isStale }

func (f *fixedOutput) Lower(_ *snapshot.Snapshot, known func(snapshot.GroupKind) bool) Lowered {
	f.known = known
	return f.Lowered
}

func (f *fixedOutput) EnvoyGatewayNamespaces(*snapshot.Snapshot, snapshot.GroupKind) []string {
	return f.namespaces
}

// mappingCompiler returns a compiler for Mappings and RoutePolicies.
func mappingCompiler(o Options) *Compiler {
	f := emissary.New(emissary.Options{})
	o.FrontEnds = append(o.FrontEnds, f, routepolicy.New(f))
	return New(o)
}

func snapshotWith(objects ...*snapshot.Object) *snapshot.Snapshot {
	return snapshot.Empty().Derive(objects, nil, nil)
}

// withListener is like snapshotWith, and adds a Listener and a Host for all Mappings.
func withListener(t *testing.T, objects ...*snapshot.Object) *snapshot.Snapshot {
	t.Helper()
	return snapshotWith(append(objects,
		objectOf(t, "Listener", "default/http", "port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}"),
		objectOf(t, "Host", "default/any", "hostname: '*', requestPolicy: {insecure: {action: Route}}"))...)
}

func objectOf(t *testing.T, kind, id, spec string) *snapshot.Object {
	t.Helper()
	return objecttest.Decode(t, objecttest.Manifest(kind, id, spec))
}

// customObject returns the object app/source of a kind that no front end has.
func customObject(t *testing.T, apiVersion, kind string) *snapshot.Object {
	t.Helper()
	return objecttest.Decode(t, "{apiVersion: "+apiVersion+", kind: "+kind+", metadata: {name: source, namespace: app}, spec: {}}")
}

func generatedFrom(source, o *snapshot.Object) *snapshot.Object {
	o.Parent = source
	return o
}

// guardOf returns a RoutePolicy for a Mapping.
func guardOf(t *testing.T, id, mapping string) *snapshot.Object {
	t.Helper()
	return objectOf(t, "RoutePolicy", id, "targetRefs: [{group: getambassador.io, kind: Mapping, name: "+mapping+"}], ipAllow: [10.0.0.0/8]")
}

// expectMappings compares the prefixes of the Mappings' routes. A closed route has the suffix ":closed".
func expectMappings(t *testing.T, step string, r *Result, want string) {
	t.Helper()
	var got []string
	for route := range ir.AllRoutes(r.Program.RouteConfigs) {
		switch {
		case strings.HasPrefix(route.Match.Path, "/ambassador/"), route.Match.Path == "/":
		case route.Direct != nil && route.Direct.Status == 503:
			got = append(got, route.Match.Path+":closed")
		case route.Forward != nil:
			got = append(got, route.Match.Path)
		}
	}
	slices.Sort(got)
	if got = slices.Compact(got); strings.Join(got, " ") != want {
		t.Errorf("%s: got %q, want %q\n%v", step, got, want, r.Diagnostics)
	}
}

// messagesAbout returns the messages of an object's diagnostics, one on each line.
func messagesAbout(r *Result, o *snapshot.Object) string {
	var lines []string
	for _, d := range r.Diagnostics {
		if d.Object == o.Ref {
			lines = append(lines, d.Message)
		}
	}
	return strings.Join(lines, "\n")
}

func TestExtensionReceivesCustomKindsAndForeignPolicies(t *testing.T) {
	t.Parallel()
	x := &fixedOutput{}
	mappingCompiler(Options{Extender: x}).Compile(snapshot.Empty())
	for kind, want := range map[snapshot.GroupKind]bool{v3alpha1.KindMapping: true, api.KindSecurityPolicy: false, {Group: "example.com", Kind: "App"}: false} {
		if got := x.known(kind); got != want {
			t.Errorf("%s: known is %t, want %t", kind.Kind, got, want)
		}
	}
}

func TestGeneratedObjectsFollowTheExtension(t *testing.T) {
	t.Parallel()
	source := customObject(t, "example.com/v1", "App")
	x := &fixedOutput{}
	generate := func(prefix string) {
		x.Objects = []*snapshot.Object{generatedFrom(source, objecttest.Mapping(t, "generated", prefix, "web"))}
	}
	c := mappingCompiler(Options{Extender: x})
	generate("/a/")
	expectMappings(t, "first compile", c.Compile(withListener(t, source, objecttest.Mapping(t, "own", "/own/", "web"))), "/a/ /own/")
	if len(c.Generated(source.Ref)) != 1 || len(c.Generated(snapshot.Ref{Name: "other"})) != 0 {
		t.Error("Generated does not select the objects by their source")
	}
	expectMappings(t, "another object is deleted", c.Compile(withListener(t, source)), "/a/")
	generate("/b/")
	expectMappings(t, "the output changes", c.Compile(withListener(t, source)), "/b/")
	expectMappings(t, "a user takes the name", c.Compile(withListener(t, source, objecttest.Mapping(t, "generated", "/user/", "web"))), "/user/")
	expectMappings(t, "the name is free again", c.Compile(withListener(t, source)), "/b/")
	x.Objects = nil
	expectMappings(t, "the output ends", c.Compile(withListener(t, source)), "")
}

func TestGeneratedObjectThatCannotBeAdded(t *testing.T) {
	t.Parallel()
	const taken = " from this object, but an existing object with that name takes precedence"
	const closes = "; the routes that this object generates or guards return 503"
	app := customObject(t, "example.com/v1", "App")
	traffic := customObject(t, "gateway.envoyproxy.io/v1alpha1", "BackendTrafficPolicy")
	for _, c := range []struct {
		name            string
		source, output  *snapshot.Object
		message, routes string
	}{
		{"free name", app, guardOf(t, "free", "m"), "", "/m/"},
		{"name of a Mapping", app, objecttest.Mapping(t, "m", "/other/", "web"), "a Wasm module generates Mapping/app/m" + taken, "/m/"},
		{"name of a guard", app, guardOf(t, "taken", "m"), "a Wasm module generates RoutePolicy/app/taken" + taken + closes, "/m/:closed"},
		{"name of traffic settings", traffic, guardOf(t, "taken", "m"), "a Wasm module generates RoutePolicy/app/taken" + taken, "/m/"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			x := &fixedOutput{Lowered: Lowered{Objects: []*snapshot.Object{generatedFrom(c.source, c.output)}}}
			input := withListener(t, c.source, objecttest.Mapping(t, "m", "/m/", "web"), guardOf(t, "taken", "m"))
			errorOf := func(r *Result) string {
				if i := slices.IndexFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == codeNameConflict }); i >= 0 {
					return r.Diagnostics[i].Message
				}
				return ""
			}
			compiler := mappingCompiler(Options{Extender: x})
			r := compiler.Compile(input)
			expectMappings(t, "compile", r, c.routes)
			preview := compiler.Preview(nil)
			if got, previewed := errorOf(r), errorOf(preview.Compile(input)); got != c.message || previewed != c.message {
				t.Errorf("got %q, and %q in a preview, want %q", got, previewed, c.message)
			}
			if got := preview.WithheldPolicies(); len(got) > 0 {
				t.Errorf("the preview adds the stand-in %s", got[0].Ref)
			}
		})
	}
}

func TestLostGuardClosesItsCurrentTargets(t *testing.T) {
	t.Parallel()
	source := objectOf(t, "Service", "source", "")
	x := &fixedOutput{}
	lose := func(target string) {
		x.Objects = []*snapshot.Object{generatedFrom(source, guardOf(t, "lost", target))}
		x.Objects[0].Withheld = true
	}
	input := withListener(t, source, objecttest.Mapping(t, "a", "/a/", "web"), objecttest.Mapping(t, "b", "/b/", "web"))
	c := mappingCompiler(Options{Extender: x})
	lose("a")
	r := c.Compile(input)
	expectMappings(t, "lost", r, "/a/:closed /b/")
	if got, want := messagesAbout(r, source), "the routes that this object guards fail closed (503 for HTTP)"; got != want {
		t.Errorf("the source has %q, want %q", got, want)
	}
	lose("b")
	expectMappings(t, "another target", c.Compile(input), "/a/ /b/:closed")

	source = new(*source)
	lose("b")
	c.Compile(input)
	if got := c.WithheldPolicies(); len(got) != 1 || got[0].Parent != source {
		t.Error("the stand-in refers to the previous version of its source")
	}

	withoutPolicies := New(Options{Extender: x})
	withoutPolicies.Compile(input)
	if got := withoutPolicies.WithheldPolicies(); len(got) > 0 {
		t.Errorf("without a front end, got the stand-in %s", got[0].Ref)
	}

	x.Objects = nil
	expectMappings(t, "fixed", c.Compile(input), "/a/ /b/")
}

func TestForeignPolicyStandsInForALostGuardWithoutTargets(t *testing.T) {
	t.Parallel()
	foreign := customObject(t, "gateway.envoyproxy.io/v1alpha1", "SecurityPolicy")
	for _, c := range []struct {
		name     string
		source   *snapshot.Object
		withheld bool
		want     string
	}{
		{"name conflict", foreign, false, "SecurityPolicy"},
		{"withheld with targets", foreign, true, "RoutePolicy"},
		{"custom source", customObject(t, "example.com/v1", "App"), false, "RoutePolicy"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			lost := generatedFrom(c.source, guardOf(t, "lost", "m"))
			lost.Withheld = c.withheld
			var kinds string
			for ref := range New(Options{}).standInsFor([]*snapshot.Object{lost}) {
				kinds += ref.Kind
			}
			if kinds != c.want {
				t.Errorf("got %q, want %q", kinds, c.want)
			}
		})
	}
}

func TestUntranslatedSourceClosesTheRoutesThatNoStandInReaches(t *testing.T) {
	t.Parallel()
	source := customObject(t, "example.com/v1", "App")
	output := func(id string) Options {
		return Options{Extender: &fixedOutput{Lowered: Lowered{
			Objects:      []*snapshot.Object{generatedFrom(source, objecttest.Mapping(t, id, "/m/", "web"))},
			Untranslated: map[snapshot.Ref]bool{source.Ref: true},
		}}}
	}
	// In the source's namespace, the extension closes the route with a withheld RoutePolicy.
	expectMappings(t, "same namespace", mappingCompiler(output("app/m")).Compile(withListener(t, source)), "/m/")
	expectMappings(t, "other namespace", mappingCompiler(output("other/m")).Compile(withListener(t, source)), "/m/:closed")
	withoutPolicies := output("app/m")
	withoutPolicies.FrontEnds = []FrontEnd{emissary.New(emissary.Options{})}
	expectMappings(t, "no front end for RoutePolicies", New(withoutPolicies).Compile(withListener(t, source)), "/m/:closed")
}

func TestGeneratedFragmentsAreLinkedUntilTheyEnd(t *testing.T) {
	t.Parallel()
	source := objecttest.Mapping(t, "source", "/m/", "web")
	fragments := emissary.New(emissary.Options{}).Lower(source, snapshot.NewView(snapshot.Empty()))
	app := customObject(t, "example.com/v1", "App")
	x := &fixedOutput{}
	c := mappingCompiler(Options{Extender: x})
	x.Fragments = map[snapshot.Ref]*ir.Fragments{app.Ref: fragments}
	expectMappings(t, "added", c.Compile(withListener(t, app)), "/m/")
	x.Fragments = map[snapshot.Ref]*ir.Fragments{app.Ref: fragments}
	expectMappings(t, "the source is not admitted", c.Compile(withListener(t)), "")
}

// policyDenier is an Admitter that denies all RoutePolicies.
type policyDenier struct{ admitAll }

func (policyDenier) Admit(s *snapshot.Snapshot) (*snapshot.Snapshot, []snapshot.Diagnostic) {
	var denied []snapshot.Ref
	for o := range s.List(snapshot.GroupKind{Group: "chancery.dev", Kind: "RoutePolicy"}) {
		denied = append(denied, o.Ref)
	}
	return s.Derive(nil, denied, nil), nil
}

func TestDeniedPolicyIsWithheldInItsCurrentVersion(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*snapshot.Object){
		"spec":     func(o *snapshot.Object) { o.Spec = guardOf(t, "p", "b").Spec },
		"content":  func(o *snapshot.Object) { o.Hash[0]++ },
		"position": func(o *snapshot.Object) { o.Source.Position.Line++ },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := mappingCompiler(Options{Admitter: policyDenier{}})
			policy := guardOf(t, "p", "a")
			c.Compile(snapshotWith(policy))
			next := new(*policy)
			edit(next)
			c.Compile(snapshotWith(next))
			got := c.WithheldPolicies()[0]
			if got.Spec != next.Spec || got.Hash[0] != next.Hash[0] || got.Source.Position != next.Source.Position {
				t.Errorf("got %+v, want %+v", got, next)
			}
		})
	}
}

func TestWithheldObjectGetsNoWarningAboutAddressLists(t *testing.T) {
	t.Parallel()
	for withheld, want := range map[bool]int{false: 1, true: 0} {
		o := guardOf(t, "p", "m")
		o.Annotations = map[string]string{"chancery.dev/allow-ips": "office"}
		o.Withheld = withheld
		if got := checkIgnoredLists(o, &ir.Fragments{}).Diagnostics; len(got) != want {
			t.Errorf("withheld is %t: got %v, want %d warnings", withheld, got, want)
		}
	}
}

func TestClientTrafficPolicyCountsOnlyWhereAWasmModuleReadsIt(t *testing.T) {
	t.Parallel()
	policy := objecttest.Decode(t, "{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: ClientTrafficPolicy, "+
		"metadata: {name: p, namespace: app}, spec: {targetRefs: [{kind: Gateway, name: edge}]}}")
	const warning = "the target Gateway/app/edge does not exist"
	for namespace, want := range map[string]string{"*": warning, "app": warning, "other": ""} {
		c := mappingCompiler(Options{Extender: &fixedOutput{namespaces: []string{namespace}}})
		c.Compile(snapshotWith(policy))
		first := c.unappliedGuards[policy.Ref]
		if got := messagesAbout(c.Compile(snapshotWith(policy)), policy); got != want {
			t.Errorf("%s: got %q, want %q", namespace, got, want)
		}
		if c.unappliedGuards[policy.Ref] != first {
			t.Errorf("%s: an unchanged policy is attached again", namespace)
		}
	}
}
