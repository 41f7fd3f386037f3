package scope

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// Rules are the ties that policies, Wasm modules and Tenants add to those of the objects themselves.
type Rules struct {
	// tiesAll is set if any route can depend on any other.
	tiesAll bool
	// readsHosts is set if a rule reads input.route.hosts, and readsTakesFrom likewise.
	readsHosts, readsTakesFrom bool
	mutates                    bool
	tenantsWithPolicies        sets.Set[string]
	grants                     *tenancy.Grants
	routeHeap                  map[string]tenancy.RouteHeap
}

// RulesOf returns the rules of a compile. Call it before the compiler's next one.
func RulesOf(result *translators.Result) *Rules {
	compiler := result.Intermediate.Compiler
	if compiler == nil {
		return &Rules{tiesAll: true}
	}
	admitter, isKnown := compiler.Admitter().(*policies.Admitter)
	if !isKnown || !keepsToOwnHosts(compiler.Extender()) {
		return &Rules{tiesAll: true}
	}
	r := &Rules{grants: result.Intermediate.Grants, routeHeap: result.Intermediate.RouteHeap, tenantsWithPolicies: sets.New[string]()}
	for _, p := range admitter.Policies() {
		r.addPolicy(p)
	}
	return r
}

func (r *Rules) addPolicy(p *engine.Policy) {
	r.mutates = r.mutates || p.Has(engine.Mutate)
	if p.Tenant != "" { // It reads only its tenant's objects.
		r.tenantsWithPolicies.Insert(p.Tenant)
		return
	}
	// A quarantine depends on the cost for all objects.
	r.tiesAll = r.tiesAll || p.ReadsOtherRoutes || p.QuarantinedIn(true) || p.QuarantinedIn(false)
	if p.Inputs.Routes {
		r.readsTakesFrom = r.readsTakesFrom || p.Mentions("takes_from")
		r.readsHosts = r.readsHosts || slices.ContainsFunc(p.Rules, func(rule *engine.Rule) bool { return rule.Reads("route.hosts") })
	}
}

// tenantOf returns nil for a namespace without a Tenant.
func (r *Rules) tenantOf(namespace string) *tenancy.Tenant {
	if r.grants == nil {
		return nil
	}
	return r.grants.Owner(namespace).Tenant
}

// ModuleHost is an Extender that runs Wasm modules.
type ModuleHost interface {
	Host() *wasm.Host
}

// keepsToOwnHosts reports whether all Wasm modules run only in the phase attach, where they see one route and its hosts.
func keepsToOwnHosts(x translators.Extender) bool {
	modules, isKnown := x.(ModuleHost)
	if !isKnown {
		return x == nil
	}
	set := modules.Host().Acquire()
	defer set.Release()
	usesLookups := slices.ContainsFunc(set.Handles(abi.Attach), func(h wasm.Handle) bool { return h.Manifest.UsesLookups() })
	return !usesLookups && set.Len(abi.Lower)+set.Len(abi.IR)+set.Len(abi.XDS) == 0
}
