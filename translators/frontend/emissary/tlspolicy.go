package emissary

import (
	"fmt"
	"net/http"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	codeUnusableTLSPolicy = snapshot.Closed.Code("CH-GATEWAY-050", "The BackendTLSPolicy of a backend cannot be used",
		"An Ingress, a Mapping or a guard connects to a Service whose BackendTLSPolicy is invalid, lacks its CA, or has the port's number as its sectionName. "+
			"Its requests get 503.",
		"Correct the BackendTLSPolicy, or create the object with its CA certificates.")
	codeUnknownTLSPort = snapshot.Notice.Code("CH-CLUSTER-701", "A BackendTLSPolicy names an unknown port",
		"An Ingress, a Mapping or a guard connects to a Service in clear text, and the sectionName of that Service's BackendTLSPolicy is not the name of a port. "+
			"Only the Service has those names, so it must be in the input.",
		"Use the name of a port, not its number, or remove sectionName.")
)

// TLSPolicies finds the BackendTLSPolicy of a Service port. The front end of Gateway API implements it.
type TLSPolicies interface {
	TLSPolicyFor(v *snapshot.View, service snapshot.Ref, port uint32) TLSPolicy
}

// TLSPolicy is the translation of a BackendTLSPolicy. Policy is nil if the Service port has none.
type TLSPolicy struct {
	Policy *snapshot.Object
	TLS    *ir.UpstreamTLS
	CA     *ir.Secret
	// Problem is the reason why the policy cannot be used.
	Problem string
	// Unmatched is a policy of the Service whose sectionName is not a port. It is set only without Policy.
	Unmatched *snapshot.Object
}

// UseTLSPolicies makes Ingresses, Mappings and guards follow BackendTLSPolicies. Call it before the first translation.
func (f *FrontEnd) UseTLSPolicies(policies TLSPolicies) { f.tlsPolicies = policies }

// applyTLSPolicy gives a cluster the BackendTLSPolicy of its Service's port. path is the field with the address. If the
// policy is unusable, the cluster must get no requests.
func (l *translation) applyTLSPolicy(c *ir.Cluster, port uint32, path string) (usable bool) {
	if l.f.tlsPolicies == nil || c.Service == "" {
		return true
	}
	service := snapshot.Ref{Kind: snapshot.KindService.Kind, Namespace: c.Namespace, Name: c.Service}
	switch found := l.f.tlsPolicies.TLSPolicyFor(l.v, service, port); {
	case found.Problem != "":
		message := fmt.Sprintf("%s cannot be used, so %s receives no requests: %s", found.Policy.Ref, service, found.Problem)
		l.report(snapshot.Error, codeUnusableTLSPolicy, path, message, codeUnusableTLSPolicy.Cure)
		return false
	case found.Policy != nil:
		c.TLS = found.TLS
		c.Sources = c.Sources.With(ir.Source{Field: "backend.tls", Object: found.Policy.Ref, At: "spec.validation"})
		l.out.Join(&ir.Fragments{Secrets: []*ir.Secret{found.CA}})
	case found.Unmatched != nil && c.TLS == nil:
		message := fmt.Sprintf("the sectionName of %s is not a known port of %s, so requests travel in clear text", found.Unmatched.Ref, service)
		l.warn(codeUnknownTLSPort, path, message, codeUnknownTLSPort.Cure)
	}
	return true
}

// closeWithoutBackend handles a valid Mapping whose BackendTLSPolicy is unusable. Without a route, GET /admin would reach the route
// for /. A shadow has no requests of its own, so it is left out.
func (l *translation) closeWithoutBackend(r *ir.Route, spec *api.MappingSpec) {
	l.failed = spec.Shadow
	l.out.EndpointSets = nil
	r.Forward = nil
	r.Direct = &ir.DirectResponse{Status: http.StatusServiceUnavailable, Reason: ir.ReasonInvalidRoute}
}
