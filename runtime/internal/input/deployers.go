package input

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/files"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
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
	doc := decoded(d.JSON)
	name := cmp.Or(textAt(doc, "spec.template.metadata.name"), textAt(doc, "metadata.name"))
	delete(doc, "metadata") // A chart's labels change with each version.
	r.mu.Lock()
	defer r.mu.Unlock()
	r.encrypted[name] = append(r.encrypted[name], Digest(doc))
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
		case kind == KindKustomization:
			r.addKustomization(o)
		case IsRelease(kind):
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
	d := o.About(snapshot.Warning, codeUnapplied, "", message, "use --follow, or review the edit and pass "+acceptHelp(o.Ref))
	d.Digest = Digest(content...)
	r.Unapplied = append(r.Unapplied, Gap{Diagnostic: d})
}

func (r *Revision) addRelease(o *snapshot.Object) {
	spec := specOf(o)
	isChart := o.GroupKind() == KindHelmRelease
	var settings []any
	for _, source := range sourcesOf(spec) {
		isChart = isChart || valueAt(source, "chart") != nil || valueAt(source, "helm") != nil
		if valueAt(source, "path") != nil || valueAt(source, "helm.valueFiles") != nil {
			settings = append(settings, pick(source, "repoURL", "path", "directory", "plugin", "helm.valueFiles"), withoutWorkloadFields(valueAt(source, "kustomize")))
		}
	}
	if settings != nil {
		generators := valueAt(decoded(o.Raw), "spec.generators")
		r.addUnapplied(o, "its sources or its destination changed, but Chancery does not apply them", settings, spec["destination"], generators)
	}
	if metadata := valueAt(spec, "syncPolicy.managedNamespaceMetadata"); metadata != nil {
		isApplied := slices.Contains(listAt(spec, "syncPolicy.syncOptions"), any("CreateNamespace=true"))
		generators := valueAt(decoded(o.Raw), "spec.generators")
		r.addUnapplied(o, "its managedNamespaceMetadata changed, but Chancery does not apply it", metadata, isApplied, spec["destination"], generators)
	}
	manifests, values := embeddedRouting(spec), releaseValues(o, spec, r.Snapshot)
	for _, field := range slices.Sorted(maps.Keys(values)) { // the spec has some of them only as text or by name
		manifests = append(manifests, embeddedRouting(values[field])...)
	}
	if manifests != nil {
		r.addUnapplied(o, "a route or guard in its values or postRenderers changed, but the chart is not rendered", manifests)
	}
	if r.hasUncheckedChart(o, spec) {
		r.addUnapplied(o, "its values changed, and its chart has routes or guards that are not rendered", withoutWorkloadValues(values))
	}
	if sources := r.unseenValues(o, spec); sources != nil {
		r.addUnapplied(o, "the values that it takes from valuesFrom changed, but they are encrypted or not in the input", sources)
	}
	if g, asksForRoute := ReleaseGap(o, r.Snapshot, r.StandIns); asksForRoute {
		r.addHidden(o, g)
		return
	}
	if exposing := exposingValues(values); len(exposing) > 0 {
		r.addUnapplied(o, "its values for a load balancer, allow list or ingress controller changed, but the chart is not rendered", exposing)
	}
	if isChart && r.options.Cluster == nil {
		r.OtherReleases++
	}
}

// hasUncheckedChart reports whether the chart of a release is in the input, and is a gap.
func (r *Revision) hasUncheckedChart(o *snapshot.Object, spec fields) bool {
	isGap := func(file string) bool {
		return slices.ContainsFunc(r.Gaps, func(g Gap) bool {
			return filepath.Base(g.Position.File) == "Chart.yaml" && realPath(g.Position.File) == file
		})
	}
	return slices.ContainsFunc(append(deployedPaths(o), textAt(spec, "chart.spec.chart")), func(dir string) bool {
		return dir != "" && findPath(o.Source.Position.File, filepath.Join(dir, "Chart.yaml"), isGap) != ""
	})
}

var workloadKey = regexp.MustCompile(`^(image.*|tag|resources|replicas|replicaCount)$`)

// withoutWorkloadValues returns the scalar values by path, so that a new image tag is not a change.
func withoutWorkloadValues(values any) fields {
	rest := fields{}
	walk(values, "", func(path, key string, value any) bool {
		_, isMap := value.(fields)
		_, isList := value.([]any)
		isKept := !workloadKey.MatchString(key)
		if isKept && !isMap && !isList {
			rest[path] = value
		}
		return isKept
	})
	return rest
}

// embeddedRouting returns the patches of a release that name a route or guard, and such manifests in values like extraObjects.
func embeddedRouting(spec any) (found []any) {
	// The routing keys are compared already, and have references such as parentRefs.
	walk(spec, "", func(path, key string, value any) bool {
		// Patches are items of lists. Some charts take manifests in a map, as objects or as text.
		text, _ := value.(string)
		isManifestText := key != "values" && strings.Contains(text, "apiVersion:")
		isManifest := textAt(value, "apiVersion") != "" && textAt(value, "kind") != ""
		isItem := strings.HasSuffix(path, "]") || isManifest || isManifestText
		hasInnerItems := key == "sources" || key == "postRenderers"
		if !isItem || hasInnerItems {
			return !routingKey.MatchString(key)
		}
		if text, _ := json.Marshal(value); routingKind.Match(text) || hasProductKind(value) { // only plain values
			found = append(found, value)
		}
		return false
	})
	return found
}

// hasProductKind reports whether a value is the manifest of a gateway or load balancer, as an object or as text.
func hasProductKind(value any) bool {
	text, _ := value.(string)
	group, _, hasGroup := strings.Cut(textAt(value, "apiVersion"), "/")
	isProducts := hasGroup && IsProductKind(snapshot.GroupKind{Group: group, Kind: textAt(value, "kind")})
	return isProducts || DeclaresRouting([]byte(text))
}

// unseenValues returns the entries of valuesFrom that can set a routing key, and whose content is unknown.
func (r *Revision) unseenValues(o *snapshot.Object, spec fields) (unseen []any) {
	for _, from := range listAt(spec, "valuesFrom") {
		target := textAt(from, "targetPath")
		setsOtherKey := target != "" && len(routingValues(nested(target, true))) == 0
		if _, isSeen := valuesFrom(o, from, r.Snapshot); !isSeen && !setsOtherKey {
			unseen = append(unseen, pick(from, "kind", "name", "valuesKey", "targetPath"), slices.Sorted(slices.Values(r.encrypted[textAt(from, "name")])))
		}
	}
	return unseen
}

// overlayFields are the fields of a Flux Kustomization that can add or edit any object.
var overlayFields = []string{"components", "patches", "patchesStrategicMerge", "patchesJson6902"}

func (r *Revision) addKustomization(o *snapshot.Object) {
	spec := specOf(o)
	settings := pick(spec, "sourceRef", "path", "targetNamespace", "namePrefix", "nameSuffix", "commonMetadata", "postBuild")
	r.addUnapplied(o, "its path, namespace, names or variables changed, but Chancery does not apply them", settings)
	for _, from := range listAt(spec, "postBuild.substituteFrom") {
		kind, name := textAt(from, "kind"), textAt(from, "name")
		for _, source := range r.variableSources(kind, name) {
			source.Message = "it changed, but Chancery does not apply the variables that a Kustomization takes from it"
			source.Help = "use --follow, or review the edit and pass " + acceptHelp(source.Object)
			r.Unapplied = append(r.Unapplied, Gap{Diagnostic: source})
		}
	}
	i := slices.IndexFunc(overlayFields, func(field string) bool { return len(listAt(spec, field)) > 0 })
	if i < 0 {
		return
	}
	g := Gap{Diagnostic: o.About(snapshot.Warning, codeUnapplied, "spec."+overlayFields[i], "the "+overlayFields[i]+" of the Kustomization are not applied",
		"use --follow, or pass the rendered manifests and then "+acceptHelp(o.Ref))}
	g.Digest = Digest(pick(spec, overlayFields...))
	if namespace := knownNamespace(textAt(spec, "targetNamespace")); namespace != "" {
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
			d := o.About(snapshot.Warning, codeUnapplied, "", "", "")
			d.Digest = Digest(o.Spec)
			sources = append(sources, d)
		}
	}
	for _, d := range r.Findings() {
		if d.Code == files.PendingSecret && d.Object.Kind == kind && d.Object.Name == name {
			d.Severity, d.Code, d.Digest = snapshot.Warning, codeUnapplied, cmp.Or(d.Digest, Digest(slices.Sorted(slices.Values(r.encrypted[name]))))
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
			if value := dataOf(o, name); value != "" {
				d := o.About(snapshot.Warning, codeUnapplied, "", "its key "+name+" changed, and may be the value of ${"+name+"}",
					"use --follow, or review the edit and pass "+acceptHelp(o.Ref))
				d.Digest = Digest(name, value)
				r.Unapplied = append(r.Unapplied, Gap{Diagnostic: d})
			}
		}
	}
}

var generatedSuffix = regexp.MustCompile(`-[a-z0-9]{10}$`)

// pick returns the values at dotted paths. It leaves out empty lists and objects, which mean the same as none.
func pick(object any, paths ...string) fields {
	picked := fields{}
	for _, path := range paths {
		value := valueAt(object, path)
		if list, isList := value.([]any); !isDisabled(value) && (!isList || len(list) > 0) {
			picked[path] = value
		}
	}
	return picked
}

// withoutWorkloadFields returns the fields of a kustomization that can affect routing, so that a new image tag is not a change.
func withoutWorkloadFields(kustomization any) fields {
	all, _ := kustomization.(fields)
	rest := fields{}
	maps.Copy(rest, all)
	delete(rest, "images")
	delete(rest, "replicas")
	return rest
}
