package routetest

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// passGuards returns the response of the first guard that rejects the request, or nil. The order is that of
// docs/reference/route-guards.md. A single request is within every rate limit.
func (c *client) passGuards(chain *ir.FilterChain, o *simulator.Outcome) *response {
	if o.Kind == simulator.Refused {
		return nil
	}
	if reason := c.checkCertificate(chain.TLS); reason != "" {
		return &response{rejectedBy: "clientCertificate", reason: reason, by: cmp.Or(chain.Origins...)}
	}
	if chain.TCP != nil {
		rejection := c.passAddressLists(chain.TCP.Features)
		if rejection != nil {
			rejection.status = 0
		}
		return rejection
	}
	// The connection manager and the traversal filter respond before all guards.
	if o.Kind == simulator.Intercepted && len(o.Filters) == 0 && !isPreflight(o) {
		if o.Matched == nil && o.Status == http.StatusForbidden {
			return &response{status: o.Status, rejectedBy: "pathTraversal", reason: o.Reason}
		}
		return nil
	}
	if c.forgesHTTPS(chain.HTTP) {
		return &response{status: http.StatusForbidden, reason: "only a trusted proxy may send x-forwarded-proto over plain HTTP"}
	}
	var features []*ir.Feature
	if o.Matched != nil {
		features = o.Matched.Features
	}
	if rejection := c.passAddressLists(features); rejection != nil {
		return rejection
	}
	for _, f := range chain.HTTP.Filters {
		if f.Name == ir.FilterCORS && isPreflight(o) {
			return nil
		}
		if rejection := c.passChainFilter(chain, f, o); rejection != nil {
			rejection.by = cmp.Or(f.Origins...)
			return rejection
		}
	}
	if isPreflight(o) {
		return nil
	}
	return c.passFeatures(features, o)
}

// checkCertificate returns the reason why the handshake fails, or "". An identity that lists no names has an admitted one.
func (c *client) checkCertificate(tls *ir.DownstreamTLS) string {
	if tls == nil || !tls.RequireClientCertificate {
		return ""
	}
	withName := ""
	if len(tls.VerifySAN) > 0 {
		withName = " for " + strings.Join(tls.VerifySAN, " or ")
	}
	if c.identity == nil || !c.identity.hasOneOf(tls.VerifySAN) {
		return "the TLS handshake requires a client certificate" + withName
	}
	return ""
}

// hasOneOf reports whether the client's certificate passes a listener's subjectAltNames, which may be empty.
func (i *Identity) hasOneOf(admitted []string) bool {
	if i.SubjectAltNames == nil || len(admitted) == 0 {
		return true
	}
	return slices.ContainsFunc(i.SubjectAltNames, func(own string) bool {
		return slices.ContainsFunc(admitted, func(name string) bool { return certificateCovers(own, name) })
	})
}

// certificateCovers compares as Envoy does: a DNS name ignores case, and a certificate for *.example.com covers anna.example.com.
func certificateCovers(own, name string) bool {
	if strings.Contains(name, ":") {
		return own == name
	}
	_, parent, _ := strings.Cut(name, ".")
	return strings.EqualFold(own, name) || strings.EqualFold(own, "*."+parent)
}

func isPreflight(o *simulator.Outcome) bool {
	return o.Kind == simulator.Intercepted && o.Status == http.StatusOK && o.Matched != nil // The healthPath has no route.
}

func (c *client) forgesHTTPS(chain *ir.HTTPChain) bool {
	proxies, proto := trustedProxies(chain), c.header("x-forwarded-proto")
	claimsTLS := !c.request.TLS && !chain.TLSTerminated && proto != "" && proto != "http"
	return claimsTLS && proxies != nil && !inRanges(proxies, c.peer)
}

// passChainFilter applies one of the gateway-wide filters.
func (c *client) passChainFilter(chain *ir.FilterChain, f *ir.Filter, o *simulator.Outcome) *response {
	// The simulator has found that this filter rejects every request.
	isClosed := o.Kind == simulator.Intercepted && len(o.Filters) > 0 && o.Filters[len(o.Filters)-1].Name == f.Name
	switch config := f.Config.(type) {
	case *ir.AddressRules:
		return c.checkAddress(config)
	case *ir.Buffer:
		return c.checkLength(int64(config.MaxRequestBytes), "bodyLimit")
	case *ir.Lua:
		return &response{unknown: unknownRoute, reason: "a Lua script of the Module resource can change or reject the request"}
	case *ir.ExtAuthz:
		if isClosed {
			return &response{status: o.Status, rejectedBy: "authService", reason: o.Reason}
		}
		if ir.GuardsOf(chain, o.Matched).Auth == nil {
			return nil
		}
		if rejection := c.checkLength(int64(config.Body.Limit()), "authService"); rejection != nil {
			return rejection
		}
		if c.identity == nil {
			return deniedByServer("authService")
		}
	}
	return nil
}

// passFeatures applies the route's own filters, other than its address lists.
func (c *client) passFeatures(features []*ir.Feature, o *simulator.Outcome) *response {
	// A client in skipAuthenticationFrom gets no identity from that guard.
	applied := slices.DeleteFunc(slices.Clone(features), func(f *ir.Feature) bool { return c.isIn(f.SkipFrom) })
	steps := []func(*ir.Feature) *response{
		c.checkBodyLimit,
		c.customFilter(ir.BeforeAuth),
		func(f *ir.Feature) *response { return c.checkSession(f, &o.Matched.Match) },
		c.checkToken,
		c.checkIssuer(applied),
		c.checkClaims,
		c.authorization(features, false),
		c.checkPassword,
		c.checkExternalAuth,
		c.checkOneIdentity(features),
		c.authorization(features, true),
		c.customFilter(ir.AfterAuth),
	}
	for _, step := range steps {
		if rejection := firstResponse(applied, step); rejection != nil {
			return rejection
		}
	}
	if o.Kind == simulator.Intercepted { // Of the filters that the simulator finds closed, only this one is left.
		return &response{status: o.Status, rejectedBy: "globalRateLimit", reason: o.Reason, by: cmp.Or(o.Filters[len(o.Filters)-1].Origins...)}
	}
	return nil
}

// firstResponse returns the response of the first feature that has one, attributed to that feature.
func firstResponse(features []*ir.Feature, check func(*ir.Feature) *response) *response {
	for _, f := range features {
		if r := check(f); r != nil {
			r.by, r.at = cmp.Or(f.Origins...), f.At
			return r
		}
	}
	return nil
}

// passAddressLists prefers a certain rejection, as by ipDeny, to one that depends on unknown lists.
func (c *client) passAddressLists(features []*ir.Feature) *response {
	isUnknown := func(f *ir.Feature) bool { return f.AwaitsLists() && c.unknownLists[cmp.Or(f.Origins...)] }
	known := slices.DeleteFunc(slices.Clone(features), isUnknown)
	if rejection := firstResponse(known, c.checkAddressList); rejection != nil {
		return rejection
	}
	rejection := firstResponse(features, c.checkAddressList)
	if rejection == nil {
		return nil
	}
	reason := fmt.Sprintf("the input lacks the Policy with the named IP lists of %s; pass it with --with PATH, or use --cluster", rejection.by)
	return &response{unknown: unknownResponse, reason: reason, by: rejection.by, at: rejection.at}
}

func (c *client) checkAddressList(f *ir.Feature) *response {
	if f.RestrictedPaths.Covers(c.path) && !c.isIn(f.RestrictedPaths.Allow) {
		const reason = "the path is restricted, and the client is not allowed"
		return &response{status: http.StatusForbidden, rejectedBy: "restrictedPaths", byAddress: true, reason: reason}
	}
	if f.Addresses == nil {
		return nil
	}
	return c.checkAddress(f.Addresses)
}

func (c *client) checkAddress(rules *ir.AddressRules) *response {
	rejection := &response{status: http.StatusForbidden, rejectedBy: "addresses", byAddress: true}
	switch {
	case rules.Admits(c.peer, c.address):
		return nil
	case rules.Closed != "":
		rejection.reason = "the address rules cannot be read"
	case len(rules.Allow) > 0 && !c.isIn(rules.Allow):
		rejection.reason = "the client's address is not in the allow list"
		rejection.ipList = "ipAllow"
	default:
		rejection.reason = "the client's address is in the deny list"
		rejection.ipList = "ipDeny"
	}
	return rejection
}

func (c *client) checkBodyLimit(f *ir.Feature) *response {
	switch {
	case f.BodyLimit != nil:
		return c.checkLength(f.BodyLimit.MaxBytes, "bodyLimit")
	case f.ExternalAuth != nil:
		return c.checkLength(int64(f.ExternalAuth.Body.Limit()), "externalAuth")
	}
	return nil
}

// checkLength assumes a body of the size in the Content-Length header. A limit of 0 admits every size.
func (c *client) checkLength(limit int64, guard string) *response {
	if length, _ := strconv.ParseInt(c.header("content-length"), 10, 64); limit == 0 || length <= limit {
		return nil
	}
	reason := "the body exceeds " + strconv.FormatInt(limit, 10) + " bytes"
	return &response{status: http.StatusRequestEntityTooLarge, rejectedBy: guard, bodyLimit: limit, reason: reason}
}

// customFilter returns the step for the filters of Wasm modules at a position.
func (c *client) customFilter(position ir.FilterPosition) func(*ir.Feature) *response {
	return func(f *ir.Feature) *response {
		if f.Custom == nil || cmp.Or(f.Custom.Position, ir.AfterAuth) != position {
			return nil
		}
		if c.ignoresResponseFilters && f.Custom.ResponseOnly && !f.Custom.Guard {
			return nil
		}
		return &response{unknown: unknownResponse, reason: "the filter " + f.Custom.Name + " of a translator can change or reject the request"}
	}
}
