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

// orderKey returns a key whose descending order is the route precedence of Gateway API (HTTPRouteSpec.hostnames,
// HTTPRouteRule.matches, and their GRPCRoute equivalents). It compares the length of an exact hostname, the length of any
// hostname, the rank, the object's age and name, and finally the position within the object.
func orderKey(name string, r *rank, o *snapshot.Object, position ...int) string {
	precise, length := uint32(0), uint32(len(name))
	if !strings.HasPrefix(name, "*") {
		precise = length
	}
	k := binary.BigEndian.AppendUint32(nil, precise)
	k = binary.BigEndian.AppendUint32(k, length)
	for _, n := range r {
		k = binary.BigEndian.AppendUint32(k, n)
	}
	seconds := uint64(0) // an object without a creation time is the oldest
	if !o.Created.IsZero() {
		seconds = uint64(o.Created.UnixNano()) ^ 1<<63
	}
	k = binary.BigEndian.AppendUint64(k, ^seconds)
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
	return append(k, 0xff)
}

// fragment emits a route for one hostname of one listener.
func (l *translation) fragment(a *attachment, name string, r *ir.Route, rk *rank, position ...int) {
	order := orderKey(a.matchingHostname(name), rk, l.o, position...)
	l.out.Routes = append(l.out.Routes, &ir.RouteFragment{
		Origin: l.o, Section: a.section(), Hosts: ir.HostPattern{Kind: ir.HostGlob, Value: name}, Group: order, Order: order, Route: r,
		Always: r.Match.PathKind != ir.PathRegex && ir.IsChallengePath(r.Match.Path),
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
