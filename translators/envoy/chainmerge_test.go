package envoy

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// oneCertificate serves each list of routes under its own server name hN.test.
func oneCertificate(lists ...[]*ir.Route) *ir.Program {
	var names []string
	for i := range lists {
		names = append(names, fmt.Sprintf("h%d.test", i))
	}
	return withServerNames(hostProgram(lists...), names...)
}

func decodeListener(t *testing.T, r *ir.Resource) *listenerv3.Listener {
	t.Helper()
	l := &listenerv3.Listener{}
	if err := proto.Unmarshal(r.Value, l); err != nil {
		t.Fatal(err)
	}
	return l
}

func TestServerNamesDoNotChangeTheirChain(t *testing.T) {
	var first *listenerv3.Listener
	for _, names := range [][]string{{"b.test"}, {"a.test", "b.test"}, {"a.test"}, {"", "*.test", "c.test"}} {
		l := decodeListener(t, clean(t, emit(t, withServerNames(featureProgram(), names...))).Resources[ir.TypeListener][0])
		if l.FilterChainMatcher = nil; first == nil {
			first = l
		}
		if len(l.FilterChains) != 1 || !proto.Equal(l, first) {
			t.Errorf("with the names %q, the listener has %d chains and differs in more than its matcher", names, len(l.FilterChains))
		}
	}
}

func TestInvalidServerNameAffectsOnlyItsChain(t *testing.T) {
	prog, e := withServerNames(featureProgram(), "*.", "a*.test", "b.test"), NewEmitter(Options{})
	got, want := e.Emit(prog), emit(t, withServerNames(featureProgram(), "b.test"))
	if !bytes.Equal(got.Resources[ir.TypeListener][0].Value, want.Resources[ir.TypeListener][0].Value) || len(got.Diagnostics) != 2 {
		t.Errorf("the listener differs from that of the valid name, or the diagnostics are %v", got.Diagnostics)
	}
	if omitted := e.Degraded(prog).OmittedChains; !slices.Equal(omitted, prog.Listeners[0].Chains[:2]) {
		t.Errorf("omitted: %v", omitted)
	}
}

func TestOutputGrowsWithHostsPlusGuards(t *testing.T) {
	size := func(hosts int) int {
		var lists [][]*ir.Route
		for i := range hosts {
			name := fmt.Sprint("t", i)
			lists = append(lists, []*ir.Route{tenantRoute(t, name, "a", limitGuard(i+1)+","+strings.Replace(jwtGuard, `"a"`, `"`+name+`"`, 1))})
		}
		out := clean(t, emit(t, oneCertificate(lists...)))
		if chains := slices.DeleteFunc(out.Changed, func(u *ir.Unit) bool { return u.Kind != ir.UnitChain }); len(chains) != 1 {
			t.Errorf("%d chains need validation", len(chains))
		}
		var text bytes.Buffer
		if err := WriteStatic(&text, &ir.Bootstrap{}, out.Resources); err != nil {
			t.Fatal(err)
		}
		return text.Len()
	}
	if small, large := size(50), size(100); large > 2*small {
		t.Errorf("twice the hosts take %d bytes of static.json instead of %d", large, small)
	}
}

func TestMergeChainsAfterAnExtension(t *testing.T) {
	prog, e := oneCertificate(nil, nil, nil), NewEmitter(Options{})
	e.SeparateChains(true)
	separate := e.Emit(prog).Resources[ir.TypeListener][0]
	merge := func(r *ir.Resource) *listenerv3.Listener {
		return decodeListener(t, e.MergeChains(ir.ResourceSet{ir.TypeListener: {r}})[ir.TypeListener][0])
	}
	if got, want := bytes.Count(separate.Value, []byte(guards.SlotPrefix)), 3*len(guards.DynamicSlots); got != want {
		t.Errorf("the extension receives %d slots, want %d", got, want)
	}
	if !proto.Equal(merge(separate), decodeListener(t, emit(t, prog).Resources[ir.TypeListener][0])) {
		t.Error("an extension that changes nothing changes the listener")
	}
	for name, c := range map[string]struct {
		edit   func(*listenerv3.FilterChain)
		chains int
		merged bool
	}{
		"another setting": {func(c *listenerv3.FilterChain) { c.TransportSocketConnectTimeout = build.Millis(1000) }, 2, true},
		"no filters":      {func(c *listenerv3.FilterChain) { c.Filters = nil }, 2, true},
		"another match":   {func(c *listenerv3.FilterChain) { c.FilterChainMatch.SourcePorts = []uint32{1} }, 3, false},
	} {
		l := decodeListener(t, separate)
		if names := l.FilterChains[1].GetFilterChainMatch().GetServerNames(); l.FilterChainMatcher != nil || !slices.Equal(names, []string{"h1.test"}) {
			t.Fatalf("the extension finds the server names %q", names)
		}
		c.edit(l.FilterChains[1])
		if l = merge(wire.WithMessage(separate, l)); len(l.FilterChains) != c.chains || (l.FilterChainMatcher != nil) != c.merged {
			t.Errorf("%s: %d chains and the matcher %v", name, len(l.FilterChains), l.FilterChainMatcher)
		}
		if !c.merged && len(l.FilterChains[1].FilterChainMatch.SourcePorts) != 1 || !strings.Contains(l.FilterChains[0].String(), guards.SlotJWT.FilterName()) {
			t.Errorf("%s: a match or a slot is missing", name)
		}
	}
}

// TestMatcherEqualsChainMatch serves each listener twice, with and without a matcher.
func TestMatcherEqualsChainMatch(t *testing.T) {
	testenv.Integration(t)
	// A chain is "transport|server name|result". The result is "tcp" for passthrough, "clear", or the Server header over TLS.
	const named = "tls|*.a.test|one tls|*.b.a.test|two tls|Exact.a.test|two tls|pass.a.test|tcp raw_buffer|raw.a.test|clear |any.a.test|three " +
		"|both.test|one tls|both.test|two tls|*.pass.test|tcp tls|web.pass.test|one"
	many := named + " tls|*.é.test|one tls|*.è.test|one"
	for i := range 3 * maxSuffixList {
		many += fmt.Sprintf(" tls|*.w%d.a.test|w%[1]d", i)
	}
	cases := []struct{ chains, withoutName, withoutTLS string }{
		{named, "closed", "closed"}, {named + " ||clear", "closed", "clear"}, {many + " tls||one raw_buffer||clear", "one", "clear"}, {"||one", "one", "closed"},
	}
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		passthrough := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("server", "tcp") }))
		defer passthrough.Close()
		prog, free := withServerNames(featureProgram(), ""), ports(t, 2*len(cases))
		prog.Clusters = append(prog.Clusters, &ir.Cluster{Name: "passthrough", Discovery: ir.DiscoveryStatic, Host: "127.0.0.1", ConnectTimeoutMillis: 60_000,
			Port: uint32(passthrough.Listener.Addr().(*net.TCPAddr).Port)})
		model := prog.Listeners[0].Chains[0]
		for i, port := range free {
			l := &ir.Listener{Name: fmt.Sprint("z", i), Address: "127.0.0.1", Port: port, TLSInspector: true}
			for _, text := range strings.Fields(cases[i/2].chains) {
				parts, manager := strings.Split(text, "|"), *model.HTTP
				manager.Settings = &ir.HTTPSettings{ServerName: parts[2]}
				c := &ir.FilterChain{Name: "same", Match: ir.ChainMatch{Transport: parts[0], ServerNames: strings.Fields(parts[1])}, HTTP: &manager}
				if parts[2] == "tcp" {
					c.HTTP, c.TCP = nil, &ir.TCPChain{StatPrefix: "tcp", Clusters: []ir.WeightedCluster{{Cluster: "passthrough"}}}
				} else if parts[2] != "clear" {
					c.TLS = model.TLS
				}
				l.Chains = append(l.Chains, c)
			}
			prog.Listeners = append(prog.Listeners, l)
		}
		serveFeatures(t, binary, prog, func() ir.ResourceSet {
			e := NewEmitter(Options{Version: version})
			merged := clean(t, e.Emit(prog)).Resources[ir.TypeListener]
			e.SeparateChains(true)
			set := clean(t, e.Emit(prog)).Resources
			for i := 1; i < len(merged); i += 2 {
				set[ir.TypeListener][i] = merged[i]
			}
			return set
		})
		for i, port := range free {
			c := cases[i/2]
			want := map[string]string{"http://a.test": c.withoutTLS, "https://127.0.0.1": c.withoutName, "https://a.test": c.withoutName, "https://xa.test": c.withoutName}
			if strings.HasPrefix(c.chains, named) {
				for name, result := range map[string]string{
					"x.a.test": "one", "x.y.a.test": "one", "b.a.test": "one", "x.b.a.test": "two", "exact.a.test": "two", "EXACT.A.test": "two", "pass.a.test": "tcp",
					"raw.a.test": "closed", "any.a.test": "three", "both.test": "two", "x.pass.test": "tcp", "web.pass.test": "one",
				} {
					want["https://"+name] = result
				}
			}
			if strings.HasPrefix(c.chains, many) {
				want["https://x.w1.a.test"], want["https://x.w11.a.test"], want["https://x.w111.a.test"], want["https://w1.a.test"] = "w1", "w11", "one", "one"
			}
			for url, want := range want {
				if got := serverOf(port, url); got != want {
					t.Errorf("listener %d, %s: %s, want %s", i, url, got, want)
				}
			}
		}
	})
}

// serverOf returns the Server header of the response from the port, or "closed".
func serverOf(port uint32, url string) string {
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	}
	response, err := (&http.Client{Transport: transport}).Get(url)
	if err != nil {
		return "closed"
	}
	response.Body.Close()
	return response.Header.Get("server")
}

func TestWildcardsAreNotComparedInTurn(t *testing.T) {
	var comparisons func(m *xdsmatcherv3.Matcher) int
	comparisons = func(m *xdsmatcherv3.Matcher) (most int) {
		for i, c := range m.GetMatcherList().GetMatchers() {
			most = max(most, i+1+comparisons(c.OnMatch.GetMatcher()))
		}
		return most
	}
	many, deep := map[matchKey]string{}, map[matchKey]string{}
	for i := range 2000 {
		many[matchKey{"tls", fmt.Sprintf("*.team-%d.example.test", i)}] = "chain"
		deep[matchKey{"tls", "*" + strings.Repeat(".a", i%120+1)}] = "chain"
	}
	if n := comparisons(chainMatcher(many, false)); n == 0 || n > 50 {
		t.Errorf("a connection can need %d comparisons", n)
	}
	if err := (proto.UnmarshalOptions{RecursionLimit: 64}).Unmarshal(new(checks.Errors).Marshal("", chainMatcher(deep, false)), &xdsmatcherv3.Matcher{}); err != nil {
		t.Error(err)
	}
}

func TestChainsAreValidatedWithoutTheirScope(t *testing.T) {
	e := NewEmitter(Options{Version: "1.36.4"})
	prog := oneCertificate([]*ir.Route{featureRoute(t, "open", "")})
	out := clean(t, e.Emit(prog))
	unit := out.Changed[slices.IndexFunc(out.Changed, func(u *ir.Unit) bool { return u.Kind == ir.UnitChain })]
	id := e.slots.ofChain(prog.Listeners[0].Chains[0]).id
	served := strings.Count(string(out.Resources[ir.TypeListener][0].Value), id)
	if masked := strings.Count(string(unit.Value), strings.Repeat("0", len(id))); served == 0 || masked != served || strings.Contains(string(unit.Value), id) {
		t.Errorf("the listener names its scope %d times, and the unit masks it %d times", served, masked)
	}
}

func TestHostsOfOneCertificateShareTheirGuards(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		guarded := []*ir.Route{tenantRoute(t, "one", "jwt", jwtGuard), tenantRoute(t, "one", "key", keyGuard), tenantRoute(t, "one", "limit", limitGuard(2)), featureRoute(t, "open", "")}
		prog := oneCertificate([]*ir.Route{tenantRoute(t, "zero", "limit", limitGuard(1))}, guarded, nil)
		port := serveFeatures(t, binary, prog, func() ir.ResourceSet { return clean(t, NewEmitter(Options{Version: version}).Emit(prog)).Resources })
		const key = "x-api-key: " + secretKey
		token := bearer(`{"iss":"a"}`)
		for _, c := range []struct {
			serverName, url, header string
			want                    int
		}{
			{"h0.test", "h1.test/jwt", "", 401}, {"h0.test", "h1.test/jwt", token, 200}, {"h0.test", "h1.test/jwt", token + "x", 401},
			{"h0.test", "h1.test/key", "", 401}, {"h2.test", "h1.test/key", key, 200}, {"h0.test", "h1.test/open", "", 200},
			{"h0.test", "h1.test/limit", "", 200}, {"h1.test", "h1.test/limit", "", 200}, {"h2.test", "h1.test/limit", "", 429},
			{"h0.test", "h0.test/limit", "", 200}, {"h1.test", "h0.test/limit", "", 429},
			{"h1.test", "h1.test/key", "", 401}, {"h1.test", "h1.test/key", key, 200},
		} {
			if got := status(t, port, c.serverName, "https://"+c.url, c.header); got != c.want {
				t.Errorf("%+v: got %d", c, got)
			}
		}
	})
}
