package modules

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
)

// globalGuards are the kinds that guard every route.
var globalGuards = []string{"AuthService.getambassador.io", "Module.getambassador.io"}

// closeGlobalGuards closes every request if a Wasm module that generates global guards fails without any output.
func (l *lowering) closeGlobalGuards(o *wasm.Outcome, ifBlocked snapshot.Fallback) {
	closeAll := func(f wasm.Failure, origin snapshot.Ref) {
		if failsClosed(f) && l.set.Declares(f.Module, globalGuards...) {
			l.out.Closures = append(l.out.Closures, ir.CloseHost(origin, "*"))
		}
	}
	if o.Blocked && ifBlocked == snapshot.FailClosed {
		for _, f := range o.Failures {
			closeAll(f, snapshot.Ref{})
		}
	}
	for _, e := range o.Excluded {
		if len(e.Discarded) == 0 {
			closeAll(e.Failure, e.Object)
		}
	}
}
