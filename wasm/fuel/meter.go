package fuel

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
)

// The errors that abort a metered call. The call's error wraps one of them, and the instance must be discarded.
var (
	// ErrExhausted: the call used more units than its budget.
	ErrExhausted = errors.New("fuel budget used up")
	// ErrDeadline: the call exceeded its deadline.
	ErrDeadline = errors.New("deadline passed")
	// ErrCanceled: the call's context was canceled.
	ErrCanceled = errors.New("call canceled")
	// ErrStack: calls are nested too deeply for the native stack that a guest may use.
	ErrStack = errors.New("calls nested too deeply")
	// ErrUnmetered: guest code ran without a Meter in its context. This is a bug in the host.
	ErrUnmetered = errors.New("guest code ran without a meter")
)

// refillUnits is the fuel that each refill grants. A unit covers at most about 256 instructions (see maxUnchargedWeight),
// so the host and Go's garbage collector regain control within a few milliseconds. Tests lower it.
var refillUnits int64 = 2048

// Meter is the budget of one call, or of one instantiation. It is not safe for concurrent use.
type Meter struct {
	// Budget is the number of units that the call may use.
	Budget int64
	// Deadline is when the call has to end; the zero value means never.
	Deadline time.Time
	// More is called when the deadline has passed, and returns an extension. The call is aborted if More is nil or returns
	// 0.
	More func() time.Duration

	// granted is the counter's value at the last refill plus all fuel used before it.
	granted int64
	module  api.Module
	fuel    api.Global
	stack   api.Global
}

type meterKey struct{}

// Context returns a context in which metered code is charged to m. The host function looks m up on each refill, so add it
// to the call's context last, where the lookup is fastest.
func (m *Meter) Context(ctx context.Context) context.Context {
	return context.WithValue(ctx, meterKey{}, m)
}

// Begin prepares a metered instance for a call. It discards the fuel that is left from an earlier call.
func (m *Meter) Begin(mod api.Module) {
	m.bind(mod)
	m.granted = 0
	if g, ok := m.fuel.(api.MutableGlobal); ok {
		g.Set(0)
	}
}

// Used returns the units that were used since Begin, or since the instantiation. It is 0 for a module without metering.
func (m *Meter) Used() int64 {
	if m.fuel == nil {
		return 0
	}
	return m.granted - int64(m.fuel.Get())
}

// Charge adds the work of a host function to the call. It returns an error if the call must be aborted.
func (m *Meter) Charge(units int64) error {
	m.granted += units
	switch {
	case m.Used() > m.Budget:
		return ErrExhausted
	case m.deadlineExceeded():
		return ErrDeadline
	}
	return nil
}

func (m *Meter) bind(mod api.Module) {
	if m.module != mod {
		m.module, m.fuel, m.stack = mod, mod.ExportedGlobal(exportFuel), mod.ExportedGlobal(exportStack)
	}
}

// deadlineExceeded reports whether the deadline has passed and More does not extend it.
func (m *Meter) deadlineExceeded() bool {
	if m.Deadline.IsZero() || time.Now().Before(m.Deadline) {
		return false
	}
	if m.More == nil {
		return true
	}
	more := m.More()
	m.Deadline = time.Now().Add(more)
	return more <= 0
}

// refill returns the counter's next value, or an error if the call must be aborted.
func (m *Meter) refill(ctx context.Context) (int64, error) {
	if depth := int64(m.stack.Get()); depth < 0 {
		return 0, ErrStack
	}
	used := m.Used()
	switch {
	case used > m.Budget:
		return 0, fmt.Errorf("%w: more than %d units", ErrExhausted, m.Budget)
	case m.deadlineExceeded():
		return 0, ErrDeadline
	case ctx.Err() != nil:
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return 0, ErrDeadline
		}
		return 0, ErrCanceled
	}
	next := min(refillUnits, m.Budget-used)
	m.granted = used + next
	return next, nil
}

// Install puts the host function that metered modules import into the runtime.
func Install(ctx context.Context, r wazero.Runtime) error {
	_, err := r.NewHostModuleBuilder(ImportModule).NewFunctionBuilder().
		WithGoModuleFunction(api.GoModuleFunc(tick), nil, []api.ValueType{api.ValueTypeI64}).
		Export(ImportName).Instantiate(ctx)
	return err
}

// tick is the host function that a guest calls when its fuel runs out. It aborts the call by panicking, and wazero returns
// the panic as the call's error.
func tick(ctx context.Context, mod api.Module, stack []uint64) {
	m, ok := ctx.Value(meterKey{}).(*Meter)
	if !ok {
		panic(ErrUnmetered)
	}
	m.bind(mod)
	next, err := m.refill(ctx)
	if err != nil {
		panic(err)
	}
	stack[0] = uint64(next)
}
