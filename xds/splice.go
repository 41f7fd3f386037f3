package xds

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/ir"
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
	for field := range fields(have.Value) {
		if field.number == fieldHosts {
			old[string(firstValue(field.value, fieldName))] = field.value
		}
	}
	value := make([]byte, 0, len(want.Value))
	domains := map[string]bool{} // the domains of the omitted virtual hosts
	for field := range fields(want.Value) {
		if field.number != fieldHosts || !refers(field.value, waits) {
			value = append(value, field.raw...)
			continue
		}
		oldHost, known := old[string(firstValue(field.value, fieldName))]
		if !known {
			for f := range fields(field.value) {
				if f.number == fieldDomains {
					domains[string(f.value)] = true
				}
			}
			continue
		}
		host, ok := spliceHost(oldHost, field.value, waits, pending)
		if !ok {
			if !sameFields(oldHost, field.value, fieldDomains) {
				return have
			}
			host = oldHost
		}
		value = protowire.AppendTag(value, fieldHosts, protowire.BytesType)
		value = protowire.AppendBytes(value, host)
	}
	for _, host := range old {
		for f := range fields(host) {
			if f.number == fieldDomains && domains[string(f.value)] {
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
	for f := range fields(newHost) {
		if f.number == fieldRoutes {
			newMatches[string(firstValue(f.value, fieldMatch))] = true
		}
	}
	for f := range fields(oldHost) {
		if f.number != fieldRoutes {
			continue
		}
		match, name := string(firstValue(f.value, fieldMatch)), string(firstValue(f.value, fieldRoute))
		if byMatch[match] == nil {
			byMatch[match] = f.raw
		}
		if name != "" && !newMatches[match] {
			byName[name] = append(byName[name], f.raw...)
		}
	}
	host = make([]byte, 0, len(newHost))
	for f := range fields(newHost) {
		switch {
		case slices.Contains(inheritedFromHost, f.number), !refers(f.raw, waits):
			host = append(host, f.raw...)
		case f.number != fieldRoutes:
			return nil, false
		default:
			oldRoutes := byMatch[string(firstValue(f.value, fieldMatch))]
			if oldRoutes == nil && refers(f.raw, pending) {
				return nil, false // a wider route without the guard could receive the requests
			}
			if oldRoutes == nil {
				name := string(firstValue(f.value, fieldRoute))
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
		for f := range fields(message) {
			if slices.Contains(numbers, f.number) {
				out = append(out, f.raw...)
			}
		}
		return out
	}
	return bytes.Equal(selected(a), selected(b))
}

// field is one field of an encoded message. raw includes the tag, and value is the content of a length-delimited field.
type field struct {
	number     protowire.Number
	raw, value []byte
}

// fields iterates over the fields of an encoded message. It stops at malformed input.
func fields(message []byte) func(yield func(field) bool) {
	return func(yield func(field) bool) {
		for len(message) > 0 {
			number, kind, n := protowire.ConsumeTag(message)
			if n < 0 {
				return
			}
			size := protowire.ConsumeFieldValue(number, kind, message[n:])
			if size < 0 {
				return
			}
			f := field{number: number, raw: message[:n+size]}
			if kind == protowire.BytesType {
				f.value, _ = protowire.ConsumeBytes(message[n:])
			}
			message = message[n+size:]
			if !yield(f) {
				return
			}
		}
	}
}

// firstValue returns the first value of a length-delimited field, or nil.
func firstValue(message []byte, number protowire.Number) []byte {
	for f := range fields(message) {
		if f.number == number {
			return f.value
		}
	}
	return nil
}
