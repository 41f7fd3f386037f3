package command

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

func officeGuard(route, addresses string) string {
	return yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: "+route,
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: "+route+"}], ipAllow: ['"+addresses+"']}")
}

func deployedRoute(name, host string) string {
	return yamlObject(gatewayV1, "HTTPRoute", "name: "+name, "spec: {parentRefs: [{name: public, namespace: edge}], hostnames: ['"+host+"'], rules: [{backendRefs: [{name: "+name+", port: 80}]}]}") +
		yamlObject("v1", "Service", "name: "+name, "spec: {ports: [{port: 80}]}")
}

func fluxObject(kind, name, spec string) string {
	group := map[string]string{"Kustomization": "kustomize", "HelmRelease": "helm"}[kind]
	if group == "" {
		group = "source"
	}
	return yamlObject(group+".toolkit.fluxcd.io/v1", kind, "name: "+name+", namespace: flux-system", "spec: {"+spec+"}")
}

const ownFluxSource = "sourceRef: {kind: GitRepository, name: flux-system}"

// fleet is a repository with two guarded routes: wiki from Flux, and shop from Argo CD.
var fleet = map[string]string{
	".git/config": "[remote \"origin\"]\nurl = https://git.example.com/fleet.git\n",
	"cluster/gateway.yaml": yamlObject(gatewayV1, "Gateway", "name: public, namespace: edge",
		"spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}"),
	"cluster/wiki.yaml": fluxObject("Kustomization", "wiki", ownFluxSource+
		", path: ./wiki, targetNamespace: wiki, components: [../office], patches: [], postBuild: {substituteFrom: [{kind: ConfigMap, name: vars}]}"),
	"cluster/vars.yaml":         yamlObject("v1", "ConfigMap", "name: vars, namespace: flux-system", "data: {DOMAIN: example.com, OFFICE: 192.0.2.0/24}"),
	"wiki/route.yaml":           deployedRoute("wiki", "wiki.${DOMAIN}"),
	"office/kustomization.yaml": "{apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component, resources: [policy.yaml]}",
	"office/policy.yaml":        officeGuard("wiki", "${OFFICE}"),
	"cluster/shop.yaml": yamlObject("argoproj.io/v1alpha1", "Application", "name: shop, namespace: argocd",
		"spec: {source: {repoURL: 'https://git.example.com/fleet', path: shop/guarded}, destination: {name: in-cluster, namespace: shop}}"),
	"shop/guarded/app.yaml": deployedRoute("shop", "shop.example.com") + officeGuard("shop", "192.0.2.0/24"),
	"shop/open/app.yaml":    deployedRoute("shop", "shop.example.com"),
}

// blogChart adds a guarded route to the fleet.
var blogChart = map[string]string{
	"cluster/blog.yaml":        fluxObject("HelmRelease", "blog", "chart: {spec: {chart: blog, "+ownFluxSource+"}}, values: {private: true, host: blog.example.com}"),
	"blog/Chart.yaml":          "{apiVersion: v2, name: blog, version: 1.0.0}",
	"blog/templates/blog.yaml": deployedRoute("blog", "{{.Values.host}}") + "{{if .Values.private}}\n" + officeGuard("blog", "192.0.2.0/24") + "{{end}}",
}

// enterFleet makes the working directory a checkout of the fleet with further files, and base a copy of it without .git.
func enterFleet(t *testing.T, more map[string]string) {
	all := maps.Clone(fleet)
	maps.Copy(all, more)
	var namesAndTexts []string
	for name, text := range all {
		namesAndTexts = append(namesAndTexts, name, text)
		if name != ".git/config" {
			namesAndTexts = append(namesAndTexts, filepath.Join("base", name), text)
		}
	}
	enterRepository(t, namesAndTexts...)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
}

func replaceInFile(t *testing.T, name, old, replacement string) {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil || !strings.Contains(string(text), old) {
		t.Fatalf("%s lacks %q (error: %v)", name, old, err)
	}
	if err := os.WriteFile(name, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
}

const followDiff = "diff --access --follow base/cluster cluster"

//test:race
func TestFollowFindsRoutesThatOpen(t *testing.T) {
	for name, edit := range map[string]struct{ file, old, replacement, host string }{
		"a removed component": {"cluster/wiki.yaml", "[../office]", "[]", "wiki.example.com"},
		"a patch": {"cluster/wiki.yaml", "patches: []",
			"patches: [{target: {kind: RoutePolicy}, patch: '- {op: add, path: /spec/ipAllow/-, value: 0.0.0.0/0}'}]", "wiki.example.com"},
		"a variable":            {"cluster/vars.yaml", "192.0.2.0/24", "0.0.0.0/0", "wiki.example.com"},
		"an Application's path": {"cluster/shop.yaml", "shop/guarded", "shop/open", "shop.example.com"},
	} {
		t.Run(name, func(t *testing.T) {
			enterFleet(t, nil)
			expectCommand(t, "", followDiff, 0)
			replaceInFile(t, edit.file, edit.old, edit.replacement)
			expectCommand(t, "", followDiff, 1, "GET http://"+edit.host)
		})
	}
}

func TestFollowComparesWithAnUnprunedRouteAsTheOldest(t *testing.T) {
	enterFleet(t, nil)
	const file = "shop/guarded/app.yaml"
	replaceInFile(t, file, "name: shop", "name: a-shop")
	replaceInFile(t, file, "kind: HTTPRoute, name: shop", "kind: HTTPRoute, name: a-shop")
	expectCommand(t, "", followDiff, 1, "GET http://shop.example.com", "does not prune it")
	replaceInFile(t, "cluster/shop.yaml", "destination:", "syncPolicy: {automated: {prune: true}}, destination:")
	expectCommand(t, "", followDiff, 0)
}

func TestFollowFailsADiffOfAnotherRevisionOrRepository(t *testing.T) {
	for name, edit := range map[string]struct{ file, old, replacement, object string }{
		"a revision":          {"cluster/shop.yaml", "path: shop", "targetRevision: dev, path: shop", "Application/argocd/shop"},
		"an undefined source": {"cluster/wiki.yaml", "GitRepository", "OCIRepository", "Kustomization/flux-system/wiki"},
		"the bootstrap URL":   {"cluster/source.yaml", "fleet", "fork", "Kustomization/flux-system/wiki"},
	} {
		t.Run(name, func(t *testing.T) {
			enterFleet(t, map[string]string{"cluster/source.yaml": fluxObject("GitRepository", "flux-system", "url: 'https://git.example.com/fleet'")})
			replaceInFile(t, edit.file, edit.old, edit.replacement)
			expectCommand(t, "", followDiff, 2, edit.object, "is not applied")
		})
	}
}

func TestManagedNamespaceMetadataIsCompared(t *testing.T) {
	const internal, public = "zone: internal", "zone: public"
	namespace := func(labels string) string {
		return yamlObject("v1", "Namespace", "name: shop, labels: {"+labels+"}", "")
	}
	const application = "cluster/shop.yaml"
	for name, c := range map[string]struct {
		// namespaceFile gets a Namespace with the same label as the Application.
		namespaceFile, edited, old, replacement, command string
		exit                                             int
		want                                             string
	}{
		"a label":                  {"", application, internal, public, followDiff, 1, "GET http://shop.example.com"},
		"another label":            {"", application, internal, internal + ", team: a", followDiff, 0, "Access does not widen"},
		"no CreateNamespace":       {"", application, "CreateNamespace=true", "", followDiff, 1, "Namespace/shop is removed"},
		"a copy in --with":         {"other/ns.yaml", application, internal, public, followDiff + " --with other", 1, "GET http://shop.example.com"},
		"its own manifest wins":    {"shop/open/ns.yaml", application, internal, public, followDiff, 0, "Access does not widen"},
		"a manifest that competes": {"cluster/ns.yaml", "cluster/ns.yaml", internal, public, followDiff, 2, "order of the syncs"},
		"without --follow":         {"", application, internal, public, "diff --access base/" + application + " " + application, 2, "managedNamespaceMetadata"},
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{
				application: strings.Replace(fleet[application], "shop/guarded},",
					"shop/open}, syncPolicy: {syncOptions: [CreateNamespace=true], managedNamespaceMetadata: {labels: {"+internal+"}}},", 1),
				"cluster/zone.yaml": yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: zone, namespace: chancery",
					"spec: {targetSelectors: [{namespaceSelector: {matchLabels: {"+internal+"}}}], ipAllow: [192.0.2.0/24]}"),
			}
			if c.namespaceFile != "" {
				files[c.namespaceFile] = namespace(internal)
			}
			enterFleet(t, files)
			replaceInFile(t, c.edited, c.old, c.replacement)
			expectCommand(t, "", c.command+" --namespace chancery", c.exit, c.want)
		})
	}
}

func TestFollowFailsOnANewSecondDefinitionInAnApplication(t *testing.T) {
	enterFleet(t, map[string]string{"shop/more/guard.yaml": officeGuard("shop", "192.0.2.0/25")})
	replaceInFile(t, "cluster/shop.yaml", "source: {repoURL: 'https://git.example.com/fleet', path: shop/guarded}",
		"sources: [{repoURL: 'https://git.example.com/fleet', path: shop/guarded}, {repoURL: 'https://git.example.com/fleet', path: shop/more}]")
	expectCommand(t, "", followDiff, 2, "a later source")
	expectCommand(t, "", followDiff+" --allow-unchecked RoutePolicy/shop/shop", 0)
	replaceInFile(t, "shop/guarded/app.yaml", "---", officeGuard("shop", "192.0.2.0/26")+"---")
	expectCommand(t, "", "check --follow --baseline base/cluster cluster", 1, "CH-FILE-021", "is defined differently")
}

func TestFollowAsksToRenderAKustomizationInWith(t *testing.T) {
	enterFleet(t, map[string]string{"cluster/gateway.yaml": "", "platform/kustomization.yaml": "{namespace: edge, resources: [gateway.yaml]}",
		"platform/gateway.yaml": strings.Replace(fleet["cluster/gateway.yaml"], ", namespace: edge", "", 1)})
	expectCommand(t, "", "check --follow cluster --with platform", 2, "add -k")
	expectCommand(t, "", "check --follow cluster --with platform -k", 0, "2 routes checked")
}

func TestFollowRendersCharts(t *testing.T) {
	helm := " --helm " + kubetest.Helm(t)
	enterFleet(t, blogChart)
	expectCommand(t, "", "check --follow cluster"+helm, 0, "3 routes checked")
	replaceInFile(t, "cluster/blog.yaml", "private: true", "image: v2, private: true")
	expectCommand(t, "", followDiff+" --fail-on-warning"+helm, 0, "Access does not widen.")
	replaceInFile(t, "cluster/blog.yaml", "private: true", "private: false")
	expectCommand(t, "", followDiff+helm, 1, "GET http://blog.example.com")
	replaceInFile(t, "cluster/blog.yaml", "blog.example.com", "not_a_host")
	expectCommand(t, "", "check --follow --format github cluster"+helm, 1, "::error file=cluster/blog.yaml,line=2")
}

func TestFollowWorksInEveryPreview(t *testing.T) {
	enterFleet(t, map[string]string{"rules/none.rego": "package chancery.route.none\n\ndeny contains \"no routes\" if input.route\n"})
	expectCommand(t, "", "check --follow cluster", 0, "2 routes checked")
	expectCommand(t, fleet["cluster/gateway.yaml"]+fleet["cluster/shop.yaml"], "check --follow -", 0, "1 route checked")
	expectCommand(t, "", "check --follow -", 2, "INCOMPLETE")
	expectCommand(t, "", "explain --follow cluster -- GET http://wiki.example.com/", 0, "HTTPRoute/wiki/wiki")
	expectCommand(t, "", "policy audit rules --follow --from cluster", 1, "no routes", "HTTPRoute/wiki/wiki")
	expectCommand(t, "", "compile --follow cluster", 2, "unknown flag")
	expectCommand(t, "", "check --follow --destination prdo cluster", 2, "the destinations are: in-cluster")
	expectCommand(t, "", "check --offline cluster", 2, "--offline requires --follow")
	replaceInFile(t, "wiki/route.yaml", "port: 80", "port: 0")
	expectCommand(t, "", "check --follow --format github cluster", 1, "::error file=wiki/route.yaml,line=5")
}

func TestFollowFailsOnAGapThatTheBaselineLacks(t *testing.T) {
	enterFleet(t, blogChart)
	const check = "check --follow --helm none cluster"
	expectCommand(t, "", check, 2, "install helm", "2 routes checked", "INCOMPLETE")
	expectCommand(t, "", check+" --allow-unchecked HelmRelease/*/blog", 0, "INCOMPLETE")
	expectCommand(t, "", check+" --baseline base/cluster", 0, "INCOMPLETE")
	expectCommand(t, "", followDiff+" --helm none", 0)
	replaceInFile(t, "cluster/blog.yaml", "private: true", "private: false")
	expectCommand(t, "", check+" --baseline base/cluster", 2, "HelmRelease/flux-system/blog")
	expectCommand(t, "", followDiff+" --helm none", 2, "HelmRelease/flux-system/blog")
}

func TestFollowReadsItsFlagsFromTheSettingsFile(t *testing.T) {
	enterFleet(t, map[string]string{".git/config": "[remote \"origin\"]\nurl = https://git.example.com/fork\n",
		"chancery.yaml": "follow: yes\noffline: true\nlocal-copy: {'https://git.example.com/fleet': .}\nvar: [A=b]\n",
		"helm.yaml":     "helm: ./tool", "outside.yaml": "{follow: true, local-copy: ['https://git.example.com/fleet=..']}", "with.yaml": "with: [..]"})
	expectCommand(t, "", "check cluster", 0, "2 routes checked")
	expectCommand(t, "", "check --follow=false cluster/gateway.yaml cluster/shop.yaml", 0, "0 routes checked")
	expectCommand(t, "", "compile cluster/vars.yaml", 0)
	expectCommand(t, "", "check --config helm.yaml cluster", 2, "must be passed as the flag --helm")
	expectCommand(t, "", "check --config outside.yaml cluster", 2, "only paths in the repository")
	expectCommand(t, "", "check --config with.yaml cluster", 2, "only paths in the repository")
	replaceInFile(t, "shop/guarded/app.yaml", "192.0.2.0/24", "0.0.0.0/0")
	expectCommand(t, "", "diff --access --config base/chancery.yaml base/cluster cluster", 1, "shop.example.com")
}

func TestFollowPrintsNoValueOfASecret(t *testing.T) {
	enterFleet(t, map[string]string{"cluster/wiki.yaml": strings.Replace(fleet["cluster/wiki.yaml"], "ConfigMap", "Secret", 1),
		"cluster/vars.yaml": yamlObject("v1", "Secret", "name: vars, namespace: flux-system", "stringData: {DOMAIN: hidden.example, OFFICE: 192.0.2.0/24}")})
	replaceInFile(t, "cluster/wiki.yaml", "[../office]", "[]")
	output := expectCommand(t, "", followDiff, 1, "GET http://wiki.[redacted]/") + expectCommand(t, "", followDiff+" --format json", 1)
	replaceInFile(t, "wiki/route.yaml", "wiki.${DOMAIN}", "_.${DOMAIN/./-}")
	output += expectCommand(t, "", "check --follow --format sarif cluster", 1, "[redacted]")
	if strings.Contains(output, "hidden") {
		t.Errorf("the output has the value:\n%s", output)
	}
}

func TestRedactionBreaksNoFormat(t *testing.T) {
	enterFleet(t, map[string]string{"cluster/wiki.yaml": strings.Replace(fleet["cluster/wiki.yaml"], "ConfigMap", "Secret", 1),
		"wiki/words.yaml": yamlObject("v1", "ConfigMap", "name: words", "data: {a: '${WORDS}'}"),
		"rules/none.rego": "package chancery.route.none\n\ndeny contains \"not hidden.example\" if input.route\n",
		"cluster/vars.yaml": yamlObject("v1", "Secret", "name: vars, namespace: flux-system",
			"stringData: {DOMAIN: hidden.example, OFFICE: 192.0.2.0/24, WORDS: error message route file fail failure widens table}")})
	expect := func(command, want string) {
		t.Helper()
		if output := expectCommand(t, "", command, 1, want, "redacted"); strings.Contains(output, "hidden.example") {
			t.Errorf("%s prints the value:\n%s", command, output)
		}
	}
	replaceInFile(t, "cluster/wiki.yaml", "[../office]", "[]")
	expect(followDiff+" --format markdown", "**Access widens")
	expect(followDiff+" --format json", `"widens": true`)
	for format, want := range map[string]string{"csv": ",fail,", "html": "<table", "sarif": `"message"`} {
		expect("policy audit rules --follow --from cluster --format "+format, want)
	}
	replaceInFile(t, "wiki/route.yaml", "wiki.${DOMAIN}", "_.${DOMAIN}")
	for format, want := range map[string]string{"github": "::error file=wiki/route.yaml", "json": `"severity": "error"`, "junit": "<failure message="} {
		expect("check --follow cluster --format "+format, want)
	}
}

func TestFollowFailsADiffOfEncryptedVariables(t *testing.T) {
	enterFleet(t, map[string]string{"cluster/wiki.yaml": strings.Replace(fleet["cluster/wiki.yaml"], "ConfigMap", "Secret", 1),
		"cluster/vars.yaml": yamlObject("v1", "Secret", "name: vars, namespace: flux-system", "stringData: {DOMAIN: 'ENC[one]', OFFICE: 'ENC[two]'}\nsops: {}")})
	expectCommand(t, "", "check --follow cluster", 2, "--var OFFICE=")
	expectCommand(t, "", "check --follow --var OFFICE=192.0.2.0/24 cluster", 0, "2 routes checked")
	replaceInFile(t, "cluster/vars.yaml", "ENC[one]", "ENC[three]")
	expectCommand(t, "", followDiff+" --var OFFICE=192.0.2.0/24", 2, "Secret/flux-system/vars")
}

func TestDiffListsApplicationsOfOtherClusters(t *testing.T) {
	application := func(cluster string) string {
		return yamlObject("argoproj.io/v1alpha1", "Application", "name: "+cluster+"-apps, namespace: argocd",
			"spec: {source: {repoURL: 'https://git.example.com/fleet', path: wiki}, destination: {name: "+cluster+", namespace: wiki}}")
	}
	enterFleet(t, map[string]string{"argo/apps.yaml": application("prod") + application("edge")})
	const flags, line = " --follow --offline --local-copy https://git.example.com/fleet=. --destination prod argo argo", "skips 1 Application of other clusters: edge-apps"
	expectCommand(t, "", "diff"+flags, 0, line)
	expectCommand(t, "", "diff --access --format markdown"+flags, 0, line)
}
