package review

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/checkout"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file reports the edits whose content is not in the working tree: submodules, sparse files and links out of the repository.

// addUnseenEdits must run after all input is read.
func (r *reviewer) addUnseenEdits(ctx context.Context, now *input.Revision) error {
	submodules, submodulesErr := r.repository.UnseenSubmodules(ctx, r.base)
	head, filesErr := r.repository.WorkingTree(ctx)
	excludes, patternErr := find.Excluder(r.sess.Input.Exclude)
	if err := cmp.Or(submodulesErr, filesErr, patternErr); err != nil {
		return cli.Failure("%w", err)
	}
	isExcluded := func(file string) bool {
		matches := func(root string) bool {
			return excludes != nil && excludes(root, r.repository.FromWorkingDirectory(file))
		}
		return slices.ContainsFunc(strings.Split(file, "/"), classify.IsNeverDeployed) || slices.ContainsFunc(r.Paths, matches)
	}
	sparseFiles := r.withoutHarmlessEdits(ctx, head, slices.DeleteFunc(head.UnseenFiles(r.base), isExcluded))
	add := func(g input.Gap, isEdited bool) {
		g.Accepted = now.Accepts(g)
		r.report.Summary.Gaps, r.report.Summary.Complete = append(r.report.Summary.Gaps, preview.SummaryOf(g)), false
		if isEdited {
			r.addGap(g)
		} else {
			r.report.Existing.Gaps++
		}
	}
	addEdit := func(code *snapshot.Code, path, message, command string) {
		add(input.Gap{Diagnostic: snapshot.Diagnostic{Code: code, Position: snapshot.Position{File: path},
			Message: message, Help: "run " + command + ", or pass --allow-unchecked " + path}}, true)
	}
	for _, path := range submodules {
		path = r.repository.FromWorkingDirectory(path)
		addEdit(codeSubmodule, path, "the submodule changes, but is not checked out", "git submodule update --init --recursive")
	}
	for _, file := range sparseFiles {
		path := r.repository.FromWorkingDirectory(file)
		addEdit(codeSparse, path, "the file changes, but is outside the sparse checkout", "git sparse-checkout disable")
	}
	counts := func(file string) bool { return r.mayBeInput(file) && !isExcluded(file) }
	if slices.ContainsFunc(slices.Collect(maps.Keys(r.base.Omitted)), counts) { // An unedited file can hold the guard of an edited route.
		add(input.Gap{Diagnostic: snapshot.Diagnostic{Code: codeSparse, Position: snapshot.Position{File: "."},
			Message: "the files outside the sparse checkout are not read", Help: codeSparse.Cure}}, false)
	}
	for _, g := range r.loader.LinkGaps(ctx) {
		link, _ := r.repository.Locate(g.Position.File) // The link itself is inside.
		add(g, r.isEditedLink(link))
	}
	return nil
}

// isEditedLink reports whether a path, from the root, leaves the repository on only one side, or has another target.
func (r *reviewer) isEditedLink(link string) bool {
	was, _ := os.Readlink(filepath.Join(r.base.Dir, link)) // Another type of file has no target.
	is, _ := os.Readlink(filepath.Join(r.repository.Root, link))
	return was != is || find.Escapes(r.base.Dir, link) != find.Escapes(r.repository.Root, link)
}

// rejectEditedLinks returns an error if the change makes a settings file, policy source or test lead out of the repository.
// A syntax error would quote the file there.
func (r *reviewer) rejectEditedLinks(paths ...string) error {
	root, isVisited := r.repository.Root, map[string]bool{}
	for paths = slices.Clone(paths); len(paths) > 0; paths = paths[1:] {
		path := paths[0]
		relative, inside := r.repository.Locate(path)
		switch {
		case !inside:
		case find.Escapes(root, relative):
			if r.isEditedLink(relative) && !checkout.IsIgnored(r.command.Context(), path) {
				return fmt.Errorf("%s is a symbolic link that leaves the repository; commit the file itself", path)
			}
		case !isVisited[find.RealPath(path)]:
			isVisited[find.RealPath(path)] = true
			entries, _ := os.ReadDir(path) // A file has none.
			for _, entry := range entries {
				if entry.Name() != ".git" { // A workflow can clone the policies.
					paths = append(paths, filepath.Join(path, entry.Name()))
				}
			}
		}
	}
	return nil
}
