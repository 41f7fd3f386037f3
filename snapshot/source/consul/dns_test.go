package consul

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"testing"
)

func TestDNSFailureKeepsAddresses(t *testing.T) {
	failure, missing := &net.DNSError{IsTemporary: true}, &net.DNSError{IsNotFound: true}
	var r hostResolver
	for i, step := range []struct {
		err  error
		want string
	}{{failure, "[] false"}, {nil, "[192.0.2.1] false"}, {failure, "[192.0.2.1] true"}, {failure, "[192.0.2.1] true"}, {missing, "[] false"}, {failure, "[] false"}} {
		r.lookup = func(_ context.Context, network, _ string) ([]netip.Addr, error) {
			if network == "ip6" {
				return nil, missing
			}
			if step.err != nil {
				return nil, step.err
			}
			return []netip.Addr{netip.MustParseAddr("192.0.2.1")}, nil
		}
		r.refresh(t.Context(), []string{"a.test"})
		if got, _ := r.resolve("a.test"); fmt.Sprint(got.addresses, got.stale) != step.want {
			t.Errorf("step %d: got %v %t, want %s", i, got.addresses, got.stale, step.want)
		}
	}
}
