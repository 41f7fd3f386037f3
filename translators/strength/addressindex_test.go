package strength

import (
	"math/rand/v2"
	"net/netip"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestIndexedRulesAdmitTheSameClients(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	address := func() netip.Addr {
		if rng.IntN(3) == 0 {
			return netip.AddrFrom16([16]byte{byte(rng.IntN(256))})
		}
		return netip.AddrFrom4([4]byte{byte(rng.IntN(256))})
	}
	ranges := func() (list []ir.AddressRange) {
		for range rng.IntN(12) {
			list = append(list, ir.AddressRange{Prefix: address().String(), Bits: 1 + rng.Uint32N(8), Peer: rng.IntN(4) == 0})
		}
		return list
	}
	for range 5000 {
		rules := &ir.AddressRules{Allow: ranges(), Deny: append(ranges(), ir.AddressRange{Prefix: "invalid"})}
		peer, remote := address(), address()
		if got := indexRules([]*ir.AddressRules{rules}).admit(peer, remote); got != rules.Admits(peer, remote) {
			t.Fatalf("%s via %s is admitted: %t, by %+v", remote, peer, got, rules)
		}
	}
}
