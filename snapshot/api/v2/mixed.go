package v2

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
)

// ConvertMixed is like Convert, but also accepts the fields and value shapes of v3alpha1. An API server without a
// conversion webhook stores each write unchanged, so one spec can contain both.
//
// authoredInV2 selects the meaning where the versions conflict: a Mapping's host, a TracingService's tag_headers, and a
// field that is set under both of its names. If it is false, a valid v3alpha1 spec is returned unchanged.
func ConvertMixed(kind string, spec jsontext.Value, authoredInV2 bool, warn func(path, message, help string)) jsontext.Value {
	return convert(kind, spec, &mixedSpec{preferV3: !authoredInV2}, warn)
}

// Spellings reports whether a spec contains syntax that only v2 has, and syntax that only v3alpha1 has.
func Spellings(kind string, spec jsontext.Value) (v2, v3alpha1 bool) {
	mixed := mixedSpec{preferV3: true}
	before, _ := jsonobject.AppendCanonical(nil, spec)
	after, _ := jsonobject.AppendCanonical(nil, convert(kind, spec, &mixed, func(_, _, _ string) {}))
	return !bytes.Equal(before, after), mixed.hasV3
}

// mixedSpec is the state of a conversion that accepts both versions.
type mixedSpec struct {
	preferV3 bool
	hasV3    bool
}

func (c converter) preferV3() bool { return c.mixed != nil && c.mixed.preferV3 }

// keepV3Field handles a field of v3alpha1 that is present in a mixed spec. v2Name is its name in v2, if it has one.
func (c converter) keepV3Field(path, name, v2Name string) {
	c.mixed.hasV3 = true
	if name == "hostname" {
		v2Name = "host"
	}
	both := v2Name != "" && isSet(c.Get(v2Name))
	switch {
	case c.preferV3() && (v2Name == "host" || v2Name == "selector"):
		// v3alpha1 has both fields and defines their precedence.
	case !isSet(c.Get(name)) && (both || !c.preferV3()):
		c.Delete(name)
	case both:
		ignored, used := name, v2Name
		if c.preferV3() {
			ignored, used = used, ignored
		}
		c.Delete(ignored)
		c.warn(path+ignored, "ignored because "+used+" is also set", "remove one of the two fields")
	case !c.preferV3():
		c.warn(path+name, "not a field of getambassador.io/v2; Chancery applies it, but Emissary's conversion webhook drops it",
			"use apiVersion getambassador.io/v3alpha1")
	}
}

func isSet(v jsontext.Value) bool { return v != nil && v.Kind() != 'n' && string(v) != `""` }

func isBool(v jsontext.Value) bool { return v.Kind() == 't' || v.Kind() == 'f' }

// isV3Label reports whether a rate limit label has the shape of v3alpha1.
func isV3Label(v jsontext.Value) bool {
	label, _ := jsonobject.Parse(v)
	return len(label) == 1 && !isV2Label(v) && (label[0].Name == unrecognized || label[0].Value.Kind() == '{' &&
		onlyNames(label, "source_cluster", "destination_cluster", "remote_address", "request_headers", "generic_key"))
}

// isV2Label reports whether a rate limit label has a shape that only v2 has.
func isV2Label(v jsontext.Value) bool {
	label, _ := jsonobject.Parse(v)
	return v.Kind() == '"' || label.Get("generic_key").Kind() == '"' || slices.ContainsFunc(label, func(m jsonobject.Member) bool {
		inner, _ := jsonobject.Parse(m.Value)
		return m.Name != unrecognized && inner.Has("header")
	})
}

// anyLabel reports whether a Mapping's labels field contains a label that matches.
func anyLabel(domains jsontext.Value, match func(jsontext.Value) bool) bool {
	for _, domain := range jsonobject.Members(domains) {
		groups, _ := jsonobject.ParseList(domain)
		for _, group := range groups {
			for _, list := range jsonobject.Members(group) {
				if labels, _ := jsonobject.ParseList(list); slices.ContainsFunc(labels, match) {
					return true
				}
			}
		}
	}
	return false
}
