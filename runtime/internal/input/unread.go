package input

import (
	"path/filepath"
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/kustomize"
	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// addUnreadPaths adds a gap for each deployer with a directory in the checkout that the command did not read, as when it gets
// clusters/production without --follow. A path that the checkout lacks belongs to another repository.
func (r *Revision) addUnreadPaths() {
	if r.IsFollowed() {
		return
	}
	names := sync.OnceValue(r.objectNames)
	for _, o := range r.deployers {
		for _, path := range find.DeployedPaths(o) {
			dir := find.Path(o.Source.Position.File, path, find.IsDirectory)
			if dir == "" || r.wasGiven(dir) || !hasOtherRouting(dir, names()) {
				continue
			}
			g := Gap{Diagnostic: o.About(snapshot.Warning, gap.Unapplied, "", "it deploys the directory "+path+", which is not in the input",
				"use --follow, pass the whole repository, or pass "+gap.AcceptHelp(o.Ref))}
			// The directory can lead to any other file, so it counts as edited unless both sides are the same checkout.
			g.Digest = plain.Digest(dir)
			r.addHidden(o, g)
			break
		}
	}
}

// wasGiven reports whether a directory lies in a path whose files were all read.
func (r *Revision) wasGiven(dir string) bool {
	return slices.ContainsFunc(slices.Concat(r.Paths, r.options.With), func(root string) bool {
		relative, inside := find.Below(root, dir)
		readsOnlyResources := r.options.Kustomize && kustomize.FileAt(root) != ""
		return relative == "." || (inside && !readsOnlyResources)
	})
}

// objectNames returns the objects of the revision as KIND/NAME. A manifest often gets its namespace only when it is deployed.
func (r *Revision) objectNames() map[string]bool {
	names := map[string]bool{}
	for _, o := range slices.Concat(objects.Of(r.Snapshot), r.deployers) {
		names[o.Kind+"/"+o.Name] = true
	}
	return names
}

// hasOtherRouting reports whether a directory may deploy an object that affects routing and is not among the names. It is false
// if the input is the rendered output of that directory.
func hasOtherRouting(dir string, names map[string]bool) bool {
	list := []string{files.KustomizationFile(dir)}
	if list[0] == "" {
		list = files.List([]string{dir})
	}
	isOther := func(doc manifest.Document) bool {
		o := document.HeaderOf(doc)
		kind := o.GroupKind()
		isRouting := api.Known(kind) && kind.Group != ""
		deploysMore := find.IsRelease(kind) || kind == find.KindKustomization
		return (isRouting || deploysMore) && !names[o.Kind+"/"+o.Metadata.Name]
	}
	return slices.ContainsFunc(list, func(file string) bool {
		if kustomize.FileAt(file) == "" {
			return filepath.Base(file) == "Chart.yaml" || slices.ContainsFunc(find.Documents(file), isOther)
		}
		built, err := kustomize.Build(file, kustomize.Options{LocalOnly: true})
		return err != nil || built.Charts > 0 || slices.ContainsFunc(built.Documents, isOther)
	})
}
