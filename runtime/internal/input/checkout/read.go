package checkout

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
)

// Read returns the links and the wanted files of a tree, including those that a sparse checkout leaves out.
// It fails if a partial clone lacks one of them, because a fetch can need credentials or never end.
func (r *Repository) Read(ctx context.Context, t *Tree, isWanted func(path string) bool) (classify.Files, error) {
	files, err := r.readOmitted(ctx, t, isWanted)
	if err != nil {
		return nil, err
	}
	return files, fs.WalkDir(os.DirFS(t.Dir), ".", func(path string, entry fs.DirEntry, err error) error {
		var f classify.File
		switch {
		case err != nil:
			return err
		case entry.IsDir() && classify.IsNeverDeployed(entry.Name()):
			return fs.SkipDir
		case entry.Type() == fs.ModeSymlink:
			f.Target, err = os.Readlink(filepath.Join(t.Dir, path))
		case entry.Type().IsRegular() && isWanted(path):
			f.Text, err = os.ReadFile(filepath.Join(t.Dir, path))
		default:
			return nil
		}
		files[path] = f
		return err
	})
}

func (r *Repository) readOmitted(ctx context.Context, t *Tree, isWanted func(path string) bool) (classify.Files, error) {
	isLink := func(path string) bool { return strings.HasPrefix(t.Omitted[path], "S 120000") }
	var paths []string
	var ids strings.Builder
	for path, version := range t.Omitted {
		if isLink(path) || isWanted(path) {
			paths = append(paths, path)
			fmt.Fprintln(&ids, strings.Fields(version)[2]) // S MODE ID STAGE
		}
	}
	noFetch := []string{"GIT_NO_LAZY_FETCH=1", "GIT_ALLOW_PROTOCOL="} // Older versions of git know only the second.
	out, err := gitWithInput(ctx, noFetch, strings.NewReader(ids.String()), "-C", r.Root, "cat-file", "--batch")
	if err != nil {
		return nil, err
	}
	files := classify.Files{}
	for _, path := range paths {
		header, rest, _ := strings.Cut(out, "\n")
		var id string
		var size int
		if _, err := fmt.Sscanf(header, "%s blob %d", &id, &size); err != nil || size > len(rest) {
			return nil, fmt.Errorf("this clone lacks the content of %s", path)
		}
		if isLink(path) {
			files[path] = classify.File{Target: rest[:size]}
		} else {
			files[path] = classify.File{Text: []byte(rest[:size])}
		}
		out = strings.TrimPrefix(rest[size:], "\n")
	}
	return files, nil
}
