// Package emissary is the front end for the custom resources of Emissary-ingress. It translates Listeners, Hosts,
// Mappings, TCPMappings and TLSContexts to IR fragments, with the defaults of the Module resource "ambassador". Each
// fragment depends only on its object and on the objects read through the snapshot.View. docs/guides/emissary-migration.md and README.md
// list the differences from Emissary.
//
// The package also reads the gateway-wide settings of every route API, including the ConfigMap chancery-defaults, because they share
// their state with the Module resource. Other front ends get them from FrontEnd, which also looks up TLS Secrets within those
// settings. The other shared parts are in translators/internal: tlssecret, re2check, httptext and clustername.
package emissary

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/tlssecret"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Options are an installation's settings; the names in brackets are Emissary's environment variables.
type Options struct {
	// AmbassadorID picks the objects that are for this installation; "" means "default" [AMBASSADOR_ID].
	AmbassadorID string
	// Namespace is the installation's namespace; "" means "default" [AMBASSADOR_NAMESPACE].
	Namespace string
	// PlatformNamespaces are the namespaces of the platform team, in addition to Namespace.
	PlatformNamespaces []string
	// ClusterDomain is the DNS domain of the cluster's Services; "" means "cluster.local".
	ClusterDomain string
	// TenantVariables are the environment variables that objects of all other namespaces may expand.
	TenantVariables []string
	// Environment, unless it is nil, replaces the environment variables of the process.
	Environment map[string]string
	// SingleNamespace ignores objects of other namespaces [AMBASSADOR_SINGLE_NAMESPACE].
	SingleNamespace bool
	// HasLabelSelector means that the snapshot lacks the objects without certain labels [AMBASSADOR_LABEL_SELECTOR].
	HasLabelSelector bool
	// AssumesCluster means that manifests stand for a cluster, which will supply the EndpointSlices that they lack.
	AssumesCluster bool
	// CertsSingleNamespace reads Secrets only from Namespace and where a RoleBinding allows it [AMBASSADOR_CERTS_SINGLE_NAMESPACE].
	CertsSingleNamespace bool
	// BindAddress is where Listeners bind; "" means "0.0.0.0" [AMBASSADOR_ENVOY_BIND_ADDRESS].
	BindAddress string
	// IPv6Only makes Envoy prefer IPv6 in DNS unless an object selects the IP families.
	IPv6Only bool
	// ReadyPort is the port of Envoy's ready listener; 0 means 8006 [AMBASSADOR_READY_PORT].
	ReadyPort uint32
	// DiagService is the backend of the probe and diagnostics routes; "" means "127.0.0.1:8877".
	DiagService string
	// ControlPorts are the local ports of Envoy's admin interface and of Chancery. If any are set, only platform namespaces may
	// route to them or override the probes.
	ControlPorts []uint32
	// GatewayServiceTemplate names the main Service, if Gateways get their own Services. Listeners and TCPMappings are then rejected
	// on the ports that those route to.
	GatewayServiceTemplate string
	// DefaultListeners serves Ingresses on 8080 and 8443 if no Listener has either port.
	DefaultListeners bool
	// HideDiagnostics keeps the diagnostics page from other machines, unless the Module resource publishes it.
	HideDiagnostics bool
	// Attribution means that the back end writes the access log, to which the Module resource can only add fields.
	Attribution bool
	// LooseLabelSelectors lets one equal label, or the host name alone, attach a Mapping to a Host
	// [DISABLE_STRICT_LABEL_SELECTORS].
	LooseLabelSelectors bool
	// EmissaryIngress gives Ingresses of Chancery's own controller the behavior of Emissary's classes.
	EmissaryIngress bool
	// AdoptIngressClasses are other controllers' Ingress classes to serve too.
	AdoptIngressClasses []string
	// AdoptGatewayClasses are other controllers' GatewayClasses to serve too.
	AdoptGatewayClasses []string
	// DefaultCertificate names the Secret of the default host, as "namespace/name".
	DefaultCertificate string
	// ServeWithoutSNI serves the other hosts on the TLS connections of the default host too.
	ServeWithoutSNI bool
	// IngressSecretNamespaces are the namespaces whose Secrets a Wasm module may name for any Ingress.
	IngressSecretNamespaces []string
	// NodeID and NodeCluster name Envoy to its control plane and in traces; "" means "chancery" and, as in Emissary,
	// "<AmbassadorID>-<Namespace>".
	NodeID, NodeCluster string
	// Now is the clock for certificate validity checks; nil means time.Now.
	Now func() time.Time
}

// FrontEnd implements translators.FrontEnd for Emissary's kinds. It is safe for concurrent use.
type FrontEnd struct {
	options  Options
	settings atomic.Pointer[settings]
	reading  sync.Mutex // makes concurrent translations share one settings value
	pairs    tlssecret.Cache
	self     *snapshot.Object
	// tlsPolicies is nil without the front end of Gateway API.
	tlsPolicies TLSPolicies
}

// New returns the front end of one installation.
func New(o Options) *FrontEnd {
	if o.AmbassadorID == "" {
		o.AmbassadorID = "default"
	}
	if o.Namespace == "" {
		o.Namespace = "default"
	}
	if o.BindAddress == "" {
		o.BindAddress = "0.0.0.0"
	}
	if o.ReadyPort == 0 {
		o.ReadyPort = 8006
	}
	if o.DiagService == "" {
		o.DiagService = "127.0.0.1:8877"
	}
	if o.NodeID == "" {
		o.NodeID = "chancery"
	}
	if o.NodeCluster == "" {
		o.NodeCluster = o.AmbassadorID + "-" + o.Namespace
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	self := &snapshot.Object{
		Ref:        snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: api.KindModule.Kind, Namespace: o.Namespace, Name: moduleName},
		APIVersion: api.APIVersion,
	}
	return &FrontEnd{options: o, self: self}
}

// Concurrent reports that Lower may run for several objects at once.
func (*FrontEnd) Concurrent() bool { return true }

// Name returns "emissary".
func (*FrontEnd) Name() string { return "emissary" }

// Kinds returns all kinds of getambassador.io/v3alpha1 and Edge Stack's FilterPolicy.
func (*FrontEnd) Kinds() []snapshot.GroupKind {
	return []snapshot.GroupKind{
		api.KindAuthService, api.KindConsulResolver, api.KindDevPortal, api.KindHost, api.KindKubernetesEndpointResolver,
		api.KindKubernetesServiceResolver, api.KindListener, api.KindLogService, api.KindMapping, api.KindModule,
		api.KindRateLimitService, api.KindTCPMapping, api.KindTLSContext, api.KindTracingService,
		snapshot.KindFilterPolicy, snapshot.KindGatewayFilterPolicy,
	}
}

// Lower turns one object into fragments, or returns nil for an object of another installation.
func (f *FrontEnd) Lower(o *snapshot.Object, v *snapshot.View) *ir.Fragments {
	if o.Kind == snapshot.KindFilterPolicy.Kind {
		l := &translation{f: f, o: o, v: v, set: f.module(v), out: &ir.Fragments{}}
		l.filterPolicy()
		return l.out
	}
	if !f.Owns(o) {
		return nil
	}
	l := translationPool.Get().(*translation)
	defer translationPool.Put(l)
	l.reset(f, o, v)
	if o.Kind != api.KindConsulResolver.Kind {
		l.o, l.out.Diagnostics = f.expand(o)
	}
	switch spec := l.o.Spec.(type) {
	case *api.MappingSpec:
		l.set = f.module(v)
		l.mapping(spec)
	case *api.HostSpec:
		l.set = f.module(v)
		l.host(spec)
	case *api.ListenerSpec:
		l.set = f.module(v)
		l.listener(spec)
	case *api.TCPMappingSpec:
		l.set = f.module(v)
		l.tcpMapping(spec)
	case *api.TLSContextSpec:
		l.set = f.module(v)
		l.tlsContext(spec)
		l.unusedClientCheck(spec)
	case *api.ModuleSpec:
		l.set = f.module(v)
		l.module()
	case *api.AuthServiceSpec:
		l.set = f.module(v)
		l.authService(spec)
	case *api.RateLimitServiceSpec:
		l.set = f.module(v)
		l.rateLimitService(spec)
	case *api.LogServiceSpec:
		l.set = f.module(v)
		l.logService(spec)
	case *api.TracingServiceSpec:
		l.set = f.module(v)
		l.tracingService(spec)
	case *api.ConsulResolverSpec:
		l.consulResolver(spec)
	default:
		l.otherKind()
	}
	return l.out
}

// Owns reports whether the object is for this installation.
func (f *FrontEnd) Owns(o *snapshot.Object) bool {
	if f.options.SingleNamespace && o.Namespace != f.options.Namespace {
		return false
	}
	id, known := ambassadorID(o.Spec)
	return known && id.Matches(f.options.AmbassadorID)
}

func ambassadorID(spec any) (api.AmbassadorID, bool) {
	switch s := spec.(type) {
	case *api.MappingSpec:
		return s.AmbassadorID, true
	case *api.HostSpec:
		return s.AmbassadorID, true
	case *api.ListenerSpec:
		return s.AmbassadorID, true
	case *api.TCPMappingSpec:
		return s.AmbassadorID, true
	case *api.TLSContextSpec:
		return s.AmbassadorID, true
	case *api.ModuleSpec:
		return s.AmbassadorID, true
	case *api.KubernetesServiceResolverSpec:
		return s.AmbassadorID, true
	case *api.KubernetesEndpointResolverSpec:
		return s.AmbassadorID, true
	case *api.ConsulResolverSpec:
		return s.AmbassadorID, true
	case *api.AuthServiceSpec:
		return s.AmbassadorID, true
	case *api.RateLimitServiceSpec:
		return s.AmbassadorID, true
	case *api.LogServiceSpec:
		return s.AmbassadorID, true
	case *api.TracingServiceSpec:
		return s.AmbassadorID, true
	case *api.DevPortalSpec:
		return s.AmbassadorID, true
	}
	return nil, false
}

// translation holds the state of one object's translation.
type translation struct {
	f   *FrontEnd
	o   *snapshot.Object
	v   *snapshot.View
	set *settings
	out *ir.Fragments
	// failed is set by fail. It means that the whole object is rejected.
	failed bool
	// upstreamService is the service that cluster parsed.
	upstreamService service
	// refs is the origin list; nodes share it.
	refs []ir.Origin
	// derived is set if the Mapping was generated from an object of another kind.
	derived *Derived
	// scratch is a reusable buffer for building keys.
	scratch [512]byte
}

// translationPool recycles translation values, so the resulting fragments must not point into them.
var translationPool = sync.Pool{New: func() any { return new(translation) }}

// reset resets every field except scratch.
func (l *translation) reset(f *FrontEnd, o *snapshot.Object, v *snapshot.View) {
	l.f, l.o, l.v, l.set, l.out = f, o, v, nil, &ir.Fragments{}
	l.failed, l.upstreamService, l.refs, l.derived = false, service{}, nil, nil
}

// report adds a diagnostic. The caller may complete it until the next call.
func (l *translation) report(s snapshot.Severity, c *snapshot.Code, path, message, help string) *snapshot.Diagnostic {
	l.out.Diagnostics = append(l.out.Diagnostics, l.o.About(s, c, path, message, help))
	return &l.out.Diagnostics[len(l.out.Diagnostics)-1]
}

// fail reports an error that rejects the whole object.
func (l *translation) fail(c *snapshot.Code, path, message, help string) {
	l.failed = true
	l.report(snapshot.Error, c, path, message, help)
}

// omit reports an invalid entry in a list of allowed things. The object is served without the entry.
func (l *translation) omit(c *snapshot.Code, path, message, help string) {
	d := l.o.About(snapshot.Error, c, path, message, help)
	d.EntryOnly = true
	l.out.Diagnostics = append(l.out.Diagnostics, d)
}

// warn reports a warning. The object is still served.
func (l *translation) warn(c *snapshot.Code, path, message, help string) {
	l.report(snapshot.Warning, c, path, message, help)
}

// origins returns the origin list of nodes that this object made.
func (l *translation) origins() []ir.Origin {
	if l.refs == nil {
		l.refs = []ir.Origin{l.o.Ref}
	}
	return l.refs
}

// otherKind checks the name of a Kubernetes resolver, and warns about kinds that are not implemented.
func (l *translation) otherKind() {
	switch l.o.Spec.(type) {
	case *api.KubernetesServiceResolverSpec, *api.KubernetesEndpointResolverSpec:
		if kind := builtinResolver(l.o.Name); kind != "" && kind != l.o.Kind {
			l.fail(codeClusterResolver, "metadata.name", "\""+l.o.Name+"\" is the name of a built-in "+kind, "choose another name")
		}
	default:
		l.warn(codeKindNoEffect, "", "accepted, but has no effect yet", "")
	}
}
