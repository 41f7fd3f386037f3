package envoy

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/internal/pass/layout"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// manyCertificates gives each host hN.test its own route configuration, with own[N], shared, and enough other routes to be merged.
func manyCertificates(t *testing.T, hosts int, shared []*ir.Route, own map[int][]*ir.Route) *ir.Program {
	prog := oneCertificate(make([][]*ir.Route, hosts)...)
	for i := range 21_000 / hosts {
		shared = append(slices.Clip(shared), &ir.Route{Name: fmt.Sprint(i), Match: ir.Match{PathKind: ir.PathExact, Path: fmt.Sprint("/all/", i)}, Direct: &ir.DirectResponse{Status: 204}})
	}
	others := &ir.VirtualHost{Name: "others", Domains: []string{"*"},
		Routes: []*ir.Route{{Name: "misdirected", Own: true, Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Direct: &ir.DirectResponse{Status: 421}}}}
	virtualHosts := prog.RouteConfigs[0].VirtualHosts
	prog.RouteConfigs = nil
	for i, c := range prog.Listeners[0].Chains {
		c.HTTP = new(*c.HTTP)
		c.HTTP.RouteConfig, virtualHosts[i].Routes = fmt.Sprintf("tls/%03d", i), slices.Concat(own[i], shared)
		prog.RouteConfigs = append(prog.RouteConfigs, &ir.RouteConfig{Name: c.HTTP.RouteConfig, IgnorePort: i%2 == 0, VirtualHosts: []*ir.VirtualHost{virtualHosts[i], others}})
	}
	return prog
}

func TestSharedRouteConfigKeepsTenantsApart(t *testing.T) {
	const hosts = 140
	e, arranger := NewEmitter(Options{}), new(layout.Layout)
	arranger.ShareRouteConfigs(2)
	guards := func(n int) string {
		return limitGuard(n) + "," + strings.Replace(jwtGuard, `"a"`, fmt.Sprintf(`"%d"`, n), 1)
	}
	own := map[int][]*ir.Route{}
	for i := range hosts {
		own[i] = []*ir.Route{tenantRoute(t, fmt.Sprint("t", i), fmt.Sprint("own", i), guards(i+1))}
	}
	emit := func(shared ...*ir.Route) Output {
		return clean(t, e.Emit(arranger.Apply(manyCertificates(t, hosts, shared, own))))
	}
	first := emit()
	if n := len(first.Resources[ir.TypeRouteConfig]); n != 2 {
		t.Fatalf("%d route configurations, want 2", n)
	}
	// The platform guards a route for all hosts, and one tenant edits its guards.
	own[0] = []*ir.Route{tenantRoute(t, "t0", "own0", guards(1000))}
	edited := emit()
	second := emit(tenantRoute(t, "platform", "all", guards(2000)))
	for i := range hosts {
		before, after := slotsOf(first, fmt.Sprint("t", i)), slotsOf(edited, fmt.Sprint("t", i))
		if len(after) != 2 || slices.Equal(before, after) != (i > 0) {
			t.Errorf("tenant %d had the slots %v, and has %v", i, before, after)
		}
	}
	if n := len(slotsOf(second, "platform")); n != 2*hosts {
		t.Errorf("the platform has %d slots, want two for each host", n)
	}
	if first.Resources[ir.TypeListener][0].Version != second.Resources[ir.TypeListener][0].Version {
		t.Error("the guards change the listener")
	}
}

// withRDS makes the chains of a static configuration read the whole route configuration from a file.
func withRDS(t *testing.T, static []byte, routes *ir.Resource) []byte {
	file := filepath.Join(t.TempDir(), "routes.pb")
	response := &discoveryv3.DiscoveryResponse{Resources: []*anypb.Any{{TypeUrl: routes.Type, Value: routes.Value}}}
	if err := os.WriteFile(file, new(checks.Errors).Marshal("", response), 0o600); err != nil {
		t.Fatal(err)
	}
	source := &corev3.ConfigSource{ConfigSourceSpecifier: &corev3.ConfigSource_PathConfigSource{PathConfigSource: &corev3.PathConfigSource{Path: file}}}
	return editManagers(t, static, func(m *hcmv3.HttpConnectionManager) {
		if m.GetRouteConfig().GetName() == routes.Name {
			m.RouteSpecifier = &hcmv3.HttpConnectionManager_Rds{Rds: &hcmv3.Rds{ConfigSource: source, RouteConfigName: routes.Name}}
		}
	})
}

func TestSharedRouteConfigOnEnvoy(t *testing.T) {
	testenv.Integration(t)
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		for _, overRDS := range []bool{true, false} {
			shared := []*ir.Route{tenantRoute(t, "platform", "jwt", jwtGuard), tenantRoute(t, "platform", "limit", limitGuard(1)), featureRoute(t, "open", "")}
			prog := manyCertificates(t, 20, shared, map[int][]*ir.Route{
				1: {tenantRoute(t, "one", "own", strings.Replace(jwtGuard, `"a"`, `"b"`, 1))}, 2: {tenantRoute(t, "two", "own", keyGuard)}, 3: {featureRoute(t, "own", "")},
				4: {tenantRoute(t, "four", "own", keyGuard)}, 5: {featureRoute(t, "own", "")},
			})
			// Host 6 is below the wildcard of host 4. Only the route configurations with even numbers ignore the port.
			for i, domain := range map[int]string{4: "*.h4.test", 5: "*.h5.test", 6: "x.h4.test", 7: "h7.test:81", 8: "*.h8.test"} {
				prog.RouteConfigs[i].VirtualHosts[0].Domains = []string{domain}
				prog.Listeners[0].Chains[i].Match.ServerNames = []string{strings.TrimSuffix(domain, ":81")}
			}
			others := new(*prog.RouteConfigs[4].VirtualHosts[1])
			others.Domains, prog.RouteConfigs[4].VirtualHosts[1] = []string{"*", "x.h4.test"}, others
			var arranged *ir.Program
			var set ir.ResourceSet
			config := staticFeatures(t, prog, func() ir.ResourceSet {
				var arranger layout.Layout
				arranger.ShareRouteConfigs(1)
				arranged = arranger.Apply(prog)
				set = clean(t, NewEmitter(Options{Version: version}).Emit(arranged)).Resources
				return set
			})
			if len(set[ir.TypeRouteConfig]) != 1 || len(arranged.RouteConfigs[0].VirtualHosts) != 3 || bytes.Count(config, []byte(`"/own"`)) != 5 {
				t.Fatal("the hosts do not share a virtual host, or the static configuration repeats their own routes")
			}
			otherHost := 200 // A slot in a listener has buckets for each filter chain.
			if overRDS {
				routes := new(guards.Credentials).Inline(set)[ir.TypeRouteConfig][0]
				if fit := Fit(version); fit != nil {
					routes, _ = fit(routes)
				} else {
					config, otherHost = withSlotsInTables(t, config, set), 429
				}
				config = withRDS(t, config, routes)
			}
			runBinary(t, binary, config, prog.Bootstrap.ReadyPort)
			port, a, b := prog.Listeners[0].Port, bearer(`{"iss":"a"}`), bearer(`{"iss":"b"}`)
			forged := ir.LabelHeader + ": " + arranged.Listeners[0].Chains[3].HTTP.Label
			for _, c := range []struct {
				serverName, url, header string
				want                    int
			}{
				{"h0.test", "h0.test/all/7", "", 204}, {"h0.test", "H0.test:81/open", forged, 200}, {"h1.test", "h1.test:81/open", "", 421},
				{"h0.test", "h0.test/own", "", 404}, {"h3.test", "h3.test/own", "", 200}, {"h0.test", "other.test/open", "", 421},
				{"h0.test", "h3.test/own", "", 421}, {"h0.test", "h3.test/own", forged, 421}, {"h0.test", "h3.test/open", forged, 421}, {"h0.test", "h1.test/own", b, 421},
				{"h0.test", "h0.test/jwt", "", 401}, {"h0.test", "h0.test/jwt", a, 200}, {"h1.test", "h1.test/jwt", b, 401}, {"h1.test", "h1.test/jwt", a, 200},
				{"h1.test", "h1.test/own", a, 401}, {"h1.test", "h1.test/own", b, 200},
				{"h2.test", "h2.test/own", "", 401}, {"h2.test", "h2.test/own", "x-api-key: " + secretKey, 200},
				{"h0.test", "h0.test/limit", "", 200}, {"h0.test", "h0.test/limit", "", 429}, {"h1.test", "h1.test/limit", "", otherHost}, {"h1.test", "h1.test/limit", "", 429},
				{"a.h4.test", "b.H4.test:81/own", "", 401}, {"a.h4.test", "a.h4.test/own", "x-api-key: " + secretKey, 200}, {"a.h4.test", "a.h4.test/jwt", a, 200},
				{"a.h4.test", "x.h4.test/open", "", 421}, {"x.h4.test", "x.h4.test/open", "", 200}, {"x.h4.test", "a.h4.test/open", "", 421},
				{"a.h5.test", "a.h5.test/own", "", 200}, {"a.h5.test", "a.h5.test:81/own", "", 421}, {"a.h8.test", "a.h5.test/own", "", 421},
				{"a.h8.test", "a.h5.test.h8.test/own", "", 404}, {"a.h8.test", "a.h8.test/jwt", "", 401},
				{"h7.test", "h7.test:81/open", "", 200}, {"h7.test", "h7.test/open", "", 421}, {"h7.test", "h7.test:82/open", "", 421},
			} {
				if got := status(t, port, c.serverName, "https://"+c.url, c.header); got != c.want {
					t.Errorf("RDS %t, %+v: got %d", overRDS, c, got)
				}
			}
			transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
			transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
				return net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
			}
			response, err := (&http.Client{Transport: transport}).Get("https://h0.test/open")
			if err != nil {
				t.Fatal(err)
			}
			if response.Body.Close(); response.Header.Get("got") == "" || response.Header.Get("got-"+ir.LabelHeader) != "" {
				t.Errorf("the backend must get the request without the label: %v", response.Header)
			}
		}
	})
}
