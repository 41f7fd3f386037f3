package classify

import (
	"bytes"
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators/products"
)

// This file finds the edits of the files from which no object was read, such as Helm values and templates.

var (
	deployableFile = regexp.MustCompile(`(?i)\.ya?ml(\.\w+)?$|\.(gotmpl|tpl|tmpl|j2)$|values.*\.json$`)
	helmfileName   = regexp.MustCompile(`helmfile[^/]*$|helmfile\.d/[^/]*$|\.gotmpl$`)
	helmfileKey    = regexp.MustCompile(`(?ms)^releases:.*\bchart:`)
	// otherToolKey matches route tests, OpenAPI documents and the configuration of Alertmanager, whose keys resemble those of values.
	otherToolKey = regexp.MustCompile(`(?m)^(tests:\s*(#.*\s*)*[-\[]|(openapi|swagger): *["']?\d|receivers:)`)
	// exposingKey matches the keys of values that publish or guard a workload, in addition to routingKey.
	exposingKey = regexp.MustCompile(`(?i)^(gateways?|virtualServices?|externalIPs|loadBalancer(Class|IP)|(security|authorization)Polic(y|ies))$|` +
		`^(ingress|grpc|tcp|tls|udp)routes?|^\w+ingress(es)?$|source[-_]?ranges?$|(allow|white)(ed)?[-_]?(list|ips|cidrs|sources)`)
	// controllerValue matches the paths with which a chart publishes a port, or configures ingress-nginx, Traefik or Chancery.
	controllerValue = regexp.MustCompile(`(^|\.)(controller\.(config|extraArgs|service)|service\.(ex|in)ternal|additionalArguments|` +
		`expose|hostPort|hostNetwork|middlewares|trustedIPs|ingressClientSettings|defaults\.rateLimitServer)(\.|$)`)
	kindLine  = regexp.MustCompile(`(?m)^(?:\{[^{\n]*)?kind: *["']?(\w+)`)
	groupLine = regexp.MustCompile(`(?m)^apiVersion: *["']?([\w.-]+)/`)
	keyLine   = regexp.MustCompile(`^[ -]*["']?([\w./-]+)["']?:(\s|$)`)
)

// Tree is one side's version of the files.
type Tree struct {
	Paths []string
	// IsFollowed is set if the files were read with --follow. Root is then the directory of the repository.
	IsFollowed bool
	Root       string
	// Rendered has the real paths of the files that were rendered.
	Rendered map[string]bool
	Excludes func(root, path string) bool
	Gaps     []gap.Gap
	// UsedValues has, by the real path of a values file that no environment deploys, the values that its chart uses.
	UsedValues map[string]helm.References
	// Texts need not be read again.
	Texts find.Texts
}

// EditedFiles returns the gaps for the edits of files that can configure a route, but that nothing has rendered.
func EditedFiles(old, now *Tree) []gap.Gap { return editedFiles(old, now, fileGaps) }

// UndeployedEdits is EditedFiles for trees in which Rendered has the files of all environments. No other manifest was read.
func UndeployedEdits(old, now *Tree) []gap.Gap {
	return editedFiles(old, now, func(was, is sourceFile) []gap.Gap {
		path, both := cmp.Or(is.path, was.path), slices.Concat(was.text, []byte("\n"), is.text)
		isManifest := kindLine.Match(both) || filepath.Ext(path) == ".json"
		switch {
		case is.isCovered && isManifest: // Its objects are compared as new ones.
			return nil
		case isManifest && DeclaresRouting(both):
			return lineGaps(was, is, "the file has a route or guard, but no environment renders it")
		}
		return fileGaps(was, is)
	})
}

// IsNeverDeployed reports whether a file or directory of that name belongs to a tool such as git.
func IsNeverDeployed(name string) bool {
	isToolDir := name == ".git" || name == ".github" || name == "node_modules"
	return isToolDir || strings.HasPrefix(name, ".gitlab") || strings.HasSuffix(name, ".md.gotmpl")
}

// editedFiles calls gapsOf for each edited file that a side has not accounted for.
func editedFiles(old, now *Tree, gapsOf func(was, is sourceFile) []gap.Gap) (gaps []gap.Gap) {
	before, after := old.deployableFiles(), now.deployableFiles()
	for _, name := range plain.SortedKeys(before, after) {
		was, is := before[name], after[name]
		if was.isAccountedFor() && is.isAccountedFor() {
			continue
		}
		// A hidden directory that only a working tree has is a tool's cache.
		if is.hiddenDir != "" && !old.hasDirectory(is.hiddenDir) {
			continue
		}
		was.read()
		is.read()
		if !bytes.Equal(was.text, is.text) {
			gaps = append(gaps, gapsOf(was, is)...)
		}
	}
	return gaps
}

// sourceFile is one side's version of a file. It is the zero value if that side lacks the file.
type sourceFile struct {
	path string
	// hiddenDir is the directory whose leading dot hides the file from the reader, relative to the revision's path.
	hiddenDir string
	// isCovered is set if the file was rendered, or belongs to a gap or to a Wasm module's tests.
	isCovered bool
	text      []byte
	// used is the entry of Tree.UsedValues.
	used helm.References
}

func (f sourceFile) isAccountedFor() bool { return f.path == "" || f.isCovered }

func (f *sourceFile) read() {
	if f.text != nil {
		return
	}
	if info, err := os.Stat(f.path); err == nil && info.Mode().IsRegular() && info.Size() <= manifest.MaxFile {
		f.text, _ = os.ReadFile(f.path) // The reader reports an unreadable file.
	}
}

func (r *Tree) hasDirectory(relative string) bool {
	return slices.ContainsFunc(r.Paths, func(root string) bool { return find.IsDirectory(filepath.Join(root, relative)) })
}

// deployableFiles returns the files of the paths, by a name that is the same in all revisions.
func (r *Tree) deployableFiles() map[string]sourceFile {
	var covered []string // directories
	for _, g := range r.Gaps {
		if filepath.Base(g.Position.File) == "Chart.yaml" {
			covered = append(covered, find.RealPath(filepath.Dir(g.Position.File)))
		}
	}
	found := map[string]sourceFile{}
	repository := []string{find.RealPath(r.Root)}
	for _, root := range r.Paths {
		root = filepath.Clean(root)
		realRoot := find.RealPath(root)
		start := root
		if find.IsDirectory(root) {
			start += string(filepath.Separator) // The root can be a link.
		}
		_ = filepath.WalkDir(start, func(path string, entry fs.DirEntry, err error) error { // The reader reports an unreadable path.
			if err != nil {
				return nil
			}
			isSkipped := IsNeverDeployed(entry.Name()) || r.Excludes(root, path)
			if entry.IsDir() && isSkipped && path != start {
				return fs.SkipDir
			}
			if entry.IsDir() && path != start && find.IsModuleTestData(path) {
				covered = append(covered, find.RealPath(path))
			}
			if entry.IsDir() || isSkipped || !deployableFile.MatchString(path) {
				return nil
			}
			name, _ := filepath.Rel(root, path) // path is root or lies below it
			// The walk enters no link, so only the file itself can be one.
			resolved := filepath.Join(realRoot, name)
			if !entry.Type().IsRegular() {
				resolved = find.RealPath(path)
			}
			if r.IsFollowed && !find.HasAnyPrefix(resolved, repository) { // --follow reads no link out of the repository.
				return nil
			}
			f := sourceFile{path: path, hiddenDir: hiddenDirOf(name), isCovered: r.Rendered[resolved] || find.HasAnyPrefix(resolved, covered)}
			f.used = r.UsedValues[resolved]
			f.text = r.Texts[resolved]
			for found[name].path != "" { // Another path has a file of the same name.
				name += "+"
			}
			found[name] = f
			return nil
		})
	}
	return found
}

func hiddenDirOf(file string) (hidden string) {
	for dir := filepath.Dir(file); dir != "."; dir = filepath.Dir(dir) {
		if strings.HasPrefix(filepath.Base(dir), ".") {
			hidden = dir
		}
	}
	return hidden
}

// fileGaps returns the gaps for the two versions of an edited file.
func fileGaps(was, is sourceFile) []gap.Gap {
	path, both := cmp.Or(is.path, was.path), slices.Concat(was.text, []byte("\n"), is.text)
	oldValues, oldParses := was.values()
	newValues, newParses := is.values()
	isYAML, used := oldParses && newParses, slices.Concat(was.used, is.used)
	switch {
	case files.KustomizationFile(filepath.Dir(path)) == path, otherToolKey.Match(both):
		return nil
	case helmfileName.MatchString(path), helmfileKey.Match(both):
		return lineGaps(was, is, "nothing renders this helmfile or template")
	case kindLine.Match(both) && bytes.Contains(both, []byte("apiVersion:")) && len(oldValues)+len(newValues) == 0:
		isListed := was.hiddenDir+is.hiddenDir == "" && slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(path))
		// The reader has a gap for an invalid manifest of a kind that it knows.
		isReadable := isYAML || routingKind.Match(both)
		isRead := isListed && isReadable
		if isRead || !DeclaresRouting(both) {
			return nil
		}
		return lineGaps(was, is, "the file has a route or guard, but is a template or in a hidden directory")
	case !isYAML && len(used) > 0:
		return lineGaps(was, is, "the file has values of a chart, but is not valid YAML")
	case !isYAML:
		if !slices.ContainsFunc(significantLines(both), func(l sourceLine) bool { return l.isRouting() }) {
			return nil
		}
		return lineGaps(was, is, "the file has routing keys, but is not valid YAML")
	}
	var edits []Edit
	for i := range max(len(oldValues), len(newValues)) {
		edits = append(edits, routingEdits(itemAt(oldValues, i), itemAt(newValues, i))...)
	}
	edits = slices.DeleteFunc(edits, func(e Edit) bool { return used.Overlap(e.Keys...) })
	return oneGap(was.asObject(), is.asObject(), edits, "nothing renders these values")
}

// oneGap is EditGaps with at most one gap, which has the position of the first edit.
func oneGap(old, now *snapshot.Object, edits []Edit, reason string) []gap.Gap {
	if len(edits) == 0 {
		return nil
	}
	gaps := EditGaps(old, now, edits, reason)
	var others []string
	for _, g := range gaps[1:] {
		others = append(others, g.Path)
	}
	if others != nil {
		gaps[0].Message += "; also edited: " + abbreviated(others, nil)
	}
	return gaps[:1]
}

// PassesPatterns reports whether the edit of a file that nothing renders changes no routing key.
func PassesPatterns(name string, before, after []byte) bool {
	return fileGaps(sourceFile{path: name, text: before}, sourceFile{path: name, text: after}) == nil
}

// MayBeValues reports whether the name of a file allows Helm values.
func MayBeValues(name string) bool {
	return deployableFile.MatchString(name) && !strings.HasPrefix(filepath.Base(name), "helmfile")
}

// ValuesKeys returns the top-level keys of a values file, and whether it is valid YAML. A manifest or another tool's file has none.
// It returns global.domain in place of global, and likewise for tags, because the files of many tools have those keys.
func ValuesKeys(text []byte) (keys []string, isYAML bool) {
	documents, isYAML := sourceFile{text: text}.values()
	if otherToolKey.Match(text) || helmfileKey.Match(text) {
		return nil, isYAML
	}
	add := func(key string, subkeys []string) {
		if !helm.IsSharedKey(key) {
			keys = append(keys, key)
			return
		}
		for _, subkey := range subkeys {
			keys = append(keys, key+"."+subkey)
		}
	}
	if !isYAML && !kindLine.Match(text) {
		for _, l := range significantLines(text) {
			if len(l.Keys) > 0 {
				add(l.Keys[0], l.Keys[1:min(2, len(l.Keys))])
			}
		}
		keys = slices.Compact(keys)
	}
	for _, values := range documents {
		object, _ := values.(plain.Object)
		for key, value := range object {
			inner, _ := value.(plain.Object)
			add(key, slices.Collect(maps.Keys(inner)))
		}
	}
	return keys, isYAML
}

// KeysBelow returns the keys of the map at a path in a template, which need not parse.
func KeysBelow(text []byte, path ...string) (keys []string) {
	for _, l := range significantLines(text) {
		if len(l.Keys) > len(path) && slices.Equal(l.Keys[:len(path)], path) {
			keys = append(keys, l.Keys[len(path)])
		}
	}
	return slices.Compact(keys)
}

// values returns the documents that are not Kubernetes objects, and whether the whole file parses.
func (f sourceFile) values() (values []any, parses bool) {
	for _, doc := range manifest.Documents(f.path, f.text) {
		if doc.Err != nil && doc.Err.Code != manifest.NotObject {
			return nil, false
		}
		if h := document.HeaderOf(doc); h.Kind == "" || h.APIVersion == "" {
			values = append(values, plain.Decode(doc.JSON))
		}
	}
	return values, true
}

func (f sourceFile) asObject() *snapshot.Object {
	if f.path == "" {
		return nil
	}
	return &snapshot.Object{Source: snapshot.Source{Position: snapshot.Position{File: f.path, Line: 1}, Text: f.text}}
}

// DeclaresRouting reports whether a text, which need not parse, has an object of a gateway or load balancer.
func DeclaresRouting(text []byte) bool {
	isRoute := func(match [][]byte) bool { return routeKind.Match(match[1]) }
	isProduct := func(match [][]byte) bool { return products.Has(string(match[1]), "") }
	return routingKind.Match(text) || bytes.Contains(text, []byte("type: LoadBalancer")) ||
		slices.ContainsFunc(kindLine.FindAllSubmatch(text, -1), isRoute) || slices.ContainsFunc(groupLine.FindAllSubmatch(text, -1), isProduct)
}

// routingEdits returns the edits of Helm values that can change a route, a guard or a load balancer.
func routingEdits(old, now any) []Edit {
	edits := slices.DeleteFunc(Edit{Old: old, New: now}.leaves(), Edit.isHarmlessValue)
	// A key such as extraObjects holds whole manifests.
	before, _ := old.(plain.Object)
	after, _ := now.(plain.Object)
	changesManifest := map[string]bool{}
	for _, key := range plain.SortedKeys(before, after) {
		changesManifest[key] = plain.Digest(EmbeddedRouting(plain.Object{key: before[key]})) != plain.Digest(EmbeddedRouting(plain.Object{key: after[key]}))
	}
	return slices.DeleteFunc(edits, func(e Edit) bool { return !e.isRouting() && !changesManifest[e.Keys[0]] })
}

func (e Edit) isRouting() bool {
	isRoutingKey := func(key string) bool {
		return routingKey.MatchString(key) || exposingKey.MatchString(key) || IsProductAnnotation(key)
	}
	if controllerValue.MatchString(strings.Join(e.Keys, ".")) || e.isOwnSetting() {
		return true
	}
	isExposingType := func(value any) bool { return value == "LoadBalancer" || value == "NodePort" }
	return slices.ContainsFunc(e.Keys, isRoutingKey) || isExposingType(e.Old) || isExposingType(e.New)
}

// isHarmlessValue is the one list of values that do not count while their chart is not rendered.
func (e Edit) isHarmlessValue() bool {
	if e.holdsManifest() || e.isOwnSetting() {
		return false
	}
	if slices.ContainsFunc(e.Keys, networkPolicyKey.MatchString) || e.IsHarmless() {
		return true
	}
	if _, setting, ok := strings.Cut(strings.Join(e.Keys, "."), "controller.config."); ok {
		return Edit{Keys: []string{"annotations", "nginx.ingress.kubernetes.io/" + setting}}.IsHarmless()
	}
	i := slices.IndexFunc(e.Keys, harmlessValue.MatchString)
	if i < 0 {
		return false
	}
	_, wasText := e.Old.(string)
	_, isText := e.New.(string)
	if slices.Equal(e.Keys[i:], []string{"env"}) { // "env: prod" is not a list of variables.
		return !wasText && !isText
	}
	// The key can also be the name of a subchart or route, as in imageproxy.ingress.enabled or ingress.logs.hosts.
	isAboveRoute := Edit{Keys: e.Keys[i+1:]}.isRouting()
	isNameOfRoute := Edit{Keys: e.Keys[:i]}.isRouting() && slices.ContainsFunc(e.Keys[i+1:], isRouteSetting)
	return !isAboveRoute && !isNameOfRoute
}

func isRouteSetting(key string) bool {
	return isRouteEntry(plain.Object{key: true}) || hostKey.MatchString(key)
}

// sourceLine is a line of a template. Its Keys follow from the indentation.
type sourceLine struct {
	Edit
	number int
	text   string
}

// significantLines returns the lines of a template, without comments and harmless values.
func significantLines(text []byte) (lines []sourceLine) {
	var keys []string
	var indents []int
	var manifests helm.References
	for i, line := range strings.Split(string(text), "\n") {
		content := strings.TrimSpace(line)
		if content == "" || content[0] == '#' {
			continue
		}
		l := sourceLine{number: i + 1, text: strings.TrimRight(line, " \r")}
		// An action such as {{ if }} belongs to no key, whatever its indentation is.
		if !strings.HasPrefix(content, "{{") {
			indent := len(line) - len(strings.TrimLeft(line, " -"))
			depth, _ := slices.BinarySearch(indents, indent)
			keys, indents = keys[:depth], indents[:depth]
			if match := keyLine.FindStringSubmatch(line); match != nil {
				keys, indents = append(keys, match[1]), append(indents, indent)
			}
			l.Keys = slices.Clone(keys)
		}
		if len(l.Keys) > 0 && DeclaresRouting([]byte(strings.TrimLeft(content, "- "))) {
			manifests = append(manifests, strings.TrimSuffix(strings.TrimSuffix(strings.Join(l.Keys, "."), ".kind"), ".apiVersion"))
		}
		lines = append(lines, l)
	}
	return slices.DeleteFunc(lines, func(l sourceLine) bool { return l.isHarmlessValue() && !manifests.Overlap(l.Keys...) })
}

// lineGaps returns a gap for the first significant line that differs.
func lineGaps(was, is sourceFile, reason string) []gap.Gap {
	old, now := significantLines(was.text), significantLines(is.text)
	for len(old) > 0 && len(now) > 0 && old[0].text == now[0].text {
		old, now = old[1:], now[1:]
	}
	edited := now
	if len(old) > len(now) {
		edited = old
	}
	if len(edited) == 0 {
		return nil
	}
	first := Edit{Path: cmp.Or(strings.Join(edited[0].Keys, "."), "the text"), Old: "", New: ""}
	edits := []Edit{first}
	if was.path == "" || is.path == "" { // The first key, such as apiVersion, does not describe a whole file.
		edits = nil
	}
	gaps := EditGaps(was.asObject(), is.asObject(), edits, reason)
	gaps[0].Position.Line, gaps[0].Path = edited[0].number, ""
	return gaps
}
