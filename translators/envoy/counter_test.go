package envoy

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestBucketsBelongToTheTenantOfTheirRoute(t *testing.T) {
	own := tenantRoute(t, "platform", "own", limitGuard(1))
	common := tenantRoute(t, "platform", "common", `{"localRateLimit": {"requests": 1, "intervalMillis": 60000, "perTarget": true}}`)
	own.Origins, common.Origins = []ir.Origin{{Namespace: "shop-eu"}}, []ir.Origin{{Namespace: "shop-eu"}}
	prog, e := featureProgram(own, common), NewEmitter(Options{})
	owners := func() (list []string) {
		for i, r := range tableOf(t, e.Emit(prog).Resources, prog.RouteConfigs[0].Name).VirtualHosts[0].Routes {
			id := guards.LimitID([]*ir.Route{own, common}[i].Features[0])
			owner, _, _ := strings.Cut(r.Metadata.FilterMetadata[guards.BucketMetadata].Fields[id].GetStringValue(), "/")
			list = append(list, owner)
		}
		return list
	}
	if got := owners(); !slices.Equal(got, []string{"shop-eu", "platform"}) {
		t.Errorf("without tenants, the owners are %v", got)
	}
	e.SetTenants(tenancy.New(tenancy.Strict, []string{"platform"}, []*tenancy.Tenant{{Name: "shop", Namespaces: []string{"shop-eu"}}}))
	if got := owners(); !slices.Equal(got, []string{"tenant:shop", "platform"}) {
		t.Errorf("with a tenant, the owners are %v", got)
	}
}

func TestIngressPathKeepsItsBucketWithinItsRule(t *testing.T) {
	bucket := func(position string) string {
		return guards.ShortHash(routeIdentity(&ir.Route{Name: "shop/web-" + position, Origins: []ir.Origin{{Kind: "Ingress", Namespace: "shop", Name: "web"}}}))
	}
	if bucket("0-0") != bucket("0-1") {
		t.Error("an earlier path changes the bucket")
	}
	if bucket("0-0") == bucket("1-0") {
		t.Error("the rules of two hosts share a bucket")
	}
}
