package api

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
	v1 "github.com/chancery-gateway/chancery/snapshot/api/v1"
	v2 "github.com/chancery-gateway/chancery/snapshot/api/v2"
)

// Convert writes these annotations to preserve fields that the target version cannot represent. KeptV2 holds v2 or v1
// fields on a v3alpha1 object, and KeptV3alpha1 holds v3alpha1 fields on a v2 or v1 object. They configure nothing.
const (
	KeptV2       = "chancery.dev/kept-v2"
	KeptV3alpha1 = "chancery.dev/kept-v3alpha1"
)

// preservedFields is the value of KeptV2 or KeptV3alpha1. spec holds the original fields that a round trip would not
// restore. absent names one field of each conversion unit (see v2.Unit) that the original did not set.
type preservedFields struct {
	spec   jsonobject.Object
	absent []string
}

// Convert converts an Emissary resource, which must be well-formed JSON, to another version, such as
// "getambassador.io/v2". Metadata is unchanged, except for the annotations KeptV2 and KeptV3alpha1. A round trip returns
// the same object, apart from fields that were edited in between. Convert returns an error if the object is not an
// Emissary resource or its kind has no such version. Values of an unexpected shape do not cause an error.
func Convert(object jsontext.Value, apiVersion string) (jsontext.Value, error) {
	o, ok := jsonobject.Parse(object)
	if !ok {
		return nil, errors.New("the object is " + kindName(object.Kind()) + ", not a JSON object")
	}
	kind, _ := jsonobject.Text(o.Get("kind"))
	written, _ := jsonobject.Text(o.Get("apiVersion"))
	from, err := versionOf(written, kind)
	if err != nil {
		return nil, err
	}
	to, err := versionOf(apiVersion, kind)
	if err != nil {
		return nil, err
	}
	o.Set("apiVersion", jsonobject.Quote(apiVersion))
	spec, isObject := jsonobject.Parse(o.Get("spec"))
	if from == to || from != "v3alpha1" && to != "v3alpha1" || !isObject {
		return o.Encode(), nil // v1 and v2 have the same specs
	}
	up := func(spec jsontext.Value) jsontext.Value {
		return v2.ConvertMixed(kind, v1.Convert(kind, spec), true, func(string, string, string) {})
	}
	down := func(spec jsontext.Value) jsontext.Value { return v2.Revert(kind, spec) }
	forward, back, annotation, restored := up, down, KeptV2, KeptV3alpha1
	if from == "v3alpha1" {
		forward, back, annotation, restored = down, up, KeptV3alpha1, KeptV2
	}
	metadata, _ := jsonobject.Parse(o.Get("metadata"))
	annotations, hasAnnotations := jsonobject.Parse(metadata.Get("annotations"))
	converted, _ := jsonobject.Parse(forward(o.Get("spec")))
	converted = restore(kind, converted, spec, readPreserved(annotations.Delete(restored)), back)
	o.Set("spec", converted.Encode())

	annotations.Delete(annotation)
	if k := lostInRoundTrip(kind, spec, converted, back); k.spec != nil || k.absent != nil {
		k.write(&annotations, annotation)
	}
	if len(annotations) > 0 {
		metadata.Set("annotations", annotations.Encode())
		o.Set("metadata", metadata.Encode())
	} else if hasAnnotations {
		metadata.Delete("annotations")
		o.Set("metadata", metadata.Encode())
	}
	return o.Encode(), nil
}

// versionOf returns the version that an apiVersion names, if the kind has it.
func versionOf(apiVersion, kind string) (string, error) {
	group, version, _ := strings.Cut(apiVersion, "/")
	if group != snapshot.EmissaryGroup {
		return "", fmt.Errorf("%q is not a valid version of the group %s", apiVersion, snapshot.EmissaryGroup)
	}
	f, known := knownKinds[snapshot.GroupKind{Group: group, Kind: kind}]
	if !known {
		return "", fmt.Errorf("the group %s has no kind %q", group, kind)
	}
	if !slices.Contains(f.versions, version) {
		return "", fmt.Errorf("%s has no version %q, only %s", kind, version, strings.Join(f.versions, ", "))
	}
	return version, nil
}

// restore puts the fields that an earlier conversion preserved back into the converted spec. It skips a conversion unit
// whose preserved fields no longer match spec, so that it does not undo an edit.
func restore(kind string, converted, spec jsonobject.Object, k preservedFields, back func(jsontext.Value) jsontext.Value) jsonobject.Object {
	if k.spec == nil && k.absent == nil {
		return converted
	}
	reverted, _ := jsonobject.Parse(back(k.spec.Encode()))
	preserved, current := byUnit(kind, reverted), byUnit(kind, spec)
	restored := map[string]bool{}
	for unit := range byUnit(kind, k.spec) {
		restored[unit] = sameMembers(preserved[unit], current[unit])
	}
	for _, name := range k.absent {
		unit := v2.Unit(kind, name)
		restored[unit] = sameMembers(preserved[unit], current[unit])
	}
	converted = slices.DeleteFunc(converted, func(m jsonobject.Member) bool { return restored[v2.Unit(kind, m.Name)] })
	for _, m := range k.spec {
		if restored[v2.Unit(kind, m.Name)] {
			converted = append(converted, m)
		}
	}
	return converted
}

// lostInRoundTrip returns the fields of spec that converting back would not restore.
func lostInRoundTrip(kind string, spec, converted jsonobject.Object, back func(jsontext.Value) jsontext.Value) (k preservedFields) {
	again, _ := jsonobject.Parse(back(converted.Encode()))
	before, after := byUnit(kind, spec), byUnit(kind, again)
	differs := map[string]bool{}
	for unit, members := range before {
		differs[unit] = !sameMembers(members, after[unit])
	}
	for _, m := range spec {
		if differs[v2.Unit(kind, m.Name)] {
			k.spec = append(k.spec, m)
		}
	}
	for _, m := range again {
		if unit := v2.Unit(kind, m.Name); before[unit] == nil && !differs[unit] {
			differs[unit] = true
			k.absent = append(k.absent, m.Name)
		}
	}
	return k
}

// byUnit returns the members of a spec by unit of conversion.
func byUnit(kind string, spec jsonobject.Object) map[string]jsonobject.Object {
	units := make(map[string]jsonobject.Object, len(spec))
	for i, m := range spec {
		unit := v2.Unit(kind, m.Name)
		if units[unit] == nil {
			units[unit] = spec[i : i+1 : i+1]
		} else {
			units[unit] = append(units[unit], m)
		}
	}
	return units
}

// sameMembers reports whether a conversion unit has equal members in two specs.
func sameMembers(a, b jsonobject.Object) bool {
	if len(a) != len(b) {
		return false
	}
	for _, m := range a {
		if other := b.Get(m.Name); other == nil || !equal(m.Value, other) {
			return false
		}
	}
	return true
}

// equal reports whether two values are the same JSON.
func equal(a, b jsontext.Value) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, validA := jsonobject.AppendCanonical(nil, a)
	y, validB := jsonobject.AppendCanonical(nil, b)
	return validA && validB && bytes.Equal(x, y)
}

// readPreserved parses KeptV2 or KeptV3alpha1. A malformed annotation preserves nothing.
func readPreserved(annotation jsontext.Value) (k preservedFields) {
	text, ok := jsonobject.Text(annotation)
	if !ok || !jsontext.Value(text).IsValid() {
		return preservedFields{}
	}
	o, _ := jsonobject.Parse(jsontext.Value(text))
	k.spec, _ = jsonobject.Parse(o.Get("spec"))
	absent, _ := jsonobject.ParseList(o.Get("absent"))
	for _, v := range absent {
		if name, ok := jsonobject.Text(v); ok {
			k.absent = append(k.absent, name)
		}
	}
	return k
}

// maxAnnotationBytes limits the total size of an object's annotations. Source: Kubernetes documentation, "Annotations",
// and the API server's validation of metadata.
const maxAnnotationBytes = 256 << 10

// write adds the annotation, unless that would exceed the API server's size limit. Losing the original spelling is better
// than making the object unreadable in the other version.
func (k preservedFields) write(annotations *jsonobject.Object, name string) {
	var o jsonobject.Object
	if k.spec != nil {
		o.Set("spec", k.spec.Encode())
	}
	if k.absent != nil {
		names := make([]jsontext.Value, len(k.absent))
		for i, n := range k.absent {
			names[i] = jsonobject.Quote(n)
		}
		o.Set("absent", jsonobject.EncodeList(names))
	}
	text := string(o.Encode())
	total := len(name) + len(text)
	for _, m := range *annotations {
		value, _ := jsonobject.Text(m.Value)
		total += len(m.Name) + len(value)
	}
	if total <= maxAnnotationBytes {
		annotations.Set(name, jsonobject.Quote(text))
	}
}
