package command

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const teams = "../../policies/testdata/teams"

// teamsDecisions is the documented table: object, field, decision, policy and the rule's position. Library rules have no
// line number, so that edits of the library do not break this test.
const teamsDecisions = `bank-2 spec.timeout_ms info CH-POLICY-043 timeouts library/timeouts_bounded.rego:
bank-4 spec.bypass_auth error CH-POLICY-040 bypass library/no_bypass_auth.rego:
bank-9 metadata error CH-POLICY-040 limits library/tenant_limits.rego:
news-1 spec.add_request_headers.X-Forwarded-For error CH-POLICY-040 headers library/header_safety.rego:
news-6 spec.retry_policy.num_retries warning CH-POLICY-041 retries library/retries_bounded.rego:
news-9 metadata.labels error CH-POLICY-040 owner owner.rego:11
shop-10 metadata.name error CH-POLICY-040 shop/no-tests shop-own.yaml:10
shop-3 spec.rewrite error CH-POLICY-040 bypass library/no_bypass_auth.rego:
shop-5 spec.timeout_ms error CH-POLICY-040 timeouts library/timeouts_bounded.rego:
shop-7 spec.idle_timeout_ms error CH-POLICY-040 timeouts library/timeouts_bounded.rego:
`

// decisionTable formats the policies' diagnostics, except for mutations.
func decisionTable(ds []report.Finding) string {
	var rows []string
	for _, d := range ds {
		if d.Policy == nil || d.Code == "CH-POLICY-064" {
			continue
		}
		rule := d.Policy.Rule
		if strings.HasPrefix(rule, "library/") {
			rule = strings.TrimRight(rule, "0123456789")
		} else {
			rule = filepath.Base(rule)
		}
		rows = append(rows, strings.Join([]string{d.Object.Name, d.Path, d.Severity, d.Code, d.Policy.ID, rule}, " ")+"\n")
	}
	slices.Sort(rows)
	return strings.Join(rows, "")
}

// copyTeams copies the manifests and the guardrails to temporary directories, with the ports filled in.
func copyTeams(t *testing.T, clear, backend int) (manifests, guardrails string) {
	t.Helper()
	manifests, guardrails = t.TempDir(), t.TempDir()
	for from, to := range map[string]string{"manifests": manifests, "guardrails": guardrails} {
		names, err := filepath.Glob(filepath.Join(teams, from, "*"))
		if err != nil || len(names) == 0 {
			t.Fatal("no files", err)
		}
		for _, n := range names {
			text, err := os.ReadFile(n)
			if err != nil {
				t.Fatal(err)
			}
			filled := strings.NewReplacer("PORT_CLEAR", strconv.Itoa(clear), "PORT_BACKEND", strconv.Itoa(backend)).Replace(string(text))
			if err := os.WriteFile(filepath.Join(to, filepath.Base(n)), []byte(filled), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	return manifests, guardrails
}

// TestPolicyDecisions: three tenants, 30 Mappings and nine policies give one table, from check and from compile.
func TestPolicyDecisions(t *testing.T) {
	quiet(t)
	manifests, guardrails := copyTeams(t, 8080, 9000)
	for _, args := range [][]string{
		{"check", "--envoy", "none", "--format", "json", "--policies", guardrails, manifests},
		{"compile", "--emit", "diagnostics", "--policies", guardrails, manifests},
		{"policy", "check", guardrails, "--from", manifests, "--format", "json"},
	} {
		code, out, errs := call(t, "", args...)
		var doc report.Document
		if err := json.Unmarshal([]byte(out), &doc); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, errs)
		}
		if got := decisionTable(doc.Diagnostics); code != exitErrors || got != teamsDecisions {
			t.Errorf("%v: exit code %d\n%s\nwant\n%s", args, code, got, teamsDecisions)
		}
	}
	code, out, _ := call(t, "", "compile", "--emit", "ir", "--policies", guardrails, manifests)
	if code != exitErrors || strings.Contains(out, "/bank-4/") || !strings.Contains(out, "/bank-3/") || !strings.Contains(out, `"timeoutMillis":5000`) {
		t.Errorf("exit code %d; the denied Mapping must be gone, the others there with the default timeout", code)
	}
}

// On a real Envoy, a denied Mapping returns 404 and the others are served, both before and after the policies are replaced
// in the running process. No request fails meanwhile.
//
//test:race
func TestPolicySwap(t *testing.T) {
	testenv.Envoy(t)
	quiet(t)
	p, upstream := porttest.Free(t, 5), backend(t, "up")
	manifests, guardrails := copyTeams(t, p[0], upstream)
	s := &served{t: t, dir: manifests, clear: p[0], tls: p[1], admin: p[2], health: p[3], errs: &text{}}
	s.args = gatewaytest.Ports{Health: s.health, Admin: s.admin, Ready: p[4]}.Args([]string{"serve", s.dir},
		"--policies", guardrails, "--policy-log", filepath.Join(t.TempDir(), "decisions.json"))
	s.run()
	responds := func(host, path string, want int) func() bool {
		return func() bool { code, _ := s.get(host, path); return code == want }
	}
	testenv.Eventually(t, "an admitted Mapping is served", responds("bank.example.com", "/bank-3/", 200))
	for path, want := range map[string]int{"/bank-1/": 200, "/bank-2/": 200, "/bank-4/": 404, "/bank-9/": 404} {
		if code, body := s.get("bank.example.com", path); code != want {
			t.Errorf("%s answers %d %q, want %d", path, code, body, want)
		}
	}
	if got := decisionTable(s.diagnostics()); got != teamsDecisions {
		t.Errorf("the server reports\n%s\nwant\n%s", got, teamsDecisions)
	}

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var traffic sync.WaitGroup
	var requests, failed atomic.Int64
	traffic.Go(func() {
		for ctx.Err() == nil {
			requests.Add(1)
			if code, body := s.get("news.example.com", "/news-2/"); code != 200 {
				failed.Add(1)
				t.Errorf("during the swap: %d %q", code, body)
			}
		}
	})
	replace := func(name, text string) {
		t.Helper()
		temp := filepath.Join(guardrails, "."+name)
		if err := os.WriteFile(temp, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(temp, filepath.Join(guardrails, name)); err != nil {
			t.Fatal(err)
		}
	}
	rule := func(path string) string {
		return fmt.Sprintf("# METADATA\n# custom:\n#   match: {kinds: [Mapping]}\npackage chancery.admission.more\n\ndeny contains {\"msg\": \"not today\", \"path\": \"spec.prefix\"} if input.object.spec.prefix == %q\n", path)
	}
	replace("more.rego", rule("/bank-3/"))
	testenv.Eventually(t, "the new rule denies", responds("bank.example.com", "/bank-3/", 404))
	replace("more.rego", "package chancery.admission.more\n\ndeny contains if {\n")
	testenv.Eventually(t, "a broken revision is reported", func() bool { return strings.Contains(s.errs.String(), "CH-POLICY-020") })
	if code, _ := s.get("bank.example.com", "/bank-3/"); code != 404 {
		t.Errorf("the last good revision of the policies is gone: %d", code)
	}
	replace("more.rego", rule("/bank-1/"))
	testenv.Eventually(t, "the next rule denies another", responds("bank.example.com", "/bank-1/", 404))
	testenv.Eventually(t, "the first Mapping is admitted again", responds("bank.example.com", "/bank-3/", 200))
	port := []string{"--health-port", strconv.Itoa(s.health)}
	_, out, _ := call(t, "", append([]string{"status", "--format", "json"}, port...)...)
	var now struct {
		Policies struct {
			Revisions []struct{ Digest string }
		}
	}
	if err := json.Unmarshal([]byte(out), &now); err != nil || len(now.Policies.Revisions) != 4 {
		t.Fatalf("the revisions are not reported: %v\n%s", err, out)
	}
	if code, out, errs := call(t, "", append([]string{"policy", "rollback", now.Policies.Revisions[1].Digest[:10]}, port...)...); code != exitOK || !strings.Contains(out, "active (rolled back)") {
		t.Errorf("rollback: exit code %d\n%s%s", code, out, errs)
	}
	testenv.Eventually(t, "the previous revision is active", responds("bank.example.com", "/bank-3/", 404))
	testenv.Eventually(t, "all of it", responds("bank.example.com", "/bank-1/", 200))
	cancel()
	traffic.Wait()
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"status"}, exitOK, "active (rolled back)"},
		{[]string{"status", "--format", "json"}, exitOK, `"rolledBack": true`},
		{[]string{"policy", "rollback", "none"}, exitErrors, `no stored revision matches "none"`},
		{[]string{"policy", "rollback", "--state-dir", t.TempDir()}, exitFailure, "operator.token"},
	} {
		if code, out, errs := call(t, "", append(c.args, port...)...); code != c.code || !strings.Contains(out+errs, c.want) {
			t.Errorf("%v: exit code %d\n%s%s", c.args, code, out, errs)
		}
	}
	s.stop(nil)
	s.run()
	testenv.Eventually(t, "a restart stays with the revision", responds("bank.example.com", "/bank-1/", 200))
	if code, _ := s.get("bank.example.com", "/bank-3/"); code != 404 {
		t.Errorf("after the restart: %d", code)
	}
	replace("more.rego", rule("/bank-2/"))
	testenv.Eventually(t, "the next change ends the rollback", responds("bank.example.com", "/bank-2/", 404))
	resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", s.health))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	for _, want := range []string{`chancery_policy_results_total{policy="bypass",result="deny",tenant=""}`, "chancery_policy_set_info{digest=", `chancery_policy_log_transitions_total{outcome="dropped"} 0`, `chancery_policy_evaluation_seconds_bucket{policy="more",tenant="",le="+Inf"}`,
		`chancery_policy_evaluations_total{how="evaluated",policy="more",tenant=""}`, "# TYPE chancery_policy_evaluation_seconds histogram"} {
		if err != nil || !strings.Contains(string(page), want) {
			t.Errorf("no %s among the metrics", want)
		}
	}
	s.stop(nil)
	decisions, err := os.ReadFile(s.args[len(s.args)-1])
	for _, want := range []string{`"policy":"more","from":"","to":"error","code":"CH-POLICY-040"`, `"policy":"more","from":"error","to":""`} {
		if err != nil || !strings.Contains(string(decisions), want) {
			t.Errorf("no %s in the decision log:\n%s", want, decisions)
		}
	}
	t.Logf("%d requests during the swaps, %d failed", requests.Load(), failed.Load())
}

// diagnostics fetches the server's current diagnostics.
func (s *served) diagnostics() []report.Finding {
	s.t.Helper()
	resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ambassador/v0/diag/?json=true", s.health))
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	var all map[string]json.RawMessage
	if err := json.Unmarshal(data, &all); err != nil {
		s.t.Fatalf("%v: %s", err, data)
	}
	var out []report.Finding
	if err := json.Unmarshal(all["diagnostics"], &out); err != nil {
		s.t.Fatalf("no diagnostics among %v", slices.Sorted(maps.Keys(all)))
	}
	return out
}

func TestPolicyCommands(t *testing.T) {
	quiet(t)
	manifests, guardrails := copyTeams(t, 8080, 9000)
	broken := t.TempDir()
	if err := os.WriteFile(filepath.Join(broken, "typo.rego"), []byte("package chancery.admission.typo\n\ndeny contains \"x\" if input.object.spec.prefx\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"policy", "test", guardrails}, exitOK, "3 of 3 tests passed, 100.0 % of 2 rules covered"},
		{[]string{"policy", "test", "--run", "missing", "--threshold", "90", guardrails}, exitErrors, "not covered: chancery.admission.owner.warn"},
		{[]string{"policy", "test", "--format", "junit", guardrails}, exitOK, `<testcase name="test_missing"`},
		{[]string{"policy", "test", broken}, exitFailure, ""},
		{[]string{"policy", "test", manifests}, exitUsage, ""},
		{[]string{"policy", "check", broken}, exitFailure, "typo.rego:3: error: undefined ref: input.object.spec.prefx"},
		{[]string{"policy", "check", "/no/such"}, exitUsage, ""},
		{[]string{"check", "--envoy", "none", "--policies", broken, manifests}, exitFailure, "CH-POLICY-023"},
		{[]string{"policy", "diff", broken, guardrails, "--from", manifests}, exitOK, "denied -> changed"},
		{[]string{"policy", "diff", guardrails, broken, "--from", manifests}, exitFailure, "newly denied: 8 objects of tenant bank"},
		{[]string{"policy", "diff", guardrails, guardrails, "--from", manifests}, exitOK, "no policy decision changes"},
		{[]string{"policy", "explain", guardrails, "--from", manifests, "--object", "Mapping/shop/shop-7"}, exitOK, "spec.timeout_ms: (absent) -> 5000 by default-timeout"},
		{[]string{"explain", "--policies", guardrails, manifests, "--", "http://bank.example.com/bank-3/"}, exitErrors, "spec.timeout_ms: (absent) -> 5000 by default-timeout at library/default_timeout.rego:"},
		{[]string{"explain", "--policies", guardrails, manifests, "--object", "Mapping/bank/bank-4"}, exitErrors, "bypass_auth is not allowed on /bank-4/"},
		{[]string{"policy", "schema", "input", "--kind", "Mapping"}, exitOK, `"prefix_regex"`},
		{[]string{"policy", "schema", "nothing"}, exitUsage, ""},
		{[]string{"policy", "docs", guardrails}, exitOK, "## owner"},
		{[]string{"policy", "bench", guardrails, "--from", manifests, "--rounds", "1"}, exitOK, "per object"},
	} {
		code, out, errs := call(t, "", c.args...)
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%v: exit code %d, want %d\n%s%s", c.args, code, c.code, out, errs)
		}
	}
}

//test:race
func TestAdmissionReview(t *testing.T) {
	quiet(t)
	manifests, guardrails := copyTeams(t, 8080, 9000)
	review := func(object string) string {
		return `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","request":{"uid":"u-1","operation":"UPDATE","object":` + object + `}}`
	}
	mapping := func(name, spec string) string {
		return `{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping","metadata":{"name":"` + name + `","namespace":"news","labels":{"owner":"news"}},"spec":{"hostname":"news.example.com","prefix":"/n/","service":"n"` + spec + `}}`
	}
	for name, c := range map[string]struct {
		object string
		code   int
		want   []string
	}{
		"allowed":  {mapping("new", `,"timeout_ms":10`), exitOK, []string{`"allowed": true`, `"uid": "u-1"`}},
		"changed":  {mapping("new", ``), exitOK, []string{`"allowed": true`, `"patchType": "JSONPatch"`}},
		"denied":   {mapping("new", `,"bypass_auth":true`), exitErrors, []string{`"allowed": false`, "bypass_auth is not allowed on /n/ (policy bypass, library/no_bypass_auth.rego:"}},
		"warned":   {mapping("new", `,"timeout_ms":1,"retry_policy":{"retry_on":"5xx","num_retries":9,"per_try_timeout":"1s"}`), exitOK, []string{`"warnings": [`, "9 retries exceed the limit of 3"}},
		"unusable": {mapping("new", `,"weight":"heavy"`), exitErrors, []string{`"allowed": false`, "spec.weight"}},
	} {
		code, out, errs := call(t, review(c.object), "check", "--policies", guardrails, "--admission-review", "-", manifests)
		if code != c.code {
			t.Errorf("%s: exit code %d\n%s%s", name, code, out, errs)
		}
		for _, w := range c.want {
			if !strings.Contains(out, w) {
				t.Errorf("%s: no %q in\n%s", name, w, out)
			}
		}
	}
	if code, _, _ := call(t, "[]", "check", "--admission-review", "-"); code != exitUsage {
		t.Errorf("no review: exit code %d", code)
	}
}

func TestAuditOfManifestsInPlaceOfPoliciesIsAUsageError(t *testing.T) {
	enterBranch(t, reviewedShop, fileTexts{
		"base/rule.rego":          timeoutGuardrail,
		"guardrails/fixture.yaml": deployedRoute("fixture", "fixture.example.com"),
		"guardrails/rule.rego":    "# METADATA\n# custom: {match: {kinds: [Ingress]}}\npackage chancery.admission.none\ndeny contains \"no Ingress\"\n",
	})
	expectCommand(t, "", "policy audit guardrails", exitOK, "1 policy: 0 fail")
	expectCommand(t, "", "policy audit base guardrails", exitUsage, "pass manifests with --from")
}
