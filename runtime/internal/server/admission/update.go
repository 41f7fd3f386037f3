package admission

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// change classifies a request by the parts of the object that it changes.
type change uint8

const (
	// contentChange is a creation, a deletion, or an update outside metadata and status.
	contentChange change = iota
	// metadataChange is an update of only labels or annotations.
	metadataChange
	// noChange is an update of nothing that is evaluated, such as status, finalizers or owner references.
	noChange
)

// objectVersion is one side of an update.
type objectVersion struct {
	Metadata struct {
		Labels, Annotations map[string]string
		Finalizers          []string
		DeletionTimestamp   string
	}
	// content is everything except metadata and status. A custom kind need not have a spec.
	content map[string]any
}

func readVersion(text []byte) (v objectVersion, ok bool) {
	v.content = parseObject(text)
	if v.content == nil || json.Unmarshal(text, &v) != nil {
		return v, false
	}
	delete(v.content, "metadata")
	delete(v.content, "status")
	return v, true
}

func classify(q *admissionRequest) change {
	if q.Operation != "UPDATE" {
		return contentChange
	}
	now, nowOK := readVersion(q.Object)
	old, oldOK := readVersion(q.OldObject)
	if !nowOK || !oldOK {
		return contentChange
	}
	m, was := now.Metadata, old.Metadata
	finalizes := was.DeletionTimestamp != "" && len(m.Finalizers) < len(was.Finalizers)
	switch {
	case finalizes && len(m.Finalizers) == 0: // the API server deletes the object
		return noChange
	case !reflect.DeepEqual(now.content, old.content):
		return contentChange
	case finalizes, maps.Equal(m.Labels, was.Labels) && maps.Equal(m.Annotations, was.Annotations):
		return noChange
	}
	return metadataChange
}

// isOnlyReported reports whether a diagnostic is a denial under onDeny: report.
func isOnlyReported(d snapshot.Diagnostic) bool {
	return d.Code == engine.CodeDenied && d.Severity == snapshot.Error && d.KeepServing
}

// addPolicyResults adds the results of the admission policies. Under onDeny: report, each violation of the stored version turns
// one with the same policy and message into a warning.
func (r *admissionResponse) addPolicyResults(results, stored []snapshot.Diagnostic) {
	stored = slices.Clone(stored)
	for _, d := range results {
		i := slices.IndexFunc(stored, func(old snapshot.Diagnostic) bool {
			return isOnlyReported(old) && problem.SameResult(&old, &d)
		})
		if i >= 0 && isOnlyReported(d) {
			stored = slices.Delete(stored, i, i+1)
			r.oldViolations = append(r.oldViolations, d)
			d.Severity = snapshot.Warning
		}
		r.addDiagnostic(&d)
	}
}
