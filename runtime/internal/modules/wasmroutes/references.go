package wasmroutes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// maxReferences bounds the objects that one attached object leads to.
const maxReferences = 256

// readable returns the object if it exists and is of a kind that modules may see.
func readable(v *snapshot.View, ref snapshot.Ref) *snapshot.Object {
	if o := v.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil && o.Raw != nil && o.Group != "chancery.dev" {
		return o
	}
	return nil
}

// follow returns an object and all that it refers to, directly or not.
func follow(m wasm.Handle, v *snapshot.View, start snapshot.Ref) ([]*snapshot.Object, error) {
	objects := []*snapshot.Object{readable(v, start)}
	if objects[0] == nil {
		return nil, fmt.Errorf("%s is missing or rejected", start)
	}
	for i := 0; i < len(objects); i++ {
		from := objects[i]
		for _, reference := range m.Manifest.Attach.References {
			var document any
			if reference.From != from.GroupKind().String() || json.Unmarshal(from.Raw, &document) != nil {
				continue
			}
			for _, value := range valuesAt(document, strings.Split(reference.Field, "/")[1:]) {
				o, err := resolve(m, v, from, reference, value)
				if err != nil {
					return nil, fmt.Errorf("%s, field %s: %w", from.Ref, reference.Field, err)
				}
				if o != nil && !slices.Contains(objects, o) {
					objects = append(objects, o)
				}
				if len(objects) > maxReferences {
					return nil, fmt.Errorf("%s refers to more than %d objects", start, maxReferences)
				}
			}
		}
	}
	return objects, nil
}

// resolve returns the object that a field names, or nil if an optional one is missing.
func resolve(m wasm.Handle, v *snapshot.View, from *snapshot.Object, reference abi.Reference, value any) (*snapshot.Object, error) {
	var namespace, name string
	switch value := value.(type) {
	case string:
		var qualified bool
		if namespace, name, qualified = strings.Cut(value, "/"); !qualified {
			namespace, name = "", value
		}
	case map[string]any:
		namespace, _ = value["namespace"].(string)
		name, _ = value["name"].(string)
	}
	kind := Kind(reference.Kind)
	to := snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Namespace: cmp.Or(namespace, from.Namespace), Name: name}
	switch {
	case name == "":
		return nil, fmt.Errorf("expected the name of a %s", kind.Kind)
	case !m.Granted(to.Namespace):
		return nil, fmt.Errorf("%s is outside the module's grant.namespaces", to)
	case !gatewayapi.MayRefer(v, from, to):
		return nil, fmt.Errorf("no ReferenceGrant allows the reference to %s", to)
	}
	o := readable(v, to)
	if o == nil && namespace == "" {
		o = readable(v, snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Name: name}) // cluster-scoped
	}
	if o == nil && !reference.Optional {
		return nil, fmt.Errorf("%s is missing or rejected", to)
	}
	return o, nil
}

var unescapeSegment = strings.NewReplacer("~1", "/", "~0", "~")

// valuesAt returns the values at the segments of a JSON pointer with wildcards.
func valuesAt(value any, path []string) (found []any) {
	if value != nil && len(path) == 0 {
		return []any{value}
	}
	visit := func(key string, child any) {
		if path[0] == "*" || unescapeSegment.Replace(path[0]) == key {
			found = append(found, valuesAt(child, path[1:])...)
		}
	}
	switch value := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			visit(key, value[key])
		}
	case []any:
		for i, child := range value {
			visit(strconv.Itoa(i), child)
		}
	}
	return found
}
