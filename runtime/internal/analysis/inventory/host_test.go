package inventory

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

func TestHostFilterOmitsAWildcardThatExcludesTheHost(t *testing.T) {
	t.Parallel()
	route := func(id, host string) string {
		return objecttest.Manifest("Mapping", id, "hostname: '"+host+"', prefix: /, service: web")
	}
	objects := objecttest.Apply(t, snapshot.Empty(), strings.Join([]string{
		objecttest.IngressPlatform(),
		objecttest.Manifest("Listener", "default/l", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}"),
		objecttest.Manifest("Host", "default/all", "hostname: '*', requestPolicy: {insecure: {action: Route}}"),
		route("apps/wild", "*.apps.test"), route("apps/myblog", "myblog.apps.test"), route("blog/blog", "blog.apps.test"),
		objecttest.Ingress("label", "", objecttest.IngressRule("*.label.test", "web", "/")),
	}, ""))
	grants := tenancy.New(tenancy.Enforce, []string{"default"}, []*tenancy.Tenant{
		{Name: "apps", Namespaces: []string{"apps"}, Hosts: []string{"*.apps.test"},
			Except: []tenancy.Path{{Host: "blog.apps.test"}, {Host: "free.apps.test"}}},
		{Name: "blog", Namespaces: []string{"blog"}, Hosts: []string{"blog.apps.test"}},
	})
	f := emissary.New(emissary.Options{Namespace: "default", DefaultListeners: true})
	options := translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f)}, Grants: func() *tenancy.Grants { return grants }}
	result := translators.New(options).Compile(objects)
	rows := slices.DeleteFunc(List(Input{Result: result}), func(r Route) bool { return r.Compiled().IsBuiltIn() })
	for host, want := range map[string]string{
		"x.apps.test":         "wild",
		"blog.apps.test":      "blog",
		"blog.apps.test:8080": "blog",
		"free.apps.test":      "",
		"a.label.test":        "label",
		"a.b.label.test":      "", // The wildcard of an Ingress stands for one label.
	} {
		t.Run(host, func(t *testing.T) {
			t.Parallel()
			filter := NewHostFilter(result.Effective(), host)
			var names []string
			for _, r := range rows {
				if filter.Selects(r) {
					names = append(names, r.Ref().Name)
				}
			}
			if got := strings.Join(slices.Compact(names), " "); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
