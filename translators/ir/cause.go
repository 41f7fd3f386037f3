package ir

// Reason names why the gateway rejects the requests of a route. Access logs and spans contain these values.
type Reason string

// The reasons. docs/reference/monitoring.md describes them.
const (
	ReasonInvalidRoute  Reason = "invalid_route"
	ReasonInvalidPolicy Reason = "invalid_policy"
	ReasonInvalidHost   Reason = "invalid_host"
	ReasonNoBackend     Reason = "no_backend"
	ReasonNotGranted    Reason = "not_granted"
	ReasonDenied        Reason = "denied"
	ReasonModuleFailed  Reason = "wasm_module_failed"
	ReasonFailClosed    Reason = "fail_closed"
	ReasonAmbiguous     Reason = "ambiguous_request"
	ReasonClearText     Reason = "clear_text_rejected"
	ReasonMisdirected   Reason = "misdirected_request"
	ReasonNoHost        Reason = "no_matching_host"
	ReasonClientCA      Reason = "client_certificate_required"
)

// Because sets the reason of a route that Closed has just returned.
func (r *Route) Because(reason Reason) *Route {
	r.Direct.Reason = reason
	return r
}

// Causes returns the objects because of which the route exists. A response that the gateway adds for other routes has no origins,
// so it has those of these routes.
func (r *Route) Causes() []Origin {
	switch {
	case len(r.Origins) > 0 || r.Direct == nil:
		return r.Origins
	case r.Direct.Replaces != nil:
		return r.Direct.Replaces.Origins
	}
	return r.Direct.Protects
}
