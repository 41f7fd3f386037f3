package ir

// UnitKind identifies the type of a Unit.
type UnitKind string

// The kinds of units. Each comment names the Envoy message that Unit.Value encodes.
const (
	// UnitRoute is a Route of a virtual host.
	UnitRoute UnitKind = "route"
	// UnitHost is a VirtualHost without its routes; Frame is its route configuration's name.
	UnitHost UnitKind = "virtual host"
	// UnitRouteConfig is a RouteConfiguration without its virtual hosts. It exists only if a field other than the name is
	// set.
	UnitRouteConfig UnitKind = "route configuration"
	// UnitCluster is a Cluster, UnitSecret a Secret.
	UnitCluster UnitKind = "cluster"
	UnitSecret  UnitKind = "secret"
	// UnitEndpoints is a ClusterLoadAssignment that the back end did not make itself.
	UnitEndpoints UnitKind = "endpoints"
	// UnitListener is a Listener without filter chains.
	UnitListener UnitKind = "listener"
	// UnitChain is a FilterChain; Frame is its listener's UnitListener.
	UnitChain UnitKind = "filter chain"
	// UnitExtension is a TypedExtensionConfig that Envoy requests by name (ECDS).
	UnitExtension UnitKind = "extension"
)

// Unit is a part of the configuration that Envoy can validate on its own. A Unit is immutable.
type Unit struct {
	Kind UnitKind
	Name string
	// Value is the unit's deterministic protobuf encoding. Frame encodes the enclosing resource, for kinds that need it.
	Value, Frame []byte
	// Origins are the source objects of the unit.
	Origins []Origin
	// ID identifies the content to the producer of the unit. It is opaque to other code.
	ID uint64
	// Confidential means that Value holds credentials, which Envoy's error message could quote.
	Confidential bool
}
