package review

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/internal/input/checkout"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file maps paths between the working tree, the trees of the base branch, and the report.

func (r *reviewer) checkOut(ctx context.Context) (err error) {
	defer r.sess.Progress.Begin("checking out " + r.Base)()
	if r.repository, err = checkout.Open(ctx); err != nil {
		return cli.Usage("%w", err)
	}
	for i, path := range r.Paths {
		relative, inside := r.repository.Locate(path)
		if !inside || path == "-" {
			return cli.Usage("%s is not in the repository %s; run review in the repository of the change, and pass other manifests with --with", path, r.repository.Root)
		}
		r.Paths[i] = r.repository.FromWorkingDirectory(relative)
	}
	tip, mergeBase, err := r.repository.Resolve(ctx, r.Base)
	if err == nil {
		r.base, err = r.repository.ExportSparse(ctx, mergeBase, filepath.Join(r.temp, "base"))
		r.tip = r.base
	}
	if err == nil && tip != mergeBase {
		r.tip, err = r.repository.ExportSparse(ctx, tip, filepath.Join(r.temp, "tip"))
	}
	if err != nil {
		return cli.Usage("--base %s: %w", r.Base, err)
	}
	r.report.MergeBase = mergeBase
	return nil
}

// completeTip exports the whole tip if it may lack a rule of a path, because the rules apply even outside a sparse checkout.
// A partial clone then fetches every file, so the other reviews avoid this.
func (r *reviewer) completeTip(ctx context.Context, path string) (err error) {
	relative, inside := r.repository.Locate(path)
	if !inside || path == "" || strings.Contains(path, "://") || !r.tip.MayLack(relative) {
		return nil
	}
	dir := filepath.Join(r.temp, "tip")
	if err = os.RemoveAll(dir); err == nil {
		r.tip, err = r.repository.Export(ctx, r.tip.Commit, dir)
	}
	return err
}

// inRepository returns a path relative to the repository's root, and whether a change can edit it.
func (r *reviewer) inRepository(ctx context.Context, path string) (string, bool) {
	return r.repository.Versioned(ctx, path, r.base, r.tip)
}

// versionsIn returns a tree's versions of the paths, without those that it lacks. Paths outside the repository stay as they are.
func (r *reviewer) versionsIn(ctx context.Context, tree *checkout.Tree, paths ...string) []string {
	versions, _ := r.repository.Versions(ctx, paths, tree, r.base, r.tip)
	return versions
}

// prepareInput makes the input flags apply to both sides.
func (r *reviewer) prepareInput(ctx context.Context) {
	in := &r.sess.Input
	in.IsReview = true
	in.OldWith = r.versionsIn(ctx, r.base, in.With...)
	in.Exclude = r.repository.ExtendPatterns(r.base, in.Exclude)
	in.AllowUnchecked = r.repository.ExtendPatterns(r.base, in.AllowUnchecked)
}

// replaceTrees replaces the temporary directories in the paths that a text quotes.
func (r *reviewer) replaceTrees(text, with string) string {
	text = r.staging.Original(text)
	for _, dir := range []string{r.base.Dir, r.tip.Dir, r.temp} {
		text = strings.ReplaceAll(text, dir+string(filepath.Separator), with)
		text = strings.ReplaceAll(text, dir, with+".")
	}
	return text
}

// shownPath returns the path of a file from the root of its tree.
func (r *reviewer) shownPath(file string) string {
	if file == "" || file == discover.RenderedName || strings.Contains(file, "://") || strings.HasPrefix(file, r.temp) {
		return r.replaceTrees(file, "")
	}
	if relative, inside := r.repository.Locate(file); inside {
		return relative
	}
	return file
}

// relocateReport makes the paths of the report relative to the repository.
func (r *reviewer) relocateReport() {
	out := &r.report
	for _, list := range [][]snapshot.Diagnostic{out.Errors, out.Warnings, out.TestFailures, out.Gaps, out.AcceptedGaps, out.UncheckedPolicies} {
		for i := range list {
			d := &list[i]
			d.Position.File, d.Rule.File = r.shownPath(d.Position.File), r.shownPath(d.Rule.File)
			d.Message, d.Help = snapshot.RedactURLs(r.replaceTrees(d.Message, "")), r.replaceTrees(d.Help, "")
		}
	}
	for i, change := range out.Access.Changes {
		out.Access.Changes[i].Message = r.replaceTrees(change.Message, "")
	}
	for i, change := range out.Rules {
		out.Rules[i].Position.File = r.shownPath(change.Position.File)
	}
	for i, change := range out.Settings {
		out.Settings[i].Source.Position = r.shownPath(change.Source.Position)
	}
	for i := range out.Summary.Gaps {
		g := &out.Summary.Gaps[i]
		g.Position, g.Reason, g.Help = r.shownPath(g.Position), snapshot.RedactURLs(r.replaceTrees(g.Reason, "")), r.replaceTrees(g.Help, "")
	}
}
