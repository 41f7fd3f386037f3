package ir

import (
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Feature is one filter of a single route. Exactly one configuration field is set. A route may have several features of one kind,
// and a request must pass all of them. Routes may share a Feature.
type Feature struct {
	Addresses          *AddressRules       `json:"addresses,omitempty"`
	LocalRateLimit     *LocalRateLimit     `json:"localRateLimit,omitempty"`
	BodyLimit          *BodyLimit          `json:"bodyLimit,omitempty"`
	GRPCWeb            *GRPCWeb            `json:"grpcWeb,omitempty"`
	OIDC               *OIDC               `json:"oidc,omitempty"`
	JWT                *JWT                `json:"jwt,omitempty"`
	APIKey             *APIKey             `json:"apiKey,omitempty"`
	BasicAuth          *BasicAuth          `json:"basicAuth,omitempty"`
	ExternalAuth       *ExternalAuth       `json:"externalAuth,omitempty"`
	Authorization      *Authorization      `json:"authorization,omitempty"`
	SessionPersistence *SessionPersistence `json:"sessionPersistence,omitempty"`
	ReservedHeaders    *ReservedHeaders    `json:"reservedHeaders,omitempty"`
	Custom             *CustomFilter       `json:"custom,omitempty"`
	RestrictedPaths    *RestrictedPaths    `json:"restrictedPaths,omitempty"`

	// Origins are the objects that configure the feature, such as a RoutePolicy. Diagnostics about the feature go to them.
	Origins []Origin `json:"origins,omitempty"`
	// At is the field of the origin that configures the feature, such as "spec.jwt".
	At string `json:"at,omitempty"`
	// SkipFrom lists the clients that skip this guard, which must be authentication or a rate limit. Their identity headers are still removed.
	SkipFrom []AddressRange `json:"skipFrom,omitempty"`
	// AwaitedLists has the sorted names of the missing lists, separated by commas, if AwaitsLists is true.
	AwaitedLists string `json:"-"`
	// OptionalFor names the translator that has added this custom filter, if the route is served without a filter that Envoy rejects.
	OptionalFor string `json:"-"`
	// AddedBy names the translator that has added or last edited this custom filter in the phase attach.
	AddedBy string `json:"-"`
	// KeepsConnections marks a Gateway's ipDeny on a TCP chain. Its ranges are not part of the chain, so an edit drains nothing.
	KeepsConnections bool `json:"-"`
}

// FeatureConfig is implemented by each configuration field of Feature.
type FeatureConfig interface {
	// String describes the feature in one line, without secret values.
	String() string
	traits() Traits
}

// GuardClass is the way in which a feature restricts requests.
type GuardClass string

// The guard classes. A feature that is not a guard has the empty class.
const (
	GuardAuthentication GuardClass = "authentication"
	GuardAuthorization  GuardClass = "authorization"
	GuardAddress        GuardClass = "address"
	GuardRateLimit      GuardClass = "rateLimit"
	GuardCustom         GuardClass = "custom"
	// GuardPaths covers only some paths of a route, so it cannot take the place of another guard.
	GuardPaths GuardClass = "paths"
)

// Traits let a stage handle a feature without knowing its type. The pointers refer to fields of the feature.
type Traits struct {
	// Guard also determines whether the feature protects content; see Protects.
	Guard GuardClass
	// Paths are the prefixes that a guard of the class GuardPaths covers.
	Paths []string
	// Addresses are the lists with which the guard compares the client's address. None of them is empty.
	Addresses []AddressList
	// FailOpen means that requests pass while a service of the guard is unavailable.
	FailOpen bool
	// Anonymous means that requests without credentials pass.
	Anonymous bool
	Services  []*Service
	Secrets   []*SecretRef
	// IdentityHeaders are request headers that only the feature may set. The client's values are removed first.
	IdentityHeaders []string
}

// AddressList is one of a guard's lists of clients.
type AddressList struct {
	// Effect precedes the ranges in the route list, as in "allow 192.0.2.0/24".
	Effect string
	Ranges []AddressRange
}

func (t Traits) withAddresses(effect string, ranges []AddressRange) Traits {
	if len(ranges) > 0 {
		t.Addresses = append(t.Addresses, AddressList{effect, ranges})
	}
	return t
}

// Config returns the JSON name and the value of the configuration field that is set. It returns nil unless exactly one is set.
func (f *Feature) Config() (kind string, config FeatureConfig) {
	if f == nil {
		return "", nil
	}
	v := reflect.ValueOf(f).Elem()
	for i, name := range featureKinds {
		if field := v.Field(i); !field.IsNil() {
			if config != nil {
				return "", nil
			}
			kind, config = name, field.Interface().(FeatureConfig)
		}
	}
	return kind, config
}

// featureKinds are the JSON names of the configuration fields, which come first in Feature.
var featureKinds = func() (names []string) {
	for field := range reflect.TypeFor[Feature]().Fields() {
		if field.Type.Implements(reflect.TypeFor[FeatureConfig]()) {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			names = append(names, name)
		}
	}
	return names
}()

// Traits returns the traits of the feature's configuration.
func (f *Feature) Traits() Traits {
	if _, c := f.Config(); c != nil {
		return c.traits()
	}
	return Traits{}
}

// String describes the feature in one line, without secret values.
func (f *Feature) String() string {
	if _, c := f.Config(); c != nil {
		return snapshot.RedactURLs(c.String()) + describeRanges(", except for clients in", f.SkipFrom)
	}
	return "invalid feature"
}

// Protects reports whether the feature keeps clients from the content of a route, or of some of its paths. Every guard but a rate
// limit does.
func (t Traits) Protects() bool { return t.Guard != "" && t.Guard != GuardRateLimit }

// ControlsAccess reports whether the feature is a guard of the whole route, other than a rate limit. f may be nil.
func (f *Feature) ControlsAccess() bool {
	t := f.Traits()
	return t.Protects() && t.Guard != GuardPaths
}

// WithFeatures returns a copy of the route with further features.
func (r *Route) WithFeatures(features ...*Feature) *Route {
	out := *r
	out.Features = slices.Concat(r.Features, features)
	return &out
}

// Clusters returns the names of the clusters that receive the route's requests, copies of them, or calls from its features.
func (r *Route) Clusters() (names []string) {
	if r.Forward != nil {
		for _, c := range r.Forward.Clusters {
			names = append(names, c.Cluster)
		}
		for _, m := range r.Forward.Mirrors {
			names = append(names, m.Cluster)
		}
	}
	for _, f := range r.Features {
		for _, s := range f.Traits().Services {
			names = append(names, s.Cluster)
		}
	}
	return names
}

// Service is a server that a feature calls.
type Service struct {
	// URL is an absolute http or https URL.
	URL string `json:"url,omitempty"`
	// Cluster names a Cluster of the Program. If it is empty, feature.Resolve creates a cluster for URL.
	Cluster string `json:"cluster,omitempty"`
	// GRPC selects gRPC instead of plain HTTP, for features that support both.
	GRPC bool `json:"grpc,omitempty"`
	// TimeoutMillis limits one call; 0 means 5 seconds.
	TimeoutMillis int64 `json:"timeoutMillis,omitempty"`
}

// SecretRef names credentials in a Kubernetes Secret. The values are in the Program's Secret with the name that ID returns.
type SecretRef struct {
	// Namespace is set by feature.Resolve.
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	// Key selects one entry of the Secret; "" selects all entries.
	Key string `json:"key,omitempty"`
}

// ID returns the name of the Program's Secret.
func (s SecretRef) ID() string { return s.Namespace + "/" + s.Name + "/data:" + s.Key }
