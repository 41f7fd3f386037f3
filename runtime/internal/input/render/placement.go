package render

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/kustomize"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// This file gives the objects of -k the namespaces that Flux and Argo CD give them. Those take precedence over
// --default-namespace. A directory that several objects deploy is checked in each of their namespaces.

// addTargets records the directories that the deployers of a file deploy. root is the path in which the file was found.
func (d *Kustomizations) addTargets(root, file string) {
	for _, doc := range find.DocumentsWith(file, find.FluxGroup, find.KindApplication.Group) {
		kind := document.HeaderOf(doc).GroupKind()
		if kind != find.KindKustomization && !d.preview { // like --default-namespace, a destination applies only to previews
			continue
		}
		for name, value := range d.Vars {
			doc.JSON = bytes.ReplaceAll(doc.JSON, []byte("${"+name+"}"), bytes.Trim(document.Encode(value), `"`))
		}
		for _, t := range find.Targets(kind, doc.JSON) {
			path, hasFixedPath := filepath.Clean("./"+t.FixedPath()), t.FixedPath() == t.Path
			// "." exists in every directory, and usually belongs to another repository.
			isForeign := path == "." && hasFixedPath && !t.IsBootstrap
			if isForeign || t.IsParameter {
				continue
			}
			dir := find.RealPath(filepath.Join(root, path))
			if !find.IsDirectory(dir) {
				dir = find.Path(file, path, find.IsDirectory)
			}
			written := t.Placement
			t.Placement = find.Placement{Override: find.KnownNamespace(written.Override), Fallback: find.KnownNamespace(written.Fallback)}
			if hasFixedPath {
				d.targets[dir] = append(d.targets[dir], t)
			} else {
				t.Placement = find.Placement{}
			}
			if cmp.Or(t.Placement.Override, t.Placement.Fallback) != cmp.Or(written.Override, written.Fallback) && dir != "" {
				d.unplaced = append(d.unplaced, unplacedTarget{doc, dir, written})
			}
		}
	}
}

// unplacedTarget is a deployer that gives a namespace to objects below dir, with a template or variable in that namespace or in its path.
type unplacedTarget struct {
	deployer manifest.Document
	dir      string
	written  find.Placement
}

// addUnplacedGaps adds a gap for each such deployer that may move a route or guard of the files.
func (d *Kustomizations) addUnplacedGaps(names []string) {
	for _, t := range d.unplaced {
		isMoved := func(doc manifest.Document) bool {
			h := document.HeaderOf(doc)
			takesNamespace := t.written.Override != "" || h.Metadata.Namespace == ""
			return takesNamespace && classify.RoleOf(h.GroupKind()) != classify.NoRole && h.Ref("").Namespace != ""
		}
		hasMoved := func(file string) bool {
			_, isInside := find.Below(t.dir, file)
			return isInside && slices.ContainsFunc(d.unmovedDocuments(file, t.dir), isMoved)
		}
		if !slices.ContainsFunc(names, hasMoved) {
			continue
		}
		ref, namespace := document.HeaderOf(t.deployer).Ref(""), cmp.Or(t.written.Override, t.written.Fallback)
		note := snapshot.Diagnostic{Severity: snapshot.Warning, Code: gap.Unapplied, Object: ref, Position: t.deployer.Position, Digest: plain.Digest(namespace),
			Message: "its routes and guards are not checked in the namespace " + namespace + ", because -k does not expand its templates and variables",
			Help:    "use --follow, pass --var for a variable, or pass " + gap.AcceptHelp(ref)}
		d.Gaps = append(d.Gaps, gap.Gap{Diagnostic: note, Namespaces: []string{}})
	}
}

// unmovedDocuments returns the objects that a manifest or kustomization below dir has before a deployer moves them.
func (d *Kustomizations) unmovedDocuments(file, dir string) []manifest.Document {
	isOnlyIncluded := d.Consumed[find.RealPath(file)] && d.rendered[file] == nil && find.RealPath(file) != indexOf(dir)
	switch {
	case isOnlyIncluded:
		return nil
	case kustomize.FileAt(file) == "":
		return find.Documents(file)
	}
	built, _ := kustomize.Build(file, kustomize.Options{LocalOnly: true}) // add reports a failure
	return built.Documents
}

// placementsOf returns the distinct placements of a manifest, kustomization file or Chart.yaml, or nil if nothing deploys it directly.
func (d *Kustomizations) placementsOf(file string) (all []find.Placement) {
	if len(d.targets) == 0 {
		return nil
	}
	file = filepath.Join(find.RealPath(filepath.Dir(file)), filepath.Base(file))
	for dir := filepath.Dir(file); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		index := indexOf(dir)
		if index != "" && index != file {
			break
		}
		name, _ := filepath.Rel(dir, file) // both are absolute
		for _, t := range d.targets[dir] {
			isSelected, err := t.Directory.Matcher() // with an invalid pattern, Argo CD deploys nothing
			isListed := err == nil && isSelected(name)
			isDeployed := isListed || index == file
			if isDeployed && !slices.Contains(all, t.Placement) {
				all = append(all, t.Placement)
			}
		}
	}
	return all
}

// indexOf returns the kustomization file or Chart.yaml that decides which files below a directory are deployed, or "".
func indexOf(dir string) string {
	chart := filepath.Join(dir, "Chart.yaml")
	if _, err := os.Stat(chart); err != nil {
		chart = ""
	}
	return cmp.Or(files.KustomizationFile(dir), chart)
}

// build renders a kustomization once for each of its placements.
func (d *Kustomizations) build(file string, localOnly bool) (built kustomize.Result, err error) {
	placements := d.placementsOf(file)
	if placements == nil {
		placements = []find.Placement{{}}
	}
	var all []manifest.Document
	for i, p := range placements {
		if i == 0 || p.Override != placements[i-1].Override {
			built, err = kustomize.Build(file, kustomize.Options{Namespace: p.Override, LocalOnly: localOnly, SkipsLink: d.SkipsLink})
		}
		if err != nil {
			return built, err
		}
		all = appendPlaced(all, built.Documents, find.Placement{Fallback: p.Fallback})
	}
	built.Documents = all
	return built, nil
}

// addPlain copies the objects of a file for each of its placements. It returns false if the file needs no change.
func (d *Kustomizations) addPlain(file string) bool {
	placements := d.placementsOf(file)
	isIncluded := placements != nil && d.Consumed[find.RealPath(file)] // a kustomization has it too, and hides it from the reader
	isMoved := slices.ContainsFunc(placements, func(p find.Placement) bool { return p != find.Placement{} })
	if !isMoved && !isIncluded {
		return false
	}
	docs := find.Documents(file)
	isObject := func(doc manifest.Document) bool { return document.HeaderOf(doc).Metadata.Name != "" }
	if kustomize.FileAt(file) != "" || !slices.ContainsFunc(docs, isObject) {
		return false
	}
	var all []manifest.Document
	for _, p := range placements {
		all = appendPlaced(all, docs, p)
	}
	if isIncluded {
		all = d.withoutRepeated(file, all)
	}
	d.rendered[file] = all
	return len(all) > 0
}

// appendPlaced appends a placed copy of the documents, except for the objects that an earlier placement has put in the same namespace.
func appendPlaced(all, docs []manifest.Document, p find.Placement) []manifest.Document {
	docs = slices.Clone(docs)
	document.SetNamespace(docs, p.Override, true)
	document.SetNamespace(docs, p.Fallback, false)
	seen := map[snapshot.Ref]bool{}
	for _, doc := range all {
		seen[document.HeaderOf(doc).Ref("")] = true
	}
	return append(all, slices.DeleteFunc(docs, func(doc manifest.Document) bool { return seen[document.HeaderOf(doc).Ref("")] })...)
}

// addUnrendered records a Chart.yaml or a failed kustomization, whose files are read as written.
func (d *Kustomizations) addUnrendered(index string) {
	if placements := d.placementsOf(index); placements != nil {
		d.unrendered[find.RealPath(filepath.Dir(index))] = placements[0]
	}
}

// UnrenderedNamespace returns a default namespace for a file of a chart or failed kustomization, or "".
func (d *Kustomizations) UnrenderedNamespace(file string) string {
	if len(d.unrendered) == 0 || d.Consumed[find.RealPath(file)] {
		return ""
	}
	for dir := find.RealPath(file); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if p, found := d.unrendered[dir]; found {
			return cmp.Or(p.Override, p.Fallback)
		}
	}
	return ""
}
