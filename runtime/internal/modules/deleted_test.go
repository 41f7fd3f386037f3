package modules

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

func TestResultsAreDroppedWithTheirObjects(t *testing.T) {
	t.Parallel()
	site := strings.ReplaceAll(ingressOf("i", "enable-cors: 'true'", "/", ""), "a.test", "shop.test") +
		inShop("getambassador.io/v3alpha1", "Host", "h", "hostname: shop.test") + custom("Page", "shop", "p")
	for phase, module := range map[abi.Phase]wasm.Spec{
		abi.Lower:  guestSpec(t, fragileGuest(abi.Lower, "", kindPage)),
		abi.Attach: patching(t),
		abi.IR:     guestSpec(t, fragileGuest(abi.IR, "", kindVirtualHost, kindCluster)),
		abi.XDS:    guestSpec(t, fragileGuest(abi.XDS, "", kindRoutes, resourceKind(ir.TypeCluster))),
	} {
		t.Run(string(phase), func(t *testing.T) {
			m := start(t, module)
			c, without := allAPIs(m), snapshotOf(t, ingressSite+inShop("getambassador.io/v3alpha1", "Host", "a", "hostname: a.test"))
			size := func() int { return m.host.DropResults(func(abi.Phase, string, []snapshot.Ref) bool { return false }) }
			sizeAfter := func(source, compiled *snapshot.Snapshot) int {
				m.Take(source)
				c.Compile(compiled)
				return size()
			}
			allAPIs(m.Preview()).Compile(without) // Each lasting unit also has one result for reviews.
			initial := sizeAfter(without, without)
			for n := range 3 {
				with := without.Derive(parse(t, strings.ReplaceAll(site, "shop", fmt.Sprint("preview", n))), nil, nil)
				grown := sizeAfter(with, with)
				if grown <= initial {
					t.Fatal("the preview adds no result")
				}
				allAPIs(m.Aside()).Compile(without)
				if got := sizeAfter(with, without); got != grown {
					t.Errorf("compiles that omit the objects leave %d of %d results", got, grown)
				}
				if got := sizeAfter(without, without); got != initial {
					t.Errorf("%d results remain after the deletion, want %d", got, initial)
				}
				allAPIs(m.Preview()).Compile(with)
				if got := sizeAfter(without, without); got != initial {
					t.Errorf("%d results remain after a review, want %d", got, initial)
				}
			}
		})
	}
}
