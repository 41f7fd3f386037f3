package endtoend

import (
	"context"
	"strings"
	"testing"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds/validator"
)

// controlPlane is the evaluator of one process, without a serving Envoy.
type controlPlane struct {
	evaluate.Evaluator
	t      testing.TB
	shared *evaluate.Shared
	result *translators.Result
}

// markerValidator rejects units that contain rejectedByEnvoy, as Envoy does.
type markerValidator struct{}

func (markerValidator) Judge(_ context.Context, units []*ir.Unit) (validator.Verdicts, error) {
	out := validator.Verdicts{Refused: map[*ir.Unit]string{}}
	for _, u := range units {
		if strings.Contains(string(u.Value), rejectedByEnvoy) {
			out.Refused[u] = "More than 1 alternative header specified in token: a?b?c"
		}
	}
	return out, nil
}

func newControlPlane(t testing.TB, state string, extender translators.Extender) *controlPlane {
	return newControlPlaneWith(t, state, extender, &settings.Settings{})
}

func newControlPlaneWith(t testing.TB, state string, extender translators.Extender, s *settings.Settings) *controlPlane {
	s.Namespace, s.HealthPort, s.Tenancy = "app", 8877, "enforce"
	shared := &evaluate.Shared{}
	f, err := evaluate.NewFallback(evaluate.FallbackOptions{Dir: state, Shared: shared,
		OpenValidator: func(context.Context, *ir.Bootstrap) (evaluate.Validator, error) { return markerValidator{}, nil }})
	if err != nil {
		t.Fatal(err)
	}
	config := evaluate.Config{Settings: s, Point: policy.PointCompile, Extender: extender, Shared: shared}
	return &controlPlane{Evaluator: evaluate.Evaluator{Compiler: config.NewCompiler(), Fallback: f}, t: t, shared: shared}
}

// serve returns the program that Envoy would run.
func (c *controlPlane) serve(s *snapshot.Snapshot) *ir.Program {
	c.t.Helper()
	var err error
	if c.result, err = c.Evaluate(c.t.Context(), s); err != nil {
		c.t.Fatal(err)
	}
	return c.result.Effective()
}
