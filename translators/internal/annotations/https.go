package annotations

import (
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// httpsRule describes an annotation with which a controller rejects or redirects plain HTTP.
type httpsRule struct {
	// marker is a part of the controller's name.
	marker string
	// requires recognizes the values that have this effect.
	requires func(value string) bool
}

// httpsRules lacks ssl-redirect and force-ssl-redirect, which many controllers have under their own prefixes.
var httpsRules = map[string]httpsRule{
	"ingress.cilium.io/force-https":                    {"cilium", includes("enabled", "true")},
	"konghq.com/protocols":                             {"kong", includesOnly("https", "grpcs")},
	"nginx.org/redirect-to-https":                      {"nginx.org", includes("true")},
	"k8s.apisix.apache.org/http-to-https":              {"apisix", includes("true")},
	"traefik.ingress.kubernetes.io/router.tls":         {"traefik", includes("true")},
	"traefik.ingress.kubernetes.io/router.entrypoints": {"traefik", includesOnly("websecure", "https")},
	"alb.ingress.kubernetes.io/listen-ports":           {"alb", listensOnlyForHTTPS},
}

// ingressHTTPSRules has the annotations that Chancery applies to an Ingress of any class, but only one controller does.
var ingressHTTPSRules = map[string]httpsRule{
	"kubernetes.io/ingress.allow-http":               {"gce", includes("false")},
	"nginx.ingress.kubernetes.io/force-ssl-redirect": {"nginx", includes("true")},
}

// RequiresHTTPS reports whether the named controller rejects or redirects plain HTTP because of an annotation of the object.
func RequiresHTTPS(o *snapshot.Object, key, controllerName string) bool {
	return matchesRule(httpsRules, o, key, controllerName)
}

// ServesOnlyHTTPS reports whether the named controller keeps plain HTTP from the backends of an Ingress, even without its tls.
func ServesOnlyHTTPS(o *snapshot.Object, key, controllerName string) bool {
	return RequiresHTTPS(o, key, controllerName) || matchesRule(ingressHTTPSRules, o, key, controllerName)
}

func matchesRule(rules map[string]httpsRule, o *snapshot.Object, key, controllerName string) bool {
	rule, isKnown := rules[key]
	isRead := controllerName == AnyController || strings.Contains(controllerName, rule.marker)
	return isKnown && isRead && rule.requires(o.Annotations[key]) && !IsIgnored(o, key)
}

// includesOnly returns a test for lists that have at least one of the words, and no other.
func includesOnly(words ...string) func(list string) bool {
	isWord := includes(words...)
	return func(list string) bool {
		for entry := range strings.SplitSeq(list, ",") {
			if !isWord(entry) {
				return false
			}
		}
		return true
	}
}

// listensOnlyForHTTPS reads a list such as [{"HTTP": 80}, {"HTTPS": 443}].
func listensOnlyForHTTPS(ports string) bool {
	return strings.Contains(ports, `"HTTPS"`) && !strings.Contains(ports, `"HTTP"`)
}
