package ingress

import (
	"slices"

	decoder "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// httpRouteDefaults reports whether ingressDefaults: HTTPRoute applies, and returns its resolver. The ingress-nginx Wasm module
// has its own defaults, and its service-upstream needs the cluster IP.
func (l *translation) httpRouteDefaults() (resolver string, apply bool) {
	if l.nginx || l.hasNginxModule {
		return "", false
	}
	return l.f.emissary.IngressDefaults(l.v)
}

// useTrafficDefaults replaces Emissary's defaults for a path with Chancery's.
func (l *translation) useTrafficDefaults(part *ir.Fragments) {
	hasGlobalTimeout := l.f.emissary.RequestTimeout(l.v) != nil
	_, likeHTTPRoute := l.httpRouteDefaults()
	byClusterIP := slices.ContainsFunc(part.Clusters, l.usesClusterIP)
	for _, fragment := range part.Routes {
		r := fragment.Route
		r.Defaults = ir.TrafficDefaults{Backends: true, Retry: true, ByClusterIP: byClusterIP}
		if likeHTTPRoute && !byClusterIP {
			r.Sources = r.Sources.With(l.ingressDefaultsSource("backend.routing"))
		}
		switch {
		case r.Forward == nil, hasGlobalTimeout:
		case likeHTTPRoute: // Unlike a written timeout of 0, this keeps the idle timeout.
			r.Forward.TimeoutMillis, r.Defaults.NoTimeout = 0, true
			r.Sources = r.Sources.With(l.ingressDefaultsSource("timeouts.request"))
		default:
			r.Defaults.TimeoutMillis = int32(r.Forward.TimeoutMillis)
		}
	}
	for _, c := range part.Clusters {
		c.TrafficDefaults = true
	}
}

// ingressDefaultsSource attributes a setting to ingressDefaults: HTTPRoute.
func (l *translation) ingressDefaultsSource(field string) ir.Source {
	defaults := decoder.Defaults(l.v, l.f.options.Namespace)
	return ir.Source{Field: field, Object: defaults.Ref, At: "data." + decoder.KeyDefaults + ".ingressDefaults"}
}

// usesClusterIP is also true if Envoy finds the cluster IP through DNS.
func (l *translation) usesClusterIP(c *ir.Cluster) bool {
	return c.Discovery != ir.DiscoveryEDS && serviceport.ExternalName(l.v.Service(c.Namespace, c.Service)) == ""
}
