package envoy

import (
	"slices"
	"strconv"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestReplicaVersionIgnoresHistory(t *testing.T) {
	versions := func(out Output, of func(*ir.Resource) string) (list []string) {
		for _, r := range slices.Concat(out.Resources[ir.TypeRouteConfig], out.Resources[ir.TypeExtension]) {
			list = append(list, r.Name+" "+of(r))
		}
		return list
	}
	var routes []*ir.Route
	old := NewEmitter(Options{})
	for i := 40; i > 10; i-- {
		tenant := "tenant-" + strconv.Itoa(i)
		routes = append(routes, tenantRoute(t, tenant, tenant, limitGuard(i)+","+jwtGuard))
		old.Emit(featureProgram(slices.Clone(routes)...))
	}
	a, b := old.Emit(featureProgram(routes...)), NewEmitter(Options{}).Emit(featureProgram(routes...))
	if full := func(r *ir.Resource) string { return r.Version }; !slices.Equal(versions(a, full), versions(b, full)) {
		t.Fatal("the replicas have different slots")
	}
	if !slices.Equal(versions(a, ReplicaVersion), versions(b, ReplicaVersion)) {
		t.Error("replicas with the same input differ")
	}
	routes = slices.Clone(routes)
	routes[0] = tenantRoute(t, "tenant-40", "tenant-40", limitGuard(40))
	if slices.Equal(versions(a, ReplicaVersion), versions(old.Emit(featureProgram(routes...)), ReplicaVersion)) {
		t.Error("the removal of a guard changes no version")
	}
}
