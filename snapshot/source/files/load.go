// Package files produces snapshots from manifests in files, directories and standard input. Load reads them once, and a Source
// follows their changes.
package files

import (
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Load reads the paths once: files, directories (all .yaml, .yml and .json files below them), and "-" for stdin. Invalid content
// is reported in the snapshot's diagnostics. An error means that one of the paths does not exist or cannot be read.
func Load(paths []string, stdin io.Reader) (*snapshot.Snapshot, error) {
	return new(Reader).Load(paths, stdin)
}

// Load is like the function Load, with the Reader's configuration.
func (r *Reader) Load(paths []string, stdin io.Reader) (*snapshot.Snapshot, error) {
	var roots []string
	var all []*fileContent
	set := newFileSet()
	for i, p := range paths {
		if slices.Contains(paths[:i], p) {
			continue // a repeated path
		}
		c, err := r.generated(p, stdin)
		switch {
		case err != nil:
			return nil, err
		case c == nil:
			roots = append(roots, p)
		default:
			all = append(all, c)
		}
	}
	l := r.walk(roots)
	if err := l.rootError(roots); err != nil {
		return nil, err
	}
	names := slices.Sorted(maps.Keys(l.files))
	files := r.readMany(names, l)
	set.pathDiagnostics = l.diagnostics()
	for _, c := range slices.Concat(all, files) {
		if c.named && c.isEmpty() {
			set.pathDiagnostics = append(set.pathDiagnostics, noManifests(c.name, "there is no document"))
		}
	}
	if r.Unrendered {
		set.pathDiagnostics = append(set.pathDiagnostics, omitUnrendered(files)...)
	}
	all = append(all, files...)
	for _, name := range slices.Sorted(maps.Keys(l.failed)) {
		all = append(all, &fileContent{name: name, failed: unreadable(name, l.failed[name])})
	}
	for _, c := range all {
		set.files[c.name] = c
	}
	// A file that the user named must be readable. One that was found in a directory only gets a diagnostic.
	for _, root := range roots {
		if c := set.files[filepath.Clean(root)]; c != nil && c.failed != nil {
			return nil, fmt.Errorf("%s: %s", root, c.failed.Message)
		}
	}
	if s, ok := set.withoutDuplicates(all); ok {
		return s, nil
	}
	clear(set.files)
	set.fill(all)
	s, _ := set.snapshot()
	s.Forget()
	return s, nil
}

// withoutDuplicates returns the snapshot of the files if each object is defined once. That case needs no index of candidates.
func (f *fileSet) withoutDuplicates(all []*fileContent) (*snapshot.Snapshot, bool) {
	var objects []*snapshot.Object
	for _, c := range all {
		objects = slices.Grow(objects, len(c.documents))
		for p := range c.all() {
			objects = append(objects, p.object)
		}
	}
	s := snapshot.Empty().Derive(objects, nil, f.diagnostics())
	distinct := 0
	for kind := range s.AllKinds() {
		distinct += s.Len(kind)
	}
	return s, distinct == len(objects) && len(f.files) == len(all)
}

// generated returns the content of the standard input or of a rendered path, and nil for an ordinary path.
func (r *Reader) generated(path string, stdin io.Reader) (*fileContent, error) {
	if path == "-" {
		c := r.read(stdinName, true, stdin, nil)
		if c.failed != nil {
			return nil, fmt.Errorf("%s: %s", stdinName, c.failed.Message)
		}
		return c, nil
	}
	if r.Render == nil {
		return nil, nil
	}
	docs, ok, err := r.Render(path)
	if !ok || err != nil {
		return nil, err
	}
	return &fileContent{name: path, named: true, documents: r.decode(docs, nil)}, nil
}

// readMany reads and parses files on all cores.
func (r *Reader) readMany(names []string, l *listing) []*fileContent {
	out := make([]*fileContent, len(names))
	parallel(len(names), 1, func(i int) { out[i] = r.file(names[i], l.named[names[i]], nil) })
	return out
}

// parallel calls do for 0 to n-1 on all cores. Each worker takes step indexes at a time.
func parallel(n, step int, do func(i int)) {
	var next atomic.Int64
	var done sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), (n+step-1)/step) {
		done.Go(func() {
			for {
				end := int(next.Add(int64(step)))
				start := end - step
				if start >= n {
					return
				}
				for i := start; i < min(end, n); i++ {
					do(i)
				}
			}
		})
	}
	done.Wait()
}

// List returns the sorted names of the files that Load reads for the paths.
func List(paths []string) []string { return slices.Sorted(maps.Keys(new(Reader).walk(paths).files)) }
