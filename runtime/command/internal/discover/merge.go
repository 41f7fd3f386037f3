package discover

import (
	"io"
	"net/url"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file joins the results of several environments.

// Findings has each finding once, with its environments.
type Findings[T any] struct {
	// Key is equal for two findings that are printed alike. The default compares their JSON.
	Key func(T) string
	All []T

	environments map[string][]string
}

func (f *Findings[T]) key(finding T) string {
	if f.Key == nil {
		return plain.Digest(finding)
	}
	return f.Key(finding)
}

// Add adds the findings of the Part with a name.
func (f *Findings[T]) Add(name string, findings ...T) {
	if name == "" {
		f.All = append(f.All, findings...)
		return
	}
	if f.environments == nil {
		f.environments = map[string][]string{}
	}
	for _, finding := range findings {
		key := f.key(finding)
		if f.environments[key] == nil {
			f.All = append(f.All, finding)
		}
		f.environments[key] = listset.Union(f.environments[key], name)
	}
}

// Environments returns those of a finding, or nil if the input has only one.
func (f *Findings[T]) Environments(finding T) []string {
	if f.environments == nil {
		return nil
	}
	return f.environments[f.key(finding)]
}

// Diagnostics are those of all environments.
type Diagnostics struct{ Findings[snapshot.Diagnostic] }

// NewDiagnostics returns an empty list.
func NewDiagnostics() *Diagnostics {
	line := func(d snapshot.Diagnostic) string { return report.Line(d, false) }
	return &Diagnostics{Findings[snapshot.Diagnostic]{Key: line}}
}

// Finding is a diagnostic in JSON.
type Finding struct {
	report.Finding
	Environments []string `json:"environments,omitempty"`
}

// JSON returns the diagnostics in that form.
func (ds *Diagnostics) JSON() []Finding {
	all := []Finding{}
	for i, f := range report.NewDocument(ds.All).Diagnostics {
		all = append(all, Finding{f, ds.Environments(ds.All[i])})
	}
	return all
}

// Write is report.Write with the environments. Only JSON has a field for them.
func (ds *Diagnostics) Write(w io.Writer, format string, o report.Options) error {
	if format == "json" {
		type document struct {
			Diagnostics []Finding        `json:"diagnostics"`
			Summary     *report.Coverage `json:"summary,omitempty"`
		}
		return reportformat.JSON(redact.Fields(w, document{ds.JSON(), o.Coverage}))
	}
	all := slices.Clone(ds.All)
	for i, d := range all {
		all[i].Message = reportformat.WithEnvironments(d.Message, ds.Environments(d))
	}
	return report.Write(w, format, all, o)
}

// AddCoverage adds the summary of an environment to that of the others.
func AddCoverage(sum, part *report.Coverage) {
	sum.Objects += part.Objects
	sum.RoutesChecked += part.RoutesChecked
	sum.RoutesSkipped += part.RoutesSkipped
	sum.ReleasesNotRendered += part.ReleasesNotRendered
	sum.Gaps, sum.Complete = listset.Union(sum.Gaps, part.Gaps...), sum.Complete && part.Complete
	sum.SkippedClasses = listset.Union(sum.SkippedClasses, part.SkippedClasses...)
	sum.SkippedIDs = listset.Union(sum.SkippedIDs, part.SkippedIDs...)
	sum.StandIns = listset.Union(sum.StandIns, part.StandIns...)
	for kind, count := range part.SkippedKinds {
		sum.SkippedKinds[kind] += count
	}
}

// TestRuns has the indexes of the route tests that any environment has run.
type TestRuns map[int]bool

// Select returns the tests whose host an environment serves on any side. The last one also gets those that none has served.
func (hasRun TestRuns) Select(tests []routetest.Test, isLast bool, sides ...*preview.Result) (selected []routetest.Test) {
	for i, t := range tests {
		address, err := url.Parse(t.Request.URL)
		namesHost := func(side *preview.Result) bool { return side.NamesHost(address.Host) }
		isLeft := isLast && !hasRun[i]
		if err != nil || isLeft || slices.ContainsFunc(sides, namesHost) {
			selected, hasRun[i] = append(selected, t), true
		}
	}
	return selected
}
