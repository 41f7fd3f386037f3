package input

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/files"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// kustomizationAt returns the kustomization file that a path is or directly contains, or "".
func kustomizationAt(path string) string {
	if file := files.KustomizationFile(filepath.Dir(path)); file == filepath.Clean(path) {
		return file
	}
	return files.KustomizationFile(path)
}

// render builds the kustomization at a path as kubectl kustomize does, without plugins or Helm. Each document has the
// position of the resource from which it was built.
func render(path string) (docs []manifest.Document, ok bool, err error) {
	file := kustomizationAt(path)
	if file == "" {
		return nil, false, nil
	}
	docs, err = new(kustomizeFS).build(file)
	return docs, err == nil, err
}

// KustomizeOn renders a kustomization as Flux does: it may read any file that the file system offers. The remote resources are left
// out and returned.
func KustomizeOn(disk filesys.FileSystem, file string) (docs []manifest.Document, remote []string, err error) {
	fs := &kustomizeFS{FileSystem: disk, localOnly: true, unrestricted: true}
	docs, err = fs.build(file)
	return docs, fs.remote, errors.Unwrap(err)
}

// build renders a kustomization file. It can be called once.
func (fs *kustomizeFS) build(file string) (docs []manifest.Document, err error) {
	defer func() {
		if r := recover(); r != nil { // kustomize panics on some invalid patches
			err = fmt.Errorf("%v", r)
		}
		if err != nil {
			err = fmt.Errorf("rendering %s: %w", file, err)
		}
	}()
	dir := filepath.Dir(file)
	fs.linked = map[string]string{}
	options := krusty.MakeDefaultOptions()
	if fs.unrestricted {
		options.LoadRestrictions = types.LoadRestrictionsNone
	} else {
		fs.FileSystem = filesys.MakeFsOnDisk()
		if fs.root, err = os.Stat(file); err != nil {
			return nil, err
		}
	}
	built, err := krusty.MakeKustomizer(options).Run(fs, dir)
	if fs.rejected != nil { // kustomize reports an unreadable kustomization as missing
		err = fs.rejected
	}
	if err != nil {
		return nil, err
	}
	sources := resourceFiles{}
	for _, r := range built.Resources() {
		source := snapshot.Source{Position: snapshot.Position{File: file, Line: 1}}
		if origin, _ := r.GetOrigin(); origin != nil && origin.Repo == "" && origin.Path != "" && !strings.Contains(origin.Path, "://") {
			source = sources.find(fs.FileSystem, filepath.Join(dir, origin.Path), r.GetKind(), r.GetName())
		}
		if err := r.SetOrigin(nil); err != nil {
			return nil, err
		}
		text, err := r.AsYAML()
		if err != nil {
			return nil, err
		}
		for _, d := range manifest.Documents(file, text) {
			d.Position, d.Text = source.Position, source.Text
			docs = append(docs, d)
		}
	}
	return docs, nil
}

// kustomizeFS applies the YAML expansion limit to the files that kustomize reads, and enables origin annotations in the
// root kustomization.
type kustomizeFS struct {
	filesys.FileSystem
	// namespace, if set, replaces that of the root kustomization.
	namespace string
	// localOnly leaves out Helm charts and remote resources.
	localOnly bool
	// unrestricted lifts kustomize's load restrictions. FileSystem must then be set.
	unrestricted bool

	root     os.FileInfo
	rejected error
	// linked maps the real path of a kustomization file to the directory that it is used in.
	linked map[string]string
	// read lists the files that kustomize read, and remote the resources that were left out.
	read, remote []string
	// charts and plugins count the helmCharts that were left out, and the generators and transformers.
	charts, plugins int
}

// needsOtherTools reports whether a failure can be due to a part that is not rendered, such as the target of a patch.
func (fs *kustomizeFS) needsOtherTools() bool { return len(fs.remote)+fs.charts+fs.plugins > 0 }

// ReadFile implements filesys.FileSystem.
func (fs *kustomizeFS) ReadFile(name string) ([]byte, error) {
	info, err := os.Stat(name) // the file may exist only in FileSystem
	reject := func(err error) ([]byte, error) {
		fs.rejected = fmt.Errorf("%s: %w", name, err)
		return nil, fs.rejected
	}
	if err == nil && info.Size() > manifest.MaxFile {
		return reject(fmt.Errorf("the file exceeds the limit of %d bytes", manifest.MaxFile))
	}
	data, err := fs.FileSystem.ReadFile(name)
	if err != nil {
		return nil, err
	}
	if err := manifest.CheckExpansion(data); err != nil {
		return reject(err)
	}
	fs.read = append(fs.read, name)
	var k types.Kustomization
	dir, isKustomization := fs.linked[name]
	if fs.unrestricted { // kustomize then reads a file by the name that it was given
		dir, isKustomization = filepath.Dir(name), slices.Contains(konfig.RecognizedKustomizationFileNames(), filepath.Base(name))
	}
	if !isKustomization || k.Unmarshal(data) != nil {
		return data, nil
	}
	var whole map[string]any
	if err := yaml.Unmarshal(data, &whole); err != nil {
		return reject(err)
	}
	if err := checkInline(whole); err != nil {
		return reject(err)
	}
	isRoot := os.SameFile(info, fs.root)
	if whole == nil || !isRoot && !fs.localOnly {
		return data, nil
	}
	if fs.localOnly {
		fs.omitRemote(dir, &k, whole)
	}
	if isRoot {
		whole["namespace"] = cmp.Or(fs.namespace, k.Namespace)
	}
	// The field also keeps a kustomization from being empty after omitRemote.
	whole["buildMetadata"] = append(k.BuildMetadata, types.OriginAnnotations)
	return yaml.Marshal(whole)
}

// checkInline applies the expansion limit to the strings of a kustomization, which can be inline patches.
func checkInline(value any) (err error) {
	switch value := value.(type) {
	case string:
		return manifest.CheckExpansion([]byte(value))
	case []any:
		for _, v := range value {
			err = errors.Join(err, checkInline(v))
		}
	case map[string]any:
		for _, v := range value {
			err = errors.Join(err, checkInline(v))
		}
	}
	return err
}

// resourceFiles caches the objects of resource files by file name.
type resourceFiles map[string][]declaredObject

type declaredObject struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name      string `json:"name"`
		Namespace string `json:"namespace"`
	} `json:"metadata"`
	source snapshot.Source
}

func (o *declaredObject) ref() snapshot.Ref {
	group, _ := path.Split(o.APIVersion)
	return snapshot.Ref{Group: strings.TrimSuffix(group, "/"), Kind: o.Kind, Namespace: cmp.Or(o.Metadata.Namespace, "default"), Name: o.Metadata.Name}
}

// find returns the source of a rendered object, whose name may have gained a prefix and a suffix.
func (f resourceFiles) find(disk filesys.FileSystem, file, kind, name string) snapshot.Source {
	if f[file] == nil {
		data, _ := disk.ReadFile(file) // only the line number depends on it
		for _, d := range manifest.Documents(file, data) {
			o := declaredObject{source: snapshot.Source{Position: d.Position, Text: d.Text}}
			if json.Unmarshal(d.JSON, &o) == nil {
				f[file] = append(f[file], o)
			}
		}
	}
	best := declaredObject{source: snapshot.Source{Position: snapshot.Position{File: file, Line: 1}}}
	for _, o := range f[file] {
		if o.Kind == kind && len(o.Metadata.Name) > len(best.Metadata.Name) && strings.Contains(name, o.Metadata.Name) {
			best = o
		}
	}
	return best.source
}
