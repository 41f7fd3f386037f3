package environment

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/types"

	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// This file lists the files and objects of a kustomization without rendering it, so that an unchanged overlay costs little.

// outlinedFields are the fields of a kustomization that name all of their files, and add no route or guard other than those files'.
var outlinedFields = strings.Fields(`apiVersion kind metadata resources bases components namespace namePrefix nameSuffix
	labels commonLabels commonAnnotations images replicas patches patchesStrategicMerge patchesJson6902 replacements
	configMapGenerator secretGenerator generatorOptions`)

// kustomizationIn returns the kustomization file of a directory, or "". A Flux Kustomization can have a file of the same name.
func (t *tree) kustomizationIn(dir string) string {
	found := files.KustomizationFile(filepath.Join(t.root, dir))
	index := filepath.Join(dir, filepath.Base(found))
	if found == "" || slices.ContainsFunc(t.read(index).objects, isEntry) {
		return ""
	}
	return index
}

func (t *tree) addKustomization(index string, isNested bool) {
	dir := filepath.Dir(index)
	k := &target{location: filepath.Join(dir, ownFiles), index: index, sources: []gitops.Source{{Path: dir}}, files: map[string]bool{}}
	k.objects = t.outline(k, index)
	k.isEntry = slices.ContainsFunc(k.objects, isEntry)
	isOverlay := slices.ContainsFunc(slices.Collect(maps.Keys(k.files)), func(file string) bool { return !isWithin(dir, file) })
	// The kustomization above decides about a mere part of its directory.
	isPart := isNested && !isOverlay
	// A Component is read through the overlays that include it.
	isComponent := slices.ContainsFunc(t.read(index).objects, func(o snapshot.Ref) bool { return o.Kind == types.ComponentKind })
	if !isPart && !isComponent {
		t.targets = append(t.targets, k)
	}
}

// outline adds the files of a kustomization to a target, and returns the objects of its resources.
func (t *tree) outline(k *target, index string) (objects []snapshot.Ref) {
	dir := t.resolved(filepath.Dir(index))
	isRepeated := k.files[t.resolved(index)] // It can be a cycle.
	k.files[t.resolved(index)] = true
	var parsed types.Kustomization
	fields, err := helm.ParseValues(t.read(index).text)
	if isRepeated || err != nil || parsed.Unmarshal(t.read(index).text) != nil {
		k.needsRendering = true
		return nil
	}
	for field, value := range fields {
		k.needsRendering = k.needsRendering || !slices.Contains(outlinedFields, field)
		t.addNamedFiles(k, dir, value)
	}
	parsed.FixKustomization()
	for _, resource := range slices.Concat(parsed.Resources, parsed.Components) {
		path := filepath.Join(dir, resource)
		if inner := t.kustomizationIn(path); inner != "" {
			k.includes = append(k.includes, inclusion{dir, inner})
			objects = append(objects, t.outline(k, inner)...)
			continue
		}
		isList := func(o snapshot.Ref) bool { return o.Name == "" }
		k.needsRendering = k.needsRendering || t.read(path).err != nil || slices.ContainsFunc(t.read(path).objects, isList)
		objects = append(objects, t.read(path).objects...)
		if slices.ContainsFunc(t.read(path).objects, snapshot.Ref.IsRoute) {
			k.routeFiles = append(k.routeFiles, path)
		}
	}
	for i, o := range objects {
		objects[i].Name = parsed.NamePrefix + o.Name + parsed.NameSuffix
		if o.Namespace != "" {
			objects[i].Namespace = cmp.Or(parsed.Namespace, o.Namespace)
		}
	}
	return objects
}

// addNamedFiles adds each file that a text in a field names, also in a generator's form KEY=FILE.
func (t *tree) addNamedFiles(k *target, dir string, value any) {
	switch value := value.(type) {
	case map[string]any:
		t.addNamedFiles(k, dir, slices.Collect(maps.Values(value)))
	case []any:
		for _, item := range value {
			t.addNamedFiles(k, dir, item)
		}
	case string:
		_, afterKey, _ := strings.Cut(value, "=")
		for _, path := range []string{filepath.Join(dir, value), filepath.Join(dir, afterKey)} {
			if t.has(path) && !t.isDir(path) {
				k.files[path], k.files[t.resolved(path)] = true, true
			}
		}
	}
}

// inclusion is an entry of the resources or components in a directory's kustomization, which leads to another kustomization file.
type inclusion struct{ dir, index string }

// isOfOverlay reports whether the included kustomization is deployed too, as when staging includes ../production.
// A sibling named base or bases is only a part of its overlays, which may add its guards.
func (i inclusion) isOfOverlay() bool {
	included := filepath.Dir(i.index)
	isSibling := i.dir != "." && filepath.Dir(included) == filepath.Dir(i.dir)
	return isSibling && !slices.Contains([]string{"base", "bases"}, filepath.Base(included))
}
