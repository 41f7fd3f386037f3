package xds

import (
	"strings"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// namedValues has the buffers of responseBodies. A new copy of a large route table would be a third of an edit's garbage.
var namedValues = sync.Pool{New: func() any { return new([]byte) }}

// responseBodies packs resources. A route configuration that is named after guards shares the encoding of the given one, and gets
// its name here. The bodies are valid until release, which may follow Send, because gRPC encodes a message before Send returns.
func responseBodies(resources []*ir.Resource) (bodies []anypb.Any, release func()) {
	var buffers []*[]byte
	bodies = make([]anypb.Any, len(resources))
	for i, r := range resources {
		bodies[i].TypeUrl, bodies[i].Value = r.Type, r.Value
		if isNamedAfterGuards(r) {
			buffer := namedValues.Get().(*[]byte)
			*buffer = appendWithName((*buffer)[:0], r)
			bodies[i].Value = *buffer
			buffers = append(buffers, buffer)
		}
	}
	return bodies, func() {
		for _, buffer := range buffers {
			namedValues.Put(buffer)
		}
	}
}

func isNamedAfterGuards(r *ir.Resource) bool {
	return r.Type == ir.TypeRouteConfig && strings.Contains(r.Name, ir.GuardsMark)
}

// appendWithName appends the encoding of a route configuration, and then r.Name. The last value of a field counts.
func appendWithName(buffer []byte, r *ir.Resource) []byte {
	buffer = append(buffer, r.Value...)
	buffer = protowire.AppendTag(buffer, fieldName, protowire.BytesType)
	return protowire.AppendString(buffer, r.Name)
}
