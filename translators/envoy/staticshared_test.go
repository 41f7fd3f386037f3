package envoy

import (
	"strings"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

func TestStaticPartRejectsHostsOfOtherLabels(t *testing.T) {
	own := &routev3.VirtualHost{Domains: []string{"*.a.test"}}
	all := []*routev3.VirtualHost{own, {Domains: []string{"x.a.test", "b.test"}}}
	for domain, want := range map[string]string{"*": "* x.a.test", "c.test": "c.test x.a.test b.test"} {
		misdirected := &routev3.VirtualHost{Domains: []string{domain}}
		addOtherLabels(misdirected, map[string]*routev3.VirtualHost{"*.a.test": own}, all)
		if got := strings.Join(misdirected.Domains, " "); got != want {
			t.Errorf("421 is for %q, want %q", got, want)
		}
	}
}
