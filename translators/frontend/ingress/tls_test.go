package ingress_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestHostsOfAnIngress(t *testing.T) {
	t.Parallel()
	const (
		noHosts    = "tls: [{secretName: a}], "
		notListed  = `tls does not list "a.test", so this Ingress neither has a certificate for it nor redirects it; ingress-nginx does both`
		hostlessIs = "this rule has no host, so the hosts and the redirect of tls apply to it; " +
			"ingress-nginx serves it on every host that no Ingress names, without a redirect"
	)
	unlisted := func(secret string) string {
		return "tls: [{hosts: [c.test], secretName: " + secret + "}], " + rules("a.test/")
	}
	teamHost := objecttest.Manifest("Host", "h", "hostname: h.test")
	secrets := []string{secretDoc("app", "a", "a.test"), "{apiVersion: v1, kind: Secret, metadata: {name: empty, namespace: app}}"}
	for _, c := range []struct{ name, spec, other, defaultCertificate, hosts, lastMessage string }{
		{name: "challenge without a host", spec: rules(challenge)},
		{name: "challenge on a host with TLS", spec: "tls: [{hosts: [a.test], secretName: a}], " + rules("a.test"+challenge), hosts: "[a.test app/a]"},
		{name: "star in tls", spec: "tls: [{hosts: ['*'], secretName: a}], " + rules("a.test/"), hosts: "[* app/a] [a.test app/a]"},
		{name: "wildcard in tls", spec: "tls: [{hosts: ['*.test'], secretName: a}], " + rules("a.test/"), hosts: "[*.test app/a]"},
		{name: "challenge on a wildcard", spec: rules("*.test" + challenge)},
		{name: "no secretName with a default certificate", spec: "tls: [{hosts: [a.test]}], " + rules("a.test/"), defaultCertificate: "gw/default"},
		{name: "unlisted host", spec: unlisted("a"), hosts: "[c.test app/a] [a.test app/a]"},
		{name: "unlisted host next to a Host", spec: unlisted("a"), other: teamHost, hosts: "[c.test app/a] [a.test app/a]"},
		{name: "unlisted host with its own Host", spec: unlisted("a"), other: objecttest.Manifest("Host", "h", "hostname: a.test"), hosts: "[c.test app/a]", lastMessage: notListed},
		{name: "unlisted host with the default host", spec: unlisted("a"), other: teamHost, defaultCertificate: "gw/default", hosts: "[c.test app/a] [a.test app/a]"},
		{name: "unlisted host with a missing Secret", spec: unlisted("absent"), hosts: "[c.test]", lastMessage: notListed},
		{name: "unlisted host with an empty Secret", spec: unlisted("empty"), hosts: "[c.test]", lastMessage: notListed},
		{name: "default host serves a rule without a host", spec: noHosts + rules("/"), defaultCertificate: "gw/default", lastMessage: hostlessIs},
		{name: "rule without a host next to a Host", spec: noHosts + rules("/"), other: teamHost, defaultCertificate: "gw/default", hosts: "[* app/a]", lastMessage: hostlessIs},
		{name: "rule for the star next to a Host", spec: noHosts + rules("*/"), other: teamHost, defaultCertificate: "gw/default", hosts: "[* app/a]", lastMessage: hostlessIs},
		{name: "no secretName next to a Host", spec: "tls: [{hosts: [a.test]}], " + rules("a.test/"), other: teamHost,
			lastMessage: "secretName is not set, so these hosts use the TLS settings of their Hosts"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{DefaultCertificate: c.defaultCertificate}, append([]string{ingressDoc("shop", "", c.spec), c.other}, secrets...)...)
			f := w.Lower(w.shop(), w.view())
			wantValue(t, "hosts", formatHosts(f), c.hosts)
			last := ""
			for _, d := range f.Diagnostics {
				last = d.Message
			}
			wantValue(t, "last message", last, c.lastMessage)
		})
	}
}

func TestTLSContextKeepsItsALPNProtocols(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, secretDoc("app", "a"), ingressDoc("shop", "", "tls: [{hosts: [a.test], secretName: a}]"),
		objecttest.Manifest("TLSContext", "shop-0-0-context", "alpn_protocols: http/1.1"))
	wantValue(t, "ALPN", strings.Join(w.Lower(w.shop(), w.view()).Hosts[0].TLS.Params.ALPN, ","), "http/1.1")
}

func TestRuleWithoutPathsTakesItsHostFromAWildcardOnlyForNginx(t *testing.T) {
	t.Parallel()
	for class, want := range map[string]bool{"nginx": true, "chancery": false} {
		t.Run(class, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{}, ingressDoc("shop", "", rules("*.test/")), inClass(class, ingressDoc("other", "", "rules: [{host: a.test}]")))
			conditions := w.Lower(w.shop(), w.view()).Routes[0].Route.Match.Headers
			wantValue(t, "a.test is excluded", slices.ContainsFunc(conditions, func(m ir.ValueMatch) bool { return m.Invert && m.Value == "a.test" }), want)
		})
	}
}
