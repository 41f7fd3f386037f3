package evaluate

import (
	"cmp"
	"context"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds/validator"
)

// Validator is implemented by *validator.Validator.
type Validator interface {
	Judge(ctx context.Context, units []*ir.Unit) (validator.Verdicts, error)
}

// StartValidator starts o.Envoy as a validator with the runtime settings of the bootstrap.
func StartValidator(ctx context.Context, o validator.Options, b *ir.Bootstrap) (v *validator.Validator, err error) {
	if o.Version == "" {
		if o.Version, err = supervisor.Version(ctx, o.Envoy); err != nil {
			return nil, err
		}
	}
	o.Runtime = envoy.Runtime(b)
	return validator.New(o)
}

// validation sends changed units to the validator and keeps those that got no result for the next round.
type validation struct {
	open      func(context.Context, *ir.Bootstrap) (Validator, error)
	validator Validator
	pending   []*ir.Unit
}

// rejectedUnit is a unit with Envoy's error message.
type rejectedUnit struct {
	*ir.Unit
	message string
}

// run validates the changed and pending units. It returns the rejected ones in a stable order.
func (v *validation) run(ctx context.Context, r *translators.Result) ([]rejectedUnit, error) {
	if v.open == nil {
		return nil, nil
	}
	units := r.Changed
	if len(v.pending) > 0 {
		units = slices.Concat(units, v.pending)
		slices.SortStableFunc(units, func(a, b *ir.Unit) int { return cmp.Compare(a.ID, b.ID) })
		units = slices.CompactFunc(units, func(a, b *ir.Unit) bool { return a.ID == b.ID })
	}
	v.pending = units
	if v.validator == nil {
		opened, err := v.open(ctx, r.Program.Bootstrap)
		if err != nil {
			return nil, err
		}
		v.validator = opened
	}
	if len(units) == 0 || v.validator == nil {
		v.pending = nil
		return nil, nil
	}
	results, err := v.validator.Judge(ctx, units)
	v.pending = results.Unjudged
	var rejected []rejectedUnit
	for _, u := range units {
		if message, ok := results.Refused[u]; ok {
			rejected = append(rejected, rejectedUnit{u, r.Redact(message, u.Origins)})
		}
	}
	return rejected, err
}
