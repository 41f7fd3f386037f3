package destination

import (
	"net/netip"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	web := func(form Form, pod string) Destination {
		return Destination{Form: form, Namespace: "shop", Service: "web", Pod: pod}
	}
	for _, c := range []struct {
		host, domain string
		want         Destination
	}{
		{"web", "", Destination{Form: Bare, Service: "web"}},
		{"Web.Shop", "", web(Short, "")},
		{"web-0.web.shop", "", web(Short, "web-0")},
		{"web.shop.svc", "", web(Qualified, "")},
		{"web.shop.svc", "corp.local", web(Qualified, "")},
		{"web.shop.svc.cluster.local", "", web(Qualified, "")},
		{"WEB.shop.SVC.Cluster.Local.", "cluster.local", web(Qualified, "")},
		{"web.shop.svc.corp.local.", "corp.local", web(Qualified, "")},
		{"web-0.web.shop.svc", "", web(Qualified, "web-0")},
		{"_http._tcp.web.shop.svc.cluster.local", "", web(Qualified, "_http._tcp")},
		{"svc.svc.svc", "", Destination{Form: Qualified, Namespace: "svc", Service: "svc"}},

		{"web.shop.svc.", "", web(OtherDomain, "")},
		{"web.shop.svc.corp.local", "", web(OtherDomain, "")},
		{"web.shop.svc.cluster.local", "corp.local", web(OtherDomain, "")},
		{"web.shop.svc.cluster", "", web(OtherDomain, "")},
		{"web.shop.svc.cluster.local.example.com", "", web(OtherDomain, "")},
		{"web.shop.svc.eu.cluster.local", "", web(OtherDomain, "")},

		{"", "", Destination{}},
		{"web.", "", Destination{}},
		{"web.shop.", "", Destination{}},
		{"a.b.example.com", "", Destination{}},
		{"web.shop.svcs.cluster.local", "", Destination{}},
		{"a.b.c.web.shop.svc.cluster.local", "", Destination{}},
		{"010.0.0.1", "", Destination{}},

		{"localhost", "", Destination{Loopback: true}},
		{"App.localhost.", "", Destination{Loopback: true}},
		{"notlocalhost.", "", Destination{}},
		{"10.0.0.7", "", Destination{IP: netip.MustParseAddr("10.0.0.7")}},
		{"FD00::A", "", Destination{IP: netip.MustParseAddr("fd00::a")}},
		{"::ffff:127.0.0.2", "", Destination{IP: netip.MustParseAddr("127.0.0.2"), Loopback: true}},
		{"0.0.0.0", "", Destination{IP: netip.IPv4Unspecified(), Loopback: true}},
		{"::%lo", "", Destination{IP: netip.MustParseAddr("::%lo"), Loopback: true}},
	} {
		c.want.Name = strings.TrimSuffix(strings.ToLower(c.host), ".")
		if got := Parse(c.host, c.domain); got != c.want {
			t.Errorf("Parse(%q, %q) = %+v, want %+v", c.host, c.domain, got, c.want)
		}
	}
}

// The Emissary front end parses the service of every Mapping.
func TestParseDoesNotAllocate(t *testing.T) {
	for _, host := range []string{"web", "web1.shop2", "web.shop.svc.cluster.local", "10.0.0.7"} {
		if n := testing.AllocsPerRun(10, func() { Parse(host, "") }); n > 0 {
			t.Errorf("%s: %v allocations", host, n)
		}
	}
}
