package envoy

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	bootstrapv3 "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// editManagers edits the connection managers of a static configuration.
func editManagers(t *testing.T, static []byte, edit func(*hcmv3.HttpConnectionManager)) []byte {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	b := &bootstrapv3.Bootstrap{}
	check(protojson.Unmarshal(static, b))
	for _, l := range b.StaticResources.Listeners {
		for _, c := range l.FilterChains {
			if m := new(hcmv3.HttpConnectionManager); c.Filters[0].GetTypedConfig().UnmarshalTo(m) == nil {
				edit(m)
				check(c.Filters[0].GetTypedConfig().MarshalFrom(m))
			}
		}
	}
	text, err := protojson.Marshal(b)
	check(err)
	return text
}

func tableOf(t *testing.T, set ir.ResourceSet, name string) *routev3.RouteConfiguration {
	m := &routev3.RouteConfiguration{}
	if err := proto.Unmarshal(ir.Find(set[ir.TypeRouteConfig], name).Value, m); err != nil {
		t.Fatal(err)
	}
	return m
}

// withSlotsInTables gives a static configuration its slots as they are served to Envoy 1.40.
func withSlotsInTables(t *testing.T, static []byte, set ir.ResourceSet) []byte {
	set = new(guards.Credentials).Inline(set)
	return editManagers(t, static, func(m *hcmv3.HttpConnectionManager) {
		for i, x := range m.HttpFilters {
			if _, isSlot := guards.DynamicSlots[x.Name]; isSlot {
				routes := m.GetRouteConfig()
				m.HttpFilters[i], routes.TypedPerFilterConfig = guards.FixedFilters()[x.Name], tableOf(t, set, routes.Name).TypedPerFilterConfig
			}
		}
	})
}

// keyStatuses returns the statuses of the route "key" without and with the key.
func keyStatuses(t *testing.T, port uint32) string {
	return fmt.Sprint(status(t, port, "", "http://a.test/key", ""), status(t, port, "", "http://a.test/key", "x-api-key: "+secretKey))
}

// While Envoy is upgraded, version 1.40 can have the listener or the routes for an older version.
func TestNewestEnvoyRunsSlotsForTheOldest(t *testing.T) {
	for _, olderListener := range []bool{false, true} {
		prog := featureProgram(featureRoute(t, "key", keyGuard))
		older := sync.OnceValue(func() ir.ResourceSet { return NewEmitter(Options{Version: "1.36.4"}).Emit(prog).Resources })
		config := staticFeatures(t, prog, older)
		if !olderListener {
			config = withSlotsInTables(t, config, older())
		}
		config = withRDS(t, config, new(guards.Credentials).Inline(older())[ir.TypeRouteConfig][0])
		runBinary(t, testenv.Envoy(t), config, prog.Bootstrap.ReadyPort, "Inline match tree is provided")
		if got := keyStatuses(t, prog.Listeners[0].Port); got != "401 200" {
			t.Errorf("older listener %t: got %s", olderListener, got)
		}
	}
}

func TestExtensionsCannotRemoveSlots(t *testing.T) {
	for name, tt := range map[string]struct {
		copied, restored bool
		want             string
	}{"rewritten": {false, true, "401 200"}, "copied": {true, true, "401 200"}, "never restored": {false, false, "503 503"}} {
		prog, e := featureProgram(featureRoute(t, "key", keyGuard), featureRoute(t, "open", "")), NewEmitter(Options{})
		port := serveFeatures(t, testenv.Envoy(t), prog, func() ir.ResourceSet {
			set, m := e.Emit(prog).Resources, &routev3.RouteConfiguration{}
			text, _ := Text(set[ir.TypeRouteConfig][0])
			if err := protojson.Unmarshal(text, m); err != nil || bytes.Contains(text, []byte("CompositePerRoute")) {
				t.Fatalf("the extension gets %s (%v)", text, err)
			}
			m.TypedPerFilterConfig = nil
			text, _ = protojson.Marshal(m)
			written, err := Parse(ir.TypeRouteConfig, text, nil)
			if err != nil {
				t.Fatal(err)
			}
			if tt.copied {
				written.Name = "copy"
			}
			set[ir.TypeRouteConfig] = []*ir.Resource{written}
			if tt.restored {
				set = e.MergeChains(set)
			}
			set[ir.TypeRouteConfig][0].Name = m.Name
			return set
		})
		if got, open := keyStatuses(t, port), status(t, port, "", "http://a.test/open", ""); got != tt.want || open != 200 {
			t.Errorf("%s: got %s and %d, want %s and 200", name, got, open, tt.want)
		}
	}
}

func TestChainWithACopiedRouteConfigKeepsItsGuards(t *testing.T) {
	prog, e := featureProgram(featureRoute(t, "key", keyGuard)), NewEmitter(Options{})
	e.SeparateChains(true)
	config := staticFeatures(t, prog, func() ir.ResourceSet {
		set := e.Emit(prog).Resources
		for url, field := range map[string]string{ir.TypeRouteConfig: "name", ir.TypeListener: "routeConfigName"} {
			text, _ := Text(set[url][0])
			renamed := bytes.Replace(text, fmt.Appendf(nil, "%q:%q", field, prog.RouteConfigs[0].Name), fmt.Appendf(nil, `%q:"copy"`, field), 1)
			written, err := Parse(url, renamed, nil)
			if err != nil || bytes.Equal(text, renamed) {
				t.Fatalf("cannot rename the route configuration in %s: %v", text, err)
			}
			set[url] = []*ir.Resource{written}
		}
		return e.MergeChains(set)
	})
	runBinary(t, testenv.Envoy(t), config, prog.Bootstrap.ReadyPort)
	if got := keyStatuses(t, prog.Listeners[0].Port); got != "401 200" {
		t.Errorf("got %s", got)
	}
}

func TestRouteFailsClosedOnListenerOfAnotherRelease(t *testing.T) {
	prog := featureProgram(featureRoute(t, "key", keyGuard))
	config := staticFeatures(t, prog, func() ir.ResourceSet { return emit(t, prog).Resources })
	config = editManagers(t, config, func(m *hcmv3.HttpConnectionManager) {
		m.HttpFilters = slices.DeleteFunc(m.HttpFilters, func(x *hcmv3.HttpFilter) bool { return strings.HasPrefix(x.Name, guards.SlotPrefix) })
		for _, x := range m.HttpFilters {
			if x.Name == guards.MarkFilter {
				x.Name = "chancery.mark" // as in 0.3.0
			}
		}
	})
	runBinary(t, testenv.Envoy(t), config, prog.Bootstrap.ReadyPort)
	if got := keyStatuses(t, prog.Listeners[0].Port); got != "403 403" {
		t.Errorf("got %s", got)
	}
}

func TestLoginFailsClosedOnListenerForAnotherEnvoy(t *testing.T) {
	const login = `{"oidc": {"authorizationUrl": "https://id.test/a", "token": {"cluster": "a"}, "clientId": "c", "clientSecret": {"name": "jwks", "key": "k"}}}`
	for _, tt := range []struct {
		listener, routes string
		want             int
	}{{"1.36.4", "1.36.4", 302}, {"1.40.0", "1.36.4", 403}, {"1.36.4", "1.40.0", 503}} {
		prog := featureProgram(featureRoute(t, "login", login))
		port := serveFeatures(t, testenv.Envoy(t), prog, func() ir.ResourceSet {
			set := NewEmitter(Options{Version: tt.routes}).Emit(prog).Resources
			set[ir.TypeListener] = NewEmitter(Options{Version: tt.listener}).Emit(prog).Resources[ir.TypeListener]
			return set
		})
		if got := status(t, port, "", "http://a.test/login", ""); got != tt.want {
			t.Errorf("%+v: got %d", tt, got)
		}
	}
}
