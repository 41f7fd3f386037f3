package modules

import (
	"bytes"
	"cmp"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// decodedOutput holds the objects and fragments that Wasm modules generated from one source object.
type decodedOutput struct {
	source      *snapshot.Object
	items       []abi.Item
	objects     []*snapshot.Object
	fragments   []*ir.RouteFragment
	diagnostics []snapshot.Diagnostic
}

func decodeOutput(source *snapshot.Object, items []abi.Item) *decodedOutput {
	out := &decodedOutput{source: source, items: items}
	for _, i := range items {
		if i.Kind == kindFragment {
			if f, err := decodeFragment(i, source); err != nil {
				out.diagnostics = append(out.diagnostics, source.About(snapshot.Error, codeInvalid, "", err.Error(), ""))
			} else {
				out.fragments = append(out.fragments, f)
			}
			continue
		}
		generated, found := decodeObject(i, source)
		name := i.Kind + " " + i.Namespace + "/" + i.Name
		if generated != nil {
			name, out.objects = generated.String(), append(out.objects, generated)
		}
		for _, d := range found {
			d.Message = "the " + name + " that a Wasm module generates from it: " + strings.TrimPrefix(d.Path+": ", ": ") + d.Message
			d.Object, d.APIVersion, d.Position, d.Path = source.Ref, source.APIVersion, source.Source.Position, ""
			out.diagnostics = append(out.diagnostics, d)
		}
	}
	return out
}

// sameFragments compares two sets of fragments that were generated from the same object.
func sameFragments(a, b *ir.Fragments) bool {
	return slices.EqualFunc(a.Routes, b.Routes, func(a, b *ir.RouteFragment) bool {
		if a == b {
			return true
		}
		return a.Origin == b.Origin && a.Group == b.Group && a.Order == b.Order && bytes.Equal(encode(a.Route), encode(b.Route))
	})
}

// generatable reports whether a Wasm module may add objects of the kind. Chancery's other kinds grant rights or configure the compiler.
func generatable(k snapshot.GroupKind) bool {
	if k.Group == groupChancery {
		return k == v1alpha1.KindRoutePolicy
	}
	return api.Known(k) && k != snapshot.KindSecret
}

// decodeObject reads an object that modules generated from source. It returns nil if the object is unusable.
func decodeObject(i abi.Item, source *snapshot.Object) (*snapshot.Object, []snapshot.Diagnostic) {
	if !generatable(wasmroutes.Kind(i.Kind)) {
		return nil, []snapshot.Diagnostic{source.About(snapshot.Error, codeInvalid, "", "Wasm modules cannot create objects of kind "+i.Kind, "create an object of a built-in routing kind, such as HTTPRoute.gateway.networking.k8s.io")}
	}
	o, found := api.Decode(i.Value, snapshot.Source{}, nil)
	if o == nil {
		return nil, found
	}
	var h hasher
	h.add(o.Hash)
	h.add(source.Hash)
	o.Parent, o.Created, o.Hash = source, source.Created, h.hash()
	// A JSON encoder writes an empty list as null, which the author of the source object cannot change.
	return o, slices.DeleteFunc(found, func(d snapshot.Diagnostic) bool { return d.Code == api.CodeNoValue })
}

// fragment is the JSON form of an ir/RouteFragment item.
type fragment struct {
	Name     string    `json:"name"`
	Hostname string    `json:"hostname"`
	Route    *ir.Route `json:"route"`
}

func decodeFragment(i abi.Item, source *snapshot.Object) (*ir.RouteFragment, error) {
	var f fragment
	if err := decodeStrict(i.Value, &f); err != nil {
		return nil, fmt.Errorf("%s %s: %w", kindFragment, i.Name, err)
	}
	if f.Route == nil {
		return nil, fmt.Errorf("%s %s: route is missing", kindFragment, i.Name)
	}
	f.Route.Name = cmp.Or(f.Route.Name, i.Name)
	f.Route.Origins = []ir.Origin{source.Ref}
	out, err := emissary.Fragment(source, f.Hostname, f.Route)
	if err != nil {
		return nil, fmt.Errorf("%s %s: hostname: %w", kindFragment, i.Name, err)
	}
	return out, nil
}

func decodeStrict(text []byte, into any) error {
	if jsonv2.Unmarshal(text, into, jsonv2.RejectUnknownMembers(true)) == nil {
		return nil
	}
	// The slower decoder has stable error messages and ignores the case of names.
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return jsonerror.Explain(d.Decode(into))
}

func encode(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if e.Encode(v) != nil { // the program's nodes are plain data
		return nil
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
