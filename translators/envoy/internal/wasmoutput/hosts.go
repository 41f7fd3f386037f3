package wasmoutput

import (
	"bytes"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/protofield"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file separates a route configuration's virtual hosts from its other fields, the head, without decoding either.

// cutHosts returns the encoded fields of a route configuration: those that precede the virtual hosts in a canonical encoding, the
// virtual hosts, and the rest. Adjacent virtual hosts are one piece, because each edit cuts a table with thousands of them.
func cutHosts(config *ir.Resource) (before, hosts, after [][]byte) {
	start, end := 0, 0 // of the current run of virtual hosts
	for f := range protofield.All(config.Value) {
		isFirstOfRun := start == end
		end += len(f.Raw)
		switch {
		case f.Number < wire.FieldVirtualHosts:
			before = append(before, f.Raw)
			start = end
		case f.Number > wire.FieldVirtualHosts:
			after = append(after, f.Raw)
			start = end
		case isFirstOfRun:
			hosts = append(hosts, f.Raw)
		default:
			hosts[len(hosts)-1] = config.Value[start:end]
		}
	}
	return before, hosts, after
}

func withFields(config *ir.Resource, fields ...[][]byte) *ir.Resource {
	out := *config
	out.Value = bytes.Join(slices.Concat(fields...), nil)
	out.Version = wire.Version(wire.Hash(out.Value))
	return &out
}

// WithoutHosts returns the head of a route configuration.
func WithoutHosts(config *ir.Resource) *ir.Resource {
	before, _, after := cutHosts(config)
	return withFields(config, before, after)
}

// WithHostsOf returns config with another head. A head that has virtual hosts, such as the result of Closed, replaces all of config.
func WithHostsOf(head, config *ir.Resource) *ir.Resource {
	before, own, after := cutHosts(head)
	if len(own) > 0 {
		return head
	}
	_, hosts, _ := cutHosts(config)
	// As in Parse, because a slot that a route enables admits every request if the head lacks its setting.
	return guards.WithClosedTableSlots(withFields(config, before, hosts, after))
}

// SameHosts reports whether two route configurations have the same virtual hosts.
func SameHosts(a, b *ir.Resource) bool {
	_, ofA, _ := cutHosts(a)
	_, ofB, _ := cutHosts(b)
	return slices.EqualFunc(ofA, ofB, bytes.Equal)
}
