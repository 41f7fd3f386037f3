package gatewayapi

import (
	"fmt"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// gateway makes the sections of a Gateway's own listeners.
func (l *translation) gateway(spec *gw.GatewaySpec) bool {
	ref := l.o.Ref
	g := planned(l.f, l.v, func(w *listenerPlanSet) *gatewayPlan { return w.gateways[ref] })
	if g == nil {
		if _, exists := l.f.controller(spec.GatewayClassName, l.v); !exists {
			l.warn(codeClass, "spec.gatewayClassName", fmt.Sprintf("GatewayClass %q does not exist, so the Gateway is not served", spec.GatewayClassName),
				"create it, or correct the name")
		} else if Ours(l.v.Get(api.KindGatewayClass, "", string(spec.GatewayClassName)), l.f.options.AmbassadorID) != "" {
			l.fail(codeClass, "spec.gatewayClassName", fmt.Sprintf("GatewayClass %q is not accepted, so the Gateway is not served", spec.GatewayClassName), "fix the GatewayClass")
		}
		return false
	}
	s := l.status()
	if s.Adopted = g.adopted; g.adopted {
		l.reportAdopted(spec)
	}
	accepted, programmed := g.accepted, conditionState{}
	l.reportClientSettings(&g.client)
	l.ignoredGatewayFields(g)
	if g.accepted.reason == string(gw.GatewayReasonUnsupportedAddress) {
		l.fail(codeAddress, "spec.addresses", g.accepted.message, "use an IP address, or remove addresses")
	}
	if !g.usable.ok() {
		l.warn(codeAddress, "spec.addresses", g.usable.message, "use an address in the range, or remove addresses")
		programmed.fail(g.usable.reason, g.usable.message)
	}
	resolved := l.clientCertificate(g)
	var sections []*section
	for _, p := range g.listeners {
		sections = append(sections, l.listener(g, p))
	}
	valid, invalid := 0, []string(nil)
	for _, x := range sections {
		s.Listeners = append(s.Listeners, x.status)
		if !x.resolved.ok() {
			resolved.fail(string(gw.GatewayReasonListenersNotResolved), "listener "+x.status.Name+": "+x.resolved.message)
		}
		if x.accepted.ok() {
			valid++
		} else {
			invalid = append(invalid, string(x.plan.spec.Name))
		}
	}
	switch why := "not accepted: " + strings.Join(invalid, ", "); {
	case len(sections) == 0:
		accepted.fail(string(gw.GatewayReasonListenersNotValid), "the Gateway has no listeners")
		fallthrough
	case valid == 0:
		accepted.fail(string(gw.GatewayReasonListenersNotValid), why)
		s.Conditions = append(s.Conditions, accepted.condition(string(gw.GatewayConditionAccepted), "", ""))
	case len(invalid) > 0:
		s.Conditions = append(s.Conditions, accepted.condition(string(gw.GatewayConditionAccepted), string(gw.GatewayReasonListenersNotValid), why))
	default:
		s.Conditions = append(s.Conditions, accepted.condition(string(gw.GatewayConditionAccepted), string(gw.GatewayReasonAccepted), "the Gateway is accepted"))
	}
	if !accepted.ok() {
		programmed.fail(string(gw.GatewayReasonInvalid), accepted.message)
	}
	if g.accepted.ok() { // a closed listener keeps its hostname even if it is the Gateway's only one
		l.sections(sections)
	}
	s.Conditions = append(s.Conditions, programmed.condition(string(gw.GatewayConditionProgrammed), string(gw.GatewayReasonProgrammed), "the configuration is sent to Envoy"))
	if !resolved.ok() || g.spec.TLS != nil && g.spec.TLS.Backend != nil {
		s.Conditions = append(s.Conditions, resolved.condition(string(gw.GatewayConditionResolvedRefs), string(gw.GatewayReasonResolvedRefs), "all references are resolved"))
	}
	if g.insecureValidation() {
		s.Conditions = append(s.Conditions, trueCondition(string(gw.GatewayConditionInsecureFrontendValidationMode), string(gw.GatewayReasonConfigurationChanged),
			"clients without a valid certificate are also served"))
	}
	s.Service = l.service(g)
	for _, a := range g.statusAddresses {
		s.Addresses = append(s.Addresses, ir.StatusAddress{Type: string(gw.IPAddressType), Value: a})
	}
	return true
}

// sections emits the fragments of the accepted listeners and their Secrets.
func (l *translation) sections(all []*section) {
	for _, x := range all {
		if x.fragment == nil {
			continue
		}
		l.out.Sections = append(l.out.Sections, x.fragment)
		for _, s := range x.secrets {
			l.addSecret(s)
		}
	}
}

func (l *translation) addSecret(s *ir.Secret) {
	l.out.Join(&ir.Fragments{Secrets: []*ir.Secret{s}})
}

// listenerSet makes the sections of a ListenerSet's listeners.
func (l *translation) listenerSet(spec *gw.ListenerSetSpec) bool {
	ref := l.o.Ref
	set := planned(l.f, l.v, func(w *listenerPlanSet) *setPlan { return w.sets[ref] })
	if set == nil {
		if parent := ParentGateway(l.o, spec); parent.GroupKind() != api.KindGateway || l.v.Get(api.KindGateway, parent.Namespace, parent.Name) == nil {
			l.warn(codeListenerSet, "spec.parentRef", fmt.Sprintf("%s does not exist or was rejected, so the ListenerSet is not served", parent), "create the Gateway, or correct the name")
		}
		return false
	}
	s := l.status()
	s.Adopted = set.gateway.adopted
	const accepted, programmed = string(gw.ListenerSetConditionAccepted), string(gw.ListenerSetConditionProgrammed)
	acceptance := set.accepted
	if !set.gateway.accepted.ok() {
		acceptance.fail(string(gw.ListenerSetReasonParentNotAccepted), "the Gateway is not accepted")
	}
	if !acceptance.ok() {
		l.fail(codeListenerSet, "spec.parentRef", acceptance.message, "allow the namespace in the Gateway's allowedListeners")
		s.Conditions = []ir.Condition{falseCondition(accepted, acceptance.reason, acceptance.message), falseCondition(programmed, acceptance.reason, acceptance.message)}
		return true
	}
	s.Gateway = set.gateway.object.Ref
	var sections []*section
	valid, invalid := 0, []string(nil)
	for _, p := range set.listeners {
		x := l.listener(set.gateway, p)
		sections = append(sections, x)
		s.Listeners = append(s.Listeners, x.status)
		if x.accepted.ok() && x.fragment.Closed == "" { // a listener without a usable certificate is not served
			valid++
		} else {
			invalid = append(invalid, string(p.spec.Name))
		}
	}
	l.sections(sections)
	reason, why := string(gw.ListenerSetReasonAccepted), "the listeners are accepted"
	if len(invalid) > 0 {
		reason, why = string(gw.ListenerSetReasonListenersNotValid), "not accepted: "+strings.Join(invalid, ", ")
	}
	if valid == 0 {
		s.Conditions = []ir.Condition{falseCondition(accepted, string(gw.ListenerSetReasonListenersNotValid), why), falseCondition(programmed, string(gw.ListenerSetReasonListenersNotValid), why)}
		return true
	}
	s.Conditions = []ir.Condition{trueCondition(accepted, reason, why), trueCondition(programmed, string(gw.ListenerSetReasonProgrammed), "the configuration is sent to Envoy")}
	return true
}

// clientCertificate validates the certificate that the Gateway presents to backends. The routes emit its Secret.
func (l *translation) clientCertificate(g *gatewayPlan) (resolved conditionState) {
	if g.spec.TLS == nil || g.spec.TLS.Backend == nil || g.spec.TLS.Backend.ClientCertificateRef == nil {
		return resolved
	}
	const path = "spec.tls.backend.clientCertificateRef"
	_, reason, why := l.certificate(g.object, path, g.spec.TLS.Backend.ClientCertificateRef)
	if reason == string(gw.ListenerReasonInvalidCertificateRef) {
		reason = string(gw.GatewayReasonInvalidClientCertificateRef)
	}
	if reason != "" {
		resolved.fail(reason, why)
		l.fail(codeCertificate, path, why+"; backends that require TLS receive no requests", certificateHelp(reason, g.object, g.spec.TLS.Backend.ClientCertificateRef))
	}
	return resolved
}

// insecureValidation reports whether any port accepts clients without a valid certificate.
func (g *gatewayPlan) insecureValidation() bool {
	if g.spec.TLS == nil || g.spec.TLS.Frontend == nil {
		return false
	}
	insecure := func(c *gw.TLSConfig) bool {
		return c.Validation != nil && c.Validation.Mode == gw.AllowInsecureFallback
	}
	for i := range g.spec.TLS.Frontend.PerPort {
		if insecure(&g.spec.TLS.Frontend.PerPort[i].TLS) {
			return true
		}
	}
	return insecure(&g.spec.TLS.Frontend.Default)
}

// sectionName returns the unique name of a listener's section.
func sectionName(owner *snapshot.Object, name gw.SectionName) string {
	return owner.Kind + "/" + owner.Namespace + "/" + owner.Name + "/" + string(name)
}
