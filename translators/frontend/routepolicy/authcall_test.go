package routepolicy

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestInvalidAuthCallNamesItsField(t *testing.T) {
	t.Parallel()
	const (
		server = "http: {url: 'http://a'}, "
		exact  = server + "exactUrl: true, "
	)
	for _, c := range []struct {
		name, spec, field string
		closed            bool
	}{
		{"relative prefix", server + "pathPrefix: a", "pathPrefix", true},
		{"prefix with a line break", server + `pathPrefix: "/a\n"`, "pathPrefix", true},
		{"prefix of an exact URL", exact + "pathPrefix: /a", "pathPrefix", true},
		{"two prefixes", "http: {url: 'http://a/b'}, pathPrefix: /a", "pathPrefix", true},
		{"sign-in without exactUrl", server + "signInUrl: /in", "signInUrl", true},
		{"sign-in with gRPC", "grpc: {url: 'http://a'}, signInUrl: /in", "signInUrl", true},
		{"sign-in with a body", exact + "signInUrl: /in, maxBodyBytes: 1", "signInUrl", true},
		{"sign-in with require200", exact + "signInUrl: /in, require200: true", "signInUrl", true},
		{"sign-in with the method", exact + "signInUrl: /in, keepMethodAndHost: true", "signInUrl", true},
		{"sign-in without a scheme", exact + "signInUrl: login.test", "signInUrl", true},
		{"success as an error", server + "statusOnError: 200", "statusOnError", false},
		{"status that Envoy lacks", server + "statusOnError: 451", "statusOnError", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := translate(t, policyObject(t, onMapping+"externalAuth: {"+c.spec+"}"))
			namesField := func(d snapshot.Diagnostic) bool {
				return d.Code == codeInvalid && d.Path == "spec.externalAuth."+c.field
			}
			if !slices.ContainsFunc(f.Diagnostics, namesField) {
				t.Errorf("no error for %s in %v", c.field, f.Diagnostics)
			}
			if closed := f.Attachments[0].Policy.Closed; closed != c.closed {
				t.Errorf("closed is %t", closed)
			}
		})
	}
}
