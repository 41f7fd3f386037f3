package memo_test

import (
	"errors"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/memo"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// counter returns a function that gives the number of computations up to the one whose result it gets.
func counter() func(text string) int {
	var table memo.Table[int]
	calls := 0
	return func(text string) int {
		return table.Get([]byte(text), func() int { calls++; return calls })
	}
}

func TestResultsAreKeptOnlyInTheirScope(t *testing.T) {
	get := counter()
	testenv.Equal(t, "without a scope", []int{get("a"), get("a")}, []int{1, 2})
	endOuter := memo.Begin()
	testenv.Equal(t, "in a scope", []int{get("a"), get("a")}, []int{3, 3})
	endInner := memo.Begin()
	testenv.Equal(t, "in a nested scope", []int{get("a"), get("b"), get("b")}, []int{3, 4, 4})
	endInner()
	testenv.Equal(t, "after the nested scope", []int{get("a"), get("b")}, []int{3, 5})
	endOuter()
	testenv.Equal(t, "after all scopes", get("a"), 6)
}

func TestTablesShareNoResult(t *testing.T) {
	defer memo.Begin()()
	var first, second memo.Table[string]
	first.Store([]byte("a"), "first")
	if got, isKnown := second.Load([]byte("a")); isKnown {
		t.Errorf("the second table has %q", got)
	}
}

func TestPauseKeepsOnlyEarlierResults(t *testing.T) {
	defer memo.Begin()()
	get := counter()
	get("a")
	resume := memo.Pause()
	testenv.Equal(t, "during the pause", []int{get("a"), get("b"), get("b")}, []int{1, 2, 3})
	resume()
	testenv.Equal(t, "after it", []int{get("b"), get("b")}, []int{4, 4})
}

func TestFailureIsNotKept(t *testing.T) {
	defer memo.Begin()()
	var table memo.Table[int]
	calls := 0
	failOnce := func() (int, error) {
		if calls++; calls == 1 {
			return 0, errors.New("failed")
		}
		return calls, nil
	}
	for _, want := range []int{0, 2, 2} {
		if got, err := table.Try([]byte("a"), failOnce); got != want || (err != nil) != (want == 0) {
			t.Errorf("got %d and %v, want %d", got, err, want)
		}
	}
}
