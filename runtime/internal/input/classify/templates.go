package classify

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// This file classifies the templates of a chart, for the parts that helm cannot render.

// kindsIn returns the kinds that a template writes. "" stands for a document whose kind comes from the values.
func kindsIn(source string) (kinds []string) {
	for doc := range strings.SplitSeq(source, "\n---") {
		matches := kindLine.FindAllStringSubmatch(doc, -1)
		for _, match := range matches {
			kinds = append(kinds, match[1])
		}
		if matches == nil && containsAny(doc, "kind:", "toYaml", "tpl ") {
			kinds = append(kinds, "")
		}
	}
	return kinds
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// IsWorkloadTemplate reports whether a template writes only workloads and the further kinds.
func IsWorkloadTemplate(source string, further ...string) bool {
	kinds, allowed := kindsIn(source), slices.Concat(workloadKinds, further)
	return kinds != nil && !slices.ContainsFunc(kinds, func(kind string) bool { return !slices.Contains(allowed, kind) })
}

func isNotes(t *helm.Template) bool { return strings.HasSuffix(t.Name, "NOTES.txt") }

// IsRouteTemplate reports whether a template or its helpers write a route or guard.
func IsRouteTemplate(all helm.Templates, t *helm.Template) bool {
	source := all.Source(t)
	// These kinds can mention a route's kind, as in the rules of a Role.
	isOther := isNotes(t) || IsWorkloadTemplate(source, "NetworkPolicy", "SealedSecret", "CustomResourceDefinition")
	return !isOther && DeclaresRouting([]byte(source))
}

// MayOmit reports whether a template shows its kinds, and no route or guard. One that only includes a missing library can write any kind.
func MayOmit(all helm.Templates, t *helm.Template) bool {
	hasOtherKinds := kindsIn(all.Source(t)) != nil && !IsRouteTemplate(all, t)
	return hasOtherKinds || isNotes(t)
}

// usageOf returns a function that reports whether a template uses a value that may affect access.
func usageOf(all helm.Templates, t *helm.Template, values plain.Object) func(Edit) bool {
	paths := helm.ReferencesIn(all.Source(t), t.Scope)
	// The function tpl evaluates the references in a value.
	used := valuesWhere(values, func(e Edit) bool { return paths.Overlap(e.Keys...) })
	paths = append(paths, helm.ReferencesIn(fmt.Sprint(used), t.Scope)...)
	// A harmless key counts if a route names it, as in {{ if .Values.env.public }}. The tag of an image is only a label there.
	var named helm.References
	if DeclaresRouting([]byte(t.Text)) {
		named = slices.DeleteFunc(helm.ReferencesIn(t.Text, t.Scope), func(path string) bool {
			return strings.Contains(path, "image") || !Edit{Keys: strings.Split(path, ".")}.isHarmlessValue()
		})
	}
	takesAll := slices.Contains(paths, "")
	return func(e Edit) bool {
		if !takesAll && !paths.Overlap(e.Keys...) {
			return false
		}
		return named.Overlap(e.Keys...) || !e.isHarmlessValue()
	}
}

// TemplatesDigest identifies the text and values of those selected templates that can affect routing. values include the defaults.
func TemplatesDigest(all helm.Templates, selected []*helm.Template, values plain.Object) string {
	guards := fmt.Sprint(RoutingValues(values))
	for _, t := range all.Files() {
		if IsRouteTemplate(all, t) || strings.Contains(t.Text, "fluxcd.io/") {
			guards += all.Source(t)
		}
	}
	ignored := []string{"NetworkPolicy"}
	// The data can be the users or keys of a guard, or the values of Flux.
	if !containsAny(guards, "-secret:", "ecretRef", "basicAuth", "credentialRefs", "configMapRef", "ConfigMap", "kind: Secret") {
		ignored = append(ignored, "Secret", "SealedSecret", "ExternalSecret", "ConfigMap")
	}
	var parts []any
	for _, t := range selected {
		source := all.Source(t)
		mayConfigureController := slices.Contains(kindsIn(source), "ConfigMap") && containsAny(source, "nginx", "tcp-services", "udp-services")
		isIgnored := isNotes(t) || IsWorkloadTemplate(source, ignored...)
		if mayConfigureController || !isIgnored {
			parts = append(parts, files.WithoutImages(t.Name, []byte(source)), valuesWhere(values, usageOf(all, t, values)))
		}
	}
	return plain.Digest(parts...)
}

// ChartDigest identifies the parts of a chart and its values that can affect routing.
func ChartDigest(chart helm.Chart, values plain.Object) string {
	all, others := chart.Templates(), plain.Object{}
	isInput := chart.Inputs()
	for name, text := range chart {
		isCovered := name == "values.yaml" || name == "Chart.yaml" || strings.HasPrefix(name, "templates/")
		if isInput(name) && !isCovered {
			others[name] = files.WithoutImages(name, text)
		}
	}
	ofDependencies := WithoutWorkloadValues(chart.DependencyValues(values))
	values = chart.WithDefaults(values)
	// A missing library can use any value and helper.
	if len(chart.MissingDependencies()) > 0 {
		others["values.yaml"] = WithoutWorkloadValues(values)
		for name, t := range all {
			if t.IsHelper {
				others[name] = t.Text
			}
		}
	}
	return plain.Digest(chart.Name(), others, ofDependencies, TemplatesDigest(all, all.Files(), values))
}
