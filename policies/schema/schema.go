// Package schema defines the JSON Schemas of the Rego input and of data.chancery.index. Rules are type-checked against these when
// they are loaded, and people read them with `chancery policy schema`.
package schema

import (
	"encoding"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	networking "k8s.io/api/networking/v1"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// Schema is a JSON schema as plain data.
type Schema = map[string]any

func object(properties Schema) Schema { return Schema{"type": "object", "properties": properties} }
func array(items any) Schema          { return Schema{"type": "array", "items": items} }
func described(text string, s Schema) Schema {
	s = maps.Clone(s)
	s["description"] = text
	return s
}

var (
	text    = Schema{"type": "string"}
	number  = Schema{"type": "number"}
	truth   = Schema{"type": "boolean"}
	strMap  = Schema{"type": "object", "additionalProperties": text}
	textual = reflect.TypeFor[encoding.TextUnmarshaler]()
	raw     = reflect.TypeFor[jsontext.Value]()
)

// Of returns the schema of a Go type by its JSON names. Types whose JSON form is their own business may be anything.
func Of(t reflect.Type) Schema {
	switch {
	case t == raw:
		return Schema{}
	case t.Kind() == reflect.Pointer:
		return Of(t.Elem())
	case reflect.PointerTo(t).Implements(textual):
		return text
	case reflect.PointerTo(t).NumMethod() > 0 && hasMethod(t, "UnmarshalJSONFrom", "UnmarshalJSON"):
		return Schema{}
	}
	switch t.Kind() {
	case reflect.String:
		return text
	case reflect.Bool:
		return truth
	case reflect.Int, reflect.Int32, reflect.Int64, reflect.Uint32, reflect.Uint64, reflect.Float64:
		return number
	case reflect.Slice:
		return array(Of(t.Elem()))
	case reflect.Map:
		return Schema{"type": "object", "additionalProperties": Of(t.Elem())}
	case reflect.Struct:
		properties := Schema{}
		for i := range t.NumField() {
			f := t.Field(i)
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			switch {
			case f.Anonymous && name == "":
				maps.Copy(properties, Of(f.Type)["properties"].(Schema))
			case name != "" && name != "-":
				properties[name] = annotated(Of(f.Type), f.Tag)
			}
		}
		return object(properties)
	}
	return Schema{}
}

func hasMethod(t reflect.Type, names ...string) bool {
	return slices.ContainsFunc(names, func(n string) bool { _, ok := reflect.PointerTo(t).MethodByName(n); return ok })
}

// metadata is what Chancery keeps of an object's metadata.
var metadata = object(Schema{
	"name": text, "namespace": text, "uid": text, "generation": number, "creationTimestamp": text,
	"labels": strMap, "annotations": strMap,
})

// Kinds are the kinds whose fields are known: Emissary's, sorted by name, and those of others.
var Kinds = []snapshot.GroupKind{
	v3alpha1.KindAuthService, v3alpha1.KindConsulResolver, v3alpha1.KindHost,
	v3alpha1.KindKubernetesEndpointResolver, v3alpha1.KindKubernetesServiceResolver, v3alpha1.KindListener, v3alpha1.KindLogService,
	v3alpha1.KindMapping, v3alpha1.KindModule, v3alpha1.KindRateLimitService, v3alpha1.KindTCPMapping, v3alpha1.KindTLSContext,
	v3alpha1.KindTracingService,
	// Kinds of others, by name.
	{Group: groupGateway, Kind: "GRPCRoute"}, {Group: groupGateway, Kind: "Gateway"}, {Group: groupGateway, Kind: "HTTPRoute"},
	{Group: "networking.k8s.io", Kind: "Ingress"}, {Group: groupGateway, Kind: "ListenerSet"}, {Group: groupGateway, Kind: "TCPRoute"},
	{Group: groupGateway, Kind: "TLSRoute"},
}

const groupGateway = "gateway.networking.k8s.io"

// foreign are the specs of the kinds of others.
var foreign = map[snapshot.GroupKind]reflect.Type{
	{Group: "networking.k8s.io", Kind: "Ingress"}: reflect.TypeFor[networking.IngressSpec](),
	{Group: groupGateway, Kind: "Gateway"}:        reflect.TypeFor[gw.GatewaySpec](),
	{Group: groupGateway, Kind: "ListenerSet"}:    reflect.TypeFor[gw.ListenerSetSpec](),
	{Group: groupGateway, Kind: "HTTPRoute"}:      reflect.TypeFor[gw.HTTPRouteSpec](),
	{Group: groupGateway, Kind: "GRPCRoute"}:      reflect.TypeFor[gw.GRPCRouteSpec](),
	{Group: groupGateway, Kind: "TLSRoute"}:       reflect.TypeFor[gw.TLSRouteSpec](),
	{Group: groupGateway, Kind: "TCPRoute"}:       reflect.TypeFor[gw.TCPRouteSpec](),
}

// Object returns the schema of one kind's objects; of a kind whose fields are not known, one with an open spec.
func Object(k snapshot.GroupKind) Schema {
	properties := Schema{"apiVersion": text, "kind": text, "metadata": metadata}
	if spec := v3alpha1.New(k); spec != nil {
		properties["spec"] = Of(reflect.TypeOf(spec))
	} else if t := foreign[k]; t != nil {
		properties["spec"] = Of(t)
	} else {
		properties["spec"], properties["data"] = Schema{}, Schema{}
	}
	return object(properties)
}

// byName finds a kind by "Kind" or "Kind.group".
func byName(name string) snapshot.GroupKind {
	kind, group, qualified := strings.Cut(name, ".")
	for _, k := range Kinds {
		if k.Kind == kind && (!qualified || k.Group == group) {
			return k
		}
	}
	return snapshot.GroupKind{Group: group, Kind: kind}
}

// KindHint returns a suggestion if name is a known kind in the wrong case or in the plural, or is not a valid kind. It returns ""
// for other names, which may be the kinds of a Wasm module.
func KindHint(name string) (hint string) {
	for _, k := range api.Kinds() {
		if name == k.Kind {
			return ""
		}
		if slices.ContainsFunc([]string{"", "s", "es"}, func(plural string) bool { return strings.EqualFold(name, k.Kind+plural) }) {
			hint = fmt.Sprintf("did you mean %q?", k.Kind)
		}
	}
	if hint == "" && name != "" && !kindName.MatchString(name) {
		return `write one kind as its manifests do, such as "HTTPRoute"`
	}
	return hint
}

// GroupHint returns a suggestion if name is an apiVersion instead of an API group, and "" otherwise.
func GroupHint(name string) string {
	group, _, versioned := strings.Cut(name, "/")
	if name == "v1" {
		group, versioned = "", true
	}
	if !versioned {
		return ""
	}
	return fmt.Sprintf("use %q, without the version", group)
}

// Point returns the schema of input.point. Only commands use "audit": the gateway evaluates policies for that point at "compile".
func Point() Schema {
	return Schema{"type": "string", "enum": []any{"cli", "webhook", "compile", "audit"}}
}

// Objects returns the schema of objects of any of the kinds, named "Kind" or "Kind.group"; without names of every kind that
// is known. Where one of the kinds has an open spec nothing is known of the spec.
func Objects(names []string) Schema {
	if len(names) == 1 {
		return Object(byName(names[0]))
	}
	var any []any
	if len(names) == 0 {
		for _, k := range Kinds {
			any = append(any, Object(k))
		}
		return Schema{"anyOf": any}
	}
	for _, n := range names {
		any = append(any, Object(byName(n)))
	}
	return Schema{"anyOf": any}
}

// Input returns the schema of the input of admission rules for objects of the kinds. parameters is the policy's own schema; nil for any.
func Input(kinds []string, parameters any) Schema {
	o := Objects(kinds)
	if parameters == nil {
		parameters = Schema{}
	}
	return object(Schema{
		"object":     described("The object, converted to its newest API version", o),
		"old":        described("The stored version of the object; absent for CREATE", o),
		"source":     sourceObject(),
		"operation":  described("UPDATE for an edit in the webhook, in review and with --cluster. No rule sees a deletion", operation),
		"point":      described("Enforcement point: cli, webhook, compile or audit", Point()),
		"namespace":  described("Namespace of the object", namespace),
		"tenant":     described("Tenant of the namespace; the fields are empty if it has none", tenant),
		"parameters": parameters,
	})
}

var operation = Schema{"type": "string", "enum": []any{"CREATE", "UPDATE"}}

var namespace = object(Schema{"name": text, "labels": strMap, "annotations": strMap})

var tenant = object(Schema{"name": text, "owner": text, "namespaces": array(text), "hosts": array(text), "except": array(text),
	"paths": array(object(Schema{"host": text, "prefix": text})), "limits": Schema{"type": "object", "additionalProperties": number}})

var claim = object(Schema{"kind": text, "namespace": text, "name": text, "tenant": text, "created": text})

// table returns the schema of an object with free names.
func table(entry Schema) Schema { return Schema{"type": "object", "additionalProperties": entry} }

// Index returns the schema of data.chancery.index.
var Index = sync.OnceValue(func() Schema {
	return object(Schema{
		"hosts":       described("host name → claims by Host objects, the oldest first", table(array(claim))),
		"host_claims": described("host name or wildcard → claims by hosts, listeners and routes of every API, the oldest first", table(array(claim))),
		"services":    described(`"namespace/name" → Service`, table(object(Schema{"namespace": text, "name": text, "tenant": text, "labels": strMap, "ports": array(object(Schema{"name": text, "port": number, "protocol": text}))}))),
		"grants":      described("namespace → specs of the ReferenceGrants in it", table(array(object(Schema{"from": array(object(Schema{"group": text, "kind": text, "namespace": text})), "to": array(object(Schema{"group": text, "kind": text, "name": text}))})))),
		"counts":      described(`tenant ("" for none) → kind → number of objects`, table(table(number))),
		"ranks":       described(`"Kind/namespace/name" → rank by age among the tenant's objects of the kind, from 1`, table(number)),
		"limit_ranks": described(`like ranks, but only among the objects that use up a limit of their Tenant`, table(number)),
		"namespaces":  described("name → labels, annotations and tenant", table(object(Schema{"labels": strMap, "annotations": strMap, "tenant": text}))),
		"tenants":     described("name → the Tenant", table(object(Schema{"owner": text, "namespaces": array(text), "hosts": array(text), "except": array(text), "limits": table(number)}))),
	})
})

// MergeInput returns the schema of the input of merge rules.
var MergeInput = sync.OnceValue(func() Schema {
	return object(Schema{
		"kind":       described("kind of the claims: Host, Listener, Mapping or another route kind, Route for routes of different kinds, AuthService, RateLimitService, LogService, TracingService, Module, or Defaults: a route against the RoutePolicy or Module resource that it inherits from", text),
		"claim":      described("The claimed resource, for example a hostname", text),
		"claims":     described("The competing objects, in no particular order", array(object(Schema{"object": Schema{}, "id": text, "tenant": text, "created": text, "age": described("Rank by age; 0 is the oldest", number)}))),
		"parameters": Schema{},
	})
})

// All returns every published schema by name.
func All() map[string]Schema {
	return map[string]Schema{"input": Input(nil, nil), "index": Index(), "merge": MergeInput(),
		"route": CompiledInput(true, false, nil, nil), "host": CompiledInput(false, true, nil, nil)}
}
