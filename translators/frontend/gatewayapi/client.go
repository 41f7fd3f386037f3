package gatewayapi

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/proxies"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	codeParameters = snapshot.Unresolved.Code("CH-GATEWAY-020", "Gateway parameters cannot be used",
		"The infrastructure.parametersRef of a Gateway does not name a ConfigMap with the key client.yaml. The Gateway is not served.",
		"Create or correct the ConfigMap in the Gateway's namespace, or remove parametersRef.")
	codeClientSettings = snapshot.Invalid.Code("CH-GATEWAY-021", "Invalid client settings",
		"The ConfigMap that a Gateway names lacks the key client.yaml, or that has an unknown field or an invalid value. "+
			"All YAML documents of the file apply, so two values for one setting are a syntax error. A name in listeners must "+
			"be a listener that terminates TLS, while a port without a listener gets only a warning. Without a usable previous version, "+
			"the valid settings apply, and an invalid restriction has its strictest value. httpsRedirect, mergeSlashes and "+
			"forwardedHeaders are then true, and escapedSlashes and headersWithUnderscores are Reject. minTLSVersion is the "+
			"highest version, and ciphers allows only ECDHE with AES-256-GCM. If the Gateway owns a port, the port's other "+
			"Gateways get the same value.",
		"Correct the reported field. docs/reference/gateway-clients.md lists the settings.")
	codeSettingFailed = snapshot.Closed.Code("CH-GATEWAY-043", "A listener may lack its client certificate check",
		"The listener's clientValidation is invalid or cannot be applied, or a syntax error or an unknown name may hide "+
			"it. The listener rejects all clients. clientValidation cannot be used on a listener to which the Gateway's "+
			"spec.tls.frontend applies. If an entry of listeners names a listener that the Gateway lacks, its settings count as "+
			"invalid on each listener that terminates TLS and has no entry, so that a renamed listener cannot lose its check.\n\n"+
			"A route can also be attached to an HTTP listener of the Gateway. If the settings have a clientValidation that is not "+
			"applied, that listener redirects the route's requests to HTTPS. If an error such as invalid YAML hides whether they have "+
			"one, the HTTP listener serves the route to every client, without a certificate. To prevent that, name the HTTPS listener "+
			"in the route's sectionName.",
		"Correct the error that is reported for the client settings.")
	_ = snapshot.Notice.Code("CH-GATEWAY-042", "Escaped slashes can redirect to another host",
		"This code is no longer reported, because escapedSlashes: UnescapeAndRedirect implies mergeSlashes.",
		"Upgrade Chancery.")
	codeClientSetup = snapshot.Notice.Code("CH-GATEWAY-040", "A client setting needs further setup",
		"The setting is applied, but it relies on a Service port or on a check in the backend that Chancery does not "+
			"manage. For HTTP/3 on the main Service, the chart value service.http3 writes the annotation "+
			"chancery.dev/udp-ports, a comma-separated list of PORT:TARGET. Chancery adds those UDP ports, and removes them "+
			"when the annotation is gone, as after a rollback.",
		"Follow the help of the diagnostic, or see docs/reference/gateway-clients.md.")
)

var errParametersKind = errors.New(`the parameters must have group "" and kind ConfigMap`)

// clientSettings are the settings for the client connections of a Gateway, or of one of its ports or listeners.
type clientSettings struct {
	ir.PortSettings
	limits                    clientLimits
	minTLS, maxTLS            string
	ciphers, alpn             []string
	http3, forwardCertificate bool
	tlsTerminatedPorts        []uint16
	defaultListener           string
	forwardedHeaders          bool
	httpsRedirect             bool
	healthPath                string
	validation                *listenerValidation
	// namesValidation is set if clientValidation is written but not applied. It is not set for an error that could only hide it.
	namesValidation bool
	// These are the written values behind TrustedProxies, RemoveRequestHeaders and Normalization.
	ranges, removedHeaders       []string
	header, slashes, underscores string
	// portFields and listenerFields are the entries of ports and listeners, until read turns them into complete settings.
	portFields, listenerFields settingValues
	byPort                     map[gw.PortNumber]*clientSettings
	byListener                 map[gw.SectionName]*clientSettings
	// numbering applies to byPort and tlsTerminatedPorts.
	numbering portNumbering
	// written has the names of the settings that are present. A port inherits those of its Gateway, and a listener none.
	written []string
	// writtenAt also has the inherited settings, which come first.
	writtenAt []writtenSetting
	// configMap has the settings. It can be a generated one.
	configMap ir.Origin
	// failed has the names of the settings that are invalid or not applied. Ports and listeners inherit them.
	failed []string
	errors []settingError
	// source is the ConfigMap, and err is the reason why the Gateway's parameters cannot be used. Both may be nil.
	source *snapshot.Object
	err    error
	// translated is nil for hand-written settings.
	translated *ir.TranslatedSettings
	// hasEnvoyGatewayDefaults is set for a Gateway of an adopted class of Envoy Gateway.
	hasEnvoyGatewayDefaults bool
	// isOfKgateway is set for a Gateway of an adopted class of kgateway.
	isOfKgateway bool
	// addedRemovals are the names in annotationAddedRemovals.
	addedRemovals []string
}

// parametersOf returns a Gateway's parametersRef and the ConfigMap that it names. Both may be nil.
func parametersOf(gateway *snapshot.Object, v *snapshot.View) (*gw.LocalParametersReference, *snapshot.Object) {
	spec, ok := gateway.Spec.(*gw.GatewaySpec)
	if !ok || spec.Infrastructure == nil {
		return nil, nil
	}
	ref := spec.Infrastructure.ParametersRef
	if ref == nil || !isConfigMap(ref) {
		return ref, nil
	}
	return ref, v.Get(snapshot.KindConfigMap, gateway.Namespace, ref.Name)
}

func isConfigMap(ref *gw.LocalParametersReference) bool {
	return ref.Group == "" && ref.Kind == "ConfigMap"
}

// readClientSettings returns the settings in a Gateway's parameters. A Gateway without parameters has the generated ones, if any.
func readClientSettings(gateway *snapshot.Object, v *snapshot.View, numbering portNumbering) (c clientSettings) {
	c.numbering = numbering
	switch ref, source := parametersOf(gateway, v); {
	case ref == nil:
		return translatedClientSettings(gateway, v, numbering, false)
	case !isConfigMap(ref):
		c.err = errParametersKind
	case source == nil:
		c.err = fmt.Errorf("the ConfigMap %s/%s was not found", gateway.Namespace, ref.Name)
	default:
		c.source = source
		c.configMap = source.Ref
		config := source.Spec.(*snapshot.ConfigMap)
		// A draft with a key such as client.yml would serve nothing, and so make every previous version count as more open.
		if _, hasFile := config.Data[api.KeyClientSettings]; !hasFile && config.Previous != nil {
			config = config.Previous
		}
		c.read(config, gateway)
		if _, hasFile := config.Data[api.KeyClientSettings]; !hasFile {
			c.err = fmt.Errorf("the ConfigMap has no key %q in data", api.KeyClientSettings)
			c.errors = []settingError{{message: c.err.Error(), unknown: api.KeyClientSettings}}
		}
	}
	return c
}

// reportClientSettings reports invalid content on the ConfigMap, so that the evaluator can keep its previous version.
func (t *translation) reportClientSettings(c *clientSettings) {
	const path = "spec.infrastructure.parametersRef"
	if c.translated != nil {
		t.reportDroppedSettings(c)
		return
	}
	if c.source != nil {
		t.addDiagnostics(emptyClientSettings(c.source)...)
	}
	for _, e := range c.errors {
		t.addDiagnostics(e.about(c.source, codeClientSettings))
		if e.blamesGateway {
			t.fail(codeClientSettings, "spec.listeners", e.String(), "correct the listeners, or "+c.source.Ref.String())
		}
	}
	if c.err == nil {
		return
	}
	code := codeParameters
	if c.err == errParametersKind {
		code = codeUnsupported
	}
	t.fail(code, path, c.err.Error()+"; the Gateway is not served", codeParameters.Cure)
}

// closeWithoutValidation closes a listener whose clientValidation is invalid or not applied, or could be hidden by an error.
func (t *translation) closeWithoutValidation(g *gatewayPlan, s *section, f *ir.SectionFragment) {
	l := s.plan
	mayHaveSetting := TerminatesTLS(l.spec) || g.client.byListener[l.spec.Name] != nil
	if l.owner.Ref != g.object.Ref || !mayHaveSetting || !slices.Contains(g.settingsOf(l).failed, "clientValidation") {
		return
	}
	if !f.Demanding {
		// Any typo in the settings of a Gateway without client certificates would otherwise end its clear text too.
		f.KeepsClearText = !g.settingsOf(l).namesValidation
	}
	s.closeWithDemand(f, "the client settings have an error that can concern its clientValidation")
	t.fail(codeSettingFailed, l.path, "listener "+f.Listener+" rejects all clients, because "+f.Closed, codeSettingFailed.Cure)
}

// isTLSTerminated reports whether a load balancer has ended the TLS of the listener's requests.
func (c *clientSettings) isTLSTerminated(l *gw.Listener) bool {
	isOwnPort := func(port uint16) bool { return c.numbering.same(gw.PortNumber(port), l.Port) }
	return l.Protocol == gw.HTTPProtocolType && slices.ContainsFunc(c.tlsTerminatedPorts, isOwnPort)
}

// reportUnusedPorts finds mistakes such as a Service's port or target port in place of the listener's.
func (t *translation) reportUnusedPorts(g *gatewayPlan) {
	listeners := g.allListeners()
	for _, port := range slices.Sorted(maps.Keys(g.client.byPort)) {
		if !slices.ContainsFunc(listeners, func(l *listenerPlan) bool { return l.bound == g.numbering().bound(port) }) {
			t.ignored("spec.infrastructure.parametersRef", fmt.Sprintf("ports.%d of the client settings has no listener", port), "write the port of a listener")
		}
	}
	for _, port := range g.client.tlsTerminatedPorts {
		bound := g.numbering().bound(gw.PortNumber(port))
		usesPort := func(l *listenerPlan) bool { return l.bound == bound && g.client.isTLSTerminated(l.spec) }
		if !slices.ContainsFunc(listeners, usesPort) {
			why := fmt.Sprintf("port %d in tlsTerminatedPorts has no listener with the protocol HTTP", port)
			t.ignored("spec.infrastructure.parametersRef", why, "list the port of the HTTP listener to which the load balancer forwards")
		}
	}
}

func (c *clientSettings) isDefault(l *gw.Listener) bool {
	return c.defaultListener != "" && string(l.Name) == c.defaultListener && l.Protocol == gw.HTTPSProtocolType
}

func (t *translation) reportUnknownDefaultListener(g *gatewayPlan) {
	isDefault := func(l *listenerPlan) bool { return g.client.isDefault(l.spec) }
	if g.client.defaultListener != "" && !slices.ContainsFunc(g.listeners, isDefault) {
		why := fmt.Sprintf("defaultListener %q is not an HTTPS listener of this Gateway", g.client.defaultListener)
		t.ignored("spec.infrastructure.parametersRef", why, "write the name of an entry of spec.listeners with the protocol HTTPS")
	}
}

func (g *gatewayPlan) usesSharedService() bool { return g.services != nil && g.service == "" }

// defaultPublicPorts has the chart's Service port for each target port.
var defaultPublicPorts = map[uint32]uint32{8080: 80, 8443: 443}

// publicPort returns the port on which clients reach a listener. Only the shared Service publishes it under another number.
func (t *translation) publicPort(g *gatewayPlan, written gw.PortNumber) uint32 {
	if !g.usesSharedService() {
		return uint32(max(written, 0))
	}
	return t.portOfMainService(uint32(max(g.numbering().bound(written), 0)))
}

// portOfMainService returns the port that the main Service forwards to a port of Envoy.
func (t *translation) portOfMainService(port uint32) uint32 {
	if o := t.view.Service(t.frontEnd.options.Namespace, t.frontEnd.services.Template); o != nil {
		for _, p := range o.Spec.(*snapshot.Service).Ports {
			if cmp.Or(p.TargetPort, fmt.Sprint(p.Port)) == fmt.Sprint(port) {
				return uint32(p.Port)
			}
		}
	}
	// The Service is not in the input, or names its target ports.
	return cmp.Or(defaultPublicPorts[port], port)
}

// schemeOf returns the scheme that the clients of a listener use.
func (t *translation) schemeOf(a *attachment) string {
	gateway, listener := a.gateway.Ref, a.spec
	terminated := planned(t.frontEnd, t.view, func(plans *listenerPlanSet) bool {
		g := plans.gateways[gateway]
		return g != nil && g.portSettings(listener).isTLSTerminated(listener)
	})
	if terminated || listener.Protocol == gw.HTTPSProtocolType {
		return "https"
	}
	return "http"
}

// httpsPort returns the port on which clients reach the Gateway over HTTPS.
func (t *translation) httpsPort(g *gatewayPlan) uint32 {
	for _, l := range g.spec.Listeners {
		servesHTTPS := l.Protocol == gw.HTTPSProtocolType || g.client.isTLSTerminated(&l)
		if servesHTTPS && isValidPort(l.Port) { // Port 0 would turn the redirect off.
			return t.publicPort(g, l.Port)
		}
	}
	return schemePorts["https"]
}

// applyClientSettings completes a section whose TLS is known.
func (t *translation) applyClientSettings(g *gatewayPlan, p *listenerPlan, f *ir.SectionFragment) {
	if f.UDP {
		return
	}
	listener := p.spec
	port, c := g.portSettings(listener), g.settingsOf(p)
	if g.onDefaultListener(listener) {
		c = port
	}
	port.markTranslated(f)
	f.Settings, f.WrittenSettings, f.HealthPath = port.PortSettings, port.written, port.healthPath
	port.setAsideAddedRemovals(f)
	f.FailedSettings = c.failed
	f.Sources = c.sources()
	f.LacksDefaultProxies = g.defaultsTrustProxy && !proxies.HasSetting(slices.Concat(port.written, port.failed))
	if c != port {
		f.Overrides, f.OverriddenSettings = c.Normalization, c.written
	}
	f.Settings.TLSTerminated = c.isTLSTerminated(listener)
	if c.httpsRedirect && listener.Protocol == gw.HTTPProtocolType && !f.Settings.TLSTerminated {
		f.RedirectPort = t.httpsPort(g)
	}
	f.PublicPort = t.publicPort(g, listener.Port)
	if c.forwardedHeaders {
		f.Settings.ForwardedPort = f.PublicPort
	}
	f.ServeWithoutSNI = t.object.Ref == g.object.Ref && c.isDefault(listener) // a ListenerSet can repeat the name
	c.limits.apply(f)
	if f.TLS == nil {
		return
	}
	params := &f.TLS.Params
	params.MinVersion, params.MaxVersion, params.CipherSuites = c.minTLS, c.maxTLS, c.ciphers
	if f.HTTP == nil {
		return
	}
	if len(c.alpn) > 0 {
		params.ALPN = c.alpn
	}
	if c.forwardCertificate {
		t.forwardClientCertificate(f)
	}
	if g.onDefaultListener(listener) { // The default listener has its own UDP port.
		return
	}
	if c.servesHTTP3() {
		t.enableHTTP3(g, listener, f)
	} else if c.http3 {
		t.ignored(f.At, errHTTP3WithProxy.Error(), "set http3 only for the listeners of other ports")
	}
}

// servesHTTP3 is false on a port that adds proxyProtocol to the Gateway's http3.
func (c *clientSettings) servesHTTP3() bool { return c.http3 && !c.ProxyProtocol }

// forwardClientCertificate replaces a request's X-Forwarded-Client-Cert header with the certificate of its connection.
func (t *translation) forwardClientCertificate(f *ir.SectionFragment) {
	f.HTTP.Settings = withForwardedCertificate(*f.HTTP.Settings)
	if f.TLS.AcceptUntrusted {
		t.warn(codeClientSetup, f.At, "with AllowInsecureFallback, forwardClientCertificate also forwards certificates that are not trusted",
			"verify the certificate in the backend, or use the mode AllowValidOnly")
	}
}

func withForwardedCertificate(settings ir.HTTPSettings) *ir.HTTPSettings {
	settings.ForwardClientCertDetails = "SANITIZE_SET"
	settings.SetCurrentClientCertDetails = []string{"subject", "cert", "dns", "uri"}
	return &settings
}

// enableHTTP3 adds the UDP port of an HTTPS listener. Chancery does not add that port to the shared Service, so it reports the need.
func (t *translation) enableHTTP3(g *gatewayPlan, listener *gw.Listener, f *ir.SectionFragment) {
	f.HTTP3 = new(t.http3Mapping(g, listener))
	if !g.usesSharedService() {
		return
	}
	if f.Port == 8443 { // the main Service's target for 443
		f.HTTP3.Port = 443
	}
	message := fmt.Sprintf("HTTP/3 needs UDP port %d on the shared Service %s", f.HTTP3.Port, g.services.Template)
	help := "for port 443, set the chart value service.http3; see the reference on client settings"
	t.report(snapshot.Info, codeClientSetup, f.At, message, help)
}
