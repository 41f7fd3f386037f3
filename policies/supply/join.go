package supply

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/bundle"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/internal/adapter"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// joiner collects the content of several sources.
type joiner struct {
	policies.Supply
	data       map[string]any
	gatekeeper []*snapshot.Object
}

// join combines the last readable content of all sources. It returns an error if a source has never been readable.
func join(sources []*source) (*policies.Supply, *Unusable) {
	j := &joiner{data: map[string]any{}}
	var digests, revisions []string
	labels := map[string]int{}
	for _, s := range sources {
		s.ordinal = 0
		label := s.label()
		s.ordinal, labels[label] = labels[label], labels[label]+1
		if !s.good {
			return nil, &Unusable{Path: s.label(), Finding: *s.failure, cause: s.cause}
		}
		if s.failure != nil {
			j.Findings = append(j.Findings, *s.failure)
		}
		if s.revision != "" {
			revisions = append(revisions, s.revision)
		}
		for _, name := range s.tree.names() {
			digests = append(digests, fileName(s.path, name)+" "+sum(s.tree[name]))
		}
		j.addSource(s, s.loaded(sources))
	}
	j.adapt()
	for i := range j.Modules {
		if d := j.Modules[i].PackageError(); d != nil && j.Incomplete == nil {
			j.Findings, j.Incomplete = append(j.Findings, *d), d
		}
	}
	if len(j.data) > 0 {
		v, err := ast.InterfaceToValue(j.data)
		if err != nil {
			j.incomplete(snapshot.Diagnostic{Message: "the data files cannot be converted: " + err.Error()})
		}
		j.Data, _ = v.(ast.Object)
	}
	j.Revision, j.Digest = strings.Join(revisions, " "), sum([]byte(strings.Join(digests, "\n")))[:32]
	out := j.Supply
	return &out, nil
}

// adapt adds the policies for conftest rules and Gatekeeper constraints.
func (j *joiner) adapt() {
	conftest := adapter.Conftest(j.Modules)
	constraints, found := adapter.Gatekeeper(j.gatekeeper)
	j.Modules = slices.Concat(j.Modules, conftest, constraints)
	j.Findings = append(j.Findings, found...)
}

// fileName returns the name of a file of a source. name is empty if the source is that file.
func fileName(source, name string) string {
	switch {
	case name == "":
		return source
	case strings.Contains(source, "://"):
		return strings.TrimSuffix(source, "/") + "/" + name
	}
	return path.Join(filepath.ToSlash(source), name)
}

// incomplete reports a file that may have held policies or their data.
func (j *joiner) incomplete(d snapshot.Diagnostic) {
	d.Severity, d.Code, d.Document = snapshot.Error, engine.CodeIncomplete, ""
	if j.Findings = append(j.Findings, d); j.Incomplete == nil {
		j.Incomplete = &d
	}
}

func (j *joiner) warn(c *snapshot.Code, file, message, help string) {
	at := snapshot.Position{File: file}
	j.Findings = append(j.Findings, snapshot.Diagnostic{Severity: snapshot.Warning, Code: c, Position: at, Message: message, Help: help})
}

func (j *joiner) addSource(s *source, loaded tree) {
	files, at := loaded, snapshot.Position{File: s.label()}
	if text, single := files[""]; single {
		files = tree{filepath.Base(s.path): text}
	}
	b, err := files.readBundle(func(name string) bool { return isManifest(name) || isData(name) || name == bundle.WasmFile })
	if err != nil {
		j.incomplete(snapshot.Diagnostic{Position: at, Message: err.Error()})
	}
	mergeData(j.data, b.Data)
	before, documents := j.size(), 0
	for _, name := range loaded.names() {
		file, text := fileName(s.label(), name), loaded[name]
		switch {
		case name != "" && strings.HasPrefix(path.Base(name), "."), isData(file), name == bundle.PlanFile, name == bundle.WasmFile:
		case strings.HasSuffix(file, ".rego"):
			version, err := b.RegoVersionForFile("/"+name, ast.RegoV1)
			if err != nil {
				j.incomplete(snapshot.Diagnostic{Position: at, Message: ".manifest: " + err.Error()})
			}
			j.addModule(file, text, version)
		default:
			for _, d := range manifest.Documents(file, text) {
				j.addDocument(d)
				documents++
			}
		}
	}
	if documents > 0 && j.size() == before && len(b.Data) == 0 {
		j.warn(codeEmptied, at.File, "the source has manifests, but none of them is a policy", "check the path in --policies")
	}
	j.warnAboutHidden(s, loaded)
	if packages := loaded.mayLackMetadata(b.Manifest); len(packages) > 0 {
		names := strings.ReplaceAll(strings.Join(packages, ", "), "/", ".")
		const format = "`opa build` may have removed the METADATA of %s, so options such as enforcement, match and defaults may be gone"
		d := snapshot.Diagnostic{Severity: snapshot.Error, Code: codeNoMetadata, Position: at,
			Message: fmt.Sprintf(format, names), Help: "build the bundle without -O and -t wasm"}
		j.Findings = append(j.Findings, d)
		j.Incomplete = cmp.Or(j.Incomplete, &d)
	}
}

// addModule adds a Rego module in the version that its bundle declares.
func (j *joiner) addModule(file string, text []byte, version ast.RegoVersion) {
	m := engine.Module{File: file, Text: text, RegoV0: version == ast.RegoV0, RegoV2: version == ast.RegoV2}
	if m.RegoV2 {
		// Earlier releases read v2 as v1, so a bundle in use can have a variable named "or".
		asV1 := engine.Module{File: file, Text: text}
		if errs := engine.Syntax(&m); len(errs) > 0 && len(engine.Syntax(&asV1)) == 0 {
			message := fmt.Sprintf("the Rego module runs as v1, because line %d is not valid in v2: %s", errs[0].Position.Line, errs[0].Message)
			j.warn(codeNotRegoV2, file, message, "correct the line, or declare version 1 for the file in .manifest")
			m = asV1
		}
	}
	j.Modules = append(j.Modules, m)
}

func (j *joiner) size() int {
	return len(j.Modules) + len(j.Objects) + len(j.gatekeeper) + len(j.Findings)
}

// addDocument keeps a policy object and ignores other objects, such as test fixtures.
func (j *joiner) addDocument(d manifest.Document) {
	if d.Err != nil {
		j.incomplete(*d.Err)
		return
	}
	o, found := api.Decode(d.JSON, snapshot.Source{Position: d.Position, Text: d.Text}, nil)
	if o == nil {
		for _, f := range found {
			if _, ours := policy.Intended(f.Object.GroupKind()); ours || f.Object.Group == policy.Group && f.Object.GroupKind() != v1alpha1.KindRoutePolicy ||
				adapter.IsGatekeeper(f.Object.Group) && f.Object.Kind != "Suite" {
				j.incomplete(f)
			}
		}
		return
	}
	j.HasRoutes = j.HasRoutes || o.IsRoute()
	if adapter.IsGatekeeper(o.Group) {
		j.gatekeeper = append(j.gatekeeper, o)
	}
	if isOfOtherEngine(o.GroupKind()) {
		message := fmt.Sprintf("Chancery does not run the kind %s of %s, so the object has no effect", o.Kind, o.Group)
		j.Findings = append(j.Findings, o.About(snapshot.Warning, engine.CodeNoEffect, "kind", message, "write the rule in Rego, or remove the object from --policies"))
	}
	if _, ours := policy.Intended(o.GroupKind()); !ours {
		return
	}
	for _, warning := range found {
		manifest.Resolve(o.Source, &warning)
		j.Findings = append(j.Findings, warning)
	}
	for _, other := range j.Objects {
		if other.Ref == o.Ref && other.Hash != o.Hash {
			j.Findings = append(j.Findings, other.About(snapshot.Warning, codeReplaced, "", "the object at "+d.Position.String()+" has the same name and replaces this one", "rename one of them"))
		}
	}
	j.Objects = append(j.Objects, o)
}

// otherEngines are the API groups of other admission controllers. The adapter reports the kinds of Gatekeeper.
var otherEngines = []string{"admissionregistration.k8s.io", "kyverno.io", "policies.kyverno.io", "policies.kubewarden.io"}

// isOfOtherEngine reports whether a kind is an admission policy that Chancery does not run. Other kinds may be test fixtures.
func isOfOtherEngine(k snapshot.GroupKind) bool {
	return slices.Contains(otherEngines, k.Group) && strings.Contains(k.Kind, "Policy")
}
