package gatewayapi

import (
	"cmp"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
)

// sharedPolicies supplies BackendTLSPolicies to the routes and guards of other APIs.
type sharedPolicies struct{ frontEnd *FrontEnd }

// TLSPolicyFor implements emissary.TLSPolicies.
func (s sharedPolicies) TLSPolicyFor(v *snapshot.View, service snapshot.Ref, number uint32) (found emissary.TLSPolicy) {
	// The Service is read only if it has a policy, so that its edits do not translate other objects again.
	var portName string
	var backend *snapshot.Object
	for o := range v.Lookup(policiesByService, backendKey(service)) {
		backend = v.Service(service.Namespace, service.Name)
		if port := serviceport.Find(backend, int32(number), serviceport.TCP); port != nil {
			portName = port.Name
		}
		if namesUnknownPort(o, service, backend) {
			found.Unmatched = older(found.Unmatched, o)
		}
	}
	policy := policyFor(v, service, portName)
	if policy == nil {
		if meant, problem := misnumberedPolicy(v, service, backend, int32(number)); meant != nil {
			return emissary.TLSPolicy{Policy: meant, Problem: problem}
		}
		return found
	}
	dryRun := s.frontEnd.newTranslation(policy, v)
	tls, ca, resolved, accepted := dryRun.policyTLS(policy.Spec.(*gw.BackendTLSPolicySpec))
	if !accepted.ok() {
		return emissary.TLSPolicy{Policy: policy, Problem: cmp.Or(resolved.message, accepted.message)}
	}
	return emissary.TLSPolicy{Policy: policy, TLS: tls, CA: ca}
}

// namesUnknownPort reports whether a policy targets a port that the Service lacks. backend is nil for a missing Service.
func namesUnknownPort(policy *snapshot.Object, service snapshot.Ref, backend *snapshot.Object) bool {
	for _, target := range policy.Spec.(*gw.BackendTLSPolicySpec).TargetRefs {
		section := string(value(target.SectionName, ""))
		if policyTarget(policy, target) != service || section == "" {
			continue
		}
		if backend == nil || !serviceport.Has(backend, section) {
			return true
		}
	}
	return false
}
