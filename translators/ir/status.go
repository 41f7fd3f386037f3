package ir

import "github.com/chancery-gateway/chancery/snapshot"

// Status is the Gateway API status that a front end computed for one source object. It reflects only the translation. The
// status writer adds the timestamps and Envoy's ACKs and NACKs. A Status is immutable.
type Status struct {
	Object     snapshot.Ref
	APIVersion string
	// Generation is the metadata.generation that the status describes (observedGeneration).
	Generation int64
	// Adopted marks a Gateway or ListenerSet of an adopted class. Its status is not written.
	Adopted bool `json:",omitempty"`
	// ServesIngresses marks a Gateway that shares the default listeners.
	ServesIngresses bool `json:",omitempty"`
	// Conditions are those of a GatewayClass, Gateway or ListenerSet as a whole.
	Conditions []Condition
	// Addresses are the status.addresses of a Gateway.
	Addresses []StatusAddress
	// Service is the Service that a Gateway needs; nil if Services are not provisioned.
	Service *GatewayService `json:",omitempty"`
	// ListenerSets is the number of ListenerSets that are attached to a Gateway. The compiler counts them.
	ListenerSets int32
	// Gateway is the parent of an attached ListenerSet, and zero for other objects.
	Gateway snapshot.Ref
	// Listeners are those of a Gateway or ListenerSet, in the order of its spec.
	Listeners []ListenerStatus
	// Parents has a route's parentRefs, or a policy's ancestors, that belong to this installation's Gateways, in the order
	// of its spec.
	Parents []ParentStatus
}

// Condition is a status condition. Type and Reason use the names of Gateway API.
type Condition struct {
	Type    string
	True    bool
	Reason  string
	Message string
}

// StatusAddress is an address of a Gateway. Type is "IPAddress", "Hostname" or an implementation-specific name.
type StatusAddress struct{ Type, Value string }

// ListenerStatus is the status of one listener of a Gateway or ListenerSet.
type ListenerStatus struct {
	Name string
	// SupportedKinds are the kinds of routes that may attach.
	SupportedKinds []snapshot.GroupKind
	// AttachedRoutes is the number of attached routes. The front end leaves it 0, and the compiler fills it in.
	AttachedRoutes int32
	Conditions     []Condition
}

// ParentRef is a route's parent or a policy's ancestor, as written in the object. An omitted group, kind or namespace is
// replaced by its default.
type ParentRef struct {
	Group, Kind, Namespace, Name string
	// SectionName and Port are zero if the reference omits them.
	SectionName string
	Port        int32
}

// Ref returns the referenced object.
func (p ParentRef) Ref() snapshot.Ref {
	return snapshot.Ref{Group: p.Group, Kind: p.Kind, Namespace: p.Namespace, Name: p.Name}
}

// ParentStatus is the status of a route for one parent, or of a policy for one ancestor.
type ParentStatus struct {
	Parent ParentRef
	// Controller is the controllerName of the parent's GatewayClass. It identifies the author of the status entry.
	Controller string
	// Adopted marks a parent of an adopted class. Its entry is not written.
	Adopted    bool `json:",omitempty"`
	Conditions []Condition
	// Attached are the names of the parent's listeners that the route is attached to.
	Attached []string
}
