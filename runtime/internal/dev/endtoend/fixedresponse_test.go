package endtoend

import "testing"

func TestFallbackDoesNotOpenAFixedResponse(t *testing.T) {
	t.Parallel()
	const open, closed = "200", "503"
	const page = "response: {status: 200, body: internal}"
	const typo = "timeouts: {request: soon}"
	responding := policyOn("page", allAdmins, page)
	base := threeAPIs(t)
	for name, c := range map[string]struct{ before, after, want string }{
		"broken new guard":  {responding, policyOn("page", allAdmins, page, "ipAllow: [office]"), closed},
		"denied new guard":  {responding, join(labelled(policyOn("page", allAdmins, page, officeOnly)), denyLabelled), closed},
		"unreadable Module": {responding, join(responding, object("Module", "ambassador", "config: 5")), closed},
		"unrelated typo":    {responding, policyOn("page", allAdmins, page, typo), open},
		"broken response":   {responding, policyOn("page", allAdmins, "response: {status: 99}"), open},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newControlPlane(t, "", nil)
			expectForwarded(t, plane.serve(base.with("p", c.before).load(t)), adminURLs, open)
			expectForwarded(t, plane.serve(base.with("p", c.after).load(t)), adminURLs, c.want)
		})
	}
	t.Run("new guard next to a typo", func(t *testing.T) {
		plane := newControlPlane(t, "", nil)
		plane.serve(base.with("p", responding).load(t))
		plane.serve(base.with("p", policyOn("page", allAdmins, page, officeOnly, typo)).load(t))
		plane.expectDiagnostic("CH-PROOF-016")
	})
	t.Run("guarded route is renamed", func(t *testing.T) {
		named := func(name string) manifests {
			return base.with("admin", object("Mapping", name, "hostname: a.test, prefix: /admin, service: web")).
				with("p", join(policyOn("page", "Mapping/"+name, page), policyOn("p", "Mapping/admin", officeOnly)))
		}
		plane := newControlPlane(t, "", nil)
		plane.serve(named("admin").load(t))
		expectForwarded(t, plane.serve(named("v2").load(t)), "a.test:8080/admin", closed)
	})
}
