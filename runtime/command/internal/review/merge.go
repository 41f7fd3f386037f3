package review

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file joins the reports of several environments.

// Environment is a part of a Report.
type Environment struct {
	Name string
	// Paths are its manifests, kustomizations, charts and values files.
	Paths []string
	// Report is nil if the environment was skipped, because it is unchanged.
	Report *Report
	// mayBeForeign is set for a values file that may belong to another chart. The text does not call it an environment.
	mayBeForeign bool
	// hasUnlistedGaps is set if the environment was skipped, and has gaps. The summary lacks those.
	hasUnlistedGaps bool
}

// addEnvironment adds the counts of an environment, and the findings that the report lacks.
func (r *Report) addEnvironment(e Environment) {
	r.Environments = append(r.Environments, e)
	part := e.Report
	if part == nil {
		return
	}
	r.Access.Widens = r.Access.Widens || part.Access.Widens
	r.Access.Changes, r.Access.NewRoutes = union(r.Access.Changes, part.Access.Changes), union(r.Access.NewRoutes, part.Access.NewRoutes)
	r.Errors, r.Warnings = union(r.Errors, part.Errors), union(r.Warnings, part.Warnings)
	r.Gaps, r.AcceptedGaps = union(r.Gaps, part.Gaps), union(r.AcceptedGaps, part.AcceptedGaps)
	r.Rules, r.Routes = union(r.Rules, part.Rules), union(r.Routes, part.Routes)
	r.Modules, r.MissingModules = union(r.Modules, part.Modules), union(r.MissingModules, part.MissingModules)
	r.Defaults, r.TestFailures = joinFlags(slices.Concat(r.Defaults, part.Defaults)), union(r.TestFailures, part.TestFailures)
	r.Settings = union(r.Settings, part.Settings)
	r.LostHosts = union(r.LostHosts, part.LostHosts)
	r.MissingParents = union(r.MissingParents, part.MissingParents)
	r.Unreadable = union(r.Unreadable, part.Unreadable)
	r.UncheckedPolicies = union(r.UncheckedPolicies, part.UncheckedPolicies)
	r.BrokenCharts = union(r.BrokenCharts, part.BrokenCharts)
	r.RouteCounts.Compared += part.RouteCounts.Compared
	r.RouteCounts.Partly += part.RouteCounts.Partly
	r.RouteCounts.NotCompared += part.RouteCounts.NotCompared
	r.Existing.Errors += part.Existing.Errors
	r.Existing.Warnings += part.Existing.Warnings
	r.Existing.Gaps += part.Existing.Gaps
	if part.Tests != nil {
		r.Tests = cmp.Or(r.Tests, &routetest.Summary{})
		r.Tests.Tests += part.Tests.Tests
		r.Tests.Passed += part.Tests.Passed
		r.Tests.Failed += part.Tests.Failed
		r.Tests.Undecided += part.Tests.Undecided
	}
	discover.AddCoverage(r.Summary, part.Summary)
}

// joinFlags returns each flag of the form --name=a,b once, with all of its values.
func joinFlags(flags []string) (joined []string) {
	values := map[string][]string{}
	for _, flag := range flags {
		name, list, _ := strings.Cut(flag, "=")
		values[name] = union(values[name], strings.Split(list, ","))
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		joined = append(joined, name+"="+strings.Join(values[name], ","))
	}
	return joined
}

// identity is the same for two findings that are printed alike.
func identity(finding any) string {
	switch finding := finding.(type) {
	case snapshot.Diagnostic:
		return report.Line(finding, false)
	case item:
		return finding.text
	}
	return plain.Digest(finding)
}

// union appends the items that a list lacks.
func union[T any](list, more []T) []T {
	isListed := map[string]bool{}
	for i, x := range slices.Concat(list, more) {
		id := identity(x)
		if !isListed[id] && i >= len(list) {
			list = append(list, x)
		}
		isListed[id] = true
	}
	return list
}

// located is a finding with the environments that have it. They are left out if the review has only one.
type located[T any] struct {
	finding      T
	environments []string
}

// locate returns the findings that pick selects in a report.
func locate[T any](r *Report, pick func(*Report) []T) []located[T] {
	names := map[string][]string{}
	for _, e := range r.Environments {
		if e.Report == nil || len(r.Environments) == 1 {
			continue
		}
		for _, finding := range union(nil, pick(e.Report)) {
			id := identity(finding)
			names[id] = append(names[id], e.Name)
		}
	}
	all := []located[T]{}
	for _, finding := range pick(r) {
		all = append(all, located[T]{finding, names[identity(finding)]})
	}
	return all
}

// MarshalJSON adds the key "environments" to the object of the finding.
func (l located[T]) MarshalJSON() ([]byte, error) {
	var text bytes.Buffer
	err := reportformat.JSON(&text, l.finding)
	if err != nil || l.environments == nil {
		return text.Bytes(), err
	}
	names, err := json.Marshal(l.environments)
	return fmt.Appendf(bytes.TrimSuffix(bytes.TrimSpace(text.Bytes()), []byte("}")), `,"environments":%s}`, names), err
}

func (e Environment) verdict() string {
	if e.Report == nil {
		return "unchanged"
	}
	return strings.ToLower(e.Report.verdict())
}

// environmentLines names the environments by their verdicts, the worst first.
func (r *Report) environmentLines() (lines []string) {
	if len(r.Environments) < 2 {
		return nil
	}
	names := map[string][]string{}
	for _, e := range r.Environments {
		names[e.verdict()] = append(names[e.verdict()], e.Name)
	}
	var otherLines []string
	for _, verdict := range []string{"failed", "incomplete", "passed", "unchanged"} {
		environments, files := r.splitForeign(names[verdict])
		if environments != nil {
			lines = append(lines, "Environments, "+verdict+": "+strings.Join(environments, ", "))
		}
		if files != nil {
			otherLines = append(otherLines, "Values files that may belong to another chart, "+verdict+": "+strings.Join(files, ", "))
		}
	}
	return append(lines, otherLines...)
}

// splitForeign separates the values files that may belong to another chart from the names of the environments.
func (r *Report) splitForeign(names []string) (environments, files []string) {
	for _, name := range names {
		if slices.ContainsFunc(r.Environments, func(e Environment) bool { return e.Name == name && e.mayBeForeign }) {
			files = append(files, name)
		} else {
			environments = append(environments, name)
		}
	}
	return environments, files
}

// scopeOf returns the note that ends an item of these environments, or "".
func (r *Report) scopeOf(names []string) string {
	environments, files := r.splitForeign(union(nil, names))
	var notes []string
	if environments != nil {
		notes = append(notes, "environments: "+strings.Join(environments, ", "))
	}
	if files != nil {
		notes = append(notes, "if "+strings.Join(files, " or ")+" is deployed with this chart")
	}
	return strings.Join(notes, ", and ")
}
