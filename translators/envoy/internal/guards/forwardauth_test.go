package guards

import (
	"net/url"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestExactURLReplacesMethodAndHostUnlessTheyAreKept(t *testing.T) {
	t.Parallel()
	server := &url.URL{Scheme: "http", Host: "auth:8080", Path: "/check"}
	for name, c := range map[string]struct {
		auth ir.ExternalAuth
		// want lists the parts of the request that forwardauth.lua replaces.
		want string
	}{
		"no exactUrl":       {ir.ExternalAuth{}, ""},
		"exactUrl":          {ir.ExternalAuth{ExactURL: true}, "authority=auth:8080 method=GET path=/check"},
		"keepMethodAndHost": {ir.ExternalAuth{ExactURL: true, KeepMethodAndHost: true}, "path=/check"},
	} {
		t.Run(name, func(t *testing.T) {
			var replaced []string
			for _, h := range forwardAuthHeaders(&c.auth, server) {
				if part, ok := strings.CutPrefix(h.Key, "x-chancery-"); ok {
					replaced = append(replaced, part+"="+h.Value)
				}
			}
			if got := strings.Join(replaced, " "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
