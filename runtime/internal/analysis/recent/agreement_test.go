package recent_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestReviewHistoryAndRoutesAgreeOnStrangers(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	web := route("shop", "g", "/")
	for i, first := range objecttest.Guards {
		second := objecttest.Guards[random.IntN(len(objecttest.Guards))]
		for _, guards := range [][]objecttest.Guard{{first}, {first, second}} {
			t.Run(fmt.Sprint(i, " with ", len(guards)), func(t *testing.T) {
				t.Parallel()
				g := start(t)
				office := onShop("office", "ipAllow: [10.0.0.0/8]")
				g.publish("!"+tenant("shop"), "!"+tenant("blog"), office, objecttest.GuardSecret("shop"), objecttest.Manifest("Service", "shop/other", "ports: [{port: 80}]"))
				earlier := len(g.entries())
				edits, want := []string{"!" + office}, true
				for n, guard := range guards {
					edits = append(edits, onShop(fmt.Sprint("p", n), guard.Spec))
					want = want && guard.AdmitsStrangers
				}
				guarded := g.publish(edits...)
				if i := slices.IndexFunc(guarded.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error }); i >= 0 {
					t.Fatal(guarded.Diagnostics[i].Message)
				}
				if got := strings.Contains(g.access(earlier), "now public"); got != want {
					t.Errorf("the history calls the route public: %t, with %v", got, guards)
				}
				// A review fails another backend only on a route that admits strangers.
				moved := g.publish(strings.Replace(web, "backendRefs: [{name: web", "backendRefs: [{name: other", 1))
				if got := new(access.Comparer).Diff(guarded, moved, func(string) string { return "" }).Widens; got != want {
					t.Errorf("the review fails: %t, with %v", got, guards)
				}
				for _, row := range inventory.List(inventory.Input{Result: guarded, Admitter: coverage.AdmitterOf(guarded)}) {
					if want && row.Host == "shop.test" && row.Access == "authenticated" {
						t.Errorf("routes calls the route authenticated, with %v", guards)
					}
				}
			})
		}
	}
}
