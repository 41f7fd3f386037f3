package salvage

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// closesTargets reports whether a new, unreadable RoutePolicy with the fields closes its targets.
func closesTargets(t *testing.T, fields string) bool {
	t.Helper()
	o := unreadable(t, "chancery.dev/v1alpha1", "RoutePolicy", "targetRefs: [{group: getambassador.io, kind: Mapping, name: api}]\n  "+fields).ReplacementPolicy()
	return o.Withheld && ClosesIfInvalid(o)
}

// A broken setting that is mistaken for a guard closes routes, and a broken guard that is mistaken for a setting opens them.
func TestEveryRoutePolicyFieldFailsByItsClass(t *testing.T) {
	t.Parallel()
	for _, f := range v1alpha1.Fields {
		if f.Class == v1alpha1.ClassTarget || f.Class == v1alpha1.ClassExemption {
			continue
		}
		name, want := f.Name(), f.Class != v1alpha1.ClassTrafficSetting
		typo := name[:1] + name
		wantIfMisplaced := want && name != "redirect" // 0.12.0 serves such routes, and without redirect they open nothing.
		for fields, want := range map[string]bool{
			name + ": {surprise: 1}":    want,
			"retry: {" + name + ": {}}": wantIfMisplaced,
			"retry: {" + typo + ": {}}": wantIfMisplaced,
		} {
			if got := closesTargets(t, fields); got != want {
				t.Errorf("%s closes the targets: %t", fields, got)
			}
		}
	}
}

func TestUnknownFieldClosesTargetsOnlyIfItMayRestrict(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]bool{
		"retry: {attempts: 3, limit: 2}":                                  false,
		"cors: {allowOrigins: [a], allowPrivateNetwork: true}":            false,
		"timeouts: {reqest: 5s}":                                          false,
		"healthCheck: {http: {path: /}, targetPort: 80}":                  false,
		"sessionPersistence: {name: session, secure: true}":               false,
		"backend: {tls: {certificate: a}}":                                false,
		"retry: {skipAuthenticationFrom: [192.0.2.1]}":                    false,
		"responseHeaders: {set: {allow: 7, authorization: a}}":            false,
		"responseHeaders: {set: [{name: a, value: b}]}":                   false,
		"responseHeaders: {sett: {x-a: b}}":                               false,
		"errorPages: [{codes: 401, body: 'token: expired'}]":              false,
		"retry: {limit: 2}\n  cors: {allowOrigins: [a]}\n  targetRef: []": false,

		"retry: {attempts: 3, count: 2, ipAllow: [192.0.2.0/24]}": true,
		"retry: {jtw: {}}":                 true,
		"timeouts: {secretRef: {name: a}}": true,
		"timeouts: {requiredClaim: []}":    true,
		"cors: {login: {issuer: a}}":       true,
		"upgrades: [{basicAuth: {}}]":      true,
		"responseHeaders: [x-user]":        true,

		// The words of a name count inside a strict setting, and directly in the spec.
		"rewrite: {pattern: a, substitution: b, count: 2}": true,
		"allowedUsers: [anna]":                             true,
		"retries: {limit: 2}":                              true,
		"note: a":                                          true,
		"retries: 2":                                       false,
		"allowedOrigins: [a]":                              false,
		"responseHeader: {set: {content-security-policy: a}}": false,
	} {
		if got := closesTargets(t, fields); got != want {
			t.Errorf("%s closes the targets: %t", fields, got)
		}
	}
}
