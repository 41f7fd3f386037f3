package gatewayapi

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func gatewayObject(t testing.TB, kind, namespace, name, spec string) *snapshot.Object {
	t.Helper()
	return objecttest.Decode(t, fmt.Sprintf(`{"apiVersion": "gateway.networking.k8s.io/v1", "kind": %q, "metadata": {"name": %q, "namespace": %q}, "spec": {%s}}`, kind, name, namespace, spec))
}

func TestIntersectHostname(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{"*", "*", "*"}, {"a.example.com", "*", "a.example.com"}, {"*", "*.example.com", "*.example.com"},
		{"a.example.com", "*.example.com", "a.example.com"}, {"a.b.example.com", "*.example.com", "a.b.example.com"},
		{"*.example.com", "*.b.example.com", "*.b.example.com"}, {"example.com", "*.example.com", ""},
		{"a.example.com", "b.example.com", ""}, {"*.example.org", "*.example.com", ""}, {"aexample.com", "*.example.com", ""},
	} {
		if got := intersectHostname(c.a, c.b); got != c.want {
			t.Errorf("%q and %q meet in %q, want %q", c.a, c.b, got, c.want)
		}
		if got := intersectHostname(c.b, c.a); got != c.want {
			t.Errorf("%q and %q meet in %q, want %q", c.b, c.a, got, c.want)
		}
	}
}

// TestRouteOrderFollowsSpecification lists routes in the order in which they must come.
func TestRouteOrderFollowsSpecification(t *testing.T) {
	at := func(namespace, name string, created int64) *snapshot.Object {
		o := &snapshot.Object{Ref: snapshot.Ref{Kind: "HTTPRoute", Namespace: namespace, Name: name}}
		if created > 0 {
			o.Created = time.Unix(created, 0)
		}
		return o
	}
	o := at("a", "a", 100)
	keys := []string{
		orderKey("long.example.com", &rank{0, 1}, o, 0),
		orderKey("b.example.com", &rank{2, 9}, o, 0),
		orderKey("b.example.com", &rank{1, 20}, o, 0),
		orderKey("b.example.com", &rank{0, 20}, o, 0),
		orderKey("b.example.com", &rank{0, 9, 1}, o, 0),
		orderKey("b.example.com", &rank{0, 9, 0, 2 << 16}, o, 0),
		orderKey("b.example.com", &rank{0, 9, 0, 1<<16 + 1}, o, 0),
		orderKey("b.example.com", &rank{0, 9, 0, 1 << 16}, o, 0),
		orderKey("b.example.com", &rank{0, 9, 0, 0, 1 << 16}, o, 0),
		orderKey("b.example.com", &rank{0, 9}, at("z", "z", 0), 0), // no creation time, so it is the oldest
		orderKey("b.example.com", &rank{0, 9}, at("z", "z", 99), 0),
		orderKey("b.example.com", &rank{0, 9}, o, 0, 0),
		orderKey("b.example.com", &rank{0, 9}, o, 0, 1),
		orderKey("b.example.com", &rank{0, 9}, o, 1, 0),
		orderKey("b.example.com", &rank{0, 9}, at("a", "ab", 100), 0),
		orderKey("b.example.com", &rank{0, 9}, at("a", "b", 100), 0),
		orderKey("b.example.com", &rank{0, 9}, at("b", "a", 100), 0),
		orderKey("*.longer.example.com", &rank{2, 99}, o, 0),
		orderKey("*.example.com", &rank{2, 99}, o, 0),
		orderKey("*", &rank{2, 99}, o, 0),
	}
	for i := 1; i < len(keys); i++ {
		if keys[i-1] <= keys[i] {
			t.Errorf("route %d does not come before route %d", i-1, i)
		}
	}
}

// A ReferenceGrant applies only to the group, kind and namespace that it lists, for every kind of referrer.
func TestReferenceGrantRequiresExactReferrer(t *testing.T) {
	referrers := []snapshot.Ref{}
	for _, kind := range []string{"Gateway", "ListenerSet", "HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "UDPRoute"} {
		for _, group := range []string{"gateway.networking.k8s.io", "example.com", ""} {
			for _, namespace := range []string{"a", "b"} {
				referrers = append(referrers, snapshot.Ref{Group: group, Kind: kind, Namespace: namespace, Name: "x"})
			}
		}
	}
	for _, allowed := range referrers {
		s := snapshot.Empty().Derive([]*snapshot.Object{gatewayObject(t, "ReferenceGrant", "target", "g",
			fmt.Sprintf(`"from": [{"group": %q, "kind": %q, "namespace": %q}], "to": [{"group": "", "kind": "Service", "name": "s"}, {"group": "", "kind": "Secret"}]`, allowed.Group, allowed.Kind, allowed.Namespace))}, nil, nil)
		for _, referrer := range referrers {
			for _, to := range []struct {
				ref  snapshot.Ref
				open bool
			}{
				{snapshot.Ref{Kind: "Service", Namespace: "target", Name: "s"}, true}, {snapshot.Ref{Kind: "Service", Namespace: "target", Name: "other"}, false},
				{snapshot.Ref{Kind: "Secret", Namespace: "target", Name: "any"}, true}, {snapshot.Ref{Kind: "ConfigMap", Namespace: "target", Name: "s"}, false},
				{snapshot.Ref{Group: "example.com", Kind: "Service", Namespace: "target", Name: "s"}, false}, {snapshot.Ref{Kind: "Service", Namespace: "elsewhere", Name: "s"}, false},
			} {
				if got := granted(snapshot.NewView(s), &snapshot.Object{Ref: referrer}, to.ref); got != (to.open && referrer == allowed) {
					t.Errorf("a grant for %v lets %v name %v: %t", allowed, referrer, to.ref, got)
				}
			}
		}
	}
}

// Each Gateway gets its own address from the range. Other Gateways change that address only if two need the same one.
func TestGatewayAddressesAreUniqueAndStable(t *testing.T) {
	f := New(emissary.New(emissary.Options{}), Options{Addresses: netip.MustParsePrefix("10.246.0.0/24")})
	class := objecttest.Decode(t, `{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "GatewayClass", "metadata": {"name": "gc"}, "spec": {"controllerName": "chancery.dev/gateway-controller"}}`)
	gateway := func(i int, more string) *snapshot.Object {
		o := gatewayObject(t, "Gateway", "a", fmt.Sprintf("g%d", i), `"gatewayClassName": "gc", `+more+`"listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}]`)
		o.Created = time.Unix(int64(i+1), 0)
		return o
	}
	objects := []*snapshot.Object{class}
	addresses := func() map[string]string {
		out := map[string]string{}
		s := snapshot.Empty().Derive(objects, nil, nil)
		for ref, g := range f.planListeners(snapshot.NewView(s)).gateways {
			if len(g.addresses) != 1 {
				t.Fatalf("%v has the addresses %v", ref, g.addresses)
			}
			out[ref.Name] = g.addresses[0]
		}
		return out
	}
	for i := range 200 {
		before := addresses()
		objects = append(objects, gateway(i, ""))
		after := addresses()
		seen := map[string]bool{}
		for name, a := range after {
			ip := netip.MustParseAddr(a)
			if seen[a] || !f.addresses.Contains(ip) || a == "10.246.0.0" || a == "10.246.0.255" {
				t.Fatalf("%s has the address %s", name, a)
			}
			seen[a] = true
			if was := before[name]; was != "" && was != a {
				t.Fatalf("%s moved from %s to %s when g%d came", name, was, a, i)
			}
		}
	}
	// An older Gateway gets the address that it requests. A newer Gateway cannot request an address that is already
	// assigned.
	want := addresses()["g0"]
	objects = append(objects, gateway(-100, `"addresses": [{"value": "`+want+`"}], `))
	got := addresses()
	if got["g-100"] != want || got["g0"] == want {
		t.Errorf("%s was asked for; g-100 has %s and g0 %s", want, got["g-100"], got["g0"])
	}
	for _, text := range []string{got["g0"], "::ffff:" + got["g0"]} {
		o := gateway(1000, `"addresses": [{"value": "`+text+`"}], `)
		w := f.planListeners(snapshot.NewView(snapshot.Empty().Derive(append(slices.Clone(objects), o), nil, nil)))
		if g := w.gateways[o.Ref]; len(g.addresses) != 0 || g.usable.reason != "AddressNotUsable" {
			t.Errorf("g1000 asks for %s, which g0 has: %v %q", text, g.addresses, g.usable.message)
		}
		for ref, g := range w.gateways {
			if ref != o.Ref && g.addresses[0] != got[ref.Name] {
				t.Errorf("%s moved from %s to %s for a younger one that asks", ref.Name, got[ref.Name], g.addresses[0])
			}
		}
	}
	// An address outside the range is unusable, and an exhausted range assigns no address.
	small := New(emissary.New(emissary.Options{}), Options{Addresses: netip.MustParsePrefix("10.246.0.0/30")})
	objects = []*snapshot.Object{class, gateway(1, ""), gateway(2, ""), gateway(3, ""), gateway(4, `"addresses": [{"value": "192.0.2.1"}], `)}
	w := small.planListeners(snapshot.NewView(snapshot.Empty().Derive(objects, nil, nil)))
	for name, reason := range map[string]string{"g1": "", "g2": "", "g3": "AddressNotAssigned", "g4": "AddressNotUsable"} {
		g := w.gateways[snapshot.Ref{Group: "gateway.networking.k8s.io", Kind: "Gateway", Namespace: "a", Name: name}]
		if g.usable.reason != reason || (len(g.addresses) == 1) != (reason == "") {
			t.Errorf("%s: %q with the addresses %v", name, g.usable.reason, g.addresses)
		}
	}
}

// Listeners overlap if their certificates share a name. Each certificate is read once, not once per pair of listeners. An
// invalid reference to a certificate does not hide it from other listeners.
func TestOverlappingCertificatesAreReported(t *testing.T) {
	f := New(emissary.New(emissary.Options{}), Options{})
	objects := []*snapshot.Object{
		objecttest.Decode(t, `{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "GatewayClass", "metadata": {"name": "gc"}, "spec": {"controllerName": "chancery.dev/gateway-controller"}}`),
		gatewayObject(t, "Gateway", "a", "g", `"gatewayClassName": "gc", "allowedListeners": {"namespaces": {"from": "Same"}}, "listeners": [{"name": "odd", "port": 443, "protocol": "HTTPS", "hostname": "odd.example.com", "tls": {"certificateRefs": [{"kind": "ConfigMap", "name": "c0"}]}}]`),
	}
	const sets, each = 12, 8
	for i := range sets {
		cert, key := testenv.Certificate{Names: []string{fmt.Sprintf("s%d.example.com", i)}}.Issue()
		objects = append(objects, objecttest.Decode(t, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "c%d", "namespace": "a"}, "type": "kubernetes.io/tls", "stringData": {"tls.crt": %q, "tls.key": %q}}`, i, cert, key)))
		var listeners []string
		for j := range each {
			listeners = append(listeners, fmt.Sprintf(`{"name": "l%d", "port": %d, "protocol": "HTTPS", "hostname": "l%d-%d.example.org", "tls": {"certificateRefs": [{"name": "c%d"}]}}`, j, 443+j, i, j, i))
		}
		objects = append(objects, gatewayObject(t, "ListenerSet", "a", fmt.Sprintf("s%d", i), `"parentRef": {"name": "g"}, "listeners": [`+strings.Join(listeners, ", ")+`]`))
	}
	cert, key := testenv.Certificate{Names: []string{"S0.example.com"}}.Issue() // another certificate's name, in a different case
	objects = append(objects, objecttest.Decode(t, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "same", "namespace": "a"}, "type": "kubernetes.io/tls", "stringData": {"tls.crt": %q, "tls.key": %q}}`, cert, key)),
		gatewayObject(t, "ListenerSet", "a", "same", `"parentRef": {"name": "g"}, "listeners": [{"name": "x", "port": 443, "protocol": "HTTPS", "hostname": "same.example.org", "tls": {"certificateRefs": [{"name": "same"}]}}]`))
	s := snapshot.Empty().Derive(objects, nil, nil)
	overlapping := map[string]bool{}
	for _, o := range objects {
		if o.Kind != "ListenerSet" && o.Kind != "Gateway" {
			continue
		}
		for _, l := range f.Lower(o, snapshot.NewView(s)).Status.Listeners {
			for _, c := range l.Conditions {
				if c.Type == "OverlappingTLSConfig" {
					overlapping[o.Name+"/"+l.Name] = c.Reason == "OverlappingCertificates"
				}
			}
		}
	}
	if len(overlapping) != 2 || !overlapping["s0/l0"] || !overlapping["same/x"] {
		t.Errorf("certificates overlap at %v", overlapping)
	}
	v := snapshot.NewView(s)
	f.Lower(objects[3], v)
	reads, _ := v.Reads()
	if i := slices.IndexFunc(reads, func(r snapshot.Ref) bool { return r.Kind == "Secret" && r.Name != "c0" }); i >= 0 {
		t.Errorf("%s reads %s", objects[3].Ref, reads[i])
	}
}

// No API server validates manifests from files, so the front end must check ranges and characters.
func TestValuesAreValidatedWithoutAPIServer(t *testing.T) {
	f := New(emissary.New(emissary.Options{}), Options{})
	translate := func(kind, rule string) (routes []*ir.RouteFragment, streams []*ir.TCPRouteFragment, found []snapshot.Diagnostic) {
		o := gatewayObject(t, kind, "a", "r", `"parentRefs": [{"name": "g"}], "rules": [`+rule+`]`)
		s := snapshot.Empty().Derive([]*snapshot.Object{o,
			objecttest.Decode(t, `{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "GatewayClass", "metadata": {"name": "gc"}, "spec": {"controllerName": "chancery.dev/gateway-controller"}}`),
			gatewayObject(t, "Gateway", "a", "g", `"gatewayClassName": "gc", "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}, {"name": "tcp", "port": 81, "protocol": "TCP"}]`)}, nil, nil)
		out := f.Lower(o, snapshot.NewView(s))
		return out.Routes, out.TCPRoutes, out.Diagnostics
	}
	for filter, want := range map[string]string{
		`{"type": "RequestRedirect", "requestRedirect": {"port": -1}}`:                     "-1 is not a valid port",
		`{"type": "RequestRedirect", "requestRedirect": {"port": 65536}}`:                  "65536 is not a valid port",
		`{"type": "CORS", "cors": {"allowOrigins": ["*"], "allowHeaders": ["a\r\nb: c"]}}`: "allowHeaders has control characters",
		`{"type": "CORS", "cors": {"allowOrigins": ["*"], "exposeHeaders": ["a\nb"]}}`:     "exposeHeaders has control characters",
		`{"type": "CORS", "cors": {"allowOrigins": ["*"], "allowMethods": ["GET\n"]}}`:     "allowMethods has control characters",
	} {
		routes, _, found := translate("HTTPRoute", `{"filters": [`+filter+`]}`)
		if len(routes) != 1 || routes[0].Route.Direct == nil || routes[0].Route.Direct.Status != 500 {
			t.Errorf("%s: requests do not get 500", filter)
		}
		if !slices.ContainsFunc(found, func(d snapshot.Diagnostic) bool { return strings.HasPrefix(d.Message, want) }) {
			t.Errorf("%s: %v, want %q", filter, found, want)
		}
	}
	// The weights of unusable backends must not overflow. These add up to just over 2^32.
	refs := strings.TrimSuffix(strings.Repeat(`{"name": "absent", "port": 80, "weight": 1000000}, `, 4295), ", ")
	if _, streams, _ := translate("TCPRoute", `{"backendRefs": [`+refs+`]}`); len(streams) != 1 || len(streams[0].Clusters) != 1 || streams[0].Clusters[0].Weight != math.MaxUint32 {
		t.Errorf("%d streams", len(streams))
	}
}

func TestClassOwnershipFollowsAnnotation(t *testing.T) {
	class := func(controller, annotations string) *snapshot.Object {
		return objecttest.Decode(t, fmt.Sprintf(`{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "GatewayClass", "metadata": {"name": "gc", "annotations": {%s}}, "spec": {"controllerName": %q}}`, annotations, controller))
	}
	const mark = `"getambassador.io/ambassador-id": "blue"`
	for _, c := range []struct {
		controller, annotations, id string
		owned                       bool
	}{
		{Controllers[0], "", "default", true}, {Controllers[1], "", "default", true}, {"example.com/other", "", "default", false},
		{Controllers[0], "", "blue", false}, {Controllers[0], mark, "blue", true}, {Controllers[0], mark, "default", false},
	} {
		if got := Ours(class(c.controller, c.annotations), c.id) == c.controller; got != c.owned {
			t.Errorf("%+v: %t", c, got)
		}
	}
}

// FuzzLower checks that the translation of any route or Gateway terminates, is deterministic, and reports well-formed
// field paths.
func FuzzLower(f *testing.F) {
	for _, s := range []string{
		`"parentRefs": [{"name": "g"}], "hostnames": ["a.example.com"], "rules": [{"matches": [{"path": {"type": "RegularExpression", "value": "/("}}], "backendRefs": [{"name": "s", "port": 80, "weight": 3}], "timeouts": {"request": "1s"}}]`,
		`"parentRefs": [{"name": "g", "port": 80}], "rules": [{"filters": [{"type": "RequestRedirect", "requestRedirect": {"path": {"type": "ReplacePrefixMatch", "replacePrefixMatch": "/x"}}}]}]`,
		`"gatewayClassName": "gc", "listeners": [{"name": "x", "port": 443, "protocol": "HTTPS", "hostname": "*.a", "tls": {"certificateRefs": [{"name": "c"}]}}], "addresses": [{"value": "::1"}]`,
		`"targetRefs": [{"group": "", "kind": "Service", "name": "s"}], "validation": {"hostname": "h", "wellKnownCACertificates": "System"}`,
	} {
		f.Add(s)
	}
	front := New(emissary.New(emissary.Options{}), Options{})
	base := []*snapshot.Object{
		objecttest.Decode(f, `{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "GatewayClass", "metadata": {"name": "gc"}, "spec": {"controllerName": "chancery.dev/gateway-controller"}}`),
		gatewayObject(f, "Gateway", "a", "g", `"gatewayClassName": "gc", "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}, {"name": "tls", "port": 443, "protocol": "TLS", "tls": {"mode": "Passthrough"}}, {"name": "tcp", "port": 5000, "protocol": "TCP"}]`),
		objecttest.Decode(f, `{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "s", "namespace": "a"}, "spec": {"ports": [{"port": 80}]}}`),
	}
	f.Fuzz(func(t *testing.T, spec string) {
		for _, kind := range []string{"HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "UDPRoute", "Gateway", "ListenerSet", "BackendTLSPolicy", "GatewayClass", "ReferenceGrant"} {
			o, _ := api.Decode(fmt.Appendf(nil, `{"apiVersion": "gateway.networking.k8s.io/v1", "kind": %q, "metadata": {"name": "o", "namespace": "a"}, "spec": {%s}}`, kind, spec), snapshot.Source{}, nil)
			if o == nil {
				continue
			}
			s := snapshot.Empty().Derive(append(slices.Clone(base), o), nil, nil)
			one, two := front.Lower(o, snapshot.NewView(s)), front.Lower(o, snapshot.NewView(s))
			if (one == nil) != (two == nil) {
				t.Fatal("only one of two translations has a result")
			}
			if one == nil {
				continue
			}
			if !slices.Equal(one.Diagnostics, two.Diagnostics) || len(one.Routes) != len(two.Routes) {
				t.Fatalf("%v and %v", one.Diagnostics, two.Diagnostics)
			}
			for _, d := range one.Diagnostics {
				if d.Object != o.Ref || strings.Contains(d.Path, "..") {
					t.Errorf("diagnostic %v", d)
				}
			}
			seen := map[string]bool{}
			for _, r := range one.Routes {
				if seen[r.Section+r.Group+r.Hosts.Value] {
					t.Errorf("two routes share a group")
				}
				seen[r.Section+r.Group+r.Hosts.Value] = true
				if n := b2i(r.Route.Forward != nil) + b2i(r.Route.Redirect != nil) + b2i(r.Route.Direct != nil); n != 1 {
					t.Errorf("a route with %d actions: %+v", n, r.Route)
				}
			}
		}
	})
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}
