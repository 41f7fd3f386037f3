package proxies

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestParse(t *testing.T) {
	for _, c := range []struct {
		ranges, header string
		want           ir.TrustedProxies
		problem        string
	}{
		{},
		{"2001:db8::1 10.1.2.3/8 10.0.0.0/8", "", ir.TrustedProxies{Ranges: "10.0.0.0/8,2001:db8::1/128"}, ""},
		{"10.0.0.1", "X-Real-IP", ir.TrustedProxies{Ranges: "10.0.0.1/32", Header: "x-real-ip"}, ""},
		{"10.0.0.1", "X-Forwarded-For", ir.TrustedProxies{Ranges: "10.0.0.1/32"}, ""},
		{"10.0.0.0/33 10.0.0.1", "", ir.TrustedProxies{Ranges: "10.0.0.1/32"}, "not a valid IP address"},
		{"0.0.0.0/0", "x-real-ip", ir.TrustedProxies{}, "every client"},
		{"::/0", "", ir.TrustedProxies{}, "every client"},
		{"", "x-real-ip", ir.TrustedProxies{}, "requires the ranges"},
		{"10.0.0.1", "a)%", ir.TrustedProxies{}, "not a valid client address header"},
		{"10.0.0.1", "Forwarded", ir.TrustedProxies{}, "not supported"},
	} {
		got, err := Parse(strings.Fields(c.ranges), c.header)
		if got != c.want || (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%q with %q: got %+v and %v, want %+v and %q", c.ranges, c.header, got, err, c.want, c.problem)
		}
	}
}
