package render

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// releaseKinds deploy manifests from a source that Chancery does not render.
var releaseKinds = []struct {
	snapshot.GroupKind
	noun string
}{{find.KindHelmRelease, "HelmRelease"}, {find.KindApplication, "Argo CD Application"}, {find.KindApplicationSet, "Argo CD ApplicationSet"}}

// ReleasesNote returns the single note about the releases of a snapshot and the Helm charts that -k left out, or nothing.
func ReleasesNote(s *snapshot.Snapshot, charts int) []snapshot.Diagnostic {
	var counts []string
	for _, k := range releaseKinds {
		if n := s.Len(k.GroupKind); n > 0 {
			counts = append(counts, report.Count(n, k.noun))
		}
	}
	if charts > 0 {
		counts = append(counts, report.Count(charts, "kustomize Helm chart"))
	}
	if len(counts) == 0 {
		return nil
	}
	return []snapshot.Diagnostic{{Severity: snapshot.Info, Code: gap.Releases, Help: "use --follow or --cluster, or pass their rendered manifests too",
		Message: "routes that these create from charts or other sources were not seen: " + strings.Join(counts, ", ")}}
}

// ReleaseGap returns the gap of a HelmRelease or Application that is not rendered, or false if its own values ask for no route.
// It also reads the objects of s that valuesFrom names. In either case, the gap's digest covers the values that can expose a workload.
func ReleaseGap(o *snapshot.Object, s *snapshot.Snapshot, standIns StandIns) (gap.Gap, bool) {
	spec := find.SpecOf(o)
	values, namespace := ReleaseValues(o, spec, s), cmp.Or(plain.TextAt(spec, "targetNamespace"), o.Namespace)
	if o.GroupKind() != find.KindHelmRelease {
		namespace = plain.TextAt(spec, "destination.namespace")
	}
	routing, g, field := classify.RoutingValues(values), gap.Gap{}, ""
	for _, path := range slices.Sorted(maps.Keys(routing)) {
		if n := classify.CountRoutes(routing[path]); n > 0 {
			g.Routes, field = g.Routes+n, cmp.Or(field, path)
			g.Hosts = append(g.Hosts, hostsOf(routing[path], standIns)...)
		}
	}
	exposing := classify.ExposingValues(values)
	if g.Routes == 0 {
		g.Digest = plain.Digest(exposing)
		return g, false
	}
	g.Diagnostic = o.About(snapshot.Warning, gap.Release, field, "the values ask for "+report.Count(g.Routes, "route")+", but the chart is not rendered",
		"use --follow, or pass the rendered manifests and then "+gap.AcceptHelp(o.Ref))
	g.Digest = plain.Digest(classify.RoutingDigest(values), g.Routes, exposing, namespace)
	if namespace != "" && !find.UnknownText.MatchString(namespace) {
		g.Namespaces = []string{namespace}
	}
	// A route can attach to a Gateway, or use a backend, in another namespace.
	plain.Walk(routing, "", func(_, key string, value any) bool {
		if other, ok := value.(string); ok && key == "namespace" && g.Namespaces != nil {
			g.Namespaces = append(g.Namespaces, other)
		}
		return true
	})
	return g, true
}

// ReleaseValues returns the values of a release, by the field that holds them.
func ReleaseValues(o *snapshot.Object, spec plain.Object, s *snapshot.Snapshot) plain.Object {
	values := plain.Object{"spec.values": spec["values"]}
	for _, from := range plain.ListAt(spec, "valuesFrom") {
		if value, isSeen := ValuesFrom(o, from, s); isSeen {
			values["spec.valuesFrom."+plain.TextAt(from, "name")] = plain.Nested(plain.TextAt(from, "targetPath"), value)
		}
	}
	for i, source := range find.SourcesOf(spec) {
		prefix := "spec.source.helm."
		if spec["sources"] != nil {
			prefix = "spec.sources[" + strconv.Itoa(i) + "].helm."
		}
		values[prefix+"valuesObject"], values[prefix+"values"] = plain.At(source, "helm.valuesObject"), parsed(plain.TextAt(source, "helm.values"))
		parameters := plain.Object{}
		for _, parameter := range plain.ListAt(source, "helm.parameters") {
			plain.Set(parameters, plain.TextAt(parameter, "name"), parsed(plain.TextAt(parameter, "value")))
		}
		values[prefix+"parameters"] = parameters
		for j, file := range plain.ListAt(source, "helm.valueFiles") {
			name, _ := file.(string)
			values[prefix+"valueFiles["+strconv.Itoa(j)+"]"] = valuesFile(o.Source.Position.File, plain.TextAt(source, "path"), name)
		}
	}
	return values
}

// ValuesFrom returns the values that an entry of a release's valuesFrom names, or false if the input lacks them.
func ValuesFrom(release *snapshot.Object, from any, s *snapshot.Snapshot) (any, bool) {
	name, key := plain.TextAt(from, "name"), cmp.Or(plain.TextAt(from, "valuesKey"), "values.yaml")
	for source := range s.List(snapshot.GroupKind{Kind: plain.TextAt(from, "kind")}) {
		// Both may get their namespace only when they are deployed.
		if name == source.Name && slices.Contains([]string{"", source.Namespace}, release.Namespace) {
			return parsed(DataOf(source, key)), true
		}
	}
	if release.Source.Position.File == "" {
		return nil, false
	}
	return generatedValues(filepath.Dir(release.Source.Position.File), name, key)
}

// generatedValues returns the file from which the kustomization of a directory generates a key of a ConfigMap, if it does.
func generatedValues(dir, name, key string) (any, bool) {
	for _, doc := range find.Documents(files.KustomizationFile(dir)) {
		for _, generator := range plain.ListAt(plain.Decode(doc.JSON), "configMapGenerator") {
			for _, entry := range plain.ListAt(generator, "files") {
				generatedKey, file, hasKey := strings.Cut(fmt.Sprint(entry), "=")
				if !hasKey {
					generatedKey, file = filepath.Base(generatedKey), generatedKey
				}
				if plain.TextAt(generator, "name") == name && generatedKey == key && filepath.IsLocal(file) {
					return firstDocument(filepath.Join(dir, file)), true
				}
			}
		}
	}
	return nil, false
}

func firstDocument(file string) any {
	docs := find.Documents(file)
	if len(docs) == 0 {
		return nil
	}
	return plain.Decode(docs[0].JSON)
}

// DataOf returns the value of a key of a ConfigMap or Secret, or "".
func DataOf(o *snapshot.Object, key string) string {
	switch spec := o.Spec.(type) {
	case *snapshot.ConfigMap:
		return spec.Data[key]
	case *snapshot.Secret:
		return string(spec.Data[key])
	}
	return ""
}

// valuesFile returns the content of an Application's values file if that is in the same repository, or nil. The name starts at the
// chart's directory, or with a reference such as "$values/" at the root of a repository.
func valuesFile(application, chart, name string) any {
	if strings.HasPrefix(name, "$") {
		_, name, _ = strings.Cut(name, "/")
		chart = ""
	}
	path := filepath.Join(chart, name)
	if application == "" || !filepath.IsLocal(path) {
		return nil
	}
	return firstDocument(find.Path(application, path, func(file string) bool { return len(find.Documents(file)) > 0 }))
}

// hostsOf returns patterns for the host names in the value of a routing key.
func hostsOf(value any, standIns StandIns) (hosts []string) {
	plain.Walk(value, "", func(_, key string, value any) bool {
		if host, _ := value.(string); host != "" && classify.IsHostKey(key) {
			hosts = append(hosts, strings.ToLower(find.UnknownText.ReplaceAllString(standIns.HostPattern(host), "*")))
		}
		return true
	})
	if len(hosts) < classify.CountRoutes(value) {
		return []string{"*"}
	}
	return hosts
}

// routingLine matches a routing key in YAML text.
var routingLine = regexp.MustCompile(`(?im)^\s*(ingress(es)?|(http)?routes?):`)

// parsed returns the value of YAML text. Text that only a template engine can complete counts as one value.
func parsed(text string) (value any) {
	switch {
	case yaml.Unmarshal([]byte(text), &value) == nil:
		return value
	case routingLine.MatchString(text):
		return plain.Object{"route": text}
	}
	return text
}
