package input

import (
	"cmp"
	"io/fs"
	"path/filepath"
	"slices"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// nestedIn returns those of the paths that lie strictly below root, relative to it.
func nestedIn(root string, paths []string) (nested []string) {
	for _, path := range paths {
		if relative, inside := find.Below(root, path); inside && relative != "." {
			nested = append(nested, relative)
		}
	}
	return nested
}

// policySourcesOf returns the policy sources of one revision. If head/guardrails is a source, so is base/guardrails.
func (o Options) policySourcesOf(revisions [][]string, revision int) []string {
	sources := slices.Clone(o.PolicySources)
	for _, other := range slices.Concat(slices.Concat(revisions[:revision], revisions[revision+1:])...) {
		for _, relative := range nestedIn(other, o.PolicySources) {
			for _, root := range revisions[revision] {
				sources = append(sources, filepath.Join(root, relative))
			}
		}
	}
	return sources
}

// excludeNested makes a reader skip the policy sources and baselines that lie below the roots. It returns a note for each skipped file
// of a policy source that could be meant as a manifest.
func (o Options) excludeNested(r *files.Reader, roots []string) (notes []snapshot.Diagnostic) {
	skipped, byPattern := map[string][]string{}, r.Exclude
	if byPattern == nil {
		byPattern = func(string, string) bool { return false }
	}
	for _, root := range roots {
		root = filepath.Clean(root)
		skipped[root] = nestedIn(root, o.Baseline)
		for _, source := range nestedIn(root, o.PolicySources) {
			inBaseline := find.HasAnyPrefix(source, skipped[root])
			skipped[root] = append(skipped[root], source)
			for _, file := range files.List([]string{filepath.Join(root, source)}) {
				if !inBaseline && !byPattern(root, file) {
					notes = append(notes, ignoredManifests(file)...)
				}
			}
		}
	}
	r.Exclude = func(root, path string) bool {
		relative, _ := filepath.Rel(root, path) // path is root or lies below it
		return byPattern(root, path) || find.HasAnyPrefix(relative, skipped[root])
	}
	return notes
}

// ignoredManifests returns a note if a file of a policy source has objects that affect routing, such as test fixtures.
func ignoredManifests(file string) []snapshot.Diagnostic {
	var content []byte
	for _, doc := range find.DocumentsWith(file, "kind") {
		kind := document.HeaderOf(doc).GroupKind()
		if _, isPolicy := policy.Intended(kind); api.Known(kind) && !isPolicy {
			content = append(content, doc.JSON...)
		}
	}
	if content == nil {
		return nil
	}
	note := gap.LeftOut(file, snapshot.Info, "the file is part of a policy source, so its other objects are not checked", content)
	note.Help = "if they are deployed, move them out of the policy source"
	return []snapshot.Diagnostic{note}
}

// FirstRegoFile returns a Rego file in the paths, or "".
func (r *Revision) FirstRegoFile() (file string) {
	for _, root := range r.Paths {
		root = filepath.Clean(root)
		_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error { // The reader reports an unreadable path.
			if err != nil {
				return nil
			}
			isExcluded := r.excludes != nil && r.excludes(root, path)
			isSkipped := isExcluded || classify.IsNeverDeployed(entry.Name())
			switch {
			case isSkipped && entry.IsDir():
				return fs.SkipDir
			case !isSkipped && filepath.Ext(path) == ".rego":
				file = cmp.Or(file, path)
				return fs.SkipAll
			}
			return nil
		})
	}
	return file
}
