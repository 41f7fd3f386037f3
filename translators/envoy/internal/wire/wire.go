// Package wire reads, edits and hashes marshalled protobuf messages.
package wire

import (
	"encoding/binary"
	"encoding/hex"
	"strings"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Field numbers that are spliced. Concatenating the encodings of protobuf fields yields a valid message.
const (
	FieldRoutes       protowire.Number = 3 // VirtualHost.routes
	FieldVirtualHosts protowire.Number = 2 // RouteConfiguration.virtual_hosts
	FieldChains       protowire.Number = 3 // Listener.filter_chains
)

// AppendFramed appends a length-delimited field with its tag and length.
func AppendFramed(b []byte, number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, number, protowire.BytesType), value)
}

// Hash returns the content hash from which versions and unit IDs are made.
func Hash(b []byte) uint64 { return xxhash.Sum64(b) }

// HashCombiner hashes a sequence of hashes, so that a spliced resource can be versioned without reading all its bytes.
type HashCombiner struct {
	digest *xxhash.Digest
	buffer [512]byte
	used   int
}

func NewHashCombiner() *HashCombiner { return &HashCombiner{digest: xxhash.New()} }

func (c *HashCombiner) Add(h uint64) {
	if c.used == len(c.buffer) {
		c.flush()
	}
	binary.LittleEndian.PutUint64(c.buffer[c.used:], h)
	c.used += 8
}

func (c *HashCombiner) flush() {
	_, _ = c.digest.Write(c.buffer[:c.used]) // never fails
	c.used = 0
}

func (c *HashCombiner) Sum() uint64 {
	c.flush()
	return c.digest.Sum64()
}

// Version formats a hash as a resource version.
func Version(h uint64) string {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], h)
	return hex.EncodeToString(b[:])
}

// Deterministic gives equal messages equal bytes.
var Deterministic = proto.MarshalOptions{Deterministic: true}

// TypePrefix starts the type URL of an Any.
const TypePrefix = "type.googleapis.com/"

// WithMessage returns a copy of the resource with m as its content.
func WithMessage(r *ir.Resource, m proto.Message) *ir.Resource {
	value, err := Deterministic.Marshal(m)
	if err != nil {
		return r // cannot happen for a decoded message
	}
	fit := *r
	fit.Value, fit.Version = value, Version(Hash(value))
	return &fit
}

// UnitID combines a unit's kind, its content hash and the hash of its ir.Unit.Frame, which is 0 without a frame.
func UnitID(kind ir.UnitKind, hash, frame uint64) uint64 {
	var b [24]byte
	binary.LittleEndian.PutUint64(b[:], xxhash.Sum64String(string(kind)))
	binary.LittleEndian.PutUint64(b[8:], hash)
	binary.LittleEndian.PutUint64(b[16:], frame)
	return Hash(b[:])
}

// ErrorText returns the message of a protobuf error without its prefix. The library uses a non-breaking space there in some builds.
func ErrorText(err error) string {
	return strings.TrimPrefix(strings.ReplaceAll(err.Error(), "\u00a0", " "), "proto: ")
}
