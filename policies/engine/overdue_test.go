package engine

import (
	"testing"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestOverdueTextsAreNotCompiledAgainUntilTheirCompileEnds(t *testing.T) {
	t.Parallel()
	texts := func(ids ...byte) map[[32]byte]bool {
		sums := map[[32]byte]bool{}
		for _, id := range ids {
			sums[[32]byte{id}] = true
		}
		return sums
	}
	release := make(chan struct{})
	r := &compileRunner{timeout: time.Millisecond}
	errs := r.run(texts(1, 2), func() ast.Errors {
		<-release
		return nil
	})
	testenv.Same(t, "errors of the slow compile", len(errs), 1)

	r.timeout = time.Hour
	isCompiled := func(ids ...byte) (started bool) {
		errs := r.run(texts(ids...), func() ast.Errors {
			started = true
			return nil
		})
		testenv.Same(t, "succeeds", len(errs) == 0, started)
		return started
	}
	testenv.Same(t, "the same texts", isCompiled(1, 2), false)
	testenv.Same(t, "with a further text", isCompiled(1, 2, 3), false)
	testenv.Same(t, "without one of the texts", isCompiled(1, 3), true)

	close(release)
	<-r.overdue[0].done
	testenv.Same(t, "after the end", isCompiled(1, 2), true)
}
