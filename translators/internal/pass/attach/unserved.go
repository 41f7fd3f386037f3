package attach

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// ApplyToUnserved is Apply for a small program of routes that no listener serves, so that route policies can evaluate their settings.
// It reports nothing, and leaves the stage's caches alone. Call it after Apply.
func (s *Stage) ApplyToUnserved(objects *snapshot.Snapshot, unserved *ir.Program) *ir.Program {
	if len(s.byTarget) == 0 {
		return unserved
	}
	scratch := &Stage{
		Merger: s.Merger, Grants: s.Grants, IsPlatform: s.IsPlatform, byTarget: s.byTarget, revision: s.revision,
		routes: map[routeKey]*attachedRoute{}, lists: map[listKey]*attachedList{},
		lacksSecrets: true,
		Preview:      true, // The login that an authorization reads can belong to an unknown parent.
	}
	p := scratch.newPass(objects, unserved, nil)
	p.result.Program = scratch.tables.Routes(new(*unserved), p.attachTable)
	p.result.Program = scratch.tables.Listeners(p.result.Program, p.guardStreams)
	p.addBackends()
	return p.result.Program
}
