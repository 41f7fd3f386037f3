package input

import (
	"bytes"
	"cmp"
	"maps"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/render"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// A deployer is a Flux or Argo CD object that renders other manifests. This file finds the input that they hide.

// recordDeployer keeps a document if it is a deployer. A snapshot has only one of the versions that several overlays define.
func (r *Revision) recordDeployer(d *manifest.Document) {
	if !bytes.Contains(d.JSON, []byte(".toolkit.fluxcd.io/")) && !bytes.Contains(d.JSON, []byte(`"argoproj.io/`)) {
		return
	}
	o, _ := api.Decode(bytes.Clone(d.JSON), snapshot.Source{Position: d.Position, Text: d.Text}, nil)
	if o == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deployers = append(r.deployers, o)
}

// recordEncrypted keeps the digest of a Secret that SOPS or Sealed Secrets encrypted, which is not in the snapshot.
func (r *Revision) recordEncrypted(d *manifest.Document) {
	if !bytes.Contains(d.JSON, []byte("ENC[")) && !bytes.Contains(d.JSON, []byte(`"encryptedData"`)) {
		return
	}
	doc := plain.Decode(d.JSON)
	name := cmp.Or(plain.TextAt(doc, "spec.template.metadata.name"), plain.TextAt(doc, "metadata.name"))
	delete(doc, "metadata") // A chart's labels change with each version.
	r.mu.Lock()
	defer r.mu.Unlock()
	r.encrypted[name] = append(r.encrypted[name], plain.Digest(doc))
}

// HasEncrypted reports whether the revision has an encrypted Secret.
func (r *Revision) HasEncrypted() bool { return len(r.encrypted) > 0 }

// Encrypted returns the digests of the encrypted Secrets of that name, in any namespace. A cluster has none to compare them with.
func (r *Revision) Encrypted(name string) []string {
	if r.options.Cluster != nil {
		return nil
	}
	return slices.Sorted(slices.Values(r.encrypted[name]))
}

// addDeployerGaps adds the gaps and the unapplied settings of the deployers.
func (r *Revision) addDeployerGaps() {
	if r.IsFollowed() {
		return
	}
	for _, o := range r.deployers {
		switch kind := o.GroupKind(); {
		case kind == find.KindKustomization:
			r.addKustomization(o)
		case find.IsRelease(kind):
			r.addRelease(o)
		}
	}
}

// addHidden records input that a deployer hides. With --cluster, its objects were read from there, but its edits are not applied.
func (r *Revision) addHidden(o *snapshot.Object, g Gap) {
	manifest.Resolve(o.Source, &g.Diagnostic)
	if r.options.Cluster != nil {
		r.Unapplied = append(r.Unapplied, g)
	} else {
		r.Gaps = append(r.Gaps, g)
	}
}

func (r *Revision) addUnapplied(o *snapshot.Object, message string, content ...any) {
	d := o.About(snapshot.Warning, gap.Unapplied, "", message, "use --follow, or review the edit and pass "+gap.AcceptHelp(o.Ref))
	d.Digest = plain.Digest(content...)
	r.Unapplied = append(r.Unapplied, Gap{Diagnostic: d})
}

func (r *Revision) addRelease(o *snapshot.Object) {
	spec := find.SpecOf(o)
	isChart := o.GroupKind() == find.KindHelmRelease
	var settings []any
	for _, source := range find.SourcesOf(spec) {
		isChart = isChart || plain.At(source, "chart") != nil || plain.At(source, "helm") != nil
		if plain.At(source, "path") != nil || plain.At(source, "helm.valueFiles") != nil {
			settings = append(settings, plain.Pick(source, "repoURL", "path", "directory", "plugin", "helm.valueFiles"), classify.WithoutWorkloadFields(plain.At(source, "kustomize")))
		}
	}
	if settings != nil {
		generators := plain.At(plain.Decode(o.Raw), "spec.generators")
		r.addUnapplied(o, "its sources or its destination changed, but Chancery does not apply them", settings, spec["destination"], generators)
	}
	if metadata := plain.At(spec, "syncPolicy.managedNamespaceMetadata"); metadata != nil {
		isApplied := slices.Contains(plain.ListAt(spec, "syncPolicy.syncOptions"), any("CreateNamespace=true"))
		generators := plain.At(plain.Decode(o.Raw), "spec.generators")
		r.addUnapplied(o, "its managedNamespaceMetadata changed, but Chancery does not apply it", metadata, isApplied, spec["destination"], generators)
	}
	manifests, values := classify.EmbeddedRouting(spec), render.ReleaseValues(o, spec, r.Snapshot)
	for _, field := range slices.Sorted(maps.Keys(values)) { // the spec has some of them only as text or by name
		manifests = append(manifests, classify.EmbeddedRouting(values[field])...)
	}
	if manifests != nil {
		r.addUnapplied(o, "a route or guard in its values or postRenderers changed, but the chart is not rendered", manifests)
	}
	if r.hasUncheckedChart(o, spec) {
		r.addUnapplied(o, "its values changed, and its chart has routes or guards that are not rendered", classify.WithoutWorkloadValues(values))
	}
	if sources := r.unseenValues(o, spec); sources != nil {
		r.addUnapplied(o, "the values that it takes from valuesFrom changed, but they are encrypted or not in the input", sources)
	}
	if g, asksForRoute := render.ReleaseGap(o, r.Snapshot, r.StandIns); asksForRoute {
		r.addHidden(o, g)
		return
	}
	if exposing := classify.ExposingValues(values); len(exposing) > 0 {
		r.addUnapplied(o, "its values for a load balancer, allow list or ingress controller changed, but the chart is not rendered", exposing)
	}
	if isChart && r.options.Cluster == nil {
		r.OtherReleases++
	}
}

// hasUncheckedChart reports whether the chart of a release is in the input, and is a gap.
func (r *Revision) hasUncheckedChart(o *snapshot.Object, spec plain.Object) bool {
	isGap := func(file string) bool {
		return slices.ContainsFunc(r.Gaps, func(g Gap) bool {
			return filepath.Base(g.Position.File) == "Chart.yaml" && find.RealPath(g.Position.File) == file
		})
	}
	return slices.ContainsFunc(append(find.DeployedPaths(o), plain.TextAt(spec, "chart.spec.chart")), func(dir string) bool {
		return dir != "" && find.Path(o.Source.Position.File, filepath.Join(dir, "Chart.yaml"), isGap) != ""
	})
}

// unseenValues returns the entries of valuesFrom that can set a routing key, and whose content is unknown.
func (r *Revision) unseenValues(o *snapshot.Object, spec plain.Object) (unseen []any) {
	for _, from := range plain.ListAt(spec, "valuesFrom") {
		target := plain.TextAt(from, "targetPath")
		setsOtherKey := target != "" && len(classify.RoutingValues(plain.Nested(target, true))) == 0
		if _, isSeen := render.ValuesFrom(o, from, r.Snapshot); !isSeen && !setsOtherKey {
			unseen = append(unseen, plain.Pick(from, "kind", "name", "valuesKey", "targetPath"), slices.Sorted(slices.Values(r.encrypted[plain.TextAt(from, "name")])))
		}
	}
	return unseen
}

// overlayFields are the fields of a Flux Kustomization that can add or edit any object.
var overlayFields = []string{"components", "patches", "patchesStrategicMerge", "patchesJson6902"}

func (r *Revision) addKustomization(o *snapshot.Object) {
	spec := find.SpecOf(o)
	settings := plain.Pick(spec, "sourceRef", "path", "targetNamespace", "namePrefix", "nameSuffix", "commonMetadata", "postBuild")
	r.addUnapplied(o, "its path, namespace, names or variables changed, but Chancery does not apply them", settings)
	for _, from := range plain.ListAt(spec, "postBuild.substituteFrom") {
		kind, name := plain.TextAt(from, "kind"), plain.TextAt(from, "name")
		for _, source := range r.variableSources(kind, name) {
			source.Message = "it changed, but Chancery does not apply the variables that a Kustomization takes from it"
			source.Help = "use --follow, or review the edit and pass " + gap.AcceptHelp(source.Object)
			r.Unapplied = append(r.Unapplied, Gap{Diagnostic: source})
		}
	}
	i := slices.IndexFunc(overlayFields, func(field string) bool { return len(plain.ListAt(spec, field)) > 0 })
	if i < 0 {
		return
	}
	g := Gap{Diagnostic: o.About(snapshot.Warning, gap.Unapplied, "spec."+overlayFields[i], "the "+overlayFields[i]+" of the Kustomization are not applied",
		"use --follow, or pass the rendered manifests and then "+gap.AcceptHelp(o.Ref))}
	g.Digest = plain.Digest(plain.Pick(spec, overlayFields...))
	if namespace := find.KnownNamespace(plain.TextAt(spec, "targetNamespace")); namespace != "" {
		g.Namespaces = []string{namespace}
	}
	r.addHidden(o, g)
}

// variableSources returns a diagnostic with a digest for each ConfigMap or Secret of that name. It ignores the namespace, which
// the files of a Flux repository often lack.
func (r *Revision) variableSources(kind, name string) (sources []snapshot.Diagnostic) {
	for o := range r.List(snapshot.GroupKind{Kind: kind}) {
		// kustomize appends a hash to the name of a generated object.
		if o.Name == name || generatedSuffix.ReplaceAllString(o.Name, "") == name {
			d := o.About(snapshot.Warning, gap.Unapplied, "", "", "")
			d.Digest = plain.Digest(o.Spec)
			sources = append(sources, d)
		}
	}
	for _, d := range r.Findings() {
		if d.Code == files.PendingSecret && d.Object.Kind == kind && d.Object.Name == name {
			d.Severity, d.Code, d.Digest = snapshot.Warning, gap.Unapplied, cmp.Or(d.Digest, plain.Digest(slices.Sorted(slices.Values(r.encrypted[name]))))
			sources = append(sources, d)
		}
	}
	return sources
}

// addVariableConfigMaps records the ConfigMaps that have a value for a variable with a stand-in. The Flux Kustomization that
// substitutes it can be in another repository.
func (r *Revision) addVariableConfigMaps() {
	if r.IsFollowed() || r.options.Cluster != nil {
		return
	}
	variables := r.Variables()
	for o := range r.List(snapshot.KindConfigMap) {
		for _, name := range variables {
			if value := render.DataOf(o, name); value != "" {
				d := o.About(snapshot.Warning, gap.Unapplied, "", "its key "+name+" changed, and may be the value of ${"+name+"}",
					"use --follow, or review the edit and pass "+gap.AcceptHelp(o.Ref))
				d.Digest = plain.Digest(name, value)
				r.Unapplied = append(r.Unapplied, Gap{Diagnostic: d})
			}
		}
	}
}

var generatedSuffix = regexp.MustCompile(`-[a-z0-9]{10}$`)
