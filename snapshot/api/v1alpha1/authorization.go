package v1alpha1

// Authorization admits or rejects requests by the identity that the route's other guards have established.
type Authorization struct {
	// Allow requires a request to match one of its rules. Without the field, every request that Deny does not reject passes.
	Allow []AuthorizationRule `json:"allow,omitempty"`
	// Deny is checked first.
	Deny []AuthorizationRule `json:"deny,omitempty"`
}

// AuthorizationRule matches a request that meets all of its conditions.
type AuthorizationRule struct {
	Claims    []IdentityCondition `json:"claims,omitempty"`
	Headers   []IdentityCondition `json:"headers,omitempty"`
	Addresses []string            `json:"addresses,omitempty"`
}

// IdentityCondition matches a claim or an identity header that equals one of Values, or ends with one of Suffixes.
type IdentityCondition struct {
	Name     string   `json:"name"`
	Values   []string `json:"values,omitempty"`
	Suffixes []string `json:"suffixes,omitempty"`
}
