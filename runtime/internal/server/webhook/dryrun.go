package webhook

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/scope"
	"github.com/chancery-gateway/chancery/runtime/internal/server/pipeline"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Trial runs dry runs: it compiles the live snapshot with one object added, replaced or removed. Reviews run one at a time, on a
// separate compiler that is released when idle.
type Trial struct {
	// NewCompiler returns a compiler with empty caches, whose diagnostics are not published.
	NewCompiler func() pipeline.Compiler
	// Mentioned, which may be nil, returns the Secrets that the source has not read because only this object mentions them.
	Mentioned func(context.Context, *snapshot.Object) []*snapshot.Object
	// OpenValidator, which may be nil, starts a validator for a Trial that is given none through Prove.
	OpenValidator func(context.Context, *ir.Bootstrap) (evaluate.Validator, error)
	// Gateway, which may be nil, returns the gateway's previous versions. Without them, every stored object counts as served.
	Gateway func() *evaluate.Shared

	compiles atomic.Int64

	// mu guards the fields of this group. It is never held during a compile.
	mu               sync.Mutex
	live             *snapshot.Snapshot
	validator        evaluate.Validator
	validatorChanged bool // validator changed since the last review

	// queue is locked during a review. It guards the remaining fields.
	queue reviewQueue
	// whole compiles the live snapshot, and scoped the part of it that an edit can affect.
	whole, scoped workspace
	scopes        scope.Index
}

// Observe sets the live snapshot. It does not compile.
func (t *Trial) Observe(s *snapshot.Snapshot) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.live = s
}

// Prove makes later reviews validate their result with Envoy, through j.
func (t *Trial) Prove(j evaluate.Validator) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.validator, t.validatorChanged = j, true
}

// Live returns the live snapshot, or nil before the first Observe.
func (t *Trial) Live() *snapshot.Snapshot {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.live
}

// Compiles returns the number of compiles that reviews have run.
func (t *Trial) Compiles() int64 { return t.compiles.Load() }

// Outcome is the result of a dry run.
type Outcome struct {
	// Own are the diagnostics about the object and those that it embeds. Others are the new diagnostics about other objects.
	Own, Others []snapshot.Diagnostic
	// Caused are the violations of other objects that reject the edit.
	Caused []snapshot.Diagnostic
	// RaisedExcess is set if the edit takes its tenant's routes further above their limit for Envoy's heap.
	RaisedExcess *snapshot.Diagnostic
	// Unconfirmed are the errors that reject the edit unless the platform confirms it.
	Unconfirmed []snapshot.Diagnostic
	// KeepsGuards means that no served route would lose a guard. It is set only with Edit.CompareGuards.
	KeepsGuards bool
	// Extends means that the object gets further parents, hosts or matches, or other targets.
	Extends bool
	// Effects describes how the configuration would change.
	Effects *compare.Effects
	// Access describes how access would widen, one line per change, for the first few. Every new route exposes requests, so only
	// DryRun reports that for a new object.
	Access []string
	// Stopped describes the requests that would fail: the Services and source ranges that Gateways would lose, and then the first
	// few removed routes.
	Stopped []string
	// Removed describes the removed routes whose requests would go elsewhere. It ends with the advice for a Policy.
	Removed []string
	// Unevaluated is the ID of the edited Policy, or of the edited exception's policy, if Effects lacks the decisions of that policy.
	Unevaluated string
	// Abridged means that Access, Stopped and Removed are incomplete, so that this review and the waiting ones are decided in time.
	Abridged bool
}

// ErrEarly means that there is no live snapshot to compare with yet.
var ErrEarly = errors.New("nothing has been compiled yet")

func (t *Trial) withMentioned(ctx context.Context, o *snapshot.Object) []*snapshot.Object {
	put := []*snapshot.Object{o}
	if t.Mentioned != nil {
		put = append(put, t.Mentioned(ctx, o)...)
	}
	return put
}

// Edit is the subject of a review.
type Edit struct {
	Object *snapshot.Object
	// Update lets the object keep the violations with which its stored version is served.
	Update, Deletion, DryRun bool
	// CompareGuards asks for Outcome.KeepsGuards, which takes two more compiles.
	CompareGuards bool
	// Cluster, which may be nil, replaces the live snapshot.
	Cluster *snapshot.Snapshot

	// invalid is set for a new guard with errors.
	invalid *InvalidGuard
}

// DecideEdit returns the outcome of an edit. admits receives the outcome with only its diagnostics. If it returns false, the
// configurations are not compared.
func (t *Trial) DecideEdit(ctx context.Context, e Edit, admits func(*Outcome) bool) (*Outcome, error) {
	arrival, o := time.Now(), e.Object
	var put []*snapshot.Object
	if !e.Deletion {
		put = t.withMentioned(ctx, o)
	}
	if err := t.queue.lock(ctx); err != nil {
		return nil, err
	}
	defer t.queue.unlock()
	w, r, out, err := t.diagnoseInScope(ctx, e, put)
	if err != nil {
		return nil, err
	}
	if !admits(out) {
		return out, nil
	}

	adopted := findAdoptedViolators(w.base, r)
	out.Effects = compare.Of(adopted.omitFrom(w.base.Program), adopted.omitFrom(r.Program), o.Ref)
	out.Extends = out.Effects.Added > 0
	if strings.HasSuffix(o.Kind, "Policy") { // A guard adds routes too, which reject other spellings of a path.
		out.Extends = withTargetsOf(w.stored(o), o) != nil
	}

	// The remaining steps only add warnings.
	out.Stopped = describeServiceLoss(r, o, e.Deletion)
	out.Stopped = append(out.Stopped, describeSecondLists(w.base, r, e, out.Others)...)
	isOwn := func(secret snapshot.Ref) bool { return secret.Namespace == o.Namespace }
	for _, d := range certnames.Warnings(w.base, r, isOwn) {
		d.Object = o.Ref // The route can be another team's.
		out.Others = append(out.Others, d)
	}
	deadline := &warningDeadline{ctx: ctx, queue: &t.queue, arrival: arrival}
	w.comparer.Stop = deadline
	out.Abridged = deadline.ShouldStop()
	if out.Abridged {
		return out, nil
	}
	reportsExposure := e.DryRun || w.stored(o) != nil
	if reportsExposure {
		out.Access = describeLostControl(w.base, r, o.Ref, e.Deletion, out.Effects.Added > 0, deadline)
	}
	out.Access = append(out.Access, w.comparer.Warnings(w.base, r, reportsExposure)...)
	if effects := out.Effects; effects.Removed+effects.Changed+len(effects.Drains) > 0 {
		describeRemoved(w.base, r, e, out, adopted, deadline)
	}
	out.Removed = append(out.Removed, adopted.describe()...)
	out.Removed = append(out.Removed, adviseReporting(w.base, r, e, out.Effects, adopted)...)
	out.Abridged = deadline.passed
	return out, nil
}

// Sentence formats a diagnostic for the user who applies an object: the object, the field, the error and how to fix it.
func Sentence(d *snapshot.Diagnostic) string {
	var b strings.Builder
	if d.Object.Name != "" {
		b.WriteString(d.Object.String() + " ")
	}
	if d.Path != "" && !strings.HasPrefix(d.Message, d.Path) {
		b.WriteString(d.Path)
	}
	text := strings.TrimSpace(b.String())
	if text != "" {
		text += ": "
	}
	text += d.Message
	help := d.Help
	if help == "" && d.Policy == "" {
		help = strings.TrimSuffix(d.Code.Cure, ".")
	}
	if help != "" {
		text += " (" + help + ")"
	}
	if d.Policy != "" {
		text += " (policy " + d.Policy
		if at := d.Rule.String(); at != "" {
			text += ", " + at
		}
		text += ")"
	}
	return text + " [" + d.Code.ID + "]"
}
