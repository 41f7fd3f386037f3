package plan

import (
	"fmt"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// This file finds the settings of a listener in the client settings of its Gateway.

// clientFields maps the settings of a listener to their keys in client.yaml.
var clientFields = map[string]string{
	"tls.caCertificateRefs":        "clientValidation.caCertificateRefs",
	"tls.subjectAltNames":          "clientValidation.subjectAltNames",
	"tls.requireClientCertificate": "clientValidation.mode clientValidation",
	"tls.acceptUntrusted":          "clientValidation.mode",
	"tls.minVersion":               "minTLSVersion",
	"tls.maxVersion":               "maxTLSVersion",
	"tls.cipherSuites":             "ciphers",
	"tls.alpn":                     "alpnProtocols",
	"proxyProtocol":                "proxyProtocol",
	"trustedProxies.ranges":        "trustedProxies",
	"trustedProxies.header":        "clientAddressHeader",
	"trustedHops":                  "trustedHops",
	"stripTrailingHostDot":         "stripTrailingHostDot",
	"mergeSlashes":                 "mergeSlashes",
	"rejectEscapedSlashes":         "escapedSlashes",
	"redirectEscapedSlashes":       "escapedSlashes",
	"headersWithUnderscoresAction": "headersWithUnderscores",
	"resetInvalidStreams":          "resetInvalidStreams",
	"idleTimeout":                  "idleTimeout",
	"bufferLimit":                  "bufferLimitBytes",
	"maxRequestHeaders":            "maxRequestHeaders",
	"maxRequestHeadersKb":          "maxRequestHeadersKB",
	"healthPath":                   "healthPath",
}

// clientSource returns the field of a Gateway's client settings that sets a setting of a listener.
func (d *Describer) clientSource(o origin) (source Source, exists bool) {
	keys := clientFields[o.field]
	if keys == "" || o.listener == nil {
		return Source{}, false
	}
	gateway := d.object(ownerOf(o.listener, o.chain))
	if gateway == nil {
		return Source{}, false
	}
	spec, isGateway := gateway.Spec.(*gw.GatewaySpec)
	if !isGateway || spec.Infrastructure == nil || spec.Infrastructure.ParametersRef == nil {
		return Source{}, false
	}
	ref := snapshot.Ref{Kind: "ConfigMap", Namespace: gateway.Namespace, Name: spec.Infrastructure.ParametersRef.Name}
	values := d.settingsFile(ref, api.KeyClientSettings)
	scopes := []string{fmt.Sprintf("ports.%d.", o.listener.Port), ""}
	if name := httpsListenerOf(spec, o); name != "" {
		scopes = slices.Insert(scopes, 0, "listeners."+name+".")
	}
	for _, scope := range scopes {
		if path, exists := findAny(values, scope, keys); exists {
			return Source{Object: ref, Field: "data." + api.KeyClientSettings + "." + path}, true
		}
	}
	return Source{}, false
}

// httpsListenerOf returns the name of the Gateway's most specific HTTPS listener for a setting's filter chain, or "".
func httpsListenerOf(spec *gw.GatewaySpec, o origin) (name string) {
	var best string
	for _, l := range spec.Listeners {
		if l.Protocol != gw.HTTPSProtocolType || uint32(l.Port) != o.listener.Port {
			continue
		}
		host := "*"
		if l.Hostname != nil {
			host = string(*l.Hostname)
		}
		covers := func(serverName string) bool { return hostname.Covers(host, serverName) }
		servesChain := host == "*" || slices.ContainsFunc(o.chain.Match.ServerNames, covers)
		isMoreSpecific := name == "" || hostname.Covers(best, host)
		if servesChain && isMoreSpecific {
			name = string(l.Name)
			best = host
		}
	}
	return name
}

// settingsFile returns the decoded YAML in a key of a ConfigMap, or nil.
func (d *Describer) settingsFile(ref snapshot.Ref, key string) (values map[string]any) {
	o := d.object(ref)
	if o == nil {
		return nil
	}
	configMap, isConfigMap := o.Spec.(*snapshot.ConfigMap)
	if !isConfigMap || manifest.DecodeSettings(configMap.Data[key], &values) != nil {
		return nil
	}
	if ports, hasNumberKeys := values["ports"].(map[any]any); hasNumberKeys { // find needs the text keys of JSON.
		byText := map[string]any{}
		for port, settings := range ports {
			byText[fmt.Sprint(port)] = settings
		}
		values["ports"] = byText
	}
	return values
}
