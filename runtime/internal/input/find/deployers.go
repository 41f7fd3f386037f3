package find

import (
	"path/filepath"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// FluxGroup is the API group of a Flux Kustomization.
const FluxGroup = "kustomize.toolkit.fluxcd.io"

// The kinds of Flux and Argo CD that deploy other manifests.
var (
	KindHelmRelease    = snapshot.GroupKind{Group: "helm.toolkit.fluxcd.io", Kind: "HelmRelease"}
	KindApplication    = snapshot.GroupKind{Group: "argoproj.io", Kind: "Application"}
	KindApplicationSet = snapshot.GroupKind{Group: "argoproj.io", Kind: "ApplicationSet"}
	KindKustomization  = snapshot.GroupKind{Group: FluxGroup, Kind: "Kustomization"}
)

// IsRelease reports whether objects of the kind deploy manifests that are not in the input.
func IsRelease(kind snapshot.GroupKind) bool {
	return kind == KindHelmRelease || kind == KindApplication || kind == KindApplicationSet
}

// SpecOf returns the spec of an object of Flux or Argo CD. For an ApplicationSet, it is that of its Applications.
func SpecOf(o *snapshot.Object) plain.Object {
	path := "spec"
	if o.GroupKind() == KindApplicationSet {
		path = "spec.template.spec"
	}
	spec, _ := plain.At(plain.Decode(o.Raw), path).(plain.Object)
	return spec
}

// SourcesOf returns the sources of an Application. Argo CD ignores "source" if there is a list.
func SourcesOf(spec plain.Object) []any {
	if sources := plain.ListAt(spec, "sources"); len(sources) > 0 || spec["source"] == nil {
		return sources
	}
	return []any{spec["source"]}
}

// HasDeployer reports whether a file in the paths has a Flux Kustomization or HelmRelease, or an Application or ApplicationSet.
func HasDeployer(paths []string, known Texts) bool {
	isDeployer := func(doc manifest.Document) bool {
		kind := document.HeaderOf(doc).GroupKind()
		return IsRelease(kind) || kind == KindKustomization
	}
	groups := []string{".toolkit.fluxcd.io/", "argoproj.io/"}
	textOf := known.Lookup()
	return slices.ContainsFunc(files.List(paths), func(file string) bool {
		if text := textOf(file); text != nil && !containsAny(text, groups) {
			return false
		}
		return slices.ContainsFunc(DocumentsWith(file, groups...), isDeployer)
	})
}

// DeployedPaths returns the directories from which a Flux Kustomization, Application or ApplicationSet takes manifests.
func DeployedPaths(o *snapshot.Object) (paths []string) {
	// A manifest on standard input has no repository in which its path could start.
	if o.Source.Position.File == "<stdin>" {
		return nil
	}
	for _, t := range Targets(o.GroupKind(), o.Raw) {
		paths = append(paths, filepath.Clean("./"+t.FixedPath()))
	}
	slices.Sort(paths)
	// "." exists in every directory, and usually belongs to another repository.
	return slices.DeleteFunc(paths, func(path string) bool { return path == "." || !filepath.IsLocal(path) })
}
