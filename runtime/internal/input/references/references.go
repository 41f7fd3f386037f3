// Package references finds the references between source objects, and suggests corrections for misspelled ones.
package references

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// kindResolver represents all three kinds of resolver.
var kindResolver = v3alpha1.KindKubernetesServiceResolver

// Reference is a field that names another object.
type Reference struct {
	Path string
	To   snapshot.Ref
	// Port is the number or name in the field "port", if there is one.
	Port string
}

// referenceField describes a field that holds a name, or an object with a name and an optional group, kind and namespace.
type referenceField struct {
	// path leads from spec to the field, through any lists.
	path string
	kind snapshot.GroupKind
	// dotted marks Emissary's form "name.namespace".
	dotted bool
}

var (
	routeFields = []referenceField{
		{path: "parentRefs", kind: api.KindGateway},
		{path: "rules.backendRefs", kind: snapshot.KindService},
		{path: "rules.filters.externalAuth.backendRef", kind: snapshot.KindService},
		{path: "rules.filters.requestMirror.backendRef", kind: snapshot.KindService},
	}
	upstreamFields = []referenceField{
		{"service", snapshot.KindService, true},
		{"auth_service", snapshot.KindService, true},
		{path: "tls", kind: v3alpha1.KindTLSContext},
		{path: "resolver", kind: kindResolver},
	}
	certificateRefs = referenceField{path: "listeners.tls.certificateRefs", kind: snapshot.KindSecret}

	referenceFields = map[snapshot.GroupKind][]referenceField{
		api.KindHTTPRoute: routeFields, api.KindGRPCRoute: routeFields, api.KindTLSRoute: routeFields,
		api.KindTCPRoute: routeFields, api.KindUDPRoute: routeFields,
		v3alpha1.KindMapping: upstreamFields, v3alpha1.KindTCPMapping: upstreamFields, v3alpha1.KindAuthService: upstreamFields,
		v3alpha1.KindRateLimitService: upstreamFields, v3alpha1.KindLogService: upstreamFields, v3alpha1.KindTracingService: upstreamFields,
		api.KindListenerSet:      {certificateRefs, {path: "parentRef", kind: api.KindGateway}},
		api.KindBackendTLSPolicy: {{path: "targetRefs"}, {path: "validation.caCertificateRefs"}},
		v1alpha1.KindRoutePolicy: routePolicyFields(),
		api.KindGateway: {
			{path: "infrastructure.parametersRef"},
			certificateRefs,
			{path: "gatewayClassName", kind: api.KindGatewayClass},
			{path: "tls.backend.clientCertificateRef", kind: snapshot.KindSecret},
			{path: "tls.frontend.default.validation.caCertificateRefs"},
			{path: "tls.frontend.perPort.tls.validation.caCertificateRefs"},
		},
		ingress.Kind: {
			{path: "ingressClassName", kind: ingress.KindClass},
			{path: "tls.secretName", kind: snapshot.KindSecret},
			{path: "defaultBackend.service", kind: snapshot.KindService},
			{path: "rules.http.paths.backend.service", kind: snapshot.KindService},
		},
		v3alpha1.KindHost: {
			{path: "tlsSecret", kind: snapshot.KindSecret},
			{path: "tlsContext", kind: v3alpha1.KindTLSContext},
			{"tls.ca_secret", snapshot.KindSecret, true},
			{"tls.crl_secret", snapshot.KindSecret, true},
		},
		v3alpha1.KindTLSContext: {
			{"secret", snapshot.KindSecret, true},
			{"ca_secret", snapshot.KindSecret, true},
			{"crl_secret", snapshot.KindSecret, true},
		},
	}
)

func routePolicyFields() []referenceField {
	fields := []referenceField{{path: "targetRefs"}, {path: "backend.standby", kind: snapshot.KindService}}
	for _, f := range v1alpha1.Fields {
		for _, path := range f.Secrets {
			fields = append(fields, referenceField{path: f.Path + "." + path, kind: snapshot.KindSecret})
		}
	}
	return fields
}

// Of returns the references of an object. A dotted Secret name yields both of its readings, under one path.
func Of(o *snapshot.Object) []Reference {
	var out []Reference
	spec := specOf(o)
	for _, f := range referenceFields[o.GroupKind()] {
		visit(spec, "spec", f.path, func(path string, value reflect.Value) {
			to := snapshot.Ref{Group: f.kind.Group, Kind: cmp.Or(stringAt(value, "kind"), f.kind.Kind),
				Namespace: cmp.Or(stringAt(value, "namespace"), o.Namespace), Name: cmp.Or(stringAt(value, ""), stringAt(value, "name"))}
			visit(value, "", "group", func(_ string, group reflect.Value) { to.Group = stringAt(group, "") })
			switch dot := strings.LastIndexByte(to.Name, '.'); {
			case f.dotted && f.kind == snapshot.KindService:
				to.Name, to.Namespace = serviceName(to.Name, to.Namespace)
			case f.dotted && dot > 0:
				out = append(out, Reference{Path: path, To: snapshot.Ref{Kind: to.Kind, Namespace: to.Name[dot+1:], Name: to.Name[:dot]}})
			}
			if to.Name != "" {
				out = append(out, Reference{Path: path, To: to, Port: portOf(value)})
			}
		})
	}
	return out
}

// ListenerCAs returns the references in the client settings of a Gateway, and nil for other objects.
func ListenerCAs(s *snapshot.Snapshot, o *snapshot.Object) (out []Reference) {
	gatewayapi.VisitListenerCAs(o, s, func(path string, ca snapshot.Ref) { out = append(out, Reference{Path: path, To: ca}) })
	return out
}

// WithSettings is like Of, but includes ListenerCAs.
func WithSettings(s *snapshot.Snapshot, o *snapshot.Object) []Reference {
	return append(Of(o), ListenerCAs(s, o)...)
}

// Missing returns the references of an object whose targets are not in the snapshot. For a dotted Secret name, one reading suffices.
func Missing(s *snapshot.Snapshot, o *snapshot.Object) []Reference {
	all, resolved := Of(o), map[string]bool{}
	for _, r := range all {
		resolved[r.Path] = resolved[r.Path] || s.Get(r.To.GroupKind(), r.To.Namespace, r.To.Name) != nil
	}
	return slices.DeleteFunc(all, func(r Reference) bool { return resolved[r.Path] })
}

// portOf reads the port of a Gateway API or Ingress backend.
func portOf(backend reflect.Value) (port string) {
	for _, path := range []string{"port", "port.number"} {
		visit(backend, "", path, func(_ string, v reflect.Value) {
			if v.CanInt() || v.CanFloat() {
				port = strconv.FormatInt(v.Convert(reflect.TypeFor[int64]()).Int(), 10)
			}
		})
	}
	return cmp.Or(stringAt(backend, "port.name"), port)
}

// serviceName returns the Service that an Emissary service address names. The name is empty for other DNS names.
func serviceName(address, defaultNamespace string) (name, namespace string) {
	if _, rest, found := strings.Cut(address, "://"); found {
		address = rest
	}
	// The domain does not matter, because the endpoint resolver ignores it.
	if to := destination.Parse(hostname.WithoutPort(address), ""); to.Pod == "" {
		return to.Service, cmp.Or(to.Namespace, defaultNamespace)
	}
	return "", ""
}

// Names returns the strings at a dotted path below an object's spec, through any lists.
func Names(o *snapshot.Object, path string) (names []string) {
	visit(specOf(o), "", path, func(_ string, name reflect.Value) { names = append(names, stringAt(name, "")) })
	return names
}
