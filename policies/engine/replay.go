package engine

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/storage"
	"github.com/open-policy-agent/opa/v1/topdown/print"

	"github.com/chancery-gateway/chancery/policies/index"
)

// Replay is one evaluation of a policy, with everything that a test needs to repeat it.
type Replay struct {
	Policy string `json:"policy"`
	// Rules are the evaluated entry points.
	Rules []string `json:"rules"`
	Input any      `json:"input"`
	// Data has the parts of the data document that the policy read.
	Data map[string]any `json:"data,omitempty"`
	// Prints are the results of print calls, each after its position.
	Prints []string `json:"prints,omitempty"`
	// Stops explain the entry points that had no result.
	Stops []Stop `json:"stops,omitempty"`
	// Covered lists the rules that had a result, as "file:row" in no order.
	Covered []string `json:"-"`
}

// Replay evaluates a policy again with a tracer and its print calls enabled. It can compile the policy's Rego modules again, so it is slow.
// Errors are left out, because the first evaluation reports them.
func (s *Set) Replay(ctx context.Context, ph Phase, policy *Policy, input InputFunc, store *index.Store) Replay {
	r := &recorder{Store: store, policy: policy, replay: Replay{Policy: policy.ID, Data: map[string]any{}}}
	r.replay.Rules = slices.DeleteFunc(ph.entries(), func(e string) bool { return !policy.hasEntry[e] })
	document, err := input(policy.parameters)
	if err != nil {
		return r.replay
	}
	r.replay.Input, _ = ast.JSON(document)
	p := compilePlan(s.units[policy.Tenant].withPrints(), ph, policy)
	p.prints, p.tracer = r, newTracer(p.moduleCompiler)
	_, err = p.run(ctx, document, r, &index.Reading{Tenant: policy.Tenant}, newMeter(policy, policy.costLimit()))
	if err == nil {
		f := newStopFinder(p.tracer, s.units[policy.Tenant], policy)
		r.replay.Stops, r.replay.Covered = f.stops(policy), f.covered()
	}
	return r.replay
}

// withPrints returns a compiler that keeps print calls. It returns the ordinary one if there are none, or if they do not compile.
func (u *compileUnit) withPrints() *ast.Compiler {
	u.printOnce.Do(func() {
		modules := map[string]*ast.Module{}
		for _, p := range u.packages {
			for _, m := range p.modules {
				if p.broken == nil {
					addModule(modules, m.File, cmp.Or(p.instrumented[m], m.parsed))
				}
			}
		}
		// The cost check also runs this, so a second compilation would delay the load of every tenant.
		if !callsPrint(modules) {
			u.printCompiler = u.compiler
			return
		}
		u.printCompiler = NewCompiler(TestCapabilities()).WithEnablePrintStatements(true)
		u.printCompiler.Compile(modules)
		if u.printCompiler.Failed() {
			u.printCompiler = u.compiler
		}
	})
	return u.printCompiler
}

func callsPrint(modules map[string]*ast.Module) (found bool) {
	isPrint := func(v ast.Var) bool {
		found = found || string(v) == ast.Print.Name
		return found
	}
	for _, m := range modules {
		for _, r := range m.Rules {
			ast.WalkVars(r, isPrint)
			ast.WalkVars(headKeys(r), isPrint)
		}
	}
	return found
}

// recorder collects the reads and the print calls of an evaluation.
type recorder struct {
	*index.Store
	policy *Policy
	replay Replay
}

// Print implements print.Hook.
func (r *recorder) Print(c print.Context, text string) error {
	r.replay.Prints = append(r.replay.Prints, r.policy.position(c.Location).String()+": "+text)
	return nil
}

// Read implements storage.Store.
func (r *recorder) Read(ctx context.Context, t storage.Transaction, path storage.Path) (any, error) {
	// A number may be an index, and the array is then recorded whole.
	recorded := path
	if i := slices.IndexFunc(path, isNumber); i >= 0 {
		recorded = path[:i]
	}
	if v, err := r.Store.Read(ctx, t, recorded); err == nil {
		plain, _ := ast.JSON(v.(ast.Value))
		r.record(recorded, plain)
	}
	return r.Store.Read(ctx, t, path)
}

func isNumber(key string) bool {
	_, err := strconv.Atoi(key)
	return err == nil
}

// record stores a value at a path of Replay.Data.
func (r *recorder) record(path storage.Path, value any) {
	at := r.replay.Data
	if len(path) == 0 {
		r.replay.Data, _ = value.(map[string]any)
		return
	}
	for _, key := range path[:len(path)-1] {
		next, ok := at[key].(map[string]any)
		if !ok {
			next = map[string]any{}
			at[key] = next
		}
		at = next
	}
	at[path[len(path)-1]] = value
}
