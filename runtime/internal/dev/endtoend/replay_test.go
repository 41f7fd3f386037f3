package endtoend

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

func linesByEffect(old recording, now []string) map[routetest.Effect][]string {
	byEffect := map[routetest.Effect][]string{}
	for i, line := range old.lines {
		effect := realEffect(old.outcomes[i], now[i])
		byEffect[effect] = append(byEffect[effect], line)
	}
	return byEffect
}

// expectEffects replays the lines of each real effect separately, so that the counts identify the requests. With mayMiss, changed lines
// may also count as the same.
func expectEffects(t *testing.T, dir string, old recording, now []string, mayMiss bool, args ...string) (causes []routetest.Change) {
	t.Helper()
	for effect, lines := range linesByEffect(old, now) {
		if effect != "" && mayMiss {
			continue
		}
		report := replayLines(t, dir, lines, args...)
		got := map[routetest.Effect]int{"": report.Summary.Same}
		for _, c := range report.Changes {
			got[c.Effect] += c.Count
		}
		if got[effect] != len(lines) {
			t.Errorf("%v: want the effect %q for %d lines such as %s got %+v", args, effect, len(lines), lines[0], report)
		}
		causes = append(causes, report.Changes...)
	}
	return causes
}

func TestReplayAgreesWithEnvoy(t *testing.T) {
	t.Parallel()
	testenv.Slow(t)
	site, recordings := newReplayedSite(t, 1), map[string]recording{}
	formats := []string{"attribution", "JSON", "Text"}
	for _, format := range formats {
		recordings[format] = site.record(t, format)
	}
	const all, text = "attribution JSON Text", "Text"
	for i, c := range []struct {
		name, file, content string
		// cause is the responsible object. needsBase and hidden list the formats with the limits that the manual names.
		cause, needsBase, hidden string
	}{
		{name: "no edit", content: "77s -> 77s"},
		{name: "timeout", content: "77s -> 78s"},
		{name: "prefix", content: "value: /catalog} -> value: /catalogue}", cause: "HTTPRoute/app/catalog"},
		{name: "Service", content: "{name: b, port: 80}], timeouts -> {name: a, port: 80}], timeouts", cause: "HTTPRoute/app/cart", needsBase: text},
		{name: "misspelled Service", content: "{name: b, port: 80}], timeouts -> {name: bb, port: 80}], timeouts", cause: "HTTPRoute/app/cart", needsBase: text},
		{name: "rewrite", content: "Match: /v1 -> Match: /v2", cause: "HTTPRoute/app/api", needsBase: all},
		{name: "redirect", content: "new.test, port -> www.new.test, port", cause: "HTTPRoute/app/old", needsBase: all},
		{name: "route with a host rewrite", content: "value: /docs} -> value: /manual}", cause: "HTTPRoute/app/docs"},
		{name: "header rule", content: "{path: {value: /app}, headers -> {path: {value: /beta}, headers", cause: "HTTPRoute/app/app", hidden: text},
		{name: "IP list", content: "192.0.2.0/24 -> 192.0.2.128/25", cause: "RoutePolicy/app/office"},
		{name: "body limit", content: "maxBytes: 500 -> maxBytes: 100", cause: "RoutePolicy/app/upload"},
		{name: "removed login", content: "basicAuth: {secretRef: {name: credentials}} -> bodyLimit: {maxBytes: 9}", cause: "RoutePolicy/app/account"},
		{name: "new login", file: "manifests/login.yaml", content: policyOn("new", "Ingress/blog", withKey), cause: "RoutePolicy/app/new", needsBase: all},
		{name: "new route", content: "{path: {value: /catalog}} -> {path: {value: /catalog}}, {path: {value: /nothing}}", cause: "HTTPRoute/app/catalog", needsBase: text},
		{name: "Mapping", content: "prefix: /quote/ -> prefix: /quotes/", cause: "Mapping/app/quote"},
		{name: "gRPC service", content: "service: Orders -> service: Orders2", cause: "GRPCRoute/app/orders"},
		{name: "guardrail", file: "guardrails/slow.rego", cause: "HTTPRoute/app/cart",
			content: "package chancery.route.slow\n\ndeny contains \"too slow\" if input.route.timeout_ms == 77000\n"},
		{name: "Wasm module", file: "modules/pages.wasm", content: string(pagesModule(t, "2.0.0", 1, site.backend)), cause: "Mapping/app/v1.0.0-2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if c.file == "" {
				c.file = replayedManifests
			}
			edited := site.edited(t, c.file, c.content)
			now := edited.record(t, "").outcomes
			selected := formats
			if i > 0 { // Each edit takes one format in a short run.
				selected = slices.Concat(formats[i%3:], formats[:i%3])[:testenv.Effort(1, 1, 3)]
			}
			for _, format := range selected {
				old, dir := recordings[format], t.TempDir()
				if changes := !slices.Equal(old.outcomes, now); changes != (c.cause != "") {
					t.Fatalf("the edit changes requests on Envoy: %t", changes)
				}
				site.writeTo(t, dir, old.ports)
				commitAll(t, dir)
				edited.writeTo(t, dir, old.ports)
				args, isHidden := []string{"manifests", "--policies", "guardrails", "--modules", "modules"}, strings.Contains(c.hidden, format)
				expectEffects(t, dir, old, now, isHidden || strings.Contains(c.needsBase, format), args...)
				for _, change := range expectEffects(t, dir, old, now, isHidden, append(args, "--base", "HEAD")...) {
					if change.DecidedBy.Object != c.cause || !strings.Contains(change.DecidedBy.Position, "manifests/") {
						t.Errorf("%s: got the cause %s, want %s", format, change.DecidedBy, c.cause)
					}
					if c.name == "guardrail" && change.PolicyPosition != "guardrails/slow.rego:3" {
						t.Errorf("%s: got the policy at %q", format, change.PolicyPosition)
					}
				}
			}
		})
	}
}

// replayedNginx has the locations that ingress-nginx generates for the Ingresses of the test. Its arguments are the logs, the port
// and the servers.
const replayedNginx = `daemon off; master_process off; pid nginx.pid; events {}
http {
  client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; scgi_temp_path temp; uwsgi_temp_path temp;
  %[1]s
  map $host $req_id { default $request_id; }
  map $host $proxy_alternative_upstream_name { default ""; }
  server { listen 127.0.0.1:%[2]d default_server; set $proxy_upstream_name upstream-default-backend; return 404; }
  %[3]s
}`

const customNginxFormat = `{"time": "$time_iso8601", "client": "$remote_addr", "url": "$scheme://$host$request_uri", "path": "$uri", ` +
	`"method": "$request_method", "status": $status, "agent": "$http_user_agent", "upstream": {"name": "$proxy_upstream_name", "status": $upstream_status}}`

func TestReplayAgreesWithAMoveFromNginx(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	a, b, ports, modules := newBackend(t, "a", nil), newBackend(t, "b", nil), porttest.Free(t, 2), t.TempDir()
	proxy := fmt.Sprintf("proxy_pass http://127.0.0.1:%d;", a.port)
	// The server pages.test stands for the backend of the error pages, and for an application that responds with 404.
	toPages := func(status int) string {
		return fmt.Sprintf("rewrite .* /%d break; proxy_set_header Host pages.test; proxy_pass http://127.0.0.1:%d;", status, ports[0])
	}
	pages := "error_page 403 = @403; error_page 404 = @404; "
	for _, status := range []int{403, 404} {
		pages += fmt.Sprintf("location @%d { set $proxy_upstream_name custom-default-backend-app-b; %s } ", status, toPages(status))
	}
	const withPages, snippet = "custom-http-errors", "access_by_lua_block { ngx.exit(403) }"
	hosts := map[string]struct {
		fields    map[string]string
		locations string
	}{
		"plain":        {nil, "location / { " + proxy + " }"},
		"named":        {map[string]string{"PORT": "name: web"}, "location / { set $proxy_upstream_name app-a-web; " + proxy + " }"},
		"rewrite":      {map[string]string{"PATH": "/api/(.*)", "TYPE": "ImplementationSpecific", "rewrite-target": "/$1"}, "location /api/ { rewrite /api/(.*) /$1 break; " + proxy + " } location / { set $proxy_upstream_name upstream-default-backend; return 404; }"},
		"office":       {map[string]string{"whitelist-source-range": "192.0.2.0/24"}, "location / { allow 192.0.2.0/24; deny all; " + proxy + " }"},
		"password":     {map[string]string{"auth-type": "basic", "auth-secret": "users"}, "location / { auth_basic x; auth_basic_user_file users; " + proxy + " }"},
		"redirect":     {map[string]string{"permanent-redirect": "https://new.test/"}, "location / { return 301 https://new.test/; }"},
		"paged":        {map[string]string{withPages: "403,404"}, pages + "location / { " + proxy + " } location /gone { proxy_intercept_errors on; " + toPages(404) + " }"},
		"paged-office": {map[string]string{withPages: "403,404", "whitelist-source-range": "192.0.2.0/24"}, pages + "location / { deny all; " + proxy + " }"},
		"named-too":    {map[string]string{"PORT": "name: web"}, "location / { set $proxy_upstream_name app-a-web; " + proxy + " }"},
		// The move closes the first two of these. The manifests of the others differ from what nginx serves.
		"alone":   {map[string]string{"configuration-snippet": snippet, "TO": "c"}, "location / { set $proxy_upstream_name app-c-80; " + proxy + " }"},
		"snippet": {map[string]string{"configuration-snippet": snippet}, "location / { " + proxy + " }"},
		"moved":   {map[string]string{"TO": "b", withPages: "403,404"}, pages + "location / { " + proxy + " }"},
		"opened":  {nil, "location / { deny all; " + proxy + " }"},
	}
	users := "ann:{SHA}" + guardHash
	documents := []string{clearTextListener(ports[1]), patientModule, service("a", a), service("b", b), service("c", a),
		fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: app}, stringData: {auth: %q}}\n", users)}
	site, traffic, servers := &replayedSite{}, map[string][][]string{"GET unknown.test/": {nil}}, ""
	for name, host := range hosts {
		documents = append(documents, nginxCase{Ingresses: []map[string]string{host.fields}}.manifests(name)...)
		servers += fmt.Sprintf("server { listen 127.0.0.1:%d; server_name %s.test; set $proxy_upstream_name app-a-80; %s }\n", ports[0], name, host.locations)
		traffic["GET "+name+".test/"], traffic["GET "+name+".test/api/N?key=SECRET"] = [][]string{nil}, [][]string{nil, basicLogin("ann", "password")}
	}
	site.generate(1, traffic)
	servers += fmt.Sprintf("server { listen 127.0.0.1:%d; server_name pages.test; access_log off; location /403 { return 403; } location /404 { return 404; } }", ports[0])
	withHost := strings.TrimPrefix(accesslog.NginxSetting, "log-format-upstream: ")
	formats := map[string]string{"host": withHost, "default": strings.Replace(withHost, " $scheme://$host", "", 1), "json": "escape=json '" + customNginxFormat + "'"}
	logs := ""
	for name, format := range formats {
		logs += fmt.Sprintf("log_format %s %s; access_log %[1]s.log %[1]s;\n", name, format)
	}
	nginx := runNginx(t, map[string][]byte{"nginx.conf": fmt.Appendf(nil, replayedNginx, logs, ports[0], servers), "users": []byte(users)})
	put(t, filepath.Join(modules, "ingress-nginx.wasm"), wasmtest.Example(t, "../../ingressnginx", "1.0.0"))
	g := start(t, map[string]string{"all.yaml": join(documents...)}, "--modules", modules, "--adopt-ingress-classes", "nginx")
	for _, port := range ports {
		probe := replayedRequest{method: "GET", host: "plain.test", path: "/"}
		testenv.Eventually(t, "both proxies serve", func() bool { return probe.send(t, []int{port}, "probe") == "reaches a /" })
	}
	var old recording
	var now []string
	for i, r := range site.requests {
		old.outcomes, now = append(old.outcomes, r.send(t, ports[:1], fmt.Sprint("request-", i))), append(now, r.send(t, ports[1:], "new"))
	}
	// Both proxies forward this request, and replace the application's 404 with a page.
	replayedRequest{method: "GET", host: "paged.test", path: "/gone"}.send(t, ports[:1], "request-0")
	old.outcomes = append(old.outcomes, "fails")
	now = append(now, "fails")
	logged := func(format string) recording {
		testenv.Eventually(t, "the log is complete", func() bool {
			old.lines = slices.Collect(strings.Lines(readText(t, filepath.Join(nginx, format+".log"))))
			old.lines = slices.DeleteFunc(old.lines, func(line string) bool { return !numberedAgent.MatchString(line) || !strings.HasSuffix(line, "\n") })
			return len(old.lines) == len(now)
		})
		return old
	}
	args := []string{".", "--modules", modules, "--adopt-ingress-classes", "nginx", "--state-dir", g.state}
	want := map[string]routetest.Effect{"Ingress/app/alone.0": "fails", "Ingress/app/snippet.0": "fails", "Ingress/app/moved.0": "rerouted", "Ingress/app/opened.0": "admitted"}
	for format, flags := range map[string][]string{"host": nil, "json": {"--nginx-log-format", customNginxFormat}} {
		causes := map[string]routetest.Effect{}
		for _, c := range expectEffects(t, g.dir, logged(format), now, false, slices.Concat(args, flags)...) {
			causes[c.DecidedBy.Object] = c.Effect
		}
		if !maps.Equal(causes, want) {
			t.Errorf("%s: got %v, want %v", format, causes, want)
		}
	}
	// Without a host, the lines of the Service c change, and those of the two hosts with a named port agree. The others are undecided.
	const linesPerHost = 9
	decided := map[routetest.Effect]routetest.ReplaySummary{"": {Same: 2 * linesPerHost}, routetest.Fails: {Changed: linesPerHost}}
	for effect, lines := range linesByEffect(logged("default"), now) {
		got := replayLines(t, g.dir, lines, args...).Summary
		if got.Same != decided[effect].Same || got.Changed != decided[effect].Changed || got.Unreadable > 0 {
			t.Errorf("the default format gives %+v for the effect %q", got, effect)
		}
	}
}

func TestReplayRejectsTheRequestLinesThatEnvoyRejects(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	port := porttest.Free(t, 1)[0]
	mapping := object("Mapping", "web", fmt.Sprintf("hostname: shop.test, prefix: /, service: '127.0.0.1:%d', timeout_ms: 60000", newBackend(t, "a", nil).port))
	g := start(t, map[string]string{"all.yaml": join(clearTextListener(port), mapping)})
	isServed := func(request string) bool {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			return false
		}
		defer conn.Close()
		fmt.Fprintf(conn, "%s\r\nhost: shop.test\r\n\r\n", request)
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	}
	testenv.Eventually(t, "the route is served", func() bool { return isServed("GET / HTTP/1.1") })
	lines := map[bool][]string{}
	for _, request := range []string{"GET / HTTP/1.0", "GET /é HTTP/1.1", "GET /?q=é HTTP/1.1", "GET /%C3%A9 HTTP/1.1", `GET /"a"?{|} HTTP/1.1`,
		"GET /a#b HTTP/1.1", "LIST / HTTP/1.1", "PROPFIND / HTTP/1.1", "M-SEARCH / HTTP/1.1", "QUERY / HTTP/1.1"} {
		served := isServed(request)
		lines[served] = append(lines[served], "http://shop.test "+strconv.Quote(request)+" 200 200\n")
	}
	for _, served := range []bool{true, false} {
		report := replayLines(t, g.dir, lines[served], ".", "--nginx-log-format", `$scheme://$host "$request" $status $upstream_status`)
		got := report.Summary.Changed
		if served {
			got = report.Summary.Same
		}
		if got == 0 || got != len(lines[served]) {
			t.Errorf("Envoy serves %q: %t; got %+v", lines[served], served, report)
		}
	}
}

func TestAttributionLogsTheHostOfTheClient(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		for _, settings := range []string{"", "use_remote_address: false", "suppress_envoy_headers: true"} {
			port, b := porttest.Free(t, 1)[0], newBackend(t, "a", nil)
			mapping := func(name, more string) string {
				return object("Mapping", name, fmt.Sprintf("hostname: shop.test, prefix: /%s, service: '127.0.0.1:%d', timeout_ms: 60000, %s", name, b.port, more))
			}
			g := start(t, map[string]string{"all.yaml": join(clearTextListener(port), mapping("plain", ""), mapping("docs", "host_rewrite: docs.test"),
				inPlatformNamespace(object("Module", "ambassador", "config: {"+settings+"}")))}, append(args, "--traffic-attribution")...)
			for path, status := range map[string]int{"/plain": 200, "/docs": 200, "/nothing": 404, "/%00": 400} {
				agent := g.tagged(fmt.Sprint("http://127.0.0.1:", port, path), "shop.test", status, "x-envoy-original-host", "forged.test")
				if host := g.logged("user_agent", agent)["host"]; host != "shop.test" {
					t.Errorf("%s with {%s}: the log has the host %q", path, settings, host)
				}
			}
			g.end()
		}
	})
}

// BenchmarkReplay reports the CPU time and the peak memory of a process that replays a log against 1,000 routes.
func BenchmarkReplay(b *testing.B) {
	const hosts, paths, agents = 250, 4, 5000
	for _, shape := range []shapes.Shape{{API: "httproute", TLS: "own"}, {API: "ingress", TLS: "clear"}} {
		dir, serverName := b.TempDir(), "%[1]s"
		put(b, filepath.Join(dir, "all.yaml"), []byte(shape.Manifests(hosts)))
		if shape.TLS == "clear" {
			serverName = ""
		}
		format := `{"time":"2026-01-02T15:04:05.000Z","method":"GET","host":"%[1]s","server_name":"` + serverName + `","path":"/p%[2]d/%[3]d","port":%[4]d,` +
			`"protocol":"HTTP/2","client":"203.0.113.7","status":200,"flags":"-","reason":"via_upstream","duration_ms":3,"bytes_received":0,"bytes_sent":512,` +
			`"cluster":"app_%[5]d_team_%[6]d_80","endpoint":"10.0.0.1:9001","namespace":"team-%[6]d","route_kind":"HTTPRoute","route_name":"app-%[5]d",` +
			`"rule":"spec.rules[%[2]d]","request_id":"6f1d2a52-7b0e-4a53-9a0c-0d4f6b3c9e11","user_agent":"Mozilla/5.0 (X11; Linux x86_64) Firefox/%[7]d.0"}` + "\n"
		for _, size := range []struct{ lines, distinct int }{{100_000, 10_000}, {1_000_000, 10_000}, {1_000_000, 1_000_000}} {
			b.Run(fmt.Sprintf("%s/%d lines/%d distinct", shape, size.lines, size.distinct), func(b *testing.B) {
				for b.Loop() {
					log, w := io.Pipe()
					go func() {
						defer w.Close()
						for line := range size.lines {
							n := line % size.distinct
							fmt.Fprintf(w, format, shapes.Hostname(n%hosts), n/hosts%paths, n, shape.Port(), n%hosts, n%hosts/10, (line+line/agents)%agents)
						}
					}()
					process, out, errs := replayIn(b, dir, log, ".", "--log", "-")
					if !strings.Contains(out, fmt.Sprintf("0 changed, %d same", size.lines)) {
						b.Fatalf("%s%s", out, errs)
					}
					b.ReportMetric((process.UserTime() + process.SystemTime()).Seconds(), "CPU-s")
					b.ReportMetric(float64(process.SysUsage().(*syscall.Rusage).Maxrss)/1024, "peak-MiB")
				}
			})
		}
	}
}
