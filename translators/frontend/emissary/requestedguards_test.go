package emissary

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestRequestedGuards(t *testing.T) {
	t.Parallel()
	const clientCheck = "server: {}, client: {cert_required: true}"
	for _, c := range []struct {
		name, kind, object string
		// config is that of a Module resource. Without it, the object is unreadable.
		config string
		want   Guard
	}{
		{"AuthService", "AuthService", "auth", "", GuardAuthorization},
		{"authentication", "Module", "authentication", "auth_service: auth", GuardAuthorization},
		{"client certificates", "Module", "tls", clientCheck, GuardClientCertificate},
		{"server certificate", "Module", "tls", "server: {}", ""},
		{"unreadable tls", "Module", "tls", "", GuardClientCertificate},
		{"unreadable ambassador", "Module", "ambassador", "", GuardAllowList},
		{"unreadable name", "Module", "", "", GuardAllowList},
		{"other name", "Module", "other", "ip_allow: []", ""},
		{"empty allow list", "Module", "ambassador", "ip_allow: []", GuardAllowList},
		{"empty deny list", "Module", "ambassador", "ip_deny: []", ""},
		{"misspelled deny list", "Module", "ambassador", "ipDeny: [{peer: 10.0.0.0/8}]", GuardDenyList},
		{"other key", "Module", "ambassador", "server_name: edge", ""},
		{"key tls with client certificates", "Module", "ambassador", "tls: {" + clientCheck + "}", GuardClientCertificate},
		{"key tls without them", "Module", "ambassador", "tls: {server: {}}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			o := &snapshot.Object{Ref: snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: c.kind, Namespace: "app", Name: c.object}}
			if c.config != "" {
				o = newFixture(t, moduleDoc("app", c.object, c.config)).object(t, o.Ref.String())
			}
			var expected []Guard
			if c.want != "" {
				expected = []Guard{c.want}
			}
			equal(t, "guards", RequestedGuards(o), compact(t, expected))
		})
	}
}
