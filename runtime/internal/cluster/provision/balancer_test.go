package provision

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

func TestDefaultTrafficPolicyOfAGateway(t *testing.T) {
	t.Parallel()
	const aws = betaPrefix + "aws-load-balancer-"
	for name, c := range map[string]struct {
		isDefault   string
		annotations map[string]string
		want        corev1.ServiceExternalTrafficPolicy
	}{
		"no annotation":      {"true", nil, "Local"},
		"the PROXY protocol": {"true", map[string]string{aws + "proxy-protocol": "*"}, "Cluster"},
		"its attribute":      {"true", map[string]string{aws + "target-group-attributes": "a=b, proxy_protocol_v2.enabled=true"}, "Cluster"},
		"a port's attribute": {"true", map[string]string{aws + "target-group-attributes.443": "proxy_protocol_v2.enabled=true"}, "Cluster"},
		"a false attribute":  {"true", map[string]string{aws + "target-group-attributes": "proxy_protocol_v2.enabled=false"}, "Local"},
		"another value":      {"true", map[string]string{aws + "proxy-protocol": "false"}, "Local"},
		"IP targets":         {"true", map[string]string{aws + "proxy-protocol": "*", aws + "nlb-target-type": "ip"}, "Local"},
		"a shared address":   {"true", map[string]string{"metallb.io/allow-shared-ip": "a"}, "Local"},
		"a written policy":   {"", map[string]string{aws + "proxy-protocol": "*"}, "Local"},
	} {
		t.Run(name, func(t *testing.T) {
			main := annotated(map[string]string{defaultPolicyAnnotation: c.isDefault})
			main.Spec = corev1.ServiceSpec{Type: "LoadBalancer", ExternalTrafficPolicy: "Local"}
			if got := adaptedTo(c.annotations, main, nil).Spec.ExternalTrafficPolicy; got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestInternalGatewayInheritsNoPublicClass(t *testing.T) {
	t.Parallel()
	const public = "networking.gke.io/l4-regional-external"
	internal := map[string]string{"networking.gke.io/load-balancer-type": "Internal"}
	withClass := func(class *string) *corev1.Service {
		return &corev1.Service{Spec: corev1.ServiceSpec{Type: "LoadBalancer", LoadBalancerClass: class}}
	}
	for name, c := range map[string]struct {
		class       string
		annotations map[string]string
		current     *corev1.Service
		want        string
	}{
		"a public Gateway":          {public, nil, nil, public},
		"a new internal Gateway":    {public, internal, nil, ""},
		"its next update":           {public, internal, withClass(nil), ""},
		"it loses the annotation":   {public, nil, withClass(nil), ""},
		"an existing public one":    {public, internal, withClass(new(public)), public},
		"another provider's class":  {"example.com/lb", internal, nil, "example.com/lb"},
		"an adopted Gateway's turn": {public, internal, &corev1.Service{Spec: corev1.ServiceSpec{Type: "ClusterIP"}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			if got := ptr.Deref(adaptedTo(c.annotations, withClass(&c.class), c.current).Spec.LoadBalancerClass, ""); got != c.want {
				t.Errorf("got the class %q, want %q", got, c.want)
			}
		})
	}
}
