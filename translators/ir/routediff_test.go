package ir_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestDiffRoutesLeadsToTheNewList(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for size := range 300 {
		var old, now []*ir.Route
		for range size {
			r, side := &ir.Route{}, random.IntN(4)
			if side != 0 {
				old = append(old, r)
			}
			if side != 1 {
				now = append(now, r)
			}
		}
		reordered := size%5 == 0
		if reordered {
			slices.Reverse(now[len(now)/2:])
		}
		edited := slices.Clone(old)
		for c := range ir.DiffRoutes(old, now) {
			switch {
			case !reordered && slices.Contains(old, c.Route) && slices.Contains(now, c.Route):
				t.Fatalf("size %d: %+v is in both lists", size, c)
			case c.Added:
				edited = slices.Insert(edited, c.New, c.Route)
			case old[c.Old] == c.Route:
				edited = slices.Delete(edited, c.New, c.New+1)
			}
		}
		if !slices.Equal(edited, now) {
			t.Fatalf("size %d: the changes do not lead to the new list", size)
		}
	}
}
