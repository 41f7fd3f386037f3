// Package render renders the kustomizations of -k, replaces variables, and reports the Helm releases that stay unrendered.
package render

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/types"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/kustomize"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// Kustomizations renders the top-level kustomizations below the directories of one revision that have none of their own.
type Kustomizations struct {
	preview bool
	exclude func(root, path string) bool
	// rendered holds the documents of each kustomization, and of each manifest that a deployer moves, by file name.
	rendered map[string][]manifest.Document
	// Consumed holds the real paths of the files and directories that the rendered kustomizations stand for.
	Consumed map[string]bool
	// objects holds the first rendering of each object.
	objects map[snapshot.Ref]renderedObject
	// targets and unrendered have the real paths of directories as their keys.
	targets    map[string][]find.Target
	unrendered map[string]find.Placement
	// unplaced has the targets whose namespace only rendering reveals, and Vars the values of --var.
	unplaced []unplacedTarget
	Vars     map[string]string
	// SkipsLink is kustomize.Options.SkipsLink.
	SkipsLink func(path string) bool
	// Unapplied are the notes on input that is left out, but has no route or guard.
	Notes, Unapplied []snapshot.Diagnostic
	Gaps             []gap.Gap
	// Found counts the kustomizations, and Charts their Helm charts that were left out.
	Found, Charts int
}

type renderedObject struct {
	kustomization string
	json          []byte
}

// NewKustomizations returns a renderer for the files of a reader. In a preview, input that cannot be rendered is a gap.
func NewKustomizations(r *files.Reader, preview bool) *Kustomizations {
	return &Kustomizations{preview: preview, exclude: r.Exclude, rendered: map[string][]manifest.Document{}, Consumed: map[string]bool{},
		objects: map[snapshot.Ref]renderedObject{}, targets: map[string][]find.Target{}, unrendered: map[string]find.Placement{}}
}

// Render implements files.Reader.Render for the paths that Expand returns.
func (d *Kustomizations) Render(path string) ([]manifest.Document, bool, error) {
	if docs, ok := d.rendered[path]; ok {
		return docs, true, nil
	}
	file := kustomize.FileAt(path)
	if file == "" {
		return nil, false, nil
	}
	built, err := d.build(file, false)
	if err == nil {
		return built.Documents, true, nil
	}
	if failure, _ := errors.AsType[kustomize.Error](err); !d.preview || !failure.NeedsTool {
		return nil, false, fmt.Errorf("rendering %s: %w", file, err)
	}
	// The rest of the kustomization is rendered, or else its files are read as written.
	ok, err := d.add(file)
	return d.rendered[file], ok, err
}

// Excludes implements files.Reader.Exclude. It also hides the manifests that a kustomization includes or omits.
func (d *Kustomizations) Excludes(root, path string) bool {
	if d.exclude != nil && d.exclude(root, path) {
		return true
	}
	if info, err := os.Stat(path); len(d.rendered) == 0 || path == root || err != nil || info.IsDir() {
		return false
	}
	return d.rendered[path] != nil || d.Consumed[find.RealPath(path)] || d.Consumed[find.RealPath(filepath.Dir(path))]
}

// Expand adds the kustomizations and the moved manifests below each directory to the paths. The directory stays if it has other manifests.
func (d *Kustomizations) Expand(paths []string) (expanded []string, err error) {
	listed := make([][]string, len(paths))
	for i, root := range paths { // first, because a deployer can name a directory of another path
		root = filepath.Clean(root)
		listed[i] = slices.DeleteFunc(files.List([]string{root}), func(name string) bool { return d.exclude != nil && d.exclude(root, name) })
		for _, name := range listed[i] {
			d.addTargets(root, name)
		}
	}
	for i, root := range paths {
		if kustomize.FileAt(root) != "" {
			d.Found++
			expanded = append(expanded, root)
			continue
		}
		if !find.IsDirectory(root) {
			d.addPlain(root)
			expanded = append(expanded, root)
			continue
		}
		root, names := filepath.Clean(root), listed[i]
		for _, file := range d.topLevel(names) {
			ok, err := d.add(file)
			if err != nil {
				return nil, err
			} else if ok {
				expanded = append(expanded, file)
			}
		}
		for _, file := range names {
			if filepath.Base(file) == "Chart.yaml" {
				d.addUnrendered(file)
			}
			isRendered := d.addPlain(file)
			if isRendered {
				expanded = append(expanded, file)
			}
		}
		if len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return !d.Excludes(root, name) }) {
			expanded = append(expanded, root)
		}
	}
	d.addUnplacedGaps(slices.Concat(listed...))
	return expanded, nil
}

// add renders a kustomization and reports whether that succeeded. A preview continues after a failure, and reads the files as written.
func (d *Kustomizations) add(file string) (bool, error) {
	d.Found++
	built, err := d.build(file, true)
	if !d.preview && len(built.Remote)+built.Charts > 0 { // the omitted part could hold a guard
		return false, fmt.Errorf("%s has plugins, remote resources or Helm charts; to load remote resources, pass %s itself as a PATH", file, filepath.Dir(file))
	}
	if err != nil && !d.preview {
		return false, fmt.Errorf("rendering %s: %w", file, err)
	}
	d.Charts += built.Charts
	if err != nil {
		d.addUnrendered(file)
		d.addFailure(file, err, built)
		return false, nil
	}
	if len(built.Remote) > 0 {
		list := snapshot.RedactURLs(strings.Join(built.Remote, ", "))
		note := gap.LeftOut(file, snapshot.Warning, "plugins and remote resources are not checked: "+list, nil)
		note.Digest = OmittedDigest(built, manifestsDigest)
		d.Gaps = append(d.Gaps, gap.Gap{Diagnostic: note})
	}
	if built.Charts > 0 {
		note := gap.LeftOut(file, snapshot.Warning, "the helmCharts of the kustomization are not rendered", nil)
		note.Help, note.Digest = "pipe the output of kustomize build --enable-helm into the command", kustomizationDigest(built.Read, true)+OmittedDigest(built, manifestsDigest)
		d.Gaps = append(d.Gaps, gap.Gap{Diagnostic: note})
	}
	docs := built.Documents
	if d.preview {
		docs = d.withoutRepeated(file, docs)
	}
	for _, name := range built.Read {
		d.Consumed[find.RealPath(name)] = true
		if kustomize.FileAt(name) != "" {
			d.Consumed[find.RealPath(filepath.Dir(name))] = true
		}
	}
	d.rendered[file] = docs
	return len(docs) > 0, nil
}

// addFailure reports an invalid kustomization as an error, and one that other tools may be able to render as a gap.
func (d *Kustomizations) addFailure(file string, err error, built kustomize.Result) {
	note := snapshot.Diagnostic{Severity: snapshot.Error, Code: gap.RenderFailed, Position: snapshot.Position{File: file}, Message: err.Error(),
		Help: "fix the kustomization, or pass --exclude", Digest: kustomizationDigest(built.Read, false)}
	if failure, _ := errors.AsType[kustomize.Error](err); !failure.MayBeValid {
		d.Notes = append(d.Notes, note)
		return
	}
	note.Severity, note.Code, note.Help = snapshot.Warning, files.Unrendered, "pipe the output of kustomize build into chancery check -"
	note.Digest += OmittedDigest(built, manifestsDigest)
	note.Message = "the kustomization cannot be rendered without other tools, so its files are checked as written: " + note.Message
	d.Gaps = append(d.Gaps, gap.Gap{Diagnostic: note})
}

// OmittedDigest identifies the input of the parts that a kustomization was rendered without. digestOf identifies a file or directory.
func OmittedDigest(built kustomize.Result, digestOf func(path string) string) string {
	parts := []any{built.Remote, built.Omitted.Settings}
	for _, path := range built.Omitted.Paths {
		parts = append(parts, digestOf(path))
	}
	return plain.Digest(parts...)
}

func manifestsDigest(path string) string {
	var parts []any
	for _, file := range files.List([]string{path}) {
		for _, doc := range find.Documents(file) {
			if !classify.HasOnlyWorkloads(doc.JSON) || doc.Err != nil {
				parts = append(parts, doc.Text)
			}
		}
	}
	return plain.Digest(parts...)
}

// kustomizationDigest returns a digest of the kustomizations among the files, or only of their Helm charts. Of a chart's values,
// it covers the routing keys.
func kustomizationDigest(names []string, onlyCharts bool) string {
	var parts []any
	for _, name := range names {
		if kustomize.FileAt(name) == "" {
			continue
		}
		for _, doc := range find.Documents(name) {
			k := classify.WithoutWorkloadFields(plain.Decode(doc.JSON))
			for _, chart := range plain.ListAt(k, "helmCharts") {
				parts = append(parts, k["namespace"], plain.Pick(chart, "name", "releaseName", "namespace"), classify.RoutingValues(plain.At(chart, "valuesInline")))
				for _, file := range append(plain.ListAt(chart, "additionalValuesFiles"), plain.At(chart, "valuesFile")) {
					for _, values := range find.Documents(filepath.Join(filepath.Dir(name), fmt.Sprint(file))) {
						parts = append(parts, classify.RoutingValues(plain.Decode(values.JSON)))
					}
				}
			}
			delete(k, "helmCharts")
			if !onlyCharts {
				parts = append(parts, k)
			}
		}
	}
	return plain.Digest(parts...)
}

// withoutRepeated removes the objects that an earlier kustomization rendered, such as the overlay for another cluster. A route or
// guard that differs is a gap.
func (d *Kustomizations) withoutRepeated(file string, docs []manifest.Document) (rest []manifest.Document) {
	for _, doc := range docs {
		var o document.Header
		if json.Unmarshal(doc.JSON, &o) != nil {
			rest = append(rest, doc)
			continue
		}
		ref := o.Ref("")
		first, repeated := d.objects[ref]
		switch {
		case !repeated:
			d.objects[ref], rest = renderedObject{file, doc.JSON}, append(rest, doc)
		case bytes.Equal(first.json, doc.JSON):
		case !api.Known(ref.GroupKind()):
			rest = append(rest, doc) // this version of a release may ask for a route
		default:
			note := gap.LeftOut(file, snapshot.Warning, "this version of the object is not checked, because "+first.kustomization+" defines it differently", doc.JSON)
			note.Object, note.APIVersion = ref, o.APIVersion
			if ref.Group == "" { // such as a Service or a ConfigMap
				d.Unapplied = append(d.Unapplied, note)
			} else {
				d.Gaps = append(d.Gaps, gap.Gap{Diagnostic: note, Namespaces: []string{ref.Namespace}})
			}
		}
	}
	return rest
}

// topLevel returns the kustomizations in the directories of the files that are not components, and that no other one includes.
// In a preview, the included ones follow if a deployer also deploys them directly.
func (d *Kustomizations) topLevel(names []string) (top []string) {
	dirs, included := map[string]bool{}, map[string]bool{}
	for _, name := range names {
		dirs[filepath.Dir(name)] = true
	}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		file := files.KustomizationFile(dir)
		if file == "" {
			continue
		}
		var k types.Kustomization
		if docs := find.DocumentsWith(file, ""); len(docs) > 0 {
			_ = json.Unmarshal(docs[0].JSON, &k) // rendering reports an invalid kustomization
		}
		k.FixKustomization()
		for _, resource := range slices.Concat(k.Resources, k.Components) {
			included[find.RealPath(filepath.Join(dir, resource))] = true
		}
		if k.Kind == types.KustomizationKind && !strings.HasPrefix(k.APIVersion, find.FluxGroup) {
			top = append(top, file)
		}
	}
	isIncluded := func(file string) bool { return included[find.RealPath(filepath.Dir(file))] }
	deployed := slices.DeleteFunc(slices.Clone(top), func(file string) bool { return !d.preview || !isIncluded(file) || d.placementsOf(file) == nil })
	return append(slices.DeleteFunc(top, isIncluded), deployed...)
}
