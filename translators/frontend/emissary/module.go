package emissary

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	decoder "github.com/chancery-gateway/chancery/snapshot/api"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

//go:generate go test -run TestModuleKeysPage . -update

// moduleName is the name of the Module resource that holds an installation's defaults.
const moduleName = "ambassador"

// settings are the validated keys of the Module resource, with all defaults filled in. They are immutable.
type settings struct {
	// object is the Module resource, or nil if there is none.
	object      *snapshot.Object
	diagnostics []snapshot.Diagnostic
	defaults    configMapDefaults
	sources     globalSources

	http      *ir.HTTPSettings
	bootstrap *ir.Bootstrap
	probes    []probe
	// bufferLimit is per_connection_buffer_limit_bytes of every listener.
	bufferLimit uint32

	resolver             string
	writtenResolver      string // "" if resolver is the default
	ownNamespaceServices bool
	secretNamespacing    bool
	regexMaxSize         uint32
	linkerd              bool
	// timeout is cluster_request_timeout_ms, or nil.
	timeout *int64

	add    struct{ request, response []ir.HeaderValue }
	remove struct{ request, response []string }

	statsName                    string
	clusterIdle, clusterLifetime *int64
	ipv4, ipv6                   bool
	breakers                     []ir.CircuitBreaker
	keepalive                    *ir.Keepalive
	balancer                     *balancer
	outliers                     *ir.OutlierDetection
	headerCase                   []string
	cors                         *ir.CORS
	// proxiesInvalid is set if the trusted proxies have an error, so that a proxy's address may be mistaken for the client's.
	proxiesInvalid bool
	proxies        ir.TrustedProxies
	retry          *ir.RetryPolicy

	// filters are the HTTP filters that the Module resource enables. They run before CORS.
	filters []*ir.Filter
	// labelDomain is default_label_domain; labels are default_labels by domain.
	labelDomain string
	diagService string
	labels      map[string][]ir.RateLimitAction
}

// probe is one of the internal routes to the diagnostics service.
type probe struct {
	name, prefix, rewrite, service string
	// bypassAuth makes the probe bypass the AuthService, so that liveness and readiness do not depend on it.
	bypassAuth bool
}

// defaultTimeout is the default of cluster_request_timeout_ms.
const defaultTimeout = 3000

// module returns the settings of the active Module resource "ambassador" and the ConfigMap chancery-defaults. They are made once for
// each version of the two.
func (f *FrontEnd) module(v *snapshot.View) *settings {
	object, defaults := f.namedModule(v, moduleName), decoder.Defaults(v, f.options.Namespace)
	isCurrent := func(s *settings) bool { return s != nil && s.object == object && s.defaults.object == defaults }
	if s := f.settings.Load(); isCurrent(s) {
		return s
	}
	f.reading.Lock()
	defer f.reading.Unlock()
	if !isCurrent(f.settings.Load()) {
		f.settings.Store(f.newSettings(object, defaults))
	}
	return f.settings.Load()
}

// module translates a Module resource according to its name.
func (l *translation) module() {
	switch active := l.f.namedModule(l.v, l.o.Name); {
	case l.o.Name == authModuleName:
		l.authModule()
	case l.o.Name != moduleName && l.o.Name != tlsModuleName:
		l.warn(codeModuleIgnored, "metadata.name", "a Module resource with this name has no effect", "use the name \""+moduleName+"\"")
	case active != nil && active.Ref != l.o.Ref:
		l.warn(codeModuleIgnored, "", "ignored: Module "+active.Namespace+"/"+active.Name+" takes precedence", "")
	case l.o.Name == tlsModuleName:
		l.checkTLSModule()
	default:
		l.out.Diagnostics = append(l.out.Diagnostics, l.set.diagnostics...)
		l.out.Bootstrap = l.set.bootstrap
		l.ineffectiveDefaultLabels()
	}
}

// newSettings reads a Module resource and the ConfigMap chancery-defaults. Both may be nil.
func (f *FrontEnd) newSettings(object, defaults *snapshot.Object) *settings {
	s := &settings{
		object: object, resolver: "kubernetes-service", secretNamespacing: true, regexMaxSize: ir.DefaultRegexLimit, ipv4: true,
		ipv6:        f.options.IPv6Only,
		diagService: f.options.DiagService,
		http:        &ir.HTTPSettings{UseRemoteAddress: true, ServerName: "envoy"},
		bootstrap:   &ir.Bootstrap{AdminPort: 8001, ReadyPort: f.options.ReadyPort, NodeID: f.options.NodeID, NodeCluster: f.options.NodeCluster},
	}
	if len(f.options.AdoptIngressClasses) > 0 { // other controllers accept these clients
		s.http.AcceptHTTP10, s.http.LenientHTTP1 = true, true
	}
	r := &reader{s: s, path: "spec.config"}
	origin := f.self
	if object != nil {
		origin = object
		r.values = f.expanded(object).Spec.(*api.ModuleSpec).Config
		s.http.Origins = []ir.Origin{object.Ref}
		s.bootstrap.Origins = []ir.Origin{object.Ref}
	}
	r.l = &translation{f: f, o: origin, set: s, out: &ir.Fragments{}}
	if defaults != nil {
		f.readDefaults(s, defaults, r.values)
	}
	r.config()
	s.recordSources(r.values)
	s.diagnostics = r.l.out.Diagnostics
	return s
}

// config reads every key of spec.config. A new key needs a description in modulekeys_test.go, which generates its page of the manual.
func (r *reader) config() {
	r.defaults()
	r.clusters()
	r.routes()
	r.connections()
	r.filters()
	r.labels()
	r.accessLog()
	r.probes()
	r.bootstrap()
	r.failClosed()
	r.ineffectiveKeys()
	r.warnUnreadKeys()
}

// noEffect maps the keys that are accepted but ignored to the reason. An empty reason means that the key is not
// implemented.
var noEffect = map[string]string{
	"debug_mode": "", "envoy_validation_timeout": "",
	"auth_enabled": "as in Emissary 4", "prune_unreachable_routes": "as in Emissary 4",
	"regex_type": "as in Emissary 4", "service_port": "as in Emissary 4; use the Listener's port", "statsd": "as in Emissary 4",
	"tls": "as in Emissary 4; use TLSContext", "use_proxy_proto": "as in Emissary 4; use the Listener's protocol",
	"x_forwarded_proto_redirect": "as in Emissary 4; use the Host's requestPolicy", "xff_num_trusted_hops": "as in Emissary 4; use the Listener's l7Depth",
}

// warnUnreadKeys warns about every top-level key that has not been read.
func (r *reader) warnUnreadKeys() {
	for _, key := range slices.Sorted(maps.Keys(r.values)) {
		if r.seen[key] {
			continue
		}
		path := r.path + "." + key
		why, known := noEffect[key]
		switch {
		case known && why != "":
			r.l.warn(codeModuleNoEffect, path, "accepted, but has no effect, "+why, "")
		case known:
			r.l.warn(codeModuleNoEffect, path, "accepted, but has no effect yet", "")
		default:
			r.l.warn(codeModuleUnknown, path, "unknown key \""+key+"\"", "")
		}
	}
}
