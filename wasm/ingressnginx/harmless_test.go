package main

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func readSnippet(text string) (snippet, *ingress) {
	var s snippet
	in := annotated("server-snippet", text)
	s.read(in, "server-snippet")
	return s, in
}

func TestHarmlessDirectivesChangeNothing(t *testing.T) {
	const guards = "allow 10.0.0.0/8; deny all; location /ops { deny all; }"
	want, _ := readSnippet(guards)
	for text, warning := range map[string]string{
		"server_tokens off;":                 `"server_tokens" is ignored`,
		"client_max_body_size 8m;":           annotationPrefix + "proxy-body-size",
		"proxy_buffers 4 256k;":              annotationPrefix + "proxy-buffers-number",
		"proxy_busy_buffers_size 256k;":      annotationPrefix + "proxy-busy-buffers-size",
		"gzip_types text/css\n text/plain;":  "gzip_types",
		"gzip_proxied expired auth;":         "gzip_proxied",
		"access_log /log main gzip if=$a;":   "access_log",
		"proxy_ssl_verify off;":              "proxy_ssl_verify",
		"if ($uri = /a) { access_log off; }": "access_log",
	} {
		t.Run(text, func(t *testing.T) {
			got, in := readSnippet(text + guards)
			if in.failed || !reflect.DeepEqual(got, want) || !strings.Contains(fmt.Sprint(in.out), warning) {
				t.Errorf("got %+v with %v, want only the guards and a warning with %s", got, in.out, warning)
			}
		})
	}
}

func TestLookalikesOfHarmlessDirectivesClose(t *testing.T) {
	for _, text := range []string{
		"gzip;", "gzip_static on;", "gzip on { deny all; }", "proxy_ssl_verify on;", "auth_basic off;", "default_type text/plain;",
		"gzip on\ndeny all;", "gzip_types text/css\ndeny 10.0.0.0/8;", "access_log off\ninternal;", "error_log /log\nreturn 403;",
		"proxy_set_header X-Real-IP $proxy_add_x_forwarded_for;", "expires 1h;", "error_page 404 /a;",
		"location /a { gzip on; internal; }", "location /a { auth_basic off; }", "location /a { auth_basic staff; return 200; }",
		"location /a { add_header Content-Type $arg_a; return 200; }", "if ($http_a = b) { gzip on; set $c 1; }",
	} {
		t.Run(text, func(t *testing.T) {
			block, _, err := parseBlock(text, 0)
			if err != nil {
				t.Fatal(err)
			}
			kept := annotated("server-snippet", text).withoutHarmless("server-snippet", block)
			if len(kept) != 1 || new(snippet).add(kept[0], false) == nil {
				t.Error("the snippet is accepted")
			}
		})
	}
}

func TestOwnClassGetsAWarningWithoutClasses(t *testing.T) {
	t.Cleanup(func() { settings.Classes = nil })
	for _, c := range []struct {
		class, classes string
		warns          bool
	}{{"chancery", "", true}, {"chancery", "chancery", false}, {"nginx", "", false}} {
		in := annotated("", "")
		in.class, in.values, settings.Classes = c.class, nil, strings.Fields(c.classes)
		in.reportOwnClass()
		if strings.Contains(fmt.Sprint(in.out), "setting classes") != c.warns {
			t.Errorf("%+v: got %v", c, in.out)
		}
	}
}
