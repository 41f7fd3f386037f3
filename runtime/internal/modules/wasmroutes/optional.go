package wasmroutes

import (
	"encoding/json"
	"encoding/json/jsontext"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// markCustomFilters sets AddedBy on the custom filters that a module has added to a route. They can be optional if the module has
// the failure policy skip.
func markCustomFilters(r, original *ir.Route, module string, mayBeOptional bool) {
	if !slices.ContainsFunc(r.Features, isCustom) {
		return
	}
	added, keepsAll := matchFeatures(r, original)
	// An edited feature looks like an added one, but another module may require it. A guard may rely on the filter next to it.
	isOptional := mayBeOptional && keepsAll && !slices.ContainsFunc(added, affectsAccess)
	for _, f := range added {
		if !isCustom(f) {
			continue
		}
		f.AddedBy = module
		if isOptional {
			f.OptionalFor = module
		}
	}
}

func isCustom(f *ir.Feature) bool { return f != nil && f.Custom != nil }

func affectsAccess(f *ir.Feature) bool {
	traits := f.Traits()
	return traits.Guard != "" || len(traits.IdentityHeaders) > 0
}

// addsClientCertificate reports whether a module's result has a guard for a whole host.
func (t *translation) addsClientCertificate(out *document) bool {
	return slices.ContainsFunc(out.Hosts, func(h host) bool {
		return h.ClientCertificate != nil && !reflect.DeepEqual(h.ClientCertificate, t.certificates[h.Name])
	})
}

// RestoreMarks copies AddedBy and OptionalFor, which JSON omits, to the unchanged features of a route that a module has returned.
func RestoreMarks(r, original *ir.Route) {
	if slices.ContainsFunc(original.Features, isCustom) {
		matchFeatures(r, original)
	}
}

// matchFeatures pairs each feature of original with an equal one of r, and copies its marks. It returns the other features
// of r, and whether r has all those of original.
func matchFeatures(r, original *ir.Route) (added []*ir.Feature, keepsAll bool) {
	unpaired := slices.Clone(original.Features)
	for _, f := range r.Features {
		i := slices.IndexFunc(unpaired, func(was *ir.Feature) bool { return hasSameJSON(was, f) })
		if i < 0 {
			added = append(added, f)
			continue
		}
		f.AddedBy = unpaired[i].AddedBy
		f.OptionalFor = unpaired[i].OptionalFor
		unpaired = slices.Delete(unpaired, i, i+1)
	}
	return added, len(unpaired) == 0
}

// hasSameJSON ignores the spelling of a filter's configuration, in which a call of a module can turn "<" into "\u003c".
func hasSameJSON(a, b *ir.Feature) bool {
	var texts [2]jsontext.Value
	for i, f := range []*ir.Feature{a, b} {
		var err error
		texts[i], err = json.Marshal(f)
		if err != nil || texts[i].Canonicalize() != nil {
			return false
		}
	}
	return slices.Equal(texts[0], texts[1])
}
