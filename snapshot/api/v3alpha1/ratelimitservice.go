package v3alpha1

// RateLimitServiceSpec configures the service that limits the rate of requests with labels.
// ---
// Source of the field facts: Emissary's RateLimitService CRD and "Rate limiting service".
type RateLimitServiceSpec struct {
	// AmbassadorID lists the installations that the object is for; default ["default"].
	AmbassadorID AmbassadorID `json:"ambassador_id,omitzero"`
	// Service is the address of the service, "[scheme://]host[:port]".
	// +kubebuilder:validation:Required
	Service string `json:"service,omitzero"`
	// Timeout is the timeout of the rate limit request, in ms; default 20.
	Timeout *Milliseconds `json:"timeout_ms,omitzero"`
	// Domain is the label domain; default the Module's default_label_domain.
	Domain string `json:"domain,omitzero"`
	// TLS names the TLSContext for TLS to the service.
	TLS string `json:"tls,omitzero"`
	// ProtocolVersion is Envoy's transport version; default v2, and only v3 works.
	// +kubebuilder:validation:Enum={"v2","v3"}
	ProtocolVersion string `json:"protocol_version,omitzero"`
	// StatsName is the cluster's name in statistics.
	StatsName string `json:"stats_name,omitzero"`
	// FailureModeDeny rejects requests while the service is unavailable; default false.
	FailureModeDeny bool `json:"failure_mode_deny,omitzero"`
	// GRPC configures responses to gRPC clients.
	GRPC *RateLimitGRPCConfig `json:"grpc,omitzero"`
	// V2ExplicitTLS records the v2 spelling of tls.
	V2ExplicitTLS *V2ExplicitTLS `json:"v2ExplicitTLS,omitzero"`
}

// RateLimitGRPCConfig configures responses to gRPC clients.
type RateLimitGRPCConfig struct {
	// UseResourceExhaustedCode returns RESOURCE_EXHAUSTED instead of UNAVAILABLE.
	UseResourceExhaustedCode bool `json:"use_resource_exhausted_code,omitzero"`
}
