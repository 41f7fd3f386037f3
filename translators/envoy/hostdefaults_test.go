package envoy

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const smallBodies = `{"bodyLimit": {"maxBytes": 3}}`

// nginxRoute returns a route like those of the ingress-nginx module.
func nginxRoute(t *testing.T, name, features string) *ir.Route {
	r := featureRoute(t, name, features)
	r.RequestHeaders = ir.HeaderChanges{Add: forwardingHeaders, Remove: removableHeaders}
	r.Forward.Upgrades = []string{"websocket"}
	r.Forward.Retry = &ir.RetryPolicy{On: "connect-failure", Idempotent: true}
	return r
}

// nginxHost returns a probe, the routes /upgrade and /a with the features, and further routes.
func nginxHost(t *testing.T, features string, more ...*ir.Route) []*ir.Route {
	probe := featureRoute(t, "probe", "")
	probe.Role = ir.RoleProbe
	probe.Origins = []ir.Origin{{Group: "getambassador.io", Kind: "Module", Name: "ambassador"}}
	return append([]*ir.Route{probe, nginxRoute(t, "upgrade", features), nginxRoute(t, "a", features)}, more...)
}

func TestDefaultsAreSharedOnlyIfAllRoutesAgree(t *testing.T) {
	t.Parallel()
	prog := hostProgram(nginxHost(t, smallBodies, nginxRoute(t, "b", smallBodies)), nginxHost(t, smallBodies))
	e := NewEmitter(Options{})
	listener := e.Emit(prog).Resources[ir.TypeListener][0].Version
	for _, c := range []struct {
		name                     string
		edit                     func(*ir.Route)
		headers, retries, limits int
	}{
		{"equal", func(*ir.Route) {}, 2, 2, 1},
		{"no headers", func(r *ir.Route) { r.RequestHeaders = ir.HeaderChanges{} }, 3, 4, 1},
		{"no retries", func(r *ir.Route) { r.Forward.Retry = nil }, 4, 3, 1},
		{"no limit", func(r *ir.Route) { r.Features = nil }, 2, 2, 3},
		{"other limit", func(r *ir.Route) { r.Features[0].BodyLimit.MaxBytes++ }, 2, 2, 2},
	} {
		r := nginxRoute(t, "b", smallBodies)
		c.edit(r)
		prog = withRoute(prog, 0, 3, r)
		out := clean(t, e.Emit(prog))
		same(t, out, emit(t, prog))
		count := func(text string) int { return bytes.Count(out.Resources[ir.TypeRouteConfig][0].Value, []byte(text)) }
		got := fmt.Sprint(count("x-real-ip"), count("connect-failure"), count("BodySizeLimit"))
		if want := fmt.Sprint(c.headers, c.retries, c.limits); got != want {
			t.Errorf("%s: got %s copies of the headers, retries and limits, want %s", c.name, got, want)
		}
		if out.Resources[ir.TypeListener][0].Version != listener {
			t.Errorf("%s: the listener changed", c.name)
		}
	}

	name := prog.RouteConfigs[0].Name
	probe := tableOf(t, e.Emit(prog).Resources, name).VirtualHosts[0].Routes[0]
	if retry := probe.GetRoute().RetryPolicy; retry == nil || retry.RetryOn != "" {
		t.Errorf("the probe does not cancel the retry policy: %v", probe)
	}
	e.SeparateRoutes(true)
	if host := tableOf(t, e.Emit(prog).Resources, name).VirtualHosts[0]; host.RetryPolicy != nil || host.RequestHeadersToAdd != nil {
		t.Errorf("an extension gets a virtual host with defaults: %v", host)
	}
}

// An edit of one virtual host can change the guards that all others inherit from the route configuration.
func TestUneditedHostsFollowInheritedGuards(t *testing.T) {
	t.Parallel()
	features := []string{"", smallBodies, keyGuard, jwtGuard, denyOneClient}
	var lists [][]*ir.Route
	for range 4 {
		lists = append(lists, []*ir.Route{nginxRoute(t, "0", ""), nginxRoute(t, "1", "")})
	}
	prog, e := hostProgram(lists...), NewEmitter(Options{})
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		host, route := random.IntN(len(lists)), random.IntN(2)
		prog = withRoute(prog, host, route, nginxRoute(t, fmt.Sprint(route), features[random.IntN(len(features))]))
		same(t, clean(t, e.Emit(prog)), emit(t, prog))
	}
}

func TestProbesInheritNoChosenHeaders(t *testing.T) {
	t.Parallel()
	for _, changes := range []ir.HeaderChanges{
		{Add: []ir.HeaderValue{{Name: "x-forwarded-for", Value: "127.0.0.1"}}},
		{Add: forwardingHeaders, Remove: []string{"x-forwarded-proto"}},
	} {
		routes := nginxHost(t, "")
		routes[1].RequestHeaders, routes[2].RequestHeaders = changes, changes
		prog := hostProgram(routes)
		if host := tableOf(t, emit(t, prog).Resources, prog.RouteConfigs[0].Name).VirtualHosts[0]; host.RequestHeadersToAdd != nil {
			t.Errorf("the virtual host makes the changes %v", changes)
		}
	}
}

func TestExtensionCanKeepBodyLimits(t *testing.T) {
	t.Parallel()
	for _, envoyVersion := range []string{"", "1.36.4"} {
		e := NewEmitter(Options{Version: envoyVersion})
		set := e.Emit(hostProgram(nginxHost(t, smallBodies))).Resources
		if reason := e.Against(set[ir.TypeRouteConfig][0], Around(set, NeedsOf)); reason != "" {
			t.Errorf("version %q: %s", envoyVersion, reason)
		}
	}
}

func TestInheritedDefaultsOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		testInheritedDefaults(t, binary, func(p *ir.Program) ir.ResourceSet { return NewEmitter(Options{Version: version}).Emit(p).Resources })
	})
	t.Run("oldest remote", func(t *testing.T) {
		testInheritedDefaults(t, testenv.OldestEnvoy(t), func(p *ir.Program) ir.ResourceSet {
			set, fit := ir.ResourceSet{}, Fit("1.36.4")
			for url, list := range emit(t, p).Resources {
				for _, r := range list {
					r, _ = fit(r)
					set[url] = append(set[url], r)
				}
			}
			return set
		})
	})
}

func testInheritedDefaults(t *testing.T, binary string, emit func(*ir.Program) ir.ResourceSet) {
	const (
		largerBodies = `{"bodyLimit": {"maxBytes": 5}}`
		guarded      = largerBodies + `, {"addresses": {"allow": [{"prefix": "127.0.0.0", "bits": 8}]}}`
	)
	// The route configuration has the limit of the first two hosts.
	prog := hostProgram(
		nginxHost(t, smallBodies, nginxRoute(t, "larger", largerBodies), nginxRoute(t, "guarded", guarded), nginxRoute(t, "closed", `{}`)),
		nginxHost(t, smallBodies, featureRoute(t, "plain", smallBodies)),
		nginxHost(t, largerBodies),
		nginxHost(t, guarded))
	port := serveFeatures(t, binary, prog, func() ir.ResourceSet { return emit(prog) })
	send := func(method, target string, body io.Reader, header http.Header) *http.Response {
		host, path, _ := strings.Cut(target, "/")
		q, _ := http.NewRequest(method, fmt.Sprintf("http://127.0.0.1:%d/%s", port, path), body)
		q.Host, q.Header = host+".test", header
		response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(q)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = response.Body.Close() })
		return response
	}

	small, larger, unlimited := [3]int{200, 413, 413}, [3]int{200, 200, 413}, [3]int{200, 200, 200}
	for target, want := range map[string][3]int{
		"h0/a": small, "h0/larger": larger, "h0/guarded": larger, "h0/probe": unlimited, "h0/closed": {503, 503, 503}, "h0/none": {404, 404, 404},
		"h1/plain": small, "h2/a": larger, "h2/probe": unlimited, "h3/a": larger, "h3/probe": unlimited,
	} {
		for i, body := range []string{"abc", "abcde", "abcdef"} {
			if got := send("POST", target, strings.NewReader(body), http.Header{}).StatusCode; got != want[i] {
				t.Errorf("%s: the body %q gets %d, want %d", target, body, got, want[i])
			}
		}
	}
	if got := send("POST", "h0/a", io.MultiReader(strings.NewReader("abcd")), http.Header{"Upgrade": {"websocket"}}).StatusCode; got != 413 {
		t.Errorf("a chunked body with only an Upgrade header gets %d", got)
	}
	for target, want := range map[string]string{"h0/a": "127.0.0.1 h0.test ", "h1/a": "127.0.0.1 h1.test ", "h1/plain": "sent  sent"} {
		h := send("GET", target, nil, http.Header{"X-Real-Ip": {"sent"}, "Proxy": {"sent"}}).Header
		if got := h.Get("got-x-real-ip") + " " + h.Get("got-x-forwarded-host") + " " + h.Get("got-proxy"); got != want {
			t.Errorf("%s: the backend gets %q, want %q", target, got, want)
		}
	}
	for _, target := range []string{"h0/upgrade", "h2/upgrade", "h3/upgrade"} {
		response := send("GET", target, nil, http.Header{"Connection": {"upgrade"}, "Upgrade": {"websocket"}})
		tunnel, upgraded := response.Body.(io.ReadWriter)
		if !upgraded {
			t.Fatalf("%s: got %d", target, response.StatusCode)
		}
		_, _ = io.WriteString(tunnel, "above the limit\n")
		if echo, err := bufio.NewReader(tunnel).ReadString('\n'); err != nil {
			t.Errorf("%s: got %q, %v", target, echo, err)
		}
	}
}
