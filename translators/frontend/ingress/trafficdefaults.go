package ingress

import (
	"bytes"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	decoder "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// defaultTimeoutMillis is how long an Ingress waits for a response to begin.
const defaultTimeoutMillis = 30_000

// leavesDefaultsToNginx reports whether the ingress-nginx Wasm module may handle the Ingress. That module has its own defaults,
// and its service-upstream needs the cluster IP.
func (l *translation) leavesDefaultsToNginx() bool { return l.nginx || l.hasNginxModule }

// likeHTTPRoute reports whether ingressDefaults: HTTPRoute applies.
func (l *translation) likeHTTPRoute() bool {
	_, isSet := l.f.emissary.IngressDefaults(l.v)
	return isSet && !l.leavesDefaultsToNginx()
}

// endpointResolver returns the resolver for a Service that has endpoints, or "" for that of a Mapping.
func (l *translation) endpointResolver(service *snapshot.Object) string {
	resolver, likeHTTPRoute := l.f.emissary.IngressDefaults(l.v)
	if l.leavesDefaultsToNginx() {
		return ""
	}
	if likeHTTPRoute || l.prefersEndpoints(service) {
		return resolver
	}
	return ""
}

// prefersEndpoints reports whether Envoy should bypass the cluster IP of a Service. Only kube-proxy implements sessionAffinity.
// A headless Service has its own way to the endpoints, which also allows an EndpointSlice without ports.
func (l *translation) prefersEndpoints(service *snapshot.Object) bool {
	spec, ok := service.Spec.(*snapshot.Service)
	hasSlices := l.f.options.AssumesCluster || isInCluster(service)
	if !ok || !hasSlices || l.cannotReadEndpoints() {
		return false
	}
	// Kubernetes copies a Service's labels only to the EndpointSlices that it derives from a selector.
	mayHideSlices := l.f.options.HasLabelSelector && !spec.HasSelector
	return !mayHideSlices && !spec.HasSessionAffinity && spec.ClusterIP != "None"
}

// cannotReadEndpoints reports whether the source could list neither kind of endpoints, as with RBAC rules that grant none.
// A tenant's Service still needs them, because a later pass replaces its cluster IP.
func (l *translation) cannotReadEndpoints() bool {
	isUnlisted := func(kind snapshot.GroupKind) bool { return l.v.Refusal(kind, "", "") != nil }
	return isUnlisted(snapshot.KindEndpointSlice) && isUnlisted(snapshot.KindEndpoints)
}

// isInCluster reports whether an API server supplies the EndpointSlices of a Service, which files can lack. With --cluster, a
// manifest gets the UID of the object that it replaces. A dump has its UID in its text.
func isInCluster(service *snapshot.Object) bool {
	isDump := service.Source.Position.File != "" && bytes.Contains(service.Source.Text, []byte(service.UID))
	return service.UID != "" && !isDump
}

// useTrafficDefaults replaces Emissary's defaults for a path with Chancery's.
func (l *translation) useTrafficDefaults(part *ir.Fragments) {
	hasGlobalTimeout := l.f.emissary.RequestTimeout(l.v) != nil
	likeHTTPRoute := l.likeHTTPRoute()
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
			r.Forward.TimeoutMillis = defaultTimeoutMillis
			r.Defaults.TimeoutMillis = defaultTimeoutMillis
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
