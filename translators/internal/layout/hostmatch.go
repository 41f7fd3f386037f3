package layout

import (
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	authority = ":authority"
	anyHost   = "*"
	anyPort   = ":*"
)

// portSet is a set of requests for one host name. Requests with an invalid port are in none: every filter chain rejects them.
type portSet uint8

const (
	withoutPort portSet = 1 << iota
	withPort
	allPorts = withoutPort | withPort
)

// hostMatch describes a condition on :authority.
type hostMatch struct {
	// name is an exact name in lower case, "*.suffix" or anyHost. The condition matches no other name, unless dot is set: then it
	// also matches the name with a trailing dot.
	name string
	dot  bool
	// port is "", anyPort or a port such as ":80".
	port string
	// The condition matches no request outside possible. For an exact name, it matches every request in certain.
	possible, certain portSet
}

var unknownHost = hostMatch{name: anyHost, port: anyPort, possible: allPorts}

func isWildcard(pattern string) bool { return strings.Contains(pattern, "*") }

// names reports whether the condition is for the exact name.
func (h *hostMatch) names(name string) bool {
	return h.name == name || h.dot && strings.HasSuffix(name, ".") && h.name == name[:len(name)-1]
}

func parseHostMatch(c *ir.ValueMatch) hostMatch {
	value := strings.ToLower(c.Value)
	name := hostname.WithoutPort(value)
	h := hostMatch{name: name, port: value[len(name):], possible: withPort}
	switch {
	case c.Kind == ir.ValueRegex:
		h = parseHostRegex(c.Value)
	case isWildcard(value):
		return unknownHost
	case c.Kind == ir.ValuePrefix && h.port == ":":
		h.port, h.certain = anyPort, withPort
	case c.Kind != ir.ValueExact && c.Kind != ir.ValueSuffix:
		return unknownHost
	case h.port == "":
		h.possible, h.certain = withoutPort, withoutPort
	case !isNumber(h.port[1:]):
		return unknownHost
	}
	if c.Kind == ir.ValueSuffix {
		h.name = "*" + h.name
	}
	if c.Kind != ir.ValueRegex && !c.IgnoreCase {
		h.certain = 0
	}
	if !isPlainPattern(h.name) {
		return unknownHost
	}
	return h
}

// parseHostRegex recognizes a literal name, and the regular expressions that Ingress rules, tenancy and the rejection of ambiguous
// requests generate.
func parseHostRegex(pattern string) hostMatch {
	pattern, ignoreCase := strings.CutPrefix(pattern, "(?i)")
	pattern = strings.TrimSuffix(strings.TrimPrefix(pattern, "^"), "$")
	h := hostMatch{possible: withoutPort}
	for _, optionalPort := range []string{`(:[0-9]*)?`, `(?::[0-9]*)?`, `(?::.*)?`} {
		if rest, ok := strings.CutSuffix(pattern, optionalPort); ok {
			pattern, h.port, h.possible = rest, anyPort, allPorts
			break
		}
	}
	pattern, h.dot = strings.CutSuffix(pattern, `\.?`)
	for _, wildcard := range []string{`.+`, `[^.]+`, `.*(?i)`, `.*`} {
		if rest, ok := strings.CutPrefix(pattern, wildcard); ok {
			pattern, h.name = rest, "*"
			break
		}
	}
	literal := strings.ReplaceAll(pattern, `\.`, ".")
	if regexp.QuoteMeta(literal) != pattern {
		return unknownHost
	}
	if h.name += strings.ToLower(literal); ignoreCase {
		h.certain = h.possible
	}
	return h
}

// isPlainPattern reports whether the pattern is a DNS name or "*." and one. A wildcard must not end in a digit, which could be
// part of a port.
func isPlainPattern(pattern string) bool {
	name, wildcard := strings.CutPrefix(pattern, "*.")
	return name != "" && name[0] != '.' && consistsOf(name, "") && !(wildcard && isNumber(name[len(name)-1:]))
}

// consistsOf reports whether s has only the characters of lower-case DNS names and the given ones.
func consistsOf(s, others string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool {
		return !('a' <= c && c <= 'z' || '0' <= c && c <= '9' || c == '.' || c == '-' || c == '_' || strings.ContainsRune(others, c))
	})
}

func isNumber(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// routeInfo caches the analysis of a route and the copies made of it.
type routeInfo struct {
	// host is the narrowest condition, and header its index in Match.Headers.
	host   hostMatch
	header int
	// excluded has the requests that inverted conditions rule out, by exact name.
	excluded map[string]portSet
	// twin is a route that was found to differ only in that it matches the host with a port.
	twin     *ir.Route
	variants []variant
}

// unconditional describes every route without a condition on :authority. It is read-only.
var unconditional = &routeInfo{host: unknownHost}

func hasHostCondition(r *ir.Route) bool {
	return slices.ContainsFunc(r.Match.Headers, func(c ir.ValueMatch) bool { return c.Name == authority })
}

// inspect is like info, but does not cache routes without a condition on :authority.
func (l *Layout) inspect(r *ir.Route) *routeInfo {
	if !hasHostCondition(r) {
		return unconditional
	}
	return l.info(r)
}

func (l *Layout) info(r *ir.Route) *routeInfo {
	info := l.routes[r]
	if info != nil {
		return info
	}
	info = &routeInfo{host: unknownHost}
	l.routes[r] = info
	for i := range r.Match.Headers {
		c := &r.Match.Headers[i]
		if c.Name != authority {
			continue
		}
		switch h := parseHostMatch(c); {
		case c.Invert:
			info.exclude(h)
		case info.host.name == anyHost, isWildcard(info.host.name) && !isWildcard(h.name):
			info.host, info.header = h, i
		}
	}
	return info
}

func (info *routeInfo) exclude(h hostMatch) {
	if isWildcard(h.name) {
		return
	}
	if info.excluded == nil {
		info.excluded = map[string]portSet{}
	}
	info.excluded[h.name] |= h.certain
	if h.dot {
		info.excluded[h.name+"."] |= h.certain
	}
}

// mayMatch is false if the route matches none of these requests for a name or wildcard.
func (info *routeInfo) mayMatch(name string, ports portSet) bool {
	h := &info.host
	return ports&h.possible&^info.excluded[name] != 0 && (isWildcard(h.name) || h.names(name))
}

// selector is the condition that limits a route to one of the members of a virtual host. The zero value is no condition.
type selector struct {
	// domain is an exact name, or a wildcard with or without a port.
	domain string
	// anyPort is set if the wildcard also receives requests with a port.
	anyPort bool
}

func (s selector) condition() ir.ValueMatch {
	switch suffix, wildcard := strings.CutPrefix(s.domain, "*"); {
	case !wildcard:
		return ir.ValueMatch{Name: authority, Kind: ir.ValuePrefix, Value: s.domain, IgnoreCase: true}
	case s.anyPort: // The last group is the text that Envoy removes as a port.
		return ir.ValueMatch{Name: authority, Kind: ir.ValueRegex, Value: `(?i).*` + regexp.QuoteMeta(suffix) + `(?::[^:\]]*)?`}
	default:
		return ir.ValueMatch{Name: authority, Kind: ir.ValueSuffix, Value: suffix, IgnoreCase: true}
	}
}

// variant is a copy of a route with other conditions on :authority.
type variant struct {
	// stripped variants lack the condition routeInfo.host.
	stripped bool
	selector selector
	route    *ir.Route
}

func (l *Layout) variant(r *ir.Route, stripped bool, s selector) *ir.Route {
	if !stripped && s.domain == "" {
		return r
	}
	info := l.info(r)
	for _, v := range info.variants {
		if v.stripped == stripped && v.selector == s {
			return v.route
		}
	}
	var out *ir.Route
	if stripped {
		out = info.strip(r)
	} else {
		out = new(*r)
	}
	if s.domain != "" {
		out.Match.Domain, out.Match.Headers = s.domain, append([]ir.ValueMatch{s.condition()}, out.Match.Headers...)
	}
	info.variants = append(info.variants, variant{stripped, s, out})
	return out
}

func (info *routeInfo) strip(r *ir.Route) *ir.Route {
	out := new(*r)
	out.Match.Headers = slices.Concat(r.Match.Headers[:info.header], r.Match.Headers[info.header+1:])
	return out
}

// areTwins reports whether two routes are equal except for their conditions routeInfo.host.
func (l *Layout) areTwins(r, other *ir.Route) bool {
	info := l.info(r)
	if info.twin == other {
		return true
	}
	if r.Match.Path != other.Match.Path || !sameRoute(l.variant(r, true, selector{}), l.info(other).strip(other)) {
		return false
	}
	info.twin = other
	return true
}
