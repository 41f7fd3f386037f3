package ir

// AmbiguousRouteName names the routes that reject other spellings of a guarded or closed route's path and host. Use it only to read
// Envoy's configuration, which has no roles. Route.RejectsSpellings recognizes them in the IR.
const AmbiguousRouteName = "chancery/ambiguous-request"

// Guards are the checks that a request passes before a route forwards it. A nil field means that there is no such check.
type Guards struct {
	// TLS holds the client certificate and protocol version requirements; it is nil on a clear-text chain.
	TLS *DownstreamTLS
	// Auth is the external authorization service, and AuthContext the route's context for it.
	Auth        *ExtAuthz
	AuthContext map[string]string
	Addresses   *AddressRules
	// RateLimit is the rate limit service, and Descriptors are the route's descriptors for it.
	RateLimit   *RateLimit
	Descriptors []RateLimitDescriptor
	// Features are the route's features that have a guard class. A request must pass all of them.
	Features []*Feature
}

// GuardsOf returns the guards of a route on a filter chain. The route is nil for a TCP chain.
func GuardsOf(chain *FilterChain, route *Route) Guards {
	g := Guards{TLS: chain.TLS}
	if chain.TCP != nil {
		g.Features = chain.TCP.Features
	}
	if chain.HTTP == nil || route == nil {
		return g
	}
	for _, f := range chain.HTTP.Filters {
		switch config := f.Config.(type) {
		case *AddressRules:
			g.Addresses = config
		case *ExtAuthz:
			own, _ := route.Filters[f.Name].(*ExtAuthzRoute)
			disabled := own != nil && own.Disabled
			if route.Own || disabled {
				continue
			}
			g.Auth = config
			if own != nil {
				g.AuthContext = own.Context
			}
		case *RateLimit:
			if own, _ := route.Filters[f.Name].(*RateLimitRoute); own != nil && len(own.Descriptors) > 0 {
				g.RateLimit, g.Descriptors = config, own.Descriptors
			}
		}
	}
	for _, f := range route.Features {
		if f.Traits().Guard != "" {
			g.Features = append(g.Features, f)
		}
	}
	return g
}

// Closed reports whether a guard rejects every request.
func (g Guards) Closed() bool {
	authClosed := g.Auth != nil && g.Auth.Closed != ""
	addressesClosed := g.Addresses != nil && g.Addresses.Closed != ""
	return authClosed || addressesClosed
}

// GuardsByAddress reports whether the feature, which may be nil, admits or rejects clients by their address. A rate limit does not.
func (f *Feature) GuardsByAddress() bool {
	t := f.Traits()
	if !t.Protects() {
		return false
	}
	return t.Guard == GuardAddress || len(t.Addresses) > 0 || len(f.SkipFrom) > 0
}

// TrustsProxy reports whether a chain of the listener takes the client's address from a proxy.
func (l *Listener) TrustsProxy(c *HTTPChain) bool {
	// Envoy keeps X-Forwarded-Proto exactly if it trusts a proxy's headers.
	return l.ProxyProtocol || !c.OverwritesForwardedProto()
}
