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
	// bySource are the policies of those lists that match only through a custom object, and have match.sources: false.
	bySource []*engine.Policy
	// byOtherLabels are the admission policies that only match.labels excludes, and that the labels of the mutated or the stored
	// version may select. It is nil if there are none.
	byOtherLabels *policySelection
	// key identifies the input, the owner and the revisions of the policies.
	key string
	// owner is the object's tenant; "" for the platform.
	owner string

	prepared          sync.Once
	checks, mutations *engine.Query
	operations        sync.Map // of *engine.Rule to operation
	extensions        sync.Map // of joined policy IDs to the result of extended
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
	// addedByLabels are the IDs of the policies of selection.byOtherLabels that apply. onlyByStored are those of them that only the
	// stored version's labels select.
	addedByLabels, onlyByStored []string
	// deniesOnlyCreation is set, by ID, for the policies that deny the object, but not an unchanged update of it.
	deniesOnlyCreation map[string]bool
	// stale means that data which the policies read has changed.
	stale bool
	// document caches the object's conversion to an OPA value.
	document *index.Document
	// mutated is the object after mutations, or object itself if there were none.
	mutated  *snapshot.Object
	mutation mutation
	results  []engine.Result
	failures []engine.Failure
	reads    []index.Key
	decision objectDecision
	// routeInput is set if the results are those for one of the object's routes or hosts.
	routeInput []byte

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

func compareByRef(x, y *objectState) int { return x.object.Ref.Compare(y.object.Ref) }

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
	pick := func(from []*engine.Policy) (out []*engine.Policy) {
		for _, p := range from {
			if !accepts(p.Inputs) {
				continue
			}
			if m := &p.Spec.Match; !ps.matches(m, o, sel.owner) {
				// An object rule is written for the schema of the kinds that it matches, so it must not receive generated ones.
				isGuardrail := input != "object" && p.Inputs.Compiled()
				if !isGuardrail || !ps.matchesSource(m, o, sel.owner) {
					continue
				}
				if m.Sources != nil && !*m.Sources {
					sel.bySource = append(sel.bySource, p)
				}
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
	if input == "object" {
		sel.byOtherLabels = ps.selectByOtherLabels(o, sel)
	}
	return ps.intern(sel, input)
}

// intern returns the shared selection that equals sel.
func (ps *policyState) intern(sel *policySelection, input string) *policySelection {
	// This runs for every object. With a constant capacity the key stays on the stack, and the lookup does not allocate.
	key := append(make([]byte, 0, 2048), input+"|"+sel.owner+"|"...)
	for _, list := range [][]*engine.Policy{sel.platform, sel.tenant, sel.broken, sel.bySource} {
		for _, p := range list {
			for _, part := range [...]string{p.ID, "@", p.Revision, p.SourceDigest, " "} {
				key = append(key, part...)
			}
		}
		key = append(key, '|')
	}
	if sel.byOtherLabels != nil {
		key = append(key, sel.byOtherLabels.key...)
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
	tenant := ps.tenancy.Name(o.Namespace)
	scope, known := ps.scopeByTenant[tenant]
	if !known {
		scope.tenant, scope.id = sharedTerm(ps.tenantInput(tenant, o.Namespace))
		ps.scopeByTenant[tenant] = scope
	}
	namespace, namespaceID := sharedTerm(map[string]any{
		"name":        o.Namespace,
		"labels":      nonNilMap(ps.labels[o.Namespace]),
		"annotations": nonNilMap(ps.annotations[o.Namespace]),
	})
	scope.namespace = namespace
	scope.id += namespaceID
	ps.scopeByNamespace[o.Namespace] = scope
	return scope
}

// tenantInput returns input.tenant. Without a Tenant its lists are empty instead of null, so rules can treat both cases alike.
func (ps *policyState) tenantInput(name, namespace string) map[string]any {
	owner := ""
	namespaces, hosts, except := []string{}, []string{}, []string{}
	paths := []tenancy.Path{}
	limits := map[string]int{}
	if t := ps.tenancy.Of(namespace); t != nil {
		owner = t.Spec.Owner
		namespaces = ps.tenancy.Namespaces(name)
		hosts = nonNil(t.Spec.Hosts)
		paths = append(paths, t.Spec.Paths...)
		except = nonNil(t.Spec.Except)
		limits = t.Spec.Limits
	}
	return map[string]any{"name": name, "owner": owner, "namespaces": namespaces, "hosts": hosts, "paths": paths, "except": except, "limits": limits}
}

// sharedTerm converts a value to an OPA term that many evaluations use, and returns it with a fingerprint of its content.
func sharedTerm(v any) (*ast.Term, string) {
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

// textOf returns the JSON of an object for admission rules.
func (a *Admitter) textOf(o *snapshot.Object) []byte {
	if a.options.Stored == nil {
		return o.Raw
	}
	return a.options.Stored(o)
}

// input returns a function that builds the input document for an object. document holds the object's JSON. If counted is set,
// its conversion is added to Counts.Converted.
func (a *Admitter) input(o *snapshot.Object, document *index.Document, counted bool) engine.InputFunc {
	if r := a.review; r != nil && r.ref == o.Ref {
		return a.requestInput(o, document, counted, r.operation, r.old)
	}
	return a.requestInput(o, document, counted, "CREATE", nil) // except in an admission request, every object counts as new
}

// requestInput is input for an operation. old may be nil.
func (a *Admitter) requestInput(o *snapshot.Object, document *index.Document, counted bool, operation string, old ast.Value) engine.InputFunc {
	ps := a.state
	scope := ps.scopeOf(o)
	source := sync.OnceValue(func() *ast.Term { return sourceTerm(o) })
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
			{ast.InternedTerm("source"), source()},
			{ast.InternedTerm("operation"), ast.InternedTerm(operation)},
			{ast.InternedTerm("point"), ast.InternedTerm(string(ps.point))},
			{ast.InternedTerm("namespace"), scope.namespace},
			{ast.InternedTerm("tenant"), scope.tenant},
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
	e.mutated, e.mutation = e.object, mutation{}
	e.results, e.failures, e.reads = nil, nil, nil
	e.stale = false
	e.deniesOnlyCreation = nil
	a.selectByStoredLabels(e)
	if sel := e.policies(); len(sel.platform)+len(sel.tenant) == 0 {
		return
	}
	a.counts.Evaluated.Add(1)
	if e.document == nil {
		e.document = index.NewDocument(a.textOf(e.object))
	}
	ctx := context.Background()
	document := a.mutate(ctx, e)
	for e.selectByMutatedLabels() { // Each round adds a policy, which may have mutations too.
		e.mutated = e.object
		e.mutation = mutation{}
		e.failures = nil
		document = a.mutate(ctx, e)
	}
	input := a.input(e.mutated, document, document == e.document)
	answer := e.policies().checks.About(ctx, document, ps.scopeOf(e.mutated).id, input, ps.store)
	e.results = append(e.results, answer.Results...)
	e.failures = append(e.failures, answer.Failures...)
	e.reads = append(e.reads, answer.Reads...)
	e.reads = append(e.reads, a.findCreationDenials(e, e.policies().platform)...)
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
		if e.counts(r) {
			ps.enforceResult(&v, e, r, now)
		}
	}
	for _, f := range e.failures {
		ps.enforceFailure(&v, e, f.Policy, f.Code, fmt.Sprintf("policy %s: %s", f.Policy.ID, f.Message))
	}
	for _, p := range e.policies().broken {
		why := "it is quarantined"
		if p.Broken != nil {
			why = p.Broken.Message
		}
		ps.enforceFailure(&v, e, p, engine.CodeBroken, fmt.Sprintf("policy %s cannot evaluate the object: %s", p.ID, why))
	}
	for _, f := range e.mutation.errors {
		v.deny(f.policy.Tenant == "", true)
		v.incomplete = true
		v.diags = append(v.diags, f.diag)
	}
	for _, n := range e.mutation.notes {
		// A running gateway would report each mutation permanently, for every object.
		suppressed := n.Code == codeMutated && ps.point == api.PointCompile
		if !suppressed {
			v.diags = append(v.diags, n)
		}
	}
	v.markErrors(e.object)
	return v
}

// enforceRoute is enforce for one route or host of the object.
func (ps *policyState) enforceRoute(o *snapshot.Object, sel *policySelection, input []byte, answer engine.Answer, now time.Time) objectDecision {
	return ps.enforce(&objectState{object: o, selection: sel, results: answer.Results, failures: answer.Failures, routeInput: input}, now)
}

// enforceResult adds one result of a deny or warn rule to the decision.
func (ps *policyState) enforceResult(v *objectDecision, e *objectState, r engine.Result, now time.Time) {
	o, p := e.object, r.Policy
	d := policyDiagnostic(o, snapshot.Warning, engine.CodeWarned, p, r.Rule, r.Path, r.Message, "")
	switch mode := ps.enforcement(p); {
	case mode == api.EnforceDryRun || mode == api.EnforceAudit:
		d.Code = engine.CodeDryRun
		if r.Rule.Name != "warn" {
			ps.waive(&d, p, e, now)
		}
		d.Severity = snapshot.Info // even if the exception expires soon
	case r.Rule.Name == "warn": // it stays a warning
	case mode == api.EnforceWarn:
		ps.waive(&d, p, e, now)
	default:
		d.Severity, d.Code = snapshot.Error, engine.CodeDenied
		switch {
		case ps.waive(&d, p, e, now):
			if ps.wouldRemove(p, e) {
				d.Detail = engine.RemovedAtExpiry
			}
		case ps.onlyReports(p):
			ps.reportOnly(&d, p)
		case e.selection.onlyBySource(p.ID):
			ps.reportForSource(&d, p)
		case e.deniesOnlyCreation[p.ID]:
			ps.reportForCreation(&d, p)
		default:
			v.deny(p.Tenant == "", p.Spec.KeepsLastGood())
		}
		if d.Code == engine.CodeDenied {
			ps.noteExpiry(&d, p, e)
		}
	}
	v.diags = append(v.diags, d)
}

// enforceFailure adds a policy that could not evaluate the object to the decision. An enforced policy fails closed by default.
func (ps *policyState) enforceFailure(v *objectDecision, e *objectState, p *engine.Policy, c *snapshot.Code, message string) {
	d := policyDiagnostic(e.object, snapshot.Error, c, p, nil, "", message, failureHelp(p))
	mutates := len(p.Spec.Writes) > 0
	ofPlatform := p.Tenant == ""
	switch {
	case ps.enforcement(p) != api.EnforceDeny || p.Spec.FailsOpen():
		d.Severity = snapshot.Warning
	case ps.onlyReports(p) && !mutates: // otherwise the object would be served without its mutations
		ps.reportOnly(&d, p)
	case e.selection.onlyBySource(p.ID):
		ps.reportForSource(&d, p)
	default:
		v.deny(ofPlatform, true) // the error is the policy's, so the previous version may keep serving
		if mutates && ofPlatform {
			v.incomplete = true
		}
	}
	v.diags = append(v.diags, d)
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
	v.diags = a.asUpdate(e, v.diags, now)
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
	was, is := mostSevereByPolicy(before), mostSevereByPolicy(after)
	ids := maps.Clone(was)
	maps.Copy(ids, is)
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		old, had := was[id]
		d, has := is[id]
		unchanged := had == has && old.Severity == d.Severity && old.Code == d.Code && old.Message == d.Message
		if unchanged {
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
			t.To, t.Code = d.Severity.String(), d.Code.ID
			t.Path, t.Rule, t.Message = d.Path, d.Rule.String(), d.Message
		}
		a.options.Decided(t)
	}
}

func mostSevereByPolicy(diags []snapshot.Diagnostic) map[string]snapshot.Diagnostic {
	byPolicy := map[string]snapshot.Diagnostic{}
	for _, d := range diags {
		if d.Policy == "" {
			continue // inherited from a Service, whose own decision is logged
		}
		if current, ok := byPolicy[d.Policy]; !ok || d.Severity < current.Severity { // Error is the lowest value
			byPolicy[d.Policy] = d
		}
	}
	return byPolicy
}
