package provision

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// networkAnnotation matches the annotations that decide which networks can reach a load balancer, so that a private
// installation gets no public Gateways. Others can name a DNS record or an address that belongs to the main Service alone.
var networkAnnotation = regexp.MustCompile(`[-/](` + strings.Join([]string{
	`internal|internal-load-balancer|private|scheme|type|subnets?|security-groups|ranges|address-pool`,         // several providers
	`security-group-prefix-lists|inbound-sg-rules-on-private-link-traffic|manage-backend-security-group-rules`, // AWS
	`azure-allowed-service-tags`,                                                                 // Azure
	`internal-load-balancer-allow-global-access`,                                                 // Google Cloud
	`do-loadbalancer-(network|allow-rules|deny-rules)`,                                           // DigitalOcean
	`disable-public-network|disable-private-ingress|use-private-ip|private-subnet-ip-range`,      // Hetzner
	`oci-load-balancer-subnet[12]|security-(list|rule)-management-mode`,                          // Oracle
	`loadbalancer-(acl-id|acl-status|vswitch-id|security-group-ids|zone-maps)|internal-subnetid`, // Alibaba, Tencent
	`vpc-security-group|ibm-load-balancer-cloud-provider-vlan`,                                   // IBM
	`linode-loadbalancer-firewall-(id|acl)|scw-loadbalancer-pn-ids|firewall-rules|internal-vpc`,  // Linode, Scaleway, Vultr, Baidu
	`subnet-id|network-id|elb\.(class|subnet-id|acl-id|acl-status|acl-type)`,                     // OpenStack, Yandex, Huawei
}, "|") + `)$`)

// isPublic reports whether the value of a network annotation asks for a public load balancer.
func isPublic(value string) bool {
	return slices.Contains([]string{"false", "internet-facing", "external", "public", "internet", "0.0.0.0/0"}, strings.ToLower(value))
}

// annotations returns the annotations of a Gateway's Service. current is nil if the Service does not exist.
//
// An annotation without a grant may be all that keeps a load balancer private. An existing Service keeps such an annotation, and
// a new one waits for the grant.
func (p *Provisioner) annotations(template, current *corev1.Service, want ir.GatewayService) (map[string]string, error) {
	out := map[string]string{}
	for key, value := range template.Annotations {
		if networkAnnotation.MatchString(key) || tenancy.Lists(p.inherited, key, value) {
			out[key] = value
		}
	}
	for _, key := range slices.Sorted(maps.Keys(want.Ungranted)) {
		value := want.Ungranted[key]
		inherited, set := out[key]
		switch restrictedByPlatform := set && !isPublic(inherited); {
		case restrictedByPlatform || isPublic(value) || !networkAnnotation.MatchString(key):
		case current == nil:
			return nil, fmt.Errorf("the Service is not created without the annotation %q, which may restrict its network; grant it in spec.infrastructure.annotations of the Tenant, or remove it", key)
		case current.Annotations[key] == value:
			out[key] = value
		}
	}
	maps.Copy(out, want.Annotations)
	return out, nil
}
