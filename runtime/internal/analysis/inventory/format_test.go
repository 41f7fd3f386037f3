package inventory

import (
	"strings"
	"testing"
)

func TestTextNamesThePortsThatIdentifyARow(t *testing.T) {
	t.Parallel()
	stream := func(port string) Route {
		return Route{Host: "*", Ports: []string{port}, Access: public, Object: "db", isStream: true}
	}
	web := func(path, port, backend string) Route {
		return Route{Host: "a", Ports: []string{port}, Path: path, Backends: []string{backend}, Access: public, Object: "web"}
	}
	for name, c := range map[string]struct {
		routes []Route
		want   string
	}{
		"one stream":      {[]Route{stream("udp:53")}, "HOST PORTS ACCESS OBJECT * udp:53 public db"},
		"two streams":     {[]Route{stream("tcp:1"), stream("tcp:2")}, "HOST PORTS ACCESS OBJECT * tcp:1 public db * tcp:2 public db"},
		"stream and HTTP": {[]Route{stream("tls:1"), web("/", "http:2", "x")}, "HOST PORTS PATH ACCESS OBJECT * tls:1 - public db a - / public web"},
		"other path":      {[]Route{web("/", "http:1", "x"), web("/b", "http:2", "x")}, "HOST PATH ACCESS OBJECT a / public web a /b public web"},
		"other backend":   {[]Route{web("/", "http:1", "x"), web("/", "http:1", "y")}, "HOST PATH ACCESS OBJECT a / public web"},
		"other port": {[]Route{web("/", "http:1", "x"), web("/", "http:2", "y"), web("/b", "http:1", "x")},
			"HOST PORTS PATH ACCESS OBJECT a http:1 / public web a http:2 / public web a - /b public web"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var text strings.Builder
			if err := (&Report{Routes: c.routes}).Write(&text, "text"); err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(strings.Fields(text.String()), " "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
