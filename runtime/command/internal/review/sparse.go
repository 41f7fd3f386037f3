package review

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/checkout"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

// This file selects the edits outside a sparse checkout that are gaps. Its files start at the root of the repository.

// withoutHarmlessEdits removes the files whose content in git shows that their edits cannot affect a route. edited is sorted.
func (r *reviewer) withoutHarmlessEdits(ctx context.Context, head *checkout.Tree, edited []string) []string {
	if !r.mayLackInput(head) {
		edited = slices.DeleteFunc(edited, func(file string) bool { return !r.mayBeInput(file) })
	}
	if len(edited) == 0 {
		return nil
	}
	needsOldText := func(file string) bool {
		_, isEdited := slices.BinarySearch(edited, file)
		return isEdited && classify.NeedsText(file)
	}
	before, oldErr := r.repository.Read(ctx, r.base, needsOldText)
	after, newErr := r.repository.Read(ctx, head, classify.NeedsText)
	if cmp.Or(oldErr, newErr) != nil || r.Render != "" { // It is not known which files a command reads.
		return slices.DeleteFunc(edited, func(file string) bool { return !r.mayBeInput(file) })
	}
	readers := classify.NewReaders(after)
	named := slices.Concat(r.sess.Input.With, r.Values, r.Tests, r.sess.Input.PolicySources)
	named = append(named, r.modules, r.proposedModules, settings.NamedFile(r.command.Flags()))
	return slices.DeleteFunc(edited, func(file string) bool {
		if !r.mayBeInput(file) {
			return !readers.GeneratesFrom(file)
		}
		return !r.isInAny(named, file) && !readers.MayRoute(file, before[file], after[file])
	})
}

// mayLackInput reports whether the paths may read a file outside the sparse checkout, through a part that was not rendered.
func (r *reviewer) mayLackInput(head *checkout.Tree) bool {
	isInPaths := func(file string) bool { return r.isInAny(r.Paths, file) }
	hasGaps := func(e Environment) bool { return e.Report != nil && !e.Report.Summary.Complete }
	isIncomplete := !r.report.Summary.Complete || slices.ContainsFunc(r.environments, hasGaps)
	return isIncomplete || slices.ContainsFunc(slices.Collect(maps.Keys(head.Omitted)), isInPaths)
}

var configurationFile = regexp.MustCompile(`(?i)\.(ya?ml|json|jsonnet|libsonnet|tpl|gotmpl|tgz|env|rego|wasm)$`)

// mayBeInput reports whether a file lies in the paths, or has a type that an overlay, chart or setting there can refer to.
func (r *reviewer) mayBeInput(file string) bool {
	return configurationFile.MatchString(file) || r.isInAny(r.Paths, file)
}

// isInAny reports whether a file is, or lies below, one of the paths of the command line.
func (r *reviewer) isInAny(paths []string, file string) bool {
	return slices.ContainsFunc(paths, func(path string) bool {
		dir, inside := r.repository.Locate(path)
		hasFile := dir == "." || find.HasAnyPrefix(file, []string{dir})
		return path != "" && inside && hasFile
	})
}
