package translators

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/internal/pass/linker"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var kindWidget = snapshot.GroupKind{Group: "example.com", Kind: "Widget"}

func widget(id string) *snapshot.Object { return objecttest.WithSpec(kindWidget, id, nil) }

// widgets is a front end for the kind Widget.
type widgets func(*snapshot.Object, *snapshot.View) *ir.Fragments

func (widgets) Name() string { return "widgets" }

func (widgets) Kinds() []snapshot.GroupKind { return []snapshot.GroupKind{kindWidget} }

func (widgets) Ambient(*snapshot.View) *ir.Fragments { return nil }

func (widgets) Concurrent() bool { return false }

func (w widgets) Lower(o *snapshot.Object, v *snapshot.View) *ir.Fragments { return w(o, v) }

func widgetCompiler(f *ir.Fragments) *Compiler {
	return New(Options{FrontEnds: []FrontEnd{widgets(func(*snapshot.Object, *snapshot.View) *ir.Fragments { return f })}})
}

// grantsReader is an extension whose Attacher depends on the grants, and translates nothing.
type grantsReader struct {
	noExtension
	grants *tenancy.Grants
}

func (g *grantsReader) Begin() Extension { return g }

func (g *grantsReader) Attach(*snapshot.Snapshot, []FrontEnd, Attacher) (Attacher, []snapshot.Ref) {
	return grantsAttacher{g}, nil
}

type grantsAttacher struct{ extension *grantsReader }

func (grantsAttacher) Lower(*snapshot.Object, *snapshot.View) (*ir.Fragments, bool) {
	return nil, false
}

func (a grantsAttacher) SetGrants(g *tenancy.Grants) { a.extension.grants = g }

func TestTranslationsThatAreRepeatedWhenANamespaceJoinsATenant(t *testing.T) {
	t.Parallel()
	count := func(v *snapshot.View) int { return len(slices.Collect(v.List(v3alpha1.KindTLSContext))) }
	input := snapshotWith(
		widget("shop/member"), widget("other/unrelated"), widget("other/contexts"), widget("other/shared"), widget("other/services"),
		objecttest.WithSpec(v3alpha1.KindTLSContext, "app/c", nil), objectOf(t, "Service", "app/web", ""))
	afterMove := func(x Extender) (string, *Result) {
		var translated []string
		front := widgets(func(o *snapshot.Object, v *snapshot.View) *ir.Fragments {
			translated = append(translated, o.Name)
			switch o.Name {
			case "contexts":
				count(v)
			case "shared":
				snapshot.Shared(v, kindWidget, "contexts", count, func(n int) int { return n })
			case "services":
				_ = slices.Collect(v.List(snapshot.KindService))
			}
			return nil
		})
		grants := tenantWith("shop")
		c := New(Options{FrontEnds: []FrontEnd{front}, Extender: x, Grants: func() *tenancy.Grants { return grants }})
		c.Compile(input)
		translated = nil
		grants = tenantWith("app", "shop")
		r := c.Compile(input)
		return strings.Join(translated, " "), r
	}
	const affected = "contexts shared member"
	if got, r := afterMove(noExtension{}); got != affected || r.Counts.Lowered != 4 {
		t.Errorf("got %q in %d translations, want %q and the global configuration", got, r.Counts.Lowered, affected)
	}
	x := &grantsReader{}
	const all = "contexts services shared unrelated member"
	if got, r := afterMove(x); got != all || x.grants != r.Intermediate.Grants {
		t.Errorf("with an Attacher that reads the grants, got %q, want %q", got, all)
	}
}

func TestMoveAffectsOnlyTheErrorsOfHiddenObjects(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind snapshot.GroupKind
		id   string
		want bool
	}{{v3alpha1.KindHost, "app/x", true}, {v3alpha1.KindHost, "other/x", false}, {v3alpha1.KindMapping, "app/x", false}} {
		compiler := New(Options{})
		compiler.lastAdmitted = snapshot.Empty().Derive(nil, nil, []snapshot.Diagnostic{{Object: objecttest.WithSpec(c.kind, c.id, nil).Ref}})
		if _, kinds := compiler.outdatedReads(&tenancy.Move{Moved: map[string]bool{"app": true}}); kinds[snapshot.KindFinding] != c.want {
			t.Errorf("%s %s: got %t, want %t", c.kind.Kind, c.id, kinds[snapshot.KindFinding], c.want)
		}
	}
}

func TestNamespaceThatJoinsATenantLosesForbiddenEndpoints(t *testing.T) {
	t.Parallel()
	grants := tenantWith("shop")
	source := widget("other/source")
	x := &fixedOutput{Lowered: Lowered{Fragments: map[snapshot.Ref]*ir.Fragments{source.Ref: {}}}}
	c := mappingCompiler(Options{Extender: x, Grants: func() *tenancy.Grants { return grants }})
	input := webWith(t, source, webEndpointSlice(t, "192.0.2.1"))
	if got := endpointsIn(c.Compile(input).Program.EndpointSets...); got != "192.0.2.1:8080" {
		t.Errorf("without a Tenant, got %q", got)
	}
	unrelated := c.fragmentsOf(source.Ref)
	grants = tenantWith("app", "shop")
	if got := endpointsIn(c.Compile(input).Program.EndpointSets...); got != "" {
		t.Errorf("with a Tenant, got %q", got)
	}
	if c.fragmentsOf(source.Ref) != unrelated {
		t.Error("the fragments of an unrelated namespace are confined again")
	}
	if c.Impersonates("app", "shop") || !c.Impersonates("app", "other") {
		t.Error("an embedded object must be allowed in exactly the namespaces of its tenant")
	}
	grants = tenantWith("shop")
	if got := endpointsIn(c.Compile(input).Program.EndpointSets...); got != "192.0.2.1:8080" {
		t.Errorf("after it has left the tenant, got %q", got)
	}
}

func TestStatusShowsWhetherAnObjectIsServedAndOwnsAService(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name         string
		fragments    *ir.Fragments
		serves, owns bool
	}{
		{"another installation", nil, false, false},
		{"no status", &ir.Fragments{}, false, false},
		{"no Service", &ir.Fragments{Status: &ir.Status{}}, true, false},
		{"own Service", &ir.Fragments{Status: &ir.Status{Service: &ir.GatewayService{}}}, true, true},
	} {
		compiler := widgetCompiler(c.fragments)
		serves := compiler.serves(snapshot.Empty(), widget("w"))
		owns := compiler.ownsService(snapshot.Empty(), widget("w"))
		if serves != c.serves || owns != c.owns {
			t.Errorf("%s: got %t and %t, want %t and %t", c.name, serves, owns, c.serves, c.owns)
		}
	}
	if New(Options{}).ownsService(snapshot.Empty(), widget("w")) {
		t.Error("a kind without a front end owns a Service")
	}
}

type concurrentWidgets struct{ widgets }

func (concurrentWidgets) Concurrent() bool { return true }

func TestTranslationIsSequentialForAPlainFrontEndOrWithAnAttacher(t *testing.T) {
	t.Parallel()
	var c *Compiler
	var objects []*snapshot.Object
	for i := range 300 {
		objects = append(objects, widget(fmt.Sprintf("w%03d", i)))
	}
	calls := 0
	front := widgets(func(o *snapshot.Object, _ *snapshot.View) *ir.Fragments {
		if calls > 0 && c.translations[objects[calls-1].Ref] == nil {
			t.Errorf("%s starts before the previous translation has ended", o.Name)
		}
		calls++
		return nil
	})
	for _, options := range []Options{{FrontEnds: []FrontEnd{front}}, {FrontEnds: []FrontEnd{concurrentWidgets{front}}, Extender: &grantsReader{}}} {
		calls = 0
		c = New(options)
		c.Compile(snapshotWith(objects...))
		if calls != len(objects) {
			t.Errorf("got %d translations, want %d", calls, len(objects))
		}
	}
}

func TestObjectsThatContributeToTheProgram(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		fragments *ir.Fragments
		want      bool
	}{
		{"another installation", nil, false},
		{"closed policy", &ir.Fragments{Policy: &ir.RoutePolicy{Closed: true}}, false},
		{"policy", &ir.Fragments{Policy: &ir.RoutePolicy{}}, true},
		{"bootstrap", &ir.Fragments{Bootstrap: &ir.Bootstrap{}}, true},
		{"route", &ir.Fragments{Routes: []*ir.RouteFragment{{}}}, true},
	} {
		compiler := New(Options{})
		ref := widget("w").Ref
		compiler.translations[ref] = &translation{fragments: c.fragments}
		if got := compiler.Contributes(ref); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
		if c.fragments != nil && compiler.RoutePolicy(ref) != c.fragments.Policy {
			t.Errorf("%s: got the policy %v", c.name, compiler.RoutePolicy(ref))
		}
	}
}

func TestCompilerWithoutPoliciesKnowsNoOwnersAndMutations(t *testing.T) {
	t.Parallel()
	c := New(Options{})
	o := widget("w")
	if tenant, isPlatform := c.Owner("app"); tenant != "" || isPlatform || c.Mutate(o) != o {
		t.Errorf("got the tenant %q, platform %t, and %v", tenant, isPlatform, c.Mutate(o))
	}
}

// fixedViolations are Guardrails that report the same diagnostics for every program.
type fixedViolations struct {
	admitAll
	diagnostics []snapshot.Diagnostic
}

func (*fixedViolations) Merge(changes []ir.Change, _ iter.Seq2[snapshot.Ref, *ir.Fragments]) []ir.Change {
	return changes
}

func (g *fixedViolations) Check(_ *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	return p, g.diagnostics
}

func TestDeniedRoutesCloseUnlessTheCallerHandlesThem(t *testing.T) {
	t.Parallel()
	denied, warned, kept := objecttest.Mapping(t, "d", "/denied/", "web"), objecttest.Mapping(t, "w", "/warned/", "web"), objecttest.Mapping(t, "k", "/kept/", "web")
	code := &snapshot.Code{Class: snapshot.Denied}
	g := &fixedViolations{diagnostics: []snapshot.Diagnostic{
		{Severity: snapshot.Error, Code: code, Object: denied.Ref},
		{Severity: snapshot.Warning, Code: code, Object: warned.Ref},
		{Severity: snapshot.Error, Code: code, Object: kept.Ref, KeepServing: true},
	}}
	input := withListener(t, denied, warned, kept)
	expectMappings(t, "as an Admitter", mappingCompiler(Options{Admitter: g}).Compile(input), "/denied/:closed /kept/ /warned/")
	c := mappingCompiler(Options{Guardrails: g})
	expectMappings(t, "as Guardrails", c.Compile(input), "/denied/ /kept/ /warned/")
	c.Restrict(func(p *ir.Program) *ir.Program { return CloseObjects(p, map[snapshot.Ref]bool{kept.Ref: true}) })
	expectMappings(t, "restricted", c.Compile(input), "/denied/ /kept/:closed /warned/")
}

func TestPreviewAdjustsFragments(t *testing.T) {
	t.Parallel()
	preview := mappingCompiler(Options{}).Preview(func(o *snapshot.Object, f *ir.Fragments) *ir.Fragments {
		if o.Name == "dropped" {
			return nil
		}
		return f
	})
	expectMappings(t, "preview", preview.Compile(withListener(t, objecttest.Mapping(t, "dropped", "/a/", "web"), objecttest.Mapping(t, "kept", "/b/", "web"))), "/b/")
}

func TestIteratorsOfTheCompilerStopEarly(t *testing.T) {
	t.Parallel()
	a, b := widget("a").Ref, widget("b").Ref
	translated, generated := New(Options{}), New(Options{})
	translated.translations = map[snapshot.Ref]*translation{a: {}, b: {}}
	generated.extensionState.fragments = map[snapshot.Ref]*ir.Fragments{a: nil, b: nil}
	for name, c := range map[string]*Compiler{"translations": translated, "generated fragments": generated} {
		calls := 0
		c.allFragments(func(snapshot.Ref, *ir.Fragments) bool {
			calls++
			return false
		})
		if calls != 1 {
			t.Errorf("%s: got %d calls, want 1", name, calls)
		}
	}
	calls := 0
	(&readers{more: map[*translation]struct{}{{ref: a}: {}, {ref: b}: {}}}).all()(func(*translation) bool {
		calls++
		return false
	})
	if calls != 1 {
		t.Errorf("readers: got %d calls, want 1", calls)
	}
}

func TestDuplicateCustomObjectMattersOnlyToWasmModules(t *testing.T) {
	t.Parallel()
	findings := []snapshot.Diagnostic{{Code: &snapshot.Code{ID: codeDuplicateCustom}}, {Message: "without a code"}}
	if got := New(Options{}).Compile(snapshot.Empty().Derive(nil, nil, findings)).Diagnostics; len(got) != 1 || got[0].Message != "without a code" {
		t.Errorf("got %d diagnostics", len(got))
	}
}

func TestZeroExpiryMeansNever(t *testing.T) {
	t.Parallel()
	at := time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)
	if first, second := earlier(at, time.Time{}), earlier(time.Time{}, at); !first.Equal(at) || !second.Equal(at) {
		t.Errorf("got %v and %v, want %v", first, second, at)
	}
}

func TestMessageWithoutVariablesIsNotRedacted(t *testing.T) {
	t.Parallel()
	o := widget("missing")
	withoutCompiler := &Result{Diagnostics: []snapshot.Diagnostic{{Severity: snapshot.Info, Object: o.Ref}}}
	for _, r := range []*Result{withoutCompiler, New(Options{}).Compile(snapshot.Empty())} {
		if got := r.Redact("invalid cluster", []ir.Origin{o.Ref}); got != "invalid cluster" {
			t.Errorf("got %q", got)
		}
	}
}

// activeMerger is a Merger with merge policies.
type activeMerger struct{ attach.Merger }

func (activeMerger) DefaultsRevision() any { return 1 }

func TestRoutesKeepTheirPointersOnlyIfNoStageReadsLabels(t *testing.T) {
	t.Parallel()
	x := &compilation{changes: []snapshot.Change{{New: webEndpointsObject(t, "10.0.0.1")}}}
	withAttacher, withMerger := New(Options{}), New(Options{})
	withAttacher.extensionState.attacher = grantsAttacher{}
	withMerger.merger = activeMerger{}
	if plain, attached, merged := New(Options{}).onlyRelabels(x), withAttacher.onlyRelabels(x), withMerger.onlyRelabels(x); !plain || attached || merged {
		t.Errorf("got %t, with an Attacher %t, and with merge policies %t", plain, attached, merged)
	}
}

func TestRelabelingKeepsOnlyEqualRoutes(t *testing.T) {
	t.Parallel()
	fragments := func(route, cluster string) *ir.Fragments {
		return &ir.Fragments{Routes: []*ir.RouteFragment{{Route: &ir.Route{Name: route}}}, Clusters: []*ir.Cluster{{Name: cluster}}}
	}
	for name, c := range map[string]struct{ old, now *ir.Fragments }{
		"added":         {nil, fragments("r", "c")},
		"removed":       {fragments("r", "c"), nil},
		"other cluster": {fragments("r", "c"), fragments("r", "other")},
		"other route":   {fragments("r", "c"), fragments("other", "c")},
	} {
		if got := keepEqualRoutes(c.old, c.now); got != c.now {
			t.Errorf("%s: got %+v, want the new fragments", name, got)
		}
	}
}

func TestFragmentsThatCanAffectARejectedObject(t *testing.T) {
	t.Parallel()
	routeFor := func(kind ir.HostPatternKind, host string) *ir.Fragments {
		return &ir.Fragments{Routes: []*ir.RouteFragment{{Hosts: ir.HostPattern{Kind: kind, Value: host}}}}
	}
	policyIn := func(namespace string) *snapshot.Object { return guardOf(t, namespace+"/p", "m") }
	own := []string{"a.test"}
	for _, c := range []struct {
		name      string
		fragments *ir.Fragments
		hosts     []string
		want      bool
	}{
		{"nothing", nil, own, false},
		{"another host", routeFor(ir.HostGlob, "b.test"), own, false},
		{"its host", routeFor(ir.HostGlob, "*.test"), own, true},
		{"regular expression", routeFor(ir.HostRegex, "b"), own, true},
		{"listener, for an object without hosts", &ir.Fragments{Listeners: []*ir.ListenerFragment{{}}}, nil, true},
		{"Host that selects by label", &ir.Fragments{Hosts: []*ir.HostFragment{{SNI: "b.test", SelectAny: true}}}, own, true},
		{"policy in its namespace", &ir.Fragments{Policy: &ir.RoutePolicy{Origin: policyIn("app")}}, own, true},
		{"policy in another namespace", &ir.Fragments{Policy: &ir.RoutePolicy{Origin: policyIn("other")}}, own, false},
		{"policy of the platform", &ir.Fragments{Policy: &ir.RoutePolicy{Origin: policyIn("other"), Platform: true}}, own, true},
		{"policy of another kind", &ir.Fragments{Policy: &ir.RoutePolicy{Origin: widget("other/p")}}, own, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var r reach
			New(Options{}).addReach(&r, c.fragments)
			if got := r.includes(widget("app/rejected"), c.hosts); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestWatchReportsTheChangesOfAnObjectsDependencies(t *testing.T) {
	t.Parallel()
	front := widgets(func(_ *snapshot.Object, v *snapshot.View) *ir.Fragments {
		v.Get(snapshot.KindSecret, "app", "read")
		_ = slices.Collect(v.List(snapshot.KindConfigMap))
		return nil
	})
	for _, c := range []struct {
		name  string
		added *snapshot.Object
		want  bool
	}{
		{"object that it reads", objecttest.WithSpec(snapshot.KindSecret, "read", nil), true},
		{"kind that it lists", objecttest.WithSpec(snapshot.KindConfigMap, "any", nil), true},
		{"another object", objecttest.WithSpec(snapshot.KindSecret, "other", nil), false},
		{"policy in its namespace", guardOf(t, "app/p", "m"), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			compiler := mappingCompiler(Options{FrontEnds: []FrontEnd{front}})
			o := widget("app/w")
			compiler.Compile(snapshotWith(o))
			changed := compiler.Watch(o)
			compiler.Compile(snapshotWith(c.added))
			if _, got := changed(); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestListenerOfAnUnknownParentHasNoFailure(t *testing.T) {
	t.Parallel()
	tracker := newStatusTracker()
	if got := tracker.listenerFailure(listenerRef{widget("missing").Ref, "http"}); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestRepeatedTranslationWithTheSameResultAffectsNoHost(t *testing.T) {
	t.Parallel()
	c := mappingCompiler(Options{})
	rejected, other := objecttest.Mapping(t, "rejected", "/a/", "web"), objecttest.Mapping(t, "other", "/b/", "other")
	c.Compile(snapshotWith(rejected, other))
	changed := c.Watch(rejected)
	fragments := c.fragmentsOf(other.Ref)
	c.recordDelta(&compilation{edits: []linker.Change{{Ref: other.Ref, Old: fragments, New: new(*fragments)}}})
	if _, got := changed(); got {
		t.Error("equal fragments count as a change")
	}
}
