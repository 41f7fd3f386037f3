package api

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
)

// The bounds of lists and their texts, of which the API server's rules may cost only so much.
const (
	maxWrites, maxPath = 500, 1000
	maxHosts, maxHost  = 5000, 255
)

func (w *World) fail(o *snapshot.Object, c *snapshot.Code, path, message, help string) bool {
	w.Findings = append(w.Findings, o.About(snapshot.Error, c, path, message, help))
	return false
}

// decode reads spec strictly.
func (w *World) decode(o *snapshot.Object, into any) bool {
	var body struct {
		APIVersion string         `json:"apiVersion"`
		Spec       jsontext.Value `json:"spec"`
	}
	if err := json.Unmarshal(o.Raw, &body); err != nil {
		return w.fail(o, codeShape, "", "cannot be read: "+jsonerror.Explain(err).Error(), "")
	}
	if body.APIVersion != Group+"/"+Version {
		return w.fail(o, codeShape, "apiVersion", fmt.Sprintf("%s has no version %q", o.Kind, body.APIVersion), "use "+Group+"/"+Version)
	}
	if body.Spec.Kind() != '{' {
		return w.fail(o, codeValue, "spec", "spec is missing", "add spec")
	}
	err := json.Unmarshal(body.Spec, into, json.RejectUnknownMembers(true))
	if err == nil {
		return true
	}
	var semantic *json.SemanticError
	if !errors.As(err, &semantic) {
		return w.fail(o, codeShape, "spec", "cannot be read: "+jsonerror.Explain(err).Error(), "")
	}
	path := fieldPath(semantic.JSONPointer)
	if errors.Is(err, json.ErrUnknownName) {
		return w.fail(o, codeShape, path, fmt.Sprintf("%s has no field %s", o.Kind, path), kinds.UnknownPathHelp(into, path))
	}
	_, problem := jsonerror.Split(err)
	if strings.HasPrefix(path, "spec.namespaceSelector.match") {
		return w.fail(o, codeShape, path, "a Tenant's namespaceSelector is a map of labels, without matchLabels or matchExpressions", selectorHelp(o))
	}
	return w.fail(o, codeShape, path, problem, "")
}

// selectorHelp shows the matchLabels of a Tenant's namespaceSelector in the form that the field has.
func selectorHelp(o *snapshot.Object) string {
	// A Policy's match has a Kubernetes label selector of the same name.
	selector := SalvageSpec[Match](o).NamespaceSelector
	if selector == nil || len(selector.MatchExpressions) > 0 || len(selector.MatchLabels) == 0 {
		return "write namespaceSelector: {team: shop}, or list the names in spec.namespaces"
	}
	var node yaml.Node
	_ = node.Encode(selector.MatchLabels) // only strings
	node.Style = yaml.FlowStyle
	text, _ := yaml.Marshal(&node)
	return "write namespaceSelector: " + strings.TrimSpace(string(text))
}

func fieldPath(p jsontext.Pointer) string {
	var b strings.Builder
	b.WriteString("spec")
	for t := range p.Tokens() {
		if strings.Trim(t, "0123456789") == "" {
			b.WriteString("[" + t + "]")
		} else {
			b.WriteString("." + t)
		}
	}
	return b.String()
}

func (w *World) checkPolicy(p *Policy) bool {
	s, o, ok := &p.Spec, p.Object, true
	given := 0
	for _, v := range []string{s.Rego, s.Library, s.Package} {
		if v != "" {
			given++
		}
	}
	if given != 1 {
		ok = w.fail(o, codeValue, "spec", fmt.Sprintf("%d of rego, library and package are set", given), "set exactly one of them")
	}
	if s.Enforcement == "" {
		s.Enforcement = EnforceDeny
	}
	oneOf := func(path, value string, of ...string) {
		if !slices.Contains(of, value) {
			ok = w.fail(o, codeValue, path, fmt.Sprintf("unknown value %q", value), "use one of "+strings.Join(of, ", "))
		}
	}
	oneOf("spec.enforcement", string(s.Enforcement), "deny", "warn", "dryrun", "audit")
	for i, v := range s.Points {
		oneOf(fmt.Sprintf("spec.points[%d]", i), string(v), "cli", "webhook", "compile", "audit")
	}
	if err := s.Match.ValidateSelector(); err != nil {
		ok = w.fail(o, codeValue, "spec.match.namespaceSelector", err.Error(), "use matchLabels and matchExpressions as in a Kubernetes label selector")
	}
	if s.OnDeny != "" {
		oneOf("spec.onDeny", s.OnDeny, "remove", "keepLastGood", "report")
	}
	if s.OnFailure != "" {
		oneOf("spec.onFailure", s.OnFailure, "closed", "open")
	}
	if s.Deadline != "" {
		if d, err := time.ParseDuration(s.Deadline); err != nil || d <= 0 || d > 10*time.Second {
			ok = w.fail(o, codeValue, "spec.deadline", fmt.Sprintf("%q is not a valid duration", s.Deadline), "use a duration such as 50ms, at most 10s")
		}
	}
	if n := len(s.Writes); n > maxWrites {
		ok = w.fail(o, codeValue, "spec.writes", fmt.Sprintf("%d paths", n), fmt.Sprintf("list at most %d paths; each includes the fields below it", maxWrites))
	}
	for i, path := range s.Writes {
		if len(path) > maxPath || !strings.HasPrefix(path+".", "spec.") && path != "metadata.labels" && !strings.HasPrefix(path, "metadata.labels.") &&
			path != "metadata.annotations" && !strings.HasPrefix(path, "metadata.annotations.") {
			ok = w.fail(o, codeValue, fmt.Sprintf("spec.writes[%d]", i), fmt.Sprintf("%q may not be written", path), "use a path below spec, metadata.labels or metadata.annotations")
		}
	}
	return ok
}

func (w *World) checkTenant(t *Tenant) {
	if strings.Contains(t.Object.Name, ".") {
		w.fail(t.Object, codeValue, "metadata.name", fmt.Sprintf("%q has a dot", t.Object.Name), "use only letters, digits and hyphens, because the name is part of a Rego package name")
	}
	if t.Spec.Owner == "" {
		w.fail(t.Object, codeValue, "spec.owner", "the owner is missing", "name the team or person responsible for the tenant")
	}
	if len(t.Spec.Namespaces)+len(t.Spec.NamespaceSelector) == 0 {
		w.fail(t.Object, codeValue, "spec.namespaces", "the tenant has no namespace", "set namespaces or namespaceSelector")
	}
	if n := len(t.Spec.Hosts); n > maxHosts {
		w.fail(t.Object, codeValue, "spec.hosts", fmt.Sprintf("%d host names", n), fmt.Sprintf("list at most %d; a wildcard covers all subdomains", maxHosts))
	}
	if size := t.Spec.MaxRouteSize; size != nil && *size < 1 {
		w.fail(t.Object, codeValue, "spec.maxRouteSize", "the limit would allow no route", "use 1 or more, or remove the field")
	}
	if size := t.Spec.MaxBufferedBytes; size != nil && *size < 1 {
		w.fail(t.Object, codeValue, "spec.maxBufferedBytes", "the limit would allow no request body", "use 1 or more, such as 1048576")
	}
	if size := t.Spec.MaxRouteHeapMiB; size != nil && *size < 1 {
		w.fail(t.Object, codeValue, "spec.maxRouteHeapMiB", "the limit is not positive", "use 1 or more, or remove the field")
	}
	for _, k := range slices.Sorted(maps.Keys(t.Spec.Limits)) {
		if t.Spec.Limits[k] < 0 {
			w.fail(t.Object, codeValue, "spec.limits."+k, "the limit is negative", "use 0 or more")
		}
	}
}

// The CRD of a PolicyException has these messages too.
const (
	noPatterns     = `name exactly one policy and one object, or use the target name "*" for one kind in one namespace`
	needsNamespace = `the target name "*" needs exactly one namespace`
)

var targetNamespace = regexp.MustCompile(`^[a-z0-9-]+$`)

func (w *World) checkException(e *Exception) {
	for _, f := range []struct{ path, value string }{
		{"spec.policy", e.Spec.Policy}, {"spec.target.kind", e.Spec.Target.Kind}, {"spec.target.name", e.Spec.Target.Name},
		{"spec.owner", e.Spec.Owner}, {"spec.reason", e.Spec.Reason},
	} {
		switch {
		case strings.TrimSpace(f.value) == "":
			w.fail(e.Object, codeValue, f.path, f.path+" is required", "")
		case f.path == "spec.target.name" && f.value == everyName:
			if !targetNamespace.MatchString(e.Spec.Target.Namespace) {
				w.fail(e.Object, codeValue, "spec.target.namespace", needsNamespace, "set it to the name of a namespace, or name one object")
			}
		case f.path != "spec.reason" && strings.Contains(f.value, "*"):
			w.fail(e.Object, codeValue, f.path, fmt.Sprintf("%q is a pattern", f.value), noPatterns)
		}
	}
	w.checkScope(e)
	at, err := time.Parse(time.RFC3339, e.Spec.Expires)
	switch {
	case e.Spec.Expires == "":
		w.fail(e.Object, codeExpiry, "spec.expires", "an exception must expire", "use a time such as 2026-12-31T00:00:00Z")
	case err != nil:
		w.fail(e.Object, codeExpiry, "spec.expires", fmt.Sprintf("%q is not a valid timestamp", e.Spec.Expires), "use a time such as 2026-12-31T00:00:00Z")
	}
	e.Expiry = at
}
