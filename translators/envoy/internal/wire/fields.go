package wire

import (
	"bytes"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// EditRoutes edits the routes whose encoding contains the marker. It does not decode other routes.
func EditRoutes(config *ir.Resource, marker string, edit func(*routev3.Route)) *ir.Resource {
	text := []byte(marker)
	if !bytes.Contains(config.Value, text) {
		return config
	}
	out := *config
	out.Value = ReplaceFields(config.Value, FieldVirtualHosts, func(host []byte) []byte {
		return ReplaceFields(host, FieldRoutes, func(route []byte) []byte {
			if !bytes.Contains(route, text) {
				return route
			}
			m := &routev3.Route{}
			_ = proto.Unmarshal(route, m) // the back end has encoded it
			edit(m)
			route, _ = Deterministic.Marshal(m) // cannot fail for a decoded message
			return route
		})
	})
	out.Version = Version(Hash(out.Value))
	return &out
}

// ReplaceFields returns a copy of an encoded message with each value of one repeated message field replaced.
func ReplaceFields(message []byte, field protowire.Number, replace func([]byte) []byte) []byte {
	out := make([]byte, 0, len(message))
	for f := range protofield.All(message) {
		if f.Number == field {
			out = AppendFramed(out, field, replace(f.Value))
		} else {
			out = append(out, f.Raw...)
		}
	}
	return out
}

// FieldOverhead is the capacity to reserve for a field's tag and length.
const FieldOverhead = 8

// WithoutFields returns a copy of an encoded message without the numbered fields.
func WithoutFields(wire []byte, numbers ...protowire.Number) ([]byte, error) {
	out := make([]byte, 0, len(wire))
	for len(wire) > 0 {
		number, _, n := protowire.ConsumeField(wire)
		if n < 0 {
			return nil, protowire.ParseError(n)
		}
		if !slices.Contains(numbers, number) {
			out = append(out, wire[:n]...)
		}
		wire = wire[n:]
	}
	return out, nil
}

// FieldValue returns a length-delimited field without its tag and length.
func FieldValue(framed []byte) []byte {
	_, _, n := protowire.ConsumeTag(framed)
	if n < 0 {
		return nil
	}
	value, n := protowire.ConsumeBytes(framed[n:])
	if n < 0 {
		return nil
	}
	return value
}
