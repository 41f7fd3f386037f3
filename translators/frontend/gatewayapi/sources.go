package gatewayapi

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file records where the settings of listeners and rules are written; see ir.Sources.

// clientSourceFields has the ir.Source.Field of each value that a client setting determines.
var clientSourceFields = map[string]string{
	"alpnProtocols":            "tls.alpn",
	"bufferLimitBytes":         "bufferLimit",
	"ciphers":                  "tls.cipherSuites",
	"clientAddressHeader":      "trustedProxies.header",
	"clientValidation":         "tls.caCertificateRefs tls.subjectAltNames tls.requireClientCertificate tls.acceptUntrusted",
	"escapedSlashes":           "rejectEscapedSlashes redirectEscapedSlashes",
	"forwardClientCertificate": "forwardClientCertDetails setCurrentClientCertDetails",
	"forwardedHeaders":         "forwardedPort",
	"headersWithUnderscores":   "headersWithUnderscoresAction",
	"healthPath":               "healthPath",
	"idleTimeout":              "idleTimeout",
	"keepForwardingHeaders":    "protectForwardingHeaders",
	"maxRequestHeaders":        "maxRequestHeaders",
	"maxRequestHeadersKB":      "maxRequestHeadersKb",
	"maxTLSVersion":            "tls.maxVersion",
	"mergeSlashes":             "mergeSlashes",
	"minTLSVersion":            "tls.minVersion",
	"proxyProtocol":            "proxyProtocol",
	"removeRequestHeaders":     "removeRequestHeaders",
	"resetInvalidStreams":      "resetInvalidStreams",
	"stripTrailingHostDot":     "stripTrailingHostDot",
	"tlsTerminatedPorts":       "tlsTerminated",
	"trustedHops":              "trustedHops",
	"trustedProxies":           "trustedProxies.ranges",
}

// writtenSetting is a valid setting of client.yaml. scope is "", or has the form ".ports.80".
type writtenSetting struct{ scope, name string }

// sources locates the settings in their ConfigMap. It omits those that are off, and so can replace no other object's value.
func (c *clientSettings) sources() *ir.Sources {
	if len(c.writtenAt) == 0 {
		return nil
	}
	fields := c.fields()
	var records []ir.Source
	for _, s := range c.writtenAt {
		if reflect.ValueOf(fields[s.name].into).Elem().IsZero() {
			continue
		}
		path := clientSettingsPath + s.scope + "." + s.name
		for field := range strings.FieldsSeq(clientSourceFields[s.name]) {
			records = append(records, ir.Source{Field: field, Object: c.configMap, At: path + c.partOfValidation(field)})
		}
	}
	return (*ir.Sources)(nil).With(records...)
}

// partOfValidation returns the path of a value below clientValidation, or "".
func (c *clientSettings) partOfValidation(field string) string {
	switch field {
	case "tls.caCertificateRefs", "tls.subjectAltNames":
		return strings.TrimPrefix(field, "tls")
	case "tls.requireClientCertificate", "tls.acceptUntrusted":
		if c.validation.Mode != "" {
			return ".mode"
		}
	}
	return ""
}

// locate records the path of the filter that sets a field.
func (e *filterEffect) locate(field, path string) {
	e.located = append(e.located, ir.Source{Field: field, At: path})
}

func (e *filterEffect) locateHeaders(setting, path string, changes ir.HeaderChanges) {
	for i, field := range changes.Fields(setting) {
		if i < len(changes.Add) {
			e.locate(field, path)
		} else {
			e.locate(field, path+".remove")
		}
	}
}

// ownSources locates the filters of a route, and its match unless that is the rule's first. It is nil for most routes.
func ownSources(r *rule, e *filterEffect, m *rankedMatch) (sources *ir.Sources) {
	sources = sources.With(e.located...)
	for i, path := range e.mirrorPaths {
		field := "requestMirror"
		if i > 0 {
			field = fmt.Sprintf("requestMirror[%d]", i)
		}
		sources = sources.With(ir.Source{Field: field, At: path})
	}
	if m.index > 0 {
		sources = sources.With(ir.Source{Field: "matches", At: fmt.Sprintf("%s.matches[%d]", r.path, m.index)})
	}
	return sources
}
