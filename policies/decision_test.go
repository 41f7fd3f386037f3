package policies

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/internal/effective"
	"github.com/chancery-gateway/chancery/policies/internal/patch"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestDiagnosticsOfARouteOnOtherHosts(t *testing.T) {
	t.Parallel()
	violation := snapshot.Diagnostic{Severity: snapshot.Error, Code: engine.CodeDenied, Policy: "p"}
	failure := snapshot.Diagnostic{Severity: snapshot.Error, Code: engine.CodeFailed, Policy: "p"}
	warning := snapshot.Diagnostic{Severity: snapshot.Warning, Code: engine.CodeWarned, Policy: "p"}
	reportedFailure, ofOtherPolicy := failure, violation
	reportedFailure.KeepServing = true
	ofOtherPolicy.Policy = "other"
	for name, c := range map[string]struct {
		own, found snapshot.Diagnostic
		isCaused   bool
	}{
		"same violation":              {violation, violation, false},
		"violation of another policy": {ofOtherPolicy, violation, true},
		"only a warning on own hosts": {warning, violation, true},
		"failure":                     {violation, failure, true},
		"failure that only reports":   {violation, reportedFailure, false},
		"warning":                     {violation, warning, false},
	} {
		s := &hostSearch{own: objectDecision{diags: []snapshot.Diagnostic{c.own}}}
		if got := s.isCaused(c.found); got != c.isCaused {
			t.Errorf("%s: got %t", name, got)
		}
	}
	e := &evaluation{Input: effective.Input{Copies: &effective.HostCopies{}}}
	if e.mayBeDeniedByHost(objectDecision{diags: []snapshot.Diagnostic{violation, failure}}) {
		t.Error("the hosts are searched although a policy has failed")
	}
}

func TestDenialOfARouteThatAWasmModuleAddedSparesTheObject(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		spec api.PolicySpec
		code *snapshot.Code
	}{
		"enforced": {api.PolicySpec{Enforcement: api.EnforceDeny}, codeModuleRoute},
		"warn":     {api.PolicySpec{Enforcement: api.EnforceWarn}, engine.CodeWarned},
		"report":   {api.PolicySpec{Enforcement: api.EnforceDeny, OnDeny: onDenyReport}, engine.CodeDenied},
	} {
		t.Run(name, func(t *testing.T) {
			a := New(Options{})
			a.state = &policyState{point: api.PointCLI, routePoint: api.PointCLI}
			a.guardrails = newGuardrails("")
			results := []engine.Result{{Policy: &engine.Policy{ID: "p", Spec: c.spec}, Rule: &engine.Rule{Name: "deny"}, Message: "no"}}
			added := effective.Input{Added: []effective.Node{{Route: &ir.Route{}}}}
			d := &routeDecision{object: &snapshot.Object{}, routes: &policySelection{}}
			d.evaluations = []evaluation{{Input: added, answer: engine.Answer{Results: results}, withoutHeaders: results}}
			a.decideRoutes(d)
			got := d.decision.diags[0]
			if got.Code != c.code || got.Message != "route added by a Wasm module: no" || got.Missing != 0 {
				t.Errorf("got %+v", got)
			}
			if isClosed := len(d.closed) > 0; d.decision.denied || isClosed != (c.code == codeModuleRoute) {
				t.Errorf("denied is %t, and closed is %v", d.decision.denied, d.closed)
			}
		})
	}
}

func TestFailureOfAMutatingPolicy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tenant, onDeny string
		incomplete     bool
	}{"onDeny: report does not apply": {"", onDenyReport, true}, "a tenant's policy mutates nothing": {"shop", "", false}} {
		t.Run(name, func(t *testing.T) {
			p := &engine.Policy{Tenant: c.tenant, Spec: api.PolicySpec{Enforcement: api.EnforceDeny, OnDeny: c.onDeny, Writes: []string{"spec"}}}
			e := &objectState{object: &snapshot.Object{}, selection: &policySelection{}, failures: []engine.Failure{{Policy: p, Code: engine.CodeFailed}}}
			if v := (&policyState{}).enforce(e, time.Time{}); !v.denied || v.incomplete != c.incomplete {
				t.Errorf("got %+v", v)
			}
		})
	}
}

func TestDecisionLogHasTheMostSevereDiagnosticOfEachPolicy(t *testing.T) {
	t.Parallel()
	got := mostSevereByPolicy([]snapshot.Diagnostic{{Policy: "p", Severity: snapshot.Warning}, {Policy: "p", Severity: snapshot.Error}, {Severity: snapshot.Error}})
	if len(got) != 1 || got["p"].Severity != snapshot.Error {
		t.Errorf("got %#v", got)
	}
}

func TestDenialRemainsOnlyForItsFallback(t *testing.T) {
	t.Parallel()
	version := func(n byte) *snapshot.Object { return &snapshot.Object{Hash: snapshot.Hash{n}} }
	for name, c := range map[string]struct {
		denied, next byte
		remains      bool
	}{"the admitted version": {2, 1, true}, "a corrected version": {2, 3, false}, "the denied version passes": {1, 1, false}} {
		t.Run(name, func(t *testing.T) {
			a := New(Options{})
			a.guardrails = newGuardrails("")
			denied := &routeDecision{object: version(c.denied), admitted: version(1).Hash, evaluations: make([]evaluation, 1)}
			a.recordDecision(denied, objectDecision{denied: true, keepPrevious: true})
			a.recordDecision(&routeDecision{object: version(c.next), evaluations: make([]evaluation, 1)}, objectDecision{})
			if remains := len(a.guardrails.denials) > 0; remains != c.remains {
				t.Errorf("the denial remains: %t", remains)
			}
		})
	}
}

func TestFallbackRecordsTheDeniedVersionUntilItIsBack(t *testing.T) {
	t.Parallel()
	version := func(n byte) *snapshot.Object { return &snapshot.Object{Hash: snapshot.Hash{n}} }
	denied := &routeDecision{decision: objectDecision{denied: true}}
	for name, c := range map[string]struct {
		decision *routeDecision
		// versions follow version 1. want is the recorded version, or 0.
		versions []byte
		want     byte
	}{
		"denied":          {denied, []byte{2}, 1},
		"second fallback": {denied, []byte{2, 3}, 1},
		"written is back": {denied, []byte{2, 1}, 0},
		"not denied":      {&routeDecision{}, []byte{2}, 0},
		"without a route": {nil, []byte{2}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			g, old := newGuardrails(""), version(1)
			g.decisions[old.Ref] = c.decision
			for _, n := range c.versions {
				g.observeFallback(snapshot.Change{Old: old, New: version(n)}, true)
				old = version(n)
			}
			if got := cmp.Or(g.replaced[old.Ref], &replacedVersion{}).hash[0]; got != c.want {
				t.Errorf("got version %d, want %d", got, c.want)
			}
		})
	}
}

func TestDecisionOnRoutesIsOnlyACurrentOne(t *testing.T) {
	t.Parallel()
	g, o := newGuardrails(""), &snapshot.Object{}
	g.denials[o.Ref] = &denial{}
	if g.decisionOn(o) != nil || g.decisionOn(&snapshot.Object{Withheld: true}) == nil {
		t.Error("an earlier denial must count only for a withheld object")
	}
	g.decisions[o.Ref] = &routeDecision{}
	g.changed[o.Ref] = true
	if g.decisionOn(o) != nil {
		t.Error("the decision on an earlier version counts")
	}
}

func TestEqualBundleDataKeepsDecisions(t *testing.T) {
	t.Parallel()
	state := func(data string) *policyState {
		if data == "" {
			return &policyState{}
		}
		return &policyState{data: ast.MustParseTerm(data).Value.(ast.Object)}
	}
	const data = `{"a": 1}`
	for _, c := range []struct {
		before, after string
		want          bool
	}{{data, data, true}, {data, `{"a": 2}`, false}, {data, "", false}, {"", data, false}} {
		if got := state(c.after).sameData(state(c.before)); got != c.want {
			t.Errorf("from %q to %q: got %t", c.before, c.after, got)
		}
	}
}

func TestLongestExceptionAppliesAndTheEarliestExpiresNext(t *testing.T) {
	t.Parallel()
	start := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	ps := &policyState{}
	for _, days := range []int{20, 30, 10} {
		spec := api.ExceptionSpec{Policy: "p", Target: api.Target{Kind: "Mapping", Namespace: "shop", Name: "*"}}
		ps.exceptions = append(ps.exceptions, &api.Exception{Spec: spec, Expiry: start.AddDate(0, 0, days)})
	}
	// A cluster-scoped object has no namespace of its own that could limit the exception.
	o := &snapshot.Object{Ref: snapshot.Ref{Kind: "Mapping", Namespace: "shop", Name: "a"}, Parent: &snapshot.Object{}}
	if found, _ := ps.exceptionFor(&engine.Policy{ID: "p"}, o, nil, start); found != ps.exceptions[1] {
		t.Errorf("got %+v, want the exception for 30 days", found)
	}
	if got, want := ps.nextExpiry(start), start.AddDate(0, 0, 3); !got.Equal(want) {
		t.Errorf("got %s, want the first warning at %s", got, want)
	}
}

func TestNamespaceOfAnEmbeddedObject(t *testing.T) {
	t.Parallel()
	embedded := &snapshot.Object{
		Ref:    snapshot.Ref{Kind: "Namespace", Name: "bank"},
		Labels: map[string]string{"team": "shop"},
		Parent: &snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Namespace: "shop"}},
	}
	ps := &policyState{}
	ps.tenantSelectors = append(ps.tenantSelectors, embedded.Labels)
	if ps.changesTenant(snapshot.Change{New: embedded}) {
		t.Error("an annotation has moved a namespace into a Tenant")
	}
	if !(namespaceSet{"shop": true}).has(embedded) {
		t.Error("a change of the carrier's Namespace does not concern the object")
	}
}

func TestMutationOfAGatewayIsSkippedOnlyForAnUnknownField(t *testing.T) {
	t.Parallel()
	gateway := &snapshot.Object{Ref: snapshot.Ref{Group: "gateway.networking.k8s.io", Kind: "Gateway"}}
	for path, want := range map[string]bool{"spec.rules": true, "spec.gatewayClassName": false, "spec.gatewayClassName.a": false, "spec.infrastructure": false} {
		o := operation{Operation: patch.Operation{Op: "set", Path: strings.Split(path, "."), Value: map[string]any{"unknown": 1}}}
		if got := wouldCloseGateway(gateway, o); got != want {
			t.Errorf("%s: got %t", path, got)
		}
	}
}
