package supply

import (
	"fmt"
	"strings"
	"testing"
)

func TestTokenReachesOnlyOneSecureHost(t *testing.T) {
	t.Parallel()
	for paths, want := range map[string]string{
		"https://a.test/1 https://A.test:443/2 oci://b.test/p dir": "<nil>",
		"http://127.0.0.1:1/1 http://127.0.0.1:1/2":                "<nil>",
		"http://[::1]/1":                      "<nil>",
		"http://localhost/1":                  "<nil>",
		"https://a.test/1 https://b.test/2":   "both a.test and b.test",
		"https://a.test/1 https://a.test:8/2": "both a.test and a.test:8",
		"http://user:password@a.test/1":       "sent to a.test in clear text",
	} {
		if err := (Remote{TokenFile: "token"}).checkToken(strings.Fields(paths)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", paths, err, want)
		}
		if err := (Remote{}).checkToken(strings.Fields(paths)); err != nil {
			t.Errorf("%s without a token: %v", paths, err)
		}
	}
}

func TestTokenIsCheckedBeforeAnyRequest(t *testing.T) {
	t.Parallel()
	remote, paths := Remote{TokenFile: "token"}, []string{"http://127.0.0.1:1/a", "http://127.0.0.1:2/b"}
	_, readErr := remote.Read(t.Context(), paths, nil)
	_, watchErr := New(t.Context(), paths, Options{Remote: remote, Background: true})
	for _, err := range []error{readErr, watchErr} {
		if !strings.Contains(fmt.Sprint(err), "sent to both") {
			t.Errorf("got %v", err)
		}
	}
}
