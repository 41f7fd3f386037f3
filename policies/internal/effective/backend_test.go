package effective

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func alias(id, target string) *snapshot.Object {
	return objecttest.WithSpec(snapshot.KindService, id, &snapshot.Service{Type: "ExternalName", ExternalName: target})
}

func backendBuilder() *builder {
	generated := objecttest.WithSpec(snapshot.KindService, "shop/generated", &snapshot.Service{ClusterIP: "192.0.2.9"})
	generated.Parent = mapping
	return &builder{object: mapping, services: servicesOf(generated,
		objecttest.WithSpec(snapshot.KindService, "bank/web", &snapshot.Service{ClusterIP: "10.96.0.1"}), objecttest.WithSpec(snapshot.KindNamespace, "/dev", nil),
		objecttest.WithSpec(snapshot.KindService, "shop/fake", &snapshot.Service{ClusterIP: "127.0.0.1"}),
		alias("shop/inside", "web.bank.svc.cluster.local."), alias("shop/corp", "web.bank.svc.corp.local"), alias("shop/twice", "inside.shop.svc.cluster.local"),
		alias("shop/relative", "web.bank.svc"), alias("shop/outside", "example.com"), alias("shop/local", "localhost"), alias("shop/loop", "loop.shop.svc.cluster.local"),
	)}
}

func classify(b Backend) string {
	text := b.Namespace + "/" + b.Service
	if b.External {
		text += " external"
	}
	if b.Loopback {
		text += " loopback"
	}
	return text
}

func TestResolve(t *testing.T) {
	for _, c := range []struct{ address, domain, want string }{
		{"web", "", "shop/web"},
		{"WEB.bank", "", "bank/web"},
		{"web-0.web.bank", "", "bank/web"},
		{"missing.shop", "", "shop/missing"},
		{"missing.dev", "", "dev/missing"},
		{"::ffff:10.96.0.1", "", "bank/web"},
		{"web.bank.svc", "corp.local", "bank/web"},
		{"web.bank.svc.cluster.local.", "", "bank/web"},
		{"web.bank.svc.corp.local", "corp.local", "bank/web"},
		{"web.bank.svc.k8s.example.com", "k8s.example.com", "bank/web"},

		{"web.bank.svc.corp.local", "", "bank/web external"},
		{"web.bank.svc.cluster.local", "corp.local", "bank/web external"},
		{"web.bank.svc.", "", "bank/web external"},
		{"a.b.c.web.bank.svc.cluster.local", "", "/ external"},
		{"web.", "", "/ external"},
		{"web.bank.", "", "/ external"},
		{"example.com", "", "/ external"},
		{"api.example.dev", "", "/ external"}, // with three labels, the namespace alone is not enough
		{"10.96.0.2", "", "/ external"},
		{"192.0.2.9", "", "/ external"}, // only the API server assigns cluster IPs
		{"10-96-0-2.bank.pod.cluster.local", "", "bank/ external"},

		{"localhost", "", "/ external loopback"},
		{"web.bank.svc.localhost", "", "/ external loopback"},
		{"127.0.0.1", "", "/ external loopback"},
		{"0.0.0.0", "", "/ external loopback"},
		{"127-0-0-1.shop.pod", "", "shop/ external loopback"},

		{"inside", "", "bank/web"},
		{"twice", "", "bank/web"},
		{"corp", "corp.local", "bank/web"},
		{"corp", "", "bank/web external"},
		{"inside.shop.svc.corp.local", "", "bank/web external"},
		{"relative", "", "bank/web external"},
		{"outside", "", "shop/outside external"},
		{"local", "", "shop/local external loopback"},
		{"loop", "", "shop/loop external"},
	} {
		b := backendBuilder()
		b.services.ClusterDomain = c.domain
		if got := classify(b.resolve(c.address, "shop", maxAliases)); got != c.want {
			t.Errorf("%s in domain %q: got %q, want %q", c.address, c.domain, got, c.want)
		}
	}
}

func TestDestinationsAreThoseThatEnvoyUses(t *testing.T) {
	for _, c := range []struct {
		cluster ir.Cluster
		want    string
	}{
		{ir.Cluster{Host: "web.bank", ClusterIP: "10.96.0.1"}, "web.bank bank/web"},
		{ir.Cluster{Host: "web.bank", ClusterIP: "192.0.2.1"}, "192.0.2.1 / external"},
		{ir.Cluster{Host: "web.bank", DNSName: "example.com."}, "example.com / external"},
		{ir.Cluster{Host: "example.com", Namespace: "bank", Service: "web"}, "example.com / external"},
		{ir.Cluster{Host: "web"}, "web /web external"},
		{ir.Cluster{Host: "web.bank", More: []ir.Target{{Host: "example.com"}}}, "web.bank bank/web, example.com / external"},
		{ir.Cluster{Discovery: ir.DiscoveryEDS, EndpointSet: "k8s/bank/web/80", Host: "web.shop"}, "web.bank.svc bank/web"},
		{ir.Cluster{Discovery: ir.DiscoveryEDS, EndpointSet: "consul/shop/dc/db"}, "db.service.consul / external"},
	} {
		var got []string
		for _, to := range backendBuilder().destinations(&c.cluster) {
			got = append(got, to.Address+" "+classify(to))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%+v: got %q, want %q", c.cluster, got, c.want)
		}
	}
}

func TestResolveRecordsDependencies(t *testing.T) {
	for address, added := range map[string]*snapshot.Object{
		"web.new":      objecttest.WithSpec(snapshot.KindNamespace, "/new", nil),
		"pod.web.new":  objecttest.WithSpec(snapshot.KindService, "new/web", &snapshot.Service{}),
		"10.96.0.7":    objecttest.WithSpec(snapshot.KindService, "new/web", &snapshot.Service{ClusterIP: "10.96.0.7"}),
		"web.shop.svc": alias("shop/web", "example.com"),
	} {
		b := backendBuilder()
		before := b.resolve(address, "shop", maxAliases)
		changed := b.services.Update(b.services.snapshot.Derive([]*snapshot.Object{added}, nil, nil), []snapshot.Change{{New: added}})
		if !slices.ContainsFunc(changed, func(d Dependency) bool { return slices.Contains(b.reads, d) }) {
			t.Errorf("%s does not depend on %s", address, added.Ref)
		}
		if after := b.resolve(address, "shop", maxAliases); after.External == before.External {
			t.Errorf("%s is still %s", address, classify(after))
		}
	}
}
