package envoy

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/filters"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	keyGuard = `{"apiKey": {"keys": {"name": "keys"}}}`
	jwtGuard = `{"jwt": {"providers": [{"jwksSecret": {"name": "jwks", "key": "k"}, "issuer": "a"}]}}`
)

func limitGuard(requests int) string {
	return fmt.Sprintf(`{"localRateLimit": {"requests": %d, "intervalMillis": 3600000}}`, requests)
}

// tenantRoute returns a route for /NAME whose features come from a policy in the namespace.
func tenantRoute(t *testing.T, namespace, name, features string) *ir.Route {
	r := featureRoute(t, name, features)
	for _, x := range r.Features {
		x.Origins = []ir.Origin{{Kind: "RoutePolicy", Namespace: namespace, Name: name}}
	}
	return r
}

// slotsOf returns the name and version of each slot with guards of the namespace.
func slotsOf(out Output, namespace string) (list []string) {
	for _, r := range out.Resources[ir.TypeExtension] {
		if slices.ContainsFunc(r.Origins, func(o ir.Origin) bool { return o.Namespace == namespace }) {
			list = append(list, r.Name+" "+r.Version)
		}
	}
	return list
}

func TestGuardsDoNotDependOnEarlierEdits(t *testing.T) {
	for _, version := range []string{"", "1.36.4"} {
		e, random := NewEmitter(Options{Version: version}), rand.New(rand.NewPCG(1, 2))
		listener := e.Emit(small()).Resources[ir.TypeListener][0].Version
		routes := map[string]*ir.Route{}
		for step := range 100 {
			tenant := fmt.Sprint("tenant-", random.IntN(50))
			routes[tenant] = tenantRoute(t, tenant, tenant, limitGuard(step%7+1)+","+strings.Replace(jwtGuard, `"a"`, fmt.Sprintf(`"%d"`, step%9), 1))
			delete(routes, fmt.Sprint("tenant-", random.IntN(150)))
			var list []*ir.Route
			for _, name := range slices.Sorted(maps.Keys(routes)) {
				list = append(list, routes[name])
			}
			warm := clean(t, e.Emit(featureProgram(list...))).Resources
			if cold := NewEmitter(Options{Version: version}).Emit(featureProgram(list...)).Resources; !reflect.DeepEqual(warm, cold) {
				t.Fatalf("step %d: a new emitter has other resources", step)
			}
			if warm[ir.TypeListener][0].Version != listener {
				t.Fatalf("step %d changed the listener", step)
			}
		}
	}
}

func TestRouteEditsLeaveSlotsAlone(t *testing.T) {
	a, b := tenantRoute(t, "shop", "a", limitGuard(1)+","+jwtGuard), tenantRoute(t, "shop", "b", limitGuard(2))
	copied := *a
	copied.Name, copied.Match.Path = "c", "/c"
	e := NewEmitter(Options{})
	want := slotsOf(e.Emit(featureProgram(a, b)), "shop")
	for name, routes := range map[string][]*ir.Route{
		"a new route":                {a, b, featureRoute(t, "open", "")},
		"a new route with the guard": {&copied, a, b},
	} {
		if got := slotsOf(e.Emit(featureProgram(routes...)), "shop"); len(got) != 2 || !slices.Equal(got, want) {
			t.Errorf("%s changed the slots from %v to %v", name, want, got)
		}
	}
}

func TestSlotsDoNotKeepRejectedFilters(t *testing.T) {
	good := tenantRoute(t, "shop", "a", jwtGuard)
	bad := tenantRoute(t, "shop", "b", strings.Replace(jwtGuard, `"issuer": "a"`, `"issuer": "b"`, 1))
	want := slotsOf(NewEmitter(Options{}).Emit(featureProgram(good)), "shop")
	for _, routes := range [][]*ir.Route{{good, bad}, {good}} {
		e, rejected := NewEmitter(Options{}), map[*ir.Unit]string{}
		for _, u := range e.Emit(featureProgram(good, bad)).Changed {
			if u.Kind == ir.UnitExtension && u.Origins[0].Name == "b" {
				rejected[u] = "invalid"
			}
		}
		program := featureProgram(routes...)
		e.Emit(program)
		e.Refuse(rejected)
		if got := slotsOf(e.Emit(program), "shop"); len(rejected) != 1 || !slices.Equal(got, want) {
			t.Errorf("with %d routes and %d rejected filters, the slots are %v, want %v", len(routes), len(rejected), got, want)
		}
	}
}

// hostProgram has a virtual host hN.test for each list of routes.
func hostProgram(lists ...[]*ir.Route) *ir.Program {
	prog := featureProgram()
	prog.RouteConfigs[0].VirtualHosts = nil
	for i, routes := range lists {
		name := fmt.Sprintf("h%d.test", i)
		prog.RouteConfigs[0].VirtualHosts = append(prog.RouteConfigs[0].VirtualHosts, &ir.VirtualHost{Name: name, Domains: []string{name}, Routes: routes})
	}
	return prog
}

func TestInheritedGuardsAreConfiguredOnce(t *testing.T) {
	ranges := `{"addresses": {"deny": [` + strings.Repeat(`{"prefix": "192.0.2.0", "bits": 24}, `, 100) + `{"prefix": "198.51.100.0", "bits": 24}]}}`
	features := featureRoute(t, "guards", ranges+","+keyGuard+","+jwtGuard).Features
	var lists [][]*ir.Route
	for host := range 30 {
		var routes []*ir.Route
		for i := range 10 {
			// One host and one route of each host have a further guard.
			own := ""
			if host == 3 || i == 3 {
				own = `{"addresses": {"allow": [{"prefix": "10.0.0.0", "bits": 8}]}}`
			}
			routes = append(routes, featureRoute(t, strconv.Itoa(i), own).WithFeatures(features...))
		}
		lists = append(lists, routes)
	}
	var all string
	for _, list := range withoutUnusedSlots(new(guards.Credentials).Inline(clean(t, emit(t, hostProgram(lists...))).Resources)) {
		for _, r := range list {
			all += string(r.Value)
		}
	}
	for text, want := range map[string]int{"198.51.100.0": 1, secretKey: 1, `"kty"`: 1, "set_filter_state.v3.Config": 2} {
		if got := strings.Count(all, text); got != want {
			t.Errorf("%q is configured %d times, want %d", text, got, want)
		}
	}
}

// status sends a GET with the header to the port. With a server name, it uses TLS.
func status(t *testing.T, port uint32, serverName, url, header string) int {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{ServerName: serverName, InsecureSkipVerify: true}}
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	}
	q, _ := http.NewRequest("GET", url, nil)
	for line := range strings.SplitSeq(header, "|") {
		if name, value, ok := strings.Cut(line, ": "); ok {
			q.Header.Set(name, value)
		}
	}
	response, err := transport.RoundTrip(q)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	return response.StatusCode
}

// TestRoutesInheritOnlyTheirOwnGuards gives random routes random guards, so that they are set and canceled at every level.
func TestRoutesInheritOnlyTheirOwnGuards(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		const key = "x-api-key: " + secretKey
		token := bearer(`{"iss":"a"}`)
		// want has the statuses for no credentials, the key, the token, and both.
		kinds := []struct{ features, want string }{
			{keyGuard + "," + jwtGuard, "401 401 401 200"}, {"", "200 200 200 200"}, {keyGuard, "401 200 401 200"}, {jwtGuard, "401 401 200 200"},
			{strings.Replace(jwtGuard, `"a"`, `"a", "requiredClaims": [{"name": "sub"}]`, 1), "401 401 403 403"},
			{`{"addresses": {"deny": [{"prefix": "127.0.0.0", "bits": 8}]}}`, "403 403 403 403"}, {limitGuard(1000), "200 200 200 200"}, {`{"jwt": {}}`, "503 503 503 503"},
		}
		random, want := rand.New(rand.NewPCG(3, 4)), map[string]string{}
		var lists [][]*ir.Route
		for host := range len(kinds) + 2 {
			var routes []*ir.Route
			for i := range 5 {
				kind := kinds[max(host-2, 0)]
				if i >= 3 && host > 0 {
					kind = kinds[random.IntN(len(kinds))]
				}
				routes = append(routes, featureRoute(t, strconv.Itoa(i), kind.features))
				want[fmt.Sprintf("http://h%d.test/%d", host, i)] = kind.want
			}
			lists = append(lists, routes)
		}
		want["http://h0.test/none"], want["http://none.test/"] = "404 404 404 404", "404 404 404 404"
		prog := hostProgram(append(lists, lists[0], lists[0])...)
		port := serveFeatures(t, binary, prog, func() ir.ResourceSet { return NewEmitter(Options{Version: version}).Emit(prog).Resources })
		for url, want := range want {
			got := fmt.Sprint(status(t, port, "", url, ""), status(t, port, "", url, key), status(t, port, "", url, token), status(t, port, "", url, key+"|"+token))
			if got != want {
				t.Errorf("%s: %s, want %s", url, got, want)
			}
		}
	})
}

func TestRouteFailsClosedIfItsSlotLacksTheGuard(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		routes := func(limit int, jwt, other string) *ir.Program {
			return featureProgram(featureRoute(t, "limit", limitGuard(limit)), featureRoute(t, "jwt", jwt), featureRoute(t, "other", other), featureRoute(t, "open", ""))
		}
		prog := routes(5, jwtGuard, keyGuard)
		old := routes(6, strings.Replace(jwtGuard, `"a"`, `"b"`, 1), `{"basicAuth": {"users": {"name": "users", "key": "k"}}}`)
		port := serveFeatures(t, binary, prog, func() ir.ResourceSet {
			set, before := NewEmitter(Options{Version: version}).Emit(prog).Resources, NewEmitter(Options{Version: version}).Emit(old).Resources
			set[ir.TypeExtension], set[ir.TypeSecret] = before[ir.TypeExtension], before[ir.TypeSecret]
			set[ir.TypeRouteConfig] = ir.Replace(set[ir.TypeRouteConfig], func(r *ir.Resource) *ir.Resource {
				return guards.EditTableSlots(r, func(id guards.SlotID, _ *anypb.Any) *anypb.Any {
					return tableOf(t, before, r.Name).TypedPerFilterConfig[id.FilterName()]
				})
			})
			return set
		})
		status(t, port, "", "http://a.test/limit", "") // Envoy 1.36 admits the first request.
		for path, want := range map[string]int{"limit": 429, "jwt": 503, "other": 503, "open": 200} {
			if got := status(t, port, "", "http://a.test/"+path, "x-api-key: "+secretKey+"|"+bearer(`{"iss":"a"}`)); got != want {
				t.Errorf("%s: %d, want %d", path, got, want)
			}
		}
	})
}

func TestRouteFailsClosedIfItsSlotHasNoConfiguration(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		prog := hostProgram([]*ir.Route{featureRoute(t, "key", keyGuard)}, []*ir.Route{featureRoute(t, "open", "")})
		config := staticFeatures(t, prog, func() ir.ResourceSet { return NewEmitter(Options{Version: version}).Emit(prog).Resources })
		// The slot subscribes to a file without resources.
		empty := filepath.Join(t.TempDir(), "empty.json")
		if err := os.WriteFile(empty, []byte("{}"), 0o600); err != nil {
			t.Fatal(err)
		}
		var root any
		if err := json.Unmarshal(config, &root); err != nil {
			t.Fatal(err)
		}
		var unconfigure func(value any)
		unconfigure = func(value any) {
			list, _ := value.([]any)
			object, _ := value.(map[string]any)
			if name, _ := object["name"].(string); strings.HasPrefix(name, guards.SlotPrefix) {
				source := map[string]any{"path_config_source": map[string]any{"path": empty}}
				clear(object)
				object["name"], object["disabled"] = name, true
				loader, _ := protojson.Marshal(guards.SlotLoader(name))
				ads, _ := protojson.Marshal(build.WarmingADS)
				file, _ := json.Marshal(source)
				object["typed_config"] = json.RawMessage(bytes.Replace(loader, ads, file, 1))
				return
			}
			for _, child := range slices.AppendSeq(slices.Clip(list), maps.Values(object)) {
				unconfigure(child)
			}
		}
		unconfigure(root)
		config, _ = json.Marshal(root)
		runBinary(t, binary, config, prog.Bootstrap.ReadyPort, "filesystem_subscription")
		for url, want := range map[string]int{"http://h0.test/key": 500, "http://h1.test/open": 200} {
			if got := status(t, prog.Listeners[0].Port, "", url, ""); got != want {
				t.Errorf("%s: %d, want %d", url, got, want)
			}
		}
	})
}

func TestErrorResponsesChangeNoListener(t *testing.T) {
	r := featureRoute(t, "errors", "")
	r.Filters = ir.RouteFilters{ir.FilterCustomResponse: &ir.ErrorResponses{Rules: []ir.ErrorResponse{{Status: 404, Text: "gone"}}}}
	e := NewEmitter(Options{})
	listener := e.Emit(featureProgram()).Resources[ir.TypeListener][0].Version
	for _, routes := range [][]*ir.Route{{r}, nil} {
		set := clean(t, e.Emit(featureProgram(routes...))).Resources
		if set[ir.TypeListener][0].Version != listener || ir.Find(set[ir.TypeExtension], filters.RouteResponseFilter).Version != filters.RouteResponseSlot(routes != nil).Version {
			t.Errorf("with %d routes, the listener has changed or the filter has not", len(routes))
		}
	}
}

// withServerNames serves the program over TLS, with a filter chain for each name. "" is any server name.
func withServerNames(prog *ir.Program, names ...string) *ir.Program {
	cert, key := testenv.Certificate{}.Issue()
	prog.Secrets = append(prog.Secrets, &ir.Secret{Name: "cert", Certificate: cert, Key: key})
	l := prog.Listeners[0]
	manager := l.Chains[0].HTTP
	l.TLSInspector, l.Chains = true, nil
	for _, name := range names {
		l.Chains = append(l.Chains, &ir.FilterChain{
			Name: "tls/" + name, Match: ir.ChainMatch{ServerNames: strings.Fields(name)}, TLS: &ir.DownstreamTLS{Certificates: []string{"cert"}}, HTTP: manager,
		})
	}
	return prog
}
