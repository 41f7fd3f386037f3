package environment

import (
	"bytes"
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// tree is one side of the change.
type tree struct {
	Options
	side int
	root string
	// base is the other side of the Head, and nil for the Base or with OnlyHead.
	base *tree
	// packages has the directories with a kustomization or chart.
	packages map[string]bool
	// charts has the directories of all charts except libraries.
	charts []string
	// nested has the files that count only if a kustomization or deployer uses them.
	nested []string
	// targets are only candidates until selectTargets has run.
	targets []*target
	// consumed has the files that count only through the target that includes or deploys them.
	consumed map[string]bool
	// hasIndirectFiles is set if a candidate was dropped for that reason.
	hasIndirectFiles bool
	hasHiddenFiles   bool
	hasModuleTests   bool
	// parsed caches read, and realPaths caches resolved.
	parsed    map[string]*file
	realPaths map[string]string
	// regularFiles has the result of resolved for the listed files that are not links. Those need no further system calls.
	regularFiles map[string]string
	// routesIn counts, for each directory, the definitions of a route in its plain files.
	routesIn map[string]map[snapshot.Ref]int
}

// file is a parsed file of a tree.
type file struct {
	text    []byte
	err     error
	docs    []manifest.Document
	objects []snapshot.Ref
}

func newTree(o Options, side int, base *tree) *tree {
	t := &tree{Options: o, side: side, root: o.Follower.Root(side), base: base,
		packages: map[string]bool{}, consumed: map[string]bool{}, parsed: map[string]*file{}, routesIn: map[string]map[snapshot.Ref]int{}}
	t.realPaths = map[string]string{}
	t.regularFiles = map[string]string{}
	for _, path := range o.Paths {
		if t.isDir(path) {
			t.scan(path, path, nil)
		} else if t.has(path) {
			t.addManifests(filepath.Dir(path), []string{path})
		}
	}
	return t
}

func (t *tree) isRegular(path string) bool { return t.regularFiles[path] != "" }

func (t *tree) has(path string) bool {
	if t.isRegular(path) {
		return true
	}
	_, err := os.Lstat(filepath.Join(t.root, path))
	return err == nil
}

func (t *tree) isDir(path string) bool {
	if t.isRegular(path) {
		return false
	}
	info, err := os.Stat(filepath.Join(t.root, path))
	return err == nil && info.IsDir()
}

// resolved returns a path without its links. The result is not local if the path is missing or leaves the repository.
func (t *tree) resolved(path string) string {
	if t.isRegular(path) {
		return t.regularFiles[path]
	}
	if known, isCached := t.realPaths[path]; isCached {
		return known
	}
	absolute, _ := filepath.EvalSymlinks(filepath.Join(t.root, path))
	t.realPaths[path], _ = filepath.Rel(t.root, absolute)
	return t.realPaths[path]
}

func (t *tree) read(path string) *file {
	if f := t.parsed[path]; f != nil {
		return f
	}
	f := &file{}
	if t.isRegular(path) {
		f.text, f.err = t.Follower.ReadResolved(t.side, t.resolved(path))
	} else {
		f.text, f.err = t.Follower.ReadFile(t.side, path)
	}
	if bytes.Contains(f.text, []byte("kind")) {
		f.docs = manifest.Documents(path, document.WithoutSchemas(f.text))
	}
	for _, doc := range f.docs {
		if h := document.HeaderOf(doc); h.Kind != "" && h.APIVersion != "" {
			f.objects = append(f.objects, h.Ref(t.Follower.Input.DefaultNamespace))
		}
	}
	t.parsed[path] = f
	return f
}

// scan adds the candidates in and below a directory. parents are the real paths above it, which detect a cycle of links.
func (t *tree) scan(start, dir string, parents []string) {
	resolved := t.resolved(dir)
	if !filepath.IsLocal(resolved) || slices.Contains(parents, resolved) {
		return
	}
	isNested := slices.ContainsFunc(parents, func(parent string) bool { return t.packages[parent] })
	switch index := t.kustomizationIn(dir); {
	case index != "":
		t.packages[resolved] = true
		t.addKustomization(index, isNested)
	case t.has(filepath.Join(dir, "Chart.yaml")):
		t.packages[resolved] = true
		if !t.isLibrary(dir) {
			t.charts = append(t.charts, dir)
		}
		if !isNested {
			t.addChart(dir)
		}
		return
	}
	var manifests []string
	entries, _ := os.ReadDir(filepath.Join(t.root, dir)) // An unreadable directory is not in git.
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if entry.Type().IsRegular() {
			t.regularFiles[path] = filepath.Join(resolved, entry.Name())
		}
		switch {
		case t.Excludes(start, path), t.belongsToTool(path), t.skipsLink(path):
		case t.isModuleTestData(path):
			t.hasModuleTests = true
		case t.isDir(path):
			t.scan(start, path, append(slices.Clip(parents), resolved))
		case isNested, t.packages[resolved]:
			t.nested = append(t.nested, path)
		case isHidden(start, path) && !deploymentDir.MatchString(path):
		case t.isManifest(path):
			t.hasHiddenFiles = t.hasHiddenFiles || isHidden(start, path)
			manifests = append(manifests, path)
		}
	}
	t.addManifests(dir, manifests)
}

// isModuleTestData lets the base decide, so that a new manifest.json cannot hide the edits of deployed files.
func (t *tree) isModuleTestData(path string) bool {
	if !find.IsModuleTestData(filepath.Join(t.root, path)) {
		return false
	}
	return t.base == nil || !t.base.has(path) || t.base.isModuleTestData(path)
}

func (t *tree) skipsLink(path string) bool {
	skips := t.Follower.Input.SkipsLink
	return skips != nil && !t.isRegular(path) && skips(filepath.Join(t.root, path))
}

// belongsToTool includes a hidden directory or a clone that only the working tree has.
func (t *tree) belongsToTool(path string) bool {
	name := filepath.Base(path)
	if classify.IsNeverDeployed(name) {
		return true
	}
	if t.base == nil || t.base.has(path) {
		return false
	}
	return strings.HasPrefix(name, ".") || t.isDir(filepath.Join(path, ".git"))
}

// deploymentDir matches the hidden directories in which applications keep their manifests. Others can hold disabled files.
var deploymentDir = regexp.MustCompile(`^\.(k8s|kube|deploy)\w*(/[^.][^/]*)+$`)

// isHidden reports whether the reader of plain manifests would skip a path.
func isHidden(start, path string) bool {
	relative, _ := filepath.Rel(start, path) // path lies below start
	return strings.Contains("/"+relative, "/.")
}

var manifestName = regexp.MustCompile(`(?i)\.(ya?ml|json)$`)

// isManifest includes a file that may route or guard but cannot be read, so that rendering reports it.
func (t *tree) isManifest(path string) bool {
	if !manifestName.MatchString(path) {
		return false
	}
	f := t.read(path)
	isBinary := bytes.IndexByte(f.text, 0) >= 0 // UTF-16 or git-crypt
	if f.err != nil || isBinary {
		return true
	}
	isBroken := func(doc manifest.Document) bool { return doc.Err != nil && doc.Err.Code != manifest.NotObject }
	if slices.ContainsFunc(f.docs, isBroken) {
		isTemplate := bytes.Contains(f.text, []byte("{{"))
		isDamaged := !isTemplate && bytes.Contains(f.text, []byte("apiVersion"))
		return isDamaged || classify.DeclaresRouting(f.text)
	}
	return len(f.objects) > 0
}

// addManifests adds the plain files of a directory as one candidate. A file with Applications is its own, because the entries of
// several clusters often share a directory.
func (t *tree) addManifests(dir string, paths []string) {
	rest := &target{location: filepath.Join(dir, ownFiles), isPlain: true}
	t.routesIn[dir] = map[snapshot.Ref]int{}
	for _, path := range paths {
		for _, o := range t.read(path).objects {
			if o.IsRoute() {
				t.routesIn[dir][o]++
			}
		}
	}
	for _, path := range paths {
		owner, objects := rest, t.read(path).objects
		hasApplication := slices.ContainsFunc(objects, isApplication)
		if hasApplication || t.repeatsRoute(path) {
			owner = &target{location: path, isPlain: true, isEntry: hasApplication}
			t.targets = append(t.targets, owner)
		}
		owner.sources = append(owner.sources, gitops.Source{Path: path})
		rest.isEntry = rest.isEntry || slices.ContainsFunc(objects, isEntry)
	}
	if len(rest.sources) > 0 {
		t.targets = append(t.targets, rest)
	}
}

// repeatsRoute reports whether a file is one of several such as staging.yml and production.yml. Read together, the guard in one
// would hide its removal from the other. The base decides, so that a new copy of a route is still a duplicate.
func (t *tree) repeatsRoute(path string) bool {
	base := cmp.Or(t.base, t)
	isRepeated := func(o snapshot.Ref) bool { return base.routesIn[filepath.Dir(path)][o] > 1 }
	return slices.ContainsFunc(slices.Concat(base.read(path).objects, t.read(path).objects), isRepeated)
}

var valuesName = regexp.MustCompile(`^values[-./](.+)\.ya?ml$`)

// isCommonValues reports whether a values file, such as values-common.yaml or env/base.yaml, precedes the others of its directory.
func isCommonValues(path string) bool {
	name := strings.TrimLeft(strings.TrimPrefix(nameOf(path), "values"), "-.")
	return slices.Contains([]string{"base", "common", "shared"}, name)
}

func (t *tree) isLibrary(dir string) bool {
	index, _ := helm.ParseValues(t.read(filepath.Join(dir, "Chart.yaml")).text) // rendering reports an invalid file
	return index["type"] == "library"
}

// addChart adds a candidate for each values file of a chart, or one with its defaults if it has none. --values replaces those files.
func (t *tree) addChart(dir string) {
	index := filepath.Join(dir, "Chart.yaml")
	if t.isLibrary(dir) {
		return
	}
	add := func(name string, values ...string) {
		source := gitops.Source{Path: dir, IsChart: true, Values: values}
		t.targets = append(t.targets, &target{location: filepath.Join(dir, name), index: index, sources: []gitops.Source{source}})
	}
	valuesDir, parent := dir, filepath.Dir(dir)
	// The values files of a directory's only chart are often next to it.
	if len(t.valuesIn(dir)) == 0 && len(t.glob(parent, "*/Chart.yaml")) == 1 {
		valuesDir = parent
	}
	names := t.valuesIn(valuesDir)
	if len(t.Values) > 0 || len(names) == 0 {
		isMissing := func(path string) bool { return !filepath.IsAbs(path) && !t.has(path) }
		add(ownFiles, slices.DeleteFunc(slices.Clone(t.Values), isMissing)...)
		return
	}
	var common []string
	if i := slices.IndexFunc(names, isCommonValues); i >= 0 && len(names) > 1 {
		common = []string{filepath.Join(valuesDir, names[i])}
		names = slices.Delete(names, i, i+1)
	}
	for _, name := range names {
		add(valuesName.FindStringSubmatch(name)[1], append(slices.Clip(common), filepath.Join(valuesDir, name))...)
	}
}

func (t *tree) valuesIn(dir string) []string {
	return slices.DeleteFunc(slices.Concat(t.glob(dir, "values*"), t.glob(dir, "values/*")), func(name string) bool {
		return !valuesName.MatchString(name) || name == "values.schema.yaml" || t.Excludes(dir, filepath.Join(dir, name))
	})
}

func (t *tree) glob(dir, pattern string) []string {
	names, _ := fs.Glob(os.DirFS(filepath.Join(t.root, dir)), pattern) // The patterns are valid.
	return names
}
