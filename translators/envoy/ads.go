package envoy

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"maps"
	"slices"
	"strings"

	bootstrapv3 "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// WriteADS writes ads.json: {"version": ..., "resources": {type URL: [resource, ...]}}, sorted by type URL and name. Each resource is
// protobuf JSON with an "@type", indented by two spaces. It returns an error if w does, or if a resource's type is not linked into the
// binary.
func WriteADS(w io.Writer, set ir.ResourceSet, version string) error {
	set = withoutUnusedSlots(new(guards.Credentials).Inline(guards.WithoutPasswordFiles(set)))
	set = guards.WithAsyncFetch(set)
	resources := map[string][]protoJSON{}
	for url, list := range set {
		resources[url] = make([]protoJSON, len(list))
		for i, r := range list {
			resources[url][i] = protoJSON{&anypb.Any{TypeUrl: r.Type, Value: r.Value}}
		}
	}
	return writeJSON(w, struct {
		Version   string                 `json:"version"`
		Resources map[string][]protoJSON `json:"resources"`
	}{version, resources})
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
	for _, url := range slices.Sorted(maps.Keys(set)) {
		hash.Add(wire.Hash([]byte(url)))
		for _, r := range set[url] {
			hash.Add(wire.Hash([]byte(r.Name)))
			hash.Add(wire.Hash([]byte(r.Version)))
		}
	}
	return wire.Version(hash.Sum())
}

// WriteBootstrap writes a bootstrap as protobuf JSON, indented by two spaces.
func WriteBootstrap(w io.Writer, b *bootstrapv3.Bootstrap) error { return writeJSON(w, protoJSON{b}) }

// protoJSON is a message in its protobuf JSON form.
type protoJSON struct{ message proto.Message }

// An encoder holds a whole value in its buffer, and growing that for a large message would take an eighth of a compile.
const (
	// jsonFactor estimates the size of compact JSON from that of the binary encoding.
	jsonFactor = 2
	// JSON above maxWholeJSON bytes is indented in parts. At partDepth, those are the filter chains of a bootstrap.
	maxWholeJSON = 64 << 10
	partDepth    = 5
)

// MarshalJSONTo implements json.MarshalerTo.
func (p protoJSON) MarshalJSONTo(to *jsontext.Encoder) error {
	text, err := protojson.MarshalOptions{}.MarshalAppend(make([]byte, 0, jsonFactor*proto.Size(p.message)), p.message)
	if err != nil {
		return err
	}
	if len(text) <= maxWholeJSON {
		return to.WriteValue(text)
	}
	return copyInParts(to, jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true)))
}

// copyInParts copies the values at partDepth as a whole, and the levels above them token by token.
func copyInParts(to *jsontext.Encoder, from *jsontext.Decoder) error {
	for {
		var err error
		if kind := from.PeekKind(); from.StackDepth() < partDepth || kind == '}' || kind == ']' {
			err = copyNext(from.ReadToken, to.WriteToken)
		} else {
			err = copyNext(from.ReadValue, to.WriteValue)
		}
		if err != nil || from.StackDepth() == 0 {
			return err
		}
	}
}

func copyNext[T any](read func() (T, error), write func(T) error) error {
	next, err := read()
	if err != nil {
		return err
	}
	return write(next)
}

// writeJSON writes the same bytes in every build. It replaces the white space of protojson, which is unstable on purpose.
func writeJSON(w io.Writer, value any) error {
	encoder := jsontext.NewEncoder(w, jsontext.WithIndent("  "), jsontext.AllowDuplicateNames(true)) // protojson writes none, so skip the check
	return json.MarshalEncode(encoder, value, json.Deterministic(true))
}
