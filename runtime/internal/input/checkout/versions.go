package checkout

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
)

// This file maps the paths of a command to the trees of commits.

// Versioned returns a path relative to Root, and whether the working tree or one of the trees has it under version control. That is
// not so for a URL, or for a path that a workflow adds, such as an ignored directory or the clone of another repository.
func (r *Repository) Versioned(ctx context.Context, path string, trees ...*Tree) (string, bool) {
	relative, inside := r.Locate(path)
	if !inside || path == "" || strings.Contains(path, "://") {
		return "", false
	}
	hasPath := func(t *Tree) bool {
		return find.Exists(filepath.Join(t.Dir, relative)) || Containing(t.EmptySubmodules, relative) != ""
	}
	return relative, slices.ContainsFunc(trees, hasPath) || r.MayCommit(ctx, relative)
}

// Versions returns a tree's versions of the paths, without those that it lacks. A path that is not Versioned in it or in the other
// trees stays as it is, and is also listed in unversioned.
func (r *Repository) Versions(ctx context.Context, paths []string, tree *Tree, others ...*Tree) (versions, unversioned []string) {
	versions = []string{}
	trees := append([]*Tree{tree}, others...)
	for _, path := range paths {
		relative, isVersioned := r.Versioned(ctx, path, trees...)
		version := filepath.Join(tree.Dir, relative)
		switch {
		case !isVersioned:
			versions = append(versions, path)
			unversioned = append(unversioned, path)
		case find.Exists(version):
			versions = append(versions, version)
		}
	}
	return versions, unversioned
}

// ExtendPatterns makes a pattern such as apps/drafts also match the tree's copy of that directory.
func (r *Repository) ExtendPatterns(tree *Tree, patterns []string) []string {
	extended := slices.Clone(patterns)
	for _, pattern := range patterns {
		extended = append(extended, filepath.Join(tree.Dir, r.Prefix, pattern))
	}
	return extended
}
