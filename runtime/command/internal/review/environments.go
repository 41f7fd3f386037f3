package review

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/environment"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/report"
)

// This file reviews each environment of the paths.

func (r *reviewer) reviewEnvironments(ctx context.Context, layout *environment.Layout) error {
	all := slices.Clone(layout.Environments)
	var releases []classify.Releases
	for _, e := range layout.Undeployed {
		// The report leaves out the gaps of unedited defaults, so their output must not account for an edit.
		if e.Values.IsEdited || !e.Values.IsDefaults {
			releases = append(releases, e.Releases)
		}
		if !e.IsUnchanged {
			all = append(all, e)
		}
	}
	// Only an evaluation shows which environments a test is for.
	maySkip := len(all) > 1 && len(r.report.Rules)+len(r.Tests)+len(r.changedFiles(ctx, r.sess.Input.With...)) == 0
	var stdin []byte
	if slices.Contains(r.sess.Input.With, "-") {
		stdin, _ = io.ReadAll(r.sess.In) // Empty input is a gap.
	}
	r.report.Summary = &report.Coverage{Complete: true, Gaps: []report.Gap{}, SkippedClasses: []report.SkippedClass{}, SkippedKinds: map[string]int{}}
	r.report.Access.Changes, r.report.isSearched = []access.Change{}, r.Render == ""
	defer r.sess.Progress.Begin("reviewing")() // A step for each environment would be too short to appear.
	for i, e := range all {
		result := Environment{Name: e.Name, Paths: pathsOf(e), mayBeForeign: e.Values != nil && e.Values.MayBeForeign}
		if maySkip && e.IsUnchanged {
			result.hasUnlistedGaps = e.Gaps > 0
			r.report.Existing.Gaps += e.Gaps
			r.report.Summary.Complete = r.report.Summary.Complete && e.Gaps == 0
		} else {
			r.sess.Progress.Rename(fmt.Sprintf("reviewing %s (%d of %d)", cli.Printable(e.Name), i+1, len(all)))
			r.hasSuccessor = i < len(layout.Environments)-1
			one, err := r.reviewEnvironment(ctx, e, stdin)
			if err != nil {
				return err
			}
			one.relocateReport()
			result.Report, e.Releases = &one.report, one.releases
		}
		if e.Values == nil {
			releases = append(releases, e.Releases)
		}
		r.environments = append(r.environments, result)
	}
	return r.addUndeployedEdits(ctx, layout, releases)
}

// reviewEnvironment returns a reviewer that has the report of one environment.
func (r *reviewer) reviewEnvironment(ctx context.Context, e environment.Environment, stdin []byte) (*reviewer, error) {
	defer r.sess.ShareResults()() // Otherwise, the memory would grow with each environment.
	one, sides := r.forEnvironment(e)
	one.sess.In = bytes.NewReader(stdin)
	if err := one.review(ctx, sides); err != nil || e.Values == nil {
		return one, err
	}
	// The denials of an undeployed file are not reported, so they must not close a route and hide its widening.
	if one.hasDenials {
		one, sides = r.forEnvironment(e)
		one.sess.In, one.trustedPolicies, one.sess.Settings.Policies = bytes.NewReader(stdin), nil, ""
		if err := one.review(ctx, sides); err != nil {
			return nil, err
		}
	}
	one.keepEdits(e.Values)
	return one, nil
}

// forEnvironment returns a reviewer with its own session, and the paths of the sides.
func (r *reviewer) forEnvironment(e environment.Environment) (*reviewer, [][]string) {
	one := *r
	one.isUndeployed = e.Values != nil
	one.sess = r.loader.SessionFor(e)
	one.report = Report{FailOn: r.FailOn, MergeBase: r.report.MergeBase, isSearched: r.report.isSearched}
	sides := [][]string{r.loader.BasePaths(), r.Paths}
	for side, sources := range e.Sources {
		if sources == nil {
			sides[side] = nil
		}
	}
	one.explained = []string{"--follow"}
	if e.Destination != "" {
		one.explained = append(one.explained, "--destination="+e.Destination)
	}
	var paths []string
	for _, source := range e.Sources[environment.Head] {
		path := r.repository.FromWorkingDirectory(source.Path)
		if source.IsChart || source.Output != nil { // explain reads their output from a pipe.
			path = "-"
		}
		paths = append(paths, path)
	}
	one.explained = union(one.explained, paths)
	return &one, sides
}

func pathsOf(e environment.Environment) (paths []string) {
	for _, source := range slices.Concat(e.Sources[:]...) {
		paths = append(append(paths, source.Path), source.Values...)
	}
	return union(nil, paths)
}

// addUndeployedEdits adds the gaps for the edits that belong to no environment.
func (r *reviewer) addUndeployedEdits(ctx context.Context, layout *environment.Layout, releases []classify.Releases) error {
	o := r.sess.Input.Options
	o.With, o.OldWith = nil, nil
	o.Render = func(_ context.Context, paths []string) (*input.Rendering, error) {
		return &input.Rendering{Root: r.loader.RootOf(paths), Files: layout.Rendered}, nil
	}
	sides, err := input.Load(ctx, o, r.loader.BasePaths(), r.Paths)
	if err != nil {
		return cli.Usage("%w", err)
	}
	old, now := sides[environment.Base], sides[environment.Head]
	if r.Render == "" { // It is not known which files a command reads.
		for _, g := range input.UndeployedEdits(old, now, layout.UsedValues, releases) {
			if r.widensIn(g.Position.File) {
				continue
			}
			g.Accepted = now.Accepts(g) || old.Accepts(g)
			r.addGap(g)
			r.report.Summary.Gaps, r.report.Summary.Complete = append(r.report.Summary.Gaps, preview.SummaryOf(g)), false
		}
	}
	return r.addUnseenEdits(ctx, now)
}

// widensIn reports whether a widening that fails the review already names a template.
func (r *reviewer) widensIn(file string) bool {
	isInFile := func(it item) bool { return it.position.File == r.shownPath(file) }
	hasWidening := func(e Environment) bool {
		return e.Report != nil && slices.ContainsFunc(e.Report.widenings(), isInFile)
	}
	return strings.Contains(file, "templates/") && slices.Contains(r.FailOn, "access") && slices.ContainsFunc(r.environments, hasWidening)
}
