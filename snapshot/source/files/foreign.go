package files

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// ourObject matches text that may declare an object of a known kind, however broken the text is.
var ourObject = sync.OnceValue(func() *regexp.Regexp {
	var kinds []string
	for _, k := range api.Kinds() {
		kinds = append(kinds, k.Kind)
	}
	group := `(ambassador(\.io)?|chancery\.dev|gateway\.networking\.k8s\.io)/v\d`
	kind := `\bkind\W{1,40}(` + strings.Join(kinds, "|") + `)(List)?\b`
	return regexp.MustCompile(`(?i)` + group + `|` + kind)
})

var (
	// manifestKey matches the keys that identify a Kubernetes object.
	manifestKey = regexp.MustCompile(`(?i)\b(apiVersion|kind|metadata|spec)["']?\s*:`)
	// toolFile matches the names of configuration files that can embed or select objects without declaring them.
	toolFile = regexp.MustCompile(`(?i)values|^kustomiz|^chart\.|^helmfile`)
)

// members returns the top-level members of a JSON object.
func members(doc []byte) (m map[string]jsontext.Value) {
	_ = json.Unmarshal(doc, &m) // nil for anything else
	return m
}

// foreignObject reports whether a document that api.Decode rejected belongs to another program. An object of a custom
// kind with a spec stays an error, because a Wasm module may read it.
func foreignObject(doc []byte, rejection snapshot.Diagnostic) bool {
	kind := rejection.Object.GroupKind()
	hasType := kind.Kind != "" && rejection.APIVersion != ""
	if !hasType || strings.HasSuffix(kind.Kind, "List") || !isForeign(kind) {
		return false
	}
	top := members(doc)
	if top["items"] != nil {
		return false // a misspelled List
	}
	return builtIn(kind.Group) || top["spec"] == nil || members(top["metadata"])["generateName"] != nil
}

// classify marks a file that contains no Kubernetes object, such as a Helm values file, as another program's. A file
// that used to contain objects is never reclassified, because it may be damaged. Neither is an unparsable file that
// the user named.
func (c *fileContent) classify(data []byte, before *fileContent) {
	c.templated = strings.Contains(c.name, "templates") && bytes.Contains(data, []byte("{{"))
	if c.name == stdinName || !c.isAllUnreadable() || before.mayHaveObjects() {
		return
	}
	if bytes.IndexByte(data, 0) >= 0 {
		return // the patterns below cannot search binary data or UTF-16
	}
	namesOurKind := ourObject().Match(data)
	var warnings []document
	for _, d := range manifest.Documents(c.name, data) {
		if d.Err == nil {
			if c.mayBeIncompleteObject(d.JSON, namesOurKind) {
				return
			}
			continue
		}
		if namesOurKind || c.named || mayBeDamagedObject(&d) {
			return
		}
		if d.Err.Code == manifest.SyntaxYAML && len(warnings) == 0 {
			d.Err.Severity = snapshot.Warning
			d.Err.Message += "; the file is skipped because it names no Kubernetes object"
			warnings = append(warnings, document{diagnostics: []snapshot.Diagnostic{*d.Err}})
		}
	}
	c.documents, c.foreign = warnings, true
}

// isAllUnreadable reports whether the file has documents, and none of them could be decoded.
func (c *fileContent) isAllUnreadable() bool {
	isReadable := func(doc document) bool { return !doc.unreadable }
	return len(c.documents) > 0 && !slices.ContainsFunc(c.documents, isReadable)
}

// mayHaveObjects reports whether the content, which may be nil, is or may be that of a manifest.
func (c *fileContent) mayHaveObjects() bool {
	if c == nil || c.foreign {
		return false
	}
	return len(c.documents) > 0 || c.failed != nil
}

// mayBeIncompleteObject reports whether a well-formed document of the file resembles a Kubernetes object. It needs two of the
// usual top-level fields, or one if the file names a known kind.
func (c *fileContent) mayBeIncompleteObject(doc []byte, namesOurKind bool) bool {
	top := members(doc)
	hasAny := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return top[name] != nil })
	}
	if hasAny("metadata") && hasAny("spec", "kind", "apiVersion") {
		return true
	}
	if hasAny("apiVersion") && hasAny("kind", "spec", "items") {
		return true
	}
	if !namesOurKind || toolFile.MatchString(filepath.Base(c.name)) {
		return false
	}
	return hasAny("kind") || bytes.Contains(bytes.ToLower(doc), []byte(`"apiversion"`))
}

// mayBeDamagedObject reports whether a document with an error may be meant as a Kubernetes object.
func mayBeDamagedObject(d *manifest.Document) bool {
	switch d.Err.Code {
	case manifest.Encoding, manifest.TooBig, manifest.TooDeep:
		return true // the content is unknown
	case manifest.ItemsOutsideList:
		return true
	case manifest.NotObject:
		return false
	case manifest.Template:
		// The caller has found no known kind in the file, so this is a template for a kind such as Deployment.
		if guess := d.Err.Object; guess.Kind != "" && builtIn(guess.Group) {
			return false
		}
	}
	return manifestKey.Match(d.Text)
}

// settingsFile has no objects, but belongs to Chancery.
const settingsFile = "chancery.yaml"

const skippedPrefix = "skipped input for other programs: "

// skipped returns one diagnostic for each kind that no built-in stage reads, and one for all other skipped input.
func skipped(files map[string]*fileContent) []snapshot.Diagnostic {
	kinds := map[snapshot.GroupKind]int{}
	var names []string
	for _, c := range files {
		if c.foreign && filepath.Base(c.name) != settingsFile {
			names = append(names, filepath.Base(c.name))
		}
		for kind, n := range c.dropped {
			kinds[kind] += n
		}
		for i := range c.documents {
			if kind := c.documents[i].foreign; kind != nil {
				kinds[*kind]++
			}
		}
	}
	var out []snapshot.Diagnostic
	add := func(kind snapshot.GroupKind, what string) {
		out = append(out, snapshot.Diagnostic{
			Severity: snapshot.Info,
			Code:     codeNotRead,
			Object:   snapshot.Ref{Group: kind.Group, Kind: kind.Kind},
			Message:  skippedPrefix + what,
			Detail:   what,
		})
	}
	groupsByName := map[string]int{}
	for kind := range kinds {
		groupsByName[kind.Kind]++
	}
	for kind, n := range kinds {
		name := kind.Kind
		if groupsByName[name] > 1 { // Flux and kustomize both have a Kustomization.
			name += " of " + groupName(kind.Group)
		}
		add(kind, fmt.Sprintf("%d %s", n, name))
	}
	slices.Sort(names)
	switch n := len(names); {
	case n == 1:
		add(snapshot.GroupKind{}, "1 file ("+names[0]+")")
	case n > 1:
		add(snapshot.GroupKind{}, fmt.Sprintf("%d files (%s)", n, abbreviate.List(slices.Compact(names), ", ", 3)))
	}
	return out
}

// Summarize merges the diagnostics about skipped input into one. Snapshots carry one for each kind, so that the compiler
// can first remove those of the kinds that Wasm modules read.
func Summarize(ds []snapshot.Diagnostic) []snapshot.Diagnostic {
	if !slices.ContainsFunc(ds, func(d snapshot.Diagnostic) bool { return d.Code == codeNotRead }) {
		return ds
	}
	var parts []string
	var rest []snapshot.Diagnostic
	for _, d := range ds {
		if d.Code == codeNotRead {
			parts = append(parts, d.Detail)
		} else {
			rest = append(rest, d)
		}
	}
	all := abbreviate.List(parts, ", ", 8)
	summary := snapshot.Diagnostic{Severity: snapshot.Info, Code: codeNotRead, Message: skippedPrefix + all, Detail: all}
	return slices.Insert(rest, 0, summary)
}
