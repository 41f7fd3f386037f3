package wasm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	"github.com/chancery-gateway/chancery/wasm/internal/cputime"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
	"github.com/chancery-gateway/chancery/wasm/internal/sandbox"
)

// instance is one instance of a module. It serves one call at a time. It is discarded after any error, because a guest that trapped
// can still be called but its state is undefined.
type instance struct {
	code    *code
	mod     api.Module
	sandbox *sandbox.State
	calls   int
	// functions caches the exports, because each lookup allocates a new native stack.
	functions map[string]api.Function
}

// usage is the cost of a call. Versions are compared by cpuTime, which does not depend on the machine's load. Error messages report
// wallTime.
type usage struct {
	fuel              int64
	cpuTime, wallTime time.Duration
	pages             uint32
	// lookups are in the order in which they were made. A failed call has them too.
	lookups []recordedLookup
}

// instantiate creates an instance, and runs its start section and _initialize within the budget.
func (c *code) instantiate(ctx context.Context, b budget) (_ *instance, _ usage, err error) {
	i := &instance{code: c, sandbox: sandbox.New(), functions: map[string]api.Function{}}
	// Only anonymous modules can be instantiated more than once.
	config := wazero.NewModuleConfig().WithName("").WithStartFunctions(exportInitialize)
	spent, err := i.run(ctx, b, func(ctx context.Context, _ *fuel.Meter) error {
		i.mod, err = c.runtime.InstantiateModule(ctx, c.compiled, config)
		return err
	})
	if err == nil {
		var version []uint64
		_, err = i.run(ctx, b, func(ctx context.Context, m *fuel.Meter) error {
			if c.guard == GuardFuel {
				m.Begin(i.mod)
			}
			version, err = i.mod.ExportedFunction(exportVersion).Call(ctx)
			return err
		})
		if err == nil {
			want, _ := negotiate(c.info.Manifest.ABI)
			if got := uint32(version[0]); got>>16 != uint32(want.major) || got&0xffff > uint32(want.minor) {
				err = fault.New(fault.ABI, "abi_version returns %d.%d; the manifest declares %s", got>>16, got&0xffff, c.info.Manifest.ABI)
			}
		}
	}
	if err != nil {
		i.close()
		return nil, spent, err
	}
	return i, spent, nil
}

func (i *instance) close() {
	if i.mod != nil {
		i.mod.Close(context.Background())
	}
}

// call passes input to an exported function and returns a copy of its output. self_test takes no input.
func (i *instance) call(ctx context.Context, name string, input []byte, b budget) (output []byte, spent usage, err error) {
	if len(input) > b.input {
		return nil, spent, fault.New(fault.InputSize, "the input has %d bytes; %d are allowed", len(input), b.input)
	}
	i.sandbox.Reset()
	i.calls++
	spent, err = i.run(ctx, b, func(ctx context.Context, m *fuel.Meter) error {
		if i.code.guard == GuardFuel {
			m.Begin(i.mod)
		}
		if b.lookups != nil {
			i.sandbox.Lookup = func(query []byte) ([]byte, error) { return b.lookups.answer(query, m) }
		}
		output, err = i.exchange(ctx, name, input, b.output)
		return err
	})
	if b.lookups != nil {
		i.sandbox.Lookup, spent.lookups = nil, b.lookups.recorded
	}
	return output, spent, err
}

// exchange implements the calling convention: allocate and write the input, call, copy the output, and free both.
func (i *instance) exchange(ctx context.Context, name string, input []byte, limit int) ([]byte, error) {
	var stack [2]uint64
	invoke := func(name string, args ...uint64) (uint64, error) {
		copy(stack[:], args)
		if i.functions[name] == nil {
			i.functions[name] = i.mod.ExportedFunction(name)
		}
		err := i.functions[name].CallWithStack(ctx, stack[:])
		return stack[0], err
	}
	var args []uint64
	if name != exportSelfTest {
		var at uint64
		size := uint64(len(input))
		if size > 0 {
			var err error
			if at, err = invoke(exportAlloc, size); err != nil {
				return nil, err
			}
			if at = uint64(uint32(at)); at == 0 || !i.mod.Memory().Write(uint32(at), input) {
				return nil, fault.New(fault.Alloc, "alloc(%d) returned %d; the memory has %d bytes", size, at, i.mod.Memory().Size())
			}
		}
		args = []uint64{at, size}
	}
	packed, err := invoke(name, args...)
	if err != nil {
		return nil, err
	}
	if len(args) > 0 && args[1] > 0 {
		if _, err := invoke(exportFree, args...); err != nil {
			return nil, err
		}
	}
	at, size := uint32(packed>>32), uint32(packed)
	if size == 0 {
		return nil, nil
	}
	if int64(size) > int64(limit) {
		return nil, fault.New(fault.OutputSize, "%s returned %d bytes; %d are allowed", name, size, limit)
	}
	view, ok := i.mod.Memory().Read(at, size)
	if !ok {
		return nil, fault.New(fault.Range, "%s returned %d bytes at %d; the memory has %d bytes", name, size, at, i.mod.Memory().Size())
	}
	output := bytes.Clone(view)
	_, err = invoke(exportFree, uint64(at), uint64(size))
	return output, err
}

// run runs guest code within a budget, and gives any error a diagnostic code. It locks the OS thread to measure its CPU time.
func (i *instance) run(ctx context.Context, b budget, guest func(context.Context, *fuel.Meter) error) (spent usage, err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	start, startCPU := time.Now(), cputime.Thread()
	m := &fuel.Meter{Budget: b.fuel, Deadline: start.Add(b.time)}
	m.More = func() time.Duration { // on a busy machine, the deadline can pass before the CPU time is used up
		if time.Since(start) > cputime.WallTimeFactor*b.time {
			return 0
		}
		return b.time - (cputime.Thread() - startCPU)
	}
	inner := i.sandbox.Context(ctx)
	if i.code.guard == GuardFuel {
		inner = m.Context(inner)
	} else {
		var cancel context.CancelFunc
		inner, cancel = context.WithDeadline(inner, m.Deadline)
		defer cancel()
	}
	defer func() {
		if reason := recover(); reason != nil {
			err = &sandbox.HostFailure{Reason: reason}
		}
		spent.cpuTime, spent.wallTime = cputime.Thread()-startCPU, time.Since(start)
		if i.code.since != nil {
			spent.cpuTime = i.code.since(start)
		}
		if i.mod != nil {
			spent.fuel = m.Used()
			if mem := i.mod.Memory(); mem != nil {
				spent.pages = mem.Size() >> 16
			}
		}
		if err != nil {
			err = i.classify(err, inner.Err(), ctx.Err(), spent)
		}
	}()
	return spent, guest(inner, m)
}

// classify adds a diagnostic code to an error from guest code. callErr is the error of the call's own context. callerErr is the
// error of the caller's context, whose cancellation is not the module's failure.
func (i *instance) classify(err, callErr, callerErr error, spent usage) error {
	if e, ok := errors.AsType[*sandbox.LookupFailure](err); ok {
		err = e.Err
	}
	if fault.CodeOf(err) != nil {
		return err
	}
	if e, ok := errors.AsType[*sandbox.HostFailure](err); ok {
		return fault.New(fault.Host, "%s", safetext.Escape(e.Error(), 500))
	}
	if e, ok := errors.AsType[*sandbox.GuestFailure](err); ok {
		return fault.New(fault.Guest, "%s", e.Error())
	}
	switch {
	case callerErr != nil:
		return fault.Retry(fault.Canceled, "canceled after %v", spent.wallTime.Round(time.Millisecond))
	case errors.Is(err, fuel.ErrExhausted):
		return fault.New(fault.Fuel, "stopped after %d units in %v", spent.fuel, spent.wallTime.Round(time.Millisecond))
	case errors.Is(err, fuel.ErrDeadline), callErr != nil && errors.Is(callErr, context.DeadlineExceeded):
		return fault.New(fault.Deadline, "stopped after %v and %d units", spent.wallTime.Round(time.Millisecond), spent.fuel)
	case errors.Is(err, fuel.ErrUnmetered):
		return fault.New(fault.Host, "%w", err)
	case errors.Is(err, fuel.ErrStack), strings.Contains(err.Error(), "stack overflow"):
		return fault.New(fault.Stack, "calls were nested too deeply after %d units", spent.fuel)
	}
	if status, ok := sandbox.ExitStatus(err); ok {
		return fault.New(fault.Exit, "the module exited with status %d%s", status, i.outputSuffix())
	}
	reason, trace, _ := strings.Cut(err.Error(), "\n")
	reason = strings.TrimSuffix(reason, " (recovered by wazero)")
	if spent.pages >= i.code.pages || strings.Contains(i.sandbox.Output(), "out of memory") {
		return fault.New(fault.Memory, "%s with %d of %d pages in use%s", safetext.Escape(reason, 200), spent.pages, i.code.pages, i.outputSuffix())
	}
	return fault.New(fault.Trap, "%s%s%s", safetext.Escape(reason, 300), innermostFrame(trace), i.outputSuffix())
}

// outputSuffix formats the guest's last output for an error message.
func (i *instance) outputSuffix() string {
	if text := i.sandbox.Output(); text != "" {
		return fmt.Sprintf("; it wrote: %s", text)
	}
	return ""
}

// innermost returns the function at the top of wazero's stack trace.
func innermostFrame(trace string) string {
	for line := range strings.Lines(trace) {
		if frame := strings.TrimSpace(line); frame != "" && !strings.HasSuffix(frame, ":") {
			return " in " + safetext.Escape(strings.TrimPrefix(frame, "."), 200)
		}
	}
	return ""
}
