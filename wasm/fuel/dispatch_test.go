package fuel_test

import (
	"math/rand/v2"
	"testing"

	"github.com/tetratelabs/wazero"

	. "github.com/chancery-gateway/chancery/wasm/internal/assemble"
	"github.com/chancery-gateway/chancery/wasm/internal/generate"
)

// stateMachine returns a module in the shape of Go's output. State i mixes i into the result, and then jumps to next(i) through
// the dispatch if the result is odd or always is set. Otherwise it falls through. The function ends after 200 states.
func stateMachine(table []uint32, states int, always bool, next func(state int) (local uint32, value int32)) []byte {
	const result, selector, steps = 1, 2, 3
	const add32, greater32, add64, multiply64, wrap, and32, brTable = 0x6a, 0x4b, 0x7c, 0x7e, 0xa7, 0x71, 0x0e
	code := Code(Get(selector), With(brTable, uint32(len(table)-1)))
	for _, label := range table {
		code = append(code, U32(label)...)
	}
	for i := range states {
		loop := uint32(states - 1 - i)
		local, value := next(i)
		condition := Code(Get(result), Op(wrap), Const32(1), Op(and32))
		if always {
			condition = Const32(1)
		}
		code = Code(Block(code),
			Get(result), Const64(31), Op(multiply64), Const64(int64(i)), Op(add64), Put(result),
			Get(steps), Const32(1), Op(add32), Tee(steps), Const32(200), Op(greater32), BrIf(loop+1),
			condition, If(Const32(value), Put(local), Br(loop+1)))
	}
	m := base()
	m.Export("g32", 3, m.Global(I32, Const32(0)))
	m.Export("g64", 3, 0)
	m.Export(generate.Entry, 0, m.Func([]byte{I32, I64}, []byte{I64}, []byte{I32, I32}, Block(Loop(code)), Get(result)))
	return m.Bytes()
}

func TestJumpsThroughADispatchKeepTheirMeaning(t *testing.T) {
	m := newMachine(t, wazero.NewRuntimeConfig())
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		states := 1 + r.IntN(8)
		table := make([]uint32, 1+r.IntN(10))
		for i := range table {
			if table[i] = uint32(r.IntN(states)); r.IntN(12) == 0 {
				table[i] = uint32(states + 1) // leaves the loop
			}
		}
		module := stateMachine(table, states, false, func(int) (uint32, int32) { return []uint32{2, 2, 2, 0}[r.IntN(4)], r.Int32N(13) - 1 })
		want, _ := m.run(t, module, 0)
		if got, _ := m.run(t, instrument(t, module), 1<<40); got != want {
			t.Fatalf("seed %d: got\n%s\nwant\n%s", seed, got, want)
		}
	}
}

func TestOnlyBackwardJumpsAreCharged(t *testing.T) {
	m := newMachine(t, wazero.NewRuntimeConfig())
	used := func(step int) int64 {
		module := stateMachine([]uint32{0, 1, 2, 3, 4, 5}, 6, true, func(state int) (uint32, int32) { return 2, int32(state+step) % 6 })
		_, used := m.run(t, instrument(t, module), 1<<40)
		return used[1]
	}
	// Each machine jumps 200 times. The second jumps backward once in six times.
	if backward, forward := used(0), used(1); backward < 200 || forward < 200/6 || forward > 200/2 {
		t.Errorf("backward jumps use %d units, and mostly forward jumps %d", backward, forward)
	}
}
