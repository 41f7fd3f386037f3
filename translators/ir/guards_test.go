package ir

import (
	"net/netip"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestRouteCanLeaveOutTheServicesOfItsChain(t *testing.T) {
	t.Parallel()
	auth, limit := &ExtAuthz{}, &RateLimit{}
	chain := &FilterChain{HTTP: &HTTPChain{Filters: []*Filter{{Name: FilterExtAuthz, Config: auth}, {Name: FilterRateLimit, Config: limit}}}}
	team, descriptors := map[string]string{"team": "red"}, []RateLimitDescriptor{{}}
	for name, c := range map[string]struct {
		route Route
		want  Guards
	}{
		"plain":          {Route{}, Guards{Auth: auth}},
		"own response":   {Route{Own: true}, Guards{}},
		"bypass":         {Route{Filters: RouteFilters{FilterExtAuthz: &ExtAuthzRoute{Disabled: true}}}, Guards{}},
		"context":        {Route{Filters: RouteFilters{FilterExtAuthz: &ExtAuthzRoute{Context: team}}}, Guards{Auth: auth, AuthContext: team}},
		"no descriptors": {Route{Filters: RouteFilters{FilterRateLimit: &RateLimitRoute{}}}, Guards{Auth: auth}},
		"descriptors":    {Route{Filters: RouteFilters{FilterRateLimit: &RateLimitRoute{Descriptors: descriptors}}}, Guards{Auth: auth, RateLimit: limit, Descriptors: descriptors}},
	} {
		testenv.Equal(t, name, GuardsOf(chain, &c.route), c.want)
	}
	lists := []*Feature{{Addresses: &AddressRules{Allow: office}}}
	testenv.Equal(t, "TCP", GuardsOf(&FilterChain{TCP: &TCPChain{Features: lists}}, nil), Guards{Features: lists})
}

func TestGuardsAuthenticateOrClose(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		guards Guards
		want   string
	}{
		"none":             {Guards{}, ""},
		"AuthService":      {Guards{Auth: &ExtAuthz{}}, ""},
		"JWT":              {Guards{Features: []*Feature{{JWT: &JWT{}}}}, ""},
		"closed addresses": {Guards{Addresses: &AddressRules{Closed: "why"}}, "closed"},
	} {
		testenv.Equal(t, name, holding(map[string]bool{"closed": c.guards.Closed()}), c.want)
	}
}

func TestListenerTrustsAProxyUnlessItOverwritesTheScheme(t *testing.T) {
	t.Parallel()
	edge := &HTTPSettings{UseRemoteAddress: true}
	for name, c := range map[string]struct {
		chain               *HTTPChain
		proxyProtocol, want bool
	}{
		"edge":                  {&HTTPChain{Settings: edge}, false, false},
		"PROXY protocol":        {&HTTPChain{Settings: edge}, true, true},
		"trusted ranges":        {&HTTPChain{Settings: edge, TrustedProxies: TrustedProxies{Ranges: "10.0.0.0/8"}}, false, true},
		"no use_remote_address": {&HTTPChain{Settings: &HTTPSettings{}}, false, true},
		"no settings":           {&HTTPChain{}, false, true},
		"no chain":              {nil, false, true},
	} {
		testenv.Equal(t, name, (&Listener{ProxyProtocol: c.proxyProtocol}).TrustsProxy(c.chain), c.want)
	}
}

func TestRangeComparesThePeerOrTheClient(t *testing.T) {
	t.Parallel()
	inside, outside := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("198.51.100.1")
	testenv.Equal(t, "client range", InRanges(office, inside, outside), false)
	testenv.Equal(t, "peer range", InRanges([]AddressRange{{Prefix: "192.0.2.0", Bits: 24, Peer: true}}, inside, outside), true)
	testenv.Equal(t, "0.0.0.0/0 is a placeholder", AddressRange{Prefix: "0.0.0.0"}.IsPlaceholder(), false)
}

func TestClientsAreVerifiedOnlyIfATrustedCertificateIsRequired(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tls  DownstreamTLS
		want bool
	}{
		"required":  {DownstreamTLS{RequireClientCertificate: true, Validation: "ca"}, true},
		"optional":  {DownstreamTLS{Validation: "ca"}, false},
		"no CA":     {DownstreamTLS{RequireClientCertificate: true}, false},
		"untrusted": {DownstreamTLS{RequireClientCertificate: true, Validation: "ca", AcceptUntrusted: true}, false},
	} {
		testenv.Equal(t, name, c.tls.VerifiesClients(), c.want)
	}
}

func TestPolicyRestrictsOrBlocks(t *testing.T) {
	t.Parallel()
	responds := func(status uint32) RoutePolicy {
		return RoutePolicy{Settings: TrafficSettings{Response: &Route{Direct: &DirectResponse{Status: status}}}}
	}
	for name, c := range map[string]struct {
		policy RoutePolicy
		want   string
	}{"closed": {RoutePolicy{Closed: true}, "restricts"}, "hidden path": {responds(404), "blocks"}, "maintenance": {responds(503), ""}} {
		testenv.Equal(t, name, holding(map[string]bool{"restricts": c.policy.Restricts(), "blocks": c.policy.Blocks()}), c.want)
	}
}

func TestGuardsCombineOnlyIfBothApply(t *testing.T) {
	t.Parallel()
	both := &Feature{OIDC: &OIDC{}}
	login, token := PolicyGuard{Name: "oidc", Combined: both, CombinesWith: "jwt"}, PolicyGuard{Name: "jwt"}
	testenv.Equal(t, "alone", CombineGuards([]PolicyGuard{login}), []PolicyGuard{login})
	testenv.Equal(t, "both", CombineGuards([]PolicyGuard{token, login}), []PolicyGuard{{Name: "oidc", Feature: both, Combined: both, CombinesWith: "jwt"}})
}

func TestHostRestrictsUnlessItServesEveryRouteInClearText(t *testing.T) {
	t.Parallel()
	for name, h := range map[string]HostFragment{
		"open":     {Insecure: InsecureRoute},
		"TLS":      {Insecure: InsecureRoute, TLS: &DownstreamTLS{}},
		"redirect": {Insecure: InsecureRedirect},
		"closed":   {Insecure: InsecureRoute, Closed: "why"},
		"selector": {Insecure: InsecureRoute, Select: map[string]string{}},
	} {
		testenv.Equal(t, name, h.Restricts(), name != "open")
	}
}

func TestNormalizationOnlyTightensUnderscores(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		port         Normalization
		global, want string
	}{
		"other setting":    {Normalization{MergeSlashes: true}, "", ""},
		"drop":             {Normalization{DropUnderscores: true}, "", "DROP_HEADER"},
		"reject":           {Normalization{RejectUnderscores: true}, "DROP_HEADER", "REJECT_REQUEST"},
		"global rejection": {Normalization{DropUnderscores: true}, "REJECT_REQUEST", "REJECT_REQUEST"},
	} {
		testenv.Equal(t, name, c.port.Tighten(&HTTPSettings{HeadersWithUnderscoresAction: c.global}).HeadersWithUnderscoresAction, c.want)
	}
	shared := &HTTPSettings{}
	testenv.Equal(t, "unchanged settings keep their pointer", Normalization{}.Tighten(shared) == shared, true)
}
