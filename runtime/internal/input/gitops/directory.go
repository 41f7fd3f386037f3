package gitops

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"github.com/fluxcd/pkg/sourceignore"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// readManifests parses a file of the repository or of a local copy.
func (s *step) readManifests(file string) ([]manifest.Document, error) {
	data, err := s.readFile(file)
	if err != nil {
		return nil, err
	}
	return s.located(manifest.Documents(file, data)), nil
}

// located gives documents the file names that the user knows. The author cannot edit another repository, so its documents point
// at the owner.
func (s *step) located(docs []manifest.Document) []manifest.Document {
	for i := range docs {
		doc := &docs[i]
		doc.Position.File = s.original(doc.Position.File)
		if doc.Err != nil && doc.Err.Code == manifest.DuplicateKey { // only an error in an object that affects routing
			if parsed, err := lenient(*doc); err == nil && !affectsRouting(s.newObject(parsed).ref.GroupKind()) {
				doc.JSON, doc.Err = parsed.JSON, nil
				s.warnNotApplied("remove one of the two keys", "%s has a duplicate key", doc.Position.File)
			}
		}
		if !isWithin(s.root, doc.Position.File) || !exists(doc.Position.File) {
			*doc = placed(*doc, s.owner.Position)
			continue
		}
		file := s.shownPath(doc.Position.File)
		doc.Position.File = file
		if doc.Err != nil {
			doc.Err.Position.File = file
		}
		for j := range doc.Warnings {
			doc.Warnings[j].Position.File = file
		}
	}
	return docs
}

// hasManifests reports whether a file can be meant to define objects, unlike a values file or a tool's settings.
func hasManifests(data []byte) bool {
	if !bytes.Contains(data, []byte("kind")) && !bytes.Contains(data, []byte("apiVersion")) {
		return bytes.IndexByte(data, 0) >= 0 // UTF-16
	}
	return slices.ContainsFunc(manifest.Documents("", document.WithoutSchemas(data)), func(doc manifest.Document) bool {
		h := document.HeaderOf(doc)
		isBroken := doc.Err != nil && doc.Err.Code != manifest.NotObject
		lacksOnlyKind := h.APIVersion != "" && h.Metadata.Name != ""
		return isBroken || h.Kind != "" || lacksOnlyKind
	})
}

// toolFiles are left out of an entry, whose source is not known.
var toolFiles = sourceignore.NewDefaultMatcher(nil, nil)

// scanFluxPath returns the resources of the kustomization that Flux generates for a directory without one: the YAML files below it,
// and the directories that have their own.
func (s *step) scanFluxPath() (resources []string, err error) {
	err = s.walkDir(s.dir, func(path string, entry fs.DirEntry) error {
		isToolFile := s.artifact == nil && toolFiles.Match(segmentsOf(relative(s.dir, path)), entry.IsDir())
		isSkipped := isToolFile || s.isExcluded(path)
		extension := filepath.Ext(path)
		isJSONOfEntry := extension == ".json" && s.owner.ref.Name == "" // Flux itself reads only YAML
		isManifest := extension == ".yaml" || extension == ".yml" || isJSONOfEntry
		switch {
		case entry.IsDir() && isSkipped:
			return filepath.SkipDir
		case entry.IsDir() && s.kustomizationIn(path) != "":
			resources = append(resources, path)
			return filepath.SkipDir
		case entry.IsDir():
			s.report(s.checkSubmodules(path))
		case isSkipped, !isManifest && !isDir(path):
		case isDir(path), s.artifact.dropsLink(path):
			if _, err := s.existing(path); errors.Is(err, errOutside) {
				s.report(err)
			}
		case !s.artifact.lacks(path):
			data, err := s.repository.readFile(path)
			s.report(err)
			if hasManifests(data) {
				resources = append(resources, path)
			} else if len(manifest.Documents(path, data)) > 0 {
				s.warnNotApplied("move the file, list it in .sourceignore, or add a kustomization.yaml", "%s is not a manifest", s.original(path))
			}
		}
		return nil
	})
	return resources, err
}

// kustomizationIn returns the kustomization file of a directory, or "" if it has none or the source leaves it out.
func (s *step) kustomizationIn(dir string) string {
	if file := files.KustomizationFile(dir); file != "" && !s.artifact.lacks(file) {
		return file
	}
	return ""
}

func (w *walk) isExcluded(path string) bool {
	return w.exclude != nil && w.exclude(w.shown, w.shownPath(w.original(path)))
}

// listing has the slash-separated paths below a directory. A directory precedes its subdirectories.
type listing struct{ dirs, files []string }

func (w *walk) list(root string) (listing, error) {
	return cached(&w.listings, root, func() (all listing, err error) {
		root, err := w.existing(root)
		if err != nil {
			return all, err
		}
		err = w.walkDir(root, func(path string, entry fs.DirEntry) error {
			if name := filepath.ToSlash(relative(root, path)); entry.IsDir() {
				all.dirs = append(all.dirs, name)
			} else {
				all.files = append(all.files, name)
			}
			return nil
		})
		return all, err
	})
}

// cached returns the result of the first call of compute for a key.
func cached[T any](results *sync.Map, key string, compute func() (T, error)) (T, error) {
	result, _ := results.LoadOrStore(key, sync.OnceValues(compute))
	return result.(func() (T, error))()
}
