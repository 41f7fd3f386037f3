package policies

import (
	"bytes"
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/policies/internal/batch"
	"github.com/chancery-gateway/chancery/policies/internal/effective"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeModuleRoute = snapshot.Notice.Code("CH-POLICY-038", "Route added by a Wasm module is denied",
	"A route policy denies a route that an ir-phase Wasm module added. An HTTP route responds with 503, and a TCP route is removed.",
	"Fix the Wasm module or its settings, or add a PolicyException for the object that the diagnostic names.")

// guardrails is the state of route and host policies. It exists only while there are such policies.
type guardrails struct {
	tracker   *effective.Tracker
	services  effective.Services
	state     *policyState
	cache     *engine.Memory
	ledger    *engine.Ledger
	decisions map[snapshot.Ref]*routeDecision
	denials   map[snapshot.Ref]*denial
	replaced  map[snapshot.Ref]*replacedVersion
	// reporting are the decisions that have diagnostics.
	reporting map[snapshot.Ref]*routeDecision
	// sources records the dependencies of inputs, and readers the index entries that policies read.
	sources dependents[effective.Dependency]
	readers dependents[index.Key]
	// changed are the objects whose inputs must be derived again, and stale those that must be evaluated again.
	changed, stale map[snapshot.Ref]bool
	// expired is set when a PolicyException has expired.
	expired     bool
	diagnostics []snapshot.Diagnostic
	closed      map[effective.Node]bool
	closer      ir.Rewriter[struct{}]
}

// routeDecision holds the evaluations of one source object's routes and hosts.
type routeDecision struct {
	object        *snapshot.Object
	routes, hosts *policySelection
	evaluations   []evaluation
	dependencies  []effective.Dependency
	reads         []index.Key
	decision      objectDecision
	closed        []effective.Node
	// admitted identifies the last version that was not denied.
	admitted snapshot.Hash
}

type evaluation struct {
	effective.Input
	// policies is the key of the policySelection that produced answer; "" if there is no answer yet.
	policies string
	answer   engine.Answer
	// withoutHeaders has the results for the route without its header changes. A RoutePolicy can add a required header, but a
	// result that only the existing changes cause is no reason to wait for one.
	withoutHeaders []engine.Result
}

func (d *routeDecision) selectionFor(e *evaluation) *policySelection {
	if e.IsHost {
		return d.hosts
	}
	return d.routes
}

// Merge implements translators.Guardrails. Call it after Admit.
func (a *Admitter) Merge(changes []ir.Change, all iter.Seq2[snapshot.Ref, *ir.Fragments]) []ir.Change {
	changes = a.mergeRoutes(changes, all)
	if !slices.ContainsFunc(a.Policies(), func(p *engine.Policy) bool { return p.Inputs.Compiled() }) {
		a.guardrails = nil
		return changes
	}
	if a.guardrails == nil {
		a.guardrails = &guardrails{
			tracker: effective.NewTracker(), decisions: map[snapshot.Ref]*routeDecision{}, reporting: map[snapshot.Ref]*routeDecision{}, denials: map[snapshot.Ref]*denial{},
			sources: dependents[effective.Dependency]{}, readers: dependents[index.Key]{}, changed: map[snapshot.Ref]bool{}, stale: map[snapshot.Ref]bool{},
			ledger: engine.NewLedger(true), replaced: map[snapshot.Ref]*replacedVersion{}, services: effective.Services{ClusterDomain: a.options.ClusterDomain},
		}
		a.guardrails.services.Update(a.last, nil)
		for ref, f := range all {
			a.guardrails.tracker.SetFragments(ref, a.routeClaims.linked(ref, f))
		}
	}
	for _, c := range changes {
		a.guardrails.tracker.SetFragments(c.Ref, c.New)
	}
	return changes
}

// observe records the changes that Admit found, for the next Check.
func (g *guardrails) observe(s *snapshot.Snapshot, changes []snapshot.Change, keys map[index.Key]struct{}, expired, repeated bool) {
	if g == nil {
		return
	}
	g.expired = g.expired || expired
	g.sources.mark(slices.Values(g.services.Update(s, changes)), g.changed)
	g.readers.mark(maps.Keys(keys), g.stale)
	for _, c := range changes {
		g.observeFallback(c, repeated)
		if c.New == nil {
			delete(g.denials, c.Ref())
		}
		if g.decisions[c.Ref()] != nil {
			g.changed[c.Ref()] = true
		}
	}
}

// SetLinked records the program before Wasm modules and tenancy changed it. The compiler calls it before Check.
func (a *Admitter) SetLinked(p *ir.Program) {
	if a.guardrails != nil {
		a.guardrails.tracker.SetLinked(p)
	}
}

// Check implements translators.Guardrails. Call it after Merge.
func (a *Admitter) Check(s *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	g, ps := a.guardrails, a.state
	if g == nil {
		return p, a.routeClaims.diagnostics()
	}
	pending := g.deriveInputs(s, p)
	if g.state != ps {
		if g.state != nil && !ps.sameData(g.state) {
			for ref := range g.decisions {
				g.stale[ref] = true
			}
			for _, d := range g.denials {
				d.reusable = false
			}
		}
		maps.Copy(pending, g.decisions)
		if g.state = ps; !a.options.Forgetful {
			g.cache = engine.NewMemory()
		}
	}
	if g.expired {
		maps.Copy(pending, g.reporting)
	}
	for ref := range g.stale {
		if d := g.decisions[ref]; d != nil {
			pending[ref] = d
			for i := range d.evaluations {
				d.evaluations[i].policies = ""
			}
		}
	}
	g.stale, g.expired = map[snapshot.Ref]bool{}, false
	quarantineChanged := a.routeQuarantine()
	for quarantineChanged() || !a.evaluateRoutes(pending, quarantineChanged) {
		maps.Copy(pending, g.decisions)
	}
	a.evaluateTenantRoutePolicies(pending)
	a.reportRoutes(pending)
	if len(g.closed) == 0 {
		g.closer = ir.Rewriter[struct{}]{}
	} else {
		p = g.closer.Close(p, func(_ *ir.RouteConfig, _ *ir.VirtualHost, r *ir.Route) bool {
			return g.closed[effective.Node{Route: r}]
		},
			func(l *ir.Listener, c *ir.FilterChain) bool {
				return g.closed[effective.Node{Service: l.Service, Port: l.Port, Chain: c.Name}]
			})
	}
	return p, slices.Concat(a.routeClaims.diagnostics(), g.diagnostics, g.ledger.Diagnostics(), ps.quarantineDiagnostics(true))
}

// deriveInputs updates the inputs of changed objects and returns their decisions. Unchanged inputs keep their answers.
func (g *guardrails) deriveInputs(s *snapshot.Snapshot, p *ir.Program) map[snapshot.Ref]*routeDecision {
	changed, nodes := g.tracker.Update(p)
	g.sources.mark(slices.Values(nodes), changed)
	maps.Copy(changed, g.changed)
	g.changed = map[snapshot.Ref]bool{}
	pending := make(map[snapshot.Ref]*routeDecision, len(changed))
	refs := slices.AppendSeq(make([]snapshot.Ref, 0, len(changed)), maps.Keys(changed))
	slices.SortFunc(refs, snapshot.Ref.Compare) // the order in which their fragments lie in memory
	for _, ref := range refs {
		d := g.decisions[ref]
		if d == nil {
			d = &routeDecision{}
		}
		if d.object = s.Get(ref.GroupKind(), ref.Namespace, ref.Name); d.object == nil {
			d.object = &snapshot.Object{Ref: ref} // removed or synthesized
		}
		inputs, dependencies := g.tracker.Inputs(d.object, &g.services)
		g.sources.replace(ref, d.dependencies, dependencies)
		previous := d.evaluations
		if last := g.denials[ref]; last != nil && last.reusable && len(previous) == 0 {
			previous = last.evaluations
		}
		d.dependencies, d.evaluations = dependencies, make([]evaluation, len(inputs))
		for i, input := range inputs {
			if i < len(previous) && bytes.Equal(previous[i].JSON, input.JSON) {
				d.evaluations[i] = previous[i]
			}
			d.evaluations[i].Input = input
		}
		g.decisions[ref], pending[ref] = d, d
	}
	return pending
}

// selectForRoutes sets the policies that match the object's routes and hosts.
func (ps *policyState) selectForRoutes(d *routeDecision) {
	d.routes = ps.selectPolicies(d.object, "route", func(in engine.Inputs) bool { return in.Routes })
	if slices.ContainsFunc(d.evaluations, func(e evaluation) bool { return e.IsHost }) {
		d.hosts = ps.selectPolicies(d.object, "host", func(in engine.Inputs) bool { return in.Hosts })
	}
}

// evaluateRoutes evaluates the inputs that have no answer from the policies that now match them.
func (a *Admitter) evaluateRoutes(pending map[snapshot.Ref]*routeDecision, interrupted func() bool) (complete bool) {
	type job struct {
		*routeDecision
		*evaluation
	}
	ps := a.state
	var jobs []job
	for _, d := range slices.SortedFunc(maps.Values(pending), func(x, y *routeDecision) int { return x.object.Ref.Compare(y.object.Ref) }) {
		ps.selectForRoutes(d)
		for i := range d.evaluations {
			e := &d.evaluations[i]
			if sel := d.selectionFor(e); e.policies != sel.key {
				if e.policies, e.answer = sel.key, (engine.Answer{}); len(sel.platform)+len(sel.tenant) > 0 {
					e.policies, jobs = "", append(jobs, job{d, e})
				}
			}
		}
	}
	a.counts.Routes.Add(int64(len(jobs)))
	return batch.Run(len(jobs), func(i int) {
		j := jobs[i]
		sel, document := j.selectionFor(j.evaluation), index.NewDocument(j.JSON)
		sel.prepare(ps.set, a.guardrails.cache)
		input := ps.routeInput(j.object, document)
		j.policies, j.answer = sel.key, sel.checks.About(context.Background(), document, j.object.Namespace, input, ps.store)
		j.withoutHeaders = j.answer.Results
		if !slices.ContainsFunc(j.answer.Results, readsHeaderChanges) {
			return
		}
		if text := j.WithoutHeaderChanges(); text != nil {
			document = index.NewDocument(text)
			j.withoutHeaders = sel.checks.About(context.Background(), document, j.object.Namespace, ps.routeInput(j.object, document), ps.store).Results
		}
	}, interrupted)
}

func readsHeaderChanges(r engine.Result) bool {
	return len(r.RouteFields([]string{"header_changes"}, func(string) bool { return true })) > 0
}

func (ps *policyState) routeInput(o *snapshot.Object, document *index.Document) engine.InputFunc {
	s := ps.scopeOf(o)
	return func(parameters *ast.Term) (ast.Value, error) {
		value, _, err := document.Value()
		if err != nil {
			return nil, err
		}
		pairs := append(make([][2]*ast.Term, 0, 8), [][2]*ast.Term{
			{ast.InternedTerm("point"), ast.InternedTerm(string(ps.routePoint))},
			{ast.InternedTerm("namespace"), s.namespace},
			{ast.InternedTerm("tenant"), s.tenant},
			{ast.InternedTerm("parameters"), parameters},
		}...)
		value.(ast.Object).Foreach(func(k, v *ast.Term) { pairs = append(pairs, ast.Item(k, v)) })
		return ast.NewObject(pairs...), nil
	}
}

// reportRoutes turns the answers into diagnostics, and evicts objects that have no inputs left.
func (a *Admitter) reportRoutes(pending map[snapshot.Ref]*routeDecision) {
	g, differs := a.guardrails, false
	for ref, d := range pending {
		differs = differs || g.reporting[ref] != nil
		reads := d.reads
		a.decideRoutes(d)
		g.readers.replace(ref, reads, d.reads)
		delete(g.reporting, ref)
		if len(d.decision.diags) > 0 {
			g.reporting[ref], differs = d, true
		}
		if len(d.evaluations) == 0 {
			delete(g.decisions, ref)
		}
	}
	if !differs {
		return
	}
	g.diagnostics, g.closed = nil, map[effective.Node]bool{}
	for _, d := range g.reporting {
		g.diagnostics = append(g.diagnostics, d.decision.diags...)
		for _, node := range d.closed {
			g.closed[node] = true
		}
	}
	g.diagnostics = snapshot.SortDiagnostics(g.diagnostics)
}

// decideRoutes applies enforcement modes and exceptions in the same way as admission does.
func (a *Admitter) decideRoutes(d *routeDecision) {
	now, all := a.options.Now(), objectDecision{keepPrevious: true}
	d.reads, d.closed = nil, nil
	for i := range d.evaluations {
		e := &d.evaluations[i]
		d.reads = append(d.reads, e.answer.Reads...)
		v := a.state.enforce(&objectState{object: d.object, selection: d.selectionFor(e), results: e.answer.Results, failures: e.answer.Failures}, now)
		for _, f := range v.diags {
			f.Missing = e.missing(&f)
			if f.Help == "" && e.Added == nil {
				f.Help = e.Help(&f)
			}
			if f.Path = e.Source.Field(f.Path); e.Added != nil {
				f.Path, f.Message = "", "route added by a Wasm module: "+f.Message
				if f.Severity == snapshot.Error && !f.KeepServing {
					f.Code = codeModuleRoute
				}
			}
			f.Compiled = true
			all.diags = append(all.diags, f)
		}
		if v.denied && e.Added != nil {
			d.closed = append(d.closed, e.Added...)
		} else if v.denied {
			all.denied, all.keepPrevious = true, all.keepPrevious && v.keepPrevious
		}
	}
	for i := range all.diags {
		all.diags[i].KeepPrevious = all.diags[i].KeepPrevious && all.keepPrevious
	}
	all.diags = snapshot.SortDiagnostics(all.diags)
	a.recordDecision(d, all)
}

// missing returns what another object could supply to lift a denial, provided that the gateway withholds the route until then.
func (e *evaluation) missing(d *snapshot.Diagnostic) snapshot.Missing {
	if d.Code != engine.CodeDenied || e.Added != nil {
		return 0
	}
	for i := range e.withoutHeaders {
		r := &e.withoutHeaders[i]
		withholds := r.Policy.Spec.At(api.PointCompile) == api.EnforceDeny && r.Policy.Spec.OnDeny != onDenyReport
		if withholds && r.Policy.ID == d.Policy && r.Rule.Position == d.Rule && r.Path == d.Path && r.Message == d.Message {
			return e.Missing(r.RouteFields)
		}
	}
	return 0
}

// decisionOn returns the current decision on the object's routes and hosts, or nil.
func (g *guardrails) decisionOn(o *snapshot.Object) *routeDecision {
	if g == nil || g.changed[o.Ref] {
		return nil
	}
	d := g.decisions[o.Ref]
	if last := g.denials[o.Ref]; d == nil && last != nil && (o.Withheld || o.Parent != nil) {
		return &last.routeDecision
	}
	return d
}

// addTo adds the decisions on the object's routes and hosts to its admission decision.
func (g *guardrails) addTo(v *Verdict) {
	v.Denied = v.Denied || v.Object.Withheld
	d := g.decisionOn(v.Object)
	if d == nil {
		return
	}
	v.Denied, v.Findings = v.Denied || d.decision.denied, slices.Concat(v.Findings, d.decision.diags)
	add := func(ids []string, policies []*engine.Policy) []string {
		for _, p := range policies {
			if !slices.Contains(ids, p.ID) {
				ids = append(ids, p.ID)
			}
		}
		return ids
	}
	for i := range d.evaluations {
		sel := d.selectionFor(&d.evaluations[i])
		v.Asked, v.Broken = add(add(v.Asked, sel.platform), sel.tenant), add(v.Broken, sel.broken)
		v.Inputs = append(v.Inputs, d.evaluations[i].JSON)
	}
}
