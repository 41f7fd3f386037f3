package translators_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

func TestWatchOfAHostOverTheLimitReportsAFreedPlace(t *testing.T) {
	t.Parallel()
	host := func(name string) string {
		return resource("Host", "shop/"+name, "hostname: "+name+".example.com, requestPolicy: {insecure: {action: Route}}")
	}
	input := tenantBase() + resource("Tenant", "shop", "owner: shop, namespaces: [shop], hosts: ['*.example.com'], limits: {Host: 1}") +
		resource("Listener", "platform/http", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") +
		resource("Host", "platform/www", "hostname: www.test") + // It keeps the default host away.
		host("first") + host("second")
	c, s := tenantCompiler(tenancy.Enforce), load(t, "in.yaml", input)
	c.Compile(s)
	hosts := snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: "Host"}
	first, second := s.Get(hosts, "shop", "first"), s.Get(hosts, "shop", "second")
	changed := c.Watch(second)

	unrelated, _ := parse(t, "in.yaml", resource("Service", "blog/other", "ports: [{port: 80}]"))
	s = s.Derive(unrelated, nil, nil)
	c.Compile(s)
	if _, configuration := changed(); configuration {
		t.Error("an unrelated Service counts as a change")
	}
	// The Host that takes the freed place is absent, as a rejected version would be.
	s = s.Derive(nil, []snapshot.Ref{second.Ref}, nil)
	c.Compile(s)
	c.Compile(s.Derive(nil, []snapshot.Ref{first.Ref}, nil))
	if _, configuration := changed(); !configuration {
		t.Error("the deletion of the tenant's other Host does not count as a change")
	}
}
