package envoy

import (
	"bytes"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// runtime/internal/dev/endtoend tests the retries on Envoy.
func TestRetryExpressionFollowsItsRoutes(t *testing.T) {
	prog, e := large(40, 2), NewEmitter(Options{})
	e.Emit(prog)
	for _, step := range []struct {
		route       int
		idempotent  bool
		expressions int
	}{{3, true, 1}, {7, true, 1}, {5, false, 1}, {3, false, 1}, {7, false, 0}} {
		r := new(*prog.RouteConfigs[0].VirtualHosts[0].Routes[step.route])
		r.Forward = new(*r.Forward)
		r.Forward.Retry = &ir.RetryPolicy{On: "connect-failure", Idempotent: step.idempotent}
		prog = withRoute(prog, 0, step.route, r)
		out := clean(t, e.Emit(prog))
		same(t, out, emit(t, prog))
		if got := bytes.Count(out.Resources[ir.TypeRouteConfig][0].Value, []byte("%CEL(")); got != step.expressions {
			t.Errorf("%+v: the route configuration has %d CEL expressions", step, got)
		}
	}
}
