package sdk

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/chancery-gateway/chancery/wasm/abi"
)

// Attach returns a Translator.Translate for phase attach. It calls change once for each route object that the manifest selects.
//
// An Output.Error about an attached or referenced object closes the routes that use it. One about Target.Object, a returned
// error or a panic closes all routes of the Target.
//
//go:noinline
func Attach(reason string, change func(t *Target, out *Output) error) func(*Input, *Output) error {
	// If inlined, these closures would be named after the caller and appear in the location of a panic.
	return func(in *Input, out *Output) error {
		for _, item := range in.Of(abi.KindTarget) {
			err := Edit(out, item, reason, func(t *Target) error {
				t.input, t.namespace = in, item.Namespace
				return change(t, out)
			})
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// Target is the translation of one Mapping, Ingress, HTTPRoute or GRPCRoute, before RoutePolicies, tenancy and guardrails apply.
type Target struct {
	// Kind and Name identify the route object.
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Routes are the selected routes. A module can change them, remove them and add clones.
	Routes []*TargetRoute `json:"routes"`
	// Clusters are the clusters of Routes. Changing one affects no other routes.
	Clusters []*Cluster `json:"clusters"`
	// Hosts are the host names in the rules and the tls list of an Ingress.
	Hosts []*Host `json:"hosts"`
	// PeerNames name the peers, oldest first. See Peers.
	PeerNames []string `json:"peers"`
	// Applied is filled by MarkApplied.
	Applied []AppliedAnnotation `json:"applied"`
	// Defaults needs the feature "defaults" in the manifest.
	Defaults *Defaults `json:"defaults"`
	// BehindProxy names the module's setting according to which clients connect through a proxy. On a listener that trusts no
	// proxy, the routes that admit or reject by address then respond with 503. Unless it names only the PROXY protocol, the default
	// listeners without trustedProxies also keep the forwarding headers of every peer. Setting it needs Chancery 0.8.0.
	BehindProxy string `json:"behindProxy"`
	// RouteLogLevels reports whether the platform has set accessLog.routeLevels, without which Route.LogLevel has no effect.
	RouteLogLevels bool `json:"routeLogLevels"`
	Unknown        `json:"-"`

	input     *Input
	namespace string
}

// Defaults are the values that the module gives the routes although their author did not ask for them. Policies see which fields
// still have these values, and the library's policies do not deny a route for them.
type Defaults struct {
	TimeoutMillis        *int64  `json:"timeoutMillis"`
	IdleTimeoutMillis    *int64  `json:"idleTimeoutMillis"`
	ConnectTimeoutMillis *int64  `json:"connectTimeoutMillis"`
	NumRetries           *uint32 `json:"numRetries"`
	Unknown              `json:"-"`
}

// TargetRoute is a route with its place in the route table. Only Route and Standalone can be changed.
type TargetRoute struct {
	// ID identifies the place. Routes with one ID are tried in the order of Target.Routes, where the original route was,
	// whatever their matches are. The last of them stands for the original in a conflict or a weighted split.
	ID int `json:"id"`
	// Standalone places a route of a Mapping or an Ingress by its own match instead: exact paths first, then longer paths.
	Standalone bool `json:"standalone"`
	// Hostname is an exact name, "*.suffix" or "*". It is empty for a Mapping that selects hosts in another way.
	Hostname string `json:"hostname"`
	// Field is the source, such as "spec.rules[0].http.paths[1]", "spec.defaultBackend" or "spec.rules[2]".
	Field string `json:"field"`
	// Attached are the objects of the route's ExtensionRefs in order, then those with a matching targetRef, oldest first.
	Attached []abi.Origin `json:"attached"`
	Route    `json:"route"`
	Unknown  `json:"-"`
}

// Host is a host name of an Ingress.
type Host struct {
	Name string `json:"name"`
	// TLS reports whether an Ingress of the namespace has a certificate for the host, or asks for the default certificate.
	TLS bool `json:"tls"`
	// ClientCertificate must be set alike for every Ingress of the host; see abi.Attachment.PeerAnnotations.
	ClientCertificate *ClientCertificate `json:"clientCertificate"`
	// Passthrough names a cluster that receives the TLS connections of an exact host. No route or HTTP guard applies to them.
	Passthrough string `json:"passthrough"`
	Unknown     `json:"-"`
}

// ClientCertificate asks the clients of a host for a certificate. Unless it is optional, the Target's routes for the host answer
// 403 on every connection that does not enforce it, including clear text. Redirects are exempt.
type ClientCertificate struct {
	// Secret names a Secret with the key ca.crt in the namespace of the Ingress. "namespace/name" needs the setting
	// ingress-secret-namespaces, as do the Secrets of a Backend and of BasicAuth.
	Secret   string `json:"secret"`
	Optional bool   `json:"optional"`
	// AcceptUntrusted also accepts certificates of other CAs. It implies Optional.
	AcceptUntrusted bool `json:"acceptUntrusted"`
}

// AppliedAnnotation names an annotation of the route object or of a peer.
type AppliedAnnotation struct {
	Object string `json:"object"`
	Key    string `json:"key"`
}

// Backend is the address of a cluster: a Service or a DNS name. With neither, the cluster keeps its address.
// The port defaults to that of the cluster, and then to the Service's first port.
type Backend struct {
	Service string `json:"service"`
	// Namespace defaults to that of the route object.
	Namespace string `json:"namespace"`
	Host      string `json:"host"`
	Port      uint32 `json:"port"`
	PortName  string `json:"portName"`
	// Endpoints balances over the Service's endpoints instead of its cluster IP.
	Endpoints bool `json:"endpoints"`
	// CASecret and CertificateSecret name Secrets in the route object's namespace, and apply if the cluster has TLS. The key
	// ca.crt of the first verifies the backend. The key pair of the second, if it has one, is the client certificate.
	CASecret          string `json:"caSecret"`
	CertificateSecret string `json:"certificateSecret"`
	// Standby requires the host feature "standby". Cluster.SetStandby checks that.
	Standby *Standby `json:"standby,omitzero"`
}

// Standby is a Service that takes a cluster's requests, with the cluster's settings, while the backend has no ready endpoints.
// Both must be in the route object's namespace. The port defaults to the Service's first port.
type Standby struct {
	Service  string `json:"service"`
	Port     uint32 `json:"port"`
	PortName string `json:"portName"`
}

// Object returns the route object. Its Value is nil unless the manifest reads its kind.
func (t *Target) Object() Item {
	item, _ := t.Find(t.Kind, "", t.Name)
	item.Kind, item.Namespace, item.Name = t.Kind, t.namespace, t.Name
	return item
}

// Find returns an attached or referenced object. An empty namespace means that of the route object.
func (t *Target) Find(kind, namespace, name string) (Item, bool) {
	if namespace == "" {
		namespace = t.namespace
	}
	if item, ok := t.input.Find(kind, namespace, name); ok {
		return item, true
	}
	return t.input.Find(kind, "", name) // cluster-scoped
}

// Attached returns the objects of a kind that are attached to the route.
func (t *Target) Attached(r *TargetRoute, kind string) (items []Item) {
	for _, o := range r.Attached {
		if item, ok := t.Find(o.Kind, o.Namespace, o.Name); ok && o.Kind == kind {
			items = append(items, item)
		}
	}
	return items
}

// Peers returns the other Ingresses that abi.Attachment.PeerAnnotations selects, oldest first.
func (t *Target) Peers() (items []Item) {
	for _, name := range t.PeerNames {
		if item, ok := t.Find(t.Kind, "", name); ok {
			items = append(items, item)
		}
	}
	return items
}

// MarkApplied records that the module has applied or reported annotations of Object or of a peer. Chancery handles all other
// annotations as it does without the module: an ingress-nginx guard closes the routes.
func (t *Target) MarkApplied(object Item, keys ...string) {
	for _, key := range keys {
		t.Applied = append(t.Applied, AppliedAnnotation{object.Name, key})
	}
}

// Clone returns a deep copy with the same ID.
func (r *TargetRoute) Clone() *TargetRoute { return clone(r) }

// InsertBefore adds a clone of r that is tried just before r, and returns it. It is safe while ranging over t.Routes.
func (t *Target) InsertBefore(r *TargetRoute) *TargetRoute {
	added := r.Clone()
	t.Routes = slices.Insert(slices.Clip(t.Routes), slices.Index(t.Routes, r), added)
	return added
}

// Cluster returns the cluster with the name, or nil.
func (t *Target) Cluster(name string) *Cluster {
	if i := slices.IndexFunc(t.Clusters, func(c *Cluster) bool { return c.Name == name }); i >= 0 {
		return t.Clusters[i]
	}
	return nil
}

// AddCluster adds a cluster for the backend. It copies the settings of like, which may be nil. Use the returned cluster's Name in
// routes and in filter configuration; Chancery replaces it with a unique name.
func (t *Target) AddCluster(b Backend, like *Cluster) *Cluster {
	c := &Cluster{}
	if like != nil {
		c = clone(like)
	}
	if was := c.Backend; was != nil {
		b.CASecret, b.CertificateSecret = cmp.Or(b.CASecret, was.CASecret), cmp.Or(b.CertificateSecret, was.CertificateSecret)
	}
	c.Name, c.Backend = "added-cluster-"+strconv.Itoa(len(t.Clusters)), &b
	t.Clusters = append(t.Clusters, c)
	return c
}

// UseEndpoints balances over the Service's endpoints, which hashing and session persistence need. It applies to phase attach.
func (c *Cluster) UseEndpoints() {
	if c.Backend == nil {
		c.Backend = &Backend{}
	}
	c.Backend.Endpoints = true
}

// SetStandby gives the cluster a standby in phase attach. On a host without that feature, it does nothing and returns false.
func (c *Cluster) SetStandby(s Standby) bool {
	if HostHas(abi.FeatureStandby) {
		c.UseEndpoints()
		c.Backend.Standby = &s
	}
	return HostHas(abi.FeatureStandby)
}
