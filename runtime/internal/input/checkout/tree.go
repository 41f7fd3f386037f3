package checkout

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
)

// Tree is a directory with the files of a commit.
type Tree struct {
	Dir, Commit string
	// EmptySubmodules has the commits of the submodules that the working tree has not checked out, by their paths below Dir.
	EmptySubmodules map[string]string
	// Omitted has the mode and object ID of each file that a sparse checkout leaves out.
	Omitted map[string]string
}

// Export writes a commit and its submodules to a new directory. Unlike git archive, it includes files that have export-ignore.
func (r *Repository) Export(ctx context.Context, commit, dir string) (*Tree, error) {
	t := &Tree{Dir: dir, Commit: commit, EmptySubmodules: map[string]string{}}
	return t, r.export(ctx, t, ".", r.gitDir, commit)
}

// ExportSparse is Export without the files that the working tree's sparse checkout leaves out. Those would count as removed.
func (r *Repository) ExportSparse(ctx context.Context, commit, dir string) (*Tree, error) {
	t := &Tree{Dir: dir, Commit: commit, EmptySubmodules: map[string]string{}, Omitted: map[string]string{}}
	return t, r.export(ctx, t, ".", r.gitDir, commit)
}

// export writes the repository itself, or the submodule at a path.
func (r *Repository) export(ctx context.Context, t *Tree, path, gitDir, commit string) error {
	dir := filepath.Join(t.Dir, path)
	scratch := filepath.Join(dir, ".git") // --follow finds the root of a checkout by this name
	if err := os.MkdirAll(scratch, 0o700); err != nil {
		return err
	}
	// Git LFS would download files into the repository.
	env := []string{"GIT_DIR=" + gitDir, "GIT_WORK_TREE=" + dir, "GIT_INDEX_FILE=" + filepath.Join(scratch, "index"), "GIT_LFS_SKIP_SMUDGE=1"}
	// Writing an index runs the hook post-index-change, and a split index has its other half in the repository.
	args := []string{"-C", dir, "-c", "core.hooksPath=" + scratch, "-c", "core.splitIndex=false", "-c", "index.sparse=false",
		"read-tree", "--reset", "-u", "--no-recurse-submodules"}
	isSparse := t.Omitted != nil && path == "."
	if !isSparse {
		args = append(args, "--no-sparse-checkout")
	}
	_, err := git(ctx, env, append(args, commit)...)
	if err == nil && isSparse {
		t.Omitted, err = omittedFrom(ctx, env, dir)
	}
	if err != nil {
		return err
	}
	submodules, err := submodulesIn(ctx, env, dir)
	if err != nil {
		return err
	}
	for name, commit := range submodules {
		if err := r.exportSubmodule(ctx, t, filepath.Join(path, name), commit); err != nil {
			return err
		}
	}
	return nil
}

// exportSubmodule takes a commit from the working tree's clone of the submodule.
func (r *Repository) exportSubmodule(ctx context.Context, t *Tree, path, commit string) error {
	if !r.isCheckedOut(path) {
		t.EmptySubmodules[path] = commit
		return nil
	}
	gitDir := filepath.Join(r.Root, path, ".git")
	if err := r.export(ctx, t, path, gitDir, commit); err != nil {
		return fmt.Errorf("submodule %s: %w; run: git -C %[1]s fetch origin %[3]s", path, err, commit)
	}
	// --follow skips a nested clone, but not a submodule. It tells them apart by .git, so both sides need the same form.
	pointer, _ := os.ReadFile(gitDir) // a clone has a directory instead
	if len(pointer) == 0 {
		return nil
	}
	scratch := filepath.Join(t.Dir, path, ".git")
	if err := os.RemoveAll(scratch); err != nil {
		return err
	}
	return os.WriteFile(scratch, pointer, 0o600)
}

func (r *Repository) isCheckedOut(submodule string) bool {
	_, err := os.Stat(filepath.Join(r.Root, submodule, ".git"))
	return err == nil
}

// submodulesIn returns the commits of the submodules in the index of a directory, by path.
func submodulesIn(ctx context.Context, env []string, dir string) (map[string]string, error) {
	out, err := git(ctx, env, "-C", dir, "ls-files", "-z", "--stage")
	commits := map[string]string{}
	for line := range strings.SplitSeq(out, "\x00") { // MODE COMMIT STAGE, a tab, and the path
		if rest, isSubmodule := strings.CutPrefix(line, "160000 "); isSubmodule {
			commit, _, _ := strings.Cut(rest, " ")
			_, path, _ := strings.Cut(rest, "\t")
			commits[path] = commit
		}
	}
	return commits, err
}

// UnseenSubmodules returns the submodules that were added, updated or removed since a tree, and that are not checked out.
// They are empty on both sides, so no file shows the change.
func (r *Repository) UnseenSubmodules(ctx context.Context, since *Tree) ([]string, error) {
	current, err := submodulesIn(ctx, nil, r.Root)
	all := maps.Clone(current)
	maps.Copy(all, since.EmptySubmodules)
	maps.DeleteFunc(all, func(path, _ string) bool {
		return current[path] == since.EmptySubmodules[path] || r.isCheckedOut(path) || Containing(current, filepath.Dir(path)) != ""
	})
	return slices.Sorted(maps.Keys(all)), err
}

// omittedFrom returns Tree.Omitted for the index of a directory.
func omittedFrom(ctx context.Context, env []string, dir string) (map[string]string, error) {
	out, err := git(ctx, env, "-C", dir, "ls-files", "-z", "--stage", "-t")
	omitted := map[string]string{}
	for line := range strings.SplitSeq(out, "\x00") {
		version, path, _ := strings.Cut(line, "\t")
		// S marks skip-worktree, which users also set to hide their edits of a file that exists.
		if strings.HasPrefix(version, "S ") && !find.Exists(filepath.Join(dir, path)) {
			omitted[path] = version
		}
	}
	return omitted, err
}

// WorkingTree returns the working tree, without its EmptySubmodules.
func (r *Repository) WorkingTree(ctx context.Context) (*Tree, error) {
	omitted, err := omittedFrom(ctx, nil, r.Root)
	return &Tree{Dir: r.Root, Omitted: omitted}, err
}

// UnseenFiles returns the files outside the sparse checkout that were added, edited or removed since a tree of ExportSparse.
func (t *Tree) UnseenFiles(since *Tree) []string {
	isUnedited := func(path string) bool { return t.Omitted[path] == since.Omitted[path] }
	return slices.DeleteFunc(plain.SortedKeys(t.Omitted, since.Omitted), isUnedited)
}

// MayLack reports whether the sparse checkout may leave out a file of a relative path. A link can lead to such a file.
func (t *Tree) MayLack(path string) bool {
	if len(t.Omitted) == 0 {
		return false
	}
	start := filepath.Join(t.Dir, path)
	isUncertain := find.RealPath(start) != start
	err := filepath.WalkDir(start, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isUncertain = isUncertain || entry.Type() == fs.ModeSymlink
		return nil
	})
	isInPath := func(file string) bool { return path == "." || find.HasAnyPrefix(file, []string{path}) }
	return err != nil || isUncertain || slices.ContainsFunc(slices.Collect(maps.Keys(t.Omitted)), isInPath)
}

// Containing returns the submodule that is, or contains, a relative path. It returns "" if there is none.
func Containing(submodules map[string]string, path string) string {
	for ; path != "."; path = filepath.Dir(path) {
		if submodules[path] != "" {
			return path
		}
	}
	return ""
}
