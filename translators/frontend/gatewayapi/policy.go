package gatewayapi

import (
	"cmp"
	jsonv2 "encoding/json/v2"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// systemCABundle is the path of the system CA bundle on Envoy's machine.
const systemCABundle = "/etc/ssl/certs/ca-certificates.crt"

// reasonInvalidBackendTLS is the reason of ResolvedRefs for a backend whose TLS settings are unusable.
const reasonInvalidBackendTLS = "InvalidBackendTLS"

// policyFor returns the active BackendTLSPolicy for a Service port, or nil. A policy for the port takes precedence over a
// policy for the whole Service, and then the oldest does (Gateway API: BackendTLSPolicySpec.targetRefs).
func policyFor(v *snapshot.View, service snapshot.Ref, port string) *snapshot.Object {
	var forPort, forService *snapshot.Object
	for o := range v.Lookup(policiesByService, backendKey(service)) {
		if port != "" && hasTarget(o, service, port) {
			forPort = older(forPort, o)
		}
		if hasTarget(o, service, "") {
			forService = older(forService, o)
		}
	}
	return cmp.Or(forPort, forService)
}

// misnumberedPolicy returns a policy whose sectionName is the number of a port instead of its name, and describes that error. Call it
// only for a port without a policy. to is the Service or its source object, and service is nil if it is missing.
func misnumberedPolicy(v *snapshot.View, to snapshot.Ref, service *snapshot.Object, number int32) (policy *snapshot.Object, problem string) {
	section := strconv.Itoa(int(number))
	policy = policyFor(v, to, section)
	if policy == nil {
		return nil, ""
	}
	if service != nil && serviceport.Has(service, section) { // Another port has these digits as its name.
		return nil, ""
	}
	return policy, fmt.Sprintf("its sectionName %q is the number of a port, and must be its name", section)
}

// SameBackendTLS reports whether BackendTLSPolicies give two named Service ports equal settings, or apply to neither.
func SameBackendTLS(v *snapshot.View, a snapshot.Ref, portA string, b snapshot.Ref, portB string) bool {
	x, y := policyFor(v, a, portA), policyFor(v, b, portB)
	if x == nil || y == nil {
		return x == y
	}
	return reflect.DeepEqual(x.Spec.(*gw.BackendTLSPolicySpec).Validation, y.Spec.(*gw.BackendTLSPolicySpec).Validation)
}

// older returns the older of two objects. The first may be nil.
func older(a, b *snapshot.Object) *snapshot.Object {
	if a == nil || a.NewerThan(b) {
		return b
	}
	return a
}

// hasTarget reports whether a BackendTLSPolicy targets the backend with exactly this sectionName, which is "" for all ports.
func hasTarget(policy *snapshot.Object, backend snapshot.Ref, section string) bool {
	spec, ok := policy.Spec.(*gw.BackendTLSPolicySpec)
	return ok && slices.ContainsFunc(spec.TargetRefs, func(target gw.LocalPolicyTargetReferenceWithSectionName) bool {
		return policyTarget(policy, target) == backend && string(value(target.SectionName, "")) == section
	})
}

func policyTarget(policy *snapshot.Object, target gw.LocalPolicyTargetReferenceWithSectionName) snapshot.Ref {
	return snapshot.Ref{Group: string(target.Group), Kind: string(target.Kind), Namespace: policy.Namespace, Name: string(target.Name)}
}

// backendTLS sets the TLS settings for a Service port, unless that uses clear text. to is the Service or its source object. If the
// settings are unusable, the backend fails closed.
func (t *translation) backendTLS(gateway *snapshot.Object, path string, to snapshot.Ref, service *snapshot.Object,
	port *snapshot.ServicePort, b *emissary.Backend) (closed bool) {
	reject := func(o *snapshot.Object, why string) bool {
		message := fmt.Sprintf("%s %s/%s cannot be used, so its backend receives no requests: %s", o.Kind, o.Namespace, o.Name, why)
		t.resolved.fail(reasonInvalidBackendTLS, message)
		t.warn(codePolicy, path, message, "")
		return true
	}
	var settings tlsSettings
	var owner *snapshot.Object
	policy := policyFor(t.view, to, port.Name)
	if to != service.Ref {
		policy = cmp.Or(policy, policyFor(t.view, service.Ref, port.Name))
		if text, ok := service.Annotations[annotationTLS]; ok {
			owner = service.Parent
			if err := jsonv2.Unmarshal([]byte(text), &settings, jsonv2.RejectUnknownMembers(true)); err != nil {
				return reject(owner, "the annotation "+annotationTLS+" of its Service is invalid JSON, or has an unknown field")
			}
		}
	}
	if policy != nil {
		owner, settings.BackendTLSPolicyValidation = policy, policy.Spec.(*gw.BackendTLSPolicySpec).Validation
	}
	if owner == nil {
		if meant, problem := misnumberedPolicy(t.view, to, service, port.Port); meant != nil {
			return reject(meant, problem)
		}
		return false
	}
	record := ir.Source{Field: "backend.tls", Object: owner.Ref}
	if policy != nil {
		record.At = "spec.validation"
	}
	b.Sources = b.Sources.With(record)
	if settings.InsecureSkipVerify {
		b.TLS = &ir.UpstreamTLS{SNI: string(settings.Hostname)}
		return t.addClientCertificate(gateway, path, b)
	}
	dryRun := t.frontEnd.newTranslation(owner, t.view) // a policy's own translation reports its errors
	tls, secret, resolved, accepted := dryRun.policyTLS(&gw.BackendTLSPolicySpec{Validation: settings.BackendTLSPolicyValidation})
	if !accepted.ok() { // one valid CA certificate is enough
		return reject(owner, cmp.Or(resolved.message, accepted.message))
	}
	t.addSecret(secret)
	b.TLS = tls
	return t.addClientCertificate(gateway, path, b)
}

// addClientCertificate adds the Gateway's certificate for backends, if it has one.
func (t *translation) addClientCertificate(gateway *snapshot.Object, path string, b *emissary.Backend) (closed bool) {
	spec, ok := gateway.Spec.(*gw.GatewaySpec)
	if !ok || clientCertificateRef(spec) == nil {
		return false
	}
	quiet := *t // the Gateway's own translation reports the diagnostics of its certificate
	quiet.out = &ir.Fragments{}
	c, reason, why := quiet.certificate(gateway, path, clientCertificateRef(spec))
	if reason != "" {
		message := fmt.Sprintf("the client certificate of %s cannot be used, so the backend receives no requests: %s", gateway.Ref, why)
		if t.clientCertificateErrors == nil {
			t.clientCertificateErrors = map[*snapshot.Object]string{}
		}
		t.clientCertificateErrors[gateway] = message
		t.warn(codePolicy, path, message, "")
		return true
	}
	t.addSecret(c.Secret)
	b.TLS.Certificate = c.Secret.Name
	b.Sources = b.Sources.With(ir.Source{Field: "backend.tls.clientCertificate", Object: gateway.Ref, At: "spec.tls.backend.clientCertificateRef"})
	return false
}

// policyTLS translates the TLS settings of a BackendTLSPolicy.
func (t *translation) policyTLS(spec *gw.BackendTLSPolicySpec) (tls *ir.UpstreamTLS, secret *ir.Secret, resolved, accepted conditionState) {
	const path = "spec.validation"
	v := &spec.Validation
	rejectValue := func(field, message string) {
		accepted.fail(string(gw.PolicyReasonInvalid), message)
		t.fail(codeValue, path+field, message, "")
	}
	host := strings.ToLower(string(v.Hostname))
	if err := httptext.CheckHostname(host); err != nil {
		rejectValue(".hostname", err.Error())
	}
	tls = &ir.UpstreamTLS{SNI: host, VerifySAN: []string{host}}
	if len(v.SubjectAltNames) > 0 {
		tls.VerifySAN = nil // the hostname is then used only for SNI
	}
	for i, n := range v.SubjectAltNames {
		name := string(n.Hostname)
		switch n.Type {
		case gw.HostnameSubjectAltNameType:
		case gw.URISubjectAltNameType:
			name = string(n.URI)
		default:
			rejectValue(fmt.Sprintf(".subjectAltNames[%d].type", i), fmt.Sprintf("unknown type %q", n.Type))
			continue
		}
		if name == "" {
			rejectValue(fmt.Sprintf(".subjectAltNames[%d]", i), "the name is missing")
		}
		tls.VerifySAN = append(tls.VerifySAN, name)
	}
	for _, option := range slices.Sorted(maps.Keys(spec.Options)) {
		t.warn(codeUnsupported, "spec.options["+string(option)+"]", "ignored: TLS options are not supported", "")
	}

	bundle := t.newCABundle()
	for i, ref := range v.CACertificateRefs {
		to := snapshot.Ref{Group: string(ref.Group), Kind: string(ref.Kind), Namespace: t.object.Namespace, Name: string(ref.Name)}
		at := fmt.Sprintf("%s.caCertificateRefs[%d]", path, i)
		pem, reason, why := t.caCertificates(at, t.object, to)
		if reason == string(gw.ListenerReasonInvalidCACertificateKind) {
			reason = string(gw.BackendTLSPolicyReasonInvalidKind)
		}
		if reason != "" {
			resolved.fail(reason, why)
			t.fail(codePolicy, at, why, kindHelp(to.Group, ""))
			continue
		}
		bundle.add(to, pem)
	}
	switch wellKnown := value(v.WellKnownCACertificates, ""); {
	case len(v.CACertificateRefs) > 0 && wellKnown != "":
		rejectValue("", "caCertificateRefs and wellKnownCACertificates are mutually exclusive")
	case wellKnown == gw.WellKnownCACertificatesSystem:
		secret = &ir.Secret{Name: "gateway/system/ca", CAFile: systemCABundle, Origins: t.origins}
	case wellKnown != "":
		rejectValue(".wellKnownCACertificates", fmt.Sprintf("unknown set of CA certificates %q", wellKnown))
	case len(v.CACertificateRefs) == 0:
		rejectValue("", "one of caCertificateRefs and wellKnownCACertificates is required")
	case !bundle.isEmpty():
		secret, _ = t.caSecret(bundle) // each certificate was validated above
	}
	if !resolved.ok() && bundle.isEmpty() {
		accepted.fail(string(gw.BackendTLSPolicyReasonNoValidCACertificate), "a CA certificate is invalid")
	}
	if secret != nil {
		tls.Validation = secret.Name
	}
	return tls, secret, resolved, accepted
}

// backendTLSPolicy sets a policy's status for each Gateway that has a route to one of the policy's targets.
func (t *translation) backendTLSPolicy(spec *gw.BackendTLSPolicySpec) bool {
	_, _, resolved, accepted := t.policyTLS(spec)
	type ancestor struct {
		gateway  ownGateway
		accepted conditionState
	}
	var all []*ancestor
	for i, target := range spec.TargetRefs {
		at := fmt.Sprintf("spec.targetRefs[%d]", i)
		service := policyTarget(t.object, target)
		if service.GroupKind() != snapshot.KindService && len(t.servicesOf(service)) == 0 {
			help := kindHelp(service.Group, "a Service, or an object from which a Wasm module generates one")
			t.fail(codePolicy, at, fmt.Sprintf("targets of kind %s are not supported", target.Kind), help)
			continue
		}
		state := t.checkTarget(at, service, string(value(target.SectionName, "")), accepted)
		for _, g := range t.ancestors(service) {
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
	s := t.status()
	for _, a := range all {
		o := a.gateway.object
		s.Parents = append(s.Parents, ir.ParentStatus{
			Parent:     ir.ParentRef{Group: o.Group, Kind: o.Kind, Namespace: o.Namespace, Name: o.Name},
			Controller: a.gateway.controller,
			Adopted:    a.gateway.adopted,
			Conditions: []ir.Condition{
				a.accepted.condition(string(gw.PolicyConditionAccepted), string(gw.PolicyReasonAccepted), "the policy is in effect"),
				resolved.condition(string(gw.BackendTLSPolicyConditionResolvedRefs), string(gw.BackendTLSPolicyReasonResolvedRefs), messageResolved),
			},
		})
	}
	return true
}

// checkTarget returns the policy's Accepted condition for one target. state is that condition regardless of targets.
func (t *translation) checkTarget(path string, service snapshot.Ref, section string, state conditionState) conditionState {
	hasSection := func(o *snapshot.Object) bool { return serviceport.Has(o, section) }
	if services := t.servicesOf(service); len(services) == 0 {
		message := fmt.Sprintf("there is no Service %s/%s", service.Namespace, service.Name)
		state.fail(string(gw.PolicyReasonTargetNotFound), message)
		t.warn(codePolicy, path, message, "")
	} else if section != "" && !slices.ContainsFunc(services, hasSection) {
		state.fail(string(gw.PolicyReasonTargetNotFound), fmt.Sprintf("no port of %s %s/%s is named %q", service.Kind, service.Namespace, service.Name, section))
		effect := ", so the policy does not apply, and requests travel in clear text unless another policy covers their port"
		if _, err := strconv.Atoi(section); err == nil {
			effect = ", so the policy does not apply, and a port with that number receives no requests unless another policy covers it"
		}
		t.warn(codePolicy, path+".sectionName", state.message+effect, "use the name of a port, not its number, or remove sectionName")
	}
	if winner := t.conflictingPolicy(service, section); winner != nil {
		target := strings.TrimSuffix(service.Name+" "+section, " ")
		state.fail(string(gw.PolicyReasonConflicted), fmt.Sprintf("BackendTLSPolicy %s/%s already targets %s", winner.Namespace, winner.Name, target))
		t.fail(codePolicy, path, state.message, "remove one of the two")
	}
	return state
}

// servicesOf returns a Service, or the Services of a custom backend.
func (t *translation) servicesOf(backend snapshot.Ref) (services []*snapshot.Object) {
	if backend.GroupKind() != snapshot.KindService {
		services, _ = generatedServices(t.view, backend)
	} else if o := t.view.Service(backend.Namespace, backend.Name); o != nil {
		services = append(services, o)
	}
	return services
}

// conflictingPolicy returns an older policy with the same Service and section, or nil.
func (t *translation) conflictingPolicy(service snapshot.Ref, section string) *snapshot.Object {
	for o := range t.view.Lookup(policiesByService, backendKey(service)) {
		if o != t.object && t.object.NewerThan(o) && hasTarget(o, service, section) {
			return o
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
func (t *translation) ancestors(service snapshot.Ref) []ownGateway {
	var out []ownGateway
	seen := map[snapshot.Ref]bool{}
	for route := range t.view.Lookup(routesByService, backendKey(service)) {
		refs := ParentRefs(route.Spec)
		for i := range refs {
			if to := Parent(route, &refs[i]).Ref(); !seen[to] {
				seen[to] = true
				if g := t.gatewayOf(to); g.controller != "" {
					out = append(out, g)
				}
			}
		}
	}
	return out
}

// gatewayOf resolves a reference to a Gateway or ListenerSet. The controller is empty if this installation does not serve
// the Gateway.
func (t *translation) gatewayOf(parent snapshot.Ref) ownGateway {
	o := t.view.Get(parent.GroupKind(), parent.Namespace, parent.Name)
	if o == nil || !t.frontEnd.watches(o.Namespace) {
		return ownGateway{}
	}
	switch spec := o.Spec.(type) {
	case *gw.GatewaySpec:
		controller, _ := t.frontEnd.controller(spec.GatewayClassName, t.view)
		return ownGateway{o, controller, t.frontEnd.adopts(spec.GatewayClassName, t.view)}
	case *gw.ListenerSetSpec:
		if to, ok := api.GatewayOf(o); ok {
			return t.gatewayOf(to)
		}
	}
	return ownGateway{}
}

// referencedBackends returns the backends that a route names, including its mirrors and auth servers.
func referencedBackends(route any) (backends []*gw.BackendObjectReference) {
	addFilters := func(filters []gw.HTTPRouteFilter) {
		for _, f := range filters {
			if f.RequestMirror != nil {
				backends = append(backends, &f.RequestMirror.BackendRef)
			}
			if f.ExternalAuth != nil {
				backends = append(backends, &f.ExternalAuth.BackendRef)
			}
		}
	}
	switch spec := route.(type) {
	case *gw.HTTPRouteSpec:
		for _, r := range spec.Rules {
			addFilters(r.Filters)
			for i := range r.BackendRefs {
				backends = append(backends, &r.BackendRefs[i].BackendObjectReference)
				addFilters(r.BackendRefs[i].Filters)
			}
		}
	case *gw.GRPCRouteSpec:
		for _, r := range spec.Rules {
			addFilters(httpFilters(r.Filters))
			for i := range r.BackendRefs {
				backends = append(backends, &r.BackendRefs[i].BackendObjectReference)
				addFilters(httpFilters(r.BackendRefs[i].Filters))
			}
		}
	}
	for _, ref := range slices.Concat(streamRules(route)...) {
		backends = append(backends, &ref.BackendObjectReference)
	}
	return backends
}
