package policies

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/policies/internal/patch"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// maxRounds limits the rounds in which mutations may change an object.
const maxRounds = 5

// mutation is the outcome of the mutate rules for one object.
type mutation struct {
	// changes is sorted by path.
	changes []Change
	notes   []snapshot.Diagnostic
	errors  []mutationError
	// text is Verdict.Mutated.
	text []byte
}

// mutationError is an invalid mutation, which denies the object.
type mutationError struct {
	policy *engine.Policy
	diag   snapshot.Diagnostic
}

// Change is one field that a policy set.
type Change struct {
	Path string `json:"path"`
	// Steps are the keys and indexes of the path. If a parent was absent, the change is that parent with all its content.
	// An index is that of the object as written, and an appended item follows the written ones.
	Steps []string `json:"-"`
	// Old and New are JSON; nil for a field that is absent.
	Old    json.RawMessage `json:"old,omitempty"`
	New    json.RawMessage `json:"new,omitempty"`
	Policy string          `json:"policy"`
	Rule   string          `json:"rule"`
}

// operation is one result of a mutate rule.
type operation struct {
	result engine.Result
	patch.Operation
	// place is set once the operation has changed the object.
	place patch.Place
}

const dottedKeyHelp = "if a key contains dots, use a JSON pointer such as /metadata/labels/app.kubernetes.io~1name"

// parseOperation is patch.Parse with a cache of each rule's last result. Most rules return the same one for every object.
func (sel *policySelection) parseOperation(r engine.Result) (operation, string) {
	if cached, ok := sel.operations.Load(r.Rule); ok {
		o := cached.(operation)
		if bytes.Equal(o.result.Value, r.Value) {
			o.result = r
			return o, ""
		}
	}
	parsed, problem := patch.Parse(r.Value)
	o := operation{result: r, Operation: parsed}
	if problem == "" {
		sel.operations.Store(r.Rule, o)
	}
	return o, problem
}

// mayWrite reports whether the policy's writes cover the path.
func mayWrite(p *engine.Policy, path []string) bool {
	for n := range path {
		if slices.Contains(p.Spec.Writes, strings.Join(path[:n+1], ".")) { // a key may contain dots
			return true
		}
	}
	return false
}

// mutate evaluates and applies the mutate rules until the object stops changing. It returns the document for deny and warn.
func (a *Admitter) mutate(ctx context.Context, e *objectState) *index.Document {
	ps := a.state
	sel := e.policies()
	sel.prepare(ps.set, ps.cache)
	if sel.mutations == nil || a.options.ServicesOnly { // The API server stores a Service without mutations.
		return e.document
	}
	document := e.document
	var draft *patch.Draft
	var text []byte // draft as JSON
	var applied []operation
	for round := 0; ; round++ {
		input := a.input(e.object, document, document == e.document)
		answer := sel.mutations.About(ctx, document, ps.scopeOf(e.object).id, input, ps.store)
		e.failures = append(e.failures, answer.Failures...)
		e.reads = append(e.reads, answer.Reads...)
		ops := a.collectOperations(e, answer.Results)
		if len(ops) == 0 || len(e.mutation.errors) > 0 {
			break
		}
		if draft == nil {
			original := a.textOf(e.object)
			if onlyUnusedDefaults(original, ops) {
				break
			}
			draft = patch.NewDraft(original)
		}
		effective := e.applyOperations(draft, ops)
		if len(effective) == 0 || len(e.mutation.errors) > 0 {
			break
		}
		if round == maxRounds {
			for _, o := range effective {
				message := fmt.Sprintf("policy %s still changes %s after %d rounds", o.result.Policy.ID, o.DottedPath(), maxRounds)
				e.rejectMutation(o.result, codeUnstable, o.DottedPath(), message, "")
			}
			break
		}
		applied = append(applied, effective...)
		var err error
		if text, err = draft.EndRound(); err != nil {
			e.rejectMutation(effective[0].result, codeInvalidMutation, "", err.Error(), "")
			break
		}
		document = index.NewDocument(text)
	}
	if len(applied) == 0 || len(e.mutation.errors) > 0 {
		return e.document
	}
	return a.acceptMutation(e, draft, text, applied, document)
}

// applyOperations returns the operations that changed the draft.
func (e *objectState) applyOperations(draft *patch.Draft, ops []operation) (effective []operation) {
	for _, o := range ops {
		if wouldCloseGateway(e.object, o) {
			continue
		}
		place, changed, err := draft.Apply(o.Operation)
		if err != nil {
			e.rejectMutation(o.result, codeScope, o.DottedPath(), "cannot be applied: "+err.Error(), "")
			continue
		}
		if changed {
			o.place = place
			effective = append(effective, o)
		}
	}
	return effective
}

// wouldCloseGateway reports whether the operation sets a field that a Gateway or ListenerSet does not have, for example because
// the policy is written for routes. Such an operation has a warning, and must stay without effect.
func wouldCloseGateway(object *snapshot.Object, o operation) bool {
	kind := object.GroupKind()
	if !api.HasListeners(kind) {
		return false
	}
	field, belowValue := o.UnknownField(kind)
	return field != "" && !belowValue && len(field) <= len(o.DottedPath())
}

// onlyUnusedDefaults reports whether all operations are defaults for fields that are known to be present. It looks at the first
// two levels, without decoding the document.
func onlyUnusedDefaults(raw []byte, ops []operation) bool {
	var fields index.Fields
	for _, o := range ops {
		var field index.Path
		if o.Op != "default" || len(o.Path) > len(field) {
			return false
		}
		copy(field[:], o.Path)
		// If the key does not occur in the text at all, the field is absent.
		if lastKey := o.Path[len(o.Path)-1]; !bytes.Contains(raw, []byte(lastKey)) {
			return false
		}
		fields.Add(field)
	}
	fingerprints := fields.Prints(index.NewDocument(raw))
	return fingerprints != nil && !slices.Contains(fingerprints, index.Print{})
}

// rejectMutation records an invalid mutation, which denies the object.
func (e *objectState) rejectMutation(r engine.Result, c *snapshot.Code, path, message, help string) {
	d := policyDiagnostic(e.object, snapshot.Error, c, r.Policy, r.Rule, path, message, help)
	e.mutation.errors = append(e.mutation.errors, mutationError{r.Policy, d})
}

// warnMutation reports a problem with a mutation that does not deny the object.
func (e *objectState) warnMutation(r engine.Result, c *snapshot.Code, path, message, help string) {
	e.addNote(policyDiagnostic(e.object, snapshot.Warning, c, r.Policy, r.Rule, path, message, help))
}

// addNote adds a diagnostic once, although a rule returns the same result in every round.
func (e *objectState) addNote(d snapshot.Diagnostic) {
	if !slices.Contains(e.mutation.notes, d) {
		e.mutation.notes = append(e.mutation.notes, d)
	}
}

// collectOperations returns the operations to apply in one round. It only reports those of policies that are not enforced.
func (a *Admitter) collectOperations(e *objectState, results []engine.Result) []operation {
	ops := make([]operation, 0, len(results))
	for _, r := range results {
		if !e.counts(r) {
			continue
		}
		o, problem := e.selection.parseOperation(r)
		enforced := r.Policy.Spec.At(a.state.point) == policy.EnforceDeny
		report := e.rejectMutation
		if !enforced {
			report = e.warnMutation
		}
		switch {
		case problem != "":
			report(r, engine.CodeShape, "", fmt.Sprintf("policy %s: %s", r.Policy.ID, problem), "")
		case !mayWrite(r.Policy, o.Path):
			report(r, codeScope, o.DottedPath(), fmt.Sprintf("policy %s may not write %s", r.Policy.ID, o.DottedPath()),
				fmt.Sprintf("its writes are %q", r.Policy.Spec.Writes))
		case !enforced:
			message := fmt.Sprintf("policy %s would %s %s: %s", r.Policy.ID, o.Op, o.DottedPath(), r.Value)
			e.addNote(policyDiagnostic(e.object, snapshot.Info, engine.CodeDryRun, r.Policy, r.Rule, o.DottedPath(), message, ""))
		default:
			e.warnIfIneffective(o)
			ops = append(ops, o)
		}
	}
	slices.SortStableFunc(ops, func(a, b operation) int { return strings.Compare(a.DottedPath(), b.DottedPath()) })
	return e.resolveConflicts(ops)
}

// resolveConflicts returns the operations that win all their conflicts. The higher priority wins, and equal priorities are an error,
// except between appends. An append of a lower priority waits for the next round, so that its rule sees the other item.
func (e *objectState) resolveConflicts(ops []operation) []operation {
	out := make([]operation, 0, len(ops))
	for i, o := range ops {
		wins := true
		for j, other := range ops {
			if i == j || !patch.Conflicts(o.Operation, other.Operation) {
				continue
			}
			priority, otherPriority := o.result.Policy.Spec.Priority, other.result.Policy.Spec.Priority
			appendTogether := priority == otherPriority && o.IsAppend() && other.IsAppend()
			if priority > otherPriority || appendTogether {
				continue
			}
			wins = false
			if priority == otherPriority {
				message := fmt.Sprintf("policies %s (%s) and %s (%s) write different values to %s",
					o.result.Policy.ID, o.result.Rule.Position, other.result.Policy.ID, other.result.Rule.Position, o.DottedPath())
				e.rejectMutation(o.result, codeMutationConflict, o.DottedPath(), message, "give one of them a higher priority")
			}
			break
		}
		if wins {
			out = append(out, o)
		}
	}
	return out
}

// acceptMutation decodes and validates the mutated document, and records the changes. It returns the original document if the
// result is invalid.
func (a *Admitter) acceptMutation(e *objectState, draft *patch.Draft, text []byte, applied []operation, document *index.Document) *index.Document {
	o, diags := api.Decode(text, e.object.Source, nil)
	if o == nil {
		for _, d := range diags {
			cause := lastOperationOn(applied, d.Path)
			if _, belowValue := cause.UnknownField(e.object.GroupKind()); belowValue {
				d.Help = dottedKeyHelp
			}
			message := fmt.Sprintf("after policy %s set %s: %s", cause.result.Policy.ID, cause.DottedPath(), d.Message)
			e.rejectMutation(cause.result, codeInvalidMutation, d.Path, message, d.Help)
		}
		return e.document
	}
	if o.Ref != e.object.Ref {
		e.rejectMutation(applied[0].result, codeScope, "metadata", "the object's name, namespace or kind cannot be changed", "")
		return e.document
	}
	o.Parent, o.APIVersion = e.object.Parent, e.object.APIVersion
	e.mutated = o
	if a.review != nil && a.review.ref == o.Ref {
		e.mutation.text = text
	}
	e.recordChanges(draft, applied)
	return document
}

// lastOperationOn returns the last operation on the field at path, or on a field above or below it. If there is none, it returns
// the first operation.
func lastOperationOn(applied []operation, path string) operation {
	field := path + "."
	for _, o := range slices.Backward(applied) {
		written := o.DottedPath() + "."
		if strings.HasPrefix(field, written) || strings.HasPrefix(written, field) {
			return o
		}
	}
	return applied[0]
}

// recordChanges records each changed field, and attributes it to the last operation on it.
func (e *objectState) recordChanges(draft *patch.Draft, applied []operation) {
	seen := map[string]bool{}
	for _, op := range slices.Backward(applied) {
		// If another round replaces the whole list, an index does not name the same item before and after.
		if op.place.InList && slices.ContainsFunc(applied, op.isBelow) {
			continue
		}
		c := Change{Policy: op.result.Policy.ID, Rule: op.result.Rule.Position.String()}
		c.Steps, c.Old, c.New = draft.Change(op.place)
		c.Path = strings.Join(c.Steps, ".")
		if seen[c.Path] || bytes.Equal(c.Old, c.New) {
			continue
		}
		seen[c.Path] = true
		e.mutation.changes = append(e.mutation.changes, c)
		if field, _ := op.UnknownField(e.object.GroupKind()); field != "" && len(field) <= len(op.DottedPath()) {
			continue // it has a warning instead
		}
		path := strings.Join(op.place.Path, ".")
		note := policyDiagnostic(e.object, snapshot.Info, codeMutated, op.result.Policy, op.result.Rule, path, op.describe(c), "")
		e.mutation.notes = append(e.mutation.notes, note)
	}
	slices.SortFunc(e.mutation.changes, func(a, b Change) int { return strings.Compare(a.Path, b.Path) })
}

// isBelow reports whether the other operation has changed a parent of this one's place.
func (o operation) isBelow(other operation) bool {
	path, parent := o.place.Path, other.place.Path
	return len(parent) < len(path) && slices.Equal(parent, path[:len(parent)])
}

// describe returns the message for the operation's change.
func (o operation) describe(c Change) string {
	switch {
	case c.New == nil:
		return fmt.Sprintf("policy %s removed %s (was %s)", c.Policy, c.Path, c.Old)
	case c.Old != nil:
		return fmt.Sprintf("policy %s set %s to %s (was %s)", c.Policy, c.Path, c.New, c.Old)
	case o.IsAppend() && len(c.Steps) == len(o.Path):
		return fmt.Sprintf("policy %s appended %s to %s", c.Policy, c.New, strings.Join(c.Steps[:len(c.Steps)-1], "."))
	}
	return fmt.Sprintf("policy %s set %s to %s (was absent)", c.Policy, c.Path, c.New)
}

// Changes returns the fields that policies changed in the object, sorted by path.
func (a *Admitter) Changes(r snapshot.Ref) []Change {
	if e := a.objects[r]; e != nil {
		return e.mutation.changes
	}
	return nil
}

// warnIfIneffective reports an operation on a field that does not exist. Setting a field below a plain value is an error elsewhere.
func (e *objectState) warnIfIneffective(o operation) {
	field, belowValue := o.UnknownField(e.object.GroupKind())
	setsBelowValue := belowValue && o.Op != "remove"
	if field == "" || setsBelowValue {
		return
	}
	help := "correct the path, or remove the kind from the policy's match.kinds"
	if belowValue {
		help = dottedKeyHelp
	}
	message := fmt.Sprintf("the mutation of policy %s has no effect: %s has no field %s", o.result.Policy.ID, e.object.Kind, field)
	e.warnMutation(o.result, codeIneffective, o.DottedPath(), message, help)
}
