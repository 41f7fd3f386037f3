package review

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/environment"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/runtime/settings"
	"github.com/chancery-gateway/chancery/snapshot/files"
)

// This file decides how the paths are read, and reviews each of their environments.

// findEnvironments returns nil if the paths are read as they are.
func (r *reviewer) findEnvironments(ctx context.Context) (layout *environment.Layout, err error) {
	if r.Render == "" && len(r.Values) == 0 && r.namesItsInput() {
		return nil, nil
	}
	for _, path := range slices.Concat(r.Paths, r.Values) {
		if !exists(path) {
			return nil, cli.Usage("%s: no such file or directory", path)
		}
	}
	follow := r.command.Flag("follow").Value
	configured := follow.String()
	if err := cmp.Or(follow.Set("true"), r.sess.PreparePreview(r.command)); err != nil {
		return nil, err
	}
	defer r.sess.Progress.Begin("finding the environments")()
	find := r.search
	if r.Render != "" {
		find = r.renderSides
	}
	err = r.sess.WithFollower([][]string{{r.base.Dir}, {"."}}, func(f *gitops.Follower) (err error) {
		r.follower = f
		layout, err = find(ctx)
		return err
	})
	if err != nil {
		return nil, cli.Usage("%w", err)
	}
	if layout.Environments == nil {
		return nil, follow.Set(configured)
	}
	return layout, nil
}

// namesItsInput reports whether the arguments select one cluster or overlay, or a way to read the paths.
func (r *reviewer) namesItsInput() bool {
	isSet := func(name string) bool {
		flag := r.command.Flag(name)
		return flag.Changed || settings.FileSource(flag) != ""
	}
	isOverlay := func(path string) bool { return files.KustomizationFile(path) != "" }
	// "follow: true" in the settings file does not make the whole repository one cluster.
	follow := r.command.Flag("follow")
	followsRoot := !follow.Changed && follow.Value.String() == "true" && r.shownPath(r.Paths[0]) == "."
	if isSet("follow") && !followsRoot {
		return true
	}
	// Without -k, a kustomization in --with can only be read as written.
	if slices.ContainsFunc([]string{"kustomize", "cluster", "destination"}, isSet) || slices.ContainsFunc(r.sess.Input.With, isOverlay) {
		return true
	}
	if r.command.Flags().NArg() == 0 {
		return false
	}
	paths := r.basePaths()
	if len(paths) == 0 {
		paths = r.Paths
	}
	return !slices.ContainsFunc(paths, func(path string) bool { return isDirectory(path) && !isOverlay(path) })
}

func (r *reviewer) search(ctx context.Context) (*environment.Layout, error) {
	reader, err := r.sess.Input.Reader()
	if err != nil {
		return nil, err
	}
	o := environment.Options{Follower: r.follower}
	for _, path := range r.Paths {
		o.Paths = append(o.Paths, r.shownPath(path))
	}
	for _, path := range r.Values {
		file, isVersioned := r.inRepository(ctx, path)
		if !isVersioned {
			file, _ = filepath.Abs(path) // git has found the working directory
		}
		o.Values = append(o.Values, file)
	}
	isPolicySource := map[string]bool{}
	for _, source := range r.sess.Input.PolicySources {
		isPolicySource[r.shownPath(source)] = true
	}
	o.Excludes = func(root, path string) bool {
		matches := reader.Exclude != nil && reader.Exclude(r.fromWorkingDirectory(root), r.fromWorkingDirectory(path))
		return matches || isPolicySource[path]
	}
	return environment.Find(ctx, o)
}

func (r *reviewer) reviewEnvironments(ctx context.Context, layout *environment.Layout) error {
	all := layout.Environments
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
		result := Environment{Name: e.Name, Paths: pathsOf(e)}
		if maySkip && e.IsUnchanged {
			r.report.Existing.Gaps += e.Gaps
			r.report.Summary.Complete = r.report.Summary.Complete && e.Gaps == 0
		} else {
			r.sess.Progress.Rename(fmt.Sprintf("reviewing %s (%d of %d)", printable(e.Name), i+1, len(all)))
			one, sides := r.forEnvironment(e)
			one.sess.In, one.hasSuccessor = bytes.NewReader(stdin), i < len(all)-1
			if err := one.review(ctx, sides); err != nil {
				return err
			}
			one.relocateReport()
			result.Report = &one.report
		}
		r.environments = append(r.environments, result)
	}
	return r.addUndeployedEdits(ctx, layout)
}

// forEnvironment returns a reviewer with its own session and settings, because the defaults depend on the input. It also returns the
// paths of the sides.
func (r *reviewer) forEnvironment(e environment.Environment) (*reviewer, [][]string) {
	one, env := *r, *r.sess.Env
	env.Settings, env.Progress = new(*env.Settings), nil // The progress line names the environment instead of each step.
	one.sess = session.New(&env)
	one.sess.Input = r.sess.Input
	one.report = Report{FailOn: r.FailOn, MergeBase: r.report.MergeBase, isSearched: r.report.isSearched}
	sides := [][]string{r.basePaths(), r.Paths}
	for side, sources := range e.Sources {
		if sources == nil {
			sides[side] = nil
		}
	}
	follower := r.follower.Fresh()
	one.sess.Input.IsPart = true
	one.sess.Input.Render = func(ctx context.Context, paths []string) (*input.Rendering, error) {
		return follower.RenderSources(ctx, r.sideOf(paths), e.Sources[r.sideOf(paths)])
	}
	one.explained = []string{"--follow"}
	for _, source := range e.Sources[environment.Head] {
		path := r.fromWorkingDirectory(source.Path)
		if source.IsChart || source.Output != nil { // explain reads their output from a pipe.
			path = "-"
		}
		one.explained = union(one.explained, []string{path})
	}
	return &one, sides
}

func (r *reviewer) sideOf(paths []string) int {
	if slices.Equal(paths, r.Paths) {
		return environment.Head
	}
	return environment.Base
}

func pathsOf(e environment.Environment) (paths []string) {
	for _, source := range slices.Concat(e.Sources[:]...) {
		paths = append(append(paths, source.Path), source.Values...)
	}
	return union(nil, paths)
}

// addUndeployedEdits adds the gaps for the edits that belong to no environment.
func (r *reviewer) addUndeployedEdits(ctx context.Context, layout *environment.Layout) error {
	o := r.sess.Input.Options
	o.With, o.OldWith = nil, nil
	o.Render = func(_ context.Context, paths []string) (*input.Rendering, error) {
		return &input.Rendering{Root: r.follower.Root(r.sideOf(paths)), Files: layout.Rendered}, nil
	}
	sides, err := input.Load(ctx, o, r.basePaths(), r.Paths)
	if err != nil {
		return cli.Usage("%w", err)
	}
	old, now := sides[environment.Base], sides[environment.Head]
	if r.Render == "" { // It is not known which files a command reads.
		for _, g := range input.UndeployedEdits(old, now) {
			g.Accepted = now.Accepts(g) || old.Accepts(g)
			r.addGap(g)
			r.report.Summary.Gaps, r.report.Summary.Complete = append(r.report.Summary.Gaps, preview.SummaryOf(g)), false
		}
	}
	return r.addUnseenSubmodules(ctx, now)
}

// testsFor returns the tests whose host an environment serves on either side. The last one also gets those that none has served.
func (r *reviewer) testsFor(tests []routetest.Test, old, now *preview.Result) (selected []routetest.Test) {
	for i, t := range tests {
		address, err := url.Parse(t.Request.URL)
		isLeft := !r.hasSuccessor && !r.hasRunTest[i]
		if err != nil || isLeft || old.NamesHost(address.Host) || now.NamesHost(address.Host) {
			selected, r.hasRunTest[i] = append(selected, t), true
		}
	}
	return selected
}
