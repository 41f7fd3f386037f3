package v2

import (
	"encoding/json/jsontext"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
)

// Revert converts a v3alpha1 spec of the kind to v2, following Emissary's own conversion. It never fails, and leaves
// unrecognized values unchanged. It drops fields that v2 cannot represent, so a caller that needs them must preserve them.
func Revert(kind string, spec jsontext.Value) jsontext.Value {
	o, ok := jsonobject.Parse(spec)
	if !ok {
		return spec
	}
	c := converter{Object: &o}
	for _, r := range renamed[kind] {
		if r[0] != "selector" {
			o.Delete(r[0])
		} else if v := o.Get(r[1]); v == nil || v.Kind() == 'n' {
			continue // keep v3alpha1's selector, which applies if there is no mappingSelector
		}
		o.Rename(r[1], r[0])
	}
	c.mark()
	switch kind {
	case "AuthService":
		c.revertTLS("auth_service", true)
	case "RateLimitService":
		c.revertTLS("service", true)
	case "TCPMapping":
		c.revertTLS("service", false)
	case "Host":
		c.within("tls", func(tls converter) { tls.Rename("crl_secret", "v3CRLSecret") })
	case "Mapping":
		c.revertMapping()
	case "TracingService":
		c.within("config", func(config converter) { config.Rename("propagation_modes", "v3PropagationModes") })
		tags, ok := tagsOf(c.Get("tag_headers"))
		if c.Delete("tag_headers"); ok && (!c.Has("v3CustomTags") || c.Get("v3CustomTags").Kind() == 'n') {
			c.Set("v3CustomTags", tags)
		}
	}
	return o.Encode()
}

// markedDefault represents an absent v3alpha1 ambassador_id in v2.
var markedDefault = jsonobject.EncodeList([]jsontext.Value{jsonobject.Quote(Marker + "default")})

// mark prefixes each ambassador_id with Marker, so that consumers that read only v2 ignore the object.
func (c converter) mark() {
	AmbassadorID(c.Object)
	ids := c.Get("ambassador_id")
	if ids == nil || ids.Kind() == 'n' {
		c.Set("ambassador_id", markedDefault)
		return
	}
	items, ok := jsonobject.ParseList(ids)
	if !ok {
		return
	}
	for i, item := range items {
		if id, ok := jsonobject.Text(item); ok {
			items[i] = jsonobject.Quote(Marker + id)
		}
	}
	c.Set("ambassador_id", jsonobject.EncodeList(items))
}

// revertTLS restores the spelling of tls and service from v2ExplicitTLS, unless that would change whether TLS is
// originated. v2 originates TLS if tls is true or a name, or if the service starts with https://. The service of a v2
// TCPMapping has no scheme.
func (c converter) revertTLS(service string, hasScheme bool) {
	record, _ := jsonobject.Parse(c.Delete("v2ExplicitTLS"))
	tls := c.Get("tls")
	name, isText := jsonobject.Text(tls)
	if tls != nil && tls.Kind() != 'n' && !isText {
		return // not valid v3alpha1
	}
	address, isAddress := jsonobject.Text(c.Get(service))
	scheme, bare := splitScheme(address)
	secure := strings.EqualFold(scheme, "https://")
	explicit := name != ""
	if !explicit {
		c.Delete("tls")
		switch spelling, _ := jsonobject.Text(record.Get("tls")); spelling {
		case "null":
			c.Set("tls", jsontext.Value("null"))
		case "string":
			c.Set("tls", jsonobject.Quote(""))
		case "bool:false":
			c.Set("tls", jsontext.Value("false"))
		case "bool:true":
			if explicit = secure; explicit {
				c.Set("tls", jsontext.Value("true"))
			}
		}
	}
	originalScheme, recorded := jsonobject.Text(record.Get("serviceScheme"))
	if _, rest := splitScheme(originalScheme); rest != "" {
		recorded = false // not a valid scheme
	}
	if !hasScheme {
		originalScheme, recorded = "", true
	}
	if isAddress && recorded && (explicit || strings.EqualFold(originalScheme, "https://") == secure) {
		c.Set(service, jsonobject.Quote(originalScheme+bare))
	}
}

// tagsOf converts v2's tag_headers to custom tags.
func tagsOf(headers jsontext.Value) (jsontext.Value, bool) {
	items, ok := jsonobject.ParseList(headers)
	if !ok {
		return nil, false
	}
	tags := make([]jsontext.Value, len(items))
	for i, header := range items {
		name := jsonobject.Object{{Name: "name", Value: header}}
		tags[i] = jsonobject.Object{{Name: "tag", Value: header}, {Name: "request_header", Value: name.Encode()}}.Encode()
	}
	return jsonobject.EncodeList(tags), true
}
