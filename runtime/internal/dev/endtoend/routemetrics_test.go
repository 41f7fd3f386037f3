package endtoend

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	grpcstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// series returns the lines of /metrics that start with the prefix.
func (g *gateway) series(t *testing.T, prefix string) (found string) {
	_, text := getLocal(t, g.health, "/metrics?usedonly")
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, prefix) {
			found += line
		}
	}
	return found
}

func TestRouteCountersEqualTheRequestsAcrossEdits(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	s := guardedSite{t, porttest.Free(t, 2)}
	g := start(t, map[string]string{"route.yaml": routeOfEachKind("shop.v1", "old"), "module.yaml": patientModule,
		"site.yaml": join(s.listeners(), tenantWith("shop", "namespaces: [app], hosts: ['*.test']"),
			service("old", newBackend(t, "old", nil)), service("new", newBackend(t, "new", nil))),
	}, "--route-metrics", "--tenancy=warn")
	const route = `tenant="shop",route_namespace="app",route_kind=%q,route_name="shop.v1"`
	want := map[string]int{}
	// sendUntil counts each request, also those that are sent while an edit arrives.
	sendUntil := func(what string, done func(answer) bool) {
		for _, kind := range routeKinds {
			testenv.Eventually(t, kind+": "+what, func() bool {
				a := s.get(kind, "/shop.v1")
				guard := map[int]string{403: "addresses", 503: "closed"}[a.status]
				if a.status != 0 {
					want[fmt.Sprintf(`envoy_route_requests_total{`+route+`,envoy_response_code_class="%d",guard=%q}`, kind, a.status/100, guard)]++
					want[fmt.Sprintf(`envoy_route_request_duration_milliseconds_count{`+route+`}`, kind)]++
				}
				return done(a)
			})
		}
	}
	sendUntil("the first backend", func(a answer) bool { return a.echo.Backend == "old" })
	g.write("route.yaml", routeOfEachKind("shop.v1", "new"))
	sendUntil("another backend", func(a answer) bool { return a.echo.Backend == "new" })
	g.write("module.yaml", strings.Replace(patientModule, "config: {", "config: {server_name: edited, ", 1))
	sendUntil("new filter chains", func(a answer) bool { return a.header.Get("Server") == "edited" })
	g.write("policy.yaml", policyOnEachKind("shop.v1", "ipAllow: [192.0.2.0/24]"))
	sendUntil("a guard", func(a answer) bool { return a.status == 403 })
	g.remove("policy.yaml")
	sendUntil("no guard", func(a answer) bool { return a.status == 200 })
	g.write("other.yaml", policyOn("broken", "Mapping/shop.v1 Ingress/shop.v1 HTTPRoute/shop.v1", "basicAuth: {secretRef: {name: absent}}"))
	sendUntil("a closed route", func(a answer) bool { return a.status == 503 })
	for i := range 3 {
		url, _ := s.address("Mapping", fmt.Sprint("/absent", i))
		if _, err := sendRequest(t, "GET", url, fmt.Sprint(i, ".example"), nil); err != nil {
			t.Fatal(err)
		}
	}
	want[`envoy_route_requests_total{tenant="",route_namespace="",route_kind="",route_name="",envoy_response_code_class="4",guard=""}`] = 3

	defer func() { t.Log(g.series(t, "envoy_route_requests_total")) }()
	for series, n := range want {
		line := fmt.Sprintln(series, n)
		testenv.Eventually(t, line, func() bool { return g.series(t, series) == line })
	}
	if listeners := g.envoy("/config_dump?resource=dynamic_listeners"); !strings.Contains(listeners, "ACCESS [") || strings.Contains(listeners, "json_format") {
		t.Error("the access log has changed")
	}
}

func TestRouteMetricsWarnOnOldestEnvoy(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	s := guardedSite{t, porttest.Free(t, 2)}
	g := start(t, map[string]string{"site.yaml": join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)), routeOfEachKind("api", "web"))},
		"--route-metrics", "--envoy", testenv.OldestEnvoy(t))
	s.await("/api", 200)
	testenv.Eventually(t, "the warning", func() bool { return strings.Contains(g.log.String(), "--route-metrics has no effect") })
}

func TestRouteMetricsTellFailuresFromSuccesses(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	// The name of a call's service selects its route and its outcome.
	classes := map[string]string{"ok": "2", "notfound": "grpc4", "internal": "grpc5", "late": "grpc5", "closed": "grpc5", "limited": "grpc4", "hanging": "0", "left": "2"}
	impatient, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	handle := func(name string, stream grpc.ServerStream) error {
		if name == "late" || name == "left" {
			_ = stream.SendMsg(&emptypb.Empty{})
		}
		if name == "hanging" {
			giveUp()
		}
		if name == "hanging" || name == "left" {
			<-stream.Context().Done()
		}
		return grpcstatus.Error(map[string]codes.Code{"notfound": codes.NotFound, "internal": codes.Internal, "late": codes.DataLoss}[name], "")
	}
	method := grpc.StreamDesc{StreamName: "M", ServerStreams: true, Handler: func(name any, s grpc.ServerStream) error { return handle(name.(string), s) }}
	s := guardedSite{t, porttest.Free(t, 2)}
	site := join(s.listeners(), patientModule, service("pages", newBackend(t, "pages", nil)), routeOfEachKind("ready", "pages"),
		policyOn("closed", "GRPCRoute/closed", "basicAuth: {secretRef: {name: absent}}"), policyOn("limited", "GRPCRoute/limited", "localRateLimit: {requests: 1, unit: Hour}"))
	port := grpcServer(t, func(server *grpc.Server) {
		for name := range classes {
			server.RegisterService(&grpc.ServiceDesc{ServiceName: name, HandlerType: new(any), Streams: []grpc.StreamDesc{method}}, name)
			site = join(site, gatewayRoute("GRPCRoute", name, "", "http", "rules: [{matches: [{method: {service: "+name+"}}], "+toWeb+"}]"))
		}
	})
	g := start(t, map[string]string{"site.yaml": join(site, service("web", &backend{port: port}))}, "--route-metrics")
	s.await("/ready", 200)
	client, err := grpc.NewClient(fmt.Sprint("127.0.0.1:", s.ports[1]), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	call := func(ctx context.Context, name string) {
		ctx, leave := context.WithCancel(ctx)
		defer leave()
		stream, err := client.NewStream(ctx, &method, "/"+name+"/M")
		for err == nil {
			err = stream.RecvMsg(&emptypb.Empty{})
			if name == "left" {
				return
			}
		}
	}
	call(t.Context(), "limited")
	for name, class := range classes {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			if name == "hanging" {
				ctx = impatient
			}
			call(ctx, name)
			route := fmt.Sprintf(`envoy_route_requests_total{tenant="",route_namespace="app",route_kind="GRPCRoute",route_name=%q`, name)
			defer func() { t.Log(g.series(t, route)) }()
			testenv.Eventually(t, "the class "+class, func() bool { return g.series(t, fmt.Sprintf("%s,envoy_response_code_class=%q", route, class)) != "" })
		})
	}
}
