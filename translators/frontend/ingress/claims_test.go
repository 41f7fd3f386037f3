package ingress_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

func TestOutlineReportsWhetherAHostHasTLS(t *testing.T) {
	t.Parallel()
	const unlisted = "tls: [{hosts: [c.test], secretName: a}], "
	root := rules("a.test/")
	shop := ingressDoc("shop", "", root)
	listing := func(host string) string { return ingressDoc("other", "", "tls: [{hosts: ["+host+"], secretName: a}]") }
	noHosts := "tls: [{secretName: a}]"
	pair := secretDoc("app", "a", "a.test")
	for _, c := range []struct {
		name, shop, other, host string
		want                    bool
	}{
		{"wildcard of another Ingress", shop, listing("'*.test'"), "a.test", true},
		{"entry of another controller", shop, inClass("other", listing("a.test")), "a.test", false},
		{"unlisted with a valid certificate", ingressDoc("shop", "", unlisted+root), "", "a.test", true},
		{"unlisted with its own Host", ingressDoc("shop", "", unlisted+root), objecttest.Manifest("Host", "h", "hostname: a.test"), "a.test", false},
		{"unlisted in Chancery's class", inClass("chancery", ingressDoc("shop", "", unlisted+root)), "", "a.test", false},
		{"entry without hosts for named rules", ingressDoc("shop", "", noHosts+", "+root), "", "*", false},
		{"the same in Chancery's class", inClass("chancery", ingressDoc("shop", "", noHosts+", "+root)), "", "*", true},
		{"entry without hosts for a rule without a host", ingressDoc("shop", "", noHosts+", "+rules("/")), "", "*", true},
		{"default backend", ingressDoc("shop", "", "defaultBackend: "+webBackend), "", "*", false},
		{"certificate for another name", ingressDoc("shop", "", unlisted+rules("b.test/")), "", "b.test", false},
		{"entry without hosts or rules", ingressDoc("shop", "", noHosts), "", "*", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			hosts := newFixture(t, emissary.Options{}, c.shop, c.other, pair).outline().Hosts
			if want := (ingress.Host{Name: c.host, TLS: c.want}); !slices.Contains(hosts, want) {
				t.Errorf("got %v, want %v among them", hosts, want)
			}
		})
	}
}

func TestIngressOfAnotherControllerHasNoOutline(t *testing.T) {
	t.Parallel()
	wantValue(t, "outline", newFixture(t, emissary.Options{}, inClass("other", ingressDoc("shop", "", rules("a.test/")))).outline(), nil)
}

func TestCanaryGuardsNoHost(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, ingressDoc("shop", snippet+", "+canary, rules("a.test/")))
	wantValue(t, "host guards", len(w.outline().HostGuards), 0)
}

func TestPeersOfAnIngress(t *testing.T) {
	t.Parallel()
	const hostWide, byPath = "host-wide: a", "by-path: a"
	scopes := map[string]string{"host-wide": "host", "by-path": "path"}
	elsewhere := rules("a.test/other")
	for _, c := range []struct {
		name   string
		others []string
		want   string
	}{
		{"host-wide", []string{ingressDoc("a", hostWide, elsewhere)}, "a"},
		{"same value twice", []string{ingressDoc("a", hostWide, elsewhere), ingressDoc("b", hostWide, elsewhere)}, "a"},
		{"another controller", []string{inClass("other", ingressDoc("a", hostWide, elsewhere))}, ""},
		{"host only in tls", []string{ingressDoc("a", hostWide, "tls: [{hosts: [a.test]}]")}, ""},
		{"another path", []string{ingressDoc("a", byPath, elsewhere)}, ""},
		{"same path", []string{ingressDoc("a", byPath, rules("a.test/"))}, "a"},
		{"same path of another type", []string{ingressDoc("a", byPath, strings.Replace(rules("a.test/"), "ImplementationSpecific", "Exact", 1))}, ""},
		{"rule without http", []string{ingressDoc("a", hostWide, "rules: [{host: a.test}]")}, "a"},
		{"rule without paths", []string{ingressDoc("a", hostWide, "rules: [{host: a.test, http: {paths: []}}]")}, "a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			peers, _ := newFixture(t, emissary.Options{}, append(c.others, ingressDoc("shop", "", rules("a.test/")))...).outline().Peers("m", scopes)
			var names []string
			for _, o := range peers {
				names = append(names, o.Name)
			}
			wantValue(t, "peers", strings.Join(names, " "), c.want)
		})
	}
}

func TestOnlyClaimedGuardsLeaveThePathsOpen(t *testing.T) {
	t.Parallel()
	root := rules("a.test/")
	shop := ingressDoc("shop", "", root)
	for _, c := range []struct {
		name, shop, other string
		claimed           bool
		routes            string
		diagnostics       int
	}{
		{"own guard", ingressDoc("shop", nginx+"auth-url: http://auth", root), "", false, "a.test/ 503", 1},
		{"guard of the host", shop, ingressDoc("other", snippet, rules("a.test/other")), false, "a.test/ 503", 1},
		{"claimed guard of the host", shop, ingressDoc("other", snippet, rules("a.test/other")), true, "a.test/", 0},
		{"guard of an Ingress with the host only in tls", shop, ingressDoc("other", snippet, "tls: [{hosts: [a.test]}]"), false, "a.test/", 0},
		{"guard of another controller", ingressDoc("shop", "konghq.com/plugins: jwt", root), "", false, "a.test/", 1},
		{"claimed guard of another controller", ingressDoc("shop", "konghq.com/plugins: jwt", root), "", true, "a.test/", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{}, c.shop, c.other)
			f := w.LowerWith(w.shop(), w.view(), ingress.Claims{Outline: w.outline(), Annotation: func(*snapshot.Object, string) bool { return c.claimed }})
			wantValue(t, "routes", formatRoutes(f), c.routes)
			wantValue(t, "diagnostics", len(f.Diagnostics), c.diagnostics)
		})
	}
}

func TestOnlyAClaimedPathMayBeInvalid(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, ingressDoc("shop", "", rules("a.test/claimed?", "a.test/other?")))
	f := w.LowerWith(w.shop(), w.view(), ingress.Claims{Path: func(field string) bool { return field == "spec.rules[0].http.paths[0]" }})
	wantValue(t, "routes", formatRoutes(f), "a.test/claimed?")
	wantValue(t, "messages", formatMessages(f), `"/other?" contains the invalid character '?'`)
}

func TestGuardedPathWithoutALiteralStartClosesItsHost(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, ingressDoc("shop", snippet, strings.Replace(rules("a.test/a"), "/a", "*a", 1)))
	wantValue(t, "routes", formatRoutes(w.Lower(w.shop(), w.view())), "a.test/ 503")
}
