package accesslog

import (
	"bytes"
	"compress/gzip"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

const (
	textLine = `ACCESS [2026-01-02T15:04:05.000Z] "GET /a?q=1 HTTP/1.1" 200 - 7 9 3 2 "192.0.2.7,10.0.0.1" "curl \"x\" 8" "id" "shop.test" "10.0.0.9:80"`
	jsonText = `{"method":"GET","path":"/a?q=1","authority":"shop.test","response_code":"404","response_flags":"NR","upstream_host":null,` +
		`"downstream_local_address":"[::1]:8443","requested_server_name":"shop.test","x_forwarded_for":"192.0.2.7","upstream_cluster":"-"}`
	attributionLine = `{"method":"GET","path":"/a","host":"shop.test","port":8080,"client":"192.0.2.7","status":401.0,"flags":"-",` +
		`"namespace":"shop","route_kind":"HTTPRoute","route_name":"web","rejection":{"guard":"jwt"}}`
	nginxStart = `192.0.2.7 - ann smith [02/Jan/2026:15:04:05 +0000] "GET /a\x22?q=1 HTTP/2.0" `
	nginxLine  = nginxStart + `200 9 "-" "curl 8" 40 0.1 [shop-web-80] [] 10.0.0.9:80 9 0.1 200 id https://shop.test`
)

func TestParse(t *testing.T) {
	text := Exchange{Protocol: "HTTP/1.1", Method: "GET", Host: "shop.test", Target: "/a?q=1", LogsQuery: true, ForwardedFor: "192.0.2.7,10.0.0.1", BodyBytes: 7, Status: 200, Handling: Forwarded}
	nginx := Exchange{Protocol: "HTTP/2.0", Method: "GET", Scheme: "https", Host: "shop.test", Target: `/a"?q=1`, LogsQuery: true, Client: "192.0.2.7", Status: 200,
		Handling: Forwarded, Upstream: "shop-web-80", IsNginx: true}
	with := func(l Exchange, edit func(*Exchange)) Exchange {
		edit(&l)
		return l
	}
	local := func(status string) string {
		return strings.NewReplacer("200 -", status, "10.0.0.9:80", "-").Replace(textLine)
	}
	for name, c := range map[string]struct {
		text string
		want Exchange
		err  error
	}{
		"Text":            {text: textLine, want: text},
		"kubectl":         {text: "[pod/chancery-1/chancery] 2026-01-02T15:04:05.123456789Z " + textLine + "\r", want: text},
		"no endpoints":    {text: local("503 UH"), want: with(text, func(l *Exchange) { l.Status = 503 })},
		"rate limit":      {text: local("429 RL"), want: with(text, func(l *Exchange) { l.Status, l.Handling = 429, Limited })},
		"client has left": {text: local("0 DC"), want: with(text, func(l *Exchange) { l.Status, l.Handling = 0, Aborted })},
		"auth server":     {text: local("302 UAEX"), want: with(text, func(l *Exchange) { l.Status, l.Handling, l.Guard = 302, Answered, "externalAuth,authService" })},
		"WebSocket":       {text: strings.Replace(textLine, "200", "101", 1), want: with(text, func(l *Exchange) { l.Status, l.AsksUpgrade, l.BodyBytes = 101, true, 0 })},
		"JSON": {text: jsonText, want: Exchange{Method: "GET", Scheme: "https", Host: "shop.test", Target: "/a?q=1", LogsQuery: true, Port: 8443,
			ServerName: "shop.test", ForwardedFor: "192.0.2.7", Status: 404}},
		"attribution": {text: attributionLine, want: Exchange{Method: "GET", Host: "shop.test", Target: "/a", Port: 8080, Client: "192.0.2.7", Status: 401,
			Guard: "jwt", Route: "HTTPRoute/shop/web"}},
		"nginx": {text: nginxLine, want: nginx},
		"nginx canary with a retry": {text: nginxStart + `200 9 "-" "-" 40 0.1 [shop-web-80] [shop-next-80] 10.0.0.8:80, 10.0.0.9:80 0, 9 0.1, 0.1 502, 200 id https://shop.test`,
			want: with(nginx, func(l *Exchange) { l.Upstream = "shop-next-80" })},
		"nginx auth-url": {text: nginxStart + `401 9 "-" "-" 40 0.1 [shop-web-80] []  - - - id https://shop.test`,
			want: with(nginx, func(l *Exchange) { l.Status, l.Handling = 401, Answered })},
		"nginx default backend": {text: nginxStart + `404 9 "-" "-" 40 0.1 [upstream-default-backend] [] 127.0.0.1:8181 9 0.1 404 id https://shop.test`,
			want: with(nginx, func(l *Exchange) { l.Status, l.Handling, l.Upstream, l.HasDefaultBackend = 404, Answered, "", true })},

		"nginx without a host": {text: strings.TrimSuffix(nginxLine, " https://shop.test"),
			want: with(nginx, func(l *Exchange) { l.Scheme, l.Host, l.LacksHost = "", "", true })},
		"nginx with further fields": {text: strings.Replace(nginxLine, " id ", " id a b ", 1), want: nginx},
		"page for nginx's error": {text: nginxStart + `403 9 "-" "-" 40 0.1 [custom-default-backend-shop-pages] [] 10.0.0.9:80 9 0.1 403 id https://shop.test`,
			want: with(nginx, func(l *Exchange) { l.Status, l.Handling, l.Upstream = 403, Answered, "" })},
		"page for a backend's error": {text: nginxStart + `403 9 "-" "-" 40 0.1 [custom-default-backend-shop-pages] [] a:80 : b:80 0 : 9 0 : 0 403 : 403 id https://shop.test`,
			want: with(nginx, func(l *Exchange) { l.Status, l.Upstream = 403, "" })},

		"part of a CRI line":     {text: "2026-01-02T15:04:05Z stdout P " + nginxLine[:len(nginxLine)-2], err: errPartialLine},
		"other keys of Envoy":    {text: strings.Replace(jsonText, `"authority"`, `":authority"`, 1), err: errEnvoyFields},
		"nginx JSON":             {text: `{"vhost": "shop.test", "path": "/a", "method": "GET", "status": 200}`, err: errNginxJSON},
		"TCP":                    {text: `{"protocol":"TCP","client":"192.0.2.7","port":5432,"flags":"-"}`, err: errNoRequest},
		"failed handshake":       {text: `{"protocol":"TLS","client":"192.0.2.7","port":8443,"reason":"filter_chain_not_found"}`, err: errNoRequest},
		"host with a path":       {text: strings.Replace(textLine, "shop.test", "shop.test/x?", 1), err: errNoRequest},
		"further field in Text":  {text: textLine + ` "-"`, err: errOtherLine},
		"cut-off Text":           {text: textLine[:len(textLine)-4], err: errOtherLine},
		"JSON without a backend": {text: strings.Replace(jsonText, `"upstream_host":null,`, "", 1), err: errOtherLine},
		"controller's message":   {text: `I0102 15:04:05.000 7 controller.go:1] "Backend successfully reloaded"`, err: errOtherLine},
		"Envoy's message":        {text: `[2026-01-02 15:04:05.000][1][info][main] "starting"`, err: errOtherLine},
	} {
		t.Run(name, func(t *testing.T) {
			if got, err := Parse(c.text, nil); got.Exchange != c.want || err != c.err {
				t.Errorf("got %+v, %v\nwant %+v, %v", got, err, c.want, c.err)
			}
		})
	}
}

func compressed(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write([]byte(text)) // A Buffer does not fail.
	w.Close()
	return b.String()
}

func TestRead(t *testing.T) {
	log := textLine + "\r\n\n" + strings.Repeat("x", 3*maxLineBytes) + "\nstarting\n" + nginxLine
	want := []error{nil, errLineLength, errOtherLine, nil}
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(log)
	for name, content := range map[string]string{"plain": log, "byte order mark": "\ufeff" + log, "UTF-16": utf16, "gzip": compressed(log),
		"joined gzip files": compressed(log[:20]) + compressed(log[20:])} {
		t.Run(name, func(t *testing.T) {
			var got []error
			err := Read(strings.NewReader(content), nil, func(_ Line, unreadable error) error {
				got = append(got, unreadable)
				return nil
			})
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("got %v, %v; want %v", got, err, want)
			}
		})
	}
}

func TestCutOffGzipStreamIsAnError(t *testing.T) {
	whole := compressed(strings.Repeat(textLine+"\n", 10))
	for length := len(gzipMagic); length < len(whole); length++ {
		err := Read(strings.NewReader(whole[:length]), nil, func(Line, error) error { return nil })
		if err == nil || !strings.Contains(err.Error(), "cut off") {
			t.Errorf("%d of %d bytes: got %v", length, len(whole), err)
		}
	}
}
