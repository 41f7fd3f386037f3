package layout

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// exclusionSet describes the inverted conditions on the host of a route. Routes with the same conditions share it. A position
// counts only those conditions.
type exclusionSet struct {
	// text is equal for equal conditions.
	text string
	// ports has the requests that the conditions rule out, by exact name.
	ports map[string]ir.PortSet
	names exclusionIndex
	// unknown has the positions of the conditions that are not in names. Every virtual host needs them.
	unknown []int
}

// exclusionIndex is a *hostname.Index. The interface keeps its generic methods out of the packages that refer to a Layout.
type exclusionIndex interface {
	Overlapping(pattern string) []exclusion
}

// exclusion is a name or "*.suffix" for which one condition rules out some requests, or all.
type exclusion struct {
	name              string
	position          int
	possible, certain ir.PortSet
}

func isExclusion(c ir.ValueMatch) bool { return c.Invert && c.Name == ir.HostHeader }

func hasExclusion(r *ir.Route) bool { return slices.ContainsFunc(r.Match.Headers, isExclusion) }

// exclusionsOf returns nil for a route without such conditions.
func (l *Layout) exclusionsOf(r *ir.Route) *exclusionSet {
	var text []byte
	for _, c := range r.Match.Headers {
		if isExclusion(c) {
			text = strconv.AppendBool(append(text, c.Kind...), c.IgnoreCase)
			text = append(binary.AppendUvarint(text, uint64(len(c.Value))), c.Value...)
		}
	}
	if text == nil {
		return nil
	}
	if set := l.exclusions[string(text)]; set != nil {
		return set
	}
	set := &exclusionSet{text: string(text), ports: map[string]ir.PortSet{}}
	var all []exclusion
	conditions := slices.DeleteFunc(slices.Clone(r.Match.Headers), func(c ir.ValueMatch) bool { return !isExclusion(c) })
	for position, c := range conditions {
		names := excludedNames(&c, position)
		if names == nil {
			set.unknown = append(set.unknown, position)
		}
		all = append(all, names...)
	}
	for _, e := range all {
		if !hostname.IsWildcard(e.name) {
			set.ports[e.name] |= e.certain
		}
	}
	set.names = hostname.NewIndex(all, func(e exclusion) string { return e.name })
	l.exclusions[set.text] = set
	return set
}

// excludedNames returns nil unless domains can cover all requests that the condition rules out.
func excludedNames(c *ir.ValueMatch, position int) []exclusion {
	h := domainOf(c)
	e := exclusion{name: h.Name, position: position, possible: h.Possible, certain: h.Certain()}
	switch {
	case !hostname.IsWildcard(h.Name):
	case h.Name == anyHost, !h.Regex:
		return nil
	case strings.HasPrefix(c.Value, "(?i).+"):
	case strings.HasPrefix(c.Value, "(?i)[^.]+"):
		e.certain = 0 // The wildcard of an Ingress matches one label, but that of a domain matches several.
	default:
		return nil // Unlike the wildcard of a domain, this one may be empty.
	}
	if !h.Dot {
		return []exclusion{e}
	}
	dotted := e
	dotted.name += "."
	return []exclusion{e, dotted}
}

// trim returns the route with only the unknown exclusions, and those at the sorted positions.
func (info *routeInfo) trim(r *ir.Route, positions []int) *ir.Route {
	if info.excluded == nil {
		return r
	}
	key := fmt.Sprint(positions)
	if out := info.trimmed[key]; out != nil {
		return out
	}
	out := new(*r)
	out.Match.Headers = nil
	position := 0
	for _, c := range r.Match.Headers {
		if isExclusion(c) {
			_, isNeeded := slices.BinarySearch(positions, position)
			_, isUnknown := slices.BinarySearch(info.excluded.unknown, position)
			position++
			if !isNeeded && !isUnknown {
				continue
			}
		}
		out.Match.Headers = append(out.Match.Headers, c)
	}
	if len(out.Match.Headers) == len(r.Match.Headers) {
		out = r
	}
	if info.trimmed == nil {
		info.trimmed = map[string]*ir.Route{}
	}
	info.trimmed[key] = out
	return out
}
