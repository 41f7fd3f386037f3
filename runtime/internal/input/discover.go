package input

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"sigs.k8s.io/kustomize/api/types"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/files"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

const fluxGroup = "kustomize.toolkit.fluxcd.io"

// discovery renders the top-level kustomizations below the directories of one revision that have none of their own.
type discovery struct {
	preview bool
	exclude func(root, path string) bool
	// rendered holds the documents of each kustomization by its file name.
	rendered map[string][]manifest.Document
	// consumed holds the real paths of the files and directories that the rendered kustomizations stand for.
	consumed map[string]bool
	// objects holds the first rendering of each object.
	objects map[snapshot.Ref]renderedObject
	notes   []snapshot.Diagnostic
	// found counts the kustomizations, and charts their Helm charts that were left out.
	found, charts int
}

type renderedObject struct {
	kustomization string
	json          []byte
}

func newDiscovery(r *files.Reader, preview bool) *discovery {
	return &discovery{preview: preview, exclude: r.Exclude, rendered: map[string][]manifest.Document{}, consumed: map[string]bool{}, objects: map[snapshot.Ref]renderedObject{}}
}

// render implements files.Reader.Render for the paths that expand returns.
func (d *discovery) render(path string) ([]manifest.Document, bool, error) {
	if docs, ok := d.rendered[path]; ok {
		return docs, true, nil
	}
	return render(path)
}

// excludes implements files.Reader.Exclude. It also hides the manifests that a kustomization includes or omits.
func (d *discovery) excludes(root, path string) bool {
	if d.exclude != nil && d.exclude(root, path) {
		return true
	}
	if info, err := os.Stat(path); len(d.consumed) == 0 || path == root || err != nil || info.IsDir() {
		return false
	}
	return d.consumed[realPath(path)] || d.consumed[realPath(filepath.Dir(path))]
}

// expand adds the top-level kustomizations below each directory to the paths. The directory stays if it has other manifests.
func (d *discovery) expand(paths []string) (expanded []string, err error) {
	for _, root := range paths {
		if kustomizationAt(root) != "" {
			d.found++
		}
		if info, err := os.Stat(root); err != nil || !info.IsDir() || kustomizationAt(root) != "" {
			expanded = append(expanded, root)
			continue
		}
		root = filepath.Clean(root)
		names := slices.DeleteFunc(files.List([]string{root}), func(name string) bool { return d.exclude != nil && d.exclude(root, name) })
		namespaces := fluxNamespaces(names)
		for _, file := range topLevel(names) {
			ok, err := d.add(file, namespaces[realPath(filepath.Dir(file))])
			if err != nil {
				return nil, err
			} else if ok {
				expanded = append(expanded, file)
			}
		}
		if len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return !d.excludes(root, name) }) {
			expanded = append(expanded, root)
		}
	}
	return expanded, nil
}

// add renders a kustomization and reports whether that succeeded. A preview continues after a failure, and reads the files as written.
func (d *discovery) add(file, namespace string) (bool, error) {
	d.found++
	disk := &kustomizeFS{namespace: namespace, localOnly: true}
	docs, err := disk.build(file)
	if !d.preview && len(disk.remote)+disk.charts > 0 { // the omitted part could hold a guard
		return false, fmt.Errorf("%s has remote resources or Helm charts; to load remote resources, pass %s itself as a PATH", file, filepath.Dir(file))
	}
	if err != nil && !d.preview {
		return false, err
	}
	d.charts += disk.charts
	if err != nil {
		d.notes = append(d.notes, renderFailure(file, errors.Unwrap(err), disk))
		return false, nil
	}
	if len(disk.remote) > 0 {
		list := strings.Join(disk.remote, " ")
		d.notes = append(d.notes, leftOut(file, snapshot.Info, "remote resources are not checked: "+snapshot.RedactURLs(list), []byte(list)))
	}
	if d.preview {
		docs = d.withoutRepeated(file, docs)
	}
	for _, name := range disk.read {
		d.consumed[realPath(name)] = true
		if kustomizationAt(name) != "" {
			d.consumed[realPath(filepath.Dir(name))] = true
		}
	}
	d.rendered[file] = docs
	return len(docs) > 0, nil
}

// renderFailure returns an error for an invalid kustomization, and a warning for one that other tools may be able to render.
func renderFailure(file string, err error, disk *kustomizeFS) snapshot.Diagnostic {
	d := snapshot.Diagnostic{Severity: snapshot.Error, Code: RenderFailed, Position: snapshot.Position{File: file}, Message: snapshot.RedactURLs(err.Error()), Help: "fix the kustomization, or pass --exclude"}
	if disk.needsOtherTools() || strings.Contains(d.Message, "security; file") { // Flux lifts kustomize's load restrictions
		d.Severity, d.Code, d.Help = snapshot.Warning, files.Unrendered, "pipe the output of kustomize build into chancery check -"
		d.Message = "the kustomization cannot be rendered without other tools, so its files are checked as written: " + d.Message
	}
	return d
}

// leftOut returns the diagnostic for content of a kustomization that is not checked. Its digest lets a diff detect a change.
func leftOut(file string, severity snapshot.Severity, message string, content []byte) snapshot.Diagnostic {
	return snapshot.Diagnostic{Severity: severity, Code: files.Unrendered, Position: snapshot.Position{File: file}, Message: message,
		Help: "run: chancery check -k " + filepath.Dir(file), Document: fmt.Sprintf("%x", sha256.Sum256(content))}
}

// withoutRepeated removes the objects that an earlier kustomization rendered, such as the overlay for another cluster. It warns if
// an object that Chancery reads differs.
func (d *discovery) withoutRepeated(file string, docs []manifest.Document) (rest []manifest.Document) {
	var other string
	var differing []byte
	for _, doc := range docs {
		var o declaredObject
		if json.Unmarshal(doc.JSON, &o) != nil {
			rest = append(rest, doc)
			continue
		}
		first, repeated := d.objects[o.ref()]
		if !repeated {
			d.objects[o.ref()], rest = renderedObject{file, doc.JSON}, append(rest, doc)
		} else if api.Known(o.ref().GroupKind()) && !bytes.Equal(first.json, doc.JSON) {
			other, differing = first.kustomization, append(differing, doc.JSON...)
		}
	}
	if other != "" {
		d.notes = append(d.notes, leftOut(file, snapshot.Warning, "some objects are not checked, because "+other+" defines them differently", differing))
	}
	return rest
}

// topLevel returns the kustomizations in the directories of the files that are not components, and that no other one includes.
func topLevel(names []string) (top []string) {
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
		if docs := documentsOf(file, ""); len(docs) > 0 {
			_ = json.Unmarshal(docs[0].JSON, &k) // rendering reports an invalid kustomization
		}
		k.FixKustomization()
		for _, resource := range slices.Concat(k.Resources, k.Components) {
			included[realPath(filepath.Join(dir, resource))] = true
		}
		if k.Kind == types.KustomizationKind && !strings.HasPrefix(k.APIVersion, fluxGroup) {
			top = append(top, file)
		}
	}
	return slices.DeleteFunc(top, func(file string) bool { return included[realPath(filepath.Dir(file))] })
}

// fluxNamespaces returns the targetNamespace of the Flux Kustomizations in the files, by the real path of their directory.
func fluxNamespaces(names []string) map[string]string {
	namespaces := map[string]string{}
	for _, name := range names {
		for _, doc := range documentsOf(name, "targetNamespace") {
			var o struct {
				APIVersion string `json:"apiVersion"`
				Spec       struct {
					Path            string `json:"path"`
					TargetNamespace string `json:"targetNamespace"`
				} `json:"spec"`
			}
			if json.Unmarshal(doc.JSON, &o) != nil || !strings.HasPrefix(o.APIVersion, fluxGroup) || o.Spec.Path == "" || strings.Contains(o.Spec.TargetNamespace, "$") {
				continue
			}
			// The path starts at the root of the repository, which is a directory above the file.
			for root := realPath(name); root != filepath.Dir(root); {
				root = filepath.Dir(root)
				if dir := realPath(filepath.Join(root, o.Spec.Path)); files.KustomizationFile(dir) != "" && namespaces[dir] == "" {
					namespaces[dir] = o.Spec.TargetNamespace
					break
				}
			}
		}
	}
	return namespaces
}

// Documents parses a file again. It returns nothing for a pipe or an unreadable file.
func Documents(name string) []manifest.Document { return documentsOf(name, "") }

// documentsOf parses a file if it contains the text. Load reports unreadable files.
func documentsOf(name, text string) []manifest.Document {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() || info.Size() > manifest.MaxFile {
		return nil
	}
	if data, _ := os.ReadFile(name); bytes.Contains(data, []byte(text)) {
		return manifest.Documents(name, data)
	}
	return nil
}

// realPath returns the absolute path without symbolic links, or the path itself if it does not exist.
func realPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		if resolved, err := filepath.EvalSymlinks(absolute); err == nil {
			return resolved
		}
	}
	return path
}
