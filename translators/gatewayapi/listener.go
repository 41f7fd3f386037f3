package gatewayapi

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// section is the result of translating one listener.
type section struct {
	plan     *listenerPlan
	accepted conditionState
	resolved conditionState
	status   ir.ListenerStatus
	// fragment is nil for a listener that is not served.
	fragment *ir.SectionFragment
	secrets  []*ir.Secret
}

// routeKindsByProtocol maps each listener protocol to the route kinds that it supports.
var routeKindsByProtocol = map[gw.ProtocolType][]snapshot.GroupKind{
	gw.HTTPProtocolType:  {api.KindHTTPRoute, api.KindGRPCRoute},
	gw.HTTPSProtocolType: {api.KindHTTPRoute, api.KindGRPCRoute},
	gw.TLSProtocolType:   {api.KindTLSRoute},
	gw.TCPProtocolType:   {api.KindTCPRoute},
	gw.UDPProtocolType:   {api.KindUDPRoute},
}

// listener checks a listener and makes its section.
func (l *translation) listener(g *gatewayPlan, p *listenerPlan) *section {
	x := &section{plan: p, accepted: p.conflict}
	spec := p.spec
	resolved := &x.resolved
	l.ignoredListenerFields(g, p)
	if !p.conflict.ok() {
		help := "use another port or hostname"
		if p.conflictsWithOther && p.owner == g.object && l.f.services == nil && !l.f.addresses.IsValid() && isStandardPort(spec.Port) {
			help += ", or give each Gateway its own Service with --gateway-service-template, as the chart does"
		}
		l.fail(codeConflict, p.path, p.conflict.message+"; listener "+string(spec.Name)+" is not served", help)
	}
	reject := func(reason, path, message, help string) {
		x.accepted.fail(reason, message)
		l.fail(codeListener, p.path+path, message, help)
	}
	x.status.Name = string(spec.Name)
	x.status.SupportedKinds = l.kinds(p, resolved)
	if p.duplicateName {
		reject(string(gw.ListenerReasonUnsupportedValue), ".name", fmt.Sprintf("duplicate listener name %q", spec.Name), "use a unique name")
	}
	if routeKindsByProtocol[spec.Protocol] == nil {
		reject(string(gw.ListenerReasonUnsupportedProtocol), ".protocol", fmt.Sprintf("protocol %q is not supported", spec.Protocol), "use HTTP, HTTPS, TLS, TCP or UDP")
	}
	if spec.Port < 1 || spec.Port > 65535 {
		reject(string(gw.ListenerReasonPortUnavailable), ".port", fmt.Sprintf("%d is not a valid port", spec.Port), "1 to 65535")
	} else if g.service == "" && slices.ContainsFunc(g.addresses, func(a string) bool { return l.f.reserved(a, spec.Port) }) {
		reject(string(gw.ListenerReasonPortUnavailable), ".port", fmt.Sprintf("port %d is reserved for Chancery", spec.Port), "use another port")
	}
	if err := checkWildcard(p.hostname); err != nil {
		reject(string(gw.ListenerReasonUnsupportedValue), ".hostname", err.Error(), "use an exact name or a wildcard such as \"*.example.com\"")
	}
	f := &ir.SectionFragment{Origin: l.o, Name: sectionName(p.owner, spec.Name), Listener: string(spec.Name), At: p.path, Addresses: g.addresses, Port: uint32(max(spec.Port, 0)), Apart: l.f.addresses.IsValid(), Hostname: p.hostname}
	f.Service, f.BindPort = g.service, l.mapping(g, spec).BindPort
	f.Gateway, f.Adopted, f.UDP = g.object.Ref, g.adopted, spec.Protocol == gw.UDPProtocolType
	if validation, _ := g.clientValidation(spec.Port); validation != nil {
		f.Demanding = spec.Protocol == gw.HTTPSProtocolType && validation.Mode != gw.AllowInsecureFallback
	}
	frame := l.f.emissary.Frame(l.o, l.v)
	f.BufferLimit, f.TCPAccessLogs = frame.BufferLimit, frame.TCPAccessLogs
	f.TCPStatPrefix = fmt.Sprintf("ingress_%s_%d", strings.ToLower(string(spec.Protocol)), spec.Port)
	switch spec.Protocol {
	case gw.HTTPProtocolType, gw.HTTPSProtocolType:
		chain := frame.Chain
		chain.StatPrefix = "ingress_" + strings.ToLower(string(spec.Protocol))
		f.HTTP = &chain
		for _, d := range frame.Diagnostics {
			if !slices.Contains(l.out.Diagnostics, d) {
				l.out.Diagnostics = append(l.out.Diagnostics, d)
			}
		}
	}
	l.terminateTLS(g, x, f, resolved, reject)
	l.applyClientSettings(g, spec, f)
	if spec.TLS != nil && spec.Protocol != gw.HTTPSProtocolType && spec.Protocol != gw.TLSProtocolType {
		l.warn(codeListener, p.path+".tls", fmt.Sprintf("ignored: protocol %s has no TLS", spec.Protocol), "use HTTPS or TLS")
	}
	if x.accepted.ok() || x.accepted.reason == string(gw.ListenerReasonNoValidCACertificate) {
		x.fragment = f
	}
	l.closeForUnknownGuard(g, x, f)
	var programmed conditionState
	switch {
	case !x.accepted.ok():
		reason := string(gw.ListenerReasonInvalid)
		if !p.conflict.ok() {
			reason = p.conflict.reason
		}
		programmed.fail(reason, x.accepted.message)
	case f.Closed != "":
		programmed.fail(string(gw.ListenerReasonInvalid), f.Closed)
	case len(x.status.SupportedKinds) == 0:
		programmed.fail(string(gw.ListenerReasonInvalid), "no supported route kind is allowed")
	case !g.accepted.ok():
		programmed.fail(string(gw.ListenerReasonInvalid), "the Gateway is not accepted")
	case f.Service != "" && f.BindPort == 0 && l.f.services != nil: // the Services of SeparateAdopted are only assumed
		programmed.fail(string(gw.ListenerReasonPending), fmt.Sprintf("waiting for port %d of Service %s/%s", spec.Port, l.f.options.Namespace, f.Service))
	case len(g.addresses) == 0:
		programmed.fail(string(gw.ListenerReasonPending), "the Gateway has no address")
	}
	if x.fragment == nil || !g.accepted.ok() {
		rejected := *f
		rejected.TLS = nil // its Secrets are not in the program
		l.out.RejectedSections = append(l.out.RejectedSections, &rejected)
	}
	conflict := falseCondition(string(gw.ListenerConditionConflicted), string(gw.ListenerReasonNoConflicts), "the listener has no conflicts")
	if !p.conflict.ok() {
		conflict = trueCondition(conflict.Type, p.conflict.reason, p.conflict.message)
	}
	x.status.Conditions = []ir.Condition{
		x.accepted.condition(string(gw.ListenerConditionAccepted), string(gw.ListenerReasonAccepted), "the listener is accepted"),
		programmed.condition(string(gw.ListenerConditionProgrammed), string(gw.ListenerReasonProgrammed), "the configuration is sent to Envoy"),
		resolved.condition(string(gw.ListenerConditionResolvedRefs), string(gw.ListenerReasonResolvedRefs), "all references are resolved"),
		conflict,
	}
	if p.overlap != nil {
		x.status.Conditions = append(x.status.Conditions, *p.overlap)
	}
	return x
}

// kinds returns the kinds of routes that may attach.
func (l *translation) kinds(p *listenerPlan, resolved *conditionState) []snapshot.GroupKind {
	supported := routeKindsByProtocol[p.spec.Protocol]
	if p.spec.AllowedRoutes == nil || len(p.spec.AllowedRoutes.Kinds) == 0 {
		return supported
	}
	out, first := []snapshot.GroupKind{}, len(l.out.Diagnostics)
	for i, k := range p.spec.AllowedRoutes.Kinds {
		kind := snapshot.GroupKind{Group: string(value(k.Group, gw.GroupName)), Kind: string(k.Kind)}
		if !slices.Contains(supported, kind) {
			why := fmt.Sprintf("protocol %s does not support routes of kind %s", p.spec.Protocol, kind)
			resolved.fail(string(gw.ListenerReasonInvalidRouteKinds), why)
			l.fail(codeKinds, fmt.Sprintf("%s.allowedRoutes.kinds[%d]", p.path, i), why, "")
			continue
		}
		if !slices.Contains(out, kind) {
			out = append(out, kind)
		}
	}
	for i := first; i < len(l.out.Diagnostics); i++ {
		l.out.Diagnostics[i].EntryOnly = len(out) > 0
	}
	return out
}

// terminateTLS applies a listener's TLS settings. A listener without a usable certificate fails closed: it is not served, and
// its hostname does not fall through to a wildcard listener.
func (l *translation) terminateTLS(g *gatewayPlan, x *section, f *ir.SectionFragment, resolved *conditionState, reject func(reason, path, message, help string)) {
	spec, path := x.plan.spec, x.plan.path+".tls"
	if spec.Protocol != gw.HTTPSProtocolType && spec.Protocol != gw.TLSProtocolType {
		return
	}
	f.ReadTLS = true
	if spec.TLS == nil {
		reject(string(gw.ListenerReasonUnsupportedValue), ".tls", fmt.Sprintf("protocol %s needs tls", spec.Protocol), "set tls.certificateRefs")
		return
	}
	for _, option := range sortedKeys(spec.TLS.Options) {
		l.warn(codeUnsupported, path+".options["+string(option)+"]", "ignored: TLS options are not supported", "")
	}
	switch mode := value(spec.TLS.Mode, gw.TLSModeTerminate); {
	case mode == gw.TLSModePassthrough && spec.Protocol == gw.TLSProtocolType:
		if len(spec.TLS.CertificateRefs) > 0 {
			l.warn(codeListener, path+".certificateRefs", "ignored: the TLS mode is Passthrough", "use mode: Terminate")
		}
		return
	case mode != gw.TLSModeTerminate:
		reject(string(gw.ListenerReasonUnsupportedValue), ".tls.mode", fmt.Sprintf("mode %q cannot be used with protocol %s", mode, spec.Protocol), "Terminate")
		return
	}
	tls := &ir.DownstreamTLS{}
	if len(spec.TLS.CertificateRefs) == 0 {
		why := "no certificate is specified"
		resolved.fail(string(gw.ListenerReasonInvalidCertificateRef), why)
		l.fail(codeCertificate, path+".certificateRefs", why, "certificateRefs: [{name: a-secret}]")
	}
	for i := range spec.TLS.CertificateRefs {
		at := fmt.Sprintf("%s.certificateRefs[%d]", path, i)
		c, reason, why := l.certificate(x.plan.owner, at, &spec.TLS.CertificateRefs[i])
		if reason != "" {
			resolved.fail(reason, why)
			l.fail(codeCertificate, at, why, certificateHelp(reason, x.plan.owner, &spec.TLS.CertificateRefs[i]))
			continue
		}
		if !slices.Contains(tls.Certificates, c.Secret.Name) {
			tls.Certificates = append(tls.Certificates, c.Secret.Name)
			x.secrets = append(x.secrets, c.Secret)
		}
	}
	if len(tls.Certificates) == 0 {
		f.Closed = "none of its certificates can be used"
		return
	}
	l.applyClientValidation(g, x, f, tls, resolved)
	if f.Closed == "" {
		f.TLS = tls
		if spec.Protocol == gw.HTTPSProtocolType {
			tls.Params.ALPN = []string{"h2", "http/1.1"}
		}
	} else {
		x.secrets = nil
	}
}

// certificate resolves a certificate reference of owner. reason is empty if the certificate is usable.
func (l *translation) certificate(owner *snapshot.Object, path string, ref *gw.SecretObjectReference) (c *emissary.Certificate, reason, why string) {
	group, kind := value(ref.Group, ""), value(ref.Kind, "Secret")
	if group != "" || kind != "Secret" {
		return nil, string(gw.ListenerReasonInvalidCertificateRef), fmt.Sprintf("a certificate must be in a Secret, not in a %s", snapshot.GroupKind{Group: string(group), Kind: string(kind)})
	}
	to := secretRef(owner, ref)
	if !granted(l.v, owner, to) {
		return nil, string(gw.ListenerReasonRefNotPermitted), fmt.Sprintf("no ReferenceGrant in namespace %s allows %ss in namespace %s to refer to Secret %s", to.Namespace, owner.Kind, owner.Namespace, to.Name)
	}
	c, err := l.f.emissary.Certificate(l.o, path, to.Namespace, to.Name, l.v)
	if err != nil {
		return nil, string(gw.ListenerReasonInvalidCertificateRef), err.Error()
	}
	for _, d := range c.Diagnostics {
		if !slices.Contains(l.out.Diagnostics, d) {
			l.out.Diagnostics = append(l.out.Diagnostics, d)
		}
	}
	return c, "", ""
}

func secretRef(owner *snapshot.Object, ref *gw.SecretObjectReference) snapshot.Ref {
	return snapshot.Ref{Kind: "Secret", Namespace: string(value(ref.Namespace, gw.Namespace(owner.Namespace))), Name: string(ref.Name)}
}

// certificateHelp returns the help text for an unusable certificate reference.
func certificateHelp(reason string, owner *snapshot.Object, ref *gw.SecretObjectReference) string {
	if reason == string(gw.ListenerReasonRefNotPermitted) {
		return referenceGrantHelp(owner, secretRef(owner, ref))
	}
	return "refer to a Secret of type kubernetes.io/tls with tls.crt and tls.key"
}

// checkWildcard accepts only "*", or a DNS name with an optional "*." prefix (Gateway API: Hostname).
func checkWildcard(name string) error {
	if name == "*" {
		return nil
	}
	rest := strings.TrimPrefix(name, "*.")
	if strings.Contains(rest, "*") {
		return fmt.Errorf("%q: \"*\" must be the entire first label", name)
	}
	if _, err := netip.ParseAddr(rest); err == nil {
		return fmt.Errorf("%q is an IP address, not a host name", name)
	}
	if err := emissary.CheckHostname(rest); err != nil {
		return err
	}
	if len(validation.IsDNS1123Subdomain(rest)) > 0 {
		return fmt.Errorf("invalid host: labels of %q must contain only letters, digits and \"-\", and must not begin or end with \"-\"", name)
	}
	return nil
}
