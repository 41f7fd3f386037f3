package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestCustomObjectIsDecidedLikeItsGeneratedObjects(t *testing.T) {
	testenv.Integration(t)
	t.Parallel()
	x := startModules(t)
	rule := func(spec, kind, condition string) string {
		rego := "package chancery.admission.rule\ndeny contains \"set oncall\" if " + condition
		return policyWith(fmt.Sprintf("%s match: {kinds: [%s]}, rego: %q", spec, kind, rego))
	}
	app := func(host, secret, labels string) string {
		return fmt.Sprintf("{apiVersion: example.com/v1, kind: App, metadata: {name: web, namespace: shop, labels: {%s}}, spec: {host: %s, keysSecret: %s}}",
			labels, host, secret)
	}
	security := func(route string) string {
		return versionsOf("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", "s",
			"targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: %s}], basicAuth: {users: {name: users}}", route)[0]
	}
	const (
		unlabeled = "not input.source.labels.oncall"
		newHost   = "input.old.spec.hostnames != input.object.spec.hostnames"
		denial    = "App/shop/web: the HTTPRoute/shop/app-web that a Wasm module generates from it: set oncall"
		waiver    = `{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: e, namespace: edge},
		spec: {policy: rule, target: {kind: App, namespace: shop, name: "*"}, owner: a, reason: b, expires: "2999-01-01T00:00:00Z"}}`
	)
	plain, labeled, moved := app("a.test", "clients", ""), app("a.test", "clients", "oncall: a"), app("b.test", "clients", "")
	required, reported := rule("", "HTTPRoute", unlabeled), rule("onDeny: report,", "HTTPRoute", unlabeled)
	for name, c := range map[string]struct {
		stored      []string
		object, old string
		allowed     bool
		// want is a part of the response; with "", it must not have the policy's message.
		want string
	}{
		"a violation":                     {[]string{required}, plain, "", false, denial},
		"no violation":                    {[]string{required}, labeled, "", true, ""},
		"a label that is not inherited":   {[]string{rule("", "HTTPRoute", "not input.object.metadata.labels.oncall")}, labeled, "", false, "only the labels"},
		"a generated RoutePolicy":         {[]string{rule("", "RoutePolicy", unlabeled)}, plain, "", false, "the RoutePolicy/shop/"},
		"only at the gateway":             {[]string{rule("points: [compile],", "HTTPRoute", unlabeled)}, plain, "", true, ""},
		"only at the webhook":             {[]string{rule("points: [webhook],", "HTTPRoute", unlabeled)}, plain, "", false, denial},
		"a warning":                       {[]string{rule("enforcement: warn,", "HTTPRoute", unlabeled)}, plain, "", true, denial},
		"an exception":                    {[]string{required, waiver}, plain, "", true, ""},
		"a new reported violation":        {[]string{reported}, plain, "", false, denial},
		"a reported violation moves":      {[]string{reported}, moved, plain, false, denial},
		"an edit of the other object":     {[]string{required}, app("a.test", "others", ""), plain, true, denial},
		"an edit of a denied route":       {[]string{required}, moved, plain, false, denial},
		"an unrelated label":              {[]string{required}, app("a.test", "clients", "tier: a"), plain, true, denial},
		"the label is removed":            {[]string{required}, plain, labeled, false, denial},
		"the label is added":              {[]string{required}, labeled, plain, true, ""},
		"input.old differs":               {[]string{rule("", "HTTPRoute", newHost)}, moved, plain, false, denial},
		"input.old is absent":             {[]string{rule("", "HTTPRoute", newHost)}, moved, "", true, ""},
		"an update is not a creation":     {[]string{rule("", "HTTPRoute", `input.operation == "CREATE"`)}, moved, plain, true, ""},
		"the guard of a route":            {[]string{rule("", "RoutePolicy", unlabeled)}, security("r"), "", true, "set oncall"},
		"the guard of another controller": {[]string{rule("", "RoutePolicy", unlabeled)}, security("other"), "", true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newExtendedCluster(t, x)
			route := httpRoutes.route("name: r, namespace: shop, labels: {oncall: a}", "/")
			cluster.store(route, strings.NewReplacer("name: r,", "name: other,", "name: g,", "name: elsewhere,").Replace(route))
			for _, secret := range []string{"clients", "others"} {
				cluster.store(`{apiVersion: v1, kind: Secret, metadata: {name: ` + secret + `, namespace: shop}, stringData: {api-keys: "anna:open-sesame"}}`)
			}
			cluster.store(c.stored...)
			if c.old != "" {
				cluster.store(c.old)
			}
			allowed, text := cluster.review(c.object, c.old)
			if allowed != c.allowed || !strings.Contains(text, c.want) || c.want == "" && strings.Contains(text, "set oncall") {
				t.Errorf("allowed is %t with %q; want %t with %q", allowed, text, c.allowed, c.want)
			}
		})
	}
}
