package evaluate

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"sigs.k8s.io/yaml"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds/validator"
)

type testReplica struct {
	Shared
	t         *testing.T
	evaluator Evaluator
	// diagnostics are those of the last evaluation.
	diagnostics []snapshot.Diagnostic
}

func newTestReplica(t *testing.T, v Validator) *testReplica { return newTestProcess(t, v, "") }

// newTestProcess returns a replica with a state directory.
func newTestProcess(t *testing.T, v Validator, dir string) *testReplica {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	settings.AddFlags(flags)
	s, err := settings.Load(flags)
	if err != nil {
		t.Fatal(err)
	}
	r := &testReplica{t: t}
	f, err := NewFallback(FallbackOptions{Dir: dir, Shared: &r.Shared, OpenValidator: func(context.Context, *ir.Bootstrap) (Validator, error) { return v, nil }})
	if err != nil {
		t.Fatal(err)
	}
	r.evaluator = Evaluator{Compiler: Config{Settings: s, Point: policy.PointCompile, Shared: &r.Shared}.NewCompiler(), Fallback: f}
	return r
}

// serve evaluates a snapshot and returns the names and versions of the resources.
func (r *testReplica) serve(s *snapshot.Snapshot) (resources string) {
	result, err := r.evaluator.Evaluate(r.t.Context(), s)
	if err != nil {
		r.t.Fatal(err)
	}
	if err := r.evaluator.Fallback.Save(); err != nil {
		r.t.Fatal(err)
	}
	r.diagnostics = result.Diagnostics
	for _, typeURL := range slices.Sorted(maps.Keys(result.Resources)) {
		for _, resource := range result.Resources[typeURL] {
			resources += fmt.Sprintln(resource.Name, resource.Version)
		}
	}
	return resources
}

func emissaryLine(kind, name, spec string) string {
	return fmt.Sprintf("{apiVersion: getambassador.io/v3alpha1, kind: %s, metadata: {name: %s, namespace: default, uid: first}, spec: {%s}}\n", kind, name, spec)
}

// clusterState decodes one object per line, and adds a Listener and a Host.
func clusterState(t *testing.T, lines string) *snapshot.Snapshot {
	lines += emissaryLine("Listener", "l", "port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}") +
		emissaryLine("Host", "h", "hostname: '*', requestPolicy: {insecure: {action: Route}}")
	var objects []*snapshot.Object
	var findings []snapshot.Diagnostic
	var add func(data []byte, parent *snapshot.Object)
	add = func(data []byte, parent *snapshot.Object) {
		o, found := api.Decode(data, snapshot.Source{}, parent)
		findings = append(findings, found...)
		if o != nil {
			objects = append(objects, o)
			for _, d := range manifest.Annotations(o) {
				add(d.JSON, o)
			}
		}
	}
	for line := range strings.Lines(lines) {
		data, err := yaml.YAMLToJSON([]byte(line))
		if err != nil {
			t.Fatal(err)
		}
		add(data, nil)
	}
	return snapshot.Empty().Derive(objects, nil, findings)
}

func TestSharedFallbacks(t *testing.T) {
	v, err := StartValidator(t.Context(), validator.Options{Envoy: testenv.Envoy(t), Dir: t.TempDir()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	mapping := func(fields string) string { return emissaryLine("Mapping", "m", "hostname: '*', prefix: /m/, "+fields) }
	embedded := func(service string) string {
		return `{apiVersion: v1, kind: Service, metadata: {name: s, namespace: default, uid: first, annotations: {getambassador.io/config: ` +
			`"{apiVersion: getambassador.io/v2, kind: Mapping, name: e, prefix: /e/, service: '` + service + `'}"}}, spec: {ports: [{port: 80}]}}` + "\n"
	}
	deny := func(condition, onDeny string) string {
		return `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: p, namespace: default, uid: first}, spec: {match: {kinds: [Mapping]}, onDeny: ` +
			onDeny + `, rego: "package chancery.admission.p\ndeny contains \"no\" if ` + condition + `"}}` + "\n"
	}
	module := func(config string) string { return emissaryLine("Module", "ambassador", "config: {"+config+"}") }
	guard := func(targets string) string {
		return "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: g, namespace: default, uid: first}, spec: {ipAllow: [192.0.2.0/24], targetRefs: " + targets + "}}\n"
	}
	const hasTimeout, badScript = "input.object.spec.timeout_ms", "lua_scripts: 'function ('"
	good, slow, invalid, keep := mapping("service: a"), mapping("service: b, timeout_ms: 9"), mapping("service: 'a:b'"), deny(hasTimeout, "keepLastGood")

	for name, c := range map[string]struct{ before, after string }{
		"invalid":                              {good, invalid},
		"unreadable":                           {good, mapping("service: a, timeout_ms: soon")},
		"embedded":                             {embedded("a"), embedded("a:b")},
		"rejected by Envoy":                    {good + module("server_name: a"), good + module(badScript)},
		"new and dropped":                      {good, good + module("server_name: a, "+badScript)},
		"denied edit":                          {keep + good, keep + slow},
		"denied by a new policy":               {slow + deny("false", "remove"), slow + keep},
		"RoutePolicy without readable targets": {good + guard("[{group: getambassador.io, kind: Mapping, name: m}]"), good + guard("7")},
		"invalid Policy":                       {good + deny(hasTimeout, "remove"), good + deny("{", "remove")},
	} {
		t.Run(name, func(t *testing.T) {
			before, after := clusterState(t, c.before), clusterState(t, c.after)
			old, early, late := newTestReplica(t, v), newTestReplica(t, v), newTestReplica(t, v)
			old.serve(before)
			want := old.serve(after)
			if late.serve(after) == want {
				t.Fatalf("the case does not depend on history: %v", old.diagnostics)
			}
			stored, _ := old.Exchange(nil)
			for which, r := range map[string]*testReplica{"early": early, "late": late} {
				if own, reevaluate := r.Exchange(stored); !reevaluate || !reflect.DeepEqual(own, stored) {
					t.Errorf("the %s replica offers %s before it has evaluated %s", which, own, stored)
				}
				if r.serve(after) != want {
					t.Errorf("the %s replica disagrees despite %s: %v", which, stored, r.diagnostics)
				}
				if own, _ := r.Exchange(stored); !reflect.DeepEqual(own, stored) {
					t.Errorf("as the leader, the %s replica would replace %s with %s", which, stored, own)
				}
				r.serve(before)
				if own, _ := r.Exchange(stored); len(own) > 0 {
					t.Errorf("after the fix, the %s replica keeps %s", which, own)
				}
			}
			for _, lines := range []string{"", strings.ReplaceAll(c.after, "uid: first", "uid: second")} {
				r := newTestReplica(t, v)
				r.Exchange(stored)
				if s := clusterState(t, lines); r.serve(s) != newTestReplica(t, v).serve(s) {
					t.Errorf("the record affects a deleted or recreated object: %q", lines)
				}
			}
		})
	}

	for name, added := range map[string]string{
		"more open than the new version": emissaryLine("AuthService", "auth", "auth_service: auth"),
		"denied by today's policies":     deny("input.object.spec.bypass_auth", "remove"),
	} {
		t.Run(name, func(t *testing.T) {
			old, r := newTestReplica(t, v), newTestReplica(t, v)
			old.serve(clusterState(t, mapping("service: a, bypass_auth: true")))
			old.serve(clusterState(t, invalid))
			stored, _ := old.Exchange(nil)
			r.Exchange(stored)
			if s := clusterState(t, invalid+added); len(stored) != 1 || r.serve(s) != newTestReplica(t, v).serve(s) {
				t.Errorf("the previous version in %s is served: %v", stored, r.diagnostics)
			}
		})
	}

	t.Run("withdrawn by another replica", func(t *testing.T) {
		auth, old, r := emissaryLine("AuthService", "auth", "auth_service: auth"), newTestReplica(t, v), newTestReplica(t, v)
		open, last := clusterState(t, auth+mapping("service: a, bypass_auth: true")), clusterState(t, auth+mapping("service: 'a:b', bypass_auth: true"))
		old.serve(open)
		old.serve(clusterState(t, auth+invalid)) // r misses this edit
		r.serve(open)
		want, alone := old.serve(last), r.serve(last)
		stored, _ := old.Exchange(nil)
		r.Exchange(stored)
		if alone == want || r.serve(last) != want {
			t.Errorf("the replicas disagree despite %s", stored)
		}
	})

	t.Run("a record that was never removed", func(t *testing.T) {
		r := newTestReplica(t, v)
		r.serve(clusterState(t, good))
		r.serve(clusterState(t, invalid))
		stored, _ := r.Exchange(nil)
		r.Exchange(stored)
		if want := r.serve(clusterState(t, slow)); r.serve(clusterState(t, invalid)) != want {
			t.Error("the record replaces a newer version")
		}
	})
}
