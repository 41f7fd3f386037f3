package command

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// overlayRepository has a shared Gateway, and a guarded route with two overlays.
var overlayRepository = fileTexts{
	"platform/gateway.yaml":        fleet["cluster/gateway.yaml"],
	"shop/base/kustomization.yaml": "resources: [route.yaml]",
	"shop/base/route.yaml":         deployedRoute("shop", "shop.example.com"),
	"shop/dev/kustomization.yaml":  "resources: [../base, office.yaml]",
	"shop/dev/office.yaml":         officeGuard("shop", "192.0.2.0/24"),
	"shop/prod/kustomization.yaml": "resources: [../base, office.yaml]",
	"shop/prod/office.yaml":        officeGuard("shop", "192.0.2.0/24"),
}

const widenProd = "sed -i s,/24,/23, shop/prod/office.yaml"

// reviewWithoutPath is runReviews without the default path.
func reviewWithoutPath(t *testing.T, repository fileTexts, cases []reviewCase) {
	for i := range cases {
		cases[i].args += " "
	}
	runReviews(t, repository, cases)
}

func TestDanglingLinkDoesNotSeparateDirectories(t *testing.T) {
	account := yamlObject("v1", "ServiceAccount", "name: shared", "")
	repository := fileTexts{"platform/gateway.yaml": fleet["cluster/gateway.yaml"],
		"shop/route.yaml": deployedRoute("shop", "shop.example.com") + officeGuard("shop", "192.0.2.0/24") + account,
		"blog/route.yaml": deployedRoute("blog", "blog.example.com") + account}
	reviewWithoutPath(t, repository, []reviewCase{
		{name: "wider guard", script: onMain("ln -s missing.yaml blog/link.yaml") + "git merge -q main; sed -i s,/24,/23, shop/route.yaml",
			exit: exitErrors, want: []string{"served by Gateway/edge/public\n", "blog/link.yaml"}, unwanted: []string{"Environments"}},
	})
}

func TestReviewSeparatesOverlays(t *testing.T) {
	const prod = "shop/prod/kustomization.yaml"
	onlyProd := []string{"access widens", "environments: prod\n", "Environments, failed: prod\nEnvironments, unchanged: dev\n"}
	guard, blog := overlayRepository["shop/prod/office.yaml"], deployedRoute("blog", "blog.example.com")
	dropGuard := fileTexts{prod: "resources: [../base]"}
	broken := fileTexts{"shop/dev/kustomization.yaml": "resources: [../base, office.yaml, missing.yaml]"}
	reviewWithoutPath(t, overlayRepository, []reviewCase{
		{name: "no edit", want: []string{"Environments, unchanged: dev, prod"}},
		{name: "one overlay", script: widenProd, exit: exitErrors, want: onlyProd},
		{name: "follow in the settings", base: fileTexts{"chancery.yaml": "follow: true"}, script: widenProd, exit: exitErrors, want: onlyProd},
		{name: "shared base", script: "sed -i s/shop.example/www.example/ shop/base/route.yaml", exit: exitErrors, want: []string{"2 routes compared", "environments: dev, prod\n"}},
		{name: "own namespace", base: fileTexts{prod: overlayRepository[prod] + "\nnamespace: prod"}, script: widenProd, exit: exitErrors, want: onlyProd},
		{name: "dropped file", change: dropGuard, exit: exitErrors, want: onlyProd},
		{name: "dropped directory", base: fileTexts{prod: "resources: [../base, ../../guard]", "guard/kustomization.yaml": "resources: [a.yaml]", "guard/a.yaml": guard},
			change: dropGuard, exit: exitErrors, want: onlyProd},
		{name: "guard moved to an unlisted directory", change: fileTexts{prod: dropGuard[prod], "shop/prod/a/kustomization.yaml": "resources: [office.yaml]"},
			script: "mv shop/prod/office.yaml shop/prod/a", exit: exitErrors, want: onlyProd},
		{name: "patch outside the overlay", base: fileTexts{prod: overlayRepository[prod] + "\npatches: [{path: ../../patch.yaml}]", "patch.yaml": guard},
			script: "sed -i s,/24,/23, patch.yaml", exit: exitErrors, want: onlyProd},
		{name: "overlay that a sibling includes", base: fileTexts{"shop/dev/kustomization.yaml": "resources: [../prod]"}, script: widenProd,
			exit: exitErrors, want: []string{"failed: dev, prod\n"}},
		{name: "unlisted route", change: fileTexts{"shop/prod/blog.yaml": blog}, exit: exitUsage, want: []string{"it is added; the file has a route or guard, but no environment renders it"}},
		{name: "accepted unlisted route", change: fileTexts{"shop/prod/blog.yaml": blog}, args: "--allow-unchecked shop/prod/blog.yaml"},
		{name: "unused Component", change: fileTexts{"a/kustomization.yaml": fleet["office/kustomization.yaml"], "a/policy.yaml": guard}, exit: exitUsage},
		{name: "new environment", script: "cp -r shop/prod shop/test", exit: exitErrors, want: []string{"exposed", "failed: test\n"}},
		{name: "removed environment", script: "rm -r shop/dev", want: []string{"removed HTTPRoute/default/shop"}},
		{name: "manifest in place of all overlays", script: "mv shop/base/route.yaml .; rm -r shop", exit: exitErrors, want: []string{"weakened"}},
		{name: "guarded manifest in place of all overlays", script: "mv shop/base/route.yaml shop/prod/office.yaml .; rm -r shop", unwanted: []string{"removed"}},
		{name: "shared manifest", script: "sed -i 's/port: [0-9]*/port: 8123/' platform/gateway.yaml", exit: exitErrors, want: []string{"failed: dev, prod\n"}},
		{name: "worst result", base: broken, script: widenProd + "; sed -i s,/24,/25, shop/dev/office.yaml", exit: exitErrors, want: []string{"failed: prod", "incomplete: dev"}},
		{name: "same name", base: fileTexts{"blog/dev/a.yaml": blog, "blog/prod/a.yaml": blog}, script: widenProd, exit: exitErrors, want: append(onlyProd, "2 routes compared")},
		{name: "alternatives of one name", script: "mkdir eu us; cp -r shop eu; cp -r shop us", exit: exitErrors, want: []string{"eu/shop/dev, eu/shop/prod, us/shop/dev"}},
		{name: "broken and untouched", base: broken, script: "sed -i s,/24,/25, shop/prod/office.yaml"},
		{name: "broken and touched", base: broken, script: "sed -i s,/24,/25, shop/dev/office.yaml", exit: exitUsage, want: []string{"incomplete: dev"}},
		{name: "newly broken", script: "echo 'resources: [missing.yaml]' > " + prod, exit: exitErrors, unwanted: []string{"there is no document"},
			args: "--exclude platform"},
		{name: "changed rules", change: fileTexts{"chancery.yaml": "# new"}, want: []string{"passed: dev, prod"}},
		{name: "excluded", script: widenProd, args: "--exclude shop/prod"},
		{name: "named overlay", script: widenProd, args: "shop/prod", exit: exitErrors, unwanted: []string{"nvironments"}},
		{name: "hidden directory", script: onMain("mv shop .shop") + "git merge -q main; sed -i s,/24,/23, .shop/prod/office.yaml", exit: exitErrors, want: onlyProd},
	})
}

func TestReviewRendersOverlaysWithoutTheFilesOfTheirSecrets(t *testing.T) {
	const prod = "shop/prod/kustomization.yaml"
	patch := "\npatches: [{target: {kind: RoutePolicy}, patch: '- {op: add, path: /spec/ipAllow/-, value: 198.51.100.0/25}'}]"
	withSecret := func(generator string) fileTexts {
		return fileTexts{".gitignore": ".env", prod: overlayRepository[prod] + patch + "\nsecretGenerator: [{name: db, " + generator + "}]"}
	}
	const widen, narrow = "sed -i s,/25,/24, " + prod, "sed -i s,/25,/26, " + prod
	env := withSecret("envs: [.env]")
	reviewWithoutPath(t, overlayRepository, []reviewCase{
		{name: "wider patch", base: env, script: widen, exit: exitErrors, want: []string{"Failed: access widens. 1 route compared."}},
		{name: "narrower patch", base: withSecret("files: [password=secrets/db]"), script: narrow, want: []string{"Passed. 1 route compared."}},
		{name: "file of the working tree", base: env, script: narrow + "; echo A=b > shop/prod/.env", want: []string{"Passed. 1 route compared."}},
		{name: "new generator", base: fileTexts{prod: overlayRepository[prod] + patch}, change: env,
			want: []string{"New warnings\n" + prod + ":1: warning: the Secret db is left out, because its file .env does not exist"}},
		{name: "ConfigMap", base: fileTexts{prod: strings.Replace(env[prod], "secretG", "configMapG", 1)}, script: widen, exit: exitUsage},
		{name: "named overlay", base: env, script: widen, args: "shop/prod", exit: exitUsage},
	})
}

func TestReviewSeparatesDirectories(t *testing.T) {
	guard := officeGuard("shop", "192.0.2.0/24")
	repository := fileTexts{"gateway.yaml": fleet["cluster/gateway.yaml"], "dev/office.yaml": guard, "prod/office.yaml": guard}
	routes := fileTexts{"dev/shop.yaml": deployedRoute("shop", "dev.example.com"), "prod/shop.yaml": reviewedShop["base/shop.yaml"], "tests/a.yaml": officeTest}
	wiki := nginxIngress("wiki", "/")
	reviewWithoutPath(t, repository, []reviewCase{
		{name: "one of two equal guards", base: routes, script: "rm prod/office.yaml", exit: exitErrors, want: []string{"failed: prod\n"}},
		{name: "last guard of a shared route", base: fileTexts{"shop.yaml": routes["prod/shop.yaml"]}, script: "rm -r prod", exit: exitErrors, want: []string{"access widens"}},
		{name: "hidden directory", base: routes, script: onMain("mkdir .k8s; mv dev prod .k8s") + "git merge -q main; rm .k8s/prod/office.yaml", exit: exitErrors},
		{name: "test of one environment", base: routes, args: "--tests tests", want: []string{"2 routes compared, 1 test passed"}},
		{name: "test of no environment", base: routes, script: "sed -i s/shop.example/a.example/ tests/*", args: "--tests tests", exit: exitErrors, want: []string{"1 failed test"}},
		{name: "defaults of each environment", base: fileTexts{"dev/a.yaml": wiki, "prod/a.yaml": strings.ReplaceAll(wiki, "nginx", "other")},
			change: fileTexts{"chancery.yaml": "# new"}, want: []string{"Defaults: --adopt-ingress-classes=nginx,other --gateway"}},
	})
}

func TestReviewSeparatesFiles(t *testing.T) {
	route := deployedRoute("shop", "shop.example.com")
	guarded := route + officeGuard("shop", "192.0.2.0/24")
	repository := fileTexts{"gateway.yaml": fleet["cluster/gateway.yaml"], "staging.yml": route, "production.yml": guarded}
	reviewWithoutPath(t, repository, []reviewCase{
		{name: "moved guard", change: fileTexts{"staging.yml": guarded, "production.yml": route}, exit: exitErrors, want: []string{"weakened", "failed: production\n"}},
		{name: "narrower guard", script: "sed -i s,/24,/25, production.yml", want: []string{"unchanged: staging\n"}},
		{name: "removed file", script: "rm staging.yml", want: []string{"unchanged: production\n"}},
		{name: "third file", script: "cp staging.yml test.yml", exit: exitErrors, want: []string{"exposed", "failed: test\n"}},
		{name: "first copy", base: fileTexts{"staging.yml": "# empty"}, change: fileTexts{"staging.yml": route}, exit: exitErrors, want: []string{"new error"}},
	})
}

func TestReviewSeparatesClusters(t *testing.T) {
	repository := maps.Clone(fleet)
	for name, text := range fleet {
		repository[strings.Replace(name, "cluster/", "staging/", 1)] = text
	}
	onlyStaging := []string{"access widens. 2 routes compared", "failed: staging\n"}
	reviewWithoutPath(t, repository, []reviewCase{
		{name: "Flux", script: "sed -i s,../office,, staging/wiki.yaml", exit: exitErrors, want: onlyStaging},
		{name: "Argo CD", script: "sed -i s,guarded,open, staging/shop.yaml", exit: exitErrors, want: onlyStaging},
		{name: "deployed file", script: "sed -i s,/24,/23, shop/guarded/app.yaml", exit: exitErrors, want: []string{"environments: cluster, staging\n"}},
		{name: "guard that nothing deploys", change: fileTexts{"shop/guarded/app.yaml": fleet["shop/open/app.yaml"],
			"drafts/a.yaml": strings.Replace(officeGuard("shop", "192.0.2.0/24"), "metadata: {", "metadata: {namespace: shop, ", 1)}, exit: exitErrors, want: []string{"access widens"}},
		{name: "subdirectory of an entry", script: "mkdir staging/edge; mv staging/gateway.yaml staging/edge", want: []string{"Passed. 2 routes compared."}},
		{name: "named cluster", args: "staging", want: []string{"Passed. 2 routes compared.\nDefaults: --follow "}},
	})
}

var chartRepository = fileTexts{
	"chart/Chart.yaml":             "{apiVersion: v2, name: shop, version: 1.0.0}",
	"chart/values.yaml":            "image: {tag: v1}\nallow: 192.0.2.0/24\n",
	"chart/values-prod.yaml":       "image: {tag: v1}\nsite: shop.example.com\n",
	"chart/values.test.yaml":       "site: test.example.com\n",
	"chart/values/dev.yaml":        "site: dev.example.com\n",
	"chart/templates/gateway.yaml": fleet["cluster/gateway.yaml"],
	"chart/templates/shop.yaml":    deployedRoute("shop", "{{.Values.site}}") + officeGuard("shop", "{{.Values.allow}}"),
	"chart/templates/admin.yaml":   "{{if .Values.admin}}\n" + deployedRoute("admin", "admin.example.com") + "{{end}}",
}

const (
	newChartHost  = "sed -i s/shop.example/www.example/ chart/values-prod.yaml"
	newChartImage = "sed -i s/v1/v2/ chart/values.yaml chart/values-prod.yaml"
)

func addToPath(t *testing.T, program string) {
	t.Setenv("PATH", filepath.Dir(program)+string(filepath.ListSeparator)+os.Getenv("PATH"))
}

func TestReviewRendersCharts(t *testing.T) {
	addToPath(t, kubetest.Helm(t))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	const prod = "--offline --values chart/values-prod.yaml"
	dependency := fileTexts{"chart/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0, dependencies: [{name: db, version: 1.0.0, repository: 'https://127.0.0.1:1'}]}"}
	password := fileTexts{"chart/templates/secret.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: '{{.Values.secrets.db}}'}}"}
	hiddenGuard := "\n{{if .Values.guarded}}\n" + officeGuard("shop", "192.0.2.0/25") + "{{end}}\n"
	encrypted := fileTexts{
		"chart/secrets.yaml":        "{guarded: 'ENC[x]', sops: {version: 3}}",
		"chart/templates/shop.yaml": chartRepository["chart/templates/shop.yaml"] + hiddenGuard,
	}
	const prodWithSecrets = prod + " --values chart/secrets.yaml"
	reviewWithoutPath(t, chartRepository, []reviewCase{
		{name: "values file", script: newChartHost, exit: exitErrors, want: []string{"failed: prod\nEnvironments, unchanged: dev, test\n"}},
		{name: "image", script: newChartImage},
		{name: "only defaults", script: onMain("mv chart/values-prod.yaml chart/values.yaml; echo 'allow: 192.0.2.0/24' >> chart/values.yaml; rm -r chart/values chart/*test*") +
			"git merge -q main; sed -i s,/24,/23, chart/values.yaml", exit: exitErrors, want: []string{"access widens. 1 route compared"}},
		{name: "image that the pipeline sets", script: "sed -i /image/d chart/values*.yaml; echo '# {{.Values.image.tag}}' >> chart/templates/gateway.yaml", args: prod},
		{name: "last values win", script: newChartHost, args: prod + " --values chart/values/dev.yaml", want: []string{"Passed. 1 route compared."}},
		{name: "values that are not named", script: newChartHost, args: "--values chart/values/dev.yaml", exit: exitErrors, want: []string{"failed: chart/values-prod.yaml"}},
		{name: "values outside the chart", change: fileTexts{"envs/eu/shop.yaml": "allow: 0.0.0.0/0"}, args: prod, exit: exitErrors, want: []string{"envs/eu/shop.yaml"}},
		{name: "other values outside the chart", change: fileTexts{"envs/eu/shop.yaml": "color: red"}, args: prod},
		{name: "value of a template without output", base: fileTexts{"chart/templates/a.yaml": "{{if .Values.admin}}\n" + officeGuard("admin", "{{.Values.staff}}") + "{{end}}"},
			script: "echo 'staff: 0.0.0.0/0' >> chart/values.yaml", args: prod, exit: exitUsage, want: []string{"route template"}},
		{name: "common values", change: fileTexts{"chart/values-common.yaml": "allow: 192.0.2.0/23"}, exit: exitErrors, want: []string{"failed: dev, prod, test\n"}},
		{name: "missing values", args: "--values none.yaml", exit: exitUsage, want: []string{"none.yaml: no such file"}},
		{name: "template with output", script: "sed -i 's/rules: ../&timeouts: {request: 9s}, /' chart/templates/shop.yaml", args: prod, want: []string{"timeouts.request: 0s (no limit) -> 9s"}},
		{name: "template without output", script: "sed -i s/admin.example/a.example/ chart/templates/admin.yaml", args: prod, exit: exitUsage, want: []string{"no environment renders it"}},
		{name: "route without a dependency", base: dependency, script: newChartHost, args: prod, exit: exitErrors, unwanted: []string{"not compared"}},
		{name: "route next to a failing template", base: password, script: "sed -i s,/24,/23, chart/values.yaml", args: prod, exit: exitErrors, want: []string{"weakened: "}},
		{name: "other value next to a failing template", base: password, script: "echo 'public: true' >> chart/values.yaml", args: prod},
		{name: "image next to a failing template", base: password, script: newChartImage, args: prod},
		{name: "guard that encrypted values turn on", base: encrypted, script: "sed -i s,/25,/16, chart/templates/shop.yaml", args: prodWithSecrets,
			exit: exitUsage, want: []string{"is encrypted"}},
		{name: "image next to encrypted values", base: encrypted, script: newChartImage, args: prodWithSecrets},
		{name: "values of that dependency", base: dependency, script: "echo 'db: {public: true}' >> chart/values.yaml", args: prod, exit: exitUsage},
	})
}

func TestReviewOfAChartThatIsNotRendered(t *testing.T) {
	const asWritten = "--follow=false --with base"
	reviewWithoutPath(t, chartRepository, []reviewCase{
		{name: "image", script: newChartImage, args: "--helm none", want: []string{"Also in the base: 3 gaps"}},
		{name: "host", script: newChartHost, args: "--helm none", exit: exitUsage, want: []string{"install helm", "incomplete: prod\n"}},
		{name: "unreadable values", base: fileTexts{"chart/values-prod.yaml": "[shop.example"}, script: newChartHost, args: "--helm none", exit: exitUsage},
		{name: "only environment", args: "--helm none --values chart/values-prod.yaml", want: []string{"Not checked: chart: ", "install helm"}},
		{name: "image as written", base: reviewedShop, script: newChartImage, args: asWritten},
		{name: "host as written", base: reviewedShop, script: newChartHost, args: asWritten, exit: exitUsage},
	})
}

func TestReviewRunsARenderer(t *testing.T) {
	const render = "--render ./render base"
	script := func(text string) string {
		return onMain("echo 'cat *.yaml' > base/render; chmod +x base/render") + "git merge -q main; " + text
	}
	runReviews(t, reviewedShop, []reviewCase{
		{name: "no edit", script: script(""), args: render, want: []string{"Passed. 1 route compared."}},
		{name: "widening", script: script("rm base/office.yaml"), args: render, exit: exitErrors, want: []string{"access widens"}},
		{name: "failure", script: script("echo 'echo why >&2; exit 3' >> base/render"), args: render + " --fail-on none", exit: exitUsage, want: []string{"working tree: exit status 3: why"}},
		{name: "empty output", args: "--render true --allow-unchecked *", exit: exitUsage, want: []string{"no Kubernetes object"}},
		{name: "time-out", script: script("echo 'sleep 600' >> base/render"), args: render + " --render-timeout 200ms", exit: exitUsage, want: []string{"did not finish"}},
		{name: "settings file", base: fileTexts{"chancery.yaml": "render: cat base/*"}, exit: exitUsage, want: []string{"is not a known setting"}},
	})
}

func TestReviewRendersWithHelmfile(t *testing.T) {
	addToPath(t, kubetest.Helm(t))
	addToPath(t, kubetest.Program(t, "helmfile", "helmfile"))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	enterBranch(t, chartRepository, fileTexts{"deploy/helmfile.yaml": "releases:\n- name: shop\n  chart: ../chart\n  values: [{site: a.example.com, allow: 192.0.2.0/25}]\n"})
	runShell(t, "sed -i s,/25,/24, deploy/helmfile.yaml")
	expectCommand(t, "", "review --base main deploy", exitUsage, "chancery review --base main --render 'helmfile --environment default template' deploy")
	code, out, errs := call(t, "", "review", "--envoy=none", "--base=main", "--render", "helmfile template", "deploy")
	if code != exitErrors || !strings.Contains(out, "weakened: GET http://a.example.com/") {
		t.Errorf("exit %d, want the wider address list:\n%s%s", code, out, errs)
	}
}

func TestReviewListsAFindingOnce(t *testing.T) {
	enterBranch(t, overlayRepository)
	runShell(t, "sed -i s,/24,/23, shop/*/office.yaml")
	if out := expectCommand(t, "", "review --base main", exitErrors); strings.Count(out, "weakened:") != 1 {
		t.Errorf("want one widening:\n%s", out)
	}
	var got struct {
		Access struct {
			Changes []struct{ Environments []string }
		}
		Environments []struct{ Name, Verdict string }
	}
	err := json.Unmarshal([]byte(expectCommand(t, "", "review --base main --format json", exitErrors)), &got)
	if want := "{{[{[dev prod]}]} [{dev failed} {prod failed}]}"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v (%v), want %s", got, err, want)
	}
	if out := expectCommand(t, "", "review --base main --format json --exclude dev", exitErrors); strings.Contains(out, `"environments"`) {
		t.Errorf("a single environment has a new key:\n%s", out)
	}
}

// applicationFor returns an Application that deploys a directory of this repository.
func applicationFor(destination, path string) string {
	return yamlObject("argoproj.io/v1alpha1", "Application", "name: "+strings.ReplaceAll(path, "/", "-")+", namespace: argocd",
		"spec: {destination: {"+destination+"}, source: {repoURL: 'https://127.0.0.1:1/own', path: "+path+"}}")
}

func TestReviewSeparatesDestinations(t *testing.T) {
	const apps, narrow = "apps/a.yaml", "sed -i s,/24,/25, shop/prod/office.yaml"
	dev, prod := applicationFor("name: eu", "shop/dev"), applicationFor("name: us", "shop/prod")
	repository := maps.Clone(overlayRepository)
	delete(repository, "platform/gateway.yaml")
	repository["shop/base/route.yaml"] += fleet["cluster/gateway.yaml"]
	repository[apps], repository["chancery.yaml"] = dev+prod, "local-copy: {'https://127.0.0.1:1/own': .}"
	namedRoot := fileTexts{"root.yaml": applicationFor("name: eu", "apps")}
	onlyUS := []string{"Failed: access widens. 1 route compared.", "failed: us\n"}
	reviewWithoutPath(t, repository, []reviewCase{
		{name: "harmless", script: narrow, want: []string{"passed: us\n", "unchanged: eu\n"}, unwanted: []string{"gap"}},
		{name: "widening", script: widenProd, exit: exitErrors, want: onlyUS},
		{name: "root Application", base: fileTexts{"root.yaml": applicationFor("name: in-cluster", "apps")}, script: widenProd, exit: exitErrors, want: onlyUS},
		{name: "root with a custom name", base: namedRoot, script: widenProd, exit: exitErrors, want: onlyUS},
		{name: "harmless below a custom name", base: namedRoot, script: narrow, want: []string{"passed: us\n"}, unwanted: []string{"gap"}},
		{name: "root that deploys itself", base: fileTexts{"apps/root.yaml": applicationFor("name: eu, namespace: argocd", "apps")},
			script: widenProd, exit: exitErrors, want: onlyUS},
		{name: "root of a root", script: widenProd, exit: exitErrors, want: onlyUS, base: fileTexts{
			"root.yaml": applicationFor("name: hub", "roots"), "roots/a.yaml": applicationFor("name: hub, namespace: argocd", "apps")}},
		{name: "two names of the own cluster", script: narrow, exit: exitUsage, want: []string{"another cluster"},
			base: fileTexts{"root.yaml": namedRoot["root.yaml"], apps: dev + applicationFor("name: in-cluster", "shop/prod")}},
		{name: "a file for each", base: fileTexts{apps: dev, "apps/b.yaml": prod}, script: widenProd, exit: exitErrors, want: []string{"failed: us\n"}},
		{name: "new destination", script: "sed -i 's/name: us/name: asia/' " + apps, exit: exitErrors, want: []string{"failed: asia\n"}},
		{name: "name and server", base: fileTexts{apps: dev + applicationFor("server: 'https://127.0.0.1:2'", "shop/prod")},
			script: narrow, exit: exitUsage, want: []string{"another cluster"}},
		{name: "a file starts to use a server", base: fileTexts{apps: dev, "apps/b.yaml": prod},
			script: `sed -i 's,name: us,server: "https://127.0.0.1:2",' apps/b.yaml`, exit: exitUsage, want: []string{"another cluster"}},
		{name: "Application inside a remote cluster", script: narrow, exit: exitUsage, want: []string{"another cluster"},
			base: fileTexts{apps: dev + applicationFor("name: us", "inner"), "inner/a.yaml": applicationFor("name: eu", "shop/prod")}},
	})
	enterBranch(t, repository)
	expectCommand(t, "", "check --discover", exitOK, "2 routes checked", "environments: eu, us\n")
}

func TestRouteTestsNameAnEnvironmentWithoutATest(t *testing.T) {
	enterBranch(t, fileTexts{"gateway.yaml": fleet["cluster/gateway.yaml"], "tests/a.yaml": officeTest,
		"eu/a.yaml": deployedRoute("shop", "shpo.example.com"), "us/a.yaml": deployedRoute("shop", "shop.example.com")})
	if out := expectCommand(t, "", "test --tests tests", exitOK, "no test ran in the environment eu"); strings.Count(out, "no test ran") != 1 {
		t.Errorf("want one note:\n%s", out)
	}
}

func TestReviewReplacesAHostThatIsInvalidOnBothSides(t *testing.T) {
	const file = "base/shop.yaml"
	cases := []reviewCase{
		editOfFile("newly invalid", file, reviewedShop[file], "example.com", "", exitErrors, "new error"),
		editOfFile("other invalid host", file, deployedRoute("shop", "$A"), "$A", "$B", exitErrors, "new error"),
		editOfFile("removed invalid host", file, deployedRoute("shop", "$A', 'a.test"), "'$A', ", "", exitErrors, "access widens"),
	}
	for _, host := range []string{"shop.", "$HOST", "shop-.example.com", "*.__DOMAIN__", ""} {
		base := fileTexts{file: deployedRoute("shop", host)}
		cases = append(cases,
			reviewCase{name: "wider " + host, base: base, script: "rm base/office.yaml", exit: exitErrors, want: []string{"Failed: access widens.", ".invalid"}},
			reviewCase{name: "harmless " + host, base: base, script: slowRoute, want: []string{"Passed. 1 route compared."}})
	}
	runReviews(t, reviewedShop, cases)
}

func TestReviewReplacesAnUnusedRemoteFile(t *testing.T) {
	const prod, update = "shop/prod/kustomization.yaml", "sed -i s/v1/v2/ shop/prod/kustomization.yaml"
	with := func(generator string) string {
		return overlayRepository[prod] + "\n" + generator + ": [{name: users, options: {disableNameSuffixHash: true}, files: ['a=https://127.0.0.1:1/v1']}]"
	}
	login := strings.Replace(officeGuard("shop", "192.0.2.0/24"), "ipAllow", "basicAuth: {secretRef: {name: users}}, ipAllow", 1)
	reviewWithoutPath(t, overlayRepository, []reviewCase{
		{name: "dashboard", base: fileTexts{prod: with("configMapGenerator")}, script: update, unwanted: []string{"gap"}},
		{name: "users of a guard", base: fileTexts{prod: with("secretGenerator"), "shop/prod/office.yaml": login}, script: update,
			exit: exitUsage, want: []string{"remote resources"}},
	})
}
