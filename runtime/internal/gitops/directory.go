package gitops

import (
	"bytes"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gobwas/glob"

	"github.com/chancery-gateway/chancery/snapshot/files"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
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
		if doc.Err != nil && doc.Err.Code == manifest.DuplicateKey { // only an error in an object that affects routing
			if parsed, err := lenient(*doc); err == nil && !affectsRouting(s.newObject(parsed).ref.GroupKind()) {
				doc.JSON, doc.Err = parsed.JSON, nil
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
	return slices.ContainsFunc(manifest.Documents("", data), func(doc manifest.Document) bool {
		h := headerOf(doc)
		isBroken := doc.Err != nil && doc.Err.Code != manifest.NotObject
		lacksOnlyKind := h.APIVersion != "" && h.Metadata.Name != ""
		return isBroken || h.Kind != "" || lacksOnlyKind
	})
}

// fluxIgnores are the YAML files that Flux leaves out of a source by default.
const fluxIgnores = ".github/\n.circleci/\n.travis.yml\n.gitlab-ci.yml\nappveyor.yml\n.drone.yml\ncloudbuild.yaml\n.goreleaser.yml\n.sops.yaml\n.flux.yaml"

// scanFluxPath returns the resources of the kustomization that Flux generates for a directory without one: the YAML files below it,
// and the directories that have their own. ignore is the field of that name in the source, whose directory is root.
func (s *step) scanFluxPath(root, ignore string) (resources []string, err error) {
	rules := ignoreRules{}.with(root, fluxIgnores)
	for _, dir := range dirsBetween(root, s.dir) {
		rules = rules.with(dir, s.sourceIgnore(dir))
	}
	fromSource := ignoreRules{}.with(root, ignore)
	err = s.walkDir(s.dir, func(path string, entry fs.DirEntry) error {
		isSkipped := slices.Concat(rules, fromSource).ignores(path, entry.IsDir()) || s.isExcluded(path)
		extension := filepath.Ext(path)
		isJSONOfEntry := extension == ".json" && s.owner.ref.Name == "" // Flux itself reads only YAML
		isManifest := extension == ".yaml" || extension == ".yml" || isJSONOfEntry
		switch {
		case entry.IsDir() && isSkipped:
			return filepath.SkipDir
		case entry.IsDir() && files.KustomizationFile(path) != "":
			resources = append(resources, path)
			return filepath.SkipDir
		case entry.IsDir():
			rules = rules.with(path, s.sourceIgnore(path))
		case entry.Type()&fs.ModeSymlink != 0 && isDir(path):
			_, err := s.existing(path)
			s.report(err)
		case isManifest && !isSkipped:
			data, err := s.readFile(path)
			s.report(err)
			if hasManifests(data) {
				resources = append(resources, path)
			}
		}
		return nil
	})
	return resources, err
}

func (s *step) isExcluded(path string) bool {
	return s.exclude != nil && s.exclude(s.shown, s.shownPath(path))
}

func (s *step) sourceIgnore(dir string) string {
	text, _ := s.readFile(filepath.Join(dir, ".sourceignore")) // most directories have none
	return string(text)
}

// dirsBetween returns root, dir, and the directories between them, from the top.
func dirsBetween(root, dir string) (dirs []string) {
	for ; isWithin(root, dir) && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		dirs = append(dirs, dir)
	}
	slices.Reverse(dirs)
	return dirs
}

// ignoreRules are patterns in the format of .gitignore. The last match decides.
type ignoreRules []ignoreRule

type ignoreRule struct {
	dir               string
	pattern           *glob.Pattern
	negated, onlyDirs bool
}

// with returns the rules and those of a file in dir.
func (rules ignoreRules) with(dir, text string) ignoreRules {
	for line := range strings.Lines(text) {
		rule := ignoreRule{dir: dir}
		line, rule.negated = strings.CutPrefix(strings.TrimSpace(line), "!")
		line, rule.onlyDirs = strings.CutSuffix(line, "/")
		if line == "" || line[0] == '#' {
			continue
		}
		if !strings.Contains(line, "/") {
			line = "**/" + line
		}
		line = strings.ReplaceAll("/"+strings.TrimPrefix(line, "/"), "/**/", "{/,/**/}")
		if pattern, err := glob.Compile(line, '/'); err == nil {
			rule.pattern = pattern
			rules = append(rules, rule)
		}
	}
	return rules
}

// ignores applies the rules to a path. As in Flux, a pattern that matches a directory also matches everything below it.
func (rules ignoreRules) ignores(path string, isDir bool) bool {
	for _, rule := range slices.Backward(rules) {
		for _, part := range dirsBetween(rule.dir, path) {
			hasRightType := isDir || part != path || !rule.onlyDirs
			if part != rule.dir && hasRightType && rule.pattern.Match("/"+filepath.ToSlash(relative(rule.dir, part))) {
				return !rule.negated
			}
		}
	}
	return false
}
