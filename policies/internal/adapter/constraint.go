package adapter

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
)

//go:embed review.rego
var reviewModule []byte

// onDenyAnnotation sets a constraint's onDeny. Gatekeeper ignores it.
const onDenyAnnotation = "chancery.dev/on-deny"

type constraintSpec struct {
	Match                    constraintMatch `json:"match"`
	Parameters               map[string]any  `json:"parameters"`
	EnforcementAction        string          `json:"enforcementAction"`
	ScopedEnforcementActions []scopedAction  `json:"scopedEnforcementActions"`
}

type scopedAction struct {
	Action            string             `json:"action"`
	EnforcementPoints []enforcementPoint `json:"enforcementPoints"`
}

type enforcementPoint struct {
	Name string `json:"name"`
}

// constraint is a decoded constraint. If invalid is set, the spec holds only the readable part.
type constraint struct {
	constraintSpec
	object  *snapshot.Object
	invalid error
	// actions are those that apply at Chancery's enforcement points. Each becomes a policy.
	actions []api.PolicySpec
}

func (c *constraint) enforced() bool {
	return slices.ContainsFunc(c.actions, func(a api.PolicySpec) bool { return a.Enforcement == api.EnforceDeny })
}

var enforcementPoints = map[string][]api.Point{
	"*":                        {api.PointCLI, api.PointWebhook, api.PointCompile},
	"validation.gatekeeper.sh": {api.PointWebhook, api.PointCompile},
	"audit.gatekeeper.sh":      {api.PointAudit},
	"gator.gatekeeper.sh":      {api.PointCLI},
}

func decodeSpec(o *snapshot.Object) (constraintSpec, error) {
	var body struct {
		APIVersion, Kind string
		Metadata         json.RawMessage
		Spec             constraintSpec
	}
	decoder := json.NewDecoder(bytes.NewReader(o.Raw))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&body); err != nil {
		return api.SalvageSpec[constraintSpec](o), err
	}
	for _, selector := range []*metav1.LabelSelector{body.Spec.Match.LabelSelector, body.Spec.Match.NamespaceSelector} {
		if _, err := metav1.LabelSelectorAsSelector(selector); err != nil {
			return body.Spec, err
		}
	}
	return body.Spec, nil
}

// decodeConstraint reads a constraint. An unreadable action counts as deny, and unreadable enforcement points count as all.
func decodeConstraint(o *snapshot.Object) *constraint {
	c := &constraint{object: o}
	if c.constraintSpec, c.invalid = decodeSpec(o); c.Parameters == nil {
		c.Parameters = map[string]any{}
	}
	onDeny := o.Annotations[onDenyAnnotation]
	if !slices.Contains([]string{"", "remove", "keepLastGood", "report"}, onDeny) {
		c.invalid = cmp.Or(c.invalid, fmt.Errorf(`the annotation %s must be "remove", "keepLastGood" or "report", found %q`, onDenyAnnotation, onDeny))
		onDeny = ""
	}
	actions, everywhere := c.ScopedEnforcementActions, []enforcementPoint{{"*"}}
	if c.EnforcementAction != "scoped" || c.invalid != nil && len(actions) == 0 {
		actions = []scopedAction{{cmp.Or(c.EnforcementAction, "deny"), everywhere}}
	}
	for _, scoped := range actions {
		action := api.PolicySpec{Enforcement: api.Enforcement(scoped.Action), OnDeny: onDeny}
		if !slices.Contains([]string{"deny", "warn", "dryrun"}, scoped.Action) {
			c.invalid = cmp.Or(c.invalid, fmt.Errorf(`the enforcement action must be "deny", "warn" or "dryrun", found %q`, scoped.Action))
			action.Enforcement = api.EnforceDeny
		}
		if c.invalid != nil && len(scoped.EnforcementPoints) == 0 {
			scoped.EnforcementPoints = everywhere
		}
		for _, p := range scoped.EnforcementPoints {
			action.Points = append(action.Points, enforcementPoints[p.Name]...)
		}
		if !slices.ContainsFunc(action.Points, func(p api.Point) bool { return p != api.PointAudit }) {
			action.Enforcement = api.EnforceAudit
		}
		if len(action.Points) > 0 && c.Match.Source != "Generated" {
			c.actions = append(c.actions, action)
		}
	}
	return c
}

const constraintModule = `# METADATA
# title: Gatekeeper constraint
# custom: %s
package chancery.admission.gatekeeper_%x

deny contains message(key, value) if {
	data.chancery.lib.gatekeeper.matches(%s)
	request := {"review": data.chancery.lib.gatekeeper.review, "parameters": input.parameters}
	results := data.gatekeeper[%q].template.violation with input as request
	some key, value in results
}
` + messageFunction

// addConstraints adds the enforced constraints first, so that the others cannot take their names.
func (g *gatekeeper) addConstraints(all []*constraint) {
	names := map[string][]snapshot.Hash{}
	for _, enforced := range []bool{true, false} {
		for _, c := range all {
			id := c.object.Kind + "/" + c.object.Name
			earlier := names[id]
			if c.enforced() != enforced || slices.Contains(earlier, c.object.Hash) {
				continue
			}
			if names[id] = append(earlier, c.object.Hash); len(earlier) > 0 {
				c.invalid = cmp.Or(c.invalid, fmt.Errorf("another %s is also named %q", c.object.Kind, c.object.Name))
				id += fmt.Sprintf("/duplicate-%d", len(earlier))
			}
			g.addConstraint(c, id)
		}
	}
}

// addConstraint adds one policy for each action. The policies of an invalid constraint are broken.
func (g *gatekeeper) addConstraint(c *constraint, name string) {
	o, t := c.object, g.templates[c.object.Kind]
	if len(c.actions) == 0 {
		g.warn(o, "spec", "the constraint applies only to generated resources or to enforcement points that Chancery lacks", "")
		return
	}
	c.Match.ExcludedNamespaces = append(c.Match.ExcludedNamespaces, g.excluded...)
	g.checkGroups(c)
	var broken *snapshot.Diagnostic
	if t == nil {
		broken = invalid(o, "kind", "no ConstraintTemplate defines the kind "+o.Kind, "add the template to --policies")
	} else {
		t.used, t.enforced, broken = true, t.enforced || c.enforced(), t.broken
		g.checkParameters(o, "spec.parameters", c.Parameters, t.schema)
	}
	if broken == nil && c.invalid != nil {
		broken = invalid(o, "spec", "invalid constraint: "+jsonerror.Explain(c.invalid).Error(), "")
	}
	for i, action := range c.actions {
		if action.OnDeny == "" && t != nil && c.Match.comparesPeers(t.inventoryKinds) {
			// A rule against duplicates denies the original too, which a new object must not take down.
			action.OnDeny = "keepLastGood"
		}
		id := name
		if i > 0 {
			id += fmt.Sprintf("/%d", i+1)
		}
		m := c.module(id, action, t, broken)
		// The engine would lose the action of a Rego module whose METADATA does not parse.
		if found := engine.Syntax(&m); len(found) > 0 && broken == nil {
			broken = invalid(o, "spec", "cannot load the constraint: "+found[0].Message, found[0].Help)
			m = c.module(id, action, t, broken)
		}
		if g.modules = append(g.modules, m); broken == nil {
			t.evaluated = true
		}
	}
	if broken != nil && !slices.Contains(g.diagnostics, *broken) {
		g.diagnostics = append(g.diagnostics, *broken)
	}
}

// module generates the policy for one action. A broken policy has neither parameters nor a match in its text.
func (c *constraint) module(id string, action api.PolicySpec, t *template, broken *snapshot.Diagnostic) engine.Module {
	custom, match := map[string]any{"id": id, "enforcement": action.Enforcement, "points": action.Points, "onDeny": action.OnDeny}, []byte("{}")
	if broken == nil {
		custom["match"], custom["defaults"] = api.Match{Kinds: c.Match.kinds()}, withDefaults(c.Parameters, t.schema)
		if t.schema["type"] == "object" { // older templates have schemas that are not valid JSON Schema
			custom["parameters"] = t.schema
		}
		match, _ = json.Marshal(c.Match)
	}
	metadata, _ := json.Marshal(custom) // both were decoded from JSON
	return engine.Module{
		File: c.object.Source.Position.File + "#" + id, Text: fmt.Appendf(nil, constraintModule, metadata, id, match, c.object.Kind),
		Generated: true, Broken: broken, Selects: c.Match.selects, IgnoresNamespace: c.Match.NamespaceSelector == nil,
		NamespaceMatch: api.Match{Namespaces: c.Match.Namespaces, ExcludedNamespaces: c.Match.ExcludedNamespaces, NamespaceSelector: c.Match.NamespaceSelector},
	}
}
