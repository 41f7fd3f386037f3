package policies

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"

	"github.com/chancery-gateway/chancery/policies/api"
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
	// readsIndex is set once a merge policy has read other objects in BoundRoute.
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
	claims := []*objectState{parent, &child}
	asked := &claimState{key: defaultsKey(e.object.Ref)}
	results := a.askDefaults(asked, e.admitted, claims)
	start := defaultsMerge{admitter: a, mapping: e, platform: parent, own: own, inherited: inherited}
	start.onlyBreakers = isTCP || len(inherited) == 0
	for name, v := range inherited {
		if isSecurityField(name) && !reflect.DeepEqual(v, own[name]) {
			start.contestsSecurity = true
			start.security = a.askSecurity(asked, claims)
		}
	}
	m := a.decideMerge(results, e.object, start.decide)
	m.members = map[snapshot.Ref]*objectState{e.object.Ref: e}
	m.reads = asked.reads
	m.diags = append(m.diags, asked.diags...)
	if m.outcome == nil && len(m.diags)+len(m.reads) == 0 {
		return nil
	}
	return m
}

func isSecurityField(name string) bool { return merge.Secure("spec." + name) }

// askSecurity returns the result that decides a Mapping's security fields, or nil. It ignores most options, because the built-in rule
// would reject a Mapping that they exempt.
func (a *Admitter) askSecurity(m *claimState, claims []*objectState) *mergeResult {
	for _, p := range a.state.mergePolicies {
		if a.state.isOffForDefaults(p) || a.state.enforcement(p) != api.EnforceDeny || !takesModuleDefaults(&p.Spec.Match) {
			continue
		}
		r, hasResult := a.askMerge(p, m, claims)
		if !hasResult {
			continue
		}
		if r.failure == nil && r.answer.Reject == nil && r.answer.joins() {
			m.diags = append(m.diags, a.state.checkDefaultsFields(p, r.answer)...)
		} else {
			m.diags = append(m.diags, a.state.securityWarning(p)...)
		}
		return &r
	}
	return nil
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
