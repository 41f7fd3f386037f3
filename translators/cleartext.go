package translators

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeClearText = snapshot.Notice.Code("CH-CLUSTER-701", "A BackendTLSPolicy is ignored",
	"A BackendTLSPolicy applies only to Gateway API routes. An Ingress, a Mapping or a guard connects to the policy's Service without TLS, "+
		"so its requests travel in clear text.",
	"For an Ingress or Mapping, set backend.tls in a RoutePolicy, or give the Mapping a TLSContext. For a guard, use an https URL.")

// waysToTLS has the kinds that ignore a BackendTLSPolicy, each with its own way to connect with TLS.
var waysToTLS = map[string]string{
	"Ingress":          "set backend.tls in a RoutePolicy, or use an HTTPRoute",
	"Mapping":          "name a TLSContext in spec.tls, or set backend.tls in a RoutePolicy",
	"AuthService":      "name a TLSContext in spec.tls",
	"RateLimitService": "name a TLSContext in spec.tls",
	"RoutePolicy":      "use an https URL, with caSecretRef for a private CA",
}

// tlsTarget is one entry in the targetRefs of a BackendTLSPolicy.
type tlsTarget struct {
	policy ir.Origin
	port   string
}

// serviceUse is an object that connects to a port of a Service.
type serviceUse struct {
	user    ir.Origin
	service service
	port    uint32
}

// ignoredTLSPolicies warns about the objects that connect in clear text to a Service port with a BackendTLSPolicy.
func ignoredTLSPolicies(s *snapshot.Snapshot, p *ir.Program, requests []*ir.EndpointRequest) (warnings []snapshot.Diagnostic) {
	targets := tlsTargets(s)
	if len(targets) == 0 {
		return nil
	}
	// A route with backend.tls has a copy of its cluster, and the program keeps the original too.
	usesTLS := map[serviceUse]bool{}
	for _, c := range p.Clusters {
		if to := (service{Namespace: c.Namespace, Name: c.Service}); targets[to] != nil {
			for _, origin := range c.Origins {
				use := serviceUse{origin, to, portOf(c, requests)}
				usesTLS[use] = usesTLS[use] || c.TLS != nil
			}
		}
	}
	for use, encrypted := range usesTLS {
		user := s.Get(use.user.GroupKind(), use.user.Namespace, use.user.Name)
		help := waysToTLS[use.user.Kind]
		if encrypted || user == nil || help == "" {
			continue
		}
		backend := s.Get(snapshot.KindService, use.service.Namespace, use.service.Name)
		i := slices.IndexFunc(targets[use.service], func(t tlsTarget) bool { return t.mayMean(backend, use.port) })
		if i >= 0 {
			message := fmt.Sprintf("%s applies only to Gateway API routes, so requests to Service %s/%s travel in clear text",
				targets[use.service][i].policy, use.service.Namespace, use.service.Name)
			warnings = append(warnings, user.About(snapshot.Warning, codeClearText, "", message, help))
		}
	}
	return snapshot.SortDiagnostics(warnings)
}

func tlsTargets(s *snapshot.Snapshot) map[service][]tlsTarget {
	targets := map[service][]tlsTarget{}
	for o := range s.List(api.KindBackendTLSPolicy) {
		spec, ok := o.Spec.(*gw.BackendTLSPolicySpec)
		if !ok {
			continue
		}
		for _, ref := range spec.TargetRefs {
			if ref.Group == "" && ref.Kind == "Service" {
				to := service{Namespace: o.Namespace, Name: string(ref.Name)}
				targets[to] = append(targets[to], tlsTarget{o.Ref, string(*cmp.Or(ref.SectionName, new(gw.SectionName)))})
			}
		}
	}
	return targets
}

// mayMean is false only if the target names another port of the Service, which may be nil.
func (t tlsTarget) mayMean(backend *snapshot.Object, number uint32) bool {
	port := serviceport.Find(backend, int32(number), serviceport.TCP)
	if t.port == "" || port == nil || port.Name == t.port {
		return true
	}
	return !serviceport.Has(backend, t.port)
}

// portOf returns the Service port of a cluster. requests are sorted by name.
func portOf(c *ir.Cluster, requests []*ir.EndpointRequest) uint32 {
	i, found := slices.BinarySearchFunc(requests, c.EndpointSet, func(r *ir.EndpointRequest, name string) int { return strings.Compare(r.Name, name) })
	if found {
		return requests[i].Port
	}
	return c.Port
}
