package plan

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
)

// runningCompiler keeps its caches between compiles, as that of a gateway does.
type runningCompiler struct{ evaluate.Evaluator }

func newRunningCompiler(t *testing.T) *runningCompiler {
	s, err := settings.FromValues(nil, "test")
	if err != nil {
		t.Fatal(err)
	}
	config, fallback := evaluate.Config{Settings: s, Point: "compile", Shared: &evaluate.Shared{}}.Fork(nil)
	return &runningCompiler{evaluate.Evaluator{Compiler: config.NewCompiler(), Fallback: fallback}}
}

func (c *runningCompiler) compile(t *testing.T, objects *snapshot.Snapshot) *translators.Result {
	r, err := c.Evaluate(t.Context(), objects)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// applied puts manifests into a snapshot, and deletes the objects of removed.
func applied(t *testing.T, s *snapshot.Snapshot, manifests, removed string) *snapshot.Snapshot {
	var put []*snapshot.Object
	var remove []snapshot.Ref
	for _, text := range strings.Split(manifests, "---\n")[1:] {
		put = append(put, objecttest.Decode(t, "---\n"+text))
	}
	if removed != "" {
		remove = append(remove, objecttest.Decode(t, removed).Ref)
	}
	return s.Derive(put, remove, nil)
}

func TestFollowerVisitsOnlyTheRoutesThatCanDiffer(t *testing.T) {
	t.Parallel()
	route := func(name, hosts, rule string) string {
		return objecttest.Manifest("HTTPRoute", "default/"+name, "parentRefs: [{name: g, sectionName: http}], hostnames: ["+hosts+"], rules: [{"+rule+"}]")
	}
	const web, slow = "backendRefs: [{name: web, port: 80}]", ", timeouts: {request: 9s}"
	canary := func(name, weight string) string {
		return objecttest.Manifest("Mapping", "default/"+name, "hostname: a.test, prefix: /split/, service: web"+weight)
	}
	stream := func(service string) string {
		return objecttest.Manifest("TCPRoute", "default/stream", "parentRefs: [{name: g, sectionName: tcp}], rules: [{backendRefs: [{name: "+service+", port: 80}]}]")
	}
	keys := func(value string) string {
		return "---\n{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: default}, stringData: {api-keys: 'ann:long-enough-key-" + value + "'}}\n"
	}
	site := samplePlatform + stream("web") + canary("first", ", weight: 5") + canary("second", ", weight: 5") + canary("main", "") +
		samplePolicy("HTTPRoute", "own1", "apiKey: {secretRef: {name: keys}}")
	for i := range 50 {
		site += route(fmt.Sprint("own", i), fmt.Sprint("h", i, ".test"), web)
		site += route(fmt.Sprint("path", i), "shared.test", fmt.Sprintf("matches: [{path: {value: /p%d}}], %s", i, web))
	}
	// The two versions of the TCPRoute are always visited.
	for name, c := range map[string]struct {
		edit, removed    string
		visited, changes int
	}{
		"a new host":           {edit: route("new", "new.test", web), visited: 3},
		"a removed host":       {removed: route("own0", "h0.test", web), visited: 3},
		"a timeout":            {edit: route("own0", "h0.test", web+slow), visited: 4, changes: 1},
		"one path of a host":   {edit: route("path0", "shared.test", "matches: [{path: {value: /new}}], "+web), visited: 4, changes: 1},
		"a further host":       {edit: route("own0", "h0.test, other.test", web), visited: 5, changes: 1},
		"a new name":           {edit: route("new", "h0.test", web+slow), removed: route("own0", "h0.test", web), visited: 4, changes: 1},
		"a guard's Secret":     {edit: keys("2"), visited: 4, changes: 1},
		"a canary's weight":    {edit: canary("first", ", weight: 7"), visited: 8, changes: 1},
		"a TCPRoute's backend": {edit: stream("canary"), visited: 2, changes: 1},
		"a Gateway's policy":   {edit: samplePolicy("Gateway", "g", "ipDeny: [192.0.2.1]"), visited: 202, changes: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			before := applied(t, snapshot.Empty(), site, "")
			after := applied(t, before, c.edit, c.removed)
			compiler := newRunningCompiler(t)
			old := compiler.compile(t, before)
			warm := newComparer(old, compiler.compile(t, after))
			warm.oldRoutes = Follow(old).routes
			changes := warm.compare()
			testenv.Equal(t, "visited routes", len(warm.oldPlacements)+len(warm.placements), c.visited)
			testenv.Equal(t, "changes", len(changes), c.changes)

			// Another compiler shares no node with the first, so no route is skipped.
			got, _ := json.Marshal(changes) // A Change has only plain fields.
			want, _ := json.Marshal(Follow(old).Next(newRunningCompiler(t).compile(t, after), true, anyObject).Settings)
			testenv.Equal(t, "result", string(got), string(want))
		})
	}
}

func TestFollowerKeepsTheStateOfANewOne(t *testing.T) {
	t.Parallel()
	route := func(name, hosts, path string) string {
		return objecttest.Manifest("HTTPRoute", "default/"+name, "parentRefs: [{name: g}], hostnames: ["+hosts+"], rules: ["+
			"{matches: [{path: {value: /same}}], backendRefs: [{name: web, port: 80}]}, {matches: [{path: {value: "+path+"}}], backendRefs: [{name: web, port: 80}]}]")
	}
	mapping := objecttest.Manifest("Mapping", "default/m", "hostname: '*', prefix: /m/, service: web")
	host := objecttest.Manifest("Host", "default/new", "hostname: new.test, requestPolicy: {insecure: {action: Route}}")
	auth := objecttest.Manifest("AuthService", "default/auth", "auth_service: auth.test")
	compiler := newRunningCompiler(t)
	objects := applied(t, snapshot.Empty(), samplePlatform+route("a", "a.test", "/"), "")
	f := Follow(compiler.compile(t, objects))
	for i, step := range []struct{ edit, removed string }{
		{edit: route("all", "", "/all")}, {edit: route("b", "b.test, a.test", "/b")}, {edit: mapping}, {edit: host}, {edit: auth},
		{edit: route("b", "b.test", "/c")}, {removed: auth}, {edit: route("all", "'*.test'", "/all")}, {removed: host},
		{edit: samplePolicy("HTTPRoute", "a", "apiKey: {secretRef: {name: missing}}")}, {removed: route("a", "", "/")}, {removed: mapping},
	} {
		objects = applied(t, objects, step.edit, step.removed)
		r := compiler.compile(t, objects)
		f.Next(r, false, func(ref snapshot.Ref) bool { return objects.Get(ref.GroupKind(), ref.Namespace, ref.Name) != nil })
		fresh := Follow(r)
		if !reflect.DeepEqual(f.routes, fresh.routes) || !maps.Equal(f.publicObjects, fresh.publicObjects) {
			t.Fatalf("after step %d: got %v and %v, want %v and %v", i, f.routes, f.publicObjects, fresh.routes, fresh.publicObjects)
		}
	}
	testenv.Equal(t, "closed routes", len(f.unserved), 0)
}

func anyObject(snapshot.Ref) bool { return true }
