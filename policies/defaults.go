package policies

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/internal/breakers"
	"github.com/chancery-gateway/chancery/policies/internal/claimkey"
	"github.com/chancery-gateway/chancery/policies/internal/patch"
	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// moduleDefaults maps the keys of a Module resource's config to the Mapping fields for which they are defaults.
var moduleDefaults = map[string]string{
	"cluster_request_timeout_ms": "timeout_ms", "cors": "cors", "retry_policy": "retry_policy", "circuit_breakers": "circuit_breakers",
	"load_balancer": "load_balancer", "keepalive": "keepalive", "resolver": "resolver", "cluster_idle_timeout_ms": "cluster_idle_timeout_ms",
	"cluster_max_connection_lifetime_ms": "cluster_max_connection_lifetime_ms", "add_linkerd_headers": "add_linkerd_headers",
	"enable_ipv4": "enable_ipv4", "enable_ipv6": "enable_ipv6",
}

// defaultHeaders are the keys below defaults and defaults.httpmapping. They have the names of the Mapping's fields.
var defaultHeaders = []string{"add_request_headers", "add_response_headers", "remove_request_headers", "remove_response_headers", "stats_name"}

// defaults holds the values that the platform's Module resource sets for Mappings.
type defaults struct {
	module *snapshot.Object
	fields map[string]any
	// readsIndex is set once a merge policy has read other objects in MergeDefaults.
	readsIndex bool
}

// defaultsKey returns the key of the claim between an object and the platform's defaults.
func defaultsKey(r snapshot.Ref) claimkey.Key {
	return claimkey.Key{Kind: kindDefaults, Target: r.String()}
}

// readDefaults returns the defaults of a Module resource, which may be nil.
func readDefaults(module *snapshot.Object) *defaults {
	d := &defaults{module: module, fields: map[string]any{}}
	if module == nil {
		return d
	}
	config, _ := specOf(module)["config"].(map[string]any)
	for key, field := range moduleDefaults {
		if v, ok := config[key]; ok && v != nil {
			d.fields[field] = v
		}
	}
	tree, _ := config["defaults"].(map[string]any)
	mapping, _ := tree["httpmapping"].(map[string]any)
	for _, level := range []map[string]any{tree, mapping} { // the more specific level wins
		for _, key := range defaultHeaders {
			if v, ok := level[key]; ok && v != nil {
				d.fields[key] = v
			}
		}
	}
	return d
}

// platformModule returns the final version of the platform's active Module resource, or nil.
func (a *Admitter) platformModule() *snapshot.Object {
	var first *objectState
	for key, m := range a.claims {
		if key.Kind != "Module" || key.Scope != "" {
			continue
		}
		for _, e := range m.members {
			isPlatformWinner := a.finalVersion(e) != nil && e.selection.owner == ""
			if !isPlatformWinner {
				continue
			}
			if first == nil || compareByRef(e, first) < 0 {
				first = e
			}
		}
	}
	if first == nil {
		return nil
	}
	return a.finalVersion(first)
}

// bindDefaults resolves the touched Mappings of tenants against the platform's defaults. If the Module resource has changed,
// it first adds all of tenants' Mappings to touched.
func (a *Admitter) bindDefaults(touched map[snapshot.Ref]*objectState, dirty map[claimkey.Key]bool) {
	if module := a.platformModule(); module != a.defaults.module {
		a.defaults = readDefaults(module)
		for ref, e := range a.objects {
			mayBeBound := e.selection.owner != "" || a.claims[defaultsKey(ref)] != nil
			if takesDefaults(ref) && mayBeBound {
				touched[ref] = e
			}
		}
	}
	for key := range dirty {
		if m := a.claims[key]; m != nil && key.Kind == kindDefaults {
			maps.Copy(touched, m.members)
		}
	}
	for ref, e := range touched {
		if !takesDefaults(ref) {
			continue
		}
		e.candidate = e.admitted
		delete(a.claims, defaultsKey(ref))
		if e.selection.owner == "" || !a.isOurMapping(e.admitted) {
			continue
		}
		if m := a.resolveDefaults(e); m != nil {
			a.claims[m.key] = m
			if version, bound := m.overrides[ref]; bound {
				e.candidate = version
			}
		}
	}
}

// takesDefaults reports whether the kind has fields that override the Module resource. A TCPMapping has only circuit_breakers.
func takesDefaults(ref snapshot.Ref) bool {
	return ref.GroupKind() == v3alpha1.KindMapping || ref.GroupKind() == v3alpha1.KindTCPMapping
}

// isOurMapping reports whether a Mapping or TCPMapping, which may be nil, belongs to this installation.
func (a *Admitter) isOurMapping(o *snapshot.Object) bool {
	if o != nil {
		if spec, ok := o.Spec.(*v3alpha1.TCPMappingSpec); ok {
			return spec.AmbassadorID.Matches(cmp.Or(a.options.AmbassadorID, "default"))
		}
	}
	return claimkey.Of(o, a.options.AmbassadorID) != claimkey.Key{}
}

// resolveDefaults decides between the settings of a tenant's Mapping and the platform's defaults. It returns nil if there is
// nothing to decide. Without a merge policy the Mapping's settings win, as in Emissary, except for security settings.
func (a *Admitter) resolveDefaults(e *objectState) *claimState {
	own := specOf(e.admitted)
	isTCP := e.object.GroupKind() == v3alpha1.KindTCPMapping
	inherited := map[string]any{} // the defaults that the Mapping overrides
	for name, v := range a.defaults.fields {
		appliesToKind := !isTCP || name == breakers.Field
		if own[name] != nil && appliesToKind {
			inherited[name] = v
		}
	}
	if len(inherited) == 0 && !breakers.Escapes(a.defaults.fields, own) {
		return nil
	}
	parent, err := a.defaults.claim(inherited)
	if err != nil {
		return nil // cannot happen: the values were decoded from JSON
	}
	child := *e
	child.candidate = e.admitted
	m := &claimState{
		key:       defaultsKey(e.object.Ref),
		members:   map[snapshot.Ref]*objectState{e.object.Ref: e},
		overrides: map[snapshot.Ref]*snapshot.Object{},
	}
	b := defaultsMerge{admitter: a, claim: m, mapping: e, own: own, inherited: inherited}
	for _, p := range a.state.mergePolicies {
		matches := p.Spec.Match.TakesKind(v3alpha1.KindModule) && p.Spec.Match.TakesKind(v3alpha1.KindMapping)
		if p.Broken != nil || !matches {
			continue
		}
		answer, rule, failure := a.state.evaluateMerge(p, m, []*objectState{parent, &child})
		if answer == nil && failure == nil {
			continue
		}
		onlyBreakersApply := isTCP || len(inherited) == 0
		if onlyBreakersApply && !boundsBreakers(answer) {
			return nil // other decisions concern only a Mapping that contests a default
		}
		b.by = &decidingRule{policy: p, rule: p.Rules[0].Position}
		m.outcome = &Merged{Kind: kindDefaults, Claim: m.key.Target, Winner: e.object.Ref, Policy: p.ID, Revision: p.Revision, Rule: b.by.rule.String()}
		if failure == nil {
			b.by.rule = rule.Position
			m.outcome.Rule, m.outcome.Reason = rule.Position.String(), answer.Reason
			failure = b.apply(answer, parent)
		}
		if failure != nil { // fail closed
			b.set(inherited, nil)
			message := fmt.Sprintf("merge policy %s failed, so the platform's defaults apply: %s", p.ID, failure.Message)
			m.diags = append(m.diags, b.by.attribute(e.object.About(snapshot.Error, failure.Code, "", message, "")))
		}
		return m
	}

	// No merge policy has a result, so the built-in rule applies.
	failure := b.join(nil, merge.LastWins)
	unchanged := len(m.overrides) == 0 && len(m.diags) == 0
	if failure != nil || unchanged {
		return nil
	}
	m.outcome = &Merged{Kind: kindDefaults, Claim: m.key.Target, Winner: e.object.Ref, Losers: losers(m), Fields: b.fields}
	return m
}

// claim returns the platform's side of a claim: the Module resource, with the defaults in the shape of a Mapping's spec.
func (d *defaults) claim(inherited map[string]any) (*objectState, error) {
	doc, _ := patch.Decode(d.module.Raw).(map[string]any)
	doc["spec"] = inherited
	text, err := json.Marshal(doc)
	o := *d.module
	o.Raw = text
	return &objectState{object: d.module, candidate: &o, selection: &policySelection{}}, err
}

// defaultsMerge merges one Mapping's own settings with those that it would inherit from the platform.
type defaultsMerge struct {
	admitter       *Admitter
	claim          *claimState
	mapping        *objectState
	own, inherited map[string]any
	by             *decidingRule
	fields         []merge.Field
}

// apply carries out the result of a merge policy.
func (b *defaultsMerge) apply(answer *resolution, platform *objectState) *engine.Failure {
	childID, parentID := b.mapping.object.Ref.String(), platform.object.Ref.String()
	invalid := func(format string, args ...any) *engine.Failure {
		return &engine.Failure{Policy: b.by.policy, Code: engine.CodeShape, Message: fmt.Sprintf(format, args...)}
	}
	parentRejected := false
	for _, r := range answer.Reject {
		switch r.ID {
		case childID:
			b.admitter.rejectClaim(b.claim, b.mapping, platform, b.by, "", r.Msg)
			b.claim.outcome.Winner, b.claim.outcome.Losers = platform.object.Ref, losers(b.claim)
			return nil
		case parentID:
			parentRejected = true
		default:
			return invalid("%q is not one of the claims", r.ID)
		}
	}
	switch {
	case parentRejected: // the Mapping's own settings stay
	case answer.joins():
		if failure := b.join(answer.Fields, cmp.Or(answer.Default, merge.LastWins)); failure != nil {
			return failure
		}
	case answer.Winner == parentID:
		b.set(b.inherited, nil)
		b.claim.outcome.Winner = platform.object.Ref
	case answer.Winner != childID && answer.Winner != "":
		return invalid("winner %q is not one of the remaining claims", answer.Winner)
	}
	b.claim.outcome.Losers, b.claim.outcome.Fields = losers(b.claim), b.fields
	return nil
}

// join merges the platform's defaults with the Mapping's own settings of the same fields.
func (b *defaultsMerge) join(fields map[string]merge.Strategy, fallback merge.Strategy) *engine.Failure {
	inherited, own := maps.Clone(b.inherited), map[string]any{}
	// A strategy for a single limit, such as circuit_breakers.max_connections, needs the lists of breakers merged by priority.
	byLimit := breakers.NamesLimit(fields) && (inherited[breakers.Field] != nil || breakers.Escapes(b.admitter.defaults.fields, b.own))
	if byLimit {
		delete(inherited, breakers.Field)
	}
	for name := range inherited {
		own[name] = b.own[name]
	}
	var provenance []merge.Field
	var rejected []merge.Rejection
	var failed error
	parentID, childID := b.admitter.defaults.module.Ref.String(), b.mapping.object.Ref.String()
	combine := func(inherited, own map[string]any) map[string]any {
		spec, from, lost, err := merge.Merge([]merge.Claim{{ID: parentID, Parent: true, Spec: inherited}, {ID: childID, Spec: own}}, fields, fallback)
		provenance = append(provenance, from...)
		rejected = append(rejected, lost...)
		failed = cmp.Or(failed, err)
		return spec
	}
	spec := combine(inherited, own)
	if byLimit && failed == nil {
		spec[breakers.Field] = breakers.Merge(b.admitter.defaults.fields, b.own, combine)
	}
	if failed != nil {
		failure := &engine.Failure{Code: engine.CodeShape, Message: failed.Error()}
		if b.by != nil {
			failure.Policy = b.by.policy
		}
		return failure
	}
	b.fields = provenance
	if len(rejected) > 0 {
		b.admitter.rejectClaim(b.claim, b.mapping, nil, b.by, rejected[0].Path, rejected[0].Message)
		return nil
	}
	b.set(spec, provenance)
	return nil
}

// set overrides the Mapping's fields with the values, and warns about each one that changes.
func (b *defaultsMerge) set(values map[string]any, provenance []merge.Field) {
	spec := maps.Clone(b.own)
	var changed []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !reflect.DeepEqual(spec[name], values[name]) {
			spec[name] = values[name]
			changed = append(changed, name)
		}
	}
	if len(changed) == 0 {
		return
	}
	version, err := withSpec(b.mapping.admitted, spec)
	if err != nil {
		b.admitter.rejectClaim(b.claim, b.mapping, nil, b.by, "", "it cannot be merged with the platform's defaults: "+err.Error())
		return
	}
	b.claim.overrides[b.mapping.object.Ref] = version
	for _, name := range changed {
		path := "spec." + name
		message := fmt.Sprintf("the Mapping's value %s is replaced with %s from the defaults of %s%s",
			jsonText(b.own[name]), jsonText(values[name]), b.admitter.defaults.module.Ref, strategyNote(provenance, path))
		warning := b.mapping.object.About(snapshot.Warning, codeBound, path, message, "use a value that the platform allows")
		b.claim.diags = append(b.claim.diags, b.by.attribute(warning))
	}
}

// strategyNote returns, in parentheses, the strategy that set the field at path or a part of it. It returns "" if none did.
func strategyNote(provenance []merge.Field, path string) string {
	for _, f := range provenance {
		if f.Path == path || strings.HasPrefix(f.Path, path+".") {
			return " (" + string(f.Strategy) + ")"
		}
	}
	return ""
}

func jsonText(v any) string {
	out, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(out)
}

// boundsBreakers reports whether a decision, which may be nil, merges circuit breaker limits and rejects no claim.
func boundsBreakers(answer *resolution) bool {
	return answer != nil && len(answer.Reject) == 0 && breakers.NamesLimit(answer.Fields)
}
