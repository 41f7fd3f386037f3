package recent

import (
	"time"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// Recorder keeps the audit record. Its methods must not block.
type Recorder interface {
	// RecordResult receives each published result, between two compiles.
	RecordResult(*translators.Result)
	// RecordEdit receives each edit of a change that has an effect.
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
}

var operations = map[string]string{added: "CREATE", changed: "UPDATE", removed: "DELETE"}

// recordEdits passes on the edits of objects. A Tenant or an exception takes effect even if no route changes.
func (c *comparison) recordEdits(to Recorder, hasEffect bool) {
	for _, e := range c.edits {
		kind := e.object.GroupKind()
		isRule := kind == api.KindTenant || kind == api.KindException
		isObjectEdit := e.object != snapshot.Ref{} && !e.isExpiry
		if !isObjectEdit || !(hasEffect || isRule) {
			continue
		}
		source := c.now.input
		if e.mark == removed {
			source = c.old.input
		}
		o := source.Get(kind, e.object.Namespace, e.object.Name)
		to.RecordEdit(Edit{Time: c.now.at, Operation: operations[e.mark], Ref: e.object, Object: o})
	}
}
