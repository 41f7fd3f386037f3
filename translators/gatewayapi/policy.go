package gatewayapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// systemCABundle is the path of the system CA bundle on Envoy's machine.
const systemCABundle = "/etc/ssl/certs/ca-certificates.crt"

// reasonInvalidBackendTLS is the reason of ResolvedRefs for a backend whose TLS settings are unusable.
const reasonInvalidBackendTLS = "InvalidBackendTLS"

// policyFor returns the active BackendTLSPolicy for a Service port, or nil. A policy for the port takes precedence over a
// policy for the whole Service, and then the oldest does (Gateway API: BackendTLSPolicySpec.targetRefs).
func policyFor(v *snapshot.View, service *snapshot.Object, port string) *snapshot.Object {
	var best *snapshot.Object
	narrow := false
	for o := range v.Lookup(policiesByService, serviceKey(service.Namespace, service.Name)) {
		spec, ok := o.Spec.(*gw.BackendTLSPolicySpec)
		if !ok {
			continue
		}
		for _, t := range spec.TargetRefs {
			section := string(value(t.SectionName, ""))
			if t.Group != "" || t.Kind != "Service" || string(t.Name) != service.Name || section != "" && section != port {
				continue
			}
			if best == nil || section != "" && !narrow || (section != "") == narrow && best.NewerThan(o) {
				best, narrow = o, section != ""
			}
		}
	}
	return best
}

// backendTLS returns the TLS settings for a Service port, or nil for clear text. If the policy is unusable, the backend
// fails closed.
func (l *translation) backendTLS(g *snapshot.Object, path string, service *snapshot.Object, port *snapshot.ServicePort) (tls *ir.UpstreamTLS, closed bool) {
	p := policyFor(l.v, service, port.Name)
	if p == nil {
		return nil, false
	}
	dryRun := &translation{f: l.f, o: p, v: l.v, out: &ir.Fragments{}, refs: []ir.Origin{p.Ref}}
	tls, secret, resolved, accepted := dryRun.policyTLS(p.Spec.(*gw.BackendTLSPolicySpec))
	if !accepted.ok() { // one valid CA certificate is enough
		message := fmt.Sprintf("BackendTLSPolicy %s/%s cannot be used, so its backend receives no requests: %s", p.Namespace, p.Name, cmp.Or(resolved.message, accepted.message))
		l.resolved.fail(reasonInvalidBackendTLS, message)
		l.warn(codePolicy, path, message, "")
		return nil, true
	}
	l.addSecret(secret)
	spec, ok := g.Spec.(*gw.GatewaySpec)
	if !ok || spec.TLS == nil || spec.TLS.Backend == nil || spec.TLS.Backend.ClientCertificateRef == nil {
		return tls, false
	}
	quiet := *l
	quiet.out = &ir.Fragments{}
	c, reason, why := quiet.certificate(g, path, spec.TLS.Backend.ClientCertificateRef)
	if reason != "" {
		message := fmt.Sprintf("the client certificate of %s cannot be used, so the backend receives no requests: %s", g.Ref, why)
		if l.clientCertificateErrors == nil {
			l.clientCertificateErrors = map[*snapshot.Object]string{}
		}
		l.clientCertificateErrors[g] = message
		l.warn(codePolicy, path, message, "")
		return nil, true
	}
	l.addSecret(c.Secret)
	tls.Certificate = c.Secret.Name
	return tls, false
}

// policyTLS translates the TLS settings of a BackendTLSPolicy.
func (l *translation) policyTLS(spec *gw.BackendTLSPolicySpec) (tls *ir.UpstreamTLS, secret *ir.Secret, resolved, accepted conditionState) {
	const path = "spec.validation"
	v := &spec.Validation
	fail := func(d *conditionState, reason, at, message string) {
		d.fail(reason, message)
		code := codeValue
		if d == &resolved {
			code = codePolicy
		}
		l.fail(code, path+at, message, "")
	}
	host := strings.ToLower(string(v.Hostname))
	if err := emissary.CheckHostname(host); err != nil {
		fail(&accepted, string(gw.PolicyReasonInvalid), ".hostname", err.Error())
	}
	tls = &ir.UpstreamTLS{SNI: host, VerifySAN: []string{host}}
	if len(v.SubjectAltNames) > 0 {
		tls.VerifySAN = nil
	}
	for i, n := range v.SubjectAltNames {
		name := string(n.Hostname)
		switch n.Type {
		case gw.HostnameSubjectAltNameType:
		case gw.URISubjectAltNameType:
			name = string(n.URI)
		default:
			fail(&accepted, string(gw.PolicyReasonInvalid), fmt.Sprintf(".subjectAltNames[%d].type", i), fmt.Sprintf("unknown type %q", n.Type))
			continue
		}
		if name == "" {
			fail(&accepted, string(gw.PolicyReasonInvalid), fmt.Sprintf(".subjectAltNames[%d]", i), "the name is missing")
		}
		tls.VerifySAN = append(tls.VerifySAN, name)
	}
	for _, option := range sortedKeys(spec.Options) {
		l.warn(codeUnsupported, "spec.options["+string(option)+"]", "ignored: TLS options are not supported", "")
	}
	var text []byte
	var names []string
	origins := slices.Clone(l.refs)
	for i, ref := range v.CACertificateRefs {
		to := snapshot.Ref{Group: string(ref.Group), Kind: string(ref.Kind), Namespace: l.o.Namespace, Name: string(ref.Name)}
		at := fmt.Sprintf(".caCertificateRefs[%d]", i)
		pem, reason, why := l.caCertificates(path+at, l.o, to)
		if reason != "" {
			if reason == string(gw.ListenerReasonInvalidCACertificateKind) {
				reason = string(gw.BackendTLSPolicyReasonInvalidKind)
			}
			fail(&resolved, reason, at, why)
			continue
		}
		text = append(append(text, pem...), '\n')
		names = append(names, to.Kind+"/"+to.Namespace+"/"+to.Name)
		origins = append(origins, to)
	}
	switch wellKnown := value(v.WellKnownCACertificates, ""); {
	case len(v.CACertificateRefs) > 0 && wellKnown != "":
		fail(&accepted, string(gw.PolicyReasonInvalid), "", "caCertificateRefs and wellKnownCACertificates are mutually exclusive")
	case wellKnown == gw.WellKnownCACertificatesSystem:
		secret = &ir.Secret{Name: "gateway/system/ca", CAFile: systemCABundle, Origins: l.refs}
	case wellKnown != "":
		fail(&accepted, string(gw.PolicyReasonInvalid), ".wellKnownCACertificates", fmt.Sprintf("unknown set of CA certificates %q", wellKnown))
	case len(v.CACertificateRefs) == 0:
		fail(&accepted, string(gw.PolicyReasonInvalid), "", "one of caCertificateRefs and wellKnownCACertificates is required")
	case len(names) > 0:
		secret, _ = emissary.Anchors(strings.Join(names, "+")+"/ca", text, origins...)
	}
	if !resolved.ok() && len(names) == 0 {
		accepted.fail(string(gw.BackendTLSPolicyReasonNoValidCACertificate), "a CA certificate is invalid")
	}
	if secret != nil {
		tls.Validation = secret.Name
	}
	return tls, secret, resolved, accepted
}

// backendTLSPolicy sets a policy's status for each Gateway that has a route to one of the policy's targets.
func (l *translation) backendTLSPolicy(spec *gw.BackendTLSPolicySpec) bool {
	_, _, resolved, accepted := l.policyTLS(spec)
	type ancestor struct {
		gateway  ownGateway
		accepted conditionState
	}
	var all []*ancestor
	for i, t := range spec.TargetRefs {
		at := fmt.Sprintf("spec.targetRefs[%d]", i)
		if t.Group != "" || t.Kind != "Service" {
			l.fail(codePolicy, at, fmt.Sprintf("targets of kind %s are not supported", t.Kind), "a Service")
			continue
		}
		service := snapshot.Ref{Kind: "Service", Namespace: l.o.Namespace, Name: string(t.Name)}
		section := string(value(t.SectionName, ""))
		state := accepted
		if o := l.v.Service(service.Namespace, service.Name); o == nil {
			message := fmt.Sprintf("there is no Service %s/%s", service.Namespace, service.Name)
			state.fail(string(gw.PolicyReasonTargetNotFound), message)
			l.warn(codePolicy, at, message, "")
		} else if section != "" && !serviceport.Has(o, section) {
			state.fail(string(gw.PolicyReasonTargetNotFound), fmt.Sprintf("no port of Service %s/%s is named %q", service.Namespace, service.Name, section))
			l.warn(codePolicy, at+".sectionName", state.message+", so the policy does not apply, and requests travel in clear text unless another policy covers their port",
				"use the name of a port, not its number, or remove sectionName")
		}
		if older := l.conflictingPolicy(service, section); older != nil {
			state.fail(string(gw.PolicyReasonConflicted), fmt.Sprintf("BackendTLSPolicy %s/%s already targets %s", older.Namespace, older.Name, strings.TrimSuffix(service.Name+" "+section, " ")))
			l.fail(codePolicy, at, state.message, "remove one of the two")
		}
		for _, g := range l.ancestors(service) {
			k := slices.IndexFunc(all, func(a *ancestor) bool { return a.gateway == g })
			if k < 0 {
				all = append(all, &ancestor{g, state})
			} else if all[k].accepted.ok() { // a failure takes precedence, regardless of the order of targets
				all[k].accepted = state
			}
		}
	}
	if len(all) == 0 {
		return false
	}
	slices.SortFunc(all, func(a, b *ancestor) int { return a.gateway.object.Compare(b.gateway.object.Ref) })
	s := l.status()
	for _, a := range all {
		o := a.gateway.object
		s.Parents = append(s.Parents, ir.ParentStatus{
			Parent:     ir.ParentRef{Group: o.Group, Kind: o.Kind, Namespace: o.Namespace, Name: o.Name},
			Controller: a.gateway.controller,
			Adopted:    a.gateway.adopted,
			Conditions: []ir.Condition{
				a.accepted.condition(string(gw.PolicyConditionAccepted), string(gw.PolicyReasonAccepted), "the policy is in effect"),
				resolved.condition(string(gw.BackendTLSPolicyConditionResolvedRefs), string(gw.BackendTLSPolicyReasonResolvedRefs), "all references are resolved"),
			},
		})
	}
	return true
}

// conflictingPolicy returns an older policy with the same Service and section, or nil.
func (l *translation) conflictingPolicy(service snapshot.Ref, section string) *snapshot.Object {
	for o := range l.v.Lookup(policiesByService, serviceKey(service.Namespace, service.Name)) {
		spec, ok := o.Spec.(*gw.BackendTLSPolicySpec)
		if !ok || o == l.o || !l.o.NewerThan(o) {
			continue
		}
		for _, t := range spec.TargetRefs {
			if t.Group == "" && t.Kind == "Service" && string(t.Name) == service.Name && string(value(t.SectionName, "")) == section {
				return o
			}
		}
	}
	return nil
}

// ownGateway is a Gateway of this installation with the controller name of its class.
type ownGateway struct {
	object     *snapshot.Object
	controller string
	adopted    bool
}

// ancestors returns the Gateways of the routes that refer to the Service. A Gateway can appear more than once.
func (l *translation) ancestors(service snapshot.Ref) []ownGateway {
	var out []ownGateway
	seen := map[snapshot.Ref]bool{}
	for route := range l.v.Lookup(routesByService, serviceKey(service.Namespace, service.Name)) {
		refs := ParentRefs(route.Spec)
		for i := range refs {
			if to := Parent(route, &refs[i]).Ref(); !seen[to] {
				seen[to] = true
				if g := l.gatewayOf(to); g.controller != "" {
					out = append(out, g)
				}
			}
		}
	}
	return out
}

// gatewayOf resolves a reference to a Gateway or ListenerSet. The controller is empty if this installation does not serve
// the Gateway.
func (l *translation) gatewayOf(parent snapshot.Ref) ownGateway {
	o := l.v.Get(parent.GroupKind(), parent.Namespace, parent.Name)
	if o == nil || l.f.options.SingleNamespace && o.Namespace != l.f.options.Namespace {
		return ownGateway{}
	}
	switch spec := o.Spec.(type) {
	case *gw.GatewaySpec:
		controller, _ := l.f.controller(spec.GatewayClassName, l.v)
		return ownGateway{o, controller, l.f.adopts(spec.GatewayClassName, l.v)}
	case *gw.ListenerSetSpec:
		if to := ParentGateway(o, spec); to.GroupKind() == api.KindGateway {
			return l.gatewayOf(to)
		}
	}
	return ownGateway{}
}

// referencedBackends returns the backends that a route names, including its mirrors.
func referencedBackends(route any) (backends []*gw.BackendObjectReference) {
	mirrors := func(filters []gw.HTTPRouteFilter) {
		for _, f := range filters {
			if f.RequestMirror != nil {
				backends = append(backends, &f.RequestMirror.BackendRef)
			}
		}
	}
	switch spec := route.(type) {
	case *gw.HTTPRouteSpec:
		for _, r := range spec.Rules {
			mirrors(r.Filters)
			for i := range r.BackendRefs {
				backends = append(backends, &r.BackendRefs[i].BackendObjectReference)
				mirrors(r.BackendRefs[i].Filters)
			}
		}
	case *gw.GRPCRouteSpec:
		for _, r := range spec.Rules {
			mirrors(httpFilters(r.Filters))
			for i := range r.BackendRefs {
				backends = append(backends, &r.BackendRefs[i].BackendObjectReference)
				mirrors(httpFilters(r.BackendRefs[i].Filters))
			}
		}
	}
	for _, ref := range slices.Concat(streamRules(route)...) {
		backends = append(backends, &ref.BackendObjectReference)
	}
	return backends
}
