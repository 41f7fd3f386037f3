package endtoend

import "testing"

func TestMistakenIdentityOpensNoRoute(t *testing.T) {
	base := threeAPIs(t).with("policy", policyOn("p", allAdmins, officeOnly))
	const version, guarded = "chancery.dev/v1alpha1", "p.ipAllow"
	for _, c := range []struct{ file, from, to, running, fresh string }{
		{"policy", version, "getambassador.io/v3alpha1", guarded, "503"},
		{"policy", version, "gateway.networking.k8s.io/v1", guarded, "503"},
		{"policy", version, "v1alpha1", guarded, "503"},
		{"policy", version, "chancery.dev", guarded, "503"},
		{"policy", "apiVersion", "apiversion", guarded, "503"},
		{"policy", "kind: RoutePolicy", "Kind: RoutePolicy", guarded, "503"},
		{"policy", "kind: RoutePolicy", "", guarded, "503"},
		{"policy", "name: p\n", "nme: p\n", "503", "503"},
		{"policy", "spec:", "  spec:", guarded, "503"},
		{"policy", "spec:\n", "", guarded, "503"},
		{"admin", "apiVersion", "apiversion", guarded, "503"},
		{"admin", "kind", "Kind", guarded, "503"},
		{"admin", "getambassador.io/v3alpha1", version, guarded, "503"},
	} {
		t.Run(c.file+" "+c.to, func(t *testing.T) {
			broken := base.with(c.file, replacing(c.from, c.to)(base[c.file]))
			urls := adminURLs
			if c.file == "admin" {
				urls = "a.test:8080/admin"
			}
			running, fresh := newControlPlane(t, "", nil), newControlPlane(t, "", nil)
			running.serve(base.load(t))
			running.serve(broken.load(t))
			running.expectTreatment(running.result.Program, urls, c.running, otherURLs, "")
			fresh.expectTreatment(fresh.serve(broken.load(t)), urls, c.fresh, otherURLs, "")
			running.serve(base.load(t))
			running.expectTreatment(running.result.Program, adminURLs, "p.ipAllow")
		})
	}
}
