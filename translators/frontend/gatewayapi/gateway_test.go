package gatewayapi

import (
	"net/netip"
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

const allowsSets = "allowedListeners: {namespaces: {from: All}}, "

func adopting(o Options) *FrontEnd {
	return New(emissary.New(emissary.Options{AdoptGatewayClasses: []string{"old"}}), o)
}

func mainService() *Services { return &Services{Template: "main", SharedPorts: []int32{8080, 8443}} }

func createdAt(second int64, o *snapshot.Object) *snapshot.Object {
	o.Created = time.Unix(second, 0)
	return o
}

func TestOwnershipFollowsParents(t *testing.T) {
	t.Parallel()
	options := adopting(Options{}).options
	gateway := func(class string) *snapshot.Object { return object(t, "Gateway", class, "gatewayClassName: "+class) }
	v := viewOf(t, gateway("own"), gateway("old"), gateway("other"), object(t, "GatewayClass", "/other", "controllerName: example.com/other"),
		object(t, "ListenerSet", "set", "parentRef: {name: old}"), object(t, "HTTPRoute", "parent", "parentRefs: [{name: own}]"))
	for parents, want := range map[string]Ownership{
		"{name: own}, {name: old}": Owned, "{kind: ListenerSet, name: set}": Adopted, "{name: other}": Foreign, "{name: absent}": Foreign,
		"{kind: HTTPRoute, name: parent}": Foreign,
	} {
		testenv.Equal(t, parents, OwnershipOf(object(t, "HTTPRoute", "web", "parentRefs: ["+parents+"]"), &options, v), want)
	}
}

func TestAdoptionIgnoresFieldsOfOtherController(t *testing.T) {
	t.Parallel()
	const (
		parameters = "parametersRef: {group: example.com, kind: Proxy, name: a}"
		ignored    = " for its own controller are ignored"
	)
	gateway := object(t, "Gateway", "edge", "gatewayClassName: old, addresses: [{value: 192.0.2.1}], listeners: ["+httpListener+"], "+
		"infrastructure: {labels: {a: b}, network: private, "+parameters+"}")
	out := lowerFirst(t, adopting(Options{Services: mainService()}), gateway)
	testenv.Equal(t, "diagnostics", messagesOf(out.Diagnostics), "spec.addresses: the class is adopted, so the addresses"+ignored+
		"\nspec.infrastructure.parametersRef: the class is adopted, so the parameters"+ignored+
		"\nspec.infrastructure: the class is adopted, so the labels and annotations"+ignored)
	testenv.Equal(t, "condition", conditionOf(out.Status.Conditions, "Accepted"), "Accepted: the Gateway is accepted")
	testenv.Equal(t, "has its own ClusterIP Service", out.Status.Service.Internal && !out.Status.Service.Shared, true)

	route := object(t, "HTTPRoute", "web", "parentRefs: [{name: edge}]")
	testenv.Equal(t, "the route's parent is adopted", lowerFirst(t, adopting(Options{}), route, gateway).Status.Parents[0].Adopted, true)

	class := func(id, more string) *ir.Fragments {
		return lowerFirst(t, adopting(Options{}), object(t, "GatewayClass", id, "controllerName: example.com/other, "+more))
	}
	testenv.Equal(t, "diagnostics of the class", messagesOf(class("/old", parameters).Diagnostics), "spec.parametersRef: the class is adopted, so the parameters"+ignored)
	testenv.Equal(t, "adopted class without parameters", class("/old", ""), nil)
	testenv.Equal(t, "foreign class", class("/other", parameters), nil)
}

func TestSeparateAdoptedAppliesOnlyToSharedAddress(t *testing.T) {
	t.Parallel()
	gateway := object(t, "Gateway", "edge", "gatewayClassName: old, listeners: ["+httpListener+"]")
	for _, c := range []struct {
		name    string
		options Options
		want    string
	}{
		{"off", Options{}, ""},
		{"shared address", Options{SeparateAdopted: true}, new(Services).ownName(gateway)},
		{"Services", Options{SeparateAdopted: true, Services: mainService()}, mainService().ownName(gateway)},
		{"address range", Options{SeparateAdopted: true, Addresses: netip.MustParsePrefix("192.0.2.0/24")}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			testenv.Equal(t, "Service", lowerFirst(t, adopting(c.options), gateway).Sections[0].Service, c.want)
		})
	}
}

func TestSingleNamespaceIgnoresOtherNamespaces(t *testing.T) {
	t.Parallel()
	f := New(emissary.New(emissary.Options{Namespace: "app", SingleNamespace: true}), Options{})
	other := createdAt(1, ownGatewayWith(t, "other/edge", "listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]"))
	own := createdAt(2, ownGatewayWith(t, "edge", "listeners: ["+httpListener+"]"))
	route := object(t, "HTTPRoute", "web", "parentRefs: [{name: edge, namespace: other}], rules: [{backendRefs: [{name: web, port: 80}]}]")
	policy := object(t, "BackendTLSPolicy", "web", `targetRefs: [{group: "", kind: Service, name: web}], validation: {hostname: a.test, wellKnownCACertificates: System}`)
	v := viewOf(t, other, own, route, policy, object(t, "Service", "web", "ports: [{port: 80}]"))
	testenv.Equal(t, "listeners of the watched Gateway", len(f.Lower(own, v).Sections), 1)
	for _, o := range []*snapshot.Object{other, route, policy} {
		testenv.Equal(t, o.Ref.String()+" is ignored", f.Lower(o, v) == nil, true)
	}
	testenv.Equal(t, "the class has a status", f.Lower(v.Get(api.KindGatewayClass, "", "own"), v) != nil, true)
}

func TestObjectsWithoutDecodedSpecAreSkipped(t *testing.T) {
	t.Parallel()
	route := object(t, "HTTPRoute", "web", "parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]")
	edge, undecoded := ownGatewayWith(t, "edge", "listeners: ["+httpListener+"]"), objecttest.WithSpec(api.KindGateway, "edge", nil)
	testenv.Equal(t, "route of such a Gateway", lowerFirst(t, frontEndWith(Options{}), route, undecoded), nil)
	out := lowerFirst(t, frontEndWith(Options{}), route, edge, objecttest.WithSpec(snapshot.KindService, "web", nil))
	testenv.Equal(t, "route to such a Service", messagesOf(out.Diagnostics), "spec.rules[0].backendRefs[0]: Service app/web cannot be read")

	adopted := object(t, "Gateway", "adopted", "gatewayClassName: old, listeners: ["+httpListener+"]")
	out = lowerFirst(t, adopting(Options{}), adopted, undecoded, objecttest.WithSpec(api.KindGatewayClass, "/old", nil))
	testenv.Equal(t, "listeners of such an adopted class", len(out.Sections), 1)
}

func TestGatewayWithoutListenersIsNotAccepted(t *testing.T) {
	t.Parallel()
	out := lowerFirst(t, frontEndWith(Options{}), ownGatewayWith(t, "edge", "listeners: []"))
	testenv.Equal(t, "Gateway", conditionOf(out.Status.Conditions, "Accepted"), "ListenersNotValid: the Gateway has no listeners")
	set := object(t, "ListenerSet", "set", "parentRef: {name: edge}, listeners: []")
	out = lowerFirst(t, frontEndWith(Options{}), set, ownGatewayWith(t, "edge", allowsSets+"listeners: ["+httpListener+"]"))
	testenv.Equal(t, "ListenerSet", conditionOf(out.Status.Conditions, "Accepted"), "ListenersNotValid: the ListenerSet has no listeners")
	out = lowerFirst(t, frontEndWith(Options{}), set, ownGatewayWith(t, "edge", allowsSets+withClients+"listeners: ["+httpListener+"]"))
	testenv.Equal(t, "ListenerSet of a rejected Gateway", conditionOf(out.Status.Conditions, "Accepted"), "ParentNotAccepted: the Gateway is not accepted")
}

func TestListenerSetThatOnlyWaitsForItsSecretIsAccepted(t *testing.T) {
	t.Parallel()
	const accepted, rejected = "Accepted: the listeners are accepted", "ListenersNotValid: not accepted: a"
	const pending = "Pending: waiting for a certificate: a"
	withRef := func(ref string) string { return strings.Replace(httpsListener("a", 443), "{name: cert}", ref, 1) }
	for name, c := range map[string]struct{ listeners, accepted, programmed string }{
		"a missing Secret":         {withRef("{name: absent}"), accepted, pending},
		"beside a served listener": {withRef("{name: absent}") + ", {name: b, port: 81, protocol: HTTP}", accepted, "Programmed: " + messageProgrammed},
		"beside an invalid one":    {withRef("{name: absent}") + ", {name: b, port: 81, protocol: X}", "ListenersNotValid: not accepted: b", pending},
		"a missing ReferenceGrant": {withRef("{name: absent, namespace: other}"), rejected, rejected},
		"another kind":             {withRef("{name: absent, kind: ConfigMap}"), rejected, rejected},
		"an invalid Secret":        {withRef("{name: invalid}"), rejected, rejected},
		"no reference":             {withRef(""), rejected, rejected},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			set := object(t, "ListenerSet", "set", "parentRef: {name: edge}, listeners: ["+c.listeners+"]")
			invalid := objecttest.Decode(t, "---\n{apiVersion: v1, kind: Secret, metadata: {name: invalid, namespace: app}, stringData: {tls.crt: a, tls.key: b}}")
			out := lowerFirst(t, frontEndWith(Options{}), set, invalid, ownGatewayWith(t, "edge", allowsSets+"listeners: ["+httpListener+"]"))
			testenv.Equal(t, "Accepted", conditionOf(out.Status.Conditions, "Accepted"), c.accepted)
			testenv.Equal(t, "is accepted", out.Status.Conditions[0].True, c.accepted != rejected)
			testenv.Equal(t, "Programmed", conditionOf(out.Status.Conditions, "Programmed"), c.programmed)
		})
	}
}

func TestGatewayAddressFromRange(t *testing.T) {
	t.Parallel()
	const noAddress = "Pending: the Gateway has no address"
	for _, c := range []struct{ name, prefix, spec, diagnostics, programmed string }{
		{"Chancery's port on an own address", "192.0.2.0/24", "listeners: [{name: http, port: 8001, protocol: HTTP}]", "", "Programmed: " + messageProgrammed},
		{"address without a value", "192.0.2.0/24", "addresses: [{type: IPAddress}], listeners: [" + httpListener + "]", "", "Programmed: " + messageProgrammed},
		{"inside the range", "192.0.2.0/24", "addresses: [{value: 192.0.2.9}], listeners: [" + httpListener + "]", "", "Programmed: " + messageProgrammed},
		{"outside the range", "192.0.2.0/24", "addresses: [{value: 198.51.100.1}], listeners: [" + httpListener + "]",
			"spec.addresses: 198.51.100.1 is outside the Gateway address range 192.0.2.0/24", noAddress},
		{"range without a host address", "192.0.2.0/32", "listeners: [" + httpListener + "]",
			"spec.addresses: all addresses in the range 192.0.2.0/32 are in use", noAddress},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			out := lowerFirst(t, frontEndWith(Options{Addresses: netip.MustParsePrefix(c.prefix)}), ownGatewayWith(t, "edge", c.spec))
			testenv.Equal(t, "diagnostics", messagesOf(out.Diagnostics), c.diagnostics)
			testenv.Equal(t, "condition", conditionOf(out.Status.Listeners[0].Conditions, "Programmed"), c.programmed)
		})
	}
}

func TestReservedPorts(t *testing.T) {
	t.Parallel()
	options := emissary.Options{DiagService: "127.0.0.1:9001", ControlPorts: []uint32{9002}}
	plain, withServices := New(emissary.New(options), Options{}), New(emissary.New(options), Options{Services: mainService()})
	for port, want := range map[int32][]bool{80: {false, false}, 9001: {true, true}, 9002: {true, true}, ir.FirstBindPort: {false, true}} {
		testenv.Equal(t, "reserved without and with Services", []bool{plain.reserved("0.0.0.0", port), withServices.reserved("0.0.0.0", port)}, want)
	}
}

func TestListenerConflictsBetweenObjects(t *testing.T) {
	t.Parallel()
	const (
		listeners = "listeners: [" + httpListener + "]"
		lost      = `spec.listeners[0]: Gateway/app/first listener http has hostname "*" on port 80; listener http is not served`
	)
	first := createdAt(2, ownGatewayWith(t, "first", listeners))
	second := createdAt(3, ownGatewayWith(t, "second", listeners))
	out := lowerFirst(t, frontEndWith(Options{}), second, first)
	testenv.Equal(t, "newer Gateway", messagesOf(out.Diagnostics), lost)
	testenv.Equal(t, "help", out.Diagnostics[0].Help,
		"use another port or hostname, or give each Gateway its own Service with --gateway-service-template, as the chart does")
	testenv.Equal(t, "own Services", messagesOf(lowerFirst(t, frontEndWith(Options{Services: mainService()}), second, first).Diagnostics), "")

	adopted := createdAt(1, object(t, "Gateway", "adopted", "gatewayClassName: old, "+listeners))
	testenv.Equal(t, "older adopted Gateway", messagesOf(lowerFirst(t, adopting(Options{}), adopted, first).Diagnostics), lost)

	oldest := createdAt(1, ownGatewayWith(t, "oldest", allowsSets+"listeners: [{name: http, port: 81, protocol: HTTP}]"))
	set := createdAt(3, object(t, "ListenerSet", "set", "parentRef: {name: oldest}, "+listeners))
	testenv.Equal(t, "new ListenerSet of an older Gateway", messagesOf(lowerFirst(t, frontEndWith(Options{}), set, oldest, first).Diagnostics), lost)
}

func TestForbiddenHostnameIsNotServed(t *testing.T) {
	t.Parallel()
	gateway := ownGatewayWith(t, "edge", "listeners: [{name: http, port: 80, protocol: HTTP, hostname: a.test}]")
	gateway.ForbiddenHosts = map[string]bool{"a.test": true}
	out := lowerFirst(t, frontEndWith(Options{}), gateway)
	testenv.Equal(t, "condition", conditionOf(out.Status.Listeners[0].Conditions, "Conflicted"), "HostnameConflict: the Tenants do not grant the hostname to this namespace")
	testenv.Equal(t, "served and rejected listeners", []int{len(out.Sections), len(out.RejectedSections)}, []int{0, 1})
	testenv.Equal(t, "diagnostics, which tenancy reports", messagesOf(out.Diagnostics), "")
}

func TestUnknownFieldClosesListenersThatItCovers(t *testing.T) {
	t.Parallel()
	const reason = "spec.tls.pin of Gateway/app/edge is not supported and could restrict access"
	gateway := ownGatewayWith(t, "edge", allowsSets+"tls: {pin: a}, listeners: ["+httpListener+", {name: tls, port: 443, protocol: TLS, tls: {mode: Passthrough}}]")
	out := lowerFirst(t, frontEndWith(Options{}), gateway)
	testenv.Equal(t, "closed", []string{out.Sections[0].Closed, out.Sections[1].Closed}, []string{"", reason})
	testenv.Equal(t, "HTTP listener", conditionOf(out.Status.Listeners[0].Conditions, "Accepted"), "Accepted: the listener is accepted")

	set := object(t, "ListenerSet", "set", "parentRef: {name: edge}, listeners: ["+httpsListener("a", 444)+"]")
	route := object(t, "HTTPRoute", "web", "parentRefs: [{kind: ListenerSet, name: set}]")
	testenv.Equal(t, "route below the Gateway's field", messagesOf(lowerFirst(t, frontEndWith(Options{}), route, set, gateway).Diagnostics),
		"spec.parentRefs[0]: "+reason+", so this route fails closed on listener a")

	set = object(t, "ListenerSet", "set", "parentRef: {name: edge}, listeners: [{name: a, port: 81, protocol: HTTP, filters: [a]}]")
	gateway = ownGatewayWith(t, "edge", allowsSets+"listeners: ["+httpListener+"]")
	testenv.Equal(t, "route below the ListenerSet's field", messagesOf(lowerFirst(t, frontEndWith(Options{}), route, set, gateway).Diagnostics),
		"spec.parentRefs[0]: spec.listeners[0].filters of ListenerSet/app/set is not supported and could restrict access, so this route fails closed on listener a")
}

func TestGatewaySharesMainService(t *testing.T) {
	t.Parallel()
	const shared = "{name: shared, port: 8080, protocol: HTTP}"
	for spec, want := range map[string]bool{
		"listeners: [" + shared + "]":                                                        true,
		"listeners: [" + shared + ", {name: b, port: 81, protocol: HTTP}]":                   true,
		"listeners: [" + shared + ", {name: b, port: 80, protocol: HTTP}]":                   false,
		"listeners: [" + shared + ", {name: b, port: 443, protocol: HTTP}]":                  false,
		"listeners: [" + shared + "], addresses: [{value: 192.0.2.1}]":                       false,
		"listeners: [" + shared + "], addresses: [{}, {value: 0.0.0.0}, {value: 127.0.0.1}]": true,
	} {
		out := lowerFirst(t, frontEndWith(Options{Services: mainService()}), ownGatewayWith(t, "edge", spec))
		testenv.Equal(t, spec, out.Status.Service.Shared, want)
	}
	gateway := ownGatewayWith(t, "edge", "infrastructure: {labels: {a: b}}, listeners: ["+shared+"]")
	out := lowerFirst(t, frontEndWith(Options{Services: mainService()}), gateway)
	testenv.Equal(t, "labels", out.Status.Service.Labels, nil)
	testenv.Equal(t, "diagnostics", messagesOf(out.Diagnostics), "spec.infrastructure.labels: ignored: the Gateway shares the Service main and its address")
}

func TestOwnServiceOfGateway(t *testing.T) {
	t.Parallel()
	gateway := ownGatewayWith(t, "edge", `addresses: [{value: 192.0.2.1}], infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: clients},
		labels: {app.kubernetes.io/component: ambassador-service}, annotations: {a.chancery.dev/x: a, getambassador.io/config: a, meta.helm.sh/x: a, team: shop}},
		listeners: [`+httpListener+", "+httpsListener("a", 443)+", "+httpsListener("b", 443)+", {name: own, port: 8001, protocol: TCP}, {name: bad, port: 81, protocol: FTP}]")
	service := object(t, "Service", "default/"+mainService().ownName(gateway),
		"ports: [{name: a, port: 80, targetPort: 62000}, {name: b, port: 443, targetPort: 8443}, {name: c, port: 443, protocol: UDP, targetPort: 62001}]")
	lower := func(service *snapshot.Object) *ir.Fragments {
		return lowerFirst(t, frontEndWith(Options{Services: mainService()}), gateway, service, certificateSecret(t), clients("http3: true"))
	}
	out := lower(service)
	s := out.Status.Service
	testenv.Equal(t, "ports", s.Ports, []ir.PortMapping{
		{Port: 80, Protocol: "TCP", BindPort: 62000}, {Port: 443, Protocol: "TCP"}, {Port: 443, Protocol: "UDP", BindPort: 62001}, {Port: 8001, Protocol: "TCP"},
	})
	testenv.Equal(t, "listeners", len(out.Sections), 4)
	testenv.Equal(t, "addresses", s.Addresses, []string{"192.0.2.1"})
	testenv.Equal(t, "labels", s.Labels, map[string]string{})
	testenv.Equal(t, "annotations", s.Annotations, map[string]string{"team": "shop"})

	embedded := *service
	embedded.Parent = gateway
	testenv.Equal(t, "port of a Service in an annotation", lower(&embedded).Sections[0].BindPort, 0)
}

func TestPoolOfClass(t *testing.T) {
	t.Parallel()
	lower := func(o Options, parameters string) *ir.Fragments {
		class := object(t, "GatewayClass", "/pooled", "controllerName: "+Controllers[0]+", parametersRef: {group: chancery.dev, kind: Pool, "+parameters+"}")
		return lowerFirst(t, frontEndWith(o), object(t, "Gateway", "edge", "gatewayClassName: pooled, listeners: [{name: http, port: 8080, protocol: HTTP}]"), class)
	}
	for _, invalid := range []string{`name: ""`, "name: internal, namespace: app"} {
		testenv.Equal(t, invalid, messagesOf(lower(Options{}, invalid).Diagnostics), `spec.gatewayClassName: GatewayClass "pooled" is not accepted, so the Gateway is not served`)
	}
	const unreachable = `a Gateway of pool "internal" receives requests only in an installation that gives each Gateway a Service`
	out := lower(Options{}, "name: internal")
	testenv.Equal(t, "diagnostics without Services", messagesOf(out.Diagnostics), "spec.gatewayClassName: "+unreachable)
	testenv.Equal(t, "condition without Services", conditionOf(out.Status.Conditions, "Programmed"), "NoResources: "+unreachable)
	out = lower(Options{Services: mainService()}, "name: internal")
	testenv.Equal(t, "diagnostics with Services", messagesOf(out.Diagnostics), "")
	testenv.Equal(t, "shares the main Service", out.Status.Service.Shared, false)
}
