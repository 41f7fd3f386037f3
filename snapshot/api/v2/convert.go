// Package v2 converts Emissary's custom resources from getambassador.io/v2 to v3alpha1. It follows Emissary's own
// conversion, except where that loses data or is nondeterministic. A comment marks each such difference.
package v2

import (
	"encoding/json/jsontext"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
)

// Marker is the prefix that Emissary adds to every ambassador_id when it converts v3alpha1 to v2, so that v2 consumers
// ignore the object. It has no effect in v3alpha1.
const Marker = "--apiVersion-v3alpha1-only--"

// renamed lists, by kind, pairs of a field's names in v2 and v3alpha1. Most of these fields were added in v3alpha1, and v2
// stores them under a prefixed name.
var renamed = map[string][][2]string{
	"AuthService":      {{"v3StatsName", "stats_name"}, {"v3CircuitBreakers", "circuit_breakers"}},
	"LogService":       {{"v3ProtocolVersion", "protocol_version"}, {"v3StatsName", "stats_name"}},
	"Mapping":          {{"v3health_checks", "health_checks"}, {"v3StatsName", "stats_name"}},
	"RateLimitService": {{"v3StatsName", "stats_name"}, {"v3GRPC", "grpc"}},
	"TCPMapping":       {{"v3StatsName", "stats_name"}},
	"TLSContext":       {{"v3CRLSecret", "crl_secret"}},
	"TracingService":   {{"v3StatsName", "stats_name"}, {"v3CustomTags", "custom_tags"}},
	"Host":             {{"selector", "mappingSelector"}},
}

// v3OnlyFields lists, by kind, the other fields that only v3alpha1 has.
var v3OnlyFields = map[string][]string{
	"AuthService":      {"v2ExplicitTLS"},
	"Mapping":          {"hostname", "v2ExplicitTLS", "v2BoolHeaders", "v2BoolQueryParameters"},
	"RateLimitService": {"v2ExplicitTLS"},
	"TCPMapping":       {"v2ExplicitTLS"},
}

// Convert converts a spec of the kind to v3alpha1. It never fails: unrecognized values are left for v3alpha1's validation.
// It calls warn, with the v2 path, for each field that changes its meaning or is dropped.
func Convert(kind string, spec jsontext.Value, warn func(path, message, help string)) jsontext.Value {
	return convert(kind, spec, nil, warn)
}

func convert(kind string, spec jsontext.Value, mixed *mixedSpec, warn func(path, message, help string)) jsontext.Value {
	o, ok := jsonobject.Parse(spec)
	if !ok {
		return spec
	}
	c := converter{&o, warn, mixed}
	for _, r := range renamed[kind] {
		c.renameToV3("spec.", r[1], r[0])
	}
	for _, name := range v3OnlyFields[kind] {
		c.dropV3Field("spec.", name, "")
	}
	AmbassadorID(&o)
	switch kind {
	case "AuthService":
		c.tls("auth_service", true)
	case "RateLimitService":
		c.tls("service", true)
	case "TCPMapping":
		c.tls("service", false)
	case "Host":
		c.within("tls", func(tls converter) { tls.renameToV3("spec.tls.", "crl_secret", "v3CRLSecret") })
	case "Mapping":
		c.mapping()
	case "TracingService":
		c.tracing()
	}
	return o.Encode()
}

// converter edits one object.
type converter struct {
	*jsonobject.Object
	warn func(path, message, help string)
	// mixed is nil if the fields of v3alpha1 are to be dropped.
	mixed *mixedSpec
}

// renameToV3 renames a field from its v2 spelling to its v3alpha1 name.
func (c converter) renameToV3(path, name, spelling string) {
	c.dropV3Field(path, name, spelling)
	switch {
	case c.preferV3() && spelling == "selector": // also a field of v3alpha1
	case c.Has(name):
		c.Delete(spelling)
	default:
		c.Rename(spelling, name)
	}
}

// dropV3Field drops a field of v3alpha1 from a v2 object, as the API server does, unless the spec is mixed.
func (c converter) dropV3Field(path, name, spelling string) {
	if c.mixed != nil && c.Has(name) {
		c.keepV3Field(path, name, spelling)
		return
	}
	if c.Delete(name) == nil {
		return
	}
	help := "use apiVersion getambassador.io/v3alpha1"
	if spelling != "" {
		help += ", or the field's name in v2, " + spelling
	} else if name == "hostname" {
		help += ", or the field host"
	}
	c.warn(path+name, "unknown field in getambassador.io/v2; it has no effect", help)
}

// within edits the object that a member holds.
func (c converter) within(name string, edit func(converter)) {
	if inner, ok := jsonobject.Parse(c.Get(name)); ok {
		edit(converter{&inner, c.warn, c.mixed})
		c.Set(name, inner.Encode())
	}
}

// AmbassadorID converts a string in ambassador_id to a list, adds the items of the alias ambassadorId, and removes Marker.
func AmbassadorID(o *jsonobject.Object) {
	ids := asList(o.Get("ambassador_id"))
	if alias := o.Get("ambassadorId"); alias != nil {
		more, ok := jsonobject.ParseList(asList(alias))
		have, _ := jsonobject.ParseList(ids)
		if ok && (ids == nil || ids.Kind() == 'n' || have != nil) {
			o.Delete("ambassadorId")
			ids = jsonobject.EncodeList(append(have, more...))
		}
	}
	items, ok := jsonobject.ParseList(ids)
	if !ok {
		return
	}
	if len(items) == 1 && string(items[0]) == string(jsonobject.Quote(Marker+"default")) {
		o.Delete("ambassador_id") // this is how v2 stores an absent ambassador_id
		return
	}
	for i, item := range items {
		if id, ok := jsonobject.Text(item); ok {
			items[i] = jsonobject.Quote(strings.TrimPrefix(id, Marker))
		}
	}
	o.Set("ambassador_id", jsonobject.EncodeList(items))
}

// asList wraps a string in a list. It returns other values unchanged.
func asList(v jsontext.Value) jsontext.Value {
	if v.Kind() == '"' {
		return jsonobject.EncodeList([]jsontext.Value{v})
	}
	return v
}

// lists applies asList to the named members.
func (c converter) lists(names ...string) {
	for _, name := range names {
		if v := c.Get(name); v != nil {
			c.Set(name, asList(v))
		}
	}
}

// tls converts v2's fields tls and service. A non-empty string in tls names a TLSContext. Otherwise TLS is originated if
// the service starts with https:// or tls is true. v3alpha1 expresses that only with the scheme, so v2ExplicitTLS records
// the original spelling. It includes serviceScheme only if keepScheme is set.
func (c converter) tls(service string, keepScheme bool) {
	tls := c.Get("tls")
	if c.preferV3() && !isBool(tls) {
		return
	}
	name, isText := jsonobject.Text(tls)
	if name != "" {
		c.Set("v2ExplicitTLS", jsontext.Value(`{}`))
		return
	}
	var record jsonobject.Object
	switch {
	case tls == nil:
	case isText:
		record.Set("tls", jsonobject.Quote("string"))
	case tls.Kind() == 't', tls.Kind() == 'f':
		record.Set("tls", jsonobject.Quote("bool:"+string(tls)))
	case tls.Kind() == 'n':
		record.Set("tls", jsonobject.Quote("null"))
	default:
		return // neither a string nor a boolean, so v3alpha1's validation rejects it
	}
	c.Delete("tls")
	if address, ok := jsonobject.Text(c.Get(service)); ok && tls.Kind() == 't' {
		if scheme, bare := splitScheme(address); !strings.EqualFold(scheme, "https://") {
			c.Set(service, jsonobject.Quote("https://"+bare))
			if keepScheme {
				record.Set("serviceScheme", jsonobject.Quote(scheme))
			}
		}
	}
	if len(record) > 0 {
		c.Set("v2ExplicitTLS", record.Encode())
	}
}

// splitScheme cuts "http://" or "https://", in any case, from a service.
func splitScheme(service string) (scheme, bare string) {
	for _, s := range []string{"https://", "http://"} {
		if len(service) >= len(s) && strings.EqualFold(service[:len(s)], s) {
			return service[:len(s)], service[len(s):]
		}
	}
	return "", service
}

// tracing converts tag_headers to custom_tags. If both are set, custom_tags takes precedence.
func (c converter) tracing() {
	c.within("config", func(config converter) { config.renameToV3("spec.config.", "propagation_modes", "v3PropagationModes") })
	tags, ok := tagsOf(c.Get("tag_headers"))
	if !ok || c.preferV3() {
		return
	}
	c.Delete("tag_headers")
	if v := c.Get("custom_tags"); v != nil && v.Kind() != 'n' {
		c.warn("spec.tag_headers", "tag_headers and v3CustomTags are both set; tag_headers has no effect", "name the headers in v3CustomTags")
		return
	}
	c.Set("custom_tags", tags)
}
