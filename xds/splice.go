package xds

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// Field numbers (Envoy docs: config.route.v3.RouteConfiguration, VirtualHost, Route).
const (
	fieldHosts   protowire.Number = 2
	fieldName    protowire.Number = 1
	fieldDomains protowire.Number = 2
	fieldRoutes  protowire.Number = 3
	fieldMatch   protowire.Number = 1
	fieldRoute   protowire.Number = 14 // Route.name
)

// Routes inherit guards from typed_per_filter_config and metadata of their virtual host and route configuration. From the virtual host,
// they also inherit request_headers_to_add, request_headers_to_remove and retry_policy.
var (
	inheritedFromHost   = []protowire.Number{15, 24, 7, 13, 16}
	inheritedFromConfig = []protowire.Number{16, 17}
)

// splice returns the wanted route configuration without the changes that need a cold cluster or a pending filter entry. A route with
// such a reference keeps its old version, and a new virtual host with one is omitted. If that could route a request as neither version
// does, the whole virtual host or route configuration keeps its old version.
func splice(have, want *ir.Resource, cold, pending func([]byte) bool) *ir.Resource {
	if !sameFields(have.Value, want.Value, inheritedFromConfig...) {
		return have
	}
	waits := func(name []byte) bool { return cold(name) || pending(name) }
	old := map[string][]byte{}
	for field := range protofield.All(have.Value) {
		if field.Number == fieldHosts {
			old[string(protofield.First(field.Value, fieldName))] = field.Value
		}
	}
	value := make([]byte, 0, len(want.Value))
	domains := map[string]bool{} // the domains of the omitted virtual hosts
	for field := range protofield.All(want.Value) {
		if field.Number != fieldHosts || !refers(field.Value, waits) {
			value = append(value, field.Raw...)
			continue
		}
		oldHost, known := old[string(protofield.First(field.Value, fieldName))]
		if !known {
			for f := range protofield.All(field.Value) {
				if f.Number == fieldDomains {
					domains[string(f.Value)] = true
				}
			}
			continue
		}
		host, ok := spliceHost(oldHost, field.Value, waits, pending)
		if !ok {
			if !sameFields(oldHost, field.Value, fieldDomains) {
				return have
			}
			host = oldHost
		}
		value = protowire.AppendTag(value, fieldHosts, protowire.BytesType)
		value = protowire.AppendBytes(value, host)
	}
	for _, host := range old {
		for f := range protofield.All(host) {
			if f.Number == fieldDomains && domains[string(f.Value)] {
				return have // the domain moves to an omitted virtual host and would be unrouted
			}
		}
	}
	sum := sha256.Sum256(value)
	partial := *want
	partial.Value, partial.Version = value, hex.EncodeToString(sum[:16])
	return &partial
}

// spliceHost replaces each waiting route with the old route of equal match, else of equal name, else with none. ok is false if the
// routes cannot change separately.
func spliceHost(oldHost, newHost []byte, waits, pending func([]byte) bool) (host []byte, ok bool) {
	if !sameFields(oldHost, newHost, inheritedFromHost...) {
		return nil, false
	}
	byMatch, byName, newMatches := map[string][]byte{}, map[string][]byte{}, map[string]bool{}
	for f := range protofield.All(newHost) {
		if f.Number == fieldRoutes {
			newMatches[string(protofield.First(f.Value, fieldMatch))] = true
		}
	}
	for f := range protofield.All(oldHost) {
		if f.Number != fieldRoutes {
			continue
		}
		match, name := string(protofield.First(f.Value, fieldMatch)), string(protofield.First(f.Value, fieldRoute))
		if byMatch[match] == nil {
			byMatch[match] = f.Raw
		}
		if name != "" && !newMatches[match] {
			byName[name] = append(byName[name], f.Raw...)
		}
	}
	host = make([]byte, 0, len(newHost))
	for f := range protofield.All(newHost) {
		switch {
		case slices.Contains(inheritedFromHost, f.Number), !refers(f.Raw, waits):
			host = append(host, f.Raw...)
		case f.Number != fieldRoutes:
			return nil, false
		default:
			oldRoutes := byMatch[string(protofield.First(f.Value, fieldMatch))]
			if oldRoutes == nil && refers(f.Raw, pending) {
				return nil, false // a wider route without the guard could receive the requests
			}
			if oldRoutes == nil {
				name := string(protofield.First(f.Value, fieldRoute))
				oldRoutes = byName[name]
				delete(byName, name) // add them once, even if several new routes have the name
			}
			host = append(host, oldRoutes...)
		}
	}
	return host, true
}

// sameFields reports whether two encoded messages have the same values in the given fields.
func sameFields(a, b []byte, numbers ...protowire.Number) bool {
	selected := func(message []byte) (out []byte) {
		for f := range protofield.All(message) {
			if slices.Contains(numbers, f.Number) {
				out = append(out, f.Raw...)
			}
		}
		return out
	}
	return bytes.Equal(selected(a), selected(b))
}
