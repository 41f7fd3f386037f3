package gatewayapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/proxies"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	codeIngressClient = snapshot.Invalid.Code("CH-DEFAULTS-003", "Invalid client setting for Ingresses",
		"client.yaml in the ConfigMap chancery-defaults has an invalid value, or a field that the listeners for Ingresses "+
			"do not have. The code also covers an unknown key of that ConfigMap. The error has the results of CH-GATEWAY-021, "+
			"but closes no listener. A syntax error, an unknown field, a misspelled key such as client.yml or a file in "+
			"binaryData can hide a setting for proxies, and so causes CH-DEFAULTS-005.",
		"Correct the reported field. docs/reference/gateway-clients.md lists the settings.")
	codeIngressClientIgnored = snapshot.Notice.Code("CH-DEFAULTS-004", "A client setting for Ingresses has no effect",
		"client.yaml in the ConfigMap chancery-defaults applies only to the default listeners, and not to Listener "+
			"resources, such as those of the chart value createDefaultListeners. The keys of the Module resource take "+
			"precedence.",
		"Remove the Listener or the key of the Module resource, or configure the setting there.")
)

const ingressPorts = "the listeners for Ingresses have the ports 8080 and 8443"

// ingressClient is client.yaml of the ConfigMap chancery-defaults.
type ingressClient struct {
	source      *snapshot.Object
	settings    clientSettings
	diagnostics []snapshot.Diagnostic
}

// ConfigureDefaultListeners applies the valid client settings of the ConfigMap chancery-defaults to the listeners, in place.
// replaced means that Ingresses do not get all default listeners.
func ConfigureDefaultListeners(defaults *snapshot.Object, listeners []*ir.ListenerFragment, replaced bool) []snapshot.Diagnostic {
	c := &ingressClient{source: defaults}
	if !c.read() {
		return c.diagnostics
	}
	c.diagnostics = append(c.diagnostics, emptyClientSettings(defaults)...)
	for _, e := range c.settings.errors {
		c.diagnostics = append(c.diagnostics, e.about(defaults, codeIngressClient))
	}
	for _, l := range listeners {
		c.apply(l)
	}
	if replaced && len(c.settings.written) > 0 {
		c.warn(clientSettingsPath, "applies only to the default listeners, but a Listener replaces them or --default-listeners is off")
	}
	if slices.ContainsFunc(c.settings.tlsTerminatedPorts, func(port uint16) bool { return defaultPublicPorts[uint32(port)] == 0 }) {
		const path = clientSettingsPath + ".tlsTerminatedPorts"
		c.diagnostics = append(c.diagnostics, defaults.About(snapshot.Warning, codeIngressClientIgnored, path, "a port has no listener", ingressPorts))
	}
	return snapshot.SortDiagnostics(c.diagnostics)
}

// read decodes the source, and reports whether it may have client settings.
func (c *ingressClient) read() bool {
	config := c.source.Spec.(*snapshot.ConfigMap)
	switch mayBeMisplaced := c.rejectUnreadKeys(config); {
	case mayBeMisplaced && config.Previous != nil: // A draft has no errors.
		config, c.diagnostics = config.Previous, nil
	case mayBeMisplaced:
		c.settings.failed = proxies.Settings
	case config.Data[api.KeyClientSettings] == "":
		return false
	}
	c.settings.configMap = c.source.Ref
	c.settings.read(config, nil)
	return true
}

// defaultsTrustProxy reports whether the settings for Ingresses show that a proxy is in front of the installation.
func (f *FrontEnd) defaultsTrustProxy(v *snapshot.View) bool {
	var c clientSettings
	if defaults := api.Defaults(v, f.options.Namespace); defaults != nil {
		c.read(defaults.Spec.(*snapshot.ConfigMap), nil)
	}
	for port := range defaultPublicPorts {
		if s := c.ofPort(int32(port)); s.ProxyProtocol || s.TrustedHops > 0 || len(s.ranges) > 0 {
			return true
		}
	}
	return false
}

// rejectUnreadKeys reports a key such as client.yml, and returns whether the client settings may be in such a key.
func (c *ingressClient) rejectUnreadKeys(config *snapshot.ConfigMap) (mayBeMisplaced bool) {
	const help = "the keys are " + api.KeyDefaults + " and " + api.KeyClientSettings + ", as UTF-8 text in data"
	reject := func(field, key, message string) {
		c.diagnostics = append(c.diagnostics, c.source.About(snapshot.Error, codeIngressClient, field+"."+key, message, help))
		mayBeMisplaced = mayBeMisplaced || !strings.HasPrefix(key, "default")
	}
	for _, key := range slices.Sorted(maps.Keys(config.Data)) {
		if key != api.KeyDefaults && key != api.KeyClientSettings {
			reject("data", key, fmt.Sprintf("unknown key %q", key))
		}
	}
	var whole struct{ BinaryData map[string]any }
	_ = json.Unmarshal(c.source.Raw, &whole) // A binaryData of another type holds no file.
	for _, key := range slices.Sorted(maps.Keys(whole.BinaryData)) {
		reject("binaryData", key, "a file in binaryData is not read")
	}
	return mayBeMisplaced && config.Data[api.KeyClientSettings] == ""
}

func (c *ingressClient) warn(path, message string) {
	c.diagnostics = append(c.diagnostics, c.source.About(snapshot.Warning, codeIngressClientIgnored, path, message, codeIngressClientIgnored.Cure))
}

// applies reports whether a setting is written, and the Module resource has no equivalent.
func (c *ingressClient) applies(s *clientSettings, name string, setByModule bool) bool {
	isWritten := slices.Contains(s.written, name)
	if isWritten && setByModule {
		c.warn(clientSettingsPath+"."+name, "has no effect: the equivalent key of the Module resource takes precedence")
		s.writtenAt = slices.DeleteFunc(slices.Clone(s.writtenAt), func(w writtenSetting) bool { return w.name == name })
	}
	return isWritten && !setByModule
}

func (c *ingressClient) apply(l *ir.ListenerFragment) {
	s, chain := c.settings.ofPort(int32(l.Port)), l.Chain
	http := *s.Tighten(chain.Settings) // all listeners share the original
	chain.Settings, chain.StripTrailingHostDot = &http, s.StripTrailingHostDot
	l.ProxyProtocol, l.UnknownClientAddress = s.ProxyProtocol, proxies.HasSetting(s.failed)
	chain.HealthPath = s.healthPath
	chain.ResetInvalidStreams = s.ResetInvalidStreams
	chain.ProtectForwardingHeaders = !s.KeepForwardingHeaders
	chain.RemoveRequestHeaders = s.RemoveRequestHeaders
	chain.TLSTerminated = slices.Contains(s.tlsTerminatedPorts, uint16(l.Port))
	l.HTTPSRedirect = s.httpsRedirect && !chain.TLSTerminated
	l.TLSParams = ir.TLSParams{MinVersion: s.minTLS, MaxVersion: s.maxTLS, CipherSuites: s.ciphers, ALPN: s.alpn}
	l.HTTP3 = l.TLS && s.servesHTTP3() && cmp.Or(s.maxTLS, "1.3") == "1.3"
	if s.forwardedHeaders && chain.TLSTerminated {
		chain.ForwardedPort = schemePorts["https"]
	} else if s.forwardedHeaders {
		chain.ForwardedPort = defaultPublicPorts[l.Port]
	}
	if s.forwardCertificate && c.applies(s, "forwardClientCertificate", http.ForwardClientCertDetails != "") {
		http = *withForwardedCertificate(http)
	}
	http.MaxRequestHeaders = cmp.Or(http.MaxRequestHeaders, s.limits.headers)
	hasProxies := chain.TrustedProxies.Ranges != ""
	if c.applies(s, "trustedProxies", hasProxies) {
		chain.TrustedProxies = s.TrustedProxies
	}
	if c.applies(s, "trustedHops", hasProxies) {
		chain.TrustedHops = s.TrustedHops
	}
	if c.applies(s, "bufferLimitBytes", l.BufferLimit != 0) {
		l.BufferLimit = s.limits.bufferBytes
	}
	if c.applies(s, "maxRequestHeadersKB", http.MaxRequestHeadersKB != 0) {
		http.MaxRequestHeadersKB = s.limits.headersKB
	}
	if s.limits.idleTimeout != nil && c.applies(s, "idleTimeout", http.IdleTimeoutMillis != nil) {
		http.IdleTimeoutMillis = new(s.limits.idleTimeout.Milliseconds())
	}
	l.Sources = s.sources()
}
