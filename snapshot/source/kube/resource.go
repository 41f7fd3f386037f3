package kube

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// Resource is a kind that the source watches.
type Resource struct {
	Group, Kind string
	// Name is the plural resource name that RBAC uses, or "*" for every resource of the group.
	Name string
	// Cluster marks cluster-scoped kinds.
	Cluster bool

	// versions are the readable versions, in order of preference.
	versions []string
	// builtIn kinds belong to Kubernetes itself and have no CRD.
	builtIn bool
	// fields are field selectors, each with its own watch. Without any, one watch covers all objects.
	fields []string
	// unlabelled kinds ignore the label selector, because users do not label them for Chancery.
	unlabelled bool
	// metadataOnly kinds are watched without their content; see secret.go.
	metadataOnly bool
	// knative kinds are watched only with Options.Knative.
	knative bool
	// fallbackFor is the kind that must be unreadable for this one to be watched.
	fallbackFor snapshot.GroupKind
	// extra kinds were requested with Source.Also.
	extra bool
}

// GroupKind returns the resource's group and kind.
func (r *Resource) GroupKind() snapshot.GroupKind {
	return snapshot.GroupKind{Group: r.Group, Kind: r.Kind}
}

// SeveralNamespaces reports whether the kind is read only when Options.Namespace is empty.
func (r *Resource) SeveralNamespaces() bool { return r.GroupKind() == snapshot.KindNamespace }

const (
	groupGateway  = "gateway.networking.k8s.io"
	groupIngress  = "networking.k8s.io"
	groupChancery = "chancery.dev"
	groupKnative  = "networking.internal.knative.dev"
)

// secretTypes select the Secret types that Emissary reads. Helm releases and service account tokens never leave the API server.
var secretTypes = []string{"type=kubernetes.io/tls", "type=Opaque", "type=istio.io/key-and-cert"}

// resources lists the standard kinds, except those of chancery.dev, which come from discovery.
var resources = []*Resource{
	{Kind: "Service", Name: "services", versions: []string{"v1"}, builtIn: true},
	{Kind: "Namespace", Name: "namespaces", versions: []string{"v1"}, Cluster: true, builtIn: true, unlabelled: true},
	{Kind: "Secret", Name: "secrets", versions: []string{"v1"}, builtIn: true, metadataOnly: true, fields: secretTypes},
	// The installation's defaults, and the CA certificates and client settings that Gateway API objects refer to.
	{Kind: "ConfigMap", Name: "configmaps", versions: []string{"v1"}, builtIn: true, metadataOnly: true},
	{Group: snapshot.KindEndpointSlice.Group, Kind: "EndpointSlice", Name: "endpointslices", versions: []string{"v1"}, builtIn: true},
	// Emissary reads Endpoints, and the role of its chart allows that.
	{Kind: "Endpoints", Name: "endpoints", versions: []string{"v1"}, builtIn: true, fallbackFor: snapshot.KindEndpointSlice},
	{Group: groupIngress, Kind: "Ingress", Name: "ingresses", versions: []string{"v1"}, builtIn: true},
	{Group: groupIngress, Kind: "IngressClass", Name: "ingressclasses", versions: []string{"v1"}, Cluster: true, builtIn: true},

	{Group: groupGateway, Kind: "GatewayClass", Name: "gatewayclasses", versions: []string{"v1"}, Cluster: true},
	gatewayAPI("Gateway", "gateways", "v1"),
	gatewayAPI("HTTPRoute", "httproutes", "v1"),
	gatewayAPI("GRPCRoute", "grpcroutes", "v1"),
	gatewayAPI("TLSRoute", "tlsroutes", "v1", "v1alpha3", "v1alpha2"),
	gatewayAPI("TCPRoute", "tcproutes", "v1", "v1alpha2"),
	gatewayAPI("UDPRoute", "udproutes", "v1", "v1alpha2"),
	gatewayAPI("ReferenceGrant", "referencegrants", "v1", "v1beta1"),
	gatewayAPI("BackendTLSPolicy", "backendtlspolicies", "v1", "v1alpha3"),
	gatewayAPI("ListenerSet", "listenersets", "v1"),

	{Group: groupKnative, Kind: "Ingress", Name: "ingresses", versions: []string{"v1alpha1"}, knative: true},

	emissary("AuthService", "authservices"),
	emissary("ConsulResolver", "consulresolvers"),
	emissary("DevPortal", "devportals"),
	emissary("Host", "hosts"),
	emissary("KubernetesEndpointResolver", "kubernetesendpointresolvers"),
	emissary("KubernetesServiceResolver", "kubernetesserviceresolvers"),
	emissary("Listener", "listeners"),
	emissary("LogService", "logservices"),
	emissary("Mapping", "mappings"),
	emissary("Module", "modules"),
	emissary("RateLimitService", "ratelimitservices"),
	emissary("TCPMapping", "tcpmappings"),
	emissary("TLSContext", "tlscontexts"),
	emissary("TracingService", "tracingservices"),

	// The guards of Edge Stack and other gateways are watched so that their routes can be closed.
	{Group: snapshot.EmissaryGroup, Kind: "FilterPolicy", Name: "filterpolicies", versions: []string{"v3alpha1", "v2", "v1beta2", "v1beta1"}},
	{Group: snapshot.EdgeStackGroup, Kind: "FilterPolicy", Name: "filterpolicies", versions: []string{"v1alpha1"}},
	foreignPolicy(api.KindSecurityPolicy, "securitypolicies", "v1alpha1"),
	foreignPolicy(api.KindTrafficPolicy, "trafficpolicies", "v1alpha1"),
	foreignPolicy(api.KindAuthorizationPolicy, "authorizationpolicies", "v1", "v1beta1"),
}

// foreignPolicy describes a guard of another gateway. Its authors do not label it for Chancery.
func foreignPolicy(k snapshot.GroupKind, name string, versions ...string) *Resource {
	return &Resource{Group: k.Group, Kind: k.Kind, Name: name, versions: versions, unlabelled: true}
}

func gatewayAPI(kind, name string, versions ...string) *Resource {
	return &Resource{Group: groupGateway, Kind: kind, Name: name, versions: versions}
}

func emissary(kind, name string) *Resource {
	return &Resource{Group: snapshot.EmissaryGroup, Kind: kind, Name: name, versions: []string{"v3alpha1", "v2", "v1"}}
}

// Resources returns the kinds that an installation needs permission to read, sorted by group and name, with one entry for all of
// chancery.dev. It omits Knative's kinds, those of Also, and those that are read only in place of others. The names of
// CustomResourceDefinitions are watched too.
func Resources() []Resource {
	all := []Resource{{Group: groupChancery, Kind: "*", Name: "*"}, *pods}
	for _, r := range resources {
		if r.fallbackFor == (snapshot.GroupKind{}) && !r.knative {
			all = append(all, *r)
		}
	}
	slices.SortFunc(all, func(a, b Resource) int {
		if c := strings.Compare(a.Group, b.Group); c != 0 {
			return c
		}
		return strings.Compare(a.Name, b.Name)
	})
	return all
}

// customGroups are the groups whose kinds are defined by CRDs.
var customGroups = []string{snapshot.EmissaryGroup, snapshot.EdgeStackGroup, groupGateway, groupChancery, groupKnative,
	api.KindSecurityPolicy.Group, api.KindTrafficPolicy.Group, api.KindAuthorizationPolicy.Group}

// version returns the resource in one of its versions.
func (r *Resource) version(v string) schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: r.Group, Version: v, Resource: r.Name}
}
