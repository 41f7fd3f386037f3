package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestNeighborOfAWildcardRoute(t *testing.T) {
	const rule = "package chancery.route.rule\n" + `deny contains "reserved" if { "shop.test" in input.route.hosts; input.origin.name == "wide" }`
	for _, x := range []struct {
		api    routeAPI
		onDeny string
		text   string
		// served is the response for the other paths of the neighbor's host.
		served string
	}{
		{httpRoutes, "remove", "on shop.test, which another route names, this route responds with 503: reserved", "503"},
		{httpRoutes, "keepLastGood", "responds with 503", "503"},
		{httpRoutes, "report", "on shop.test, which another route names, this route violates the policy", "wide"},
		{grpcRoutes, "remove", "responds with 503", "503"},
	} {
		t.Run(x.api.kind+"/"+x.onDeny, func(t *testing.T) {
			wide := strings.Replace(x.api.route("name: wide, namespace: other", "/"), "shop.test", "'*.test'", 1)
			neighbor := x.api.route("name: a, namespace: shop", "/a/")
			c := newCluster(t, policyWith(fmt.Sprintf("onDeny: %s, rego: %q", x.onDeny, rule)), wide)
			c.serves(x.api.port, "/b/x", "wide")
			c.expect(neighbor, "", true, x.text)
			c.store(neighbor)
			c.expect(strings.Replace(wide, "port: 80", "port: 80, weight: 2", 1), wide, true, x.text)
			c.serves(x.api.port, "/a/x", "a")
			c.serves(x.api.port, "/b/x", x.served)
		})
	}
	t.Run("Ingress", func(t *testing.T) {
		wide := strings.Replace(ingresses.route("name: wide, namespace: other", "/"), "shop.test", "'*.test'", 1)
		c := newCluster(t, policyWith(fmt.Sprintf("rego: %q", rule)), wide)
		cert, key := testenv.Certificate{Names: []string{"shop.test"}}.Issue()
		c.store(fmt.Sprintf(`{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {name: cert, namespace: shop}, stringData: {tls.crt: %q, tls.key: %q}}`, cert, key))
		neighbor := strings.Replace(ingresses.route("name: a, namespace: shop", "/a/"), "rules:", "tls: [{hosts: [shop.test], secretName: cert}], rules:", 1)
		c.expect(neighbor, "", false, "adds a violation: reserved")
	})
}
