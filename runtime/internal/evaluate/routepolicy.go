package evaluate

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/routepolicy"
)

// The front end sees only readable RoutePolicies, and an absent one guards nothing. This file recovers the targets and the valid
// parts of the others.

func isRoutePolicy(ref snapshot.Ref) bool { return ref.GroupKind() == v1alpha1.KindRoutePolicy }

// hasGuard reports whether o is a RoutePolicy with a guard, or with a setting that fails like one. o may be nil.
func hasGuard(o *snapshot.Object) bool {
	if o == nil || !isRoutePolicy(o.Ref) {
		return false
	}
	spec, _ := decodeJSON(o.Raw)["spec"].(map[string]any)
	return slices.ContainsFunc(slices.Concat(routepolicy.GuardNames(), strictSettings), func(name string) bool { return spec[name] != nil })
}

func isTargetError(d snapshot.Diagnostic) bool {
	return isRoutePolicy(d.Object) && strings.HasPrefix(d.Path, "spec.targetRefs") || isSelectorError(d)
}

// hidesTargets reports whether a rejected RoutePolicy may have targets that its front end does not see.
func (x *rejection) hidesTargets() bool {
	if x.class == snapshot.Unreadable {
		return isRoutePolicy(x.ref)
	}
	lacksName := func(d snapshot.Diagnostic) bool {
		return isSelectorError(d) || isTargetError(d) && (d.Path == "spec.targetRefs" || strings.HasSuffix(d.Path, ".name"))
	}
	return x.class == snapshot.Invalid && hasGuard(x.previous) && slices.ContainsFunc(x.errors, lacksName)
}

// policyParts divides a rejected RoutePolicy into what can be decoded and what cannot.
type policyParts struct {
	// body is the JSON document without its broken traffic settings.
	body map[string]any
	// broken holds the text of each remaining part with an error.
	broken []string
	// repaired is set if there was a broken part that the policy works without.
	repaired bool
	// unknown is set if one of those parts is a field of the spec whose purpose is not known.
	unknown bool
}

func (x *rejection) policyParts() (p policyParts) {
	if x.document == nil {
		if x.written != nil {
			p.body = decodeJSON(x.written.Raw)
		}
		for _, e := range x.errors {
			p.broken = append(p.broken, brokenText(p.body, resolve(p.body, e.Path)))
		}
		return p
	}
	p.body = decodeJSON(x.document.json)
	if text := x.document.skipped + x.document.unclosed; isTrafficSetting(text) {
		p.repaired = true
	} else if text != "" {
		p.broken = append(p.broken, text)
	}
	errors := p.errors()
	for range maxRepairs { // one error can hide others
		if len(slices.DeleteFunc(slices.Clone(errors), p.remove)) == len(errors) {
			break
		}
		p.repaired, errors = true, p.errors()
	}
	for _, e := range errors {
		steps := resolve(p.body, e.Path)
		p.broken = append(p.broken, brokenText(p.body, steps))
		p.unknown = p.unknown || len(steps) == 2 && steps[0] == "spec" && !isTargetField(fmt.Sprint(steps[1])) && !isSelectorField(fmt.Sprint(steps[1]))
	}
	return p
}

func (p *policyParts) errors() []snapshot.Diagnostic {
	text, _ := json.Marshal(p.body) // decoded from JSON
	_, found := api.Decode(text, snapshot.Source{}, nil)
	return slices.DeleteFunc(found, func(d snapshot.Diagnostic) bool { return d.Severity != snapshot.Error })
}

// remove leaves out the traffic setting or the entry of ipAllow that has an error. It returns false for any other field.
func (p *policyParts) remove(e snapshot.Diagnostic) bool {
	steps := resolve(p.body, e.Path)
	if len(steps) == 3 && steps[1] == "ipAllow" {
		text, _ := json.Marshal(lookup(p.body, steps)) // decoded from JSON
		if slices.ContainsFunc(fieldNames(string(text)), mayBeGuard) {
			return false
		}
		store(p.body, steps, string(text)) // The front end ignores it, and reports if no valid entry remains.
		return true
	}
	if len(steps) == 0 || len(steps) > 1 && steps[0] != "spec" {
		return false
	}
	steps = steps[:min(len(steps), 2)]
	if !isTrafficSetting(strings.TrimPrefix(fieldText(p.body, steps), "spec: ")) {
		return false
	}
	if steps[len(steps)-1] == "backend" {
		// Only the broken field goes, so that an error next to backend.tls, or inside it, does not turn TLS off.
		steps = resolve(p.body, e.Path)
	}
	if e.Path == "spec.backend.tls" && lookup(p.body, steps) != false { // "tls: true" asks for TLS too.
		store(p.body, steps, map[string]any{})
		return true
	}
	store(p.body, steps, nil)
	return true
}

// fieldText returns the names on the way to a field, followed by its value.
func fieldText(body map[string]any, steps []any) string {
	var text strings.Builder
	for _, step := range steps {
		fmt.Fprintf(&text, "%v: ", step)
	}
	if len(steps) > 0 {
		value, _ := json.Marshal(lookup(body, steps)) // decoded from JSON
		text.Write(value)
	}
	return text.String()
}

// draftPolicy prepares the body of an unreadable RoutePolicy for its draft, which must have every apparent target.
func draftPolicy(body map[string]any, doc *document) {
	spec, _ := body["spec"].(map[string]any)
	if spec == nil {
		spec = map[string]any{}
	}
	maps.DeleteFunc(spec, func(_ string, value any) bool { return value == nil })
	targets := apparentTargets(body, doc)
	if spec["targetRefs"], body["spec"] = targets, spec; len(targets) == 0 {
		delete(spec, "targetRefs")
	}
}

// asksForNewGuard reports whether a broken part names a restriction that the previous version lacks. previous may be nil.
func (p *policyParts) asksForNewGuard(previous *snapshot.Object) bool {
	if previous == nil {
		return false
	}
	if p.asksForNewStrictSetting(previous) {
		return true
	}
	spec, _ := json.Marshal(decodeJSON(previous.Raw)["spec"]) // decoded from JSON
	known := fieldNames(string(spec))
	broken := slices.DeleteFunc(slices.Clone(p.broken), func(text string) bool { return isTrafficSetting(strings.TrimPrefix(text, "spec: ")) })
	return slices.ContainsFunc(fieldNames(strings.Join(broken, "\n")), func(name string) bool {
		return mayBeGuard(name) && !resemblesAny(name, known)
	})
}

// recoveredPolicy returns the replacement for a RoutePolicy that hides its targets. If only traffic settings and entries of
// ipAllow are broken, that is the rest of the policy. Otherwise it is a withheld policy, which closes its targets if either version
// could have a guard. If the targets are broken too, it also has those of the previous version.
func (x *rejection) recoveredPolicy(p policyParts) *snapshot.Object {
	var source snapshot.Source
	if cause := x.version.cause; cause != nil {
		if cause.ParentNamespace != "" && cause.ParentNamespace != x.ref.Namespace {
			return nil
		}
		source.Position = cause.Position
	}
	var parent *snapshot.Object
	if x.written != nil {
		source, parent = x.written.Source, x.written.Parent
	}
	if p.repaired && len(p.broken) == 0 && !x.document.isEmbedded {
		text, _ := json.Marshal(p.body) // decoded from JSON
		if o, _ := api.Decode(text, source, nil); o != nil {
			return o
		}
	}
	metadata := map[string]any{"name": x.ref.Name, "namespace": x.ref.Namespace}
	if x.document != nil && x.document.uid != "" || x.written != nil {
		metadata["uid"], metadata["generation"] = lookup(p.body, []any{"metadata", "uid"}), lookup(p.body, []any{"metadata", "generation"})
	}
	delete(p.body, "metadata")
	delete(p.body, "status")
	spec := &v1alpha1.RoutePolicySpec{TargetRefs: apparentTargets(p.body, x.document), TargetSelectors: x.apparentSelectors(p.body, x.previous)}
	broken := fieldNames(strings.Join(p.broken, "\n"))
	if hasGuard(x.previous) && (len(spec.TargetRefs) == 0 || slices.ContainsFunc(broken, mayBeTarget)) {
		spec.TargetRefs = appendTargets(spec.TargetRefs, decodeJSON(x.previous.Raw)["spec"], false)
	}
	removeFreeFormSettings(p.body)
	readable, _ := json.Marshal(p.body) // decoded from JSON
	names := append(broken, fieldNames(string(readable))...)
	if p.unknown || hasGuard(x.previous) || slices.ContainsFunc(names, mayBeGuard) || slices.ContainsFunc(names, mayBeStrictSetting) {
		spec.IPDeny = []string{"0.0.0.0/0", "::/0"}
	}
	version := x.ref.Group + "/v1alpha1"
	raw, _ := json.Marshal(map[string]any{"apiVersion": version, "kind": x.ref.Kind, "metadata": metadata, "spec": spec}) // plain data
	o, _ := api.Decode(raw, source, nil)
	if o == nil { // its name is invalid
		o = &snapshot.Object{Ref: x.ref, APIVersion: version, Spec: spec, Raw: raw, Source: source}
	}
	sum := sha256.Sum256(raw)
	o.Withheld, o.Hash, o.Parent = true, snapshot.Hash(sum[:len(o.Hash)]), parent
	return o
}

// apparentTargets returns everything in the body of a RoutePolicy, or in the text that doc lacks, that looks like a target.
// doc may be nil.
func apparentTargets(body map[string]any, doc *document) []v1alpha1.TargetRef {
	targets := []v1alpha1.TargetRef{}
	if doc != nil {
		var value any // The text is often valid by itself, and only indented wrongly.
		if yaml.Unmarshal([]byte(strings.ReplaceAll(doc.skipped, "\t", "  ")), &value) == nil {
			targets = appendTargets(targets, value, false)
		}
		if names := nameField.FindAllStringSubmatch(doc.skipped, -1); len(names) > len(targets) {
			for _, m := range names {
				targets = append(targets, v1alpha1.TargetRef{Name: m[1]})
			}
		}
	}
	return appendTargets(targets, body, false)
}

var nameField = regexp.MustCompile(`\bname["']?:?\s+["']?([\w.-]+)`)

// appendTargets adds everything in a JSON value that looks like a target, also under a misspelled or misplaced field.
func appendTargets(targets []v1alpha1.TargetRef, value any, inTargets bool) []v1alpha1.TargetRef {
	switch v := value.(type) {
	case string:
		if inTargets {
			return append(targets, v1alpha1.TargetRef{Name: v})
		}
	case []any:
		for _, item := range v {
			targets = appendTargets(targets, item, inTargets)
		}
	case map[string]any:
		text := func(field string) string {
			if v[field] == nil {
				return ""
			}
			return fmt.Sprint(v[field])
		}
		if v["name"] != nil && (inTargets || v["kind"] != nil && text("kind") != v1alpha1.KindRoutePolicy.Kind) {
			section, _ := v["sectionName"].(string)
			return append(targets, v1alpha1.TargetRef{Group: text("group"), Kind: text("kind"), Name: strings.Trim(text("name"), "[]"), SectionName: section})
		}
		for _, field := range slices.Sorted(maps.Keys(v)) {
			if field != "group" && field != "kind" && field != "status" && field != "metadata" && !isSelectorField(field) {
				targets = appendTargets(targets, v[field], inTargets || isTargetField(field))
			}
		}
	}
	return targets
}
