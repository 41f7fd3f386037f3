package review

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/rulediff"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Checks are the values of --fail-on, apart from "none".
var Checks = []string{"access", "rules", "errors", "tests", "gaps"}

// Report is the result of a review.
type Report struct {
	// FailOn is that of Options.
	FailOn    []string
	MergeBase string
	Access    access.Report
	// Errors and Warnings are those that the base lacks. Gaps and AcceptedGaps are new or touched.
	Errors, Warnings, TestFailures, Gaps, AcceptedGaps []snapshot.Diagnostic
	// UncheckedPolicies names the cluster's admission policies whose decision about the change is unknown.
	UncheckedPolicies []snapshot.Diagnostic
	// BrokenCharts rendered in the base, and now fail. Gaps has their error messages.
	BrokenCharts []string
	// Tests is nil without --tests.
	Tests       *routetest.Summary
	Rules       []rulediff.Change
	Settings    []plan.Change
	LostHosts   []plan.LostHost
	Routes      []preview.RouteChange
	RouteCounts preview.RouteCounts
	Existing    Counts
	Summary     *report.Coverage
	// MissingParents has those of both sides. Unreadable are the objects of the base that an error in their file hides.
	MissingParents []missingParent
	Unreadable     []snapshot.Ref
	// OtherClusters is preview.Result.OtherClusters.
	OtherClusters string
	// Defaults are the flags that the review has assumed. Modules and MissingModules name the bundled Wasm modules that the input needs.
	Defaults, Modules, MissingModules []string
	// Environments is nil if the paths were read as they are.
	Environments []Environment

	// isSearched is set if the review has chosen the input. A part that cannot be rendered then counts only if the change touches it.
	isSearched bool
	// positions has the objects in Access that the working tree has, and places the files and lines of the edited ones.
	positions map[snapshot.Ref]snapshot.Position
	places    map[snapshot.Ref]string
}

// Counts are the numbers of problems that the base has too.
type Counts struct {
	Errors   int `json:"errors"`
	Warnings int `json:"warnings"`
	Gaps     int `json:"gaps"`
}

// failure is one reason why a review does not pass.
type failure struct {
	check    string
	exitCode int
	text     string
}

// failures returns those with the exit code 1 first.
func (r *Report) failures() (all []failure) {
	add := func(check string, exitCode, count int, noun string) {
		if count > 0 {
			all = append(all, failure{check, exitCode, report.Count(count, noun)})
		}
	}
	if slices.ContainsFunc(r.Access.Changes, func(c access.Change) bool { return c.Certain }) {
		all = append(all, failure{"access", cli.ExitErrors, "access widens"})
	} else if r.Access.Widens {
		all = append(all, failure{"access", cli.ExitErrors, "access may widen"})
	}
	if slices.ContainsFunc(r.Rules, needsApproval) {
		all = append(all, failure{"rules", cli.ExitErrors, "rules may loosen"})
	}
	tests := cmp.Or(r.Tests, &routetest.Summary{})
	add("errors", cli.ExitErrors, len(r.Errors), "new error")
	add("tests", cli.ExitErrors, tests.Failed, "failed test")
	add("tests", cli.ExitUsage, tests.Undecided, "undecided test")
	add("errors", cli.ExitUsage, len(r.BrokenCharts), "broken chart")
	if len(r.Gaps) > 0 {
		all = append(all, failure{"gaps", cli.ExitUsage, report.Count(len(r.Gaps), "edit") + " not compared"})
	} else if r.seesNoRoute() {
		all = append(all, failure{"gaps", cli.ExitUsage, "no route of the input could be compared"})
	}
	return all
}

// seesNoRoute reports whether missing input or settings hide all routes. The edits of routes of other kinds are listed, so those are seen.
func (r *Report) seesNoRoute() bool {
	if r.Environments != nil {
		return slices.ContainsFunc(r.Environments, func(e Environment) bool { return e.Report != nil && e.Report.seesNoRoute() })
	}
	if r.Summary.RoutesChecked+r.RouteCounts.Partly+len(r.Summary.SkippedKinds) > 0 {
		return false
	}
	areHidden := !r.isSearched && slices.ContainsFunc(r.Summary.Gaps, mayHideRoutes)
	return r.Summary.RoutesSkipped > 0 || areHidden
}

// mayHideRoutes includes a gap of unknown size, such as a root Application whose repoURL is not a remote of this clone.
func mayHideRoutes(g report.Gap) bool { return g.Routes > 0 || !g.Accepted }

// ExitCode returns that of the first failure that FailOn selects.
func (r *Report) ExitCode() int {
	for _, f := range r.failures() {
		if slices.Contains(r.FailOn, f.check) {
			return f.exitCode
		}
	}
	return cli.ExitOK
}

// verdict does not depend on FailOn, so that a comment shows a widening that does not fail the job.
func (r *Report) verdict() string {
	return map[int]string{cli.ExitOK: "Passed", cli.ExitErrors: "Failed", cli.ExitUsage: "Incomplete"}[cmp.Or(r.failures()...).exitCode]
}

// headline returns the first line, which has no text from the input.
func (r *Report) headline() string {
	var reasons []string
	for _, f := range r.failures() {
		reasons = append(reasons, f.text)
	}
	line := r.verdict()
	if len(reasons) > 0 && r.ExitCode() == cli.ExitOK {
		line += " (ignored by --fail-on)"
	}
	if len(reasons) > 0 {
		line += ": " + strings.Join(reasons, ", ")
	}
	counts := r.RouteCounts
	line += ". " + report.Count(counts.Compared, "route") + " compared"
	if counts.Partly > 0 {
		line += fmt.Sprintf(", %d partly compared", counts.Partly)
	}
	if counts.NotCompared > 0 {
		line += fmt.Sprintf(", %d not compared", counts.NotCompared)
	}
	if r.Tests != nil {
		line += ", " + report.Count(r.Tests.Passed, "test") + " passed"
	}
	if len(reasons)+counts.Compared+counts.Partly == 0 {
		line += ". " + r.whyNoneCompared()
	}
	if note := plan.RejectionNote(r.Settings); note != "" {
		line += ". " + note
	}
	return line + "."
}

// whyNoneCompared explains a pass without a compared route.
func (r *Report) whyNoneCompared() string {
	hasSkipped := slices.ContainsFunc(r.Environments, func(e Environment) bool { return e.Report == nil })
	hasReviewed := slices.ContainsFunc(r.Environments, func(e Environment) bool { return e.Report != nil })
	isUnchanged := hasSkipped && !hasReviewed
	switch {
	case isUnchanged && r.Existing.Gaps > 0:
		return "Nothing changed in the part of the input that was understood"
	case isUnchanged:
		return "Nothing changed in any environment"
	case r.RouteCounts.NotCompared+len(r.Summary.Gaps) > 0:
		return "No route was understood, so the edits were only searched for routing settings"
	case len(r.Routes) > 0:
		return "The change only removes routes"
	case hasSkipped:
		return "Nothing changed in an environment that has routes"
	}
	return "Nothing in the input was understood as a route"
}

// nextSteps has a step for each check that the author of a pull request can take. Only the workflow can pass a flag.
var nextSteps = map[string]string{
	"access": "If the wider access is intended, ask the platform team for an approval. Otherwise, undo its cause.",
	"rules":  "If the changed rules are intended, ask the platform team for an approval. Otherwise, undo those edits.",
	"errors": "Fix the errors above, and push again.",
	"tests":  "Fix the routes or their tests, and push again.",
	"gaps":   "Ask the platform team to read and approve the edits that are not compared.",
}

// nextStep returns the last paragraph, or "" for a report that passes. It has no text from the input.
func (r *Report) nextStep() string {
	failures := r.failures()
	if len(failures) == 0 {
		return ""
	}
	// An approval is for one commit, so the fixes come first.
	step := "Check that the changes above are intended. They do not block the merge."
	for _, check := range []string{"errors", "tests", "access", "rules", "gaps"} {
		hasFailed := slices.ContainsFunc(failures, func(f failure) bool { return f.check == check })
		if hasFailed && slices.Contains(r.FailOn, check) {
			step = nextSteps[check]
			break
		}
	}
	return "\nNext step: " + step + "\n"
}

const (
	discoverFlag = "--discover"
	// usualDefaults are those of a review that assumes only the chart's installation.
	usualDefaults = "--gateway-service-template=chancery " + discoverFlag
)

// isBlind reports whether the review can pass without a route. It must then show the reason.
func (r *Report) isBlind() bool {
	return r.isSearched && r.RouteCounts.Compared+r.RouteCounts.Partly+len(r.Gaps) == 0
}

func missingModule(name string) string {
	return "the Wasm module " + name + " is missing (unpack the whole archive outside the repository, or run make modules)"
}

// footer returns lines with the environments, the input that the change does not affect, and the defaults. Each can be missing.
func (r *Report) footer() (lines []string) {
	lines = r.environmentLines()
	if i := slices.IndexFunc(r.Summary.Gaps, mayHideRoutes); r.isBlind() && i >= 0 {
		g := r.Summary.Gaps[i]
		lines = append(lines, "Not checked: "+cmp.Or(g.Object, g.Position)+": "+g.Reason+"; "+g.Help)
	}
	var unchanged []string
	for i, count := range []int{r.Existing.Errors, r.Existing.Warnings, r.Existing.Gaps} {
		if count > 0 {
			unchanged = append(unchanged, report.Count(count, []string{"error", "warning", "gap"}[i]))
		}
	}
	if r.OtherClusters != "" {
		unchanged = append(unchanged, r.OtherClusters)
	}
	if len(unchanged) > 0 {
		lines = append(lines, "Also in the base: "+strings.Join(unchanged, ", ")+".")
	}
	defaults := strings.Join(r.Defaults, " ")
	for _, name := range r.Modules {
		defaults += "; the Wasm module " + name
	}
	for _, name := range r.MissingModules {
		defaults += "; " + missingModule(name)
	}
	// The flags let a reader repeat a problem with check or explain.
	hasProblem := len(r.failures())+len(r.Warnings)+len(lines) > 0
	isOfUse := hasProblem || defaults != usualDefaults
	if defaults != "" && isOfUse {
		lines = append(lines, "Defaults: "+strings.TrimPrefix(defaults, "; "))
	}
	return lines
}
