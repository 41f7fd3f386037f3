package wasmoutput

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
)

// extensionFields are the fields of type Any in which Envoy accepts a TypedStruct in place of the message.
var extensionFields = []protoreflect.Name{"typed_config", "typed_per_filter_config", "config"}

// unmarshal decodes protobuf JSON. The configuration of an extension whose type is not linked in becomes a TypedStruct, which only
// Envoy can validate.
func unmarshal(text []byte, m proto.Message) error {
	err := protojson.Unmarshal(text, m)
	if err == nil {
		return nil
	}
	var document map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&document) != nil || !wrapUnlinked(document, m.ProtoReflect().Descriptor()) {
		return describeError(err, text)
	}
	if text, err = json.Marshal(document); err != nil {
		return err
	}
	if err := protojson.Unmarshal(text, m); err != nil {
		return describeError(err, text)
	}
	return nil
}

// wrapUnlinked puts the unlinked extensions of a message into TypedStructs, and reports whether there were any. It follows the
// descriptor, because "@type" has no meaning in a Struct, such as metadata or the value of a TypedStruct.
func wrapUnlinked(message map[string]any, d protoreflect.MessageDescriptor) (wrapped bool) {
	if d.FullName().Parent() == "google.protobuf" {
		return false
	}
	// Envoy skips an optional extension that it does not know, so nothing would report a guard with a misspelled type.
	isOptional := message["isOptional"] == true || message["is_optional"] == true
	for name, value := range message {
		field := d.Fields().ByJSONName(name)
		if field == nil {
			field = d.Fields().ByTextName(name)
		}
		if field == nil {
			continue // protojson reports it
		}
		mayWrap := !isOptional && slices.Contains(extensionFields, field.Name())
		elementType, elements := messagesOf(field, value)
		for _, element := range elements {
			if object, ok := element.(map[string]any); ok && elementType != nil {
				wrapped = wrapElement(object, elementType, mayWrap) || wrapped
			}
		}
	}
	return wrapped
}

// messagesOf returns the type and the elements of a field's JSON value. The type is nil if they are not messages.
func messagesOf(field protoreflect.FieldDescriptor, value any) (protoreflect.MessageDescriptor, []any) {
	if entries, ok := value.(map[string]any); ok && field.IsMap() {
		return field.MapValue().Message(), slices.Collect(maps.Values(entries))
	}
	if list, ok := value.([]any); ok {
		return field.Message(), list
	}
	return field.Message(), []any{value}
}

// wrapElement is wrapUnlinked for a message that may be an Any. mayWrap is set if a TypedStruct can replace it.
func wrapElement(object map[string]any, d protoreflect.MessageDescriptor, mayWrap bool) bool {
	url, hasType := object["@type"].(string)
	if d.FullName() != "google.protobuf.Any" || !hasType {
		return wrapUnlinked(object, d)
	}
	if linked, err := protoregistry.GlobalTypes.FindMessageByURL(url); err == nil {
		return wrapUnlinked(object, linked.Descriptor())
	}
	if !mayWrap {
		return false
	}
	// Envoy resolves the types within the value itself.
	value := maps.Clone(object)
	delete(value, "@type")
	clear(object)
	object["@type"] = wire.TypePrefix + "xds.type.v3.TypedStruct"
	object["typeUrl"] = url
	object["value"] = value
	return true
}
