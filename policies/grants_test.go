package policies_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestGrantsKeepTheirPointerUntilTheyChange(t *testing.T) {
	t.Parallel()
	supply := &policies.Supply{Objects: parse(t, "", shopTenant)}
	r := policies.NewGrantReader(policies.Options{Tenancy: tenancy.Enforce, ClusterDomain: "example.test", Supply: func() *policies.Supply { return supply }})
	first := r.Read(snapshot.Empty())
	if first == nil || first.ClusterDomain != "example.test" {
		t.Fatalf("got %+v, want the grants of the supplied Tenant", first)
	}
	testenv.Same(t, "same after a new Namespace", r.Read(snapshotOf(t, namespaceWith("blog", ""))) == first, true)
	testenv.Same(t, "same after a new Tenant", r.Read(snapshotOf(t, doc(ownV1, "Tenant", "/blog", "owner: o, namespaces: [blog]"))) == first, false)
}

func TestTenantWithAPlatformNamespaceIsReported(t *testing.T) {
	t.Parallel()
	install(t, policies.Options{Tenancy: tenancy.Enforce}, doc(ownV1, "Tenant", "/shop", "owner: o, namespaces: [platform]")).
		expect(`warning 006 shop: "platform" is a platform namespace, so its objects are not isolated`)
}

func TestOnlyEntitledObjectsCompeteAcrossOwners(t *testing.T) {
	t.Parallel()
	mappingTo := func(id, host string) string { return doc(emissaryV3, "Mapping", id, host+", prefix: /, service: web") }
	const byName, byHeader = "hostname: shop.test", "headers: {':authority': shop.test}"
	const lost = "error 070 b: Mapping/platform/a of the platform has the same claim and is older"
	for name, c := range map[string]struct {
		mode         tenancy.Mode
		first, later string
		// carrier is the namespace of the Service whose annotation has the first object.
		carrier string
		want    []string
	}{
		"both are entitled":      {tenancy.Enforce, mappingTo("platform/a"+older, byName), mappingTo("shop/b"+newer, byName), "", []string{lost}},
		"authority header":       {tenancy.Enforce, mappingTo("platform/a"+older, byName), mappingTo("shop/b"+newer, byHeader), "", []string{lost}},
		"namespace of no tenant": {tenancy.Enforce, mappingTo("blog/a"+older, byName), mappingTo("shop/b"+newer, byName), "", nil},
		"the same, strict":       {tenancy.Strict, mappingTo("blog/a"+older, byName), mappingTo("shop/b"+newer, byName), "", nil},
		"impersonation":          {tenancy.Enforce, mappingTo("platform/a"+older, byName), mappingTo("shop/b"+newer, byName), "shop", nil},
	} {
		t.Run(name, func(t *testing.T) {
			objects := parse(t, "", c.first+c.later+shopTenant)
			if c.carrier != "" {
				objects[0].Parent = objectOf(t, service(c.carrier+"/carrier", ""))
			}
			_, found := policies.New(policies.Options{Tenancy: c.mode, Namespaces: []string{"platform"}}).Admit(snapshot.Empty().Derive(objects, nil, nil))
			testenv.EqualLines(t, policyMessages(found), c.want...)
		})
	}
}

func TestPlatformsModuleTakesPrecedenceOverAnOlderOne(t *testing.T) {
	t.Parallel()
	module := func(id string) string { return doc(emissaryV3, "Module", id, "config: {}") }
	install(t, policies.Options{}, shopTenant+module("shop/ambassador"+older)+module("platform/ambassador"+newer)).
		expect("error 070 ambassador: Module/platform/ambassador of the platform has the same claim and takes precedence")
}

func TestLostClaimEndsWithTheLastTenant(t *testing.T) {
	t.Parallel()
	// The exception keeps the Admitter active.
	in := install(t, policies.Options{}, shopTenant+rootMapping("platform/a"+older, "")+rootMapping("shop/b"+newer, "")+waiver("p", "Mapping", "shop"))
	loser := in.object("Mapping/shop/b").Ref
	testenv.Same(t, "denied", in.Verdict(loser).Denied, true)
	in.remove("Tenant/shop")
	testenv.Same(t, "denied without the Tenant", in.Verdict(loser).Denied, false)
	testenv.Same(t, "merges without the Tenant", len(in.MergesOf(loser)), 0)
}
