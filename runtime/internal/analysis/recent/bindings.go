package recent

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
)

// addBindings adds an edit for each RoleBinding whose record of package secretreach has changed, and returns the other changes. It
// leaves out the Secrets that came into reach or out of reach with a binding, because nothing has created or deleted them.
func (c *comparison) addBindings(changes []snapshot.Change) (others []snapshot.Change) {
	// The name of a record is its state, so a new state deletes one record and adds another.
	old, now := map[snapshot.Ref]string{}, map[snapshot.Ref]string{}
	for _, change := range changes {
		if binding, isBinding := secretreach.BindingOf(change.Old); isBinding {
			old[binding] = change.Old.Name
		}
		if binding, isBinding := secretreach.BindingOf(change.New); isBinding {
			now[binding] = change.New.Name
		}
	}
	hasEditedBinding := map[string]bool{}
	for binding, mark := range differences(old, now) {
		c.addObject(mark, binding)
		hasEditedBinding[binding.Namespace] = true
	}
	for _, change := range changes {
		ref := change.Ref()
		isRecord := secretreach.IsRecord(change.Old) || secretreach.IsRecord(change.New)
		isUpdate := change.Old != nil && change.New != nil
		followsBinding := ref.GroupKind() == snapshot.KindSecret && !isUpdate && hasEditedBinding[ref.Namespace]
		if !isRecord && !followsBinding {
			others = append(others, change)
		}
	}
	return others
}
