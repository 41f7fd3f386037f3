package knative_test

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/knative"
)

func TestValuesOfASplit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, path, split string
		port              uint32
		message           string
	}{
		{name: "no port", port: 80},
		{name: "null port", split: "servicePort: null", port: 80},
		{name: "quoted port", split: "servicePort: '8080'", port: 8080},
		{name: "port 0", split: "servicePort: 0", message: "0 is not a valid port"},
		{name: "port 65536", split: "servicePort: 65536", message: "65536 is not a valid port"},
		{name: "quoted port 0", split: "servicePort: '0'", message: `no port of Service app/named is named "0"`},
		{name: "negative percentage", split: "percent: -1", message: "-1 must be a percentage from 0 to 100"},
		{name: "negative timeout", path: "timeout: -1s, ", message: `"-1s" must be a duration such as 15s`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			// The first rule has no paths, and is skipped.
			f := translate(t, "", "{rules: [{hosts: [b.test]}, {hosts: [a.test], http: {paths: [{"+c.path+"splits: [{serviceName: named, "+c.split+"}]}]}}]}")
			var port uint32
			for _, cluster := range f.Clusters {
				port = cluster.Port
			}
			var messages []string
			for _, d := range f.Diagnostics {
				messages = append(messages, d.Message)
			}
			if message := strings.Join(messages, "; "); port != c.port || message != c.message {
				t.Errorf("got port %d and %q, want %d and %q", port, message, c.port, c.message)
			}
		})
	}
}

func TestIngressWithoutAnIDBelongsOnlyToTheDefaultInstallation(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]bool{"default": true, "other": false} {
		if got := knative.Ours(&snapshot.Object{}, id); got != want {
			t.Errorf("installation %s: got %t, want %t", id, got, want)
		}
	}
}
