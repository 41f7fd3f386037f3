package translators_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// messageSettings describes the response, header changes and features of the first route of a kind.
func messageSettings(p *ir.Program, kind string) string {
	for _, config := range p.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, r := range host.Routes {
				if len(r.Origins) == 0 || r.Origins[0].Kind != kind {
					continue
				}
				var words []string
				if r.Direct != nil {
					words = append(words, fmt.Sprint(r.Direct.Status))
				}
				for _, changes := range []ir.HeaderChanges{r.RequestHeaders, r.ResponseHeaders} {
					for _, name := range changes.Remove {
						words = append(words, "-"+name)
					}
					for _, h := range changes.Add {
						words = append(words, h.Name+"="+h.Value)
					}
				}
				for _, f := range r.Features {
					words = append(words, f.At)
				}
				return strings.Join(words, " ")
			}
		}
	}
	return "no route"
}

func TestMessageSettingsAreInherited(t *testing.T) {
	t.Parallel()
	const wide, narrow = "{set: {A: wide}, add: {b: wide}, remove: [c]}", "{set: {a: narrow, c: narrow, d: narrow}, add: {b: narrow}}"
	const onlyWide, accumulated = "-c a=wide b=wide", "-c d=narrow b=narrow a=wide b=wide"
	for _, c := range []struct{ field, a, b, onlyA, aIsWider, aIsOlder string }{
		{"response", "{status: 200}", "{status: 410}", "200", "410", "200"},
		{"grpcWeb", "true", "false", "spec.grpcWeb", "", "spec.grpcWeb"},
		{"requestHeaders", wide, narrow, onlyWide, accumulated, accumulated},
		{"responseHeaders", wide, narrow, onlyWide, accumulated, accumulated},
	} {
		for _, api := range routeAPIs {
			check := func(want string, policies ...string) {
				if got := messageSettings(api.compile(t, "", policies...).Program, api.kind); got != want {
					t.Errorf("%v: got %q, want %q", policies, got, want)
				}
			}
			for i, target := range api.targets {
				a := policyWith("a", target, c.field, c.a)
				check(c.onlyA, a)
				check(c.aIsOlder, a, policyWith("b", target, c.field, c.b))
				if i+1 < len(api.targets) {
					check(c.aIsWider, a, policyWith("b", api.targets[i+1], c.field, c.b))
				}
			}
		}
	}
}
