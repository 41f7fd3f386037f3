package command

import (
	"cmp"
	"encoding/json"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// commandCase is a command line in a repository, and its result.
type commandCase struct {
	name, line string
	// files add to the repository, and dir is the working directory.
	files          fileTexts
	dir            string
	exit           int
	want, unwanted []string
}

func runCommands(t *testing.T, repository fileTexts, cases []commandCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			enterBranch(t, repository, c.files)
			t.Chdir(cmp.Or(c.dir, "."))
			out := expectCommand(t, "", c.line, c.exit, c.want...)
			for _, text := range c.unwanted {
				if strings.Contains(out, text) {
					t.Errorf("the output has %q:\n%s", text, out)
				}
			}
		})
	}
}

var loginPolicy = yamlObject("chancery.dev/v1alpha1", "Policy", "name: login, namespace: default", "spec: {library: require_auth}")

//test:race
func TestDiscoverReadsEachEnvironment(t *testing.T) {
	login, tests := fileTexts{"rules/login.yaml": loginPolicy}, fileTexts{"tests/a.yaml": officeTest}
	otherOffice := fileTexts{"tests/a.yaml": officeTest, "shop/dev/office.yaml": officeGuard("shop", "198.51.100.0/24")}
	withGap := fileTexts{"tests/a.yaml": officeTest, "rules/a.rego": timeoutGuardrail, "platform/blog.yaml": setRoute}
	configured := fileTexts{"rules/login.yaml": loginPolicy, "chancery.yaml": "policies: rules"}
	traefik := fileTexts{"rules/a.rego": timeoutGuardrail, "platform/a.yaml": yamlObject("traefik.io/v1alpha1", "IngressRoute", "name: a", "spec: {}")}
	cache := fileTexts{".gitignore": ".cache", ".cache/a/kustomization.yaml": "resources: [missing.yaml]"}
	const both, request = "(environments: dev, prod)", " -- http://shop.example.com/"
	cases := []commandCase{
		{name: "no input", line: "check", want: []string{"2 routes checked\nenvironments: dev, prod\n"}},
		{name: "one environment", line: "check --environment prod", want: []string{"1 route checked"}, unwanted: []string{"environments"}},
		{name: "unknown environment", line: "check --environment qa", exit: exitUsage, want: []string{"must be one of dev, prod"}},
		{name: "named overlay", line: "check --discover shop/prod --with platform", want: []string{"1 route checked"}},
		{name: "ignored directory", line: "check", files: cache},
		{name: "no manifests", line: "check", files: fileTexts{"notes/a.txt": ""}, dir: "notes", exit: exitUsage},
		{name: "worst result", line: "check", files: fileTexts{"shop/dev/office.yaml": officeGuard("shop", "office")}, exit: exitErrors, want: []string{"(environments: dev)"}},
		{name: "settings of the root", line: "check --with ../platform", files: configured, dir: "shop", exit: exitErrors, unwanted: []string{"not read"}},
		{name: "audit", line: "policy audit rules", files: login, exit: exitErrors, want: []string{"1 fail, 0 skipped", both}},
		{name: "audit as JSON", line: "policy audit rules --format json", files: login, exit: exitErrors, want: []string{`"environments": [`}},
		{name: "audit without a policy", line: "policy audit", exit: exitUsage, want: []string{"there is no policy"}},
		{name: "environment without a policy", line: "policy audit", files: fileTexts{"shop/dev/office.yaml": loginPolicy}, exit: exitErrors, want: []string{"its environment has no policy"}},
		{name: "audit of an unknown kind", line: "policy audit rules", files: traefik, exit: exitUsage, want: []string{"does not know the kind IngressRoute"}},
		{name: "policy check", line: "policy check rules --discover", files: login, exit: exitErrors, want: []string{"1 error; 1 policy", both}},
		{name: "policy check without input", line: "policy check rules", files: login},
		{name: "policy test", line: "policy test rules --discover", files: login, exit: exitErrors, want: []string{"authentication", both}},
		{name: "equal test results", line: "test --tests tests --coverage", files: tests, want: []string{"1 of 1 test passed; 1 of 1 route rule reached"}},
		{name: "different test results", line: "test --tests tests", files: otherOffice, exit: exitErrors, want: []string{"FAIL: office (environments: dev)", "--environment=dev"}},
		{name: "explain needs an environment", line: "explain" + request, exit: exitUsage, want: []string{"--environment with one of dev, prod"}},
		{name: "explain", line: "explain --environment prod" + request, want: []string{"HTTPRoute/default/shop"}},
		{name: "standard input", line: "check --discover -", exit: exitUsage, want: []string{"standard input"}},
		{name: "baseline", line: "check --discover --baseline shop .", exit: exitUsage, want: []string{"--baseline"}},
		{name: "admission review", line: "check --discover --admission-review a.json", exit: exitUsage, want: []string{"cannot be combined"}},
		{name: "values alone", line: "check --values a.yaml .", exit: exitUsage, want: []string{"--values requires --discover"}},
	}
	for _, line := range []string{"check", "test --tests tests", "explain --environment dev" + request, "policy audit rules", "policy check rules --discover"} {
		cases = append(cases, commandCase{name: "gap in " + line, line: line, files: withGap, exit: exitUsage, want: []string{"INCOMPLETE: not checked: "}})
	}
	for _, format := range []string{"text", "junit", "sarif", "github", "tap"} {
		cases = append(cases, commandCase{name: "check as " + format, line: "check --format " + format, files: configured, exit: exitErrors, want: []string{both}})
	}
	for _, format := range []string{"csv", "html", "sarif"} {
		cases = append(cases, commandCase{name: "audit as " + format, line: "policy audit --format " + format, files: configured, exit: exitErrors, want: []string{both}})
	}
	runCommands(t, overlayRepository, cases)
}

func TestDiscoverRunsARendererWithoutGit(t *testing.T) {
	enterRepository(t)
	writeTexts(t, reviewedShop)
	code, _, errs := call(t, "", "check", "--envoy=none", "--render", "cat base/*")
	if code != 0 || !strings.Contains(errs, "1 route checked") {
		t.Errorf("exit %d:\n%s", code, errs)
	}
}

func TestDiscoverAndOtherGateways(t *testing.T) {
	runCommands(t, fileTexts{"a.yaml": nginxIngress("a", "/", "auth-type: digest")}, []commandCase{
		{name: "adopted by discovery", line: "check", exit: exitUsage, want: []string{"INCOMPLETE"}, unwanted: []string{"error:"}},
		{name: "missing Secret", line: "check", want: []string{"warning"},
			files: fileTexts{"a.yaml": strings.Replace(nginxIngress("a", "/"), "rules:", "tls: [{hosts: ['*.test'], secretName: missing}], rules:", 1)}},
		{name: "accepted", line: "check --allow-unchecked a.yaml"},
		{name: "adopted by the user", line: "check --adopt-ingress-classes nginx", exit: exitErrors},
		{name: "help for a class", line: "check .", want: []string{"or use --discover"}},
		{name: "help for a chart", line: "check chart", files: chartRepository, want: []string{"or use --discover"}},
		{name: "no help for a Gateway", line: "check base/shop.yaml", files: reviewedShop, unwanted: []string{"--discover"}},
	})
}

// expectErrorsOfReview checks that check --discover lists the errors that review counts, with a guardrail that denies each route.
func expectErrorsOfReview(t *testing.T, flags string, repository ...fileTexts) {
	enterBranch(t, append(repository, fileTexts{"rules/login.yaml": loginPolicy, "broken/a.yaml": brokenMapping})...)
	writeTexts(t, fileTexts{"chancery.yaml": "# With changed rules, review skips no environment."})
	var got struct {
		Existing    struct{ Errors int }
		Diagnostics []struct {
			Severity     string
			Environments []string
		}
	}
	for _, line := range []string{"review --base main", "check --discover"} {
		_, out, errs := call(t, "", strings.Fields(line+" --envoy none --policies rules --format json "+flags)...)
		if err := json.Unmarshal([]byte(out), &got); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, errs)
		}
	}
	listed := 0
	for _, d := range got.Diagnostics {
		if d.Severity == "error" {
			listed += max(1, len(d.Environments))
		}
	}
	if listed != got.Existing.Errors || listed < 2 {
		t.Errorf("check lists %d errors, and review counts %d; want the same, and at least 2", listed, got.Existing.Errors)
	}
}

func TestDiscoverListsTheErrorsThatReviewCounts(t *testing.T) {
	for name, repository := range map[string]fileTexts{"plain": reviewedShop, "overlays": overlayRepository, "fleet": fleet, "other gateways": otherGatewaysRepository} {
		t.Run(name, func(t *testing.T) { expectErrorsOfReview(t, "", repository) })
	}
}

func TestDiscoverRendersCharts(t *testing.T) {
	addToPath(t, kubetest.Helm(t))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Run("each values file", func(t *testing.T) { expectErrorsOfReview(t, "", chartRepository) })
	t.Run("named values", func(t *testing.T) { expectErrorsOfReview(t, "--values chart/values-prod.yaml", chartRepository) })
	t.Run("release", func(t *testing.T) { expectErrorsOfReview(t, "", fleet, blogChart) })
}

func TestUnusedConfigurationIsReported(t *testing.T) {
	rego, silent := fileTexts{"rules/a.rego": timeoutGuardrail}, []string{"note:", "warning"}
	const options = "# METADATA\n# custom: {enforcement: warn}\n"
	guest := wasmtest.Replying(wasmtest.Manifest(), wasmtest.Reply{})
	runCommands(t, reviewedShop, []commandCase{
		{name: "Rego", line: "check --fail-on-warning .", files: rego, want: []string{"rules/a.rego has no effect; pass --policies rules"}},
		{name: "Rego in a review", line: "review --base main", files: rego, want: []string{"rules/a.rego has no effect"}},
		{name: "loaded Rego", line: "check --policies rules .", files: rego, unwanted: silent},
		{name: "excluded Rego", line: "check --exclude rules .", files: rego, unwanted: silent},
		{name: "chancery.yml", line: "check base", files: fileTexts{"chancery.yml": ""}, want: []string{"note: chancery.yml is not read"}},
		{name: "settings of the root", line: "check .", files: fileTexts{"chancery.yaml": ""}, dir: "base", want: []string{"note: ../chancery.yaml is not read"}},
		{name: "settings that are read", line: "check base", files: fileTexts{"chancery.yaml": ""}, unwanted: silent},
		{name: "settings of a Wasm module", line: "check --modules m base", files: fileTexts{"m/a.wasm": string(guest.Bytes()), "m/a.yaml": "settings: {}"},
			want: []string{"m/a.yaml: warning", "a.json"}},
		{name: "option outside custom", line: "policy check a.rego", files: fileTexts{"a.rego": "# METADATA\n# enforcement: warn\n" + timeoutGuardrail},
			want: []string{"enforcement has no effect outside custom"}},
		{name: "option on a rule", line: "policy check a.rego", files: fileTexts{"a.rego": strings.Replace(timeoutGuardrail, "deny", options+"deny", 1)},
			want: []string{"a.rego:3: warning: METADATA: enforcement has no effect on a rule"}},
		{name: "option in its place", line: "policy check a.rego", files: fileTexts{"a.rego": options + timeoutGuardrail}, unwanted: silent},
	})
}

func TestCommandLineHabits(t *testing.T) {
	for line, c := range map[string]struct {
		exit int
		want string
	}{
		"--version":                         {0, "chancery " + Version},
		"check --folow":                     {exitUsage, `did you mean "--follow"`},
		"check --policy a":                  {exitUsage, `did you mean "--policies"`},
		"explain CH-POLICY-040":             {0, "CH-POLICY-040: Object denied by a policy\n"},
		"explain CH-POLICY-999":             {exitUsage, "there is no diagnostic code"},
		"policy schema route --format text": {0, "\ninput.route.backends[_].port  number"},
		"policy schema --format text":       {0, "\ndata.chancery.index.services[_].name  string\n"},
	} {
		t.Run(line, func(t *testing.T) { expectCommand(t, "", line, c.exit, c.want) })
	}
}
