package endtoend

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// nginxRedirects has the Ingresses of each host. A request is a path with its Location.
var nginxRedirects = map[string]nginxCase{
	"annotation": {
		Ingresses: []map[string]string{regexPath("/en(/.*)?", "permanent-redirect", "https://new.test$1")},
		Requests:  [][]string{{"/en", "https://new.test/"}, {"/EN?a=1", "https://new.test/"}, {"/en/shop?a=1", "https://new.test/shop"}},
	},
	"with-query": {
		Ingresses: []map[string]string{regexPath("/en(/|$)(.*)", "temporal-redirect", "https://new.test$1$2$is_args$args")},
		Requests:  [][]string{{"/en", "https://new.test/"}, {"/en?a=1", "https://new.test/?a=1"}, {"/en/shop?a=1", "https://new.test/shop?a=1"}},
	},
	"target": {
		Ingresses: []map[string]string{regexPath("/en(/.*|$)", "rewrite-target", "https://new.test$1")},
		Requests:  [][]string{{"/en?a=1", "https://new.test/?a=1"}, {"/en/shop", "https://new.test/shop"}},
	},
	"snippet": {
		Ingresses: []map[string]string{{"configuration-snippet": "rewrite ^/en(.*)$ $1 permanent;"}},
		Requests: [][]string{
			{"/en", "http://snippet.test/"}, {"/en?a=1", "http://snippet.test/?a=1"}, {"/en/", "http://snippet.test/"},
			{"/en/a%20b?c=%25&d=?", "http://snippet.test/a%20b?c=%25&d=?"}, {"/english", "http://snippet.test/glish"},
		},
	},
	"root": {
		Ingresses: []map[string]string{{"app-root": "/a%20b$is_args$args"}},
		Requests:  [][]string{{"/", "http://root.test/a%20b"}, {"/?a=%20&b", "http://root.test/a%20b?a=%20&b"}},
	},
	"return": {
		Ingresses: []map[string]string{{"configuration-snippet": "return 302 https://new.test/?from=$host&${query_string};"}},
		Requests:  [][]string{{"/x?a=1", "https://new.test/?from=return.test&a=1"}},
	},
	// Only a warning reports this RoutePolicy, so Envoy keeps the path.
	"policy": {Requests: [][]string{{"/old?a=1", "http://new.test/old?a=1"}, {"/old/7", "http://new.test/7"}}},
}

func regexPath(path, annotation, value string) map[string]string {
	return map[string]string{"PATH": path, "TYPE": "ImplementationSpecific", "use-regex": "true", annotation: value}
}

func nginxModuleFlags(t *testing.T) []string {
	modules := t.TempDir()
	put(t, filepath.Join(modules, "ingress-nginx.wasm"), wasmtest.Example(t, "../../ingressnginx", "1.0.0"))
	return []string{"--modules", modules, "--adopt-ingress-classes", "nginx"}
}

func TestRedirectsOnEnvoyMatchTheirPrediction(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, flags := guardedSite{t, porttest.Free(t, 2)}, nginxModuleFlags(t)
		docs := []string{s.listeners(), service("a", nginxBackend(t, "a", nil)), redirectingRoute("hostname: new.test, port: 80"),
			policyOn("old", "HTTPRoute/old", `redirect: {pattern: '^/old(/.*|$)', substitution: '\1'}`)}
		for name, one := range nginxRedirects {
			docs = append(docs, one.manifests(name)...)
		}
		g := start(t, map[string]string{"all.yaml": join(docs...)}, append(args, flags...)...)
		var tests []map[string]any
		for name, one := range nginxRedirects {
			c := nginxClient{clear: s.ports[0]}
			if one.Ingresses == nil {
				c.clear = s.ports[1]
			}
			for _, r := range one.Requests {
				c.expect(t, name, r[0], "< location: "+r[1])
				url := fmt.Sprintf("http://127.0.0.1:%d%s", c.clear, r[0])
				request := map[string]any{"url": url, "headers": map[string]string{"host": name + ".test"}}
				tests = append(tests, map[string]any{"name": name + r[0], "request": request, "expect": map[string]string{"location": r[1]}})
			}
		}
		text, err := json.Marshal(map[string]any{"tests": tests})
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "tests.json")
		put(t, file, text)
		words := []string{"test", g.dir, "--tests", file, "--envoy", "none", "--state-dir", g.state}
		code, stdout, stderr := runCommand(t, append(words, flags...)...)
		if code != 0 {
			t.Errorf("chancery test exits with %d:\n%s%s", code, stdout, stderr)
		}
	})
}

func TestClosedNginxPathOnEnvoyCoversOtherSpellings(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		c := nginxClient{clear: porttest.Free(t, 1)[0]}
		shop := nginxCase{Ingresses: []map[string]string{
			{}, {"PATH": "/admin", "whitelist-source-range": "192.0.2.0/24"}, {"PATH": "/old", "rewrite-target": "/new"},
		}}
		docs := append(shop.manifests("shop"), clearTextListener(c.clear), service("a", nginxBackend(t, "a", nil)),
			inPlatformNamespace(object("Module", "ambassador", "config: {resolver: endpoint}")))
		start(t, map[string]string{"all.yaml": join(docs...)}, append(args, "--adopt-ingress-classes", "nginx")...)
		for path, status := range map[string]string{
			"/cart": "200", "/admin": "503", "/ADMIN/x": "503", "/Admins": "503", "/%41dmin": "503", "//ADMIN": "403", "/%2FAdmin": "403",
		} {
			c.expect(t, "shop", path, status)
		}
	})
}

func TestNginxAccessLogAnnotationOnEnvoy(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	c := nginxClient{clear: porttest.Free(t, 1)[0]}
	shop := nginxCase{Ingresses: []map[string]string{
		{"enable-access-log": "true"}, {"PATH": "/quiet", "enable-access-log": "false"},
		{"PATH": "/closed", "enable-access-log": "false", "auth-type": "digest"},
	}}
	docs := append(shop.manifests("shop"), clearTextListener(c.clear), service("a", nginxBackend(t, "a", nil)),
		inPlatformNamespace(defaultsMap(routeLevels, "")))
	g := start(t, map[string]string{"all.yaml": join(docs...)}, append(nginxModuleFlags(t), "--traffic-attribution")...)
	c.expect(t, "shop", "/quiet", "200")
	c.expect(t, "shop", "/closed", "503")
	c.expect(t, "shop", "/last", "200")
	g.logged("path", "/closed")
	g.logged("path", "/last")
	for _, line := range g.accessLog() {
		if strings.HasPrefix(line["path"], "/quiet") {
			t.Errorf("the log ignores the annotation: %v", line)
		}
	}
}
