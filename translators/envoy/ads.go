package envoy

import (
	"bufio"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	bootstrapv3 "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/envoy/wirejson"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxInlineSize is the largest encoded message that is written on one line. It fits a typical route or cluster.
const maxInlineSize = 512

const writeBufferSize = 64 << 10

// WriteADS writes ads.json: {"version": ..., "resources": {type URL: [resource, ...]}}, sorted by type URL and name. Each resource is
// protobuf JSON with an "@type", indented by two spaces, with short messages on one line. It returns an error if w does, or if a
// resource's type is not linked into the binary.
func WriteADS(w io.Writer, set ir.ResourceSet, version string) error {
	set = withoutUnusedSlots(new(guards.Credentials).Inline(guards.WithoutPasswordFiles(set)))
	set = guards.WithAsyncFetch(set)
	c := wirejson.Encoder{Options: wirejson.Options{Multiline: true, Depth: 3, Inline: maxInlineSize}}
	out := bufio.NewWriterSize(w, writeBufferSize)
	out.WriteString("{\n  \"version\": " + strconv.Quote(version) + ",\n  \"resources\": {")
	for i, url := range wire.SortedKeys(set) {
		if i > 0 {
			out.WriteByte(',')
		}
		out.WriteString("\n    " + strconv.Quote(url) + ": [")
		for j, r := range set[url] {
			if j > 0 {
				out.WriteByte(',')
			}
			out.WriteString("\n      ")
			if err := c.WriteAny(out, r.Type, r.Value); err != nil {
				return err
			}
		}
		if len(set[url]) > 0 {
			out.WriteString("\n    ")
		}
		out.WriteByte(']')
	}
	if len(set) > 0 {
		out.WriteString("\n  ")
	}
	out.WriteString("}\n}\n")
	return out.Flush()
}

// withoutUnusedSlots returns a set that has each slot only where its listeners read it: in ECDS or in the route configuration.
func withoutUnusedSlots(set ir.ResourceSet) ir.ResourceSet {
	isSlot := func(r *ir.Resource) bool { return strings.HasPrefix(r.Name, guards.SlotPrefix) }
	if !slices.ContainsFunc(set[ir.TypeExtension], isSlot) {
		return set
	}
	if slices.ContainsFunc(set[ir.TypeListener], guards.HasSlotLoader) {
		return guards.WithSlotsInECDS(set)
	}
	set = maps.Clone(set)
	set[ir.TypeExtension] = slices.DeleteFunc(slices.Clone(set[ir.TypeExtension]), isSlot)
	return set
}

// Version is the version of a whole set: a hash of the types, names and versions of its resources.
func Version(set ir.ResourceSet) string {
	hash := wire.NewHashCombiner()
	for _, url := range wire.SortedKeys(set) {
		hash.Add(wire.Hash([]byte(url)))
		for _, r := range set[url] {
			hash.Add(wire.Hash([]byte(r.Name)))
			hash.Add(wire.Hash([]byte(r.Version)))
		}
	}
	return wire.Version(hash.Sum())
}

// WriteBootstrap writes a bootstrap as protobuf JSON, indented by two spaces.
func WriteBootstrap(w io.Writer, b *bootstrapv3.Bootstrap) error {
	encoded, err := wire.Deterministic.Marshal(b)
	if err != nil {
		return err
	}
	return writeMessage(w, b.ProtoReflect().Descriptor(), encoded)
}

func writeMessage(w io.Writer, d protoreflect.MessageDescriptor, wire []byte, rewrites ...wirejson.Rewrite) error {
	c := wirejson.Encoder{Options: wirejson.Options{Multiline: true, Inline: maxInlineSize, Rewrites: rewrites}}
	if err := c.WriteMessage(w, d, wire); err != nil {
		return err
	}
	_, err := w.Write([]byte("\n"))
	return err
}
