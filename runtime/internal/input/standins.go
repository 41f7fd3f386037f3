package input

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/render"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// recordStandIns records the fields with stand-ins. It returns false for a Secret whose content is unknown, which becomes pending.
func (r *Revision) recordStandIns(d *manifest.Document, written render.StandIns) bool {
	mayHaveRendered := r.IsFollowed() && bytes.Contains(d.JSON, []byte(render.StandInSuffix))
	if len(written) == 0 && !mayHaveRendered {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.Copy(r.StandIns, written)
	o, fields := document.HeaderOf(*d), r.StandInFields(d.JSON)
	switch ref := o.Ref(""); {
	case ref.GroupKind() == snapshot.KindSecret && hasDataField(fields):
		pending := files.Pending(cmp.Or(o.Metadata.Namespace, r.defaultNamespace), ref.Name, "a variable", d.Position)
		pending.Digest = plain.Digest(d.JSON) // so that a diff detects a new key
		d.Warnings = append(d.Warnings, pending)
		return false
	case api.Known(ref.GroupKind()) && ref.GroupKind() != snapshot.KindConfigMap:
		ref.Namespace = o.Metadata.Namespace
		r.substituted[ref] = append(r.substituted[ref], fields...)
	}
	return true
}

func hasDataField(fields []Field) bool {
	return slices.ContainsFunc(fields, func(f Field) bool { return plain.IsWithin(f.Path, "data") || plain.IsWithin(f.Path, "stringData") })
}

// Field is a field whose value has a stand-in.
type Field struct {
	// Path is as in a diagnostic, for example "spec.hostnames[0]".
	Path     string
	Variable string
}

// HasStandIns reports whether any variable got a stand-in.
func (r *Revision) HasStandIns() bool { return len(r.StandIns) > 0 }

// StandInFields returns the fields of a JSON document that have a stand-in.
func (r *Revision) StandInFields(doc []byte) (found []Field) {
	var value any
	if !bytes.Contains(doc, []byte(render.StandInSuffix)) || json.Unmarshal(doc, &value) != nil {
		return nil
	}
	plain.Walk(value, "", func(path, _ string, value any) bool {
		text, _ := value.(string)
		if name := r.VariableIn(text); name != "" {
			found = append(found, Field{path, name})
		}
		return true
	})
	return found
}

// FieldsOf returns the fields with a stand-in of an object as it was written. The object need not be valid.
func (r *Revision) FieldsOf(ref snapshot.Ref) []Field {
	if fields := r.substituted[ref]; fields != nil {
		return fields
	}
	ref.Namespace = ""
	return r.substituted[ref]
}

// Variables returns the sorted names of the variables that have a stand-in in an object that Chancery reads.
func (r *Revision) Variables() []string {
	names := map[string]bool{}
	for _, fields := range r.substituted {
		for _, f := range fields {
			names[f.Variable] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}
