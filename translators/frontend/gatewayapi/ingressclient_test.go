package gatewayapi

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func defaultsWith(key, text string) *snapshot.Object {
	return configMap("default/chancery-defaults", key, text)
}

func defaultListener(port uint32) *ir.ListenerFragment {
	return &ir.ListenerFragment{Port: port, Chain: &ir.HTTPChain{Settings: &ir.HTTPSettings{}}}
}

func TestModuleResourceTakesPrecedenceOverClientSettings(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, value string
		// setByModule gives the listener the equivalent key of the Module resource.
		setByModule func(*ir.ListenerFragment)
		get         func(*ir.ListenerFragment) any
		want        any
	}{
		{"trustedProxies", "[10.0.0.0/8]",
			func(l *ir.ListenerFragment) { l.Chain.TrustedProxies.Ranges = "192.0.2.0/24" },
			func(l *ir.ListenerFragment) any { return l.Chain.TrustedProxies.Ranges }, "10.0.0.0/8"},
		{"trustedHops", "2",
			func(l *ir.ListenerFragment) { l.Chain.TrustedProxies.Ranges = "192.0.2.0/24" },
			func(l *ir.ListenerFragment) any { return l.Chain.TrustedHops }, uint32(2)},
		{"bufferLimitBytes", "2048",
			func(l *ir.ListenerFragment) { l.BufferLimit = 1 },
			func(l *ir.ListenerFragment) any { return l.BufferLimit }, uint32(2048)},
		{"maxRequestHeadersKB", "96",
			func(l *ir.ListenerFragment) { l.Chain.Settings.MaxRequestHeadersKB = 1 },
			func(l *ir.ListenerFragment) any { return l.Chain.Settings.MaxRequestHeadersKB }, uint32(96)},
		{"idleTimeout", "90s",
			func(l *ir.ListenerFragment) { l.Chain.Settings.IdleTimeoutMillis = new(int64(1)) },
			func(l *ir.ListenerFragment) any { return l.Chain.Settings.IdleTimeoutMillis }, new(int64(90000))},
		{"forwardClientCertificate", "true",
			func(l *ir.ListenerFragment) { l.Chain.Settings.ForwardClientCertDetails = "APPEND_FORWARD" },
			func(l *ir.ListenerFragment) any { return l.Chain.Settings.ForwardClientCertDetails }, "SANITIZE_SET"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			configure := func(text string, l *ir.ListenerFragment) string {
				return messagesOf(ConfigureDefaultListeners(defaultsWith(api.KeyClientSettings, text), []*ir.ListenerFragment{l}, false))
			}
			l := defaultListener(8080)
			testenv.Equal(t, "diagnostics", configure(c.name+": "+c.value, l), "")
			testenv.Equal(t, "value", c.get(l), c.want)

			l = defaultListener(8080)
			c.setByModule(l)
			ofModule := c.get(l)
			testenv.Equal(t, "diagnostics of another setting", configure("mergeSlashes: true", l), "")
			testenv.Equal(t, "value with another setting", c.get(l), ofModule)
			testenv.Equal(t, "diagnostics with the Module resource", configure(c.name+": "+c.value, l),
				"data.client.yaml."+c.name+": has no effect: the equivalent key of the Module resource takes precedence")
			testenv.Equal(t, "value with the Module resource", c.get(l), ofModule)
		})
	}
}

func TestOtherClientSettingsKeepHopsOfModuleResource(t *testing.T) {
	t.Parallel()
	l := defaultListener(8080)
	l.Chain.TrustedHops = 1
	ConfigureDefaultListeners(defaultsWith(api.KeyClientSettings, "mergeSlashes: true"), []*ir.ListenerFragment{l}, false)
	testenv.Equal(t, "hops", l.Chain.TrustedHops, 1)
}

func TestDefaultListenersForwardOnlyWrittenHeaders(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]uint32{
		"forwardedHeaders: true":                               80,
		"{forwardedHeaders: true, tlsTerminatedPorts: [8080]}": 443,
		"tlsTerminatedPorts: [8080]":                           0,
		"forwardClientCertificate: false":                      0,
		"idleTimeout: null":                                    0,
		"ports: {8080: {forwardedHeaders: true}}":              80,
	} {
		l := defaultListener(8080)
		ConfigureDefaultListeners(defaultsWith(api.KeyClientSettings, text), []*ir.ListenerFragment{l}, false)
		testenv.Equal(t, "forwarded port for "+text, l.Chain.ForwardedPort, want)
		testenv.Equal(t, "HTTP settings for "+text, l.Chain.Settings, &ir.HTTPSettings{})
	}
}

func TestMistakesInClientSettingsOfIngresses(t *testing.T) {
	t.Parallel()
	const misspelled = `data.client.yml: unknown key "client.yml"`
	type files = map[string]string
	for _, c := range []struct {
		name                    string
		config                  snapshot.ConfigMap
		replaced                bool
		want                    string
		hops                    uint32
		hasUnknownClientAddress bool
	}{
		{name: "misspelled key", config: snapshot.ConfigMap{Data: files{"client.yml": "trustedHops: 2"}}, want: misspelled, hasUnknownClientAddress: true},
		{name: "misspelled key in a draft", config: snapshot.ConfigMap{Data: files{"client.yml": "trustedHops: 2"}, Previous: clientFile("trustedHops: 1")}, hops: 1},
		{name: "valid draft", config: snapshot.ConfigMap{Data: files{"client.yaml": "trustedHops: 2"}, Previous: clientFile("trustedHops: 1")}, hops: 2},
		{name: "both keys", config: snapshot.ConfigMap{Data: files{"client.yml": "a", "client.yaml": "trustedHops: 2"}}, want: misspelled, hops: 2},
		{name: "misspelled key of the other file", config: snapshot.ConfigMap{Data: files{"defaults.yml": "a"}}, want: `data.defaults.yml: unknown key "defaults.yml"`},
		{name: "replaced listeners", config: *clientFile("mergeSlashes: true"), replaced: true,
			want: "data.client.yaml: applies only to the default listeners, but a Listener replaces them or --default-listeners is off"},
		{name: "replaced listeners without settings", config: *clientFile("{}"), replaced: true},
		{name: "Service's port as terminated", config: *clientFile("tlsTerminatedPorts: [443]"), want: "data.client.yaml.tlsTerminatedPorts: a port has no listener"},
		{name: "Service's port", config: *clientFile("ports: {80: {mergeSlashes: true}}"), want: "data.client.yaml.ports.80: " + ingressPorts},
		{name: "Gateway's setting", config: *clientFile("defaultListener: a"),
			want: "data.client.yaml.defaultListener: defaultListener can be set only at the top level of a Gateway's settings"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			defaults, l := defaultsWith("", ""), defaultListener(8080)
			defaults.Spec = &c.config
			testenv.Equal(t, "diagnostics", messagesOf(ConfigureDefaultListeners(defaults, []*ir.ListenerFragment{l}, c.replaced)), c.want)
			testenv.Equal(t, "hops", l.Chain.TrustedHops, c.hops)
			testenv.Equal(t, "the client address is unknown", l.UnknownClientAddress, c.hasUnknownClientAddress)
		})
	}
}

func TestGatewayLacksProxiesOfIngresses(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"proxyProtocol: true": true, "ports: {8443: {trustedHops: 1}}": true, "trustedProxies: [10.0.0.0/8]": true, "trustedHops: 0": false,
	} {
		out := lowerFirst(t, frontEndWith(Options{}), ownGatewayWith(t, "edge", "listeners: ["+httpListener+"]"), defaultsWith(api.KeyClientSettings, text))
		testenv.Equal(t, text, out.Sections[0].LacksDefaultProxies, want)
	}
}
