package provision

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/chancery-gateway/chancery/snapshot/balancer"
)

// defaultPolicyAnnotation is "true" on a main Service whose externalTrafficPolicy the user has not chosen. It is not a field of
// overridesAnnotation, because running pods reject unknown fields there during a rollout.
const defaultPolicyAnnotation = "chancery.dev/default-traffic-policy"

// adaptedTo returns a copy of the template without the inherited settings that would defeat the annotations of a Gateway's Service.
// current is nil if that Service does not exist.
func adaptedTo(annotations map[string]string, template, current *corev1.Service) *corev1.Service {
	if template.Spec.Type != corev1.ServiceTypeLoadBalancer {
		return template
	}
	adapted := template.DeepCopy()
	wanted := balancer.Service{Class: ptr.Deref(template.Spec.LoadBalancerClass, ""), Annotations: annotations}
	if template.Annotations[defaultPolicyAnnotation] == "true" && wanted.SendsProxyHeaderToNodes() {
		adapted.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyCluster
	}
	omitsClass := wanted.AsksGKEForInternal()
	if current != nil && current.Spec.Type == corev1.ServiceTypeLoadBalancer {
		omitsClass = current.Spec.LoadBalancerClass == nil // The class is immutable, and a new Service would have another address.
	}
	if wanted.HasPublicGKEClass() && omitsClass {
		adapted.Spec.LoadBalancerClass = nil
	}
	return adapted
}
