package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// runtime/internal/dev/endtoend tests each annotation on Envoy.

func annotated(name, value string) *ingress {
	return newIngress(sdk.Item{}, map[string]string{annotationPrefix + name: value}, &reporter{target: &sdk.Target{}, out: &sdk.Output{}, seen: map[string]bool{}})
}

func TestServiceUpstream(t *testing.T) {
	for value, want := range map[string]bool{"": true, "false": true, "true": false} {
		var c sdk.Cluster
		annotated("service-upstream", value).configureCluster(&c)
		if got := c.Backend != nil && c.Backend.Endpoints; got != want {
			t.Errorf("service-upstream %q: endpoints are used: %t, want %t", value, got, want)
		}
	}
}

func TestUnknownConfigEntry(t *testing.T) {
	t.Cleanup(func() {
		settings.Config = nil
		hasGlobalModSecurity = false
	})
	for entry, stops := range map[string]bool{
		"block-cidrs=10.0.0.0/8": true, "block-user-agents=curl": true, "server-snippet=deny all;": true, "enable-modsecurity=true": false,
		"enable-owasp-modsecurity-crs=yes": false, "modsecurity-snippet=SecRuleEngine On": true, "modsecurity-snippet=include a.conf": true,
		"modsecurity-snippet=SecRuleEngine DetectionOnly": false, "modsecurity-snippet=SecRemoteRules a b": true,
		"global-auth-method=POST": true, "bind-address=10.0.0.1": true, "whitelist-source-ranges=10.0.0.0/8": true,
		"block-cidrs=": false, "enable-modsecurity=false": false, "global-auth-method=GET": false, "allow-snippet-annotations=true": false,
		"nginx-status-ipv4-whitelist=127.0.0.1": false, "use-forwarded-headers=true": false, "log-format-upstream=$status": false, "app-root=/app": false,
	} {
		key, value, _ := strings.Cut(entry, "=")
		settings.Config = nil
		err := configure(fmt.Appendf(nil, `{"config": {"hsts": "false", %q: %q}}`, key, value))
		switch {
		case stops && (err == nil || !strings.Contains(err.Error(), key)):
			t.Errorf("%s: got %v, want an error that names the entry", entry, err)
		case !stops && (err != nil || len(ignoredEntries) != 1 || !strings.Contains(ignoredEntries[0], key) || len(settings.Config) != 1):
			t.Errorf("%s: got %v, warnings %q and entries %v, want one warning and only the supported entry", entry, err, ignoredEntries, settings.Config)
		}
	}
}

func TestEntriesWithoutReplacementShareAWarning(t *testing.T) {
	t.Cleanup(func() { settings.Config = nil })
	err := configure([]byte(`{"config": {"keep-alive": "75", "use-forwarded-headers": "true", "worker-processes": "4"}}`))
	if err != nil || len(ignoredEntries) != 2 || !strings.HasSuffix(ignoredEntries[0], behindProxy) || !strings.HasSuffix(ignoredEntries[1], `"keep-alive", "worker-processes"`) {
		t.Errorf("got %v and the warnings %q", err, ignoredEntries)
	}
}

func TestProxyEntries(t *testing.T) {
	t.Cleanup(func() { settings.Config = nil })
	for config, want := range map[string]string{
		`"use-forwarded-headers": "true"`:                        "use-forwarded-headers",
		`"enable-real-ip": "True", "use-proxy-protocol": "ture"`: "enable-real-ip use-proxy-protocol",
		`"enable-real-ip": "", "use-proxy-protocol": "false"`:    "",
		`"proxy-real-ip-cidr": "10.0.0.0/8"`:                     "",
	} {
		t.Run(config, func(t *testing.T) {
			err := configure([]byte(`{"config": {` + config + `}}`))
			if got := strings.Join(proxyEntries, " "); err != nil || got != want {
				t.Errorf("got %q and %v, want %q", got, err, want)
			}
		})
	}
}

func TestPathCondition(t *testing.T) {
	for _, c := range []struct{ pattern, matches, differs string }{
		{`^/a/b$`, "//a%2fb?x", "/a/bc"},
		{`^/.*\.php$`, "/x.php?y", "/x?y.php"},
		{`^/(?:v1|v2):stop`, "/v2%3Astop", "/v2stop"},
		{`^/[[:alpha:]/.]{2,3}$`, "/a.", "/a"},
		{`^/a\+b/é`, "/a%2Bb/%C3%a9", "/aab/%C3%A9"},
	} {
		condition := regexp.MustCompile("^(?:" + pathCondition(c.pattern).Value + ")$")
		if !condition.MatchString(c.matches) || condition.MatchString(c.differs) {
			t.Errorf("%s must match %s and not %s", condition, c.matches, c.differs)
		}
	}
}

func TestUnsupportedSnippets(t *testing.T) {
	for _, text := range []string{
		`}`, `;`, `return "403;`, `location / {`, `return;`, `return 42;`, `return 200 $secret;`, `internal;`, `location /a {}`,
		`location /a { allow 10.0.0.0/8; deny all; }`, `location @named { return 403; }`, `location ~ (?!a) { deny all; }`,
		`if ($remote_addr != 10.0.0.1) { return 403; }`, `if ($http_a) { return 403; }`, `if ($http_a = $http_b) { return 403; }`,
		`if ($http_a = b) { set $c 1; }`, `if () { return 403; }`, `rewrite ^/a /b break;`, `more_set_headers -s 404 "A: b";`,
		`proxy_set_header A ${http_a)%};`, strings.Repeat("a {", 100),
	} {
		block, _, err := parseBlock(text, 0)
		if err == nil && new(snippet).add(block[0], false) == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
