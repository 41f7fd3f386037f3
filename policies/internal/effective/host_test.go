package effective

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func redirectToHTTPS(path string, conditions ...ir.ValueMatch) *ir.Route {
	return &ir.Route{Match: forward(path, conditions...).Match, Redirect: &ir.Redirect{HTTPS: true}}
}

// describeHosts returns the protocol, clear-text action and further properties of each host of the object.
func describeHosts(t *testing.T, o *snapshot.Object, own *ir.Fragments, p *ir.Program) string {
	t.Helper()
	tracker := NewTracker()
	tracker.SetFragments(o.Ref, own)
	_, hosts := inputsOf(t, tracker, p, o)
	var lines []string
	for _, h := range hosts {
		line := h.Protocol + " " + h.Cleartext
		if h.TLS != nil {
			line += " TLS" + h.TLS.MinVersion
		}
		if h.Served {
			line += fmt.Sprint(" ", h.Ports)
		}
		if h.Challenge {
			line += " challenge"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

func TestListenerIsAHostIfItHasAName(t *testing.T) {
	t.Parallel()
	gateway := objecttest.WithSpec(snapshot.GroupKind{Group: gatewayGroup, Kind: "Gateway"}, "shop/g", nil)
	http, tls := &ir.HTTPChain{}, &ir.DownstreamTLS{}
	chain := func(name string, c ir.FilterChain) []*ir.FilterChain {
		c.Match = ir.ChainMatch{ServerNames: []string{name}, Transport: "tls"}
		c.Origins = []ir.Origin{gateway.Ref}
		return []*ir.FilterChain{&c}
	}
	https, stream := ir.FilterChain{HTTP: http, TLS: tls}, ir.FilterChain{TCP: &ir.TCPChain{}}
	for name, c := range map[string]struct {
		section ir.SectionFragment
		chains  []*ir.FilterChain
		want    string
	}{
		"TCP":                     {ir.SectionFragment{}, nil, ""},
		"passthrough":             {ir.SectionFragment{ReadTLS: true}, nil, "tls reject"},
		"HTTP":                    {ir.SectionFragment{HTTP: http}, nil, "http route"},
		"redirect":                {ir.SectionFragment{HTTP: http, RedirectPort: 443}, nil, "http redirect"},
		"HTTPS":                   {ir.SectionFragment{HTTP: http, ReadTLS: true, TLS: tls}, nil, "http reject TLS1.2"},
		"closed HTTPS":            {ir.SectionFragment{HTTP: http, ReadTLS: true}, nil, "http reject TLS"},
		"served":                  {ir.SectionFragment{HTTP: http, ReadTLS: true, Port: 443}, chain("*.test", https), "http reject TLS1.2 [443]"},
		"other port":              {ir.SectionFragment{HTTP: http, Port: 80}, chain("*.test", https), "http route"},
		"narrower HTTPS listener": {ir.SectionFragment{HTTP: http, ReadTLS: true, Port: 443}, chain("a.test", https), "http reject TLS"},
		"other protocol":          {ir.SectionFragment{ReadTLS: true, Port: 443}, chain("*.test", https), "tls reject"},
		"narrower TLS route":      {ir.SectionFragment{ReadTLS: true, Port: 443}, chain("a.test", stream), "tls reject [443]"},
		"other TLS route":         {ir.SectionFragment{ReadTLS: true, Port: 443}, chain("a.example", stream), "tls reject"},
		"Wasm module removes TLS": {ir.SectionFragment{ReadTLS: true, Port: 443, TLS: tls}, chain("a.test", stream), "tls reject [443]"},
	} {
		c.section.Hostname = "*.test"
		p := &ir.Program{Listeners: []*ir.Listener{{Port: 443, Chains: c.chains}}}
		testenv.Equal(t, name, describeHosts(t, gateway, &ir.Fragments{Sections: []*ir.SectionFragment{&c.section}}, p), c.want)
	}
	streams := &ir.Fragments{TCPRoutes: []*ir.TCPRouteFragment{{SNI: "a.test"}, {SNI: "b.test", Section: "s"}, {}}}
	testenv.Equal(t, "TCP routes", describeHosts(t, mapping, streams, program()), "tls reject")
}

func TestClosedHostShowsItsDeclaredTLS(t *testing.T) {
	t.Parallel()
	o := objecttest.WithSpec(v3alpha1.KindHost, "shop/h", &v3alpha1.HostSpec{TLSContext: &v3alpha1.LocalObjectReference{}})
	for name, c := range map[string]struct {
		host ir.HostFragment
		want string
	}{
		"open":            {ir.HostFragment{}, "http reject"},
		"closed":          {ir.HostFragment{Closed: "why"}, "http reject TLS"},
		"closed with TLS": {ir.HostFragment{Closed: "why", TLS: &ir.DownstreamTLS{}}, "http reject TLS1.2"},
	} {
		c.host.Insecure = ir.InsecureReject
		own := &ir.Fragments{Hosts: []*ir.HostFragment{&c.host}}
		testenv.Equal(t, name, describeHosts(t, o, own, program()), c.want)
		testenv.Equal(t, name, builderOf(o, own, program()).hosts()[0].Source.Field("tls"), "spec.tlsContext")
	}
}

func TestIngressHostRedirectsIfNoRouteForwardsClearText(t *testing.T) {
	t.Parallel()
	redirect := redirectToHTTPS("/", overHTTP)
	byScheme := &ir.Route{Match: redirect.Match, Redirect: &ir.Redirect{Scheme: "https"}}
	a, match := []string{"a.test"}, &Match{}
	for name, c := range map[string]struct {
		redirect *ir.Route
		host     string
		other    Route
		want     bool
	}{
		"redirect":           {redirect, "a.test", Route{}, true},
		"written scheme":     {byScheme, "a.test", Route{}, true},
		"same scheme":        {&ir.Route{Match: redirect.Match, Redirect: &ir.Redirect{}}, "a.test", Route{}, false},
		"unconditional":      {redirectToHTTPS("/"), "a.test", Route{}, false},
		"other host":         {redirect, "b.test", Route{}, false},
		"forwards":           {redirect, "a.test", Route{Cleartext: true, Action: "forward", Match: match, Hosts: a}, false},
		"forwards TLS":       {redirect, "a.test", Route{Action: "forward", Match: match, Hosts: a}, true},
		"responds":           {redirect, "a.test", Route{Cleartext: true, Action: "respond", Match: match, Hosts: a}, true},
		"forwards TCP":       {redirect, "a.test", Route{Cleartext: true, Action: "forward", Hosts: a}, true},
		"challenge":          {redirect, "a.test", Route{Cleartext: true, Action: "forward", Match: match, Hosts: a, Challenge: true}, true},
		"forwards elsewhere": {redirect, "a.test", Route{Cleartext: true, Action: "forward", Match: match}, true},
	} {
		b := builderOf(ingress, &ir.Fragments{
			Hosts:  []*ir.HostFragment{{SNI: "a.test", Shared: true, Insecure: ir.InsecureRoute}},
			Routes: []*ir.RouteFragment{{Route: c.redirect, Hosts: ir.HostPattern{Value: c.host}}},
		}, program())
		b.routes = []builtRoute{{Route: &c.other}}
		testenv.Equal(t, name, strings.Contains(string(b.hosts()[0].JSON), `"cleartext":"redirect"`), c.want)
	}
	www := &ir.Fragments{Hosts: []*ir.HostFragment{{Insecure: ir.InsecureRoute, At: wwwRedirectField}}}
	testenv.Equal(t, "www redirect", describeHosts(t, ingress, www, program()), "http redirect")
}

func TestFallbackHostIsAChallengeOnlyWithoutOtherRoutes(t *testing.T) {
	t.Parallel()
	const challenge = "/.well-known/acme-challenge/a"
	v := virtualHostOf("a.test")
	v.Origins = []ir.Origin{ingress.Ref}
	for paths, want := range map[string]string{"": "http route [80]", challenge: "http route [80] challenge", challenge + " /": "http route [80]"} {
		own := &ir.Fragments{Hosts: []*ir.HostFragment{{Domain: "a.test", SNI: "a.test", Fallback: true, Insecure: ir.InsecureRoute}}}
		for path := range strings.FieldsSeq(paths) {
			own.Routes = append(own.Routes, &ir.RouteFragment{Route: forward(path)})
		}
		testenv.Equal(t, paths, describeHosts(t, ingress, own, program(v)), want)
	}
}

func TestListenersRedirectADomainOnlyIfNothingPrecedesTheRedirect(t *testing.T) {
	t.Parallel()
	own := func(r *ir.Route) *ir.Route {
		r.Own = true
		return r
	}
	all := own(redirectToHTTPS("/", overHTTP))
	for name, c := range map[string]struct {
		host *ir.VirtualHost
		want bool
	}{
		"all paths":          {virtualHostOf("a.test", all), true},
		"one path":           {virtualHostOf("a.test", own(redirectToHTTPS("/a", overHTTP))), false},
		"same scheme":        {virtualHostOf("a.test", &ir.Route{Own: true, Match: all.Match, Redirect: &ir.Redirect{}}), false},
		"earlier response":   {virtualHostOf("a.test", &ir.Route{Direct: &ir.DirectResponse{}}, all), false},
		"earlier probe":      {virtualHostOf("a.test", own(forward("/ready")), all), false},
		"other domain":       {virtualHostOf("b.test", all), false},
		"Gateway's listener": {&ir.VirtualHost{Domains: []string{"a.test"}, Listener: "l", Routes: []*ir.Route{all}}, false},
	} {
		// The second route configuration is served only with TLS, and the third is missing.
		p := program(c.host)
		p.RouteConfigs = append(p.RouteConfigs, &ir.RouteConfig{Name: "s", VirtualHosts: []*ir.VirtualHost{virtualHostOf("a.test", forward("/"))}})
		p.Listeners[0].Chains = append(p.Listeners[0].Chains,
			&ir.FilterChain{TLS: &ir.DownstreamTLS{}, HTTP: &ir.HTTPChain{RouteConfig: "s"}}, &ir.FilterChain{HTTP: &ir.HTTPChain{RouteConfig: "t"}})
		testenv.Equal(t, name, builderOf(ingress, nil, p).listenersRedirect("a.test"), c.want)
	}
}

func TestObjectCanRedirectItsOwnClearText(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		redirect  *ir.Route
		at, order string
		want      bool
	}{
		"earlier redirect": {redirectToHTTPS("/", overHTTP), "path", "2", false},
		"later redirect":   {redirectToHTTPS("/", overHTTP), "path", "0", true},
		"narrower":         {redirectToHTTPS("/a", overHTTP), "path", "2", true},
		"other field":      {redirectToHTTPS("/", overHTTP), "other", "2", true},
		"other scheme":     {&ir.Route{Match: forward("/", overHTTP).Match, Redirect: &ir.Redirect{}}, "path", "2", true},
	} {
		// A Wasm module adds a redirect and a route without fragments.
		app, added, addedRedirect, second := forward("/"), forward("/added"), redirectToHTTPS("/added", overHTTP), redirectToHTTPS("/second", overHTTP)
		added.Name, c.redirect.Name, second.Name = "added", "redirect", "second"
		c.redirect.Origins, addedRedirect.Origins, second.Origins = app.Origins, app.Origins, app.Origins
		own := &ir.Fragments{Routes: []*ir.RouteFragment{
			{Route: app, At: "path", Order: "1"}, {Route: c.redirect, At: c.at, Order: c.order}, {Route: second, At: "second"},
		}}
		b := builderOf(mapping, own, program(virtualHostOf("*", addedRedirect, c.redirect, second, added, app)))
		b.httpRoutes()
		i := slices.IndexFunc(b.routes, func(r builtRoute) bool { return r.Action == "forward" && r.Match.Path == "/" })
		testenv.Equal(t, name, b.routes[i].Cleartext, c.want)
	}
}

func TestOnlyTheRedirectsOfTheLinkerCanBeBypassed(t *testing.T) {
	t.Parallel()
	withRole := func(role ir.Role, own bool) *ir.Route {
		return &ir.Route{Name: "insecure-m", Role: role, Own: own, Match: forward("/a", overHTTP).Match}
	}
	added := ownedBy(ingress, forward("/b"))
	for name, c := range map[string]struct {
		first *ir.Route
		want  bool
	}{"linker's redirect": {withRole(ir.RoleRedirect, true), true}, "user's route": {withRole(ir.RoleRule, false), false}, "other response": {withRole(ir.RoleRule, true), false}} {
		// The open route of another object does not allow the added one.
		got := bypassing(virtualHostOf("*", c.first, forward("/b")), virtualHostOf("*", c.first, added))
		testenv.Equal(t, name, got[added], c.want)
	}
	tracker, v := NewTracker(), virtualHostOf("*")
	tracker.SetLinked(&ir.Program{})
	testenv.Equal(t, "added route configuration", tracker.linkedHost(&ir.RouteConfig{}, v), v)
}

func TestCertificateComesFromTheProgramOrElseTheObject(t *testing.T) {
	t.Parallel()
	secret := func(name, subject string) *ir.Secret {
		key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
		template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{subject}}
		der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
		if err != nil {
			t.Fatal(err)
		}
		// The first block is not a certificate.
		text := slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "OTHER"}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
		return &ir.Secret{Name: name, Certificate: text}
	}
	served := []*ir.Secret{secret("both", "served"), {Name: "file"}}
	b := builderOf(ingress, &ir.Fragments{Secrets: []*ir.Secret{secret("both", "declared"), secret("own", "own")}}, &ir.Program{Secrets: served})
	var names []string
	for _, c := range b.withCertificates(&HostTLS{Certificates: []string{"both", "own", "file", "missing"}}).Details {
		names = append(names, c.Names...)
	}
	testenv.Equal(t, "names", names, []string{"served", "own"})
	changed := changedSecrets(served, []*ir.Secret{secret("both", "renewed"), {Name: "file"}, {Name: "new"}})
	testenv.Equal(t, "changed", slices.Compact(changed), []Dependency{{"secret", "both"}, {"secret", "new"}})
}
