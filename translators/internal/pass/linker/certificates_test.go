package linker

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestIngressesPairOneCertificateOfEachKeyType(t *testing.T) {
	t.Parallel()
	claim := func(ref, name, keyType string, edits ...func(*hostF)) *hostF {
		return with(host(ref, "a.test", ofIngress, secured(name), func(h *hostF) { h.KeyType = keyType }), edits...)
	}
	rsa, ec := claim("app/a", "rsa", "RSA"), claim("app/b", "ec", "ECDSA")
	internal := func(h *hostF) { h.Origin.Labels = map[string]string{"pool": "internal"} }
	type row struct {
		hosts []*hostF
		want  string
	}
	runRows(t, map[string]row{
		"two key types":               {[]*hostF{rsa, ec}, "[ec rsa][ec rsa]"},
		"the oldest of each key type": {[]*hostF{claim("app/c", "newer", "RSA"), rsa, ec}, "[newer]RSA[ec rsa][ec rsa]"},
		"one key type":                {[]*hostF{rsa}, "[rsa]RSA"},
		"a Host":                      {[]*hostF{rsa, with(ec, func(h *hostF) { h.Shared = false })}, "[rsa]RSA[ec]ECDSA"},
		"an unknown key type":         {[]*hostF{rsa, claim("app/b", "ec", "")}, "[rsa]RSA[ec]"},
		"a claim without TLS":         {[]*hostF{rsa, with(ec, func(h *hostF) { h.TLS = nil })}, "[rsa]RSA"},
		"a claim without an object":   {[]*hostF{rsa, with(ec, withoutOrigin)}, "[rsa]RSA[ec]ECDSA"},
		"other listeners":             {[]*hostF{rsa, claim("app/b", "ec", "ECDSA", internal)}, "[rsa]RSA[ec]ECDSA"},
	}, func(t *testing.T, c row) {
		pairCertificates(c.hosts, []*listenerF{httpsListener(func(l *listenerF) { l.Hosts.Labels = map[string]string{"pool": "internal"} })})
		got := ""
		for _, h := range c.hosts {
			if h.TLS != nil {
				got += fmt.Sprint(h.TLS.Certificates, h.KeyType)
			}
		}
		testenv.Equal(t, "result", got, c.want)
	})
}

func TestSecondClaimToAHostIsReportedUnlessItIsEqual(t *testing.T) {
	t.Parallel()
	first := input{httpListener(), host("a/first", "*.test", ofIngress, secured("a"))}
	runScenarios(t, map[string]scenario{
		"the same certificate":            {first.and(host("a/second", "*.test", ofIngress, secured("a"))), ""},
		"a wildcard of another namespace": {first.and(host("b/second", "*.test", ofIngress, secured("b"))), "info CH-LINK-002 Ingress/b/second"},
		"a wildcard of one namespace":     {first.and(host("a/second", "*.test", ofIngress, secured("b"))), "info CH-LINK-002 Ingress/a/second"},
		"the second has no TLS":           {first.and(host("b/second", "*.test", ofIngress)), "error CH-LINK-002 Ingress/b/second"},
		"the second has no object":        {first.and(host("b/second", "*.test", ofIngress, secured("b"), withoutOrigin)), ""},
		"the first has no TLS": {input{httpListener(), host("a/first", "*.test", ofIngress), host("b/second", "*.test", ofIngress, secured("b"))},
			"error CH-LINK-002 Ingress/b/second"},
		"an exact name": {input{httpListener(), host("a/first", "a.test", ofIngress, secured("a")), host("b/second", "a.test", ofIngress, secured("b"))},
			"info CH-LINK-002 Ingress/b/second"},
	}, reports)
}

func TestImpliedClaimYieldsToAHostThatServesItsName(t *testing.T) {
	t.Parallel()
	type row struct {
		other *hostF
		kept  bool
	}
	check := func(name string) func(*testing.T, row) {
		return func(t *testing.T, c row) {
			claim := host("m/implied", name, ofIngress, implied)
			hosts := input{enforced()}.linker().resolveImplied([]*hostF{c.other, claim})
			testenv.Equal(t, "result", slices.Contains(hosts, claim), c.kept)
		}
	}
	runRows(t, map[string]row{
		"a Host of the name":                 {host("z/h", "a.test"), false},
		"a newer Ingress that lists it":      {host("z/h", "a.test", ofIngress), false},
		"an older implied claim":             {host("a/h", "a.test", ofIngress, implied), false},
		"a newer implied claim":              {host("z/h", "a.test", ofIngress, implied), true},
		"an older implied wildcard":          {host("a/h", "*.test", ofIngress, implied), true},
		"a default host of the name":         {host("gw/h", "a.test", synthesized, redirecting), true},
		"a fallback host":                    {host("gw/h", "a.test", fallback), true},
		"a wildcard Host":                    {host("gw/h", "*.test"), false},
		"an open catch-all":                  {host("gw/h", "*"), true},
		"a catch-all that redirects":         {host("gw/h", "*", redirecting), false},
		"a catch-all that requires a client": {host("gw/h", "*", demanding("c", "ca")), false},
		"a closed catch-all":                 {host("gw/h", "*", closedHost), false},
	}, check("a.test"))
	runRows(t, map[string]row{
		"a tenant's name and an Ingress without a Tenant": {host("z/h", "*.test", ofIngress), true},
		"a tenant's name and a Host without a Tenant":     {host("z/h", "*.test"), false},
		"a tenant's name and an Ingress of the platform":  {host("gw/h", "*.test", ofIngress), false},
	}, check("shop.test"))
}

func TestAddedHostKeepsItsTLSSettingsWithAListedCertificate(t *testing.T) {
	t.Parallel()
	keeps := func(h *hostF) { h.KeepsTLSSettings = true }
	trusting := func(ca string) func(*hostF) { return func(h *hostF) { h.TLS.Validation = ca } }
	added := host("app/added", "a.test", ofIngress, implied, keeps, demanding("added", "ca"))
	optional := host("app/added", "a.test", ofIngress, implied, keeps, secured("added"), trusting("ca"))
	listed := host("app/listed", "a.test", ofIngress, secured("listed"))
	type row struct {
		added, other *hostF
		// want has the name, the CA and the need for a client certificate of each claim of the other object.
		want string
	}
	runRows(t, map[string]row{
		"a required check":           {added, listed, "a.test ca true;"},
		"an optional check":          {optional, listed, "a.test ca false;"},
		"an optional check and a CA": {optional, host("app/listed", "a.test", ofIngress, secured("listed"), trusting("own")), "a.test own false;"},
		"another CA":                 {added, host("app/listed", "a.test", ofIngress, demanding("listed", "own")), "a.test closed CH-LINK-006;"},
		"a listed wildcard":          {added, host("app/listed", "*.test", ofIngress, secured("listed")), "*.test  false;a.test ca true;"},
		"another name":               {added, host("app/listed", "b.test", ofIngress, secured("listed")), "b.test  false;"},
		"a catch-all":                {added, host("app/listed", "*", ofIngress, secured("listed")), "*  false;"},
		"a Host":                     {added, host("app/listed", "a.test", secured("listed")), "a.test  false;"},
		"another implied claim":      {added, with(listed, implied), "a.test  false;"},
		"a claim without TLS":        {added, host("app/listed", "a.test", ofIngress), "a.test clear;"},
		"an added host without TLS":  {host("app/added", "a.test", ofIngress, implied, keeps), listed, "a.test  false;"},
		"an ordinary implied claim":  {host("app/added", "a.test", ofIngress, implied, demanding("added", "ca")), listed, "a.test  false;"},
	}, func(t *testing.T, c row) {
		var result topology
		got := ""
		for _, h := range New().keepTLSSettings(&result, []*hostF{c.added, c.other})[1:] {
			switch {
			case h.Closed != "":
				got += fmt.Sprintf("%s closed %s;", h.SNI, result.diagnostics[0].Code.ID)
			case h.TLS == nil:
				got += h.SNI + " clear;"
			default:
				got += fmt.Sprintf("%s %s %t;", h.SNI, h.TLS.Validation, h.TLS.RequireClientCertificate)
			}
		}
		testenv.Equal(t, "result", got, c.want)
	})
}

func TestImpliedClaimRemovesNoExplicitOne(t *testing.T) {
	t.Parallel()
	hosts := []*hostF{host("gw/wide", "*.test"), host("gw/a", "a.test"), host("app/b", "b.example", ofIngress, implied)}
	testenv.Equal(t, "result", New().resolveImplied(hosts), hosts)
}

func TestIngressCertificateCannotBypassAWildcardsClientCheck(t *testing.T) {
	t.Parallel()
	wildcard, claim := host("gw/wide", "*.test", demanding("gw", "ca")), host("app/web", "a.test", ofIngress, secured("app"))
	type row struct {
		listener *listenerF
		hosts    []*hostF
		served   bool
	}
	runRows(t, map[string]row{
		"an Ingress":                   {httpsListener(), []*hostF{claim, wildcard}, false},
		"a default host in between":    {httpsListener(), []*hostF{claim, wildcard, host("gw/default", "a.test:1", synthesized)}, false},
		"a Host":                       {httpsListener(), []*hostF{host("app/web", "a.test", secured("app")), wildcard}, true},
		"another listener":             {httpsListener(onlyNamespace("app")), []*hostF{claim, wildcard}, true},
		"a claim without an object":    {httpsListener(), []*hostF{with(claim, withoutOrigin), wildcard}, true},
		"a wildcard without an object": {httpsListener(), []*hostF{claim, with(wildcard, withoutOrigin)}, true},
	}, func(t *testing.T, c row) {
		hosts := New().resolveHosts(&topology{}, c.listener, c.hosts, map[*hostF]bool{})
		testenv.Equal(t, "result", slices.Contains(hosts, c.hosts[0]), c.served)
	})
}

func TestValidCertificateChangesNoOtherSettingOfTheOldestClaim(t *testing.T) {
	t.Parallel()
	expired := host("a/first", "a.test", ofIngress, secured("expired"), func(h *hostF) {
		h.KeyType = "RSA"
		h.Demanding = true
		h.TLS.Validation = "ca"
	})
	valid := host("a/second", "a.test", ofIngress, secured("valid"), func(h *hostF) {
		h.KeyType = "ECDSA"
		h.ValidNames = []string{"*.test"}
	})
	hosts, lf := []*hostF{expired, valid}, httpsListener()
	pairCertificates(hosts, []*listenerF{lf})
	got := new(Linker).newValidCertificates(hosts).apply(hosts[:1], lf)[0]
	testenv.Equal(t, "certificates", got.TLS.Certificates, []string{"valid"})
	if got.Origin != expired.Origin || !got.Demanding || got.TLS.Validation != "ca" {
		t.Errorf("the claim has lost its client check: %+v", got)
	}
}
