package access

import (
	"strings"
	"testing"
)

func TestDiffComparesRequestsWithoutCredentials(t *testing.T) {
	t.Parallel()
	const (
		providers = "providers: [{issuer: a, audiences: [a], remoteJwks: {url: 'http://other'}}]"
		required  = "jwt: {" + providers + "}"
		optional  = "jwt: {optional: true, " + providers + "}"
		skipped   = required + ", skipAuthenticationFrom: [192.0.2.0/24]"
		limit     = "localRateLimit: {requests: 1, unit: Hour"
		external  = "externalAuth: {grpc: {url: 'http://other'}, contextExtensions: "
	)
	// want is "" if access does not widen.
	for _, c := range []struct{ before, after, want string }{
		{required, optional, "becomes optional"},
		{required, skipped, "client address 192.0.2.0 no longer needs JWT"},
		{skipped, required + ", skipAuthenticationFrom: [192.0.2.0/23]", "client address 192.0.3.0 no longer needs"},
		{skipped, optional, "becomes optional"},
		{office, skipped, "is no longer rejected"},
		{optional, "retry: {}", "is no longer required"},
		{external + "{a: b}}", skipped, "is no longer required"},
		{external + "{a: b}}", external + "{a: c}}", "is changed or replaced"},
		{"backend: {tls: {}}", "backend: {tls: {insecureSkipVerify: true}}", "no longer encrypted or verified"},
		{limit + "}", limit + ", skipFrom: [192.0.2.7]}", "client address 192.0.2.7 skips the local rate limit"},
		{limit + ", skipFrom: [192.0.2.0/24]}", limit + ", skipFrom: [192.0.2.7]}", ""},
		{optional, required, ""},
		{skipped, required, ""},
		{skipped, office, ""},
		{skipped, required + ", skipAuthenticationFrom: [192.0.2.128/25, 192.0.2.0/25]", ""},
	} {
		route := mapping("admin", "/admin/", "")
		before, after := compile(t, route+guard("Mapping", "admin", c.before)), compile(t, route+guard("Mapping", "admin", c.after))
		report := new(Comparer).Diff(before, after, noTenant)
		if report.Widens != (c.want != "") || !strings.Contains(report.Text(), c.want) {
			t.Errorf("%s\nto %s: want %q in:\n%s", c.before, c.after, c.want, report.Text())
		}
	}
}
