package settings

import (
	"maps"
	"slices"
)

// publishedNames are the settings that a replica publishes for --cluster. They decide how objects are compiled. None may name a
// file, a program, a URL or an environment variable, because the reader would use it on another machine.
var publishedNames = []string{
	"namespace", "policy-namespaces", "tenancy", "single-namespace", "certs-single-namespace", "label-selector", "field-selector",
	"secrets-role-binding",
	"gateway-service-template", "gateway-shared-ports", "gateway-addresses", "update-status", "default-listeners",
	"adopt-gateway-classes", "adopt-ingress-classes", "emissary-ingress-behavior", "disable-strict-label-selectors", "knative-support", "cluster-domain",
	"default-certificate", "serve-without-sni", "ingress-secret-namespaces", "external-name-backends",
	"ignore-other-installations", "shared-route-configs", "publish-diagnostics", "zone-routing", "ipv6-only",
	"route-metrics", "traffic-attribution", "bind-address", "request-headers-timeout", "tls-handshake-timeout", "health-port",
	"webhook-services", // It decides about a warning.
	"contact",          // It is only printed, so it may be a URL.
}

// IsSet reports whether a flag, an environment variable, the settings file or Inherit has set the named setting.
func (s *Settings) IsSet(name string) bool {
	o, known := s.origins[name]
	return known && o.Source != "default"
}

// Published returns the values that another process passes to Inherit in order to compile objects in the same way.
func (s *Settings) Published() map[string]string {
	values := map[string]string{}
	for _, d := range definitions {
		o, known := s.origins[d.Name]
		// The other process would detect the default of its own machine.
		publishesDefault := d.detect != nil
		if known && slices.Contains(publishedNames, d.Name) && (s.IsSet(d.Name) || publishesDefault) {
			values[d.Name] = o.Value
		}
	}
	if values["health-port"] == "0" { // It asks for a free port, and no route can lead to it.
		delete(values, "health-port")
	}
	return values
}

// Inherit applies published values to the settings that are not set. The receiver must come from Load.
func (s *Settings) Inherit(values map[string]string, source string) error {
	s.origins = maps.Clone(s.origins) // A copy of the settings shares the map.
	for _, d := range definitions {
		value, found := values[d.Name]
		if !found || s.IsSet(d.Name) || !slices.Contains(publishedNames, d.Name) {
			continue
		}
		if err := d.read(s, value); err != nil {
			return &Problem{Setting: d.Name, Source: source, Value: value, Reason: err.Error(), Want: d.Want}
		}
		s.origins[d.Name] = Origin{Name: d.Name, Value: value, Source: source}
	}
	s.applyIPv6Defaults()
	return nil
}
