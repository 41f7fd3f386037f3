package brake

import (
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/snapshot"
)

// UnlessConfirmed takes an error about storing o, and adds the instruction for confirming that change. It returns a warning if the
// change is confirmed. It needs no limit, and one confirmation also covers the limit.
func UnlessConfirmed(config func() evaluate.Config, live *snapshot.Snapshot, o *snapshot.Object, d snapshot.Diagnostic) snapshot.Diagnostic {
	id := objectID("object", o)
	if confirms(o, id) || platformConfirms(live, config().Settings, id) {
		d.Severity = snapshot.Warning
		return d
	}
	d.Help += "; " + New(config).confirmation(id, "this object") + ", and repeat the change"
	return d
}
