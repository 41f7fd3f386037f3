package endtoend

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

func defaultsMap(defaults, client string) string {
	const text = "{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: app}, data: {defaults.yaml: %q, client.yaml: %q}}\n"
	return fmt.Sprintf(text, "{"+defaults+"}", "{"+client+"}")
}

// defaultsSite serves /open, /office and /quota with each API, on the default listeners and on a Gateway.
func defaultsSite(gatewayPort int, b *backend) manifests {
	listeners := guardedSite{ports: []int{0, gatewayPort}}.listeners()
	return manifests{"site": join(strings.TrimPrefix(listeners, clearTextListener(0)), service("a", b),
		routeOfEachKind("open", "a"), routeOfEachKind("office", "a"), routeOfEachKind("quota", "a"), policyOnEachKind("office", officeOnly),
		policyOnEachKind("quota", "globalRateLimit: {descriptors: [{entries: [{key: quota, header: x-quota}]}]}"))}
}

const (
	limitServer  = "rateLimitServer: {url: 'http://limits:8081'}, "
	trustedLocal = "trustedProxies: [127.0.0.0/8], "
)

func TestInvalidDefaultsCloseOnlyTheRoutesThatNeedThem(t *testing.T) {
	t.Parallel()
	const offices, quotas = "ingress.test:8080/office mapping.test:8080/office", "ingress.test:8080/quota mapping.test:8080/quota g.test:8081/quota"
	site := defaultsSite(8081, &backend{port: 1})
	for name, c := range map[string]struct{ defaults, client, field, closed string }{
		"tracing URL":       {limitServer + "tracing: {url: 'http://otel/v1/traces'}", trustedLocal, "defaults.yaml.tracing.url", ""},
		"percentage":        {limitServer + "tracing: {url: otel, percent: 101}", trustedLocal, "defaults.yaml.tracing.percent", ""},
		"log level":         {limitServer + "accessLog: {level: Debug}", trustedLocal, "defaults.yaml.accessLog.level", ""},
		"log field":         {limitServer + "accessLog: {fields: {a: '%REQ('}}", trustedLocal, "defaults.yaml.accessLog.fields.a", ""},
		"server name":       {limitServer + `serverName: "a\nb"`, trustedLocal, "defaults.yaml.serverName", ""},
		"IP family":         {limitServer + "backends: {ipFamilies: [v6]}", trustedLocal, "defaults.yaml.backends.ipFamilies", ""},
		"misspelled domain": {"rateLimitServer: {url: limits, domian: a}", trustedLocal, "defaults.yaml.rateLimitServer.domian", quotas},
		"no server":         {"rateLimitServer: {failOpen: true}", trustedLocal, "defaults.yaml.rateLimitServer.url", quotas},
		"syntax":            {"[", trustedLocal, "defaults.yaml", quotas},
		"range":             {limitServer, "trustedProxies: [10.x]", "client.yaml.trustedProxies", offices},
		"misspelled ranges": {limitServer, "trustedProxy: [127.0.0.0/8]", "client.yaml.trustedProxy", offices},
		"client syntax":     {limitServer, "[", "client.yaml", offices},
		"timeout":           {limitServer, trustedLocal + "idleTimeout: soon", "client.yaml.idleTimeout", ""},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newControlPlaneWith(t, "", nil, &settings.Settings{DefaultListeners: true})
			expect := func(config, closed string) {
				t.Helper()
				p := plane.serve(site.with("defaults", config).load(t))
				for url := range strings.FieldsSeq(offices + " " + quotas + " g.test:8081/office g.test:8081/open ingress.test:8080/open") {
					want := simtest.To("a", 100)
					if strings.Contains(closed, url) {
						want = simtest.Status(503)
					}
					request, _ := simtest.Parse("GET http://" + url)
					request.Client, request.Host = "192.0.2.1", strings.TrimSuffix(request.Host, ":8080")
					simtest.ExpectRequest(t, p, request, want)
				}
			}
			expect(defaultsMap(c.defaults, c.client), c.closed)
			expect(defaultsMap(limitServer+"serverName: previous", trustedLocal), "")
			expect(defaultsMap(c.defaults, c.client), "")
			namesField := func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error && d.Path == "data."+c.field }
			if !slices.ContainsFunc(plane.result.Diagnostics, namesField) {
				t.Errorf("no error names %s: %v", c.field, plane.result.Diagnostics)
			}
			if got := plane.result.Program.Listeners[0].Chains[0].HTTP.Settings.ServerName; got != "previous" {
				t.Errorf("the server name is %q instead of the previous one", got)
			}
		})
	}
}

func TestDefaultsYieldToEmissaryObjects(t *testing.T) {
	t.Parallel()
	config := defaultsMap(limitServer+"serverName: edge, http10: true, accessLog: {fields: {plan: gold}}, tracing: {url: otel, percent: 0.5}, "+
		"backends: {ipFamilies: [IPv6], maxConnections: 9000}", trustedLocal)
	module := object("Module", "ambassador", "config: {server_name: own, envoy_log_format: line, trusted_proxies: [10.1.0.0/16], ip_deny: [{peer: 10.9.9.9}]}")
	servers := join(object("TracingService", "t", "driver: zipkin, service: z"), object("RateLimitService", "r", "service: r, protocol_version: v3, domain: theirs"))
	// want has texts of the program and the diagnostics. Those after "!" must be absent.
	for name, c := range map[string]struct{ objects, want string }{
		"alone":              {config, `"serverName":"edge" "plan":"gold" "newTraces":0.5 "v6" "maxConnections":9000 127.0.0.0/8 !CH-DEFAULTS-002 !CH-DEFAULTS-004`},
		"Module resource":    {join(config, module), `"serverName":"own" acceptHttp10 10.9.9.9 10.1.0.0/16 !127.0.0.0/8 !gold CH-DEFAULTS-002 CH-DEFAULTS-004`},
		"platform's servers": {join(config, servers), "zipkin theirs !opentelemetry !0.5 CH-DEFAULTS-002"},
		"team's servers":     {join(config, strings.ReplaceAll(servers, "namespace: app", "namespace: team")), "!zipkin !theirs opentelemetry !CH-DEFAULTS-002 !CH-DEFAULTS-004"},
		"team's ConfigMap":   {inNamespace("team", config), "!opentelemetry !127.0.0.0/8 CH-DEFAULTS-002"},
		"own Listener":       {join(config, clearTextListener(8080)), "opentelemetry !127.0.0.0/8 CH-DEFAULTS-004"},
		"invalid slashes":    {defaultsMap("", "escapedSlashes: reject, mergeSlashes: 2"), `"rejectEscapedSlashes":true "mergeSlashes":true !CH-DEFAULTS-005`},
		"client.yml":         {strings.Replace(config, "client.yaml", "client.yml", 1), "opentelemetry CH-DEFAULTS-003 CH-DEFAULTS-005"},
		"defaults.yml":       {strings.Replace(config, "defaults.yaml", "defaults.yml", 1), "127.0.0.0/8 CH-DEFAULTS-003 !CH-DEFAULTS-005"},
		"unreadable":         {strings.Replace(defaultsMap("", ""), `"{}"}`, "{}}", 1), "CH-DEFAULTS-005"},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newControlPlaneWith(t, "", nil, &settings.Settings{DefaultListeners: true})
			text, err := json.Marshal(plane.serve(defaultsSite(8081, &backend{port: 1}).with("more", c.objects).load(t)))
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range plane.result.Diagnostics {
				text = append(text, d.Code.ID...)
			}
			for want := range strings.FieldsSeq(c.want) {
				if part, absent := strings.CutPrefix(want, "!"); strings.Contains(string(text), part) == absent {
					t.Errorf("want %s; diagnostics: %v", want, plane.result.Diagnostics)
				}
			}
		})
	}
}

func TestDiffComparesDefaults(t *testing.T) {
	t.Parallel()
	site := defaultsSite(8081, &backend{port: 1})
	moreProxies, traced := defaultsMap(limitServer, "trustedHops: 1"), defaultsMap(limitServer+"tracing: {url: otel}", trustedLocal)
	failOpen := defaultsMap("rateLimitServer: {url: 'http://limits:8081', failOpen: true}", trustedLocal)
	for name, c := range map[string]struct {
		site              manifests
		edited, namespace string
		exit              int
	}{
		"proxies":                {site, moreProxies, "app", 1},
		"removed ConfigMap":      {site, "", "app", 1},
		"fail open":              {site, failOpen, "app", 1},
		"tracing":                {site, traced, "app", 0},
		"unknown namespace":      {site, moreProxies, "default", 2},
		"proxies without routes": {manifests{}, moreProxies, "app", 2},
		"server without routes":  {manifests{}, failOpen, "app", 2},
		"tracing without routes": {manifests{}, traced, "app", 0},
	} {
		t.Run(name, func(t *testing.T) {
			old, now := c.site.with("defaults", defaultsMap(limitServer, trustedLocal)), c.site.with("defaults", c.edited)
			exit, out, errs := runCommand(t, "diff", "--access", "--envoy", "none", "--namespace", c.namespace, old.file(t), now.file(t))
			if exit != c.exit || strings.Contains(out+errs, "chancery-defaults") != (c.exit != 0) {
				t.Errorf("exit code %d, want %d\n%s%s", exit, c.exit, out, errs)
			}
		})
	}
}

func TestEnvoysErrorInALogFieldNamesOnlyTheConfigMap(t *testing.T) {
	t.Parallel()
	config := defaultsMap(limitServer+"accessLog: {fields: {a: '%CEL(1 +)%'}}", "")
	site := defaultsSite(8081, &backend{port: 1}).with("settings", join(config, patientModule))
	exit, out, errs := runCommand(t, "check", "--envoy", testenv.Envoy(t), "--namespace", "app", site.file(t))
	if exit != 1 || strings.Count(out, ": error: ") != 1 || !strings.Contains(out, "ConfigMap/app/chancery-defaults") {
		t.Errorf("exit code %d\n%s%s", exit, out, errs)
	}
}

// countSpanBatches starts an OTLP collector.
func countSpanBatches(t *testing.T, batches *atomic.Int32) (port int) {
	export := grpc.StreamDesc{StreamName: "Export", ClientStreams: true, Handler: func(any, grpc.ServerStream) error {
		batches.Add(1)
		return nil
	}}
	return grpcServer(t, func(s *grpc.Server) {
		s.RegisterService(&grpc.ServiceDesc{ServiceName: "opentelemetry.proto.collector.trace.v1.TraceService", Streams: []grpc.StreamDesc{export}}, nil)
	})
}

func TestHeldRequestsSurviveEditsOfDefaults(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		servers, port := newHoldingServers(t, nil), porttest.Free(t, 1)[0]
		address := fmt.Sprintf("127.88.%d.%d", port/256, port%256) // The default listeners have fixed ports.
		site := defaultsSite(port, servers.backends[0]).with("module", patientModule)
		g := start(t, map[string]string{"site.yaml": site.String()},
			append(args, "--namespace", "app", "--default-listeners", "--bind-address", address, "--traffic-attribution")...)
		// send returns status 0 if the request to the Ingress fails.
		send := func(head string) (a answer) {
			conn, err := net.Dial("tcp", address+":8080")
			if err != nil {
				return a
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(2 * time.Minute))
			if !strings.Contains(head, "Host:") {
				head += "\nHost: ingress.test"
			}
			fmt.Fprint(conn, strings.ReplaceAll(head+"\n\n", "\n", "\r\n"))
			if r, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil {
				a.status, a.header = r.StatusCode, r.Header
				_ = json.NewDecoder(r.Body).Decode(&a.echo) // Only the backend sends JSON.
			}
			return a
		}
		gets := func(status int, head string) func() bool { return func() bool { return send(head).status == status } }
		const open, office = "GET /open HTTP/1.1", "GET /office HTTP/1.1"
		named := func(name string) func() bool { return func() bool { return send(open).header.Get("Server") == name } }
		testenv.Eventually(t, "the Ingress is served", gets(200, open))

		var held sync.WaitGroup
		defer held.Wait()
		defer servers.hold(t)()
		edit := func(defaults, client string, effects ...func() bool) {
			t.Helper()
			before := servers.arrived(atBackend)
			for host, port := range map[string]int{"ingress.test": 8080, "gateway.test": port} {
				held.Go(func() {
					a, err := sendRequest(t, "GET", fmt.Sprintf("http://%s:%d/open", address, port), host, nil, "x-hold", string(atBackend))
					if a.status != 200 {
						t.Errorf("the request to %s from before %s %s got %d, %v", host, defaults, client, a.status, err)
					}
				})
			}
			testenv.Eventually(t, "the requests are held", func() bool { return servers.arrived(atBackend) == before+2 })
			g.write("defaults.yaml", defaultsMap(defaults, client))
			for i, effect := range effects {
				testenv.Eventually(t, fmt.Sprint("effect ", i, " of ", defaults, " ", client), effect)
			}
		}

		var batches atomic.Int32
		edit(fmt.Sprintf("tracing: {url: 'http://127.0.0.1:%d', percent: 99.5}, rateLimitServer: {url: 'http://127.0.0.1:%d'}", countSpanBatches(t, &batches), servers.grpcPort),
			trustedLocal, gets(200, office+"\nX-Forwarded-For: 192.0.2.1"), gets(403, office), gets(429, "GET /quota HTTP/1.1\nX-Quota: used"),
			func() bool { return gets(200, open)() && batches.Load() > 0 })
		edit("serverName: edge, envoyHeaders: false, keepRequestId: true, http10: true, accessLog: {level: Off}",
			trustedLocal+"clientAddressHeader: x-client, mergeSlashes: true, escapedSlashes: Reject, headersWithUnderscores: Reject, stripTrailingHostDot: true",
			named("edge"), gets(200, "GET //open HTTP/1.0\nHost: ingress.test."), gets(200, office+"\nX-Client: 192.0.2.1"),
			gets(400, "GET /open/%2F HTTP/1.1"), gets(400, open+"\nx_user: a"), gets(403, office+"\nUser-Agent: unlogged"),
			func() bool {
				a := send(open + "\nX-Request-Id: mine")
				return a.echo.Header.Get("X-Request-Id") == "mine" && a.header.Get("X-Envoy-Upstream-Service-Time") == ""
			})
		edit("serverName: errors, accessLog: {format: JSON, level: Errors, fields: {plan: '%REQ(X-PLAN)%'}}, backends: {ipFamilies: [IPv4, IPv6], maxConnections: 9000, maxRequests: 9000}",
			"trustedHops: 1, maxRequestHeaders: 20, maxRequestHeadersKB: 2, idleTimeout: 90s, bufferLimitBytes: 65536",
			named("errors"), gets(200, office+"\nX-Forwarded-For: 192.0.2.1\nUser-Agent: unlogged"), gets(403, office+"\nX-Plan: gold"),
			gets(431, open+strings.Repeat("\nA: b", 21)), gets(431, open+"\nA: "+strings.Repeat("b", 3000)))
		g.logged("plan", "gold")
		if strings.Contains(g.stdout.String(), "unlogged") {
			t.Errorf("the log ignores its level:\n%s", g.stdout.String())
		}
		edit("", "proxyProtocol: true", gets(200, "PROXY TCP4 192.0.2.1 127.0.0.1 1 2\n"+office), gets(403, "PROXY TCP4 198.51.100.1 127.0.0.1 1 2\n"+office))
	})
}
