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
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// question is which policies are asked about an object.
type question struct {
	platform, tenant []*engine.Policy
	// broken cannot be asked.
	broken []*engine.Policy
	key    string
	owner  string

	prepared         sync.Once
	judge, mutations *engine.Query
	operations       sync.Map // of *engine.Rule to operation
}

// prepare compiles the questions when they are first asked.
func (q *question) prepare(s *engine.Set, m *engine.Memory) {
	q.prepared.Do(func() {
		q.judge = s.Prepare(engine.Judge, q.platform).Remember(m)
		q.mutations = s.Prepare(engine.Mutate, q.platform).Remember(m)
	})
}

// entry is what is known of one object.
type entry struct {
	object   *snapshot.Object
	question *question
	stale    bool
	document *index.Document
	// form is the object after mutations; the object itself when there were none.
	form     *snapshot.Object
	mutation mutation
	results  []engine.Result
	failures []engine.Failure
	reads    []index.Key
	verdict  verdict

	// admitted is what was admitted of the object, nil for nothing; candidate what would stand if it competed with the
	// platform's defaults only.
	admitted, candidate *snapshot.Object
	claim               claimed
	// previous is the evaluation of the last admitted version while the object is denied.
	previous *entry
	// withdrawn means that only the tenant's own policies deny the object. It keeps its claims, so that no tenant's policy admits a
	// competing object.
	withdrawn bool
}

// verdict is what came of it.
type verdict struct {
	// denied means that the version must not be served. keep allows the previous version in its place.
	denied, keep bool
	// incomplete means that a policy that mutates has failed, so the object may lack mutations.
	incomplete bool
	// platform is set if a platform policy denies the object or fails on it.
	platform bool
	findings []snapshot.Diagnostic
}

// question finds which policies are asked about an object; objects of which the same are asked share one.
func (w *world) question(o *snapshot.Object) *question {
	return w.selectPolicies(o, "object", func(in engine.Inputs) bool { return in.TakesObject(o.Kind) })
}

// selectPolicies returns the policies that match the object and accept the named input.
func (w *world) selectPolicies(o *snapshot.Object, input string, accepts func(engine.Inputs) bool) *question {
	q := &question{owner: w.tenancy.Name(o.Namespace)}
	selects := func(m *api.Match, o *snapshot.Object, tenant string) bool {
		return m.Takes(o, tenant) && m.TakesNamespace(o, w.labels[o.Namespace])
	}
	// An embedded object can name any namespace, so the policies for its author's namespace select it too.
	var atHome *snapshot.Object
	if author := o.Root().Namespace; author != o.Namespace && author != "" {
		atHome = new(*o)
		atHome.Namespace = author
	}
	pick := func(from []*engine.Policy) (out []*engine.Policy) {
		for _, p := range from {
			if !accepts(p.Inputs) || !selects(&p.Spec.Match, o, q.owner) && (atHome == nil || !selects(&p.Spec.Match, atHome, w.tenancy.Name(atHome.Namespace))) {
				continue
			}
			if p.Broken == nil && !quarantined(p, input != "object") {
				out = append(out, p)
			} else if p.FailsFor(o, w.labels[o.Namespace]) {
				q.broken = append(q.broken, p)
			}
		}
		return out
	}
	q.platform = pick(w.platform)
	if q.owner != "" {
		q.tenant = pick(w.byTenant[q.owner])
	}
	key := append(make([]byte, 0, 2048), input+"|"+q.owner+"|"...)
	for _, list := range [][]*engine.Policy{q.platform, q.tenant, q.broken} {
		for _, p := range list {
			for _, part := range [...]string{p.ID, "@", p.Revision, " "} {
				key = append(key, part...)
			}
		}
		key = append(key, '|')
	}
	if have := w.questions[string(key)]; have != nil {
		return have
	}
	q.key = string(key)
	w.questions[q.key] = q
	return q
}

// around returns the parts of the input that follow from the namespace.
func (w *world) surround(o *snapshot.Object) surroundings {
	w.mu.Lock()
	defer w.mu.Unlock()
	if have, ok := w.around[o.Namespace]; ok {
		return have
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
	name := w.tenancy.Name(o.Namespace)
	s, known := w.owners[name]
	if !known {
		owner, namespaces, hosts, paths, limits := "", []string{}, []string{}, []tenancy.Path{}, map[string]int{}
		if t := w.tenancy.Of(o.Namespace); t != nil {
			owner, namespaces, hosts, limits = t.Spec.Owner, w.tenancy.Namespaces(name), t.Spec.Hosts, t.Spec.Limits
			paths = append(paths, t.Spec.Paths...)
		}
		s.tenant, s.scope = value(map[string]any{"name": name, "owner": owner, "namespaces": namespaces, "hosts": nonNil(hosts), "paths": paths, "limits": limits})
		w.owners[name] = s
	}
	namespace, scope := value(map[string]any{"name": o.Namespace, "labels": nonNilMap(w.labels[o.Namespace]), "annotations": nonNilMap(w.annotations[o.Namespace])})
	s.namespace, s.scope = namespace, s.scope+scope
	w.around[o.Namespace] = s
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

// input returns a function that builds what rules see of the object, whose text is the document's.
func (a *Admitter) input(o *snapshot.Object, document *index.Document, counted bool) engine.InputFunc {
	w := a.world
	s, operation, old := w.surround(o), "CREATE", ast.Value(nil)
	if a.review != nil && a.review.ref == o.Ref {
		operation, old = a.review.operation, a.review.old
	}
	return func(parameters *ast.Term) (ast.Value, error) {
		object, made, err := document.Value()
		if made && counted {
			a.counts.Converted.Add(1)
		}
		if err != nil {
			return nil, err
		}
		pairs := [][2]*ast.Term{
			{ast.InternedTerm("object"), ast.NewTerm(object)},
			{ast.InternedTerm("operation"), ast.InternedTerm(operation)},
			{ast.InternedTerm("point"), ast.InternedTerm(string(w.point))},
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

// ask fills in the entry. It runs beside other asks.
func (a *Admitter) ask(e *entry) {
	w := a.world
	e.form, e.mutation, e.results, e.failures, e.reads, e.stale = e.object, mutation{}, nil, nil, nil, false
	if len(e.question.platform)+len(e.question.tenant) == 0 {
		return
	}
	a.counts.Evaluated.Add(1)
	if e.document == nil {
		e.document = index.NewDocument(e.object.Raw)
	}
	e.question.prepare(w.set, w.memory)
	ctx := context.Background()
	document := a.mutate(ctx, e)
	input := a.input(e.form, document, document == e.document)
	answer := e.question.judge.About(ctx, document, e.object.Namespace, input, w.store)
	e.results = append(e.results, answer.Results...)
	e.failures = append(e.failures, answer.Failures...)
	e.reads = append(e.reads, answer.Reads...)
	slices.SortFunc(e.reads, func(a, b index.Key) int {
		return cmp.Or(strings.Compare(a.Table, b.Table), strings.Compare(a.Name, b.Name))
	})
	e.reads = slices.Compact(e.reads)
	if w.point == api.PointCLI {
		e.document = nil // it is kept for a change of policies, which a command does not see
	}
}

// about returns a finding of a policy about the object.
func about(o *snapshot.Object, s snapshot.Severity, c *snapshot.Code, p *engine.Policy, r *engine.Rule, path, message, help string) snapshot.Diagnostic {
	d := o.About(s, c, path, message, help)
	d.Policy = p.ID
	if r != nil {
		d.Rule = r.Position
	}
	return d
}

// enforce applies enforcement modes and exceptions to the results of an evaluation.
func (w *world) enforce(e *entry, now time.Time) (v verdict) {
	for _, r := range e.results {
		p := r.Policy
		d := about(e.object, snapshot.Warning, engine.CodeWarned, p, r.Rule, r.Path, r.Message, "")
		switch at := w.enforcement(p); {
		case at == api.EnforceDryRun || at == api.EnforceAudit:
			d.Severity, d.Code = snapshot.Info, engine.CodeDryRun
		case r.Rule.Name == "warn" || at == api.EnforceWarn:
		default:
			d.Severity, d.Code = snapshot.Error, engine.CodeDenied
			if x := w.waiver(p, e.object, now); x != nil {
				d.Severity, d.Code = snapshot.Info, engine.CodeWaived
				d.Help = fmt.Sprintf("waived until %s by %s for %s: %s", x.Spec.Expires, x.Object.Ref, x.Spec.Owner, x.Spec.Reason)
			} else if p.Spec.OnDeny == onDenyReport {
				w.reportOnly(&d, p)
			} else {
				v.deny(p.Tenant == "", p.Spec.KeepsLastGood())
			}
		}
		v.findings = append(v.findings, d)
	}
	fail := func(p *engine.Policy, c *snapshot.Code, message, help string) {
		d, mutates := about(e.object, snapshot.Error, c, p, nil, "", message, help), len(p.Spec.Writes) > 0
		switch {
		case w.enforcement(p) != api.EnforceDeny || p.Spec.FailsOpen():
			d.Severity = snapshot.Warning
		case p.Spec.OnDeny == onDenyReport && !mutates:
			w.reportOnly(&d, p)
		default:
			v.deny(p.Tenant == "", true)
			v.incomplete = v.incomplete || mutates && p.Tenant == ""
		}
		v.findings = append(v.findings, d)
	}
	for _, f := range e.failures {
		fail(f.Policy, f.Code, fmt.Sprintf("policy %s: %s", f.Policy.ID, f.Message), "")
	}
	for _, p := range e.question.broken {
		why := "it is quarantined"
		if p.Broken != nil {
			why = p.Broken.Message
		}
		fail(p, engine.CodeBroken, fmt.Sprintf("policy %s cannot evaluate the object: %s", p.ID, why), "correct the policy, or set onFailure: open")
	}
	for _, f := range e.mutation.faults {
		v.deny(f.policy.Tenant == "", true)
		v.incomplete = true
		v.findings = append(v.findings, f.finding)
	}
	for _, n := range e.mutation.notes {
		if n.Code != codeMutated || w.point != api.PointCompile { // a running gateway would say it of every object all the time
			v.findings = append(v.findings, n)
		}
	}
	v.markErrors(e.object)
	return v
}

// decide records the admission decision on an object.
func (a *Admitter) decide(e *entry, now time.Time) {
	v := a.world.enforce(e, now)
	a.inheritDenial(e, &v)
	if a.options.Decided != nil {
		a.tell(e, e.verdict.findings, v.findings, now)
	}
	e.verdict = v
	if len(v.findings) > 0 {
		a.talking[e.object.Ref] = e
	} else {
		delete(a.talking, e.object.Ref)
	}
}

// tell reports the policies whose verdict on the object is another one now.
func (a *Admitter) tell(e *entry, before, after []snapshot.Diagnostic, now time.Time) {
	worst := func(ds []snapshot.Diagnostic) map[string]snapshot.Diagnostic {
		m := map[string]snapshot.Diagnostic{}
		for _, d := range ds {
			if d.Policy == "" {
				continue // inherited from a Service, whose own decision is logged
			}
			if have, ok := m[d.Policy]; !ok || d.Severity < have.Severity {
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
		t := decision.Transition{Time: now.UTC(), Object: e.object.Ref.String(), Tenant: e.question.owner, Policy: id, Set: a.world.set.Digest}
		for _, p := range a.world.set.Policies {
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
