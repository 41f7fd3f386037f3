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
	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// moduleDefaults are the keys of a Module's config that hold for Mappings which do not say otherwise, with the Mapping's
// fields. What is below defaults and defaults.httpmapping has the names of the Mapping's fields.
var moduleDefaults = map[string]string{
	"cluster_request_timeout_ms": "timeout_ms", "cors": "cors", "retry_policy": "retry_policy", "circuit_breakers": "circuit_breakers",
	"load_balancer": "load_balancer", "keepalive": "keepalive", "resolver": "resolver", "cluster_idle_timeout_ms": "cluster_idle_timeout_ms",
	"cluster_max_connection_lifetime_ms": "cluster_max_connection_lifetime_ms", "add_linkerd_headers": "add_linkerd_headers",
	"enable_ipv4": "enable_ipv4", "enable_ipv6": "enable_ipv6",
}

// defaultHeaders are the fields that stand below defaults.
var defaultHeaders = []string{"add_request_headers", "add_response_headers", "remove_request_headers", "remove_response_headers", "stats_name"}

// defaults are what the platform's Module sets for Mappings.
type defaults struct {
	module *snapshot.Object
	fields map[string]any
	// readsIndex is set once a merge policy has read other objects in MergeDefaults.
	readsIndex bool
}

func defaultsOf(r snapshot.Ref) claimed { return claimed{kind: kindDefaults, what: r.String()} }

// readDefaults returns the defaults of a Module; nil gives none.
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
	for _, level := range []map[string]any{tree, mapping} {
		for _, key := range defaultHeaders {
			if v, ok := level[key]; ok && v != nil {
				d.fields[key] = v
			}
		}
	}
	return d
}

// platformModule returns the Module that counts, as it stands, when it is the platform's; else nil.
func (a *Admitter) platformModule() *snapshot.Object {
	var first *entry
	for key, m := range a.merges {
		if key.kind != "Module" || key.scope != "" {
			continue
		}
		for _, e := range m.members {
			if a.standing(e) != nil && e.question.owner == "" && (first == nil || e.object.Ref.Compare(first.object.Ref) < 0) {
				first = e
			}
		}
	}
	if first == nil {
		return nil
	}
	return a.standing(first)
}

// bindDefaults settles the claims of tenants' Mappings against the platform's defaults, and adds the Mappings that another
// Module concerns to those that are touched.
func (a *Admitter) bindDefaults(touched map[snapshot.Ref]*entry, dirty map[claimed]bool) {
	if module := a.platformModule(); module != a.defaults.module {
		a.defaults = readDefaults(module)
		for ref, e := range a.entries {
			if takesDefaults(ref) && (e.question.owner != "" || a.merges[defaultsOf(ref)] != nil) {
				touched[ref] = e
			}
		}
	}
	for key := range dirty {
		if m := a.merges[key]; m != nil && key.kind == kindDefaults {
			maps.Copy(touched, m.members)
		}
	}
	for ref, e := range touched {
		if !takesDefaults(ref) {
			continue
		}
		e.candidate = e.admitted
		delete(a.merges, defaultsOf(ref))
		if e.question.owner == "" || !a.isOurMapping(e.admitted) {
			continue
		}
		if m := a.settleDefaults(e); m != nil {
			a.merges[m.key] = m
			if form, bound := m.forms[ref]; bound {
				e.candidate = form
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
	return claimOf(o, a.options.AmbassadorID) != claimed{}
}

// settleDefaults decides between the settings of a tenant's Mapping and the platform's defaults for them; nil where there is
// nothing to decide. Without a policy the Mapping's own settings hold, as in Emissary, but for those of security.
func (a *Admitter) settleDefaults(e *entry) *merged {
	own, rival, tcp := specOf(e.admitted), map[string]any{}, e.object.GroupKind() == v3alpha1.KindTCPMapping
	for name, v := range a.defaults.fields {
		if own[name] != nil && (!tcp || name == breakersField) {
			rival[name] = v
		}
	}
	if len(rival) == 0 && !escapesBreakers(a.defaults.fields, own) {
		return nil
	}
	platform, err := a.defaults.claim(rival)
	if err != nil {
		return nil // it was JSON before
	}
	mine := *e
	mine.candidate = e.admitted
	m := &merged{key: defaultsOf(e.object.Ref), members: map[snapshot.Ref]*entry{e.object.Ref: e}, forms: map[snapshot.Ref]*snapshot.Object{}}
	b := binding{a: a, m: m, e: e, own: own, rival: rival}
	for _, p := range a.world.mergers {
		if p.Broken != nil || !p.Spec.Match.TakesKind(v3alpha1.KindModule) || !p.Spec.Match.TakesKind(v3alpha1.KindMapping) {
			continue
		}
		answer, rule, failure := a.world.askMerge(p, m, []*entry{platform, &mine})
		if answer == nil && failure == nil {
			continue
		}
		if (tcp || len(rival) == 0) && !boundsBreakers(answer) {
			return nil // other decisions concern only a Mapping that contests a default
		}
		b.by = &settlement{policy: p, rule: p.Rules[0].Position}
		m.outcome = &Merged{Kind: kindDefaults, Claim: m.key.what, Winner: e.object.Ref, Policy: p.ID, Revision: p.Revision, Rule: b.by.rule.String()}
		if failure == nil {
			b.by.rule = rule.Position
			m.outcome.Rule, m.outcome.Reason = rule.Position.String(), answer.Reason
			failure = b.apply(answer, platform)
		}
		if failure != nil { // what the platform set stands
			b.set(rival, nil)
			m.findings = append(m.findings, b.by.sign(e.object.About(snapshot.Error, failure.Code, "", fmt.Sprintf("merge policy %s failed, so the platform's defaults apply: %s", p.ID, failure.Message), "")))
		}
		return m
	}
	if failure := b.join(nil, merge.LastWins); failure != nil || len(m.forms) == 0 && len(m.findings) == 0 {
		return nil
	}
	m.outcome = &Merged{Kind: kindDefaults, Claim: m.key.what, Winner: e.object.Ref, Losers: losers(m), Fields: b.fields}
	return m
}

// claim returns the platform's claim: the Module, with the defaults as a Mapping would have them.
func (d *defaults) claim(rival map[string]any) (*entry, error) {
	doc, _ := decode(d.module.Raw).(map[string]any)
	doc["spec"] = rival
	text, err := json.Marshal(doc)
	o := *d.module
	o.Raw = text
	return &entry{object: d.module, candidate: &o, question: &question{}}, err
}

// binding is one Mapping between its own settings and the platform's.
type binding struct {
	a          *Admitter
	m          *merged
	e          *entry
	own, rival map[string]any
	by         *settlement
	fields     []merge.Field
}

func (b *binding) apply(answer *resolution, platform *entry) *engine.Failure {
	mine, theirs := b.e.object.Ref.String(), platform.object.Ref.String()
	wrong := func(format string, args ...any) *engine.Failure {
		return &engine.Failure{Policy: b.by.policy, Code: engine.CodeShape, Message: fmt.Sprintf(format, args...)}
	}
	yields := false
	for _, r := range answer.Reject {
		switch r.ID {
		case mine:
			b.a.lose(b.m, b.e, platform, b.by, "", r.Msg)
			b.m.outcome.Winner, b.m.outcome.Losers = platform.object.Ref, losers(b.m)
			return nil
		case theirs:
			yields = true
		default:
			return wrong("%q is not one of the claims", r.ID)
		}
	}
	switch {
	case yields:
	case answer.joins():
		if failure := b.join(answer.Fields, cmp.Or(answer.Default, merge.LastWins)); failure != nil {
			return failure
		}
	case answer.Winner == theirs:
		b.set(b.rival, nil)
		b.m.outcome.Winner = platform.object.Ref
	case answer.Winner != mine && answer.Winner != "":
		return wrong("winner %q is not one of the remaining claims", answer.Winner)
	}
	b.m.outcome.Losers, b.m.outcome.Fields = losers(b.m), b.fields
	return nil
}

// join merges the platform's defaults with the Mapping's own settings of the same fields.
func (b *binding) join(fields map[string]merge.Strategy, fallback merge.Strategy) *engine.Failure {
	rival, own := maps.Clone(b.rival), map[string]any{}
	byLimit := namesBreakerLimit(fields) && (rival[breakersField] != nil || escapesBreakers(b.a.defaults.fields, b.own))
	if byLimit {
		delete(rival, breakersField)
	}
	for name := range rival {
		own[name] = b.own[name]
	}
	var provenance []merge.Field
	var rejected []merge.Rejection
	var failed error
	module, mine := b.a.defaults.module.Ref.String(), b.e.object.Ref.String()
	combine := func(rival, own map[string]any) map[string]any {
		spec, from, lost, err := merge.Merge([]merge.Claim{{ID: module, Parent: true, Spec: rival}, {ID: mine, Spec: own}}, fields, fallback)
		provenance, rejected, failed = append(provenance, from...), append(rejected, lost...), cmp.Or(failed, err)
		return spec
	}
	spec := combine(rival, own)
	if byLimit && failed == nil {
		spec[breakersField] = mergeBreakers(b.a.defaults.fields, b.own, combine)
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
		b.a.lose(b.m, b.e, nil, b.by, rejected[0].Path, rejected[0].Message)
		return nil
	}
	b.set(spec, provenance)
	return nil
}

// set gives the Mapping the values, and tells its owner of each that is not its own.
func (b *binding) set(values map[string]any, provenance []merge.Field) {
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
	form, err := withSpec(b.e.admitted, spec)
	if err != nil {
		b.a.lose(b.m, b.e, nil, b.by, "", "it cannot be merged with the platform's defaults: "+err.Error())
		return
	}
	b.m.forms[b.e.object.Ref] = form
	for _, name := range changed {
		how := ""
		for _, f := range provenance {
			if f.Path == "spec."+name || strings.HasPrefix(f.Path, "spec."+name+".") {
				how = " (" + string(f.Strategy) + ")"
				break
			}
		}
		b.m.findings = append(b.m.findings, b.by.sign(b.e.object.About(snapshot.Warning, codeBound, "spec."+name,
			fmt.Sprintf("the Mapping's value %s is replaced with %s from the defaults of %s%s", text(b.own[name]), text(values[name]), b.a.defaults.module.Ref, how), "use a value that the platform allows")))
	}
}

func text(v any) string {
	out, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(out)
}
