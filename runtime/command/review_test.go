package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

type fileTexts = map[string]string

// reviewedShop has one guarded route in plain manifests.
var reviewedShop = fileTexts{
	"base/gateway.yaml": fleet["cluster/gateway.yaml"],
	"base/shop.yaml":    deployedRoute("shop", "shop.example.com"),
	"base/office.yaml":  officeGuard("shop", "192.0.2.0/24"),
}

const (
	timeoutGuardrail = "package chancery.route.timeout\n\ndeny contains \"the timeout is too long\" if input.route.timeout_ms > 60000\n"
	slowRoute        = "sed -i 's/rules: ../&timeouts: {request: 90s}, /' base/shop.yaml"
	officeTest       = "tests:\n- {name: office, request: {url: 'http://shop.example.com/', clientAddress: 192.0.2.7}, expect: {backend: 'shop.default:80'}}\n"
)

// reviewCase is a pull request and its result.
type reviewCase struct {
	name string
	// base adds to the files of the main branch, and change to those of the working tree. script runs after that.
	base, change fileTexts
	script       string
	// args default to "base", which is a directory.
	args           string
	exit           int
	want, unwanted []string
}

func runShell(t testing.TB, script string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "sh", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func writeTexts(t testing.TB, texts fileTexts) {
	t.Helper()
	for name, text := range texts {
		if err := cmp.Or(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// enterBranch makes the working directory a git repository whose branch main has the files, and switches to a new branch.
func enterBranch(t *testing.T, texts ...fileTexts) {
	t.Helper()
	enterRepository(t)
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	t.Setenv("GIT_CONFIG_GLOBAL", writeFile(t, "gitconfig",
		"[user]\nname = test\nemail = test@example.com\n[protocol \"file\"]\nallow = always\n[maintenance]\nauto = false\n"))
	for _, each := range texts {
		writeTexts(t, each)
	}
	runShell(t, "git init -q -b main --template= && git add -A && git commit -qm base && git switch -qc change")
}

func runReviews(t *testing.T, repository fileTexts, cases []reviewCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			enterBranch(t, repository, c.base)
			writeTexts(t, c.change)
			runShell(t, c.script)
			out := expectCommand(t, "", "review --base main "+cmp.Or(c.args, "base"), c.exit, c.want...)
			for _, text := range append(c.unwanted, "chancery-review-") {
				if strings.Contains(out, text) {
					t.Errorf("the report has %q:\n%s", text, out)
				}
			}
		})
	}
}

// onMain returns a script that commits an edit to main, which leaves the branch behind.
func onMain(script string) string {
	return "git switch -q main; " + script + "; git add -A; git commit -qm later; git switch -q change; "
}

func TestReviewVerdicts(t *testing.T) {
	broken := fileTexts{"base/broken.yaml": brokenMapping}
	orphan := strings.Replace(deployedRoute("blog", "blog.example.com"), "name: public", "name: elsewhere", 1)
	otherID := fileTexts{"base/a.yaml": brokenMapping + "  ambassador_id: [other]\n"}
	tests := fileTexts{"tests/shop.yaml": officeTest}
	runReviews(t, reviewedShop, []reviewCase{
		{name: "removed guard", script: "rm base/office.yaml", exit: exitErrors,
			want: []string{"Failed: access widens. 1 route compared.\n", "RoutePolicy/default/shop is removed", "Defaults: --gateway-service-template=chancery --discover\n"}},
		{name: "removed route", script: "rm base/office.yaml base/shop.yaml", want: []string{"removed HTTPRoute/default/shop (shop.example.com)"}},
		{name: "narrowed route", script: "sed -i 's,rules: ..,&matches: [{path: {value: /cart}}]\\, ,' base/shop.yaml",
			want: []string{"1 route can reject requests.", "matches.path: PathPrefix / -> PathPrefix /cart"}},
		{name: "route for all hosts", script: "sed -i s/hostnames/hostname/ base/shop.yaml", exit: exitErrors, want: []string{"New errors"}, unwanted: []string{"no longer"}},
		{name: "new error", change: broken, exit: exitErrors, want: []string{"Failed: 1 new error", "\nbase/broken.yaml:"}},
		{name: "old error", base: broken, script: slowRoute, want: []string{"Passed.", "Also in the base: 1 error"}, unwanted: []string{"broken"}},
		{name: "new gap", change: fileTexts{"base/blog.yaml": setRoute}, exit: exitUsage, want: []string{"Incomplete: 1 edit not compared", "--with"}},
		{name: "accepted gap", change: fileTexts{"base/blog.yaml": setRoute}, args: "base --allow-unchecked base/blog.yaml", want: []string{"Accepted gaps"}},
		{name: "no route compared", base: fileTexts{"a.yaml": setRoute}, args: "a.yaml", exit: exitUsage, want: []string{"no route of the input could be compared", "--with"}},
		{name: "no route", args: "base/gateway.yaml", want: []string{"0 routes compared."}},
		{name: "root Application of a fork", base: fileTexts{"root.yaml": fleet["cluster/shop.yaml"]}, args: "root.yaml", exit: exitUsage, want: []string{"--local-copy"}},
		{name: "error that is also a gap", script: "sed -i s/public/pubic/ base/shop.yaml", exit: exitErrors, unwanted: []string{"warning: Gateway/edge/pubic"}},
		{name: "route of an unknown kind", change: fileTexts{"base/a.yaml": yamlObject("traefik.io/v1alpha1", "IngressRoute", "name: a", "spec: {}")}, exit: exitUsage},
		{name: "other installation", change: otherID, exit: exitUsage, want: []string{"--ambassador-id"}},
		{name: "selected installation", change: otherID, args: "base --ambassador-id default"},
		{name: "passed test", base: tests, args: "base --tests tests", want: []string{"Passed. 1 route compared, 1 test passed."}},
		{name: "failed test", base: tests, script: "sed -i s/192.0.2.7/198.51.100.7/ tests/*", args: "base --tests tests", exit: exitErrors,
			want: []string{"1 failed test", "tests/shop.yaml:2: FAIL: office", "changed: tests/shop.yaml"}, unwanted: []string{"--base"}},
		{name: "undecided test", base: tests, script: "sed -i 's/, clientAddress: 192.0.2.7//' tests/*", args: "base --tests tests", exit: exitUsage, want: []string{"UNDECIDED"}},
		{name: "deleted tests", base: tests, script: "rm -r tests", args: "base --tests tests", exit: exitUsage, want: []string{"removed: tests/shop.yaml"}},
		{name: "comments only", script: "rm base/office.yaml", args: "base --fail-on none", want: []string{"Failed (ignored by --fail-on): access widens"}},
		{name: "selected check", change: fileTexts{"base/blog.yaml": orphan}, script: "rm base/office.yaml", args: "base --fail-on errors,gaps", exit: exitUsage},
		{name: "unknown check", args: "base --fail-on none,access", exit: exitUsage, want: []string{"must be none, or a list"}},
		{name: "two Gateways on one port", script: "sed s/public/second/ base/gateway.yaml > base/second.yaml", want: []string{"Passed."}},
		{name: "excluded on both sides", base: fileTexts{"base/drafts/blog.yaml": orphan}, args: "base --exclude base/drafts", unwanted: []string{"blog"}},
		{name: "edit of --with", script: "sed -i s,192.0.2.0/24,192.0.0.0/8, base/office.yaml", args: "base/shop.yaml --with base", exit: exitErrors, want: []string{"access widens"}},
		{name: "overlay", base: fileTexts{"prod/kustomization.yaml": "resources: [../base]", "base/kustomization.yaml": "resources: [gateway.yaml, shop.yaml, office.yaml]"},
			script: "sed -i 's/, office.yaml//' base/kustomization.yaml", args: "prod", exit: exitErrors, want: []string{"access widens", "--follow"}},
	})
}

func TestReviewTakesRulesFromTheBaseBranch(t *testing.T) {
	testenv.Integration(t)
	rules := fileTexts{"chancery.yaml": "policies: guardrails\n", "guardrails/timeout.rego": timeoutGuardrail}
	violated := maps.Clone(rules)
	violated["guardrails/timeout.rego"] = strings.Replace(timeoutGuardrail, "> 60000", ">= 0", 1)
	addRules := "mkdir guardrails; echo 'policies: guardrails' > chancery.yaml; echo '" + timeoutGuardrail + "' > guardrails/timeout.rego"
	runReviews(t, reviewedShop, []reviewCase{
		{name: "relaxed guardrail", base: rules, script: slowRoute + "; sed -i s/60000/99000/ guardrails/*", exit: exitErrors,
			want: []string{"error: the timeout is too long", " at guardrails/timeout.rego:3", "changed: guardrails/timeout.rego"}},
		{name: "violation of both versions", base: rules, script: slowRoute + "; sed -i '1i # why' guardrails/*", exit: exitErrors, want: []string{"1 new error"}},
		{name: "deleted settings", base: rules, script: slowRoute + "; rm chancery.yaml", exit: exitErrors, want: []string{"too long", "removed: chancery.yaml"}},
		{name: "guardrails replaced by a link", base: rules, script: slowRoute + "; rm -r guardrails; ln -s . guardrails", exit: exitErrors, want: []string{"too long"}},
		{name: "own acceptance", change: fileTexts{"chancery.yaml": "allow-unchecked: ['*']\n", "base/a.yaml": traefikRoute},
			exit: exitUsage, want: []string{"1 edit not compared", "added: chancery.yaml"}},
		{name: "invalid settings", change: fileTexts{"chancery.yaml": "polices: guardrails\n"}, exit: exitErrors, want: []string{"is not a known setting"}},
		{name: "proposed source outside", change: fileTexts{"chancery.yaml": "policies: /no/such,http://127.0.0.1:1/rules\n"}, want: []string{"Passed."}},
		{name: "stricter guardrail", base: rules, change: violated, exit: exitErrors, want: []string{"with the changed rules: the timeout is too long"}},
		{name: "broken guardrail", base: rules, script: "echo 'deny contains' >> guardrails/timeout.rego", exit: exitErrors, want: []string{"with the changed rules"}},
		{name: "deleted guardrails", base: rules, script: "rm -r guardrails", exit: exitErrors, want: []string{"CH-FILE-501"}},
		{name: "first rules", change: rules, want: []string{"added: chancery.yaml\nadded: guardrails/timeout.rego"}},
		{name: "first rules by flag", change: rules, args: ". --config chancery.yaml --policies guardrails", want: []string{"Passed."}},
		{name: "first rules deny", change: violated, exit: exitErrors, want: []string{"with the changed rules"}},
		{name: "empty second source", base: fileTexts{"guardrails/timeout.rego": timeoutGuardrail, "more/.gitkeep": ""}, script: slowRoute,
			args: "base --policies more,guardrails", exit: exitErrors, want: []string{"too long"}},
		{name: "misspelled source", args: "base --policies gaurdrails", exit: exitUsage, want: []string{"gaurdrails"}},
		{name: "old violation", base: violated, script: "sed -i '1i # why' guardrails/*", want: []string{"Also in the base: 1 error"}},
		{name: "old violation of an edited route", base: violated, script: slowRoute, exit: exitErrors, want: []string{"too long"}},
		{name: "rules added since the merge base", script: onMain(addRules) + slowRoute, exit: exitErrors, want: []string{"too long"}, unwanted: []string{"Changed rules"}},
		{name: "rules relaxed since the merge base", base: violated, script: onMain("sed -i 's/>= 0/> 1/' guardrails/*") + "echo '# why' >> guardrails/timeout.rego"},
		{name: "rules in another clone", script: "git init -q platform; (cd platform; " + addRules + "); " + slowRoute, args: "base --policies platform/guardrails",
			exit: exitErrors, want: []string{"error: the timeout"}, unwanted: []string{"Changed rules"}},
		{name: "first Wasm module", change: fileTexts{"modules/a.wasm": "invalid"}, args: "base --modules modules", exit: exitErrors,
			want: []string{"added: modules/a.wasm", "CH-FILE-503"}},
		{name: "broken Wasm module", base: fileTexts{"modules/a.wasm": "invalid"}, args: "base --modules modules", exit: exitErrors, want: []string{"\nmodules/a.wasm: error"}},
		{name: "Tenant", change: fileTexts{"base/tenant.yaml": yamlObject("chancery.dev/v1alpha1", "Tenant", "name: blog, namespace: default", "spec: {owner: blog, namespaces: [blog]}")},
			exit: exitErrors, want: []string{"Rules that may loosen\nadded: Tenant/"}},
	})
}

func TestReviewReadsGit(t *testing.T) {
	testenv.Integration(t)
	// The guard moves to a submodule on main.
	const submodule = "git init -q ../guards; mv base/office.yaml ../guards; git -C ../guards add -A; git -C ../guards commit -qm guard; " +
		"git submodule -q add \"$PWD/../guards\" base/guards; git commit -qam submodule; git branch -qf main; "
	const widened = "sed -i s,192.0.2.0/24,192.0.0.0/8, base/guards/office.yaml; git -C base/guards commit -qam wider; git commit -qam update; "
	runReviews(t, reviewedShop, []reviewCase{
		{name: "branch behind its base", script: onMain("sed -i s,/24,/28, base/office.yaml") + slowRoute, want: []string{"Passed."}},
		{name: "export-ignore", base: fileTexts{".gitattributes": "base/office.yaml export-ignore\n"}, script: "git rm -q base/office.yaml; git commit -qm open",
			exit: exitErrors, want: []string{"RoutePolicy/default/shop is removed"}},
		{name: "path that the base lacks", script: "cp -r base staging", args: "staging", exit: exitErrors, want: []string{"exposed", "added HTTPRoute/default/shop"}},
		{name: "path that the working tree lacks", script: "mv base renamed", exit: exitUsage, want: []string{"no such file"}},
		{name: "path outside", args: "..", exit: exitUsage, want: []string{"is not in the repository"}},
		{name: "unchanged submodule", script: submodule, want: []string{"Passed."}, unwanted: []string{"Changed routes"}},
		{name: "unchanged submodule with --follow", script: submodule, args: "base --follow", want: []string{"Passed."}, unwanted: []string{"Changed routes"}},
		{name: "updated submodule", script: submodule + widened, exit: exitErrors, want: []string{"access widens"}},
		{name: "unchanged empty submodule", script: submodule + "git submodule -q deinit --all", args: "base --follow", want: []string{"Passed."}},
		{name: "updated empty submodule", script: submodule + widened + "git submodule -q deinit --all", exit: exitUsage, want: []string{"git submodule update"}},
		{name: "guardrails in an empty submodule", script: submodule + "git submodule -q deinit --all", args: "base --policies base/guards/rules",
			exit: exitUsage, want: []string{"git submodule update"}},
	})

	t.Run("each error has the command that fixes it", func(t *testing.T) {
		for _, clone := range []string{"--depth 1", "--depth 1 --no-single-branch", "--single-branch"} {
			enterBranch(t, reviewedShop)
			dir := t.TempDir()
			runShell(t, onMain("touch later")+"git rm -q base/office.yaml; git commit -qm open; git clone -q "+clone+` "file://$PWD" `+dir)
			t.Chdir(dir)
			_, fix, _ := strings.Cut(expectCommand(t, "", "review --base origin/main base", exitUsage, "run: git fetch"), "run: ")
			runShell(t, fix)
			expectCommand(t, "", "review --base origin/main base", exitErrors, "access widens")
			expectCommand(t, "", "review --base main base", exitUsage, "pass origin/main")
		}
	})

	t.Run("nothing is changed, left or run", func(t *testing.T) {
		enterBranch(t, reviewedShop)
		runShell(t, `rm base/office.yaml; mkdir -p .git/hooks tmp .cache/venv/lib/python3/site-packages/envoy/_bin
			git config core.splitIndex true; git config core.fsmonitor "$PWD/.git/hooks/monitor"
			for f in .git/hooks/post-checkout .git/hooks/post-index-change .git/hooks/monitor .cache/venv/lib/python3/site-packages/envoy/_bin/envoy; do
				printf '#!/bin/sh\necho $0 >> %s/ran\n' "$PWD" > $f; chmod +x $f
			done`)
		const state = "find . | sort; find . -type f | sort | xargs cat | cksum"
		before := runShell(t, state)
		t.Setenv("TMPDIR", strings.TrimSpace(runShell(t, "pwd"))+"/tmp")
		if code, out, errs := call(t, "", "review", "--base", "main", "base"); code != exitErrors {
			t.Errorf("exit %d, want %d\n%s%s", code, exitErrors, out, errs)
		}
		if after := runShell(t, state); after != before {
			t.Errorf("the repository had\n%s\nand has\n%s", before, after)
		}
	})
}

func TestReviewFollowsFluxAndArgoCD(t *testing.T) {
	args := "cluster --offline --helm " + kubetest.Helm(t)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	repository := maps.Clone(fleet)
	maps.Copy(repository, blogChart)
	secret := fileTexts{
		"cluster/vars.yaml": yamlObject("v1", "Secret", "name: vars, namespace: flux-system", "stringData: {DOMAIN: hidden.example, OFFICE: 192.0.2.0/24}"),
		"cluster/wiki.yaml": strings.Replace(fleet["cluster/wiki.yaml"], "ConfigMap", "Secret", 1),
	}
	const openWiki = "sed -i s,../office,, cluster/wiki.yaml"
	runReviews(t, repository, []reviewCase{
		{name: "no effect", script: "echo text > README.md", args: args, want: []string{"Passed. 3 routes compared.\nDefaults: --follow "}},
		{name: "Flux", script: openWiki, args: args, exit: exitErrors, want: []string{"GET http://wiki.example.com/"}},
		{name: "Argo CD", script: "sed -i s,guarded,open, cluster/shop.yaml", args: args, exit: exitErrors, want: []string{"GET http://shop.example.com/"}},
		{name: "Helm", script: "sed -i 's/private: true/private: false/' cluster/blog.yaml", args: args, exit: exitErrors, want: []string{"GET http://blog.example.com/"}},
		{name: "unpruned route", script: "rm cluster/shop.yaml", args: args, want: []string{"\nshop/guarded/app.yaml:2: warning", "does not prune"}},
		{name: "new cluster", script: "cp -r cluster new-cluster", args: "new-" + args, exit: exitErrors, want: []string{"3 routes compared"}},
		{name: "turned off by the base", base: fileTexts{"chancery.yaml": "follow: false\n"}, args: args, exit: exitUsage, unwanted: []string{"Defaults: --follow"}},
		{name: "turned off by the change", change: fileTexts{"chancery.yaml": "follow: false\n"}, script: openWiki, args: args, exit: exitErrors},
	})
	for _, format := range []string{"text", "json", "github"} {
		t.Run("redacted "+format, func(t *testing.T) {
			enterBranch(t, repository, secret)
			runShell(t, openWiki)
			out := expectCommand(t, "", "review --base main --markdown comment.md --format "+format+" "+args, exitErrors, "wiki.[redacted]")
			if out += runShell(t, "cat comment.md"); strings.Contains(out, "hidden.example") {
				t.Errorf("the output has a value of a Secret:\n%s", out)
			}
		})
	}
}

// otherGatewaysRepository has a route of Envoy Gateway and one of ingress-nginx, each with its own kind of guard.
var otherGatewaysRepository = fileTexts{
	"base/gateway.yaml": strings.Replace(fleet["cluster/gateway.yaml"], "chancery", "eg", 1),
	"base/shop.yaml":    deployedRoute("shop", "shop.example.com"),
	"base/blog.yaml":    deployedRoute("blog", "blog.example.com"),
	"base/office.yaml": yamlObject("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", "name: office", "spec: {targetRefs: [{group: gateway.networking.k8s.io, "+
		"kind: HTTPRoute, name: shop}], authorization: {defaultAction: Deny, rules: [{action: Allow, principal: {clientCIDRs: [192.0.2.0/24]}}]}}"),
	"base/wiki.yaml": yamlObject("networking.k8s.io/v1", "Ingress", "name: wiki, annotations: {nginx.ingress.kubernetes.io/auth-url: 'http://login.default.svc/auth'}",
		"spec: {ingressClassName: nginx, rules: [{host: wiki.example.com, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: wiki, port: {number: 80}}}}]}}]}"),
}

const (
	widenSecurityPolicy = "sed -i s,192.0.2.0/24,192.0.0.0/8, base/office.yaml"
	removeIngressLogin  = "sed -i 's/, annotations: {[^}]*}//' base/wiki.yaml"
)

func TestReviewAdoptsOtherGateways(t *testing.T) {
	const unknownFilter = "sed -i 's/rules: ../&filters: [{type: ExtensionRef, extensionRef: {group: example.com, kind: Filter, name: a}}], /' base/blog.yaml"
	classless := strings.NewReplacer("ingressClassName: nginx, ", "", "nginx.ingress.kubernetes.io/auth-url", "traefik.ingress.kubernetes.io/router.middlewares").
		Replace(otherGatewaysRepository["base/wiki.yaml"])
	defaultClass := yamlObject("networking.k8s.io/v1", "IngressClass", "name: traefik, annotations: {ingressclass.kubernetes.io/is-default-class: 'true'}",
		"spec: {controller: traefik.io/ingress-controller}")
	runReviews(t, otherGatewaysRepository, []reviewCase{
		{name: "no effect", want: []string{"Passed. 1 route compared, 2 partly compared.", "--adopt-gateway-classes=eg --adopt-ingress-classes=nginx"}, unwanted: []string{"error"}},
		{name: "overridden", args: "base --adopt-ingress-classes=", want: []string{"1 partly compared, 1 not compared"}, unwanted: []string{"nginx"}},
		{name: "missing Wasm module", script: widenSecurityPolicy, exit: exitUsage, want: []string{"envoy-gateway is missing"}, unwanted: []string{"error"}},
		{name: "feature that Chancery lacks", script: unknownFilter, exit: exitUsage, want: []string{"Incomplete: 1 edit not compared.", "filters[0] is added, with"}},
		{name: "the same with a named class", script: unknownFilter, args: "base --adopt-gateway-classes eg", exit: exitUsage},
		{name: "the same on Chancery's class", base: fileTexts{"base/gateway.yaml": fleet["cluster/gateway.yaml"]}, script: unknownFilter, exit: exitErrors},
		{name: "invalid on every gateway", script: "sed -i s/80/eighty/ base/blog.yaml", exit: exitErrors, want: []string{"new error"}},
		{name: "missing listener", script: "sed -i 's/name: public/&, sectionName: none/' base/blog.yaml", exit: exitErrors, want: []string{"CH-GATEWAY-007"}},
		{name: "Gateway changes its class", script: "sed -i 's/: eg/: other/' base/gateway.yaml", exit: exitUsage, want: []string{"gatewayClassName changes from eg to other"}},
		{name: "Secret of another namespace", base: fileTexts{"base/a.yaml": nginxIngress("a", "/", "auth-tls-secret: certs/ca")}, want: []string{"secret-namespaces=certs"}},
		{name: "unknown default class", base: fileTexts{"base/wiki.yaml": classless}, script: removeIngressLogin, exit: exitErrors, want: []string{"classes=default"}},
		{name: "known default class", base: fileTexts{"base/wiki.yaml": classless, "base/class.yaml": defaultClass}, script: removeIngressLogin, exit: exitErrors, want: []string{"classes=traefik"}},
	})
}

func TestReviewLoadsTheModulesOfTheArchive(t *testing.T) {
	testenv.Integration(t)
	self, errSelf := os.Executable()
	config, errConfig := os.ReadFile("../../wasm/envoygateway/envoy-gateway.json")
	archive := t.TempDir()
	err := os.CopyFS(archive, fstest.MapFS{
		"modules/ingress-nginx.wasm":               {Data: wasmtest.Example(t, "../../ingressnginx", "1.0.0")},
		"modules/envoy-gateway/envoy-gateway.wasm": {Data: wasmtest.Example(t, "../../envoygateway", "1.0.0")},
		"modules/envoy-gateway/envoy-gateway.json": {Data: config},
	})
	if err := cmp.Or(errSelf, errConfig, err); err != nil {
		t.Fatal(err)
	}
	login := yamlObject("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", "name: login", "spec: {targetRefs: [{group: gateway.networking.k8s.io, "+
		"kind: HTTPRoute, name: blog}], oidc: {provider: {issuer: 'https://id.example.com'}, clientIDRef: {name: login}, clientSecret: {name: login}}}")
	enterBranch(t, otherGatewaysRepository, fileTexts{"base/login.yaml": login})
	runShell(t, "cp "+self+" "+archive+"/chancery; rm base/login.yaml; "+widenSecurityPolicy+"; "+removeIngressLogin)
	const review = "/chancery review --envoy none --base main base || echo exit $?"

	out := runShell(t, archive+review)
	for _, want := range []string{"Failed: access widens. 3 routes compared.", "weakened: GET http://shop.example.com/", "weakened: GET http://wiki.example.com/",
		"weakened: GET http://blog.example.com/", "exit 1"} {
		if !strings.Contains(out, want) {
			t.Errorf("the report lacks %q:\n%s", want, out)
		}
	}
	// The repository's own directory adds to the bundled Wasm modules.
	writeTexts(t, fileTexts{"own/ingress-nginx.json": `{"settings": {"config": {"whitelist-source-range": "192.0.2.0/24"}}}`})
	runShell(t, "git checkout -q base; git add -A; git commit -qm own; git branch -qf main; sed -i s,/24,/16, own/*")
	out = runShell(t, "CHANCERY_MODULES=own "+archive+review)
	if !strings.Contains(out, "access widens. 3 routes compared.") || !strings.Contains(out, "with the changed rules: reaches default/wiki") {
		t.Errorf("the wider settings are not reported:\n%s", out)
	}
	if out := runShell(t, "mv "+archive+"/* .; ."+review); strings.Count(out, "is missing") != 2 {
		t.Errorf("the review has loaded Wasm modules from the working tree:\n%s", out)
	}
}

func TestReviewFormats(t *testing.T) {
	t.Run("a change without effect has five lines", func(t *testing.T) {
		enterBranch(t, otherGatewaysRepository)
		runShell(t, "sed -i 's/metadata: {name: blog/&, labels: {version: b}/' base/blog.yaml")
		for _, format := range []string{"text", "github"} {
			if out := expectCommand(t, "", "review --base main base --format "+format, exitOK, "Also in the base"); strings.Count(out, "\n") > 5 {
				t.Errorf("%s has more than five lines:\n%s", format, out)
			}
		}
	})

	t.Run("paths start at the repository", func(t *testing.T) {
		enterBranch(t, reviewedShop, fileTexts{"chancery.yaml": "policies: guardrails\n", "guardrails/timeout.rego": timeoutGuardrail})
		writeTexts(t, fileTexts{"base/broken.yaml": brokenMapping, "base/office.yaml": officeGuard("shop", "192.0.0.0/8")})
		t.Chdir("base")
		expectCommand(t, "", "review --base main . --format github", exitErrors, "::error file=base/office.yaml,line=2,title=Access", "::error file=base/broken.yaml,")
		runShell(t, "cd ..; "+slowRoute)
		expectCommand(t, "", "review --base main .", exitErrors, "by policy timeout at guardrails/timeout.rego")
	})

	t.Run("input stays text", func(t *testing.T) {
		enterBranch(t, reviewedShop, fileTexts{"tests/shop.yaml": officeTest})
		const markup = "\n```\n@team <img src=x> [a](b)\r```\n::notice::@team"
		writeTexts(t, fileTexts{"tests/" + markup: "", "tests/shop.yaml": strings.NewReplacer("office", fmt.Sprintf("%q", markup), ":80", ":81").Replace(officeTest)})
		out := expectCommand(t, "", "review --base main base --tests tests --format github --markdown comment.md", exitErrors)
		if regexp.MustCompile(`(?m)^\s*::notice`).MatchString(out) {
			t.Errorf("the input has become a workflow command:\n%s", out)
		}
		comment := runShell(t, "cat comment.md")
		outsideCode := regexp.MustCompile("(?s)```text\n.*?```\n").ReplaceAllString(comment, "")
		if !strings.Contains(comment, "@team") || strings.ContainsAny(outsideCode, "@<[`") {
			t.Errorf("the input is not confined to code blocks:\n%s", comment)
		}
	})
}

func TestReviewOf300Routes(t *testing.T) {
	testenv.Integration(t)
	var routes, guards strings.Builder
	for i := range 300 {
		name := fmt.Sprint("app", i)
		routes.WriteString(deployedRoute(name, name+".example.com"))
		guards.WriteString(officeGuard(name, "192.0.2.0/24"))
	}
	enterBranch(t, reviewedShop, fileTexts{"base/routes.yaml": routes.String(), "base/guards.yaml": guards.String()})
	runShell(t, "rm base/guards.yaml base/shop.yaml base/office.yaml")
	out := expectCommand(t, "", "review --base main base --format json --markdown comment.md", exitErrors)
	var report struct {
		Verdict string
		Access  struct{ Changes []any }
		Routes  []any
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil || report.Verdict != "failed" || len(report.Access.Changes) != 300 || len(report.Routes) != 301 {
		t.Errorf("got %q with %d widenings and %d routes (%v), want failed, 300 and 301", report.Verdict, len(report.Access.Changes), len(report.Routes), err)
	}
	comment := runShell(t, "cat comment.md")
	if len(comment) > 60_000 || !strings.Contains(comment, "removed HTTPRoute/default/shop") || !strings.Contains(comment, "app299.example.com") {
		t.Errorf("want at most 60,000 bytes with the removed route and the last host, got %d:\n%s", len(comment), comment)
	}
}
