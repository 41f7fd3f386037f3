package gatewayapi

import (
	"fmt"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// gateway makes the sections of a Gateway's own listeners, and sets its status.
func (t *translation) gateway(spec *gw.GatewaySpec) bool {
	ref := t.object.Ref
	g := planned(t.frontEnd, t.view, func(plans *listenerPlanSet) *gatewayPlan { return plans.gateways[ref] })
	if g == nil {
		t.reportUnservedClass(spec.GatewayClassName)
		return false
	}
	status := t.status()
	status.Adopted = g.adopted
	status.ServesIngresses = g.servesIngresses
	if g.sharingError != "" {
		t.fail(codeSharingPrivate, servesIngressesPath, g.sharingError, codeSharingPrivate.Cure)
	}
	if g.adopted {
		t.reportAdopted(spec)
	}
	t.reportClientSettings(&g.client)
	t.reportUnusedPorts(g)
	t.reportUnknownDefaultListener(g)
	t.ignoredGatewayFields(g)
	if g.accepted.reason == string(gw.GatewayReasonUnsupportedAddress) {
		t.fail(codeAddress, "spec.addresses", g.accepted.message, "use an IP address, or remove addresses")
	}
	if !g.usable.ok() {
		t.warn(codeAddress, "spec.addresses", g.usable.message, "use an address in the range, or remove addresses")
	}
	if why := g.unreachablePool(); why != "" {
		t.addDiagnostics(t.object.About(snapshot.Info, codePool, "spec.gatewayClassName", why, codePool.Cure))
	}

	resolved := t.clientCertificate(g)
	var sections []*section
	for _, p := range g.listeners {
		s := t.listener(g, p)
		sections = append(sections, s)
		status.Listeners = append(status.Listeners, s.status)
		if !s.resolved.ok() {
			resolved.fail(string(gw.GatewayReasonListenersNotResolved), "listener "+s.status.Name+": "+s.resolved.message)
		}
	}
	if g.accepted.ok() { // a closed listener keeps its hostname even if it is the Gateway's only one
		t.sections(sections)
	}

	status.Conditions = g.conditions(sections, resolved)
	status.Service = t.service(g)
	for _, address := range g.statusAddresses {
		status.Addresses = append(status.Addresses, ir.StatusAddress{Type: string(gw.IPAddressType), Value: address})
	}
	return true
}

// reportUnservedClass reports why a Gateway is not served, unless its class belongs to another controller.
func (t *translation) reportUnservedClass(class gw.ObjectName) {
	const path = "spec.gatewayClassName"
	if _, exists := t.frontEnd.controller(class, t.view); !exists {
		message := fmt.Sprintf("GatewayClass %q does not exist, so the Gateway is not served", class)
		missing := snapshot.Ref{Group: api.KindGatewayClass.Group, Kind: api.KindGatewayClass.Kind, Name: string(class)}
		t.warnMissing(missing, codeClass, path, message, "create it, or correct the name")
	} else if Ours(t.view.Get(api.KindGatewayClass, "", string(class)), t.frontEnd.options.AmbassadorID) != "" {
		message := fmt.Sprintf("GatewayClass %q is not accepted, so the Gateway is not served", class)
		t.fail(codeClass, path, message, "fix the GatewayClass")
	}
}

// conditions returns the status conditions of a Gateway with these listeners.
func (g *gatewayPlan) conditions(sections []*section, resolved conditionState) []ir.Condition {
	accepted := g.acceptedCondition(sections)
	programmed := g.usable
	if !accepted.True {
		programmed.fail(string(gw.GatewayReasonInvalid), accepted.Message)
	}
	if why := g.unreachablePool(); why != "" {
		programmed.fail(string(gw.GatewayReasonNoResources), why)
	}
	out := []ir.Condition{
		accepted,
		programmed.condition(string(gw.GatewayConditionProgrammed), string(gw.GatewayReasonProgrammed), messageProgrammed),
	}
	hasBackendTLS := g.spec.TLS != nil && g.spec.TLS.Backend != nil
	if hasBackendTLS || !resolved.ok() {
		out = append(out, resolved.condition(string(gw.GatewayConditionResolvedRefs), string(gw.GatewayReasonResolvedRefs), messageResolved))
	}
	if g.insecureValidation() {
		const message = "clients without a valid certificate are also served"
		out = append(out, trueCondition(gw.GatewayConditionInsecureFrontendValidationMode, gw.GatewayReasonConfigurationChanged, message))
	}
	return out
}

// acceptedCondition returns a Gateway's Accepted condition. One accepted listener is enough for it to be true.
func (g *gatewayPlan) acceptedCondition(sections []*section) ir.Condition {
	var invalid []string
	for _, s := range sections {
		if !s.accepted.ok() {
			invalid = append(invalid, s.status.Name)
		}
	}
	const accepted, notValid = gw.GatewayConditionAccepted, gw.GatewayReasonListenersNotValid
	switch {
	case !g.accepted.ok():
		return falseCondition(accepted, g.accepted.reason, g.accepted.message)
	case len(sections) == 0:
		return falseCondition(accepted, notValid, "the Gateway has no listeners")
	case len(invalid) == len(sections):
		return falseCondition(accepted, notValid, notAccepted(invalid))
	case len(invalid) > 0:
		return trueCondition(accepted, notValid, notAccepted(invalid))
	}
	return trueCondition(accepted, gw.GatewayReasonAccepted, "the Gateway is accepted")
}

func notAccepted(listeners []string) string { return "not accepted: " + strings.Join(listeners, ", ") }

// sections emits the fragments of the accepted listeners and their Secrets.
func (t *translation) sections(all []*section) {
	for _, s := range all {
		if s.fragment == nil {
			continue
		}
		t.out.Sections = append(t.out.Sections, s.fragment)
		for _, secret := range s.secrets {
			t.addSecret(secret)
		}
	}
}

func (t *translation) addSecret(s *ir.Secret) {
	t.out.Join(&ir.Fragments{Secrets: []*ir.Secret{s}})
}

// listenerSet makes the sections of a ListenerSet's listeners, and sets its status.
func (t *translation) listenerSet(spec *gw.ListenerSetSpec) bool {
	ref := t.object.Ref
	set := planned(t.frontEnd, t.view, func(plans *listenerPlanSet) *setPlan { return plans.sets[ref] })
	if set == nil {
		parent := ParentGateway(t.object, spec)
		parentExists := parent.GroupKind() == api.KindGateway && t.view.Get(api.KindGateway, parent.Namespace, parent.Name) != nil
		if !parentExists { // otherwise the Gateway is not served by this installation
			message := fmt.Sprintf("%s does not exist or was rejected, so the ListenerSet is not served", parent)
			t.warnMissing(parent, codeListenerSet, "spec.parentRef", message, "create the Gateway, or correct the name")
		}
		return false
	}
	status := t.status()
	status.Adopted = set.gateway.adopted
	accepted := set.accepted
	if !set.gateway.accepted.ok() {
		accepted.fail(string(gw.ListenerSetReasonParentNotAccepted), "the Gateway is not accepted")
	}
	if !accepted.ok() {
		t.fail(codeListenerSet, "spec.parentRef", accepted.message, "allow the namespace in the Gateway's allowedListeners")
		status.Conditions = rejectedSetConditions(accepted.reason, accepted.message)
		return true
	}

	status.Gateway = set.gateway.object.Ref
	var sections []*section
	for _, p := range set.listeners {
		s := t.listener(set.gateway, p)
		sections = append(sections, s)
		status.Listeners = append(status.Listeners, s.status)
	}
	t.sections(sections)
	status.Conditions = attachedSetConditions(sections)
	return true
}

// attachedSetConditions returns the conditions of a ListenerSet that its Gateway allows. One served listener is enough for
// them to be true. One that waits for its Secret is enough for Accepted, without which external-dns withholds the DNS record that
// the certificate's issuer needs.
func attachedSetConditions(sections []*section) []ir.Condition {
	if len(sections) == 0 {
		return rejectedSetConditions(string(gw.ListenerSetReasonListenersNotValid), "the ListenerSet has no listeners")
	}
	var invalid, waiting []string
	for _, s := range sections {
		switch {
		case s.accepted.ok() && s.awaitsSecrets():
			waiting = append(waiting, s.status.Name)
		case !s.accepted.ok(), s.fragment.Closed != "": // a listener without a usable certificate is accepted, but closed
			invalid = append(invalid, s.status.Name)
		}
	}
	reason, message := gw.ListenerSetReasonAccepted, "the listeners are accepted"
	if len(invalid) > 0 {
		reason, message = gw.ListenerSetReasonListenersNotValid, notAccepted(invalid)
	}
	if len(invalid) == len(sections) {
		return rejectedSetConditions(string(gw.ListenerSetReasonListenersNotValid), message)
	}
	programmed := trueCondition(gw.ListenerSetConditionProgrammed, gw.ListenerSetReasonProgrammed, messageProgrammed)
	if len(invalid)+len(waiting) == len(sections) {
		why := "waiting for a certificate: " + strings.Join(waiting, ", ")
		programmed = falseCondition(gw.ListenerSetConditionProgrammed, gw.ListenerSetReasonPending, why)
	}
	return []ir.Condition{trueCondition(gw.ListenerSetConditionAccepted, reason, message), programmed}
}

func rejectedSetConditions(reason, message string) []ir.Condition {
	return []ir.Condition{
		falseCondition(gw.ListenerSetConditionAccepted, reason, message),
		falseCondition(gw.ListenerSetConditionProgrammed, reason, message),
	}
}

// clientCertificateRef returns the certificate that a Gateway presents to backends, or nil.
func clientCertificateRef(spec *gw.GatewaySpec) *gw.SecretObjectReference {
	if spec.TLS == nil || spec.TLS.Backend == nil {
		return nil
	}
	return spec.TLS.Backend.ClientCertificateRef
}

// clientCertificate validates the certificate that the Gateway presents to backends. The routes emit its Secret.
func (t *translation) clientCertificate(g *gatewayPlan) (resolved conditionState) {
	ref := clientCertificateRef(g.spec)
	if ref == nil {
		return resolved
	}
	const path = "spec.tls.backend.clientCertificateRef"
	_, reason, why := t.certificate(g.object, path, ref)
	if reason == string(gw.ListenerReasonInvalidCertificateRef) {
		reason = string(gw.GatewayReasonInvalidClientCertificateRef)
	}
	if reason != "" {
		resolved.fail(reason, why)
		t.fail(codeCertificate, path, why+"; backends that require TLS receive no requests", certificateHelp(reason, g.object, ref))
	}
	return resolved
}

// insecureValidation reports whether any port or listener accepts clients without a valid certificate.
func (g *gatewayPlan) insecureValidation() bool {
	for _, c := range g.client.byListener {
		if c.validation != nil && c.validation.Mode == gw.AllowInsecureFallback {
			return true
		}
	}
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
