package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestHandoffsFollowTheRequests(t *testing.T) {
	t.Parallel()
	const web = "backendRefs: [{name: web, port: 80}]"
	rule := func(path, fields string) string { return "{matches: [{path: {value: " + path + "}}], " + fields + "}" }
	route := func(name string, rules ...string) string {
		return objecttest.Manifest("HTTPRoute", "default/"+name, "parentRefs: [{name: g}], hostnames: [a.test], rules: ["+strings.Join(rules, ", ")+"]")
	}
	timeout := func(value string) string { return web + ", timeouts: {request: " + value + "}" }
	mapping := func(name, spec string) string {
		return objecttest.Manifest("Mapping", "default/"+name, "hostname: a.test, prefix: /, "+spec)
	}
	root := route("root", rule("/", timeout("5m")))
	for name, c := range map[string]struct {
		old, now string
		want     []string
	}{
		"a narrower, guarded route": {root, root + route("admin", rule("/admin", timeout("5m"))) + samplePolicy("HTTPRoute", "admin", "ipAllow: [192.0.2.0/24]"), []string{
			"can reject requests: added HTTPRoute/default/admin (a.test)", "takes path /admin from HTTPRoute/default/root",
			"ipAllow: (unset) -> 192.0.2.0/24, from RoutePolicy/default/on-admin spec.ipAllow"}},
		"a rule for a header": {root, route("root", rule("/", timeout("5m")), "{matches: [{headers: [{name: x-key, value: "+marker+"}]}], "+timeout("7s")+"}"), []string{
			"can reject requests: HTTPRoute/default/root (a.test)", `takes prefix /, header x-key = "(hidden)" from another of its rules`,
			"timeouts.request: 5m -> 7s, from HTTPRoute/default/root spec.rules[1].timeouts.request"}},
		"two rules with one timeout": {root, route("root", rule("/", timeout("5m")), rule("/a", timeout("7s")), rule("/b", timeout("7s"))), []string{
			"can reject requests: HTTPRoute/default/root (a.test)", "takes path /a; path /b from another of its rules", "timeouts.request: 5m -> 7s, from HTTPRoute/default/root"}},
		"a removed rule with a longer timeout": {route("root", rule("/", timeout("7s")), rule("/export", timeout("5m"))), route("root", rule("/", timeout("7s"))), []string{
			"can reject requests: HTTPRoute/default/root (a.test)", "leaves path /export to another of its rules",
			"timeouts.request: 5m -> 7s, from HTTPRoute/default/root spec.rules[0].timeouts.request"}},
		"a deletion that is half covered": {route("old", rule("/cart", web), rule("/help/a", web)) + route("help", rule("/help", web)), route("help", rule("/help", web)), []string{
			"can reject requests: removed HTTPRoute/default/old (a.test)", "requests for path /cart get 404: no route in the input serves them",
			"leaves path /help/a to HTTPRoute/default/help"}},
		"a prefix that shrinks to another route": {route("old", rule("/a", web)), route("new", rule("/a/b", web)), []string{
			"can reject requests: removed HTTPRoute/default/old (a.test)", "requests for a part of path /a get 404: no route in the input serves them",
			"leaves a part of path /a to HTTPRoute/default/new", "added HTTPRoute/default/new (a.test)", "takes path /a/b from HTTPRoute/default/old"}},
		"a narrower match that stays": {route("r", rule("/a", web), rule("/a/b", web)), route("r", rule("/a/b", web)), []string{
			"can reject requests: HTTPRoute/default/r (a.test)", "requests for a part of path /a get 404: no route in the input serves them"}},
		"a canary": {mapping("main", "service: web"), mapping("main", "service: web") + mapping("next", "service: canary, weight: 20"), []string{
			"added Mapping/default/next (a.test)", "takes prefix / from Mapping/default/main", "matches.share: (unset) -> 20%, from Mapping/default/next spec.weight",
			"backendRefs: removes web:80; adds canary:80, from Mapping/default/next spec.service"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := planOf(t, c.old, c.now); !slices.Equal(got, c.want) {
				t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(c.want, "\n"))
			}
		})
	}

	t.Run("a move to another listener", func(t *testing.T) {
		t.Parallel()
		got := strings.Join(planOf(t, mapping("main", "service: web, timeout_ms: 9000"), root), "\n")
		for _, want := range []string{
			"can reject requests: removed Mapping/default/main", "clients must use Gateway/default/g, where HTTPRoute/default/root serves them",
			"adds prefix /, which Mapping/default/main served on Listener/default/l", "timeouts.request: 9s -> 5m",
		} {
			if !strings.Contains(got, want) {
				t.Errorf("%q is missing:\n%s", want, got)
			}
		}
	})

	t.Run("JSON keeps the lost match", func(t *testing.T) {
		t.Parallel()
		old, now := compileSample(t, route("r", rule("/a", web), rule("/b", web))), compileSample(t, route("r", rule("/a", web)))
		fields := func(changes []Change) (text string) {
			for _, c := range changes {
				text += fmt.Sprint(c.Field, c.Removed, c.MayReject, " ")
			}
			return text
		}
		if got := fields(Compare(old, now)); got != "servedBy[] true matches[path /b] true " {
			t.Errorf("got %s", got)
		}
		if got := fields(Follow(old).Next(now, true, anyObject).Settings); got != "matches[path /b] true " {
			t.Errorf("without handoffs, got %s", got)
		}
	})
}

func TestBriefFoldsOnlyTheDefaultsThatCannotReject(t *testing.T) {
	t.Parallel()
	mapping := objecttest.Manifest("Mapping", "default/m", "hostname: a.test, prefix: /, service: web, idle_timeout_ms: 9000")
	for name, c := range map[string]struct{ old, now, want, unwanted string }{
		"a timeout that rises": {mapping + sampleRoute(""), sampleRoute(""), "timeouts.idle: 9s -> (unset)", "timeouts.request:"},
		"a timeout that falls": {mapping + sampleRoute(""), mapping, "timeouts.request: 0s (no limit) -> 3s", "backend.routing:"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			briefs := Briefs(Compare(compileSample(t, c.old), compileSample(t, c.now)), nil)
			if len(briefs) != 1 || !briefs[0].IsMove {
				t.Fatalf("want one move, got %+v", briefs)
			}
			lines := briefs[0].Lines
			if !strings.Contains(lines, c.want) || strings.Contains(lines, c.unwanted) || !strings.Contains(lines, "defaults that differ: ") {
				t.Errorf("want %q and the defaults, without %q:%s", c.want, c.unwanted, lines)
			}
		})
	}
}
