package admission

import (
	"bytes"
	"maps"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	v2 "github.com/chancery-gateway/chancery/snapshot/api/v2"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// intoEmissaryObject is like into, for the kinds that policies read as v3alpha1. Without a conversion webhook, an object can have
// the spelling of either version whatever its apiVersion is. So this returns the first result that decodes to the mutated object,
// or nil.
func (m objectMerge) intoEmissaryObject(sent jsonObject, o *snapshot.Object) jsonObject {
	isMarked := bytes.Contains(encode(specOf(sent)["ambassador_id"]), []byte(v2.Marker))
	older := m
	older.before = asV2(m.before, o.Kind, isMarked)
	older.after = asV2(m.after, o.Kind, isMarked)
	spellings := []objectMerge{m, older}
	if sent["apiVersion"] != v3alpha1.APIVersion && o.APIVersion != v3alpha1.APIVersion {
		slices.Reverse(spellings)
	}
	wanted := meaningOf(m.after)
	for _, spelling := range spellings {
		merged := spelling.into(sent)
		if reflect.DeepEqual(meaningOf(merged), wanted) {
			return merged
		}
		merged["spec"] = spelling.replaceChangedUnits(specOf(merged), o.Kind)
		if reflect.DeepEqual(meaningOf(merged), wanted) {
			return merged
		}
	}
	return nil
}

func specOf(o jsonObject) jsonObject {
	spec, _ := o["spec"].(jsonObject)
	return spec
}

// asV2 returns a copy of an object with the spec of v2. Only a conversion webhook marks ambassador_id; see v2.Marker.
func asV2(o jsonObject, kind string, isMarked bool) jsonObject {
	newer := maps.Clone(specOf(o))
	if _, namesContext := newer["tls"].(string); namesContext { // A mutation has replaced the "tls: true" that this records.
		delete(newer, "v2ExplicitTLS")
	}
	spec := parseObject(v2.Revert(kind, encode(newer)))
	if spec == nil {
		return o
	}
	if !isMarked {
		delete(spec, "ambassador_id")
		if ids, isSet := specOf(o)["ambassador_id"]; isSet {
			spec["ambassador_id"] = ids
		}
	}
	o = maps.Clone(o)
	o["spec"] = spec
	return o
}

// replaceChangedUnits writes the changed fields of a spec again, with all those that are converted together with them. That
// removes an alias, such as tls.minTlsVersion, which would take precedence over the mutated field.
func (m objectMerge) replaceChangedUnits(spec jsonObject, kind string) jsonObject {
	before, after := specOf(m.before), specOf(m.after)
	isChanged := map[string]bool{}
	for _, side := range []jsonObject{before, after} {
		for field := range side {
			if !reflect.DeepEqual(before[field], after[field]) {
				isChanged[v2.Unit(kind, field)] = true
			}
		}
	}
	replaced := jsonObject{}
	for field, value := range spec {
		if !isChanged[v2.Unit(kind, field)] {
			replaced[field] = value
		}
	}
	for field, value := range after {
		if isChanged[v2.Unit(kind, field)] {
			replaced[field] = value
		}
	}
	return replaced
}

// meaningOf returns an object as Chancery reads it, without the traces of its spelling. It is nil for an invalid object.
func meaningOf(o jsonObject) jsonObject {
	decoded, _ := decodeRequest(encode(o))
	if decoded == nil {
		return nil
	}
	meaning := parseObject(decoded.Raw)
	dropSpellingRecords(meaning["spec"])
	for _, field := range []string{"headers", "regex_headers", "query_parameters", "regex_query_parameters"} {
		if matches, _ := specOf(meaning)[field].(jsonObject); len(matches) == 0 { // The conversion omits it.
			delete(specOf(meaning), field)
		}
	}
	return meaning
}

// spellingRecords are the fields of v3alpha1 that only record how a value was written in v2.
var spellingRecords = []string{
	"v2BoolHeaders", "v2BoolQueryParameters", "v2CommaSeparatedOrigins", "v2ExplicitTLS", "v2Representation", "v2Shorthand",
}

func dropSpellingRecords(value any) {
	switch node := value.(type) {
	case jsonObject:
		for key, member := range node {
			if slices.Contains(spellingRecords, key) {
				delete(node, key)
			}
			dropSpellingRecords(member)
		}
	case []any:
		for _, item := range node {
			dropSpellingRecords(item)
		}
	}
}
