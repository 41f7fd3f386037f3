package translators_test

import "testing"

func TestHostRegexIsMatchedEvenIfItsTextIsTheHostsName(t *testing.T) {
	t.Parallel()
	for _, expression := range []string{`a\.test`, "a.test"} {
		t.Run(expression, func(t *testing.T) {
			r := newScenario(t, clearListener+manifestOf("Host", "h", "hostname: a.test, requestPolicy: {insecure: {action: Route}}")+
				manifestOf("Mapping", "m", "host: '"+expression+"', host_regex: true, prefix: /, service: web")).last
			// Unlike a hostname, a regular expression is case-sensitive.
			expectRoutes(t, r, "a.test/ => web.app:80", "A.test/ => 404")
		})
	}
}
