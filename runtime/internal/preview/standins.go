package preview

import (
	"bytes"
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the results that depend on a stand-in or a placeholder, and so say nothing about the cluster.

// withoutValue turns a diagnostic that depends on the stand-in of a variable into a warning that names the variable.
func withoutValue(d snapshot.Diagnostic, variable string) snapshot.Diagnostic {
	return undecided(d, unknownVariable(variable))
}

// unknownValue is a value that is not in the input.
type unknownValue struct {
	reason, help string
	// isAbsent is set if the policy sees no value instead of a stand-in. Its denial then counts, as it would without the object.
	isAbsent bool
}

func unknownVariable(name string) unknownValue {
	return unknownValue{reason: "the variable ${" + name + "} is not substituted", help: "pass --var " + name + "=VALUE"}
}

func undecided(d snapshot.Diagnostic, value unknownValue) snapshot.Diagnostic {
	message := "the object is not checked completely, because " + value.reason
	if d.Message != "" {
		message += "; with a stand-in: " + d.Message
	}
	d.Severity, d.Code, d.Message, d.Help = snapshot.Warning, files.Unrendered, message, value.help
	return d
}

// variableBehind returns a variable whose stand-in can be the cause of a diagnostic of the compiler, or "".
func (f *gapFinder) variableBehind(d snapshot.Diagnostic) string {
	class := d.Code.Class
	hidesRoutes := d.Severity == snapshot.Warning && (class == snapshot.Unresolved || class == snapshot.Forbidden)
	isCandidate := d.Severity == snapshot.Error || hidesRoutes
	if !f.Input.HasStandIns() || !isCandidate || d.Policy != "" || d.Code == files.Duplicate {
		return ""
	}
	if name := f.Input.VariableIn(d.Message); name != "" {
		return name
	}
	for _, field := range f.Input.FieldsOf(d.Object) {
		// An error about "spec" as a whole does not show which field is wrong.
		if overlaps(d.Path, field.Path) && strings.Contains(d.Path, ".") {
			return field.Variable
		}
	}
	// The host name of a route must match those of other objects, and either side can have the stand-in.
	var related []snapshot.Ref
	switch {
	case class == snapshot.Forbidden:
		related = []snapshot.Ref{f.tenantOf(d.Object.Namespace)}
	case problem.IsMissingPolicy(d.Code): // the route waits for a RoutePolicy that it names
		return f.variableOfNamedPolicy(f.get(d.Object))
	case problem.IsWithoutHost(d.Code):
		for host := range f.Snapshot.List(v3alpha1.KindHost) {
			related = append(related, host.Ref)
		}
	case overlaps(d.Path, "spec.parentRefs"):
		related = f.parentsWithOtherHosts(d.Object)
	}
	for _, ref := range related {
		for _, field := range slices.Concat(f.Input.FieldsOf(ref), f.Input.FieldsOf(d.Object)) {
			if strings.Contains(field.Path, "host") || strings.Contains(field.Path, "namespace") {
				return field.Variable
			}
		}
	}
	return ""
}

// variableOfNamedPolicy returns the variable that makes a RoutePolicy in a route's annotation invalid, or "". route may be nil.
func (f *gapFinder) variableOfNamedPolicy(route *snapshot.Object) (variable string) {
	if route == nil {
		return ""
	}
	for name := range strings.SplitSeq(route.Annotations[v1alpha1.AnnotationRoutePolicies], ",") {
		variable = cmp.Or(variable, f.unknownPolicies[refTo(v1alpha1.KindRoutePolicy, route.Namespace, strings.TrimSpace(name))])
	}
	return variable
}

// scopeField matches the fields that decide, without any diagnostic, whether and where an object applies.
var scopeField = regexp.MustCompile(`ambassador[-_]id|[cC]lass(Name)?$|^spec\.(controller|targetSelectors)`)

// addUnknownScopes records the objects that a stand-in may take out of the result.
func (f *gapFinder) addUnknownScopes() {
	if !f.Input.HasStandIns() {
		return
	}
	for _, kind := range f.Snapshot.Kinds() {
		for o := range f.Snapshot.List(kind) {
			fields := f.Input.FieldsOf(o.Ref)
			i := slices.IndexFunc(fields, func(field input.Field) bool { return scopeField.MatchString(field.Path) })
			if i < 0 || f.isGap[o.Ref] || kind == snapshot.KindService {
				continue
			}
			d := withoutValue(o.About(snapshot.Warning, files.Unrendered, fields[i].Path, "", ""), fields[i].Variable)
			manifest.Resolve(o.Source, &d)
			f.report(f.gapOf(o, d))
			f.isGap[o.Ref] = true
		}
	}
}

func (r *Result) tenantOf(namespace string) snapshot.Ref {
	return refTo(policy.KindTenant, "", r.Admitter.Tenant(namespace))
}

// parentsWithOtherHosts returns the parents that reject a route because none of their listeners has its host names.
func (r *Result) parentsWithOtherHosts(route snapshot.Ref) (parents []snapshot.Ref) {
	i, found := slices.BinarySearchFunc(r.Statuses, route, func(s *ir.Status, ref snapshot.Ref) int { return s.Object.Compare(ref) })
	if !found {
		return nil
	}
	for _, p := range r.Statuses[i].Parents {
		if slices.ContainsFunc(p.Conditions, func(c ir.Condition) bool { return c.Reason == string(gw.RouteReasonNoMatchingListenerHostname) }) {
			parents = append(parents, p.Parent.Ref())
		}
	}
	return parents
}

// ruleOnObject is a policy's rule as it applies to one object.
type ruleOnObject struct {
	object snapshot.Ref
	policy string
	rule   snapshot.Position
}

// fieldsOfOtherObjects are the fields of the policies' input that come from objects that the input can lack.
var fieldsOfOtherObjects = []string{"host.tls.certificate_details", "namespace.labels", "namespace.annotations", "route.backends.external", "route.backends.port"}

func readsOtherObjects(p *engine.Policy) bool {
	return slices.ContainsFunc(p.Rules, func(rule *engine.Rule) bool {
		readsData := slices.ContainsFunc(rule.DataReads(), func(path string) bool { return overlaps(path, "chancery.index") || overlaps(path, inventoryTable) })
		return readsData || slices.ContainsFunc(fieldsOfOtherObjects, rule.Reads)
	})
}

// addUndecidedRules records a gap for each policy with a deny rule that reads a value that is not in the input.
func (f *gapFinder) addUndecidedRules() {
	if !f.Input.HasStandIns() && !slices.ContainsFunc(f.Admitter.Policies(), readsOtherObjects) {
		return
	}
	byID := map[string]*engine.Policy{}
	for _, p := range f.Admitter.Policies() {
		byID[p.ID] = p
	}
	for _, v := range f.Admitter.Verdicts() {
		if len(v.Asked) == 0 {
			continue
		}
		fields, reads := f.unknownFields(v), f.absentReads(v.Object)
		for _, id := range v.Asked {
			f.addUndecidedPolicy(v, byID[id], fields, reads)
		}
	}
	f.Diagnostics = slices.DeleteFunc(f.Diagnostics, f.isUndecided)
}

func (f *gapFinder) addUndecidedPolicy(v *policies.Verdict, p *engine.Policy, fields map[string]unknownValue, reads []absentRead) {
	if p.Object != nil {
		fields = maps.Clone(fields)
		addFields(fields, "", f.Input.FieldsOf(p.Object.Ref))
	}
	var first snapshot.Diagnostic
	for _, rule := range p.Rules {
		value, isUnknown := unknownValueOf(rule, fields, reads)
		if !isUnknown {
			continue
		}
		if !value.isAbsent {
			f.undecided[ruleOnObject{v.Object.Ref, p.ID, rule.Position}] = true
		}
		if first.Code != nil {
			continue
		}
		d := v.Object.About(snapshot.Warning, files.Unrendered, "", "", "")
		d.Policy, d.Rule = p.ID, rule.Position
		if i := slices.IndexFunc(v.Findings, f.isUndecided); i >= 0 && v.Findings[i].Policy == p.ID {
			d = v.Findings[i]
		}
		first = undecided(d, value)
	}
	if first.Code != nil {
		f.report(f.gapOf(v.Object, first))
		f.isGap[v.Object.Ref] = true
	}
}

// unknownValueOf returns a value that a deny rule reads and that is not in the input. A stand-in takes precedence over an absent value.
func unknownValueOf(rule *engine.Rule, fields map[string]unknownValue, reads []absentRead) (value unknownValue, found bool) {
	if rule.Name != "deny" {
		return value, false
	}
	if i := slices.IndexFunc(reads, func(a absentRead) bool { return a.isReadBy(rule) }); i >= 0 {
		value, found = absentValue(reads[i].object), true
	}
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		if !rule.Reads(field) {
			continue
		}
		value, found = fields[field], true
		if !value.isAbsent {
			break
		}
	}
	return value, found
}

// isUndecided reports whether a diagnostic is the result of a rule that read a stand-in or a placeholder.
func (r *Result) isUndecided(d snapshot.Diagnostic) bool {
	return d.Code != files.Unrendered && r.undecided[ruleOnObject{d.Object, d.Policy, d.Rule}]
}

// unknownFields returns the fields of the policies' input for an object whose real values are unknown.
func (r *Result) unknownFields(v *policies.Verdict) map[string]unknownValue {
	fields := map[string]unknownValue{}
	addFields(fields, "object.", r.Input.StandInFields(v.Object.Raw))
	addFields(fields, "tenant.", r.Input.FieldsOf(r.tenantOf(v.Object.Namespace)))
	for _, doc := range v.Inputs {
		addFields(fields, "", r.Input.StandInFields(doc))
		if bytes.Contains(doc, []byte(assume.PlaceholderSubject)) {
			fields["host.tls.certificate_details"] = unknownValue{reason: "the policy reads a certificate that is not in the input", help: helpFor(snapshot.Ref{})}
		}
	}
	if namespace := namespaceOf(v.Object.Ref); namespace.Name != "" && r.lacks(namespace) {
		fields["namespace.labels"], fields["namespace.annotations"] = absentValue(namespace), absentValue(namespace)
	}
	for _, to := range servicesOf(v.Object) {
		if !isAssumed(r.get(to.To)) {
			continue
		}
		// The real Service can be an ExternalName.
		if r.externalNames || v.Object.GroupKind() == ingress.Kind {
			fields["route.backends.external"] = absentValue(to.To)
		}
		if r.hasUnknownNumber(to) {
			fields["route.backends.port"] = unknownPort(to)
		}
	}
	return fields
}

var listIndex = regexp.MustCompile(`\[\d+\]`)

// addFields adds fields with stand-ins by their names in the policies' input. That has the spec of a Policy or Tenant without "spec".
func addFields(to map[string]unknownValue, prefix string, fields []input.Field) {
	for _, field := range fields {
		name := listIndex.ReplaceAllString(field.Path, "")
		if prefix != "object." {
			name = strings.TrimPrefix(name, "spec.")
		}
		name = prefix + name
		to[name] = cmp.Or(to[name], unknownVariable(field.Variable))
	}
}

// Decision returns the decision of the policies on an object without the results that depend on a stand-in or a placeholder.
func (r *Result) Decision(v *policies.Verdict) *policies.Verdict {
	v = new(*v)
	before := len(v.Findings)
	v.Findings = slices.DeleteFunc(slices.Clone(v.Findings), r.isUndecided)
	if len(v.Findings) < before {
		v.Denied = slices.ContainsFunc(v.Findings, func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error })
	}
	for i, d := range v.Findings {
		v.Findings[i] = r.withNamespaceNote(d)
	}
	return v
}
