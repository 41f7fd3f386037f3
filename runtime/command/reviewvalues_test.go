package command

import (
	"maps"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// conditionalChart has a route whose address list depends on values, and a second guard that depends on the cluster's APIs.
var conditionalChart = fileTexts{
	"chart/Chart.yaml":           "{apiVersion: v2, name: shop, version: 1.0.0}",
	"chart/values.yaml":          "replicas: 1\n",
	"chart/templates/_a.tpl":     `{{define "office"}}{{.Values.office}}{{end}}{{define "size"}}{{.Values.replicas}}{{end}}`,
	"chart/templates/shop.yaml":  deployedRoute("shop", "shop.example.com"),
	"chart/templates/guard.yaml": "{{if and .Values.office (not .Values.open)}}\n" + officeGuard("shop", `{{include "office" .}}`) + "{{end}}\n",
	"chart/templates/vpn.yaml":   "{{if .Capabilities.APIVersions.Has `a.test/v1`}}\n" + officeGuard("vpn", "{{.Values.vpn}}") + "{{end}}\n",
	"chart/templates/pods.yaml":  yamlObject("apps/v1", "Deployment", "name: shop", `spec: {paused: false, replicas: {{include "size" .}} }`),
	"chart/templates/edge.yaml":  fleet["cluster/gateway.yaml"],
}

const (
	officeValues    = "office: 192.0.2.0/24\nreplicas: 2\n"
	encryptedValues = "{office: 'ENC[one]', sops: {version: 3}}"
	dropChartGuard  = "rm chart/templates/guard.yaml"
)

func TestReviewRendersValuesOfAnyName(t *testing.T) {
	addToPath(t, kubetest.Helm(t))
	const prod = "chart/env/prod.yaml"
	base, ownList := fileTexts{prod: officeValues}, fileTexts{"chart/values.yaml": officeValues, "chart/values-prod.yaml": officeValues}
	cases := []reviewCase{
		editOfFile("workload", prod, officeValues, ": 2", ": 3", exitOK, "passed: "+prod),
		editOfFile("narrower list", prod, officeValues, "/24", "/25", exitOK),
		editOfFile("emptied", prod, officeValues, officeValues, "", exitErrors),
		editOfFile("keys of another chart", prod, officeValues, "", "ingress: {enabled: true, host: a.test}\n", exitUsage, "1 edit not", "also edited: ingress.host"),
		editOfFile("condition in another file", prod, officeValues+"open: true", "/24", "/16", exitUsage),
		editOfFile("SOPS", prod, encryptedValues, "one", "two", exitUsage),
		editOfFile("git-crypt", prod, "\x00GITCRYPT\x00one", "one", "two", exitUsage),
		{name: "denied route", base: fileTexts{prod: officeValues, "rules/a.rego": strings.Replace(timeoutGuardrail, "> 60000", ">= 0", 1)},
			script: "sed -i s,/24,/16, " + prod, args: "--policies rules", exit: exitErrors, want: []string{"Failed: access widens."}},
		{name: "renamed key", base: base, script: "sed -i 's/Values.office/Values.staff/; s/^office/staff/' chart/templates/* " + prod},
		{name: "renamed key without a value", script: "sed -i s/Values.office/Values.staff/ chart/templates/*", exit: exitUsage},
		editOfFile("failing ConfigMap", "chart/templates/a.yaml", yamlObject("v1", "ConfigMap", "name: app", "data: {old: {{.Values.a.b}} }"), "old", "new", exitOK),
		editOfFile("failing ConfigMap of a controller", "chart/templates/a.yaml", yamlObject("v1", "ConfigMap", "name: nginx", "data: {old: {{.Values.a.b}} }"), "old", "new", exitUsage),
		{name: "no edit", base: base, unwanted: []string{prod}},
		{name: "template", base: base, script: dropChartGuard, exit: exitErrors, want: []string{"failed: " + prod}, unwanted: []string{"Not compared"}},
		{name: "file that may be another chart's", base: fileTexts{"jobs/prod.yaml": officeValues}, script: dropChartGuard, exit: exitErrors,
			want:     []string{"if jobs/prod.yaml is deployed with this chart", "Values files that may belong to another chart, failed: jobs/prod.yaml"},
			unwanted: []string{"environments: jobs/prod.yaml", "Environments, failed: jobs"}},
		{name: "overridden defaults", base: ownList, script: "sed -i s,/24,/16, chart/values.yaml", exit: exitErrors, want: []string{"failed: chart/values.yaml"}},
		{name: "invalid defaults", base: ownList, script: "sed -i s,/24,/99, chart/values.yaml"},
		{name: "nearest chart", base: fileTexts{"jobs/prod.yaml": officeValues, "jobs/chart/Chart.yaml": conditionalChart["chart/Chart.yaml"],
			"jobs/chart/templates/a.yaml": yamlObject("v1", "ConfigMap", "name: a", "data: {a: '{{.Values.office}}'}")}, script: "sed -i s,/24,/16, jobs/prod.yaml"},
	}
	for _, file := range []string{prod, "prod-values.yaml", "chart/ci/a.yaml"} {
		cases = append(cases, editOfFile(file, file, officeValues, "/24", "/16", exitErrors, "failed: "+file))
	}
	reviewWithoutPath(t, conditionalChart, cases)
}

func TestDiscoverRendersValuesOfAnyName(t *testing.T) {
	addToPath(t, kubetest.Helm(t))
	enterBranch(t, conditionalChart, fileTexts{"chart/values-dev.yaml": officeValues, "env/prod.yaml": officeValues, "chart/ci/a.yaml": "office: invalid"})
	expectCommand(t, "", "check --discover", exitOK, "2 routes checked", "environments: default, env/prod.yaml\n")
	expectCommand(t, "", "check --discover --environment chart/values.yaml", exitOK, "1 route checked")
	runShell(t, "echo 'office: [' > chart/broken.yaml")
	expectCommand(t, "", "check --discover", exitUsage)
}

func TestReviewGivesValuesFilesTheGuardsOfTheirEnvironment(t *testing.T) {
	addToPath(t, kubetest.Helm(t))
	const prod, other = "chart/env/prod.yaml", "chart/env/eu.yaml"
	guardedDev := fileTexts{
		prod: officeValues, other: officeValues,
		"base/kustomization.yaml":          "resources: [a.yaml]",
		"base/a.yaml":                      deployedRoute("blog", "blog.example.com"),
		"overlays/prod/kustomization.yaml": "resources: [../../base]",
		"overlays/dev/kustomization.yaml":  "resources: [../../base, a.yaml]",
		"overlays/dev/a.yaml":              strings.Replace(officeGuard("shop", "192.0.2.0/24"), "name: shop", "name: dev", 1),
	}
	optionalRoute := fileTexts{
		prod:                        "wiki: true",
		"chart/templates/wiki.yaml": "{{if .Values.wiki}}\n" + deployedRoute("wiki", "wiki.example.com") + "{{end}}\n",
		"platform/a.yaml":           officeGuard("wiki", "192.0.2.0/24"),
	}
	reviewWithoutPath(t, conditionalChart, []reviewCase{
		{name: "same name", base: guardedDev, script: "sed -i s,/24,/16, " + prod, exit: exitErrors, want: []string{"failed: " + prod}},
		{name: "other name", base: guardedDev, script: "sed -i s,/24,/16, " + other, exit: exitErrors, want: []string{"failed: " + other + "@prod"}},
		{name: "wider guard outside the chart", base: optionalRoute, script: "sed -i s,/24,/16, platform/a.yaml", exit: exitErrors, want: []string{"wiki.example.com"}},
	})
}

func TestReviewListsEditsThatNoOutputShows(t *testing.T) {
	testenv.Slow(t)
	addToPath(t, kubetest.Helm(t))
	const values = "{vpn: 192.0.2.0/24, replicas: 2}"
	for name, deployer := range map[string]struct{ file, text string }{
		"pipeline":  {"chart/values-prod.yaml", values},
		"kustomize": {"k/kustomization.yaml", "{helmGlobals: {chartHome: ..}, helmCharts: [{name: chart, valuesInline: " + values + "}]}"},
		"Flux": {"cluster/a.yaml", yamlObject("helm.toolkit.fluxcd.io/v2", "HelmRelease", "name: shop, namespace: flux-system",
			"spec: {chart: {spec: {chart: chart, sourceRef: {kind: GitRepository, name: flux-system}}}, values: "+values+"}")},
		"Argo CD": {"cluster/a.yaml", applicationWith("source: {repoURL: 'https://127.0.0.1:1/own', path: chart, helm: {valuesObject: " + values + "}}")},
	} {
		t.Run(name, func(t *testing.T) {
			repository := maps.Clone(conditionalChart)
			repository[deployer.file] = deployer.text
			const timeout, pause = "sed -i 's/rules: ../&timeouts: {request: 9s}, /' chart/templates/shop.yaml", "sed -i s/false/true/ chart/templates/pods.yaml"
			encrypted := fileTexts{"chart/secrets.yaml": encryptedValues}
			password := fileTexts{"chart/templates/db.yaml": yamlObject("v1", "Secret", "name: db", "data: {a: {{b64enc .Values.password}} }")}
			template := reviewCase{name: "template", script: dropChartGuard}
			helper := reviewCase{name: "helper", script: "sed -i s/Values.office/Values.all/ chart/templates/_a.tpl"}
			if hasAllValues := deployer.file == "cluster/a.yaml"; !hasAllValues {
				template.exit, template.want = exitUsage, []string{"1 edit not", "chart/templates/guard.yaml:1"}
				helper.exit, helper.want = exitUsage, []string{"the helper office"}
			}
			lookup := fileTexts{"chart/templates/_a.tpl": strings.Replace(repository["chart/templates/_a.tpl"], ".Values.office", `lookup "v1" "Node" "" ""`, 1)}
			reviewWithoutPath(t, repository, []reviewCase{
				template, helper,
				{name: "default of that template", script: "echo 'open: true' >> chart/values.yaml", exit: template.exit},
				{name: "template with Capabilities", script: "rm chart/templates/vpn.yaml", exit: exitUsage},
				{name: "helper with lookup", base: lookup, script: dropChartGuard, exit: exitUsage},
				{name: "newly failing workload", script: "echo '{{fail `a`}}' >> chart/templates/pods.yaml", args: "--fail-on errors", exit: exitUsage},
				{name: "new failing Secret", change: password, args: "--fail-on errors"},
				{name: "comment and timeout", script: "echo '# why' >> chart/templates/guard.yaml; " + timeout},
				editOfFile("value", deployer.file, deployer.text, "/24", "/16", exitUsage, "vpn changes"),
				editOfFile("value of a workload", deployer.file, deployer.text, "replicas: 2", "replicas: 3", exitOK),
				{name: "route with encrypted values", base: encrypted, script: timeout, exit: exitUsage, want: []string{"is encrypted"}},
				{name: "workload with encrypted values", base: encrypted, script: pause},
				{name: "failing Secret", base: password, script: pause + "; " + timeout},
				{name: "newly failing route", script: "echo '{{fail `a`}}' >> chart/templates/shop.yaml", args: "--fail-on errors",
					exit: exitUsage, want: []string{"1 broken chart"}, unwanted: []string{"removed"}},
				{name: "fixed route", base: fileTexts{"chart/templates/a.yaml": "{{fail `a`}}"}, script: "rm chart/templates/a.yaml", exit: exitUsage, unwanted: []string{"added"}},
			})
		})
	}
}

func applicationWith(sources string) string {
	return yamlObject("argoproj.io/v1alpha1", "Application", "name: blog, namespace: argocd", "spec: {destination: {name: in-cluster, namespace: default}, "+sources+"}")
}

func TestReviewPassesEditsThatCannotAffectAGap(t *testing.T) {
	const own, file = "https://127.0.0.1:1/own", "envs/blog.yaml"
	const values = "image: {tag: v1}\nprivate: true\n"
	for name, deployer := range map[string]string{
		"chart of another repository": applicationWith("sources: [{repoURL: '" + own + "', ref: own}, " +
			"{repoURL: 'https://127.0.0.1:1/other', path: chart, helm: {valueFiles: [$own/envs/blog.yaml]}}]"),
		"unknown generator": yamlObject("argoproj.io/v1alpha1", "ApplicationSet", "name: all", "spec: {generators: [{clusters: {}}], template: {spec: "+
			"{source: {repoURL: '"+own+"', path: '{{name}}', helm: {valueFiles: ['../envs/{{name}}.yaml']}}}}}"),
	} {
		t.Run(name, func(t *testing.T) {
			cases := []reviewCase{
				editOfFile("image", file, values, "v1", "v2", exitOK),
				editOfFile("other value", file, values, "true", "false", exitUsage),
				editOfFile("manifest below a harmless key", file, "resources: [{apiVersion: v1, kind: Service, spec: {port: 80}}]", "80", "81", exitUsage),
				editOfFile("other YAML", "mkdocs.yml", "site_name: Shop", "Shop", "Store", exitOK),
				editOfFile("ServiceAccount", "jobs/a.yaml", yamlObject("v1", "ServiceAccount", "name: old", ""), "old", "new", exitOK),
			}
			if name == "unknown generator" {
				cases = append(cases, editOfFile("patch", "jobs/a.yaml", "[{op: remove, path: /old}]", "old", "new", exitUsage))
			}
			reviewWithoutPath(t, fileTexts{"apps/a.yaml": deployer, file: values, "chancery.yaml": "local-copy: {'" + own + "': .}"}, cases)
		})
	}
}

func TestReviewSuggestsAnEnvironmentOfHelmfile(t *testing.T) {
	const helmfile = "environments:\n  default: {}\n  dev: {}\n  prod: {}\n---\nreleases:\n- chart: raw\n  values:\n  - resources:\n    - kind: HTTPRoute\n      spec: old\n"
	reviewWithoutPath(t, fileTexts{"helmfile.yaml": helmfile}, []reviewCase{
		editOfFile("one", "envs/prod/a.yaml", "ingress: false", "false", "true", exitUsage, "'helmfile --environment prod template' .; or"),
		editOfFile("all", "helmfile.yaml", helmfile, "old", "new", exitUsage, "'helmfile --environment dev template' ., and the same for prod, default"),
	})
}

func TestReviewSuspectsATemplateThatUnreadValuesCanEnable(t *testing.T) {
	addToPath(t, kubetest.Helm(t))
	var cases []reviewCase
	for _, values := range []string{"valuesFrom: [{kind: Secret, name: a, optional: true}]", "values: {open: '${OPEN}'}"} {
		release := fluxObject("HelmRelease", "shop", "chart: {spec: {chart: chart, "+ownFluxSource+"}}, "+values)
		cases = append(cases, reviewCase{name: values, base: fileTexts{"cluster/a.yaml": release}, script: dropChartGuard, exit: exitUsage})
	}
	const source = "source: {repoURL: 'https://127.0.0.1:1/own', path: chart}"
	set := yamlObject("argoproj.io/v1alpha1", "ApplicationSet", "name: all", "spec: {generators: [{clusters: {}}], template: {spec: {"+source+"}}}")
	base := fileTexts{"cluster/a.yaml": applicationWith(source) + set}
	cases = append(cases, reviewCase{name: "unknown generator", base: base, script: dropChartGuard, exit: exitUsage})
	reviewWithoutPath(t, conditionalChart, cases)
}

func TestReviewListsTheValuesOfARenderedController(t *testing.T) {
	addToPath(t, kubetest.Helm(t))
	const file, open = "cluster/a.yaml", "sed -i s/--login// cluster/a.yaml"
	reviewWithoutPath(t, fileTexts{
		file: fluxObject("HelmRelease", "proxy", "chart: {spec: {chart: chart, "+ownFluxSource+"}}, "+
			"values: {replicas: 2, additionalArguments: [--login], allowList: 192.0.2.0/24}"),
		"chart/Chart.yaml":           "{apiVersion: v2, name: proxy, version: 1.0.0}",
		"chart/templates/class.yaml": yamlObject("networking.k8s.io/v1", "IngressClass", "name: a", "spec: {controller: a.test/a}"),
		"chart/templates/pods.yaml":  yamlObject("apps/v1", "Deployment", "name: a", "spec: {args: {{toJson .Values.additionalArguments}} }"),
		"chart/templates/shop.yaml":  fleet["cluster/gateway.yaml"] + reviewedShop["base/shop.yaml"] + officeGuard("shop", "{{.Values.allowList}}"),
	}, []reviewCase{
		{name: "argument", script: open, exit: exitUsage, want: []string{"additionalArguments changes; it configures"}},
		{name: "renamed release", script: open + "; sed -i s/proxy/edge/ " + file, exit: exitUsage, want: []string{"additionalArguments changes"}},
		{name: "replicas", script: "sed -i 's/replicas: 2/replicas: 3/' " + file},
		{name: "compared value", script: "sed -i s,/24,/25, " + file},
		{name: "application", base: fileTexts{"chart/templates/class.yaml": ""}, script: open},
	})
}

func TestDiscoverNeedsAUsedSubkeyOfGlobalOrTags(t *testing.T) {
	addToPath(t, kubetest.Helm(t))
	enterBranch(t, conditionalChart, fileTexts{
		"chart/Chart.yaml":                 "{apiVersion: v2, name: shop, version: 1.0.0, dependencies: [{name: db, version: 1.0.0, tags: [storage]}]}",
		"chart/charts/db/Chart.yaml":       "{apiVersion: v2, name: db, version: 1.0.0}",
		"chart/charts/db/templates/a.yaml": yamlObject("v1", "ConfigMap", "name: a", "data: {a: '{{with .Values.global}}{{.zone}}{{end}}'}"),
		"job.yaml":                         "tags: [storage]",
		"prometheus.yaml":                  "global: {scrape_interval: 30s}",
		"tag.yaml":                         "tags: {storage: false}",
		"zone.yaml":                        "global: {zone: a}",
	})
	expectCommand(t, "", "check --discover", exitOK, "environments: default, tag.yaml, zone.yaml\n")
}
