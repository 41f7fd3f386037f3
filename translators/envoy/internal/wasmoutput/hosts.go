package wasmoutput

import (
	"bytes"
	"slices"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/protofield"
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
	_, hosts, settings := cutHosts(config)
	joined := withFields(config, before, hosts, after)
	// The back end's head has a setting for each slot that its routes enable, so the virtual hosts need no search.
	if !slices.ContainsFunc(slices.Concat(settings, after), mentionsSlot) {
		return joined
	}
	// As in Parse, because a slot that a route enables admits every request if the head lacks its setting.
	return guards.WithClosedTableSlots(joined)
}

func mentionsSlot(field []byte) bool { return bytes.Contains(field, []byte(guards.SlotPrefix)) }

// PatchedHead returns the head of written if its virtual hosts are those of original, and otherwise nil.
func PatchedHead(written, original *ir.Resource) *ir.Resource {
	_, hosts, _ := cutHosts(original)
	start := 0
	for f := range protofield.All(written.Value) {
		if f.Number >= wire.FieldVirtualHosts {
			break
		}
		start += len(f.Raw)
	}
	// Comparing the bytes is much quicker than visiting each virtual host again.
	rest := written.Value[start:]
	for _, run := range hosts {
		if !bytes.HasPrefix(rest, run) {
			return nil
		}
		rest = rest[len(run):]
	}
	if protofield.First(rest, wire.FieldVirtualHosts) != nil {
		return nil
	}
	return withFields(written, [][]byte{written.Value[:start], rest})
}
