package provision

import (
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func annotated(annotations map[string]string) *corev1.Service {
	return &corev1.Service{ObjectMeta: metav1.ObjectMeta{Annotations: annotations}}
}

func TestInheritedAnnotations(t *testing.T) {
	const beta = "service.beta.kubernetes.io/"
	p := &Provisioner{inherited: []string{"example.com/zone", "example.net/*"}}
	for want, keys := range map[bool][]string{
		true: {
			beta + "aws-load-balancer-scheme", beta + "aws-load-balancer-security-group-prefix-lists", beta + "load-balancer-source-ranges",
			beta + "azure-load-balancer-internal", beta + "azure-allowed-service-tags", beta + "azure-allowed-ip-ranges",
			"networking.gke.io/load-balancer-type", "networking.gke.io/internal-load-balancer-subnet",
			beta + "do-loadbalancer-network", beta + "do-loadbalancer-allow-rules", beta + "do-loadbalancer-deny-rules",
			"load-balancer.hetzner.cloud/disable-public-network", "load-balancer.hetzner.cloud/use-private-ip",
			beta + "oci-load-balancer-subnet1", "oci.oraclecloud.com/oci-network-security-groups",
			beta + "alibaba-cloud-loadbalancer-address-type", beta + "alibaba-cloud-loadbalancer-acl-id", beta + "alibaba-cloud-loadbalancer-acl-status",
			"service.kubernetes.io/qcloud-loadbalancer-internal-subnetid", "service.kubernetes.io/ibm-load-balancer-cloud-provider-ip-type",
			beta + "linode-loadbalancer-firewall-acl", beta + "scw-loadbalancer-private", "kubernetes.io/elb.subnet-id",
			"example.com/zone", "example.net/anything",
		},
		false: {
			"external-dns.alpha.kubernetes.io/hostname", "external-dns.alpha.kubernetes.io/internal-hostname", beta + "aws-load-balancer-eip-allocations",
			beta + "azure-load-balancer-ipv4", beta + "alibaba-cloud-loadbalancer-id", "kubernetes.digitalocean.com/load-balancer-id",
			"load-balancer.hetzner.cloud/name", "load-balancer.hetzner.cloud/private-ipv4", "kubernetes.io/elb.id", "example.com/zones",
		},
	} {
		for _, key := range keys {
			if got, err := p.annotations(annotated(map[string]string{key: "x"}), nil, ir.GatewayService{}); err != nil || (got[key] == "x") != want {
				t.Errorf("%s: got %v (%v), want inherited=%t", key, got, err, want)
			}
		}
	}
}

func TestUngrantedAnnotationNeverWidensTheNetwork(t *testing.T) {
	type entries = map[string]string
	const scheme = "service.beta.kubernetes.io/aws-load-balancer-scheme"
	private, public, dns := entries{scheme: "internal"}, entries{scheme: "internet-facing"}, entries{"external-dns.alpha.kubernetes.io/hostname": "bank.test"}
	for name, c := range map[string]struct {
		main, granted, ungranted entries
		current                  *corev1.Service
		want                     entries
		waits                    bool
	}{
		"a granted value overrides":        {main: private, granted: public, want: public},
		"a public value is replaced":       {main: private, ungranted: public, current: annotated(public), want: private},
		"a public value is removed":        {ungranted: public, current: annotated(public)},
		"a DNS name is removed":            {ungranted: dns, current: annotated(dns)},
		"the platform's value is the same": {main: private, ungranted: private, want: private},
		"a private Service stays private":  {main: public, ungranted: private, current: annotated(private), want: private},
		"a new value is not applied":       {ungranted: private, current: annotated(nil)},
		"a new Service waits":              {ungranted: private, waits: true},
	} {
		got, err := new(Provisioner).annotations(annotated(c.main), c.current, ir.GatewayService{Annotations: c.granted, Ungranted: c.ungranted})
		if waits := err != nil && strings.Contains(err.Error(), scheme); waits != c.waits || !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v (%v), want %v", name, got, err, c.want)
		}
	}
}

func TestInheritedSchemeDoesNotPublishAPrivateGateway(t *testing.T) {
	t.Parallel()
	type entries = map[string]string
	public := entries{awsScheme: "internet-facing"}
	for name, c := range map[string]struct {
		main, gateway entries
		scheme        string
	}{
		"a private Gateway":      {main: public, gateway: entries{awsInternal: "true"}, scheme: "internal"},
		"a public Gateway":       {main: public, gateway: entries{awsInternal: "false"}, scheme: "internet-facing"},
		"the Gateway's scheme":   {main: public, gateway: entries{awsInternal: "true", awsScheme: "internet-facing"}, scheme: "internet-facing"},
		"no scheme is inherited": {gateway: entries{awsInternal: "true"}},
	} {
		got, err := new(Provisioner).annotations(annotated(c.main), nil, ir.GatewayService{Annotations: c.gateway})
		if err != nil || got[awsScheme] != c.scheme {
			t.Errorf("%s: got %v (%v), want the scheme %q", name, got, err, c.scheme)
		}
	}
}
