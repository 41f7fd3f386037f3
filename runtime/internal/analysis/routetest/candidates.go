package routetest

import (
	"cmp"
	"iter"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// This file lists the requests that could have written a line of an access log.

// guess is such a request.
type guess struct {
	line     *accesslog.Line
	request  simulator.Request
	identity *Identity
	// podPort selects the listener, unless it is 0.
	podPort uint32
	// assumptions counts the refinements that have led to the guess. Only those from the index next on can follow.
	assumptions, next int
}

// refinements each add one kind of assumption to a candidate, in the order in which Envoy handles a request.
var refinements = []func(*Side, *accesslog.Line, *candidate) []guess{
	(*Side).withoutServerName,
	(*Side).onOtherPorts,
	(*Side).behindProxy,
	(*Side).meetingConditions,
	(*Side).asPreflight,
	(*Side).withCredentials,
}

// candidates yields those with the fewest assumptions first.
func (s *Side) candidates(l *accesslog.Line) iter.Seq[*candidate] {
	return func(yield func(*candidate) bool) {
		for level := s.plainGuesses(l); len(level) > 0; {
			var evaluated []*candidate
			for _, g := range level {
				c := s.evaluate(g)
				if !yield(c) {
					return
				}
				evaluated = append(evaluated, c)
			}
			level = nil
			for _, c := range evaluated {
				level = append(level, s.refine(l, c)...)
			}
		}
	}
}

func (s *Side) refine(l *accesslog.Line, c *candidate) (refined []guess) {
	for i := c.next; i < len(refinements); i++ {
		for _, g := range refinements[i](s, l, c) {
			g.assumptions, g.next = c.assumptions+1, i+1
			refined = append(refined, g)
		}
	}
	return refined
}

// plainGuesses returns a request without credentials or unlogged headers, for each possible host and scheme.
func (s *Side) plainGuesses(l *accesslog.Line) (guesses []guess) {
	schemes := []string{l.Scheme}
	switch {
	case l.Scheme == "" && l.Port != 0:
		schemes = []string{"http"}
	case l.Scheme == "":
		schemes = []string{"https", "http"}
	}
	for _, host := range s.connections.clientHosts(l) {
		for _, scheme := range schemes {
			request, err := simulator.ParseRequest(l.Method, scheme+"://"+host+l.Target, nil)
			if err != nil {
				continue
			}
			request.Host, request.SNI, request.Brief = host, cmp.Or(l.ServerName, request.SNI), true
			if strings.Contains(l.Target, "#") { // ParseRequest drops a fragment, as most clients do.
				request.Path += "#"
			}
			for _, h := range l.Headers {
				if h.Value != "" {
					request.Headers = append(request.Headers, simulator.Header(h))
				}
			}
			g := guess{line: l, request: request}
			if s.connections.listeners[l.Port] != "" {
				g.podPort = l.Port
			}
			g = g.withBody(l).from(l, &s.connections)
			guesses = append(guesses, g)
			// For a peer on loopback, such as a sidecar, Envoy appends the pod's own address to X-Forwarded-For.
			if s.connections.trustsLoopback && strings.Contains(l.ForwardedFor, ",") {
				g.request.Client = loopback.String()
				guesses = append(guesses, g)
			}
		}
	}
	return guesses
}

func (g guess) withBody(l *accesslog.Line) guess {
	const aboveEveryLimit = 1 << 50
	length := l.BodyBytes
	if l.Status == http.StatusRequestEntityTooLarge && l.Handling == accesslog.Answered {
		length = aboveEveryLimit // The proxy has not read the whole body.
	}
	if length > 0 {
		g = g.with("content-length", strconv.FormatInt(length, 10))
	}
	if l.AsksUpgrade {
		g = g.with("connection", "upgrade").with("upgrade", "websocket")
	}
	return g
}

// from adds the client's address. Envoy logs X-Forwarded-For after it has appended its peer.
func (g guess) from(l *accesslog.Line, facts *connectionFacts) guess {
	g.request.Client = l.Client
	sent := l.ForwardedFor
	if last := strings.LastIndexByte(sent, ','); facts.appendsPeer && parseForwarded(sent[last+1:]).IsValid() {
		g.request.Client, sent = parseForwarded(sent[last+1:]).String(), sent[:max(last, 0)]
	}
	if sent != "" {
		for _, name := range facts.clientHeaders {
			g = g.with(name, sent)
		}
	}
	return g
}

// with returns a copy that has the value of a header.
func (g guess) with(name, value string) guess {
	others := slices.DeleteFunc(slices.Clone(g.request.Headers), func(h simulator.Header) bool { return h.Name == name })
	g.request.Headers = append(others, simulator.Header{Name: name, Value: value})
	return g
}

// assuming is with for a header that the line does not record.
func (g guess) assuming(name, value string) guess {
	if g.line.Records(name) {
		return g
	}
	return g.with(name, value)
}

func (g guess) withParameter(name, value string) guess {
	separator := "?"
	if strings.Contains(g.request.Path, "?") {
		separator = "&"
	}
	g.request.Path += separator + name + "=" + value
	return g
}

func (g guess) hostname() string { return hostname.WithoutPort(strings.ToLower(g.request.Host)) }

// withoutServerName assumes TLS for a line whose format would show a server name.
func (s *Side) withoutServerName(l *accesslog.Line, c *candidate) []guess {
	if l.Port == 0 || c.request.TLS {
		return nil
	}
	g := c.guess
	g.request.TLS, g.request.Scheme = true, "https"
	if g.request.Port == 80 {
		g.request.Port = 443
	}
	return []guess{g}
}

// onOtherPorts assumes that a load balancer maps the port in the Host header to another listener.
func (s *Side) onOtherPorts(l *accesslog.Line, c *candidate) (guesses []guess) {
	if c.podPort != 0 || l.IsNginx {
		return nil
	}
	for _, port := range s.connections.ports {
		if g := c.guess; port != g.request.Port {
			g.request.Port = port
			guesses = append(guesses, g)
		}
	}
	return guesses
}

// behindProxy assumes that a trusted proxy has sent the request, which may have ended its TLS.
func (s *Side) behindProxy(l *accesslog.Line, c *candidate) (guesses []guess) {
	chain, g := s.filterChain(&c.Trace).HTTP, c.guess
	if chain == nil || chain.OverwritesForwardedProto() {
		return nil
	}
	proxies := trustedProxies(chain)
	if l.Client != "" { // The line lacks the proxy's own address.
		entries := slices.Repeat([]string{l.Client}, int(chain.TrustedHops)+1)
		g = g.with(cmp.Or(chain.TrustedProxies.Header, "x-forwarded-for"), strings.Join(entries, ","))
		g.request.Client = ""
		if proxies != nil {
			g.request.Client = proxies[0].Addr().String()
		}
		guesses = append(guesses, g)
	}
	peer, _ := netip.ParseAddr(g.request.Client) // An unknown peer is in no range.
	isTrusted := proxies == nil || inRanges(proxies, peer)
	if isTrusted && !g.request.TLS {
		guesses = append(guesses, g.assuming("x-forwarded-proto", "https"))
	}
	return guesses
}

// conditionValues are the headers and query parameters that meet the conditions of a route.
type conditionValues struct{ headers, query map[string]string }

// meetingConditions assumes the headers and the unlogged query of each route that has the request's path.
func (s *Side) meetingConditions(l *accesslog.Line, c *candidate) (guesses []guess) {
	for _, m := range c.Trace.Unmet {
		values, isCached := s.examples[m]
		if !isCached {
			values = conditionValues{access.ExampleValues(m.Headers), access.ExampleValues(m.Query)}
			maps.DeleteFunc(values.headers, func(name, _ string) bool { return name[0] == ':' || name == "x-forwarded-for" })
			s.examples[m] = values
		}
		g := c.guess
		for name, value := range values.headers {
			g = g.assuming(name, value)
		}
		if !l.LogsQuery {
			for _, name := range slices.Sorted(maps.Keys(values.query)) {
				g = g.withParameter(name, values.query[name])
			}
		}
		if len(values.headers) > 0 || g.request.Path != c.request.Path {
			guesses = append(guesses, g)
		}
	}
	return guesses
}

// asPreflight assumes each origin that the route allows.
func (s *Side) asPreflight(l *accesslog.Line, c *candidate) (guesses []guess) {
	route := c.Trace.Outcomes[0].Matched
	if l.Method != http.MethodOptions || route == nil || route.CORS == nil {
		return nil
	}
	const methodHeader = "access-control-request-method"
	g := c.guess
	if !slices.ContainsFunc(g.request.Headers, func(h simulator.Header) bool { return h.Name == methodHeader }) {
		g = g.assuming(methodHeader, http.MethodGet)
	}
	for _, origin := range route.CORS.Origins {
		guesses = append(guesses, g.assuming("origin", origin))
	}
	for _, pattern := range route.CORS.OriginRegex {
		values := access.ExampleValues([]ir.ValueMatch{{Name: "origin", Kind: ir.ValueRegex, Value: pattern}})
		guesses = append(guesses, g.assuming("origin", cmp.Or(values["origin"], "https://example.com")))
	}
	return guesses
}

// withCredentials assumes valid credentials. For a 401 it also assumes an invalid token, which even an optional JWT rejects.
func (s *Side) withCredentials(l *accesslog.Line, c *candidate) (guesses []guess) {
	features := c.features()
	isRejected := slices.ContainsFunc(c.shares, func(one *share) bool { return one.outcome() == rejected && !one.byAddress })
	login := slices.IndexFunc(features, func(f *ir.Feature) bool { return f.TokenProviders() != nil })
	if !isRejected && login < 0 {
		return nil
	}
	for _, identity := range identitiesFor(features) {
		g := c.guess
		g.identity = identity
		guesses = append(guesses, g)
	}
	if login >= 0 && (l.Status == http.StatusUnauthorized || mayBeGRPCError(l)) {
		guesses = append(guesses, c.withInvalidToken(tokenSources(features[login].TokenProviders()...)[0]))
	}
	return guesses
}

func (g guess) withInvalidToken(source ir.CredentialSource) guess {
	const token = "invalid"
	switch {
	case source.Query != "":
		return g.withParameter(source.Query, token)
	case source.Cookie != "":
		return g.with("cookie", source.Cookie+"="+token)
	}
	return g.with(strings.ToLower(source.Header), source.Prefix+token)
}
