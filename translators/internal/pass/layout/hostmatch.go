package layout

import (
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const anyHost = "*"

var unknownHost = ir.HostMatch{Name: anyHost, Port: ir.AnyPort, Possible: ir.AllPorts, Approximate: true}

// isForName reports whether a condition is for the exact name.
func isForName(h *ir.HostMatch, name string) bool {
	withDot := h.Dot && h.Name == strings.TrimSuffix(name, ".")
	return h.Name == name || withDot
}

// domainOf returns the host of a condition if it can become a domain: an exact name or "*.suffix". Otherwise it returns unknownHost,
// and the route stays in every virtual host.
func domainOf(c *ir.ValueMatch) ir.HostMatch {
	h := c.Host()
	if h.Approximate || !isPlainPattern(h.Name) {
		return unknownHost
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
		isLetter, isDigit := 'a' <= c && c <= 'z', '0' <= c && c <= '9'
		return !isLetter && !isDigit && c != '.' && c != '-' && c != '_' && !strings.ContainsRune(others, c)
	})
}

func isNumber(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// routeInfo caches the analysis of a route and the copies made of it.
type routeInfo struct {
	// host is the narrowest condition, and header its index in Match.Headers.
	host   ir.HostMatch
	header int
	// excluded is nil without inverted conditions on the host. trimmed has the copies with only some of those.
	excluded *exclusionSet
	trimmed  map[string]*ir.Route
	// weight leaves out the exclusions, because most virtual hosts do not need them.
	weight int
	// twin is a route that was found to differ only in that it matches the host with a port.
	twin     *ir.Route
	variants []variant
}

// unconditional describes every ordinary route without a condition on :authority. It is read-only.
var unconditional = &routeInfo{host: unknownHost, weight: 1}

func hasHostCondition(r *ir.Route) bool {
	return slices.ContainsFunc(r.Match.Headers, func(c ir.ValueMatch) bool { return c.Name == ir.HostHeader })
}

// inspect is like info, but its result is read-only. That saves an allocation for most routes.
func (l *Layout) inspect(r *ir.Route) *routeInfo {
	if info := l.routes.Entries[r]; info != nil {
		return info
	}
	if !hasHostCondition(r) && weightOf(r) == 1 {
		l.routes.Entries[r] = unconditional
		return unconditional
	}
	return l.info(r)
}

func (l *Layout) info(r *ir.Route) *routeInfo {
	info := l.routes.Entries[r]
	if info != nil && info != unconditional {
		return info
	}
	info = &routeInfo{host: unknownHost, excluded: l.exclusionsOf(r)}
	l.routes.Entries[r] = info
	for i := range r.Match.Headers {
		c := &r.Match.Headers[i]
		if c.Name != ir.HostHeader || c.Invert {
			continue
		}
		h := domainOf(c)
		isNarrower := hostname.IsWildcard(info.host.Name) && !hostname.IsWildcard(h.Name)
		if info.host.Name == anyHost || isNarrower {
			info.host, info.header = h, i
		}
	}
	info.weight = weightOf(info.trim(r, nil))
	return info
}

// mayMatch is false if the route matches none of these requests for a name or wildcard.
func (info *routeInfo) mayMatch(name string, ports ir.PortSet) bool {
	if info.excluded != nil {
		ports &^= info.excluded.ports[name]
	}
	h := &info.host
	return ports&h.Possible != 0 && (hostname.IsWildcard(h.Name) || isForName(h, name))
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
		return ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValuePrefix, Value: s.domain, IgnoreCase: true}
	case s.anyPort: // The last group is the text that Envoy removes as a port.
		return ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueRegex, Value: `(?i).*` + regexp.QuoteMeta(suffix) + `(?::[^:\]]*)?`}
	default:
		return ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueSuffix, Value: suffix, IgnoreCase: true}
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
