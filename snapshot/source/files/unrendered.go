package files

import (
	"bytes"
	"cmp"
	"encoding/json/v2"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// kustomization is the part of a kustomization file that names its input.
type kustomization struct {
	Namespace             string          `json:"namespace"`
	Resources             []string        `json:"resources"`
	Bases                 []string        `json:"bases"`
	Components            []string        `json:"components"`
	Patches               []fileReference `json:"patches"`
	PatchesJSON6902       []fileReference `json:"patchesJson6902"`
	PatchesStrategicMerge []string        `json:"patchesStrategicMerge"`
	Replacements          []fileReference `json:"replacements"`
	Configurations        []string        `json:"configurations"`
	SecretGenerator       []struct {
		Name      string `json:"name"`
		Namespace string `json:"namespace"`
	} `json:"secretGenerator"`
}

// inputs returns the files, directories and URLs whose objects the kustomization includes.
func (k *kustomization) inputs() []string { return slices.Concat(k.Resources, k.Bases, k.Components) }

// fileReference is an entry of a kustomization's patches or replacements.
type fileReference struct {
	Path string `json:"path"`
	// Patch is the text of an inline patch.
	Patch  string `json:"patch"`
	Target struct {
		Kind               string `json:"kind"`
		Group              string `json:"group"`
		Version            string `json:"version"`
		Namespace          string `json:"namespace"`
		Name               string `json:"name"`
		LabelSelector      string `json:"labelSelector"`
		AnnotationSelector string `json:"annotationSelector"`
	} `json:"target"`
}

// KustomizationFile returns the kustomization file of a directory, or "" if it has none.
func KustomizationFile(dir string) string {
	for _, name := range []string{"kustomization.yaml", "kustomization.yml", "Kustomization"} {
		if path := filepath.Join(dir, name); isRegular(path) {
			return path
		}
	}
	return ""
}

func isRegular(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// repository describes the kustomizations around a set of files.
type repository struct {
	// nearest maps a directory to the kustomization file in it or above it, "" for none.
	nearest map[string]string
	// patches maps a file to the kustomization file that uses it as a patch.
	patches map[string]string
	// parsed holds the readable kustomizations by file name.
	parsed map[string]*kustomization
	// effects holds, by kustomization file, the input of its fingerprint in addition to its patches.
	effects     map[string][]string
	diagnostics []snapshot.Diagnostic
}

// kustomizationOf returns the nearest kustomization file of a directory, and reads all on the way up.
func (r *repository) kustomizationOf(dir string) string {
	name, seen := r.nearest[dir]
	if seen {
		return name
	}
	name = KustomizationFile(dir)
	if name != "" {
		r.readKustomization(name)
	}
	// filepath.Dir of ".." is ".", which is not its parent.
	if parent := filepath.Dir(dir); parent != dir && filepath.Base(dir) != ".." {
		name = cmp.Or(name, r.kustomizationOf(parent))
	}
	r.nearest[dir] = name
	return name
}

// readKustomization ignores an unreadable kustomization, whose patches are then checked as ordinary manifests.
func (r *repository) readKustomization(name string) {
	k := parseKustomization(name)
	if k == nil {
		return
	}
	r.parsed[name] = k
	paths := slices.Concat(k.PatchesStrategicMerge, k.Configurations)
	for _, p := range slices.Concat(k.Patches, k.PatchesJSON6902, k.Replacements) {
		paths = append(paths, p.Path)
	}
	for _, p := range paths {
		r.patches[filepath.Join(filepath.Dir(name), p)] = name
	}
	for _, s := range k.SecretGenerator {
		// Unrendered manifests refer to the Secret with or without the kustomization's namespace.
		for _, namespace := range []string{cmp.Or(s.Namespace, k.Namespace, "default"), cmp.Or(s.Namespace, "default")} {
			r.diagnostics = append(r.diagnostics, Pending(namespace, s.Name, "kustomize", snapshot.Position{File: name}))
		}
	}
}

// parseKustomization returns nil for an unreadable kustomization.
func parseKustomization(name string) *kustomization {
	data, _ := os.ReadFile(name)
	var k kustomization
	if docs := manifest.Documents(name, data); len(docs) == 0 || json.Unmarshal(docs[0].JSON, &k) != nil {
		return nil
	}
	return &k
}

// chartOf returns the Chart.yaml of the Helm chart of which the file is a template, or "".
func chartOf(name string) string {
	for dir := filepath.Dir(name); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if chart := filepath.Join(filepath.Dir(dir), "Chart.yaml"); filepath.Base(dir) == "templates" && isRegular(chart) {
			return chart
		}
	}
	return ""
}

// omitUnrendered removes the objects of patches, Helm templates and alternative overlays from the files. It returns
// diagnostics that name them and explain how to render them.
func omitUnrendered(all []*fileContent) []snapshot.Diagnostic {
	r := repository{
		nearest: map[string]string{},
		patches: map[string]string{},
		parsed:  map[string]*kustomization{},
		effects: map[string][]string{},
	}
	for _, c := range all {
		r.kustomizationOf(filepath.Dir(c.name))
	}
	omitted := r.unapplied(all)
	firstOverlay := map[snapshot.Ref]string{}
	for _, c := range all {
		overlay := r.nearest[filepath.Dir(c.name)]
		chart := ""
		if c.templated {
			chart = chartOf(c.name)
		}
		if owner := cmp.Or(chart, r.patches[c.name]); owner != "" {
			// A patch is incomplete, but must still be well formed.
			c.documents = slices.DeleteFunc(c.documents, func(doc document) bool { return chart != "" || !doc.malformed })
			c.foreign = false
			omitted[owner] = append(omitted[owner], filepath.Base(c.name))
		} else if overlay != "" {
			// Overlays such as staging and production define the same objects. Only the first one's definition is read.
			c.documents = slices.DeleteFunc(c.documents, func(doc document) bool {
				if !doc.hasOurObject() || doc.unreadable {
					return false
				}
				o := doc.objects[0].object
				if firstOverlay[o.Ref] == "" {
					firstOverlay[o.Ref] = overlay
				}
				if firstOverlay[o.Ref] == overlay {
					return false
				}
				omitted[overlay] = append(omitted[overlay], "this overlay's "+o.Ref.String())
				r.effects[overlay] = append(r.effects[overlay], o.Ref.String()+" "+o.Hash.String())
				r.diagnostics = append(r.diagnostics, doc.diagnostics...)
				return true
			})
		}
	}
	users := r.users()
	for _, owner := range slices.Sorted(maps.Keys(omitted)) {
		r.diagnostics = append(r.diagnostics, r.unrenderedNote(owner, omitted[owner], users[filepath.Dir(owner)]))
	}
	return r.diagnostics
}

// unrenderedNote returns the diagnostic for the omitted parts of a kustomization or Helm chart.
func (r *repository) unrenderedNote(owner string, omitted, users []string) snapshot.Diagnostic {
	dir := filepath.Dir(owner)
	what, command := "kustomize patches and overlays", "chancery check -k "+dir
	if strings.HasSuffix(owner, "Chart.yaml") {
		what, command = "Helm templates", "helm template "+dir+" | chancery check -"
	}
	return snapshot.Diagnostic{
		Severity: snapshot.Info,
		Code:     Unrendered,
		Position: snapshot.Position{File: owner},
		Digest:   r.fingerprint(owner, users),
		Message:  what + " are not checked until they are rendered: " + abbreviate.List(omitted, ", ", 5),
		Help:     "run: " + command,
	}
}

// Pending returns the diagnostic for a Secret that the supplier will create.
func Pending(namespace, name, supplier string, at snapshot.Position) snapshot.Diagnostic {
	return snapshot.Diagnostic{
		Severity:   snapshot.Info,
		Code:       PendingSecret,
		APIVersion: "v1",
		Position:   at,
		Object:     snapshot.Ref{Kind: snapshot.KindSecret.Kind, Namespace: namespace, Name: name},
		Message:    "the Secret is pending: " + supplier + " will supply it, so its content is not checked",
	}
}

// encrypted returns the diagnostic for a Secret, or an object of unreadable kind, that is encrypted with SOPS.
func encrypted(d *manifest.Document, defaultNamespace string) (snapshot.Diagnostic, bool) {
	if !bytes.Contains(d.JSON, []byte("ENC[")) {
		return snapshot.Diagnostic{}, false
	}
	var o struct {
		Kind     string `json:"kind"`
		Metadata struct {
			Name      string `json:"name"`
			Namespace string `json:"namespace"`
		} `json:"metadata"`
		SOPS *struct{} `json:"sops"`
	}
	if json.Unmarshal(d.JSON, &o) != nil || o.SOPS == nil {
		return snapshot.Diagnostic{}, false
	}
	if strings.HasPrefix(o.Kind, "ENC[") {
		return snapshot.Diagnostic{
			Severity: snapshot.Info,
			Code:     Unrendered,
			Position: d.Position,
			Digest:   digest([]string{string(d.JSON)}),
			Message:  "the object is not checked, because SOPS encrypted all of it",
			Help:     "pass the output of sops --decrypt",
		}, true
	}
	namespace := cmp.Or(o.Metadata.Namespace, defaultNamespace)
	return Pending(namespace, o.Metadata.Name, "SOPS", d.Position), o.Kind == snapshot.KindSecret.Kind
}

var variable = regexp.MustCompile(`\$\{[A-Za-z_]\w*[^{}]*\}`)

// Unsubstituted turns an error about a value with a variable, such as "${DOMAIN}", into a warning that the object is not
// checked. It returns other diagnostics, including those of policies, unchanged.
func Unsubstituted(d snapshot.Diagnostic) snapshot.Diagnostic {
	if !isInvalidValue(d) {
		return d
	}
	if name := variable.FindString(d.Message); name != "" {
		d.Severity, d.Code = snapshot.Warning, Unrendered
		d.Message = "the object is not checked completely, because the variable " + name + " is not substituted"
		d.Help = "pipe the manifests through flux envsubst or envsubst"
	}
	return d
}

// isInvalidValue reports whether the diagnostic is Chancery's own error about the value of a field.
func isInvalidValue(d snapshot.Diagnostic) bool {
	if d.Severity != snapshot.Error || d.Path == "" || d.Policy != "" {
		return false
	}
	return d.Code.Class == snapshot.Unreadable || d.Code.Class == snapshot.Invalid
}
