package gatewayapi

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// rank holds the precedence criteria of a match, other than its hostname. They are compared in order, and the greater
// value takes precedence.
type rank [6]uint32

// The positions in a rank.
const (
	rankPathType = iota
	rankPathLength
	rankHasMethod
	// rankHeaders and rankQueryParams count the matches of that kind.
	rankHeaders
	rankQueryParams
	// rankExactValues breaks ties. Its upper half counts the exact header matches, and its lower half the exact query matches.
	rankExactValues
)

// grpcRank orders the matches of GRPCRoutes by the lengths of their service and method names. Among the matches of HTTPRoutes, one
// ranks just above the path prefix "/SERVICE/", or just above "/" if it has neither name.
func grpcRank(service, method string) rank {
	const aboveHTTPMethods = 2
	prefix := "/" + service + "/"
	if service == "" && method == "" {
		prefix = "/"
	}
	return rank{rankPathLength: uint32(len(prefix)), rankHasMethod: aboveHTTPMethods + uint32(len(method))}
}

// orderKey returns a key whose descending order is the route precedence of Gateway API (HTTPRouteSpec.hostnames,
// HTTPRouteRule.matches, and their GRPCRoute equivalents). It compares the length of an exact hostname, the length of any
// hostname, the rank, the object's age and name, and finally the position within the object.
func orderKey(name string, r *rank, o *snapshot.Object, position ...int) string {
	length := uint32(len(name))
	exactLength := uint32(0)
	if !strings.HasPrefix(name, "*") {
		exactLength = length
	}
	k := binary.BigEndian.AppendUint32(nil, exactLength)
	k = binary.BigEndian.AppendUint32(k, length)
	for _, n := range r {
		k = binary.BigEndian.AppendUint32(k, n)
	}
	created := uint64(0) // an object without a creation time is the oldest
	if !o.Created.IsZero() {
		created = uint64(o.Created.UnixNano()) ^ 1<<63 // flipping the sign bit keeps the order of signed numbers
	}
	// From here on the lesser value takes precedence, so the bits are inverted.
	k = binary.BigEndian.AppendUint64(k, ^created)
	k = appendInverted(k, o.Namespace+"/"+o.Name)
	k = appendInverted(k, o.Kind)
	for _, n := range position {
		k = binary.BigEndian.AppendUint32(k, ^uint32(n))
	}
	return string(k)
}

// appendInverted appends s with its bytes inverted, so that alphabetically earlier strings give greater keys.
func appendInverted(k []byte, s string) []byte {
	for i := range len(s) {
		k = append(k, ^s[i])
	}
	return append(k, 0xff) // so that "a" precedes "ab"
}

// fragment emits a route for one hostname of one listener.
func (t *translation) fragment(a *attachment, name string, r *ir.Route, rk *rank, position ...int) {
	shared := ir.Rank{Host: a.matchingHostname(name), Path: r.Match.Path, Exact: r.Match.PathKind == ir.PathExact}
	if shared.Exact {
		shared.Precedence = 1
	}
	order := orderKey(shared.Host, rk, t.object, position...)
	t.out.Routes = append(t.out.Routes, &ir.RouteFragment{
		Origin:  t.object,
		Section: a.section(),
		Hosts:   ir.HostPattern{Kind: ir.HostGlob, Value: name},
		Group:   order,
		Order:   order,
		Rank:    shared,
		Route:   r,
		Always:  r.Match.PathKind != ir.PathRegex && ir.IsChallengePath(r.Match.Path),
	})
}

// matchingHostname returns the most specific of the route's own hostnames that covers the name, or the name itself if the
// route has none. It decides precedence even where a listener narrows several hostnames to one (HTTPRouteSpec.hostnames).
func (a *attachment) matchingHostname(name string) string {
	for pattern := range hostname.CoveringByLabel(name) {
		if i := slices.Index(a.hostnames, pattern); i >= 0 {
			return a.hostnames[i]
		}
	}
	return name
}
