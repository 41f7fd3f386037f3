package files

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// fileSet holds the content of all files, and decides between several definitions of the same object. It has no lock of its own.
type fileSet struct {
	files      map[string]*fileContent
	candidates map[snapshot.Ref][]candidate
	// duplicates are the objects with more than one candidate.
	duplicates map[snapshot.Ref]bool
	// dirty are the objects whose candidates changed since the last snapshot. It may contain repetitions.
	dirty []snapshot.Ref
	last  *snapshot.Snapshot
	// pathDiagnostics are about paths, as opposed to the content of files.
	pathDiagnostics []snapshot.Diagnostic
}

// candidate is one definition of an object.
type candidate struct {
	locatedObject
	file string
	// document and part are the indexes of the document in the file, and of the object in the document.
	document, part int
	retained       bool
}

func newFileSet() *fileSet {
	return &fileSet{
		files:      map[string]*fileContent{},
		candidates: map[snapshot.Ref][]candidate{},
		duplicates: map[snapshot.Ref]bool{},
		last:       snapshot.Empty(),
	}
}

// compare orders candidates by precedence: current before retained, then by CompareAuthority, file and position.
func (c candidate) compare(o candidate) int {
	if c.retained != o.retained {
		if o.retained {
			return -1
		}
		return 1
	}
	return cmp.Or(
		c.object.CompareAuthority(o.object),
		strings.Compare(c.file, o.file),
		cmp.Compare(c.document, o.document),
		cmp.Compare(c.part, o.part),
	)
}

// fill adds many files to an empty set.
func (f *fileSet) fill(all []*fileContent) {
	n := 0
	for _, c := range all {
		n += len(c.documents)
	}
	f.candidates = make(map[snapshot.Ref][]candidate, n)
	f.dirty = make([]snapshot.Ref, 0, n)
	for _, c := range all {
		f.set(c.name, c)
	}
}

// set replaces a file's content; nil removes the file. It touches only the objects of changed documents, so that a small edit of
// a large file is cheap.
func (f *fileSet) set(name string, c *fileContent) {
	old := f.files[name]
	gone := replacedObjects(old, c)
	reindex := map[snapshot.Ref]bool{}
	for r := range gone {
		// This also removes candidates of unchanged documents that define the same object. They are added again below.
		f.candidates[r] = slices.DeleteFunc(f.candidates[r], func(c candidate) bool { return c.file == name })
		reindex[r] = true
	}

	delete(f.files, name)
	if c != nil {
		f.files[name] = c
		for i := range c.documents {
			unchanged := old.hasDocumentAt(i, &c.documents[i])
			for part, p := range c.documents[i].objects {
				if !unchanged || gone[p.object.Ref] {
					f.addCandidate(candidate{locatedObject: p, file: name, document: i, part: part}, reindex)
				}
			}
		}
		for part, p := range c.retained {
			f.addCandidate(candidate{locatedObject: p, file: name, document: len(c.documents), part: part, retained: true}, reindex)
		}
	}

	for r := range reindex {
		f.dirty = append(f.dirty, r)
		delete(f.duplicates, r)
		switch candidates := f.candidates[r]; {
		case len(candidates) == 0:
			delete(f.candidates, r)
		case len(candidates) > 1:
			slices.SortFunc(candidates, candidate.compare)
			f.duplicates[r] = true
		}
	}
}

// replacedObjects returns the objects of a file's old content whose definitions the new content does not reuse. Either content
// may be nil.
func replacedObjects(old, current *fileContent) map[snapshot.Ref]bool {
	if old == nil {
		return nil
	}
	refs := map[snapshot.Ref]bool{}
	for i := range old.documents {
		if current.hasDocumentAt(i, &old.documents[i]) {
			continue
		}
		for _, p := range old.documents[i].objects {
			refs[p.object.Ref] = true
		}
	}
	for _, p := range old.retained {
		refs[p.object.Ref] = true
	}
	return refs
}

// addCandidate adds a definition. If the object has several, it is added to reindex so that they are sorted.
func (f *fileSet) addCandidate(c candidate, reindex map[snapshot.Ref]bool) {
	r := c.object.Ref
	candidates := append(f.candidates[r], c)
	f.candidates[r] = candidates
	if len(candidates) > 1 {
		reindex[r] = true
	} else {
		f.dirty = append(f.dirty, r)
	}
}

// snapshot derives the snapshot of the current state. changed is false if it equals the previous one.
func (f *fileSet) snapshot() (s *snapshot.Snapshot, changed bool) {
	put := make([]*snapshot.Object, 0, len(f.dirty))
	var remove []snapshot.Ref
	for _, r := range f.dirty {
		candidates := f.candidates[r]
		previous := f.last.Get(r.GroupKind(), r.Namespace, r.Name)
		if len(candidates) == 0 {
			if previous != nil {
				remove = append(remove, r)
			}
			continue
		}
		if winner := candidates[0].object; previous == nil || !previous.SameVersion(winner) {
			put = append(put, winner)
		}
	}
	f.dirty = nil
	next, changed := f.last.Advance(put, remove, f.diagnostics())
	f.last = next
	return next, changed
}

// diagnostics returns the diagnostics of all files, sorted.
func (f *fileSet) diagnostics() []snapshot.Diagnostic {
	out := append(skipped(f.files), f.pathDiagnostics...)
	for _, c := range f.files {
		out = c.diagnostics(out)
	}
	for _, r := range slices.SortedFunc(maps.Keys(f.duplicates), snapshot.Ref.Compare) {
		candidates := f.candidates[r]
		isCustom := !api.Known(r.GroupKind())
		for _, c := range candidates[1:] {
			isCopy := c.object.Hash == candidates[0].object.Hash
			severity, code := snapshot.Error, Duplicate
			switch {
			case c.retained, isCustom && isCopy:
				continue
			case isCustom:
				severity, code = snapshot.Warning, codeDuplicateCustom
			case r.GroupKind() == snapshot.KindNamespace && isCopy:
				severity = snapshot.Warning // it is common to repeat the Namespace in each file
			}
			message := "is already defined at " + candidates[0].source.Position.String() + ", which takes precedence"
			d := c.object.About(severity, code, "", message, "remove or rename one of the two")
			d.Position = c.source.Position
			out = append(out, d)
		}
	}
	return snapshot.SortDiagnostics(out)
}

// source returns the current position of an object.
func (f *fileSet) source(r snapshot.Ref) (snapshot.Source, bool) {
	if candidates := f.candidates[r]; len(candidates) > 0 {
		return candidates[0].source, true
	}
	return snapshot.Source{}, false
}
