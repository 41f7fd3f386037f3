package gitops

import (
	"bytes"
	"cmp"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// This file finds the input of the gaps that deploy unknown files of the repository.

// readFile reads a file from which the step renders objects.
func (s *step) readFile(path string) ([]byte, error) {
	data, err := s.repository.readFile(path)
	if err != nil {
		return nil, err
	}
	if s.artifact.lacks(path) {
		return nil, errIgnored(path)
	}
	s.markRead(path)
	return data, nil
}

func (s *step) markRead(file string) { s.read[s.original(absolute(file))] = true }

var repoURLField = regexp.MustCompile(`"repoURL":\s*"([^"]*)`)

// mayUseRepository is false for an Application or ApplicationSet that names only other repositories.
func (s *step) mayUseRepository() bool {
	knowsOwnURL := len(s.remotes)+len(s.ownURLs) > 0 || s.hasOwnCopy()
	if s.owner.ref.Group != find.KindApplication.Group || !knowsOwnURL {
		return true
	}
	return slices.ContainsFunc(repoURLField.FindAllStringSubmatch(string(s.owner.JSON), -1), func(field []string) bool {
		_, err := s.checkoutOf(field[1])
		return err == nil || strings.Contains(field[1], "{{") || s.variableIn(field[1]) != ""
	})
}

var deployableExtensions = []string{".yaml", ".yml", ".json", ".jsonnet", ".libsonnet"}

// unreadFiles returns the files below a directory that a tool could deploy, and that are not among the read ones.
// The names are relative to the root.
func (w *walk) unreadFiles(dir string, read map[string]bool) (names []string) {
	// A chart or kustomization can use files of any type, such as _helpers.tpl.
	isUnreadPackage := func(dir string) bool {
		index := cmp.Or(files.KustomizationFile(dir), filepath.Join(dir, "Chart.yaml"))
		return exists(index) && !read[absolute(index)]
	}
	inPackage := map[string]bool{dir: isUnreadPackage(dir)}
	_ = w.walkDir(dir, func(path string, entry fs.DirEntry) error { // an unreadable directory is not in git
		isInPackage := inPackage[filepath.Dir(path)]
		isLink := entry.Type()&fs.ModeSymlink != 0
		switch {
		case entry.IsDir() && strings.HasPrefix(entry.Name(), "."):
			return filepath.SkipDir
		case entry.IsDir():
			inPackage[path] = isInPackage || isUnreadPackage(path)
		case read[path], isLink && read[absolute(path)], w.isExcluded(path):
		case isInPackage, slices.Contains(deployableExtensions, filepath.Ext(path)):
			names = append(names, relative(w.root, path))
		}
		return nil
	})
	return names
}

// renderedFiles returns the files that the rendered steps have read.
func (p *pass) renderedFiles() map[string]bool {
	read := map[string]bool{}
	for _, s := range p.steps {
		if len(s.unlocated) == 0 {
			maps.Copy(read, s.read)
		}
	}
	return read
}

// touchUnlocatedGaps changes the input of those gaps if a file differs from the old side of a diff, and either side has not read it.
func (p *pass) touchUnlocatedGaps(old *pass) {
	if !slices.ContainsFunc(p.steps, func(s *step) bool { return len(s.unlocated) > 0 }) {
		return
	}
	unread := slices.Concat(p.unreadFiles(p.root, p.renderedFiles()), old.unreadFiles(old.root, old.renderedFiles()))
	hasUnreadChart := slices.ContainsFunc(unread, func(name string) bool { return filepath.Base(name) == "Chart.yaml" })
	var edits []fileEdit
	for _, name := range slices.Compact(slices.Sorted(slices.Values(unread))) {
		e := fileEdit{name: name}
		e.before, _ = old.readFile(filepath.Join(old.root, name)) // a missing file deploys as little as an empty one
		e.after, _ = p.readFile(filepath.Join(p.root, name))
		if !bytes.Equal(e.before, e.after) && !e.both(classify.HasOnlyWorkloads) {
			e.passes = p.Input.IsReview && p.passesReview(e, hasUnreadChart)
			edits = append(edits, e)
		}
	}
	for _, s := range p.steps {
		for _, i := range s.unlocated {
			if j := slices.IndexFunc(edits, s.isTouchedBy); j >= 0 {
				s.gaps[i].Digest = plain.Digest(s.gaps[i].Digest, edits[j].name)
				s.gaps[i].Detail = "it may deploy the edited file " + edits[j].name
				s.gaps[i].Message += "; " + s.gaps[i].Detail
			}
		}
	}
}

// fileEdit has the two versions of a file.
type fileEdit struct {
	name          string
	before, after []byte
	// passes is set if the edit touches only the gaps that name the file.
	passes bool
}

func (e fileEdit) both(holds func(text []byte) bool) bool { return holds(e.before) && holds(e.after) }

// keeps reports whether both versions have the same part of each document.
func (e fileEdit) keeps(part func(values any) plain.Object) bool {
	return slices.EqualFunc(manifest.Documents("", e.before), manifest.Documents("", e.after), func(a, b manifest.Document) bool {
		was, is := plain.Decode(a.JSON), plain.Decode(b.JSON)
		return was != nil && is != nil && plain.Digest(part(was)) == plain.Digest(part(is))
	})
}

// passesReview reports whether an edit cannot affect routing, or a review accounts for it elsewhere.
func (p *pass) passesReview(e fileEdit, hasUnreadChart bool) bool {
	file := filepath.Join(p.root, e.name)
	index := files.KustomizationFile(filepath.Dir(file))
	kustomization, _ := p.readFile(index) // most directories have none
	isSearched := slices.ContainsFunc(p.Searched, func(dir string) bool { return isWithin(dir, e.name) })
	switch {
	case file == index:
		return e.keeps(classify.WithoutWorkloadFields)
	case strings.HasPrefix(filepath.Base(file), "kustomization."), bytes.Contains(kustomization, []byte(filepath.Base(file))):
		return false
	case strings.Contains(e.name, "templates/"):
		return isSearched && e.both(func(text []byte) bool { return classify.IsWorkloadTemplate(string(text)) })
	case filepath.Ext(file) == ".md":
		return true
	case !classify.MayBeValues(file), !e.both(hasNoObjectOrPatch):
		return false
	case isSearched:
		return true
	}
	// A chart can use any key for a route.
	return !hasUnreadChart && classify.PassesPatterns(file, e.before, e.after)
}

func hasNoObjectOrPatch(text []byte) bool {
	return !slices.ContainsFunc(manifest.Documents("", text), func(doc manifest.Document) bool {
		values := plain.Decode(doc.JSON) // A JSON patch is a list.
		return values == nil || len(plain.Pick(values, "kind", "spec", "metadata", "sops")) > 0
	})
}

func (s *step) isTouchedBy(e fileEdit) bool {
	if !e.passes {
		return true
	}
	return s.names(e.name) && !e.keeps(classify.WithoutWorkloadValues)
}

// names reports whether a text of the owner, such as $values/envs/{{name}}.yaml, can be the end of a file's path.
func (s *step) names(file string) (found bool) {
	plain.Walk(plain.Decode(s.owner.JSON), "", func(_, key string, value any) bool {
		text, _ := value.(string)
		for pattern := range strings.FieldsSeq(find.UnknownText.ReplaceAllString(text, "*")) {
			if strings.HasPrefix(pattern, "$") {
				_, pattern, _ = strings.Cut(pattern, "/")
			}
			pattern = strings.ReplaceAll(strings.Trim(pattern, `./"'`), "**/", "*")
			if key == "valueFiles" || strings.HasPrefix(filepath.Ext(pattern), ".y") || filepath.Ext(pattern) == ".json" {
				found = found || plain.Matches("*/"+pattern, "/"+file)
			}
		}
		return !found
	})
	return found
}

var kindFluxInstance = snapshot.GroupKind{Group: "fluxcd.controlplane.io", Kind: "FluxInstance"}

// checkFluxInstances records the source of each FluxInstance, and adds a gap if the entries do not lead to its path.
func (p *pass) checkFluxInstances() {
	for _, o := range p.all {
		if o.ref.GroupKind() != kindFluxInstance {
			continue
		}
		spec, _ := specOf[struct {
			Sync map[string]any `json:"sync"`
		}](o) // an invalid instance deploys nothing
		if spec.Sync == nil {
			continue
		}
		s, path := p.newStep(o), find.FluxPath(scalarText(spec.Sync["path"]))
		if p.hasRead(filepath.Join(p.root, path)) {
			s.noteOrigin(scalarText(spec.Sync["url"]), scalarText(spec.Sync["ref"]))
		} else {
			gap := unlocated("pass that path as an entry", "it deploys the path %s, which was not read", path)
			s.report(inField("spec.sync.path", gap.withInput(spec.Sync)))
		}
		p.steps = append(p.steps, s)
	}
}

func (p *pass) hasRead(dir string) bool {
	dir, err := p.existing(dir)
	if err != nil {
		return false
	}
	read := p.renderedFiles()
	isRendered := slices.ContainsFunc(p.steps, func(s *step) bool { return s.dir == dir })
	return isRendered || read[files.KustomizationFile(dir)] || len(p.unreadFiles(dir, read)) == 0
}
