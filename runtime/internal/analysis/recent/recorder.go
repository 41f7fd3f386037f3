package recent

import (
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// Recorder keeps the audit record. Its methods must not block.
type Recorder interface {
	// RecordResult receives each published result, between two compiles, with the result of Modules.CompiledRevisions.
	RecordResult(r *translators.Result, modules map[string]string)
	// RecordEdit receives each edit of a change that has an effect, and each edit that can have one later.
	RecordEdit(Edit)
}

// Edit is the creation, update or deletion of an object.
type Edit struct {
	// Time is that of the publication.
	Time time.Time
	// Operation is CREATE, UPDATE or DELETE, as in an admission request.
	Operation string
	Ref       snapshot.Ref
	// Object is the new version, or the last one after a deletion. It is nil if that is unreadable.
	Object *snapshot.Object
	// Previous is the version before the edit, or nil.
	Previous *snapshot.Object
}

var operations = map[string]string{added: "CREATE", changed: "UPDATE", removed: "DELETE"}

// recordEdits passes on the edits of objects.
func (c *comparison) recordEdits(to Recorder, hasEffect bool) {
	for _, e := range c.edits {
		isObjectEdit := e.object != snapshot.Ref{} && !e.isExpiry
		isRecorded := hasEffect || isAlwaysRecorded(e.object)
		if !isObjectEdit || !isRecorded {
			continue
		}
		kind := e.object.GroupKind()
		recorded := Edit{Time: c.now.at, Operation: operations[e.mark], Ref: e.object}
		recorded.Object = c.now.input.Get(kind, e.object.Namespace, e.object.Name)
		recorded.Previous = c.old.input.Get(kind, e.object.Namespace, e.object.Name)
		if e.mark == removed {
			recorded.Object = recorded.Previous
		}
		to.RecordEdit(recorded)
	}
}

// isAlwaysRecorded reports whether an edit of the object has a record even if no route changes. A guard, grant or Tenant can decide
// the access to a route that is created later. Most Services and Secrets, and other controllers' routes, never affect the gateway.
func isAlwaysRecorded(ref snapshot.Ref) bool {
	isCoreKind := ref.Group == ""
	// A Translator has its record later, when its version goes live.
	return !isCoreKind && !ref.IsRoute() && ref.GroupKind() != xdswrites.KindTranslator
}
