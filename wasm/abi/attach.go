package abi

// KindTarget is the kind of the one writable item in phase Attach: the routes, clusters and hosts of a route object.
const KindTarget = "ir/Target"

// FeatureStandby in a Configuration means that the host accepts a standby in the backend of a cluster.
const FeatureStandby = "standby"

// FeatureResponseOnly in a Configuration means that the host accepts responseOnly in a custom filter.
const FeatureResponseOnly = "response-only"

// FeatureBuffer means that the host accepts "buffer" in a body limit, and FeatureQueryHash that it accepts "query" in a hash policy.
const (
	FeatureBuffer    = "buffer"
	FeatureQueryHash = "query-hash"
)

// FeaturePolicyBuffer means that the host accepts bodyLimit.buffer in a RoutePolicy, and FeatureStripQuery that it accepts
// "stripQuery" in a redirect.
const (
	FeaturePolicyBuffer = "policy-buffer"
	FeatureStripQuery   = "strip-query"
)

// FeatureClientHeaders means that the host accepts "dropUnderscores" in a route, and the client settings keepForwardingHeaders and
// removeRequestHeaders.
const FeatureClientHeaders = "client-headers"

// Attachment selects the routes that a module receives in phase Attach. Every kind in it must also be in Manifest.Reads.
type Attachment struct {
	// ExtensionRefs are the kinds that an ExtensionRef filter of an HTTPRoute or GRPCRoute rule may name.
	ExtensionRefs []string `json:"extensionRefs,omitempty"`
	// TargetRefs are the kinds whose spec.targetRefs name route objects in the same namespace.
	TargetRefs []string `json:"targetRefs,omitempty"`
	// Annotations are key prefixes. They select the route objects that have such an annotation and whose kind the module reads.
	Annotations []string `json:"annotations,omitempty"`
	// Always lists route kinds whose objects are all selected, so that the module can apply defaults.
	Always []string `json:"always,omitempty"`
	// PeerAnnotations holds the scopes of the Ingress annotations that affect other Ingresses of the namespace, by key:
	//
	//   - "path": the Ingress is a peer of those with the same host, path and pathType.
	//   - "host": it is a peer of those with the same host, unless an older one has the same values for all of these keys.
	//   - "rewrite": like "host", but all values that differ from a path of their Ingress count as the same.
	PeerAnnotations map[string]string `json:"peerAnnotations,omitempty"`
	References      []Reference       `json:"references,omitempty"`
}

// Reference declares a field that names another object. The module receives that object too, and runs again when it changes.
type Reference struct {
	// From is the kind that has the field, and Kind the kind that the field names.
	From string `json:"from"`
	Kind string `json:"kind"`
	// Field is a JSON pointer in which "*" matches one segment. Its value is "name", "namespace/name" or {"name", "namespace"}.
	Field string `json:"field"`
	// Optional leaves a missing object to the module. Otherwise the routes fail closed.
	Optional bool `json:"optional,omitempty"`
}
