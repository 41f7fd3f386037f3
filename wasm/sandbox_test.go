package wasm

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	. "github.com/chancery-gateway/chancery/wasm/internal/assemble"
	"github.com/chancery-gateway/chancery/wasm/internal/sandbox"
)

// digitFrom is the code of a translate that puts the low hex digit of the byte at an address into its response.
func digitFrom(address int32, answer string, fill []byte) []byte {
	digit := answerAt + strings.Index(answer, "count-") + len("count-")
	return Code(fill,
		Const32(int32(digit)), Const32(address), Op(0x2d, 0, 0), Const32(15), Op(0x71), Const32('a'), Op(Add32), Op(0x3a, 0, 0),
		packed(answerAt, uint32(len(answer))),
	)
}

// TestClockAndRandom checks that real time and random bytes are the same in every call, so a module that uses them is deterministic.
// Monotonic time advances, so a module whose output depends on it is rejected.
func TestClockAndRandom(t *testing.T) {
	answer := setHeader("count-0")
	clock := func(id int32) []byte { return Code(Const32(id), Const64(0), Const32(512), Call(0), Op(Drop)) }
	importClock := func(m *Module) { m.Import(sandbox.WASI, "clock_time_get", []byte{I32, I64, I32}, []byte{I32}) }
	importRandom := func(m *Module) { m.Import(sandbox.WASI, "random_get", []byte{I32, I32}, []byte{I32}) }
	for _, c := range []struct {
		name   string
		guest  guest
		stable bool
	}{
		{"random", guest{Answer: answer, Prepare: importRandom, Translate: digitFrom(512, answer, Code(Const32(512), Const32(8), Call(0), Op(Drop)))}, true},
		{"real time", guest{Answer: answer, Prepare: importClock, Translate: digitFrom(513, answer, clock(0))}, true},
		{"monotonic time", guest{Answer: answer, Prepare: importClock, Translate: digitFrom(513, answer, Code(clock(1), clock(1), clock(1)))}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newTestHost(t, func(config *Config) { config.Sample = sampleOf(unitOf("u", "a"), unitOf("v", "b")) })
			s := applyOne(t, h, Spec{Name: "m", Source: &memorySource{module: c.guest.Bytes()}, Grant: grantAll()})
			if (s.Live != nil) != c.stable || !c.stable && !fault.Is(s.Candidate.Err, fault.Nondeterministic) {
				t.Errorf("%+v", s.Candidate)
			}
		})
	}
}

// TestTrapOnNthCall: an instance that trapped never serves again; the next call gets a new one.
func TestTrapOnNthCall(t *testing.T) {
	h := newTestHost(t, nil)
	module := guest{Answer: setHeader("fine"), Translate: Code(
		Const32(512), Const32(512), Load32(0), Const32(1), Op(Add32), Store32(0),
		Const32(512), Load32(0), Const32(3), Op(0x46), If(Op(Unreachable)),
		packed(answerAt, uint32(len(setHeader("fine")))),
	)}.Bytes()
	applyOne(t, h, Spec{Name: "m", Source: &memorySource{module: module}, Grant: grantAll()})
	for i := range 12 {
		o := runOne(h, unitOf(fmt.Sprint("u", i), "a"))
		if failed := len(o.Failures) > 0; failed != (i%3 == 2) {
			t.Errorf("call %d: %+v", i, o.Failures)
		}
	}
	if s := find(t, h, "m"); s.Made != 4 || s.Breaker != Closed {
		t.Errorf("%d instances were made, 4 were wanted; the breaker is %s", s.Made, s.Breaker)
	}
}

// TestSlowStart: a start function may work, within the budget of a start.
func TestSlowStart(t *testing.T) {
	start := func(m *Module) {
		m.Start(m.Func(nil, nil, []byte{I32}, Const32(20_000_000), Put(0), Loop(Get(0), Const32(1), Op(Sub32), Tee(0), BrIf(0))))
	}
	h := newTestHost(t, nil)
	if s := applyOne(t, h, Spec{Name: "m", Source: &memorySource{module: guest{With: start}.Bytes()}, Grant: grantAll()}); s.Live == nil {
		t.Errorf("%+v", s.Candidate)
	}
}

// TestHostFailure checks that a panic in a host function fails only the call, as a host error.
func TestHostFailure(t *testing.T) {
	module := guest{Prepare: func(m *Module) { m.Import("chancery", "log", []byte{I32, I32, I32}, nil) },
		Translate: Code(Const32(1), Const32(0), Const32(5), Call(0), packed(0, 0))}.Bytes()
	c, i := load(t, module, GuardFuel)
	m := &fuel.Meter{Budget: 1 << 20, Deadline: time.Now().Add(time.Hour)}
	m.Begin(i.mod)
	_, err := i.mod.ExportedFunction(exportTranslate).Call(m.Context(context.Background()), 0, 0) // no sandbox in the context
	if err = i.classify(err, nil, nil, usage{}); !fault.Is(err, fault.Host) {
		t.Errorf("%v", err)
	}
	if _, err := i.mod.ExportedFunction(exportTranslate).Call(context.Background(), 0, 0); err == nil || !fault.Is(i.classify(err, nil, nil, usage{}), fault.Host) {
		t.Errorf("without a meter: %v", err)
	}
	c.close()
}

// TestDeadlineIsExtended checks that a call continues past its deadline only while the meter extends it.
func TestDeadlineIsExtended(t *testing.T) {
	work := Code(Const32(300_000), Put(2), Loop(Get(2), Const32(1), Op(Sub32), Tee(2), BrIf(0)), packed(0, 0))
	c, i := load(t, guest{Translate: work}.Bytes(), GuardFuel)
	defer c.close()
	asked := 0
	m := &fuel.Meter{Budget: 1 << 30, Deadline: time.Now(), More: func() time.Duration { asked++; return time.Nanosecond }}
	call := func() error {
		m.Begin(i.mod)
		_, err := i.mod.ExportedFunction(exportTranslate).Call(m.Context(i.sandbox.Context(context.Background())), 0, 0)
		return err
	}
	if err := call(); err != nil || asked == 0 {
		t.Errorf("asked %d times for more time: %v", asked, err)
	}
	m.More = func() time.Duration { return 0 }
	if err := call(); !errors.Is(err, fuel.ErrDeadline) {
		t.Errorf("without more time: %v", err)
	}
}

// TestFailingHooks checks that a panic in a hook fails only the unit or the candidate.
func TestFailingHooks(t *testing.T) {
	fail := false
	h := newTestHost(t, func(c *Config) {
		c.Validate = func(_ context.Context, _ abi.Phase, u *Unit, items []abi.Item) error {
			if len(u.Items()) != len(items) {
				t.Error("the hook is not given the unit")
			}
			if fail {
				panic("a fault in validation")
			}
			return nil
		}
	})
	src := &memorySource{module: guest{Answer: setHeader("one")}.Bytes()}
	first := applyOne(t, h, Spec{Name: "m", Source: src, Grant: grantAll()}).Live.Digest
	runOne(h, unitOf("u", "a"))
	fail = true
	if o := runOne(h, unitOf("u", "b")); len(o.Failures) != 1 || !fault.Is(o.Failures[0].Err, fault.Host) || note(t, o) != "one" {
		t.Errorf("%+v", o)
	}
	src.put(guest{Answer: setHeader("two")}.Bytes(), nil, nil)
	h.Look()
	settle(t, h)
	if s := find(t, h, "m"); !fault.Is(s.Candidate.Err, fault.Host) || s.Live.Digest != first || s.Breaker != Closed {
		t.Errorf("%+v", s)
	}
}
