// Package files is the source of snapshots that reads manifests from files, folders and the standard input: once, for
// commands that compile and end, or again and again as the files change.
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
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// Load reads the paths once: files, folders (all .yaml, .yml and .json files below), and "-" for stdin. What is wrong
// with the content of a file is in the snapshot's findings. The error is about the paths themselves: one that does not
// exist or cannot be read.
func Load(paths []string, stdin io.Reader) (*snapshot.Snapshot, error) {
	return new(Reader).Load(paths, stdin)
}

// Load is like the function Load, with the Reader's configuration.
func (r *Reader) Load(paths []string, stdin io.Reader) (*snapshot.Snapshot, error) {
	var roots []string
	var all []*content
	w := newWorld()
	for i, p := range paths {
		if slices.Contains(paths[:i], p) {
			continue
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
	w.notes = l.notes()
	for _, c := range slices.Concat(all, files) {
		if len(c.units)+len(c.dropped) == 0 && c.failed == nil && c.named && !c.foreign {
			w.notes = append(w.notes, nothing(c.name, "there is no document"))
		}
	}
	if r.Unrendered {
		w.notes = append(w.notes, omitUnrendered(files)...)
	}
	all = append(all, files...)
	for _, name := range slices.Sorted(maps.Keys(l.failed)) {
		all = append(all, &content{name: name, failed: unreadable(name, l.failed[name])})
	}
	for _, c := range all {
		w.files[c.name] = c
	}
	for _, root := range roots {
		if c := w.files[filepath.Clean(root)]; c != nil && c.failed != nil {
			return nil, fmt.Errorf("%s: %s", root, c.failed.Message)
		}
	}
	if s, ok := w.withoutDuplicates(all); ok {
		return s, nil
	}
	clear(w.files)
	w.fill(all)
	s, _ := w.snapshot()
	s.Forget()
	return s, nil
}

// withoutDuplicates returns the snapshot of the files if each object is defined once. That case needs no index of claims.
func (w *world) withoutDuplicates(all []*content) (*snapshot.Snapshot, bool) {
	var objects []*snapshot.Object
	for _, c := range all {
		objects = slices.Grow(objects, len(c.units))
		for p := range c.all() {
			objects = append(objects, p.object)
		}
	}
	s, distinct := snapshot.Empty().Derive(objects, nil, w.findings()), 0
	for kind := range s.AllKinds() {
		distinct += s.Len(kind)
	}
	return s, distinct == len(objects) && len(w.files) == len(all)
}

// generated returns the content of the standard input or of a rendered path, and nil for an ordinary path.
func (r *Reader) generated(path string, stdin io.Reader) (*content, error) {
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
	return &content{name: path, named: true, units: r.decode(docs, nil)}, nil
}

// readMany reads and parses files on all cores.
func (r *Reader) readMany(names []string, l *listing) []*content {
	out := make([]*content, len(names))
	parallel(len(names), 1, func(i int) { out[i] = r.file(names[i], l.named[names[i]], nil) })
	return out
}

// parallel calls do for 0 to n-1 on all cores, step of them at a time.
func parallel(n, step int, do func(i int)) {
	var next atomic.Int64
	var done sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), (n+step-1)/step) {
		done.Go(func() {
			for end := int(next.Add(int64(step))); end-step < n; end = int(next.Add(int64(step))) {
				for i := end - step; i < min(end, n); i++ {
					do(i)
				}
			}
		})
	}
	done.Wait()
}

// Resolve points each diagnostic that names an object and a field at the field's own line. It changes the list in place.
func Resolve(s *snapshot.Snapshot, ds []snapshot.Diagnostic) {
	for i := range ds {
		d := &ds[i]
		if d.Object.Name == "" || d.Path == "" {
			continue
		}
		if o := s.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name); o != nil && d.Position == o.Source.Position {
			manifest.Resolve(o.Source, d)
		}
	}
}

// List returns the sorted names of the files that Load reads for the paths.
func List(paths []string) []string { return slices.Sorted(maps.Keys(new(Reader).walk(paths).files)) }
