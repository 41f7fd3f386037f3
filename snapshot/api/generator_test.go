package api_test

import (
	"encoding/json"
	"encoding/json/jsontext"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// generator builds objects from bytes. Each choice consumes a byte. When none is left, it chooses the first option.
type generator struct {
	bytes []byte
	kind  string
}

func (d *generator) intN(n int) int {
	if len(d.bytes) == 0 {
		return 0
	}
	b := d.bytes[0]
	d.bytes = d.bytes[1:]
	return int(b) % n
}

// pick chooses one of several.
func pick[T any](d *generator, of ...T) T { return of[d.intN(len(of))] }

// convertible lists the kinds, and the versions of each.
var convertible = map[string][]string{
	"AuthService": {"v1", "v2", "v3alpha1"}, "ConsulResolver": {"v1", "v2", "v3alpha1"}, "DevPortal": {"v1", "v2", "v3alpha1"},
	"Host": {"v2", "v3alpha1"}, "KubernetesEndpointResolver": {"v1", "v2", "v3alpha1"},
	"KubernetesServiceResolver": {"v1", "v2", "v3alpha1"}, "Listener": {"v3alpha1"}, "LogService": {"v1", "v2", "v3alpha1"},
	"Mapping": {"v1", "v2", "v3alpha1"}, "Module": {"v1", "v2", "v3alpha1"}, "RateLimitService": {"v1", "v2", "v3alpha1"},
	"TCPMapping": {"v1", "v2", "v3alpha1"}, "TLSContext": {"v1", "v2", "v3alpha1"}, "TracingService": {"v1", "v2", "v3alpha1"},
}

// spelledInV2 maps the names of v3alpha1's fields to their v2 names, by kind, at any depth of the spec.
var spelledInV2 = map[string]map[string]string{
	"AuthService":      {"stats_name": "v3StatsName", "circuit_breakers": "v3CircuitBreakers"},
	"Host":             {"mappingSelector": "selector", "crl_secret": "v3CRLSecret"},
	"LogService":       {"stats_name": "v3StatsName", "protocol_version": "v3ProtocolVersion"},
	"Mapping":          {"stats_name": "v3StatsName", "health_checks": "v3health_checks", "hostname": "host"},
	"RateLimitService": {"stats_name": "v3StatsName", "grpc": "v3GRPC"},
	"TCPMapping":       {"stats_name": "v3StatsName"},
	"TLSContext":       {"crl_secret": "v3CRLSecret"},
	"TracingService":   {"stats_name": "v3StatsName", "custom_tags": "v3CustomTags", "propagation_modes": "v3PropagationModes"},
}

// unknownFields are field names that at least one version does not have.
var unknownFields = []string{"ambassadorId", "v3StatsName", "stats_name", "v2ExplicitTLS", "v2BoolHeaders", "host", "hostname", "selector",
	"mappingSelector", "v3CRLSecret", "crl_secret", "tag_headers", "v3CustomTags", "custom_tags", "v3health_checks", "unknown", "", "a.b/c"}

var texts = []string{"", "a", "*", "https://a", "HTTP://a:80", "hTTps://", "default", "--apiVersion-v3alpha1-only--default",
	"--apiVersion-v3alpha1-only--edge", "_skip_mapping_with_empty_host_", "a,b", ".*", "string", "null", "bool:true", "bool:false",
	"source_cluster", "remote_address", "generic_key", "v2Unrecognized", "http://", "é\u2028\"\\", "*.example.com"}

var keys = []string{"a", "x-b", "", "generic_key", "remote_address", "header", "v3Key", "v2Unrecognized", "é"}

// object generates an object of the kind and version. Most values follow the schema, and a few violate it.
func (d *generator) object(kind, version string) jsontext.Value {
	d.kind = kind
	metadata := map[string]any{"name": "a", "namespace": "b", "labels": map[string]any{"l": "m"}, "uid": "u"}
	if d.intN(3) == 0 {
		metadata["annotations"] = map[string]any{"c": pick(d, texts...)}
	}
	o := map[string]any{"apiVersion": "getambassador.io/" + version, "kind": kind, "metadata": metadata}
	switch d.intN(16) {
	case 1:
	case 2:
		o["spec"] = d.arbitrary(2)
	default:
		o["spec"] = d.spec(kind, version != "v3alpha1")
	}
	if d.intN(4) == 0 {
		o["status"] = map[string]any{"state": "Running"}
	}
	text, err := json.Marshal(o)
	if err != nil {
		panic(err)
	}
	return text
}

func (d *generator) spec(kind string, old bool) map[string]any {
	spec := map[string]any{}
	t := reflect.TypeOf(v3alpha1.New(snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: kind})).Elem()
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if d.intN(3) != 0 && t.NumField() > 3 {
			continue
		}
		if other, has := spelledInV2[kind][name]; has && old && d.intN(8) != 0 {
			spec[other] = d.value(f.Type, name, old, 4)
		} else {
			spec[name] = d.value(f.Type, name, old, 4)
		}
	}
	for d.intN(4) == 1 {
		spec[pick(d, unknownFields...)] = d.arbitrary(3)
	}
	return spec
}

// value generates a value of the type. For the older versions, it also generates their alternative shapes.
func (d *generator) value(t reflect.Type, name string, old bool, depth int) any {
	if d.intN(12) == 1 || depth == 0 {
		return d.arbitrary(depth)
	}
	text := func() any { return pick(d, texts...) }
	if old {
		switch name {
		case "tls":
			if t.Kind() == reflect.String {
				return pick[any](d, true, false, "", nil, "context", text())
			}
		case "ambassador_id", "remove_request_headers", "remove_response_headers", "methods", "exposed_headers", "origins":
			return pick[any](d, text(), []any{text(), text()}, []any{})
		case "headers", "query_parameters":
			return d.members(func() any { return pick[any](d, true, text(), false, nil) })
		case "add_request_headers", "add_response_headers":
			return d.members(func() any {
				return pick[any](d, text(), map[string]any{"value": text(), "append": pick(d, true, false)}, nil, map[string]any{})
			})
		case "labels":
			return d.members(func() any { return []any{d.members(d.oldLabels), d.members(d.oldLabels)} })
		}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return d.value(t.Elem(), name, old, depth)
	case reflect.Bool:
		return pick(d, true, false)
	case reflect.String:
		return text()
	case reflect.Int32, reflect.Int64, reflect.Uint32:
		return pick(d, 0, 80, 301, -1, 1<<40)
	case reflect.Slice:
		if t == reflect.TypeFor[jsontext.Value]() {
			return d.arbitrary(depth)
		}
		list := []any{}
		for range d.intN(3) {
			list = append(list, d.value(t.Elem(), "", old, depth-1))
		}
		return list
	case reflect.Map:
		return d.members(func() any { return d.value(t.Elem(), "", old, depth-1) })
	case reflect.Struct:
		o := map[string]any{}
		for f := range t.Fields() {
			inner, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if d.intN(2) == 0 {
				if other, has := spelledInV2[d.kind][inner]; has && old && d.intN(4) != 0 {
					inner = other
				}
				o[inner] = d.value(f.Type, inner, old, depth-1)
			}
		}
		return o
	}
	return d.arbitrary(depth)
}

func (d *generator) oldLabels() any {
	label := func() any {
		return pick[any](d, pick(d, texts...), map[string]any{"generic_key": pick(d, texts...), "v3Key": pick(d, texts...)},
			d.members(func() any {
				return map[string]any{"header": pick(d, texts...), "omit_if_not_present": pick[any](d, true, false, nil)}
			}))
	}
	return []any{label(), label()}
}

func (d *generator) members(value func() any) map[string]any {
	o := map[string]any{}
	for range d.intN(4) {
		o[pick(d, keys...)] = value()
	}
	return o
}

// arbitrary generates a value of any type.
func (d *generator) arbitrary(depth int) any {
	switch n := d.intN(8); {
	case n == 0:
		return nil
	case n == 1:
		return pick(d, true, false)
	case n == 2:
		return pick(d, json.Number("1.50"), "1e400", json.Number("-0"), json.Number("12345678901234567890"))
	case n == 3 && depth > 0:
		return []any{d.arbitrary(depth - 1), d.arbitrary(depth - 1)}
	case n == 4 && depth > 0:
		return d.members(func() any { return d.arbitrary(depth - 1) })
	case n == 5:
		return []any{}
	case n == 6:
		return map[string]any{}
	}
	return pick(d, texts...)
}

// kindsInOrder are the kinds of convertible, sorted.
func kindsInOrder() []string {
	var all []string
	for kind := range convertible {
		all = append(all, kind)
	}
	slices.Sort(all)
	return all
}
