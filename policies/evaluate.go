package policies

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/decision"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/policies/internal/claimkey"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// policySelection holds the policies that match an object. Objects with the same owner and policies share one, and with it the
// compiled queries.
type policySelection struct {
	platform, tenant []*engine.Policy
	// broken are the matching policies that are invalid or quarantined.
	broken []*engine.Policy
	key    string
	owner  string

	prepared          sync.Once
	checks, mutations *engine.Query
	operations        sync.Map // of *engine.Rule to operation
}

// prepare compiles the platform's queries on first use. It is safe for concurrent use.
func (sel *policySelection) prepare(s *engine.Set, m *engine.Memory) {
	sel.prepared.Do(func() {
		sel.checks = s.Prepare(engine.Judge, sel.platform).Remember(m)
		sel.mutations = s.Prepare(engine.Mutate, sel.platform).Remember(m)
	})
}

// objectState holds the evaluation of one object, and its progress from the source version through mutated and admitted to
// candidate.
type objectState struct {
	object    *snapshot.Object
	selection *policySelection
	stale     bool
	document  *index.Document
	// mutated is the object after mutations, or object itself if there were none.
	mutated  *snapshot.Object
	mutation mutation
	results  []engine.Result
	failures []engine.Failure
	reads    []index.Key
	decision objectDecision

	// admitted is the version that policies admit, or nil. candidate is that version after the platform's defaults are
	// applied; it competes for claim.
	admitted, candidate *snapshot.Object
	claim               claimkey.Key
	// previous is the evaluation of the last admitted version while the object is denied.
	previous *objectState
	// withdrawn means that only the tenant's own policies deny the object. It keeps its claims, so that no tenant's policy admits a
	// competing object.
	withdrawn bool
}

// objectDecision is the outcome for one object after enforcement modes and exceptions are applied.
type objectDecision struct {
	// denied means that the version must not be served. keepPrevious allows the previous version in its place.
	denied, keepPrevious bool
	// incomplete means that a policy that mutates has failed, so the object may lack mutations.
	incomplete bool
	// platform is set if a platform policy denies the object or fails on it.
	platform bool
	diags    []snapshot.Diagnostic
}

// selectForObject returns the policies that are evaluated on a source object.
func (ps *policyState) selectForObject(o *snapshot.Object) *policySelection {
	return ps.selectPolicies(o, "object", func(in engine.Inputs) bool { return in.TakesObject(o.Kind) })
}

// selectPolicies returns the policies that match the object and accept the named input.
func (ps *policyState) selectPolicies(o *snapshot.Object, input string, accepts func(engine.Inputs) bool) *policySelection {
	sel := &policySelection{owner: ps.tenancy.Name(o.Namespace)}
	selects := func(m *api.Match, o *snapshot.Object, tenant string) bool {
		return !o.Assumed && m.Takes(o, tenant) && m.TakesNamespace(o, ps.labels[o.Namespace])
	}
	// An embedded object can name any namespace, so the policies for its author's namespace select it too.
	var asAuthor *snapshot.Object
	if author := o.Root().Namespace; author != o.Namespace && author != "" {
		asAuthor = new(*o)
		asAuthor.Namespace = author
	}
	pick := func(from []*engine.Policy) (out []*engine.Policy) {
		for _, p := range from {
			if !accepts(p.Inputs) || !selects(&p.Spec.Match, o, sel.owner) && (asAuthor == nil || !selects(&p.Spec.Match, asAuthor, ps.tenancy.Name(asAuthor.Namespace))) {
				continue
			}
			if p.Broken == nil && !quarantined(p, input != "object") {
				out = append(out, p)
			} else if p.FailsFor(o, ps.labels[o.Namespace]) {
				sel.broken = append(sel.broken, p)
			}
		}
		return out
	}
	sel.platform = pick(ps.platform)
	if sel.owner != "" {
		sel.tenant = pick(ps.byTenant[sel.owner])
	}
	key := append(make([]byte, 0, 2048), input+"|"+sel.owner+"|"...)
	for _, list := range [][]*engine.Policy{sel.platform, sel.tenant, sel.broken} {
		for _, p := range list {
			for _, part := range [...]string{p.ID, "@", p.Revision, " "} {
				key = append(key, part...)
			}
		}
		key = append(key, '|')
	}
	if cached := ps.selections[string(key)]; cached != nil {
		return cached
	}
	sel.key = string(key)
	ps.selections[sel.key] = sel
	return sel
}

// scopeOf returns input.namespace and input.tenant for an object. It is safe for concurrent use.
func (ps *policyState) scopeOf(o *snapshot.Object) inputScope {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if cached, ok := ps.scopeByNamespace[o.Namespace]; ok {
		return cached
	}
	value := func(v any) (*ast.Term, string) {
		text, err := json.Marshal(v)
		if err != nil {
			return ast.NullTerm(), ""
		}
		parsed, err := index.Value(text)
		if err != nil {
			return ast.NullTerm(), ""
		}
		parsed.Hash()
		return ast.NewTerm(parsed), fmt.Sprintf("%x", index.PrintOf(text))
	}
	name := ps.tenancy.Name(o.Namespace)
	s, known := ps.scopeByTenant[name]
	if !known {
		owner, namespaces, hosts, paths, limits := "", []string{}, []string{}, []tenancy.Path{}, map[string]int{}
		if t := ps.tenancy.Of(o.Namespace); t != nil {
			owner, namespaces, hosts, limits = t.Spec.Owner, ps.tenancy.Namespaces(name), t.Spec.Hosts, t.Spec.Limits
			paths = append(paths, t.Spec.Paths...)
		}
		s.tenant, s.id = value(map[string]any{"name": name, "owner": owner, "namespaces": namespaces, "hosts": nonNil(hosts), "paths": paths, "limits": limits})
		ps.scopeByTenant[name] = s
	}
	namespace, scope := value(map[string]any{"name": o.Namespace, "labels": nonNilMap(ps.labels[o.Namespace]), "annotations": nonNilMap(ps.annotations[o.Namespace])})
	s.namespace, s.id = namespace, s.id+scope
	ps.scopeByNamespace[o.Namespace] = s
	return s
}

func nonNilMap(m map[string]string) map[string]string {
	if m == nil {
		return map[string]string{}
	}
	return m
}

func nonNil(s []string) []string {
	if s == nil {
		return []string{}
	}
	return s
}

// input returns a function that builds the input document for an object. document holds the object's JSON.
func (a *Admitter) input(o *snapshot.Object, document *index.Document, counted bool) engine.InputFunc {
	ps := a.state
	s, operation, old := ps.scopeOf(o), "CREATE", ast.Value(nil)
	if a.review != nil && a.review.ref == o.Ref {
		operation, old = a.review.operation, a.review.old
	}
	return func(parameters *ast.Term) (ast.Value, error) {
		object, converted, err := document.Value()
		if converted && counted {
			a.counts.Converted.Add(1)
		}
		if err != nil {
			return nil, err
		}
		pairs := [][2]*ast.Term{
			{ast.InternedTerm("object"), ast.NewTerm(object)},
			{ast.InternedTerm("operation"), ast.InternedTerm(operation)},
			{ast.InternedTerm("point"), ast.InternedTerm(string(ps.point))},
			{ast.InternedTerm("namespace"), s.namespace},
			{ast.InternedTerm("tenant"), s.tenant},
			{ast.InternedTerm("parameters"), parameters},
		}
		if old != nil {
			pairs = append(pairs, [2]*ast.Term{ast.InternedTerm("old"), ast.NewTerm(old)})
		}
		return ast.NewObject(pairs...), nil
	}
}

// evaluate runs the platform's mutate rules on an object, and then its deny and warn rules. Calls for different objects run
// concurrently.
func (a *Admitter) evaluate(e *objectState) {
	ps := a.state
	e.mutated, e.mutation, e.results, e.failures, e.reads, e.stale = e.object, mutation{}, nil, nil, nil, false
	if len(e.selection.platform)+len(e.selection.tenant) == 0 {
		return
	}
	a.counts.Evaluated.Add(1)
	if e.document == nil {
		e.document = index.NewDocument(e.object.Raw)
	}
	e.selection.prepare(ps.set, ps.cache)
	ctx := context.Background()
	document := a.mutate(ctx, e)
	input := a.input(e.mutated, document, document == e.document)
	answer := e.selection.checks.About(ctx, document, e.object.Namespace, input, ps.store)
	e.results = append(e.results, answer.Results...)
	e.failures = append(e.failures, answer.Failures...)
	e.reads = append(e.reads, answer.Reads...)
	slices.SortFunc(e.reads, func(a, b index.Key) int {
		return cmp.Or(strings.Compare(a.Table, b.Table), strings.Compare(a.Name, b.Name))
	})
	e.reads = slices.Compact(e.reads)
	if ps.point == api.PointCLI {
		e.document = nil // it is only reused after a policy change, which a command never sees
	}
}

// policyDiagnostic returns a diagnostic about the object that is attributed to a policy and, unless r is nil, a rule.
func policyDiagnostic(o *snapshot.Object, s snapshot.Severity, c *snapshot.Code, p *engine.Policy, r *engine.Rule, path, message, help string) snapshot.Diagnostic {
	d := o.About(s, c, path, message, help)
	d.Policy = p.ID
	if r != nil {
		d.Rule = r.Position
	}
	return d
}

// enforce applies enforcement modes and exceptions to the results of an evaluation.
func (ps *policyState) enforce(e *objectState, now time.Time) (v objectDecision) {
	for _, r := range e.results {
		p := r.Policy
		d := policyDiagnostic(e.object, snapshot.Warning, engine.CodeWarned, p, r.Rule, r.Path, r.Message, "")
		switch at := ps.enforcement(p); {
		case at == api.EnforceDryRun || at == api.EnforceAudit:
			d.Severity, d.Code = snapshot.Info, engine.CodeDryRun
		case r.Rule.Name == "warn" || at == api.EnforceWarn:
		default:
			d.Severity, d.Code = snapshot.Error, engine.CodeDenied
			if x := ps.exceptionFor(p, e.object, now); x != nil {
				d.Severity, d.Code = snapshot.Info, engine.CodeWaived
				d.Help = fmt.Sprintf("waived until %s by %s for %s: %s", x.Spec.Expires, x.Object.Ref, x.Spec.Owner, x.Spec.Reason)
			} else if ps.onlyReports(p) {
				ps.reportOnly(&d, p)
			} else {
				v.deny(p.Tenant == "", p.Spec.KeepsLastGood())
			}
		}
		v.diags = append(v.diags, d)
	}
	fail := func(p *engine.Policy, c *snapshot.Code, message string) {
		d, mutates := policyDiagnostic(e.object, snapshot.Error, c, p, nil, "", message, failureHelp(p)), len(p.Spec.Writes) > 0
		switch {
		case ps.enforcement(p) != api.EnforceDeny || p.Spec.FailsOpen():
			d.Severity = snapshot.Warning
		case ps.onlyReports(p) && !mutates:
			ps.reportOnly(&d, p)
		default:
			v.deny(p.Tenant == "", true)
			v.incomplete = v.incomplete || mutates && p.Tenant == ""
		}
		v.diags = append(v.diags, d)
	}
	for _, f := range e.failures {
		fail(f.Policy, f.Code, fmt.Sprintf("policy %s: %s", f.Policy.ID, f.Message))
	}
	for _, p := range e.selection.broken {
		why := "it is quarantined"
		if p.Broken != nil {
			why = p.Broken.Message
		}
		fail(p, engine.CodeBroken, fmt.Sprintf("policy %s cannot evaluate the object: %s", p.ID, why))
	}
	for _, f := range e.mutation.errors {
		v.deny(f.policy.Tenant == "", true)
		v.incomplete = true
		v.diags = append(v.diags, f.diag)
	}
	for _, n := range e.mutation.notes {
		if n.Code != codeMutated || ps.point != api.PointCompile { // a running gateway would report it permanently for every object
			v.diags = append(v.diags, n)
		}
	}
	v.markErrors(e.object)
	return v
}

// failureHelp is for the author of an object that a policy could not evaluate, who often cannot change the policy.
func failureHelp(p *engine.Policy) string {
	name := "policy " + p.ID
	if p.Object != nil {
		name = p.Object.Ref.String()
	}
	if p.Tenant != "" {
		return "fix " + name + ", which belongs to this tenant"
	}
	return "ask the platform team to fix " + name
}

// decide records the admission decision on an object.
func (a *Admitter) decide(e *objectState, now time.Time) {
	v := a.state.enforce(e, now)
	a.inheritDenial(e, &v)
	if a.options.Decided != nil {
		a.logTransitions(e, e.decision.diags, v.diags, now)
	}
	e.decision = v
	if len(v.diags) > 0 {
		a.withDiags[e.object.Ref] = e
	} else {
		delete(a.withDiags, e.object.Ref)
	}
}

// logTransitions calls Options.Decided for each policy whose most severe diagnostic on the object has changed.
func (a *Admitter) logTransitions(e *objectState, before, after []snapshot.Diagnostic, now time.Time) {
	worst := func(ds []snapshot.Diagnostic) map[string]snapshot.Diagnostic {
		m := map[string]snapshot.Diagnostic{}
		for _, d := range ds {
			if d.Policy == "" {
				continue // inherited from a Service, whose own decision is logged
			}
			if current, ok := m[d.Policy]; !ok || d.Severity < current.Severity {
				m[d.Policy] = d
			}
		}
		return m
	}
	was, is := worst(before), worst(after)
	ids := maps.Clone(was)
	maps.Copy(ids, is)
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		old, had := was[id]
		d, has := is[id]
		if had == has && old.Severity == d.Severity && old.Code == d.Code && old.Message == d.Message {
			continue
		}
		t := decision.Transition{Time: now.UTC(), Object: e.object.Ref.String(), Tenant: e.selection.owner, Policy: id, Set: a.state.set.Digest}
		for _, p := range a.state.set.Policies {
			if p.ID == id {
				t.Revision = p.Revision
			}
		}
		if had {
			t.From = old.Severity.String()
		}
		if has {
			t.To, t.Code, t.Path, t.Rule, t.Message = d.Severity.String(), d.Code.ID, d.Path, d.Rule.String(), d.Message
		}
		a.options.Decided(t)
	}
}
