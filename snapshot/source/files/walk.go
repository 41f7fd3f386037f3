package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
)

// stdinName is the file name of standard input in positions.
const stdinName = "<stdin>"

// fileStamp is the metadata that shows whether a file may have changed.
type fileStamp struct {
	size  int64
	mod   time.Time
	inode uint64
}

// listing is the result of a walk.
type listing struct {
	// files are the manifests, by the name used in positions.
	files map[string]fileStamp
	// failed are the paths that exist but cannot be opened, and the missing roots.
	failed map[string]error
	// dirs are the directories to watch: those walked, and those that contain symlink targets.
	dirs map[string]bool
	// empty are the root directories without a manifest. emptied are those of them that replaced a directory with manifests.
	empty   []string
	emptied map[string]bool
	// roots identifies each root directory, so that a replacement can be detected.
	roots map[string]dirID
	// named are the roots that are files.
	named map[string]bool
	// excluded reports whether to ignore a path below the root that is being walked.
	excluded func(path string) bool
}

// errIrregular is the error for a special file with a manifest's name. Reading it could block forever.
var errIrregular = errors.New("it is a pipe, socket or device, not a file")

// walk lists each root that is a file, and recursively all .yaml, .yml and .json files in the other roots. Names that start with a
// dot are skipped. That includes the internal directories of a ConfigMap mount (..data, ..2024_...), whose files are reached
// through the symlinks next to them.
func (r *Reader) walk(roots []string) *listing {
	l := &listing{
		files:   map[string]fileStamp{},
		failed:  map[string]error{},
		dirs:    map[string]bool{},
		emptied: map[string]bool{},
		roots:   map[string]dirID{},
		named:   map[string]bool{},
	}
	for _, root := range roots {
		root = filepath.Clean(root)
		info, err := os.Stat(root)
		l.excluded = func(path string) bool { return r.Exclude != nil && r.Exclude(root, path) }
		switch {
		case err != nil:
			l.failed[root] = err
			l.dirs[filepath.Dir(root)] = true // to notice when the root appears
		case info.IsDir():
			l.roots[root] = identify(info)
			before := len(l.files) + len(l.failed)
			l.dir(root, nil)
			if len(l.files)+len(l.failed) == before {
				l.empty = append(l.empty, root)
			}
		case !l.excluded(root):
			l.named[root] = true
			l.dirs[filepath.Dir(root)] = true // a watch of the file itself would end when an editor replaces it
			l.file(root, info, realDirOf(root))
		}
	}
	return l
}

// has reports whether the listing names the file.
func (l *listing) has(name string) bool {
	_, exists := l.files[name]
	return exists || l.failed[name] != nil
}

// rootError returns the error of the first root that cannot be opened.
func (l *listing) rootError(roots []string) error {
	for _, root := range roots {
		if err := l.failed[filepath.Clean(root)]; err != nil {
			return err
		}
	}
	return nil
}

// dir lists a directory recursively. ancestors are the resolved paths of its parents, which detect symlink cycles.
func (l *listing) dir(name string, ancestors []string) {
	resolved, err := filepath.EvalSymlinks(name)
	if err != nil {
		l.failed[name] = err
		return
	}
	if slices.Contains(ancestors, resolved) {
		return
	}
	entries, err := os.ReadDir(name)
	if err != nil {
		l.failed[name] = err
		return
	}
	l.dirs[name] = true
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") {
			continue
		}
		path := filepath.Join(name, e.Name())
		if l.excluded(path) {
			continue
		}
		info, err := e.Info()
		if err == nil && info.Mode()&fs.ModeSymlink != 0 {
			info, err = os.Stat(path)
		}
		switch {
		case err != nil:
			// A file that was deleted after ReadDir is not an error, but a dangling symlink is.
			wasDeleted := errors.Is(err, fs.ErrNotExist) && e.Type()&fs.ModeSymlink == 0
			if hasManifestExtension(path) && !wasDeleted {
				l.failed[path] = err
			}
		case info.IsDir():
			l.dir(path, append(slices.Clip(ancestors), resolved))
		case !hasManifestExtension(path):
		case e.Type().IsRegular() && info.Mode().IsRegular(): // It is not a symlink, so it need not be resolved.
			l.file(path, info, resolved)
		case info.Mode().IsRegular():
			l.file(path, info, realDirOf(path))
		default:
			l.failed[path] = errIrregular
		}
	}
}

// file lists a file. If its path has a symlink, realDir, the directory of the target, is watched too.
func (l *listing) file(path string, info fs.FileInfo, realDir string) {
	l.files[path] = fileStamp{size: info.Size(), mod: info.ModTime(), inode: inode(info)}
	if realDir != filepath.Dir(path) {
		l.dirs[realDir] = true
	}
}

// realDirOf returns the directory of a file after its symlinks are resolved, or as it is written if that fails.
func realDirOf(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return filepath.Dir(resolved)
	}
	return filepath.Dir(path)
}

func hasManifestExtension(path string) bool {
	switch strings.ToLower(filepath.Ext(path)) {
	case ".yaml", ".yml", ".json":
		return true
	}
	return false
}

// unreadable returns the error for a file that cannot be opened or read.
func unreadable(name string, err error) *snapshot.Diagnostic {
	var path *fs.PathError
	if errors.As(err, &path) {
		err = path.Err // the position already has the name
	}
	help := "check that it exists and that its permissions allow reading"
	if errors.Is(err, errIrregular) {
		help = "pass its path explicitly, or remove it from the directory"
	}
	return &snapshot.Diagnostic{
		Severity: snapshot.Error,
		Code:     codeUnreadable,
		Position: snapshot.Position{File: name},
		Message:  fmt.Sprintf("the file cannot be read: %v", err),
		Help:     help,
	}
}

// diagnostics reports the roots that have no manifest.
func (l *listing) diagnostics() []snapshot.Diagnostic {
	var out []snapshot.Diagnostic
	for _, root := range l.empty {
		d := noManifests(root, "the directory holds no .yaml, .yml or .json file")
		if l.emptied[root] {
			d.Severity, d.Code = snapshot.Error, codeEmptied
			d.Message = "the directory was replaced by an empty one; its previous contents stay active"
			d.Help = "restore the manifests; to remove all objects, add an empty none.yaml"
		}
		out = append(out, d)
	}
	return out
}

func noManifests(name, message string) snapshot.Diagnostic {
	return snapshot.Diagnostic{
		Severity: snapshot.Warning,
		Code:     codeNoManifests,
		Position: snapshot.Position{File: name},
		Message:  message,
		Help:     "check the path",
	}
}
