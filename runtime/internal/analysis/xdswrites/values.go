package xdswrites

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file describes a patch for people. Any text can be a credential, so it shows only what Envoy's schema proves to be none.

// Value is one field that a patch writes.
type Value struct {
	// Field is a name such as "envoy.httpFilters[envoy.filters.http.lua].disabled". It has no position in a list of routes or filters.
	Field string
	// Shown may lack the content that Original has. Replaced is the shown value before the patch, or "".
	Shown, Original, Replaced string
}

// These list fields as "MESSAGE.FIELD".
var (
	shownTexts = strings.Fields(`Filter.name HttpFilter.name ListenerFilter.name AccessLog.name TransportSocket.name TypedExtensionConfig.name
		FilterChain.name VirtualHost.name Route.name VirtualHost.domains FilterChainMatch.server_names
		RouteMatch.prefix RouteMatch.path RouteMatch.path_separated_prefix HeaderValue.key HeaderMatcher.name TlsParameters.ecdh_curves
		RouteConfiguration.request_headers_to_remove RouteConfiguration.response_headers_to_remove
		VirtualHost.request_headers_to_remove VirtualHost.response_headers_to_remove Route.request_headers_to_remove Route.response_headers_to_remove`)
	backendNames = strings.Fields(`RouteAction.cluster ClusterWeight.name RequestMirrorPolicy.cluster EnvoyGrpc.cluster_name HttpUri.cluster`)
	// shownKeys are the maps whose keys name filters or types.
	shownKeys = []protoreflect.Name{"typed_per_filter_config", "typed_extension_protocol_options"}
)

// maxValues bounds the lines of one patch. The last stands for all further fields.
const maxValues = 12

// position is a value's place in Envoy's schema. Where the schema is not known, both descriptors are nil.
type position struct {
	name string
	// field holds the value, which is one of its elements unless isWhole is set. message is the value's type, if it has fields.
	field   protoreflect.FieldDescriptor
	message protoreflect.MessageDescriptor
	isWhole bool
}

func messageOf(typeURL string) protoreflect.MessageDescriptor {
	t, err := protoregistry.GlobalTypes.FindMessageByURL(typeURL)
	if err != nil {
		return nil
	}
	return t.Descriptor()
}

func listedName(f protoreflect.FieldDescriptor) string {
	return string(f.Parent().Name()) + "." + string(f.Name())
}

func lastWord(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

func (at position) isOpaque() bool { return at.field == nil && at.message == nil }

func (at position) isAny() bool {
	return at.message != nil && at.message.FullName() == "google.protobuf.Any"
}

// unpacked returns the position of the message inside an Any.
func (at position) unpacked(typeURL string) position {
	if at.isAny() {
		return position{name: at.name, message: messageOf(typeURL)}
	}
	return at
}

// member returns the position of a field, or of an entry of a map.
func (at position) member(key string) position {
	if at.isWhole && at.field.IsMap() && slices.Contains(shownKeys, at.field.Name()) {
		if messageOf("/"+key) != nil {
			key = lastWord(key)
		}
		return position{name: at.name + "[" + key + "]", message: at.field.MapValue().Message()}
	}
	if at.message == nil || at.message.FullName().Parent() == "google.protobuf" {
		return position{name: at.name}
	}
	f := cmp.Or(at.message.Fields().ByJSONName(key), at.message.Fields().ByTextName(key))
	if f == nil {
		return position{name: at.name}
	}
	next := position{name: at.name + "." + f.JSONName(), field: f, isWhole: f.IsList() || f.IsMap()}
	isCondition := at.message.Name() == "HeaderMatcher" || at.message.Name() == "QueryParameterMatcher"
	switch {
	case isCondition && f.Name() != "name": // Even a number can be a token.
		return position{name: next.name}
	case f.Name() == "typed_config":
		next.name = at.name
	}
	if !next.isWhole {
		next.message = f.Message()
	}
	return next
}

// element returns the position of an element of a list. Its name is that of a filter, a route or a header, and otherwise index.
func (at position) element(l landmark, index string) position {
	if !at.isWhole || !at.field.IsList() {
		return position{name: at.name}
	}
	message := at.field.Message()
	switch {
	case message == nil:
		return position{name: at.name, field: at.field}
	case l.Name != "" && slices.Contains(shownTexts, string(message.Name())+".name"):
		index = l.Name
	case l.Header.Key != "" && message.Name() == "HeaderValueOption":
		index = l.Header.Key
	}
	return position{name: at.name + "[" + index + "]", field: at.field, message: message}
}

// ownerNames start the name of a field. Those of filter chains and routes, which most patches are, need none.
var ownerNames = map[ownerKind]string{
	ofListener: ".listener", ofTable: ".routeConfiguration", ofHost: ".virtualHost", ofCluster: ".cluster", ofEndpoints: ".clusterLoadAssignment",
}

// target returns the position of the written value.
func (p *Patch) target() position {
	at := position{name: "envoy" + ownerNames[p.owner.kind], message: messageOf(resourceType(p.Written))}
	if p.owner.kind <= ofAddedCluster {
		at.name = "envoy." + lastWord(p.Kind) + "[" + p.Name + "]"
	}
	start := at.name
	for i, s := range p.steps {
		isLast := i == len(p.steps)-1
		switch {
		case !s.isElement:
			at = at.member(s.key)
		case isLast && p.inserts():
			at = at.element(parseLandmark(p.After), "+")
		default:
			at = at.element(s.landmark, s.key)
		}
		if !isLast {
			at = at.unpacked(s.Type)
		}
		isProxy := at.message != nil && (at.message.Name() == "HttpConnectionManager" || at.message.Name() == "TcpProxy")
		if i < p.depth || isProxy && p.owner.kind == ofChain {
			at.name = start
		}
	}
	return at
}

// Field names the written field.
func (p *Patch) Field() string { return p.target().name }

// Values describes each field of the written value.
func (x *Index) Values(p *Patch) []Value {
	at := p.target()
	if p.After == nil {
		return []Value{{Field: at.name, Shown: "removed", Original: "removed"}}
	}
	values := x.flatten(at, decode(p.After))
	for _, old := range x.flatten(at, decode(p.Before)) {
		if i := slices.IndexFunc(values, func(v Value) bool { return v.Field == old.Field }); i >= 0 {
			values[i].Replaced = old.Shown
		}
	}
	if len(values) > maxValues {
		rest := Value{Field: at.name + " (further fields)", Shown: matchtext.HiddenValue, Original: encode(values[maxValues-1:])}
		values = append(values[:maxValues-1], rest)
	}
	return values
}

func (x *Index) flatten(at position, value any) (values []Value) {
	if value == nil {
		return nil
	}
	if text, isShown := x.show(at, value); isShown {
		return []Value{{Field: at.name, Shown: text, Original: text}}
	}
	switch value := value.(type) {
	case map[string]any:
		values = x.flattenMembers(at, value)
	case []any:
		for i, element := range value {
			values = append(values, x.flatten(at.element(parseLandmark([]byte(encode(element))), strconv.Itoa(i)), element)...)
		}
	}
	if values == nil || at.isOpaque() {
		return []Value{{Field: at.name, Shown: matchtext.HiddenValue, Original: encode(value)}}
	}
	return values
}

// flattenMembers returns nil if even the keys must stay hidden.
func (x *Index) flattenMembers(at position, object map[string]any) (values []Value) {
	if typeURL, _ := object["@type"].(string); at.isAny() {
		at = at.unpacked(typeURL)
		if at.message == nil {
			return nil
		}
		values = append(values, Value{Field: at.name, Shown: lastWord(typeURL), Original: lastWord(typeURL)})
	}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		if key == "@type" {
			continue
		}
		member := at.member(key)
		if member.isOpaque() && member.name == at.name {
			return nil
		}
		isInName := key == "name" && strings.HasSuffix(at.name, "["+strings.Trim(encode(object[key]), `"`)+"]")
		if !isInName || len(object) == 1 {
			values = append(values, x.flatten(member, object[key])...)
		}
	}
	return values
}

// show returns the text of a boolean, number, enum, duration or listed name, or of a list of those.
func (x *Index) show(at position, value any) (text string, isShown bool) {
	if object, isObject := value.(map[string]any); isObject {
		return "{}", len(object) == 0
	}
	if at.field == nil {
		return "", false
	}
	switch value := value.(type) {
	case []any:
		var texts []string
		for _, element := range value {
			if text, isShown = x.show(at.element(landmark{}, ""), element); !isShown {
				return "", false
			}
			texts = append(texts, text)
		}
		return cmp.Or(strings.Join(texts, ", "), "[]"), true
	case bool, json.Number:
		return encode(value), isScalar(at)
	case string:
		return x.showText(at, value)
	}
	return "", false
}

// isScalar reports whether the schema has a boolean, a number or an enum at the position.
func isScalar(at position) bool {
	kind := at.field.Kind()
	if at.message != nil && at.message.ParentFile().Path() == "google/protobuf/wrappers.proto" {
		kind = at.message.Fields().Get(0).Kind()
	}
	return kind != protoreflect.StringKind && kind != protoreflect.BytesKind && kind != protoreflect.MessageKind
}

func (x *Index) showText(at position, text string) (_ string, isShown bool) {
	switch name := listedName(at.field); {
	case slices.Contains(backendNames, name):
		if c := ir.Find(x.program.Clusters, text); c != nil { // Its name has a hash.
			return routetable.BackendName(c), true
		}
		return text, true
	case slices.Contains(shownTexts, name):
		return text, true
	case at.field.Enum() != nil:
		return text, at.field.Enum().Values().ByName(protoreflect.Name(text)) != nil
	case at.message != nil && at.message.FullName() == "google.protobuf.Duration":
		_, err := time.ParseDuration(text)
		return text, err == nil
	}
	_, err := strconv.ParseFloat(text, 64) // Protobuf JSON quotes large integers.
	return text, err == nil && isScalar(at)
}
