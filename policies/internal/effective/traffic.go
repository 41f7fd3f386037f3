package effective

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func corsOf(c *ir.CORS) *CORS {
	if c == nil {
		return nil
	}
	out := &CORS{
		Origins: c.Origins, OriginRegexes: c.OriginRegex, Credentials: equals(c.Credentials, true),
		Methods: commaList(c.Methods), Headers: commaList(strings.ToLower(c.Headers)), ExposeHeaders: commaList(strings.ToLower(c.ExposeHeaders)),
	}
	out.AnyOrigin = slices.Contains(c.Origins, "*") || slices.ContainsFunc(c.OriginRegex, allowsEveryHost)
	if seconds, err := strconv.ParseInt(c.MaxAge, 10, 64); err == nil {
		out.MaxAge = &seconds
	}
	return out
}

// setBodySettings sets the compression, the buffering and the lowest body limit, from the route and from the filters of its chain.
func (r *Route) setBodySettings(chain *ir.HTTPChain, route *ir.Route) {
	limit := func(bytes int64) { r.BodyLimit = min(cmp.Or(r.BodyLimit, bytes), bytes) }
	r.BodyBuffered = route.BufferedBytes() > 0
	for _, f := range chain.Filters {
		switch c := f.Config.(type) {
		case *ir.Buffer:
			limit(int64(c.MaxRequestBytes))
			r.BodyBuffered = true
		case *ir.Compressor:
			r.Compression = []string{"gzip"}
		}
	}
	if c, ok := route.Filters[ir.FilterCompressor].(*ir.CompressorRoute); ok {
		r.Compression = c.Encodings
	}
	for _, f := range route.Features {
		if f.BodyLimit != nil {
			limit(f.BodyLimit.MaxBytes)
		}
	}
}

var originPort = regexp.MustCompile(`:\d+$`)

// allowsEveryHost reports whether a regular expression for origins accepts any host, with at least one scheme and port.
func allowsEveryHost(pattern string) bool {
	re, err := regexp.Compile("^(?:" + pattern + ")$")
	if err != nil {
		return false // the back end reports an invalid pattern
	}
	// Two unrelated hosts in reserved domains stand for all hosts.
	port := originPort.FindString(pattern)
	accepts := func(scheme string) bool {
		return re.MatchString(scheme+"://any-host.invalid"+port) && re.MatchString(scheme+"://other.example"+port)
	}
	// Envoy allows every origin if a matcher accepts the literal "*".
	return re.MatchString("*") || accepts("https") || accepts("http")
}

func commaList(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return c == ',' || c == ' ' })
}

// addUpstream adds the circuit breaker and load balancer of a cluster that receives the route's requests. c may be nil.
func (r *Route) addUpstream(c *ir.Cluster, priority string) {
	if c == nil {
		return
	}
	if r.LoadBalancer == nil {
		r.LoadBalancer, r.CircuitBreaker = &LoadBalancer{Policy: cmp.Or(c.LoadBalancer, "round_robin")}, &CircuitBreaker{Configured: true}
	}
	var own ir.CircuitBreaker
	i := slices.IndexFunc(c.CircuitBreakers, func(b ir.CircuitBreaker) bool { return cmp.Or(b.Priority, "default") == cmp.Or(priority, "default") })
	if i >= 0 {
		own = c.CircuitBreakers[i]
	}
	raise := func(limit, value *uint32, envoyDefault uint32) { *limit = max(*limit, *cmp.Or(value, &envoyDefault)) }
	b := r.CircuitBreaker
	b.Configured = b.Configured && i >= 0
	raise(&b.MaxConnections, own.MaxConnections, 1024)
	raise(&b.MaxPendingRequests, own.MaxPendingRequests, 1024)
	raise(&b.MaxRequests, own.MaxRequests, 1024)
	raise(&b.MaxRetries, own.MaxRetries, 3)
}

// setAffinity adds the parts of a request that select its endpoint. b may be nil.
func (b *LoadBalancer) setAffinity(route *ir.Route) {
	if b == nil {
		return
	}
	for _, f := range route.Features {
		if s := f.SessionPersistence; s != nil && s.Header != "" {
			b.SessionPersistence = &AffinityKey{"header", strings.ToLower(s.Header)}
		} else if s != nil {
			b.SessionPersistence = &AffinityKey{"cookie", s.Cookie}
		}
	}
	if b.Policy != "ring_hash" && b.Policy != "maglev" {
		return
	}
	for _, h := range route.Forward.Hash {
		switch {
		case h.Cookie != nil:
			b.Hash = append(b.Hash, AffinityKey{"cookie", h.Cookie.Name})
		case h.Query != "":
			b.Hash = append(b.Hash, AffinityKey{"query", h.Query})
		case h.SourceIP:
			b.Hash = append(b.Hash, AffinityKey{Type: "client_address"})
		default:
			b.Hash = append(b.Hash, AffinityKey{"header", strings.ToLower(h.Header)})
		}
	}
}
