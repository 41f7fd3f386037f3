package consul

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"
)

// hostResolver resolves the host names of one service's instances. A failed lookup is not an answer (RFC 2308, section 7.1),
// so the previous addresses stay until DNS reports others or reports that the name does not exist.
type hostResolver struct {
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
	known  map[dnsQuery]*dnsResult
}

// dnsQuery is for one address family, because the families can fail separately.
type dnsQuery struct{ network, host string }

type dnsResult struct {
	addresses []netip.Addr
	// stale is set if the lookup failed and the addresses come from an earlier one.
	stale bool
}

var networks = []string{"ip4", "ip6"}

// refresh looks up the hosts that are names and evicts all other names.
func (r *hostResolver) refresh(ctx context.Context, hosts []string) {
	const parallel, timeout = 32, 5 * time.Second
	previous := r.known
	r.known = map[dnsQuery]*dnsResult{}
	for _, host := range hosts {
		if _, err := netip.ParseAddr(host); err != nil && host != "" {
			for _, network := range networks {
				r.known[dnsQuery{network, host}] = &dnsResult{}
			}
		}
	}
	var running sync.WaitGroup
	slots := make(chan struct{}, parallel)
	for query, result := range r.known {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			var err error
			result.addresses, err = r.lookup(ctx, query.network, query.host)
			var failure *net.DNSError
			if last := previous[query]; last != nil && errors.As(err, &failure) && !failure.IsNotFound {
				result.addresses, result.stale = last.addresses, len(last.addresses) > 0
			}
		})
	}
	running.Wait()
}

// resolve returns the addresses of a host as of the last refresh.
func (r *hostResolver) resolve(host string) (out dnsResult, err error) {
	if host == "" {
		return out, errors.New("neither the instance nor its node has an address")
	}
	if a, err := netip.ParseAddr(host); err == nil {
		return dnsResult{addresses: []netip.Addr{a}}, nil
	}
	for _, network := range networks {
		result := r.known[dnsQuery{network, host}]
		out.addresses, out.stale = append(out.addresses, result.addresses...), out.stale || result.stale
	}
	if len(out.addresses) == 0 {
		return out, fmt.Errorf("host name %q cannot be resolved", host)
	}
	return out, nil
}
