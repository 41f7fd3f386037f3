package poll

import (
	"strings"
	"sync"
	"testing"
)

// precondition is something that the waits of a test and of its subtests depend on.
type precondition struct {
	test  string
	check func() error
}

// preconditions has a *precondition as each key.
var preconditions sync.Map

// Require adds a precondition until the test ends.
func Require(t testing.TB, check func() error) {
	p := &precondition{test: t.Name(), check: check}
	preconditions.Store(p, nil)
	t.Cleanup(func() { preconditions.Delete(p) })
}

// CheckPreconditions ends a waiting test if one of its preconditions has failed.
func CheckPreconditions(t testing.TB, what string) {
	t.Helper()
	for key := range preconditions.Range {
		p := key.(*precondition)
		err := p.check()
		if err != nil && strings.HasPrefix(t.Name()+"/", p.test+"/") {
			t.Fatalf("%v while waiting until: %s", err, what)
		}
	}
}
