package classify

import (
	"bytes"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// This file classifies the edits of files that cannot be rendered, because they are outside a sparse checkout.

// File has the text of a file, or the target of a link.
type File struct {
	Text   []byte
	Target string
}

// Files are those of a repository, by their paths from its root.
type Files map[string]File

var (
	// readerName matches the files that a tool finds by their names, or that are programs. They can name other files.
	readerName = regexp.MustCompile(`(^|/)([kK]ustomization(\.ya?ml)?|Chart\.yaml|chancery\.yaml|\.argocd-source[^/]*|\.sourceignore)$|` +
		`helmfile[^/]*\.(ya?ml|gotmpl)$|helmfile\.d/|\.(jsonnet|libsonnet)$`)
	// readerKind matches the manifests that can name files: those of Argo CD, Flux and kustomize's transformers.
	readerKind = regexp.MustCompile(`argoproj\.io/|fluxcd\.|apiVersion["']?: *["']?builtin`)
	pluginKey  = regexp.MustCompile(`\bplugin["']?:`)
	pathValue  = regexp.MustCompile(`\bpath["']?: *["']?([^\s"',}]+)`)
	dataName   = regexp.MustCompile(`(?i)\.(ya?ml|json)$`)
	// opaqueName matches the formats whose content is not classified.
	opaqueName = regexp.MustCompile(`(?i)\.(tgz|rego|wasm)$`)
	delimiter  = regexp.MustCompile(`[\s"',=:\[\]{}()]+`)
	wildcard   = regexp.MustCompile(`\{\{.*?\}\}|\$\{.*?\}|\*\*/|\?`)
	// alternatives matches the [0-9] or {a,b} inside a path, as opposed to a list or mapping of YAML.
	alternatives = regexp.MustCompile(`([\w/.*-])(\[[^\]\s]*\]|\{[^}\s]*\})`)
	// pathStart matches the part of a path that depends on its reader, such as ../ or Argo CD's $values/.
	pathStart = regexp.MustCompile(`^(\$\w+/|\.*/)+`)
)

// NeedsText reports whether the content of a file can matter to Readers.
func NeedsText(path string) bool {
	isOfChart := strings.Contains(path, "templates/") || strings.HasSuffix(path, ".tgz")
	return isOfChart || dataName.MatchString(path) || deployableFile.MatchString(path) || readerName.MatchString(path)
}

// Readers are the kustomizations, charts, deployers and links of a repository.
type Readers struct {
	// patterns match the paths that they may name, with a leading slash.
	patterns []string
	// charts has the function Inputs of each chart, by its directory with a trailing slash.
	charts map[string]func(name string) bool
	values helm.References
	// generatorFiles has the files of the kustomizations' generators.
	generatorFiles map[string]bool
}

// NewReaders takes the links of a repository, and the files for which NeedsText holds.
func NewReaders(files Files) *Readers {
	r := &Readers{charts: map[string]func(string) bool{}, generatorFiles: map[string]bool{}}
	for path, f := range files {
		switch dir, name := filepath.Split(path); {
		case slices.ContainsFunc(strings.Split(path, "/"), IsNeverDeployed):
		case f.Target != "":
			target := filepath.Join("/", dir, f.Target)
			r.patterns = append(r.patterns, target, filepath.Join(target, "*"))
		case name == "Chart.yaml":
			r.addChart(dir, files)
		case readerName.MatchString(path), readerKind.Match(f.Text):
			r.addWords(string(f.Text))
			r.addGenerators(dir, f.Text)
		}
	}
	r.patterns = slices.Compact(slices.Sorted(slices.Values(r.patterns)))
	return r
}

func (r *Readers) addChart(dir string, files Files) {
	chart := helm.Chart{}
	for path, f := range files {
		if name, isInside := strings.CutPrefix(path, dir); isInside {
			chart[name] = f.Text
		}
	}
	r.charts[dir], r.values = chart.Inputs(), append(r.values, chart.References()...)
}

// addWords takes each word for the end of a path, because the text can be a template or program.
func (r *Readers) addWords(text string) {
	hasValueFiles := strings.Contains(text, "valueFiles")
	hasPlugin := pluginKey.MatchString(text)
	text = alternatives.ReplaceAllString(wildcard.ReplaceAllString(text, "*"), "${1}*")
	if hasPlugin { // A plugin of Argo CD can read every file of its directory.
		for _, match := range pathValue.FindAllStringSubmatch(text, -1) {
			r.patterns = append(r.patterns, filepath.Join("/", match[1], "*"))
		}
	}
	for _, word := range delimiter.Split(text, -1) {
		word = pathStart.ReplaceAllString(filepath.Clean(word), "")
		switch isBare := strings.Trim(word, "*/.") == ""; {
		case isBare && !hasValueFiles: // It is a wildcard host or a generated name.
		case strings.HasSuffix(word, "*") && !strings.HasSuffix(word, ".*"): // A generator's apps/* does not read the source code below apps.
			r.patterns = append(r.patterns, "*/"+word+".y*ml", "*/"+word+".json")
		default:
			r.patterns = append(r.patterns, "*/"+word)
		}
	}
}

func (r *Readers) addGenerators(dir string, text []byte) {
	var k types.Kustomization
	if yaml.Unmarshal(text, &k) != nil {
		return // It is another kind of reader, or kustomize would reject it too.
	}
	var names []string
	for _, g := range k.ConfigMapGenerator {
		names = slices.Concat(names, g.FileSources, g.EnvSources)
	}
	for _, g := range k.SecretGenerator {
		names = slices.Concat(names, g.FileSources, g.EnvSources)
	}
	for _, name := range names {
		path := name[strings.Index(name, "=")+1:] // KEY=PATH or PATH
		r.generatorFiles[filepath.Join(dir, path)] = true
	}
}

// GeneratesFrom reports whether a kustomization's generator names the file. Unlike MayRead, it is exact enough for source code.
func (r *Readers) GeneratesFrom(path string) bool { return r.generatorFiles[path] }

// MayRead reports whether a file is a reader, or may be read by one.
func (r *Readers) MayRead(path string) bool {
	for dir, isInput := range r.charts {
		name, isInside := strings.CutPrefix(path, dir)
		mayBeUsed := isInput(name) || MayBeValues(name)
		if isInside && mayBeUsed {
			return true
		}
	}
	inWords := delimiter.ReplaceAllString("/"+path, "/") // addWords divides a name such as "my file.env".
	matches := func(pattern string) bool { return plain.Matches(pattern, "/"+path) || plain.Matches(pattern, inWords) }
	return readerName.MatchString(path) || slices.ContainsFunc(r.patterns, matches)
}

// MayRoute reports whether the edit of a file can affect a route. A missing version is the zero value.
func (r *Readers) MayRoute(path string, before, after File) bool {
	switch {
	case r.MayRead(path), opaqueName.MatchString(path), before.Target != "", after.Target != "":
		return true
	case dataName.MatchString(path) && slices.ContainsFunc([][]byte{before.Text, after.Text}, mayHaveRoutingObjects):
		return true
	case !deployableFile.MatchString(path):
		return false
	}
	return r.mayUseValues(before.Text) || r.mayUseValues(after.Text) || !PassesPatterns(path, before.Text, after.Text)
}

func (r *Readers) mayUseValues(text []byte) bool {
	keys, _ := ValuesKeys(text)
	return slices.ContainsFunc(keys, func(key string) bool { return r.values.Overlap(key) })
}

// mayHaveRoutingObjects counts every kind but the workloads, because a route can depend on a Service, Secret or Namespace.
func mayHaveRoutingObjects(text []byte) bool {
	if HasOnlyWorkloads(text) {
		return false
	}
	isUnreadable := bytes.IndexByte(text, 0) >= 0 || len(text) > manifest.MaxFile // git-crypt writes binary files.
	isObject := func(doc manifest.Document) bool { return document.HeaderOf(doc).APIVersion != "" }
	mayBeDamaged := bytes.Contains(text, []byte("apiVersion")) || DeclaresRouting(text)
	return isUnreadable || mayBeDamaged || slices.ContainsFunc(manifest.Documents("", text), isObject)
}
