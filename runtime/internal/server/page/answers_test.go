package page

import (
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

// officeSite admits only the office's addresses.
func officeSite(t *testing.T) State {
	return site(t, mapping("app/web", "prefix: /, service: web"),
		objecttest.Manifest("Module", "default/ambassador", "config: {ip_allow: [{remote: 192.0.2.0/24}]}"))
}

func TestUndecidedRequestNamesTheFormField(t *testing.T) {
	t.Parallel()
	expectText(t, officeSite(t), "?url=http://shop.test:8080/", "undecided", `fill in the field "Client address"`, "!--client-address")
}

func TestUnknownPolicyHasNoCounts(t *testing.T) {
	t.Parallel()
	s := site(t)
	s.Policies = []Policy{{ID: "slow", Status: "accepted"}}
	expectText(t, s, "?policy=slo", `There is no policy "slo".`, "!0 failing")
	expectText(t, s, "?policy=slow", "Policy slow: 0 failing", "!There is no policy")
}

func TestIPListHasItsFieldName(t *testing.T) {
	t.Parallel()
	s := officeSite(t)
	expectText(t, s, "?view=routes", "public ipAllow allow 192.0.2.0/24")
	expectText(t, s, "?object=Mapping/app/web", "Guards ipAllow Route")
	expectText(t, s, "?url=http://shop.test:8080/&headers=host:shop.test&client=10.0.0.1", "rejected by ipAllow", "Guards ipAllow Route")
}

func TestTeamWithoutATenantIsNamedForItsNamespace(t *testing.T) {
	t.Parallel()
	s := site(t, mapping("app/web", "prefix: /, service: web"), mapping("blog/web", "prefix: /blog/, service: web"))
	expectText(t, s, "?view=summary", "namespace app 1 0 0 0 0", "namespace blog 1 0 0 0 0", "!no tenant")
	expectText(t, s, "?view=routes", "namespace app Mapping/app/web")
}

func TestSkippedObjectsExplainWhyTheAuditDiffers(t *testing.T) {
	t.Parallel()
	s := site(t, mapping("app/web", "prefix: /, service: web"))
	web := snapshot.Ref{Group: "getambassador.io", Kind: "Mapping", Namespace: "app", Name: "web"}
	s.Policies = []Policy{{ID: "slow", Status: "accepted"}}
	s.Coverage.Policies = map[string]*coverage.Policy{"slow": {Objects: map[coverage.Outcome][]*coverage.Object{coverage.Skipped: {{Ref: web}}}}}
	const note = "chancery policy audit uses a placeholder for a Secret that its files lack"
	expectText(t, s, "?policy=slow&result=skipped", note)
	expectText(t, s, "?object=Mapping/app/web", note)
	expectText(t, s, "?policy=slow&result=failing", "!"+note)
}
