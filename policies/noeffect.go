package policies

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/policies/internal/effective"
	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// noEffectWarnings returns warnings about policies and rules that can never fire.
func (ps *policyState) noEffectWarnings() []snapshot.Diagnostic {
	out := ps.set.Unreachable(func(tenant string, path []string) bool {
		_, err := ps.store.Read(context.Background(), &index.Reading{Tenant: tenant}, path)
		return err == nil
	})
	for _, p := range ps.set.Policies {
		if p.Broken == nil {
			out = append(out, ps.emptyMatches(p)...)
			out = append(out, unsupportedOptions(p)...)
			out = append(out, unreachedUpdateRules(p)...)
		}
	}
	return out
}

// emptyMatches returns warnings about the values in a policy's spec that select nothing.
func (ps *policyState) emptyMatches(p *engine.Policy) (out []snapshot.Diagnostic) {
	warn := func(path, help, format string, args ...any) {
		out = append(out, warningAbout(p, engine.CodeNoEffect, path, fmt.Sprintf(format, args...), help))
	}
	m := &p.Spec.Match
	for _, name := range m.Kinds {
		if reason := excludedKind(p, name); reason != "" {
			warn("spec.match.kinds", "correct or remove the kind", "kind %s is never evaluated: %s", name, reason)
		} else if slices.Contains(unwatchedKinds, name) {
			warn("spec.match.kinds", "enforce this rule with an admission controller",
				"kind %s is evaluated only in files: Chancery does not watch it in a cluster", name)
		} else if name == snapshot.KindConfigMap.Kind {
			warn("spec.match.kinds", "enforce this rule with an admission controller",
				"kind %s is evaluated only in files with all its data: in a cluster, Chancery reads only the objects and keys that it uses", name)
		}
	}
	for _, name := range m.Tenants {
		// Without any Tenant, the policies are probably being checked apart from the manifests.
		all := ps.tenancy.All()
		exists := slices.ContainsFunc(all, func(t *api.Tenant) bool { return t.Object.Name == name })
		if len(all) > 0 && !exists {
			warn("spec.match.tenants", "correct the name, or create the Tenant", "Tenant %q does not exist", name)
		}
	}
	for _, name := range m.Namespaces {
		excludes := func(pattern string) bool { return api.Glob(pattern, name) }
		isSelected := func(namespace string) bool { return api.Glob(name, namespace) }
		switch {
		case slices.ContainsFunc(m.ExcludedNamespaces, excludes):
			warn("spec.match.namespaces", "remove it from one of the lists", "namespace %q is also excluded", name)
		case p.Tenant != "" && !slices.ContainsFunc(ps.tenancy.Namespaces(p.Tenant), isSelected):
			warn("spec.match.namespaces", "name a namespace of the tenant", "namespace %q does not belong to tenant %s", name, p.Tenant)
		}
	}
	for _, point := range p.Spec.Points {
		if !slices.Contains([]api.Point{api.PointCLI, api.PointWebhook, api.PointCompile, api.PointAudit}, point) {
			warn("spec.points", "use cli, webhook, compile or audit", "%q is not an enforcement point", point)
		}
	}
	if !slices.Contains([]string{"", "remove", "keepLastGood", onDenyReport}, p.Spec.OnDeny) {
		warn("spec.onDeny", "use remove, keepLastGood or report", "onDeny %q is not valid, so denied objects are removed", p.Spec.OnDeny)
	}
	return out
}

// unsupportedOptions returns warnings about the options that this type of policy cannot honor.
func unsupportedOptions(p *engine.Policy) (out []snapshot.Diagnostic) {
	warn := func(path, message, help string) {
		out = append(out, warningAbout(p, engine.CodeNoEffect, path, message, help))
	}
	s := &p.Spec
	if p.IsMerge() && s.KeepsLastGood() {
		warn("spec.onDeny", "a merge policy keeps no previous version, so an object that loses its claim is removed", "use remove or report")
	}
	if len(s.Writes) > 0 && !p.Has(engine.Mutate) {
		warn("spec.writes", "the policy has no mutate rule, so writes limits nothing", "remove the field")
	}
	if s.Match.Sources != nil && *s.Match.Sources && !p.Inputs.Compiled() {
		warn("spec.match.sources", "match.sources applies only to route and host policies", "remove the field")
	}
	if p.Tenant != "" && readsTakesFrom(p) {
		warn("spec.rego", "input.route.takes_from is hidden from a tenant's policy", "ask the platform team for this rule")
	}
	if slices.Contains(s.Points, api.PointWebhook) && !slices.Contains(s.Points, api.PointCompile) {
		if p.IsMerge() {
			warn("spec.points", "without the point compile, the gateway merges nothing, and the webhook does not check kinds such as HTTPRoute", "add compile")
		}
		if p.Has(engine.Mutate) && takesUnstoredKind(&s.Match) && !testsForStoredKinds(p) {
			warn("spec.points", "without the point compile, kinds such as HTTPRoute and Ingress are not mutated",
				"add compile, or limit match.kinds to the kinds that the webhook mutates, such as RoutePolicy")
		}
	}
	return out
}

// unreachedUpdateRules returns warnings about the rules for updates in a policy whose points see only creations.
func unreachedUpdateRules(p *engine.Policy) (out []snapshot.Diagnostic) {
	points := p.Spec.Points
	if len(points) == 0 || slices.Contains(points, api.PointWebhook) || slices.Contains(points, api.PointCLI) {
		return nil
	}
	for _, r := range p.UpdateRules() {
		message := fmt.Sprintf("the %s rule at %s needs an UPDATE, but at the points %s every operation is CREATE", r.Name, r.Position, compactJSON(points))
		out = append(out, warningAbout(p, engine.CodeNoEffect, "spec.points", message, "add webhook or cli to points"))
	}
	return out
}

// takesUnstoredKind reports whether a match selects a kind whose mutations the webhook does not store.
func takesUnstoredKind(m *api.Match) bool {
	return slices.ContainsFunc(schema.Kinds, func(k snapshot.GroupKind) bool {
		return !storesMutations(k) && m.TakesKind(k)
	})
}

// testsForStoredKinds reports whether the mutate rules limit themselves to kinds whose mutations the webhook stores.
func testsForStoredKinds(p *engine.Policy) bool {
	names := p.MutatedKinds()
	for _, name := range names {
		isStored := func(k snapshot.GroupKind) bool { return k.Kind == name && storesMutations(k) }
		if !slices.ContainsFunc(schema.Kinds, isStored) && !isStored(v1alpha1.KindRoutePolicy) {
			return false
		}
	}
	return len(names) > 0
}

func storesMutations(k snapshot.GroupKind) bool {
	return k.Group == snapshot.EmissaryGroup || k.Group == api.Group
}

// unwatchedKinds are the built-in Kubernetes kinds that policies written for an admission controller usually match.
var unwatchedKinds = strings.Fields(`Pod PodTemplate Deployment ReplicaSet ReplicationController StatefulSet DaemonSet Job CronJob Scale
	HorizontalPodAutoscaler PodDisruptionBudget Node PersistentVolume PersistentVolumeClaim StorageClass NetworkPolicy
	ServiceAccount Role RoleBinding ClusterRole ClusterRoleBinding ResourceQuota LimitRange PriorityClass`)

// excludedKind returns why the policy never receives objects of a kind, or "". Unknown kinds may belong to a Wasm module.
func excludedKind(p *engine.Policy, name string) string {
	match := api.Match{Kinds: []string{name}}
	neverEvaluated := []snapshot.GroupKind{
		snapshot.KindSecret, snapshot.KindEndpoints, snapshot.KindEndpointSlice, api.KindPolicy, api.KindTenant, api.KindException,
	}
	if slices.ContainsFunc(neverEvaluated, match.TakesKind) {
		return "policies do not receive it"
	}
	kind, _, _ := strings.Cut(name, ".")
	known := slices.ContainsFunc(schema.Kinds, match.TakesKind) || match.TakesKind(snapshot.KindService)
	hasRoutes := effective.DeclaresRoutes(name)
	hasHosts := effective.DeclaresHosts(name)
	switch in := p.Inputs; {
	case !known, in.TakesObject(kind), in.Routes && hasRoutes, in.Hosts && hasHosts:
		return ""
	case in.Routes:
		return "it declares no routes"
	}
	return "it declares no hosts"
}
