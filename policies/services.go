package policies

import (
	"slices"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

// isServicePolicy reports whether an admission policy names Service in match.kinds. A policy without kinds is written for routes,
// and would reject every Service of the cluster.
func isServicePolicy(p *engine.Policy) bool {
	m := &p.Spec.Match
	namesService := len(m.Kinds) > 0 && m.TakesKind(snapshot.KindService)
	return namesService && !p.IsMerge() && p.Inputs.TakesObject(snapshot.KindService.Kind)
}

// unenforcedServicePolicies warns about the policies that deny Services in a cluster whose webhook receives none. Kubernetes
// creates a load balancer whatever the gateway decides.
func (ps *policyState) unenforcedServicePolicies(s *snapshot.Snapshot) (out []snapshot.Diagnostic) {
	isDenyRule := func(r *engine.Rule) bool { return r.Name == "deny" }
	for _, p := range ps.set.Policies {
		denies := p.Spec.At(api.PointWebhook) == api.EnforceDeny && slices.ContainsFunc(p.Rules, isDenyRule)
		if denies && isServicePolicy(p) && isOfCluster(s) {
			out = append(out, warningAbout(p, engine.CodeNoEffect, "spec.match.kinds",
				"the admission webhook does not receive Services, so the API server stores those that this policy denies",
				"set the chart value admissionWebhook.services to true"))
		}
	}
	return out
}

// isOfCluster reports whether a snapshot was read from an API server. A policy from a policy source does not show that itself.
func isOfCluster(s *snapshot.Snapshot) bool {
	for _, kind := range []snapshot.GroupKind{api.KindPolicy, snapshot.KindService} {
		for o := range s.List(kind) {
			if o.UID != "" && o.Source.Position.File == "" {
				return true
			}
		}
	}
	return false
}
