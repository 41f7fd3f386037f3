package api

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestGuardFields(t *testing.T) {
	t.Parallel()
	lists := map[string]string{"chancery.dev/allow-lists": "office"}
	for name, c := range map[string]struct {
		kind, spec  string
		annotations map[string]string
		want        string
	}{
		"guards and settings": {"RoutePolicy", `{"jwt":{},"retry":{},"ipDeny":[]}`, nil, "jwt ipDeny"},
		"named lists":         {"RoutePolicy", `{}`, lists, "ipAllow"},
		"both kinds of lists": {"RoutePolicy", `{"ipAllow":[]}`, lists, "ipAllow"},
		"a blocked path":      {"RoutePolicy", `{"response":{"status":404}}`, nil, "response"},
		"a maintenance page":  {"RoutePolicy", `{"response":{"status":503}}`, nil, ""},
		"no spec":             {"RoutePolicy", `null`, nil, ""},
		"another kind":        {"Tenant", `{"jwt":{}}`, lists, ""},
	} {
		t.Run(name, func(t *testing.T) {
			o := &snapshot.Object{Ref: snapshot.Ref{Group: "chancery.dev", Kind: c.kind}, Annotations: c.annotations, Raw: []byte(`{"spec":` + c.spec + `}`)}
			if got := strings.Join(GuardFields(o), " "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
