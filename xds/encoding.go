package xds

import (
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file encodes responses without copying their resources. A listener with 2,000 certificates has 17 MB, and gRPC's own codec
// would hold a copy for each proxy until that proxy has read it.

// Field numbers (Envoy docs: service.discovery.v3.DiscoveryResponse, DeltaDiscoveryResponse and Resource). Both responses have the
// first four, under the same numbers.
const (
	fieldResponseVersion   protowire.Number = 1
	fieldResponseResources protowire.Number = 2
	fieldResponseType      protowire.Number = 4
	fieldResponseNonce     protowire.Number = 5
	fieldResponseRemoved   protowire.Number = 6
	fieldResourceVersion   protowire.Number = 1
	fieldResourceBody      protowire.Number = 2
	fieldResourceName      protowire.Number = 3
)

// minSharedBytes is the size below which a copy of a resource is about as small as a reference to it.
const minSharedBytes = 256

// encodedReply is a discovery response in pieces. gRPC reads them after Send has returned, so they must never be modified.
type encodedReply struct {
	pieces mem.BufferSlice
	// tail has the bytes after the last piece.
	tail []byte
}

// encode returns a DeltaDiscoveryResponse or a DiscoveryResponse.
func (r *reply) encode(delta bool) *encodedReply {
	e := &encodedReply{}
	e.addString(fieldResponseVersion, r.version)
	for _, resource := range r.resources {
		e.addResource(resource, delta)
	}
	e.addString(fieldResponseType, r.typeURL)
	e.addString(fieldResponseNonce, r.nonce)
	if delta {
		for _, name := range r.removed {
			e.addString(fieldResponseRemoved, name)
		}
	}
	e.endPiece()
	return e
}

// addResource adds an Any, which the delta protocol wraps in a Resource.
func (e *encodedReply) addResource(r *ir.Resource, delta bool) {
	var ownName []byte
	if isNamedAfterGuards(r) { // It shares the encoding of the given route configuration, which has another name.
		ownName = appendName(nil, r.Name)
	}
	valueSize := len(r.Value) + len(ownName)
	anySize := fieldSize(len(r.Type)) + fieldSize(valueSize)
	if delta {
		e.addHeader(fieldResponseResources, fieldSize(len(r.Version))+fieldSize(len(r.Name))+fieldSize(anySize))
		e.addString(fieldResourceVersion, r.Version)
		e.addString(fieldResourceName, r.Name)
		e.addHeader(fieldResourceBody, anySize)
	} else {
		e.addHeader(fieldResponseResources, anySize)
	}
	e.addString(fieldAnyType, r.Type)
	e.addHeader(fieldAnyValue, valueSize)
	if len(r.Value) < minSharedBytes {
		e.tail = append(e.tail, r.Value...)
	} else {
		e.endPiece()
		e.pieces = append(e.pieces, mem.SliceBuffer(r.Value))
	}
	e.tail = append(e.tail, ownName...)
}

// fieldSize returns the size of a length-delimited field whose number is below 16, so that its tag has one byte.
func fieldSize(content int) int { return 1 + protowire.SizeBytes(content) }

func (e *encodedReply) addHeader(field protowire.Number, size int) {
	e.tail = protowire.AppendTag(e.tail, field, protowire.BytesType)
	e.tail = protowire.AppendVarint(e.tail, uint64(size))
}

func (e *encodedReply) addString(field protowire.Number, value string) {
	e.addHeader(field, len(value))
	e.tail = append(e.tail, value...)
}

func (e *encodedReply) endPiece() {
	e.pieces = append(e.pieces, mem.SliceBuffer(e.tail))
	e.tail = nil
}

// sendCopy decodes the response into message and sends that, for a gRPC server without sharingCodec.
func (e *encodedReply) sendCopy(g grpc.ServerStream, message proto.Message) error {
	if err := proto.Unmarshal(e.pieces.Materialize(), message); err != nil {
		return err
	}
	return g.SendMsg(message)
}

// sharingCodec is gRPC's protobuf codec, except that it passes an encodedReply through. It is an option of this package's own gRPC
// servers, because a registered codec would reach every client and server of an embedding program.
type sharingCodec struct{ encoding.CodecV2 }

func newSharingCodec() sharingCodec { return sharingCodec{encoding.GetCodecV2(grpcproto.Name)} }

// Marshal implements encoding.CodecV2.
func (c sharingCodec) Marshal(message any) (mem.BufferSlice, error) {
	if e, ok := message.(*encodedReply); ok {
		return e.pieces, nil
	}
	return c.CodecV2.Marshal(message)
}

func isNamedAfterGuards(r *ir.Resource) bool {
	return r.Type == ir.TypeRouteConfig && strings.Contains(r.Name, ir.GuardsMark)
}

// appendName appends a resource's field for its name. That renames an encoded resource, because the last value of a field counts.
func appendName(message []byte, name string) []byte {
	message = protowire.AppendTag(message, fieldName, protowire.BytesType)
	return protowire.AppendString(message, name)
}
