// Package policytest turns example manifests into policy tests. Each object's annotations list the policies that must fire on it.
package policytest

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/suite"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gatewayschema"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/snapshot"
)

// testPackage takes the place of a Rego package in the names of these tests.
const testPackage = "manifests"

// Options select the tests.
type Options struct {
	// Run must match a test's package and name.
	Run *regexp.Regexp
	// IsContext reports whether a file only supplies objects that the examples need, such as their Gateway.
	IsContext func(file string) bool
	// Diagnostics are those that can explain why policies did not see a part of the input.
	Diagnostics []snapshot.Diagnostic
	// HasFired receives an entry for each policy.
	HasFired map[string]bool
	// Files are the Rego modules of the policy sources.
	Files []engine.Module
}

// example is an object as it was written, or a part of the input that could not be read.
type example struct {
	position    snapshot.Position
	annotations map[string]string
	// decisions are those on the object, and on the objects that it embeds or that are generated from it.
	decisions []*policies.Verdict
	// mutated has the JSON of those objects after all mutations.
	mutated [][]byte
	// unchecked has the reasons why the policies did not see all of it. accepted is set if --allow-unchecked accepts that.
	unchecked []string
	accepted  bool
}

// Run returns the tests of an evaluation, and adds their coverage to the report. No denial may have removed an object.
func Run(ctx context.Context, report *suite.Report, r *preview.Result, o Options) (tests []suite.Outcome) {
	byID := map[string]*engine.Policy{}
	mayPrint := slices.ContainsFunc(o.Files, func(m engine.Module) bool { return strings.Contains(string(m.Text), "print(") })
	for _, p := range r.Admitter.Policies() {
		byID[p.ID] = p
		mayPrint = mayPrint || strings.Contains(p.Spec.Rego, "print(")
		if !o.HasFired[p.ID] {
			o.HasFired[p.ID] = false
		}
	}
	examples := collect(r, o)
	for _, name := range slices.Sorted(maps.Keys(examples)) {
		x := examples[name]
		if o.IsContext(x.position.File) || !o.Run.MatchString(testPackage+"."+name) {
			continue
		}
		result, problems := x.check(byID)
		var prints []string
		for _, v := range x.decisions {
			for _, d := range v.Findings {
				o.HasFired[d.Policy] = true
			}
			for _, merged := range r.Admitter.MergesOf(v.Object.Ref) {
				o.HasFired[merged.Policy] = true
			}
			if report.Coverage == 100 && !mayPrint {
				continue // A replay is slow.
			}
			for _, replay := range r.Admitter.Replays(ctx, v.Object.Ref) {
				report.Cover(replay.Covered)
				prints = append(prints, replay.Prints...)
			}
		}
		tests = append(tests, suite.Outcome{Package: testPackage, Name: name, Result: result, Output: strings.Join(prints, "\n"),
			Position: x.position, At: x.position.String(), Message: strings.Join(problems, "; ")})
	}
	delete(o.HasFired, "") // Chancery's own decisions
	return tests
}

// ContextDenials returns a warning for each denial of an object that only supports the examples. A denied Gateway, for example,
// would serve none of them.
func ContextDenials(r *preview.Result, o Options) (warnings []snapshot.Diagnostic) {
	byID := map[string]*engine.Policy{}
	for _, p := range r.Admitter.Policies() {
		byID[p.ID] = p
	}
	for v := range r.Admitter.Decisions() {
		if !o.IsContext(v.Object.Root().Source.Position.File) {
			continue
		}
		for _, d := range r.Decision(v).Findings {
			fired, _ := effectOf(d, byID[d.Policy])
			if slices.Contains(fired, "deny") && d.Code != engine.CodeWaived {
				d.Severity = snapshot.Warning
				d.Message = "a rule denies this supporting object, which fails no test: " + d.Message
				warnings = append(warnings, d)
			}
		}
	}
	return snapshot.SortDiagnostics(warnings)
}

// collect returns the examples by their names.
func collect(r *preview.Result, o Options) map[string]*example {
	examples := map[string]*example{}
	exampleOf := func(ref snapshot.Ref, at snapshot.Position) *example {
		name := cmp.Or(ref.String(), at.String(), "input")
		examples[name] = cmp.Or(examples[name], &example{position: at})
		return examples[name]
	}
	for _, kind := range r.Input.Kinds() {
		for object := range r.Input.List(kind) {
			if !object.Assumed && object.Parent == nil {
				exampleOf(object.Ref, object.Source.Position).annotations = object.Annotations
			}
		}
	}
	for _, g := range r.Gaps {
		if !isNeeded(r, g) {
			continue
		}
		x := exampleOf(g.Object, g.Position)
		x.addUnchecked(g.Diagnostic)
		x.accepted = g.Accepted
	}
	for _, d := range o.Diagnostics {
		if d.Severity == snapshot.Error {
			exampleOf(d.Object, d.Position).addUnchecked(d)
		}
	}
	routeErrors := r.RouteErrors()
	for _, v := range r.Admitter.Verdicts() {
		root := v.Object.Root()
		x := exampleOf(root.Ref, root.Source.Position)
		x.decisions = append(x.decisions, r.Decision(v))
		if d := r.UnknownMatch(v.Object); d != nil && len(x.unchecked) == 0 {
			x.addUnchecked(*d)
			x.accepted = slices.ContainsFunc(r.Gaps, func(g input.Gap) bool { return g.Accepted && g.Object == root.Ref })
		}
		mutated, errs := r.Admitter.Mutate(v.Object), routeErrors[v.Object.Ref]
		x.mutated = append(x.mutated, mutated.Raw)
		if errs == nil && len(v.Changes) > 0 { // Without its Gateway, the compiler has not validated a route.
			errs = gatewayschema.Validate(mutated, mutated.Raw)
		}
		for _, d := range errs {
			if d.Object != v.Object.Ref {
				d.Path = strings.TrimSpace(d.Object.String() + " " + d.Path)
			}
			x.addUnchecked(d)
			x.accepted = false
		}
		isRoute := classify.RoleOf(v.Object.GroupKind()) == classify.RouteRole
		if isRoute && len(x.unchecked) == 0 && len(r.Admitter.Skipped(v.Object)) > 0 {
			x.unchecked = []string{"not evaluated: this installation compiles no route from the object (check its class, parents and installation ID)"}
		}
	}
	return examples
}

// isNeeded reports whether a gap can change the result of a policy. A rule on labels, for example, needs no Gateway.
func isNeeded(r *preview.Result, g input.Gap) bool {
	v := r.Admitter.Verdict(g.Object)
	isAboutMissing := g.Code.Class == snapshot.Unresolved || g.Missing != 0
	isInvalid := g.Severity == snapshot.Error && !isAboutMissing
	// Any policy can match the objects that a chart or release hides.
	hidesObjects := gap.IsLeftOut(g.Diagnostic) || classify.RoleOf(g.Object.GroupKind()) == classify.NoRole
	if v == nil || g.Policy != "" || isInvalid || hidesObjects {
		return true
	}
	needsRoutes := func(p *engine.Policy) bool {
		if p.IsMerge() {
			return p.Spec.Match.TakesKind(g.Object.GroupKind())
		}
		return p.Inputs.Compiled() && slices.Contains(v.Asked, p.ID)
	}
	return len(r.Admitter.Skipped(v.Object)) > 0 || slices.ContainsFunc(r.Admitter.Policies(), needsRoutes)
}

func (x *example) addUnchecked(d snapshot.Diagnostic) {
	text := "not evaluated: " + strings.TrimPrefix(d.Path+": ", ": ") + d.Message
	if d.Help != "" {
		text += " (" + d.Help + ")"
	}
	if !slices.Contains(x.unchecked, text) {
		x.unchecked = append(x.unchecked, text)
	}
}
