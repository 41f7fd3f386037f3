package gitops

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/registrytest"
)

var webChart = tree{
	"charts/web/Chart.yaml":  "{apiVersion: v2, name: web, version: 1.2.3}",
	"charts/web/values.yaml": "{a: a0, b: b0, c: c0, d: {e: e0}}",
	"charts/web/other.yaml":  "{a: a1, b: b1, c: c1, d: {e: e1}}",
	"charts/web/templates/route.yaml": `{{if .Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/HTTPRoute"}}` + "\n" +
		route("{{.Release.Name}}", "{{.Values.a}}.{{.Values.b}}.{{.Values.c}}.{{.Values.d.e}}") + "{{end}}",
	"charts/web/templates/hook.yaml": manifestOf("gateway.networking.k8s.io/v1", "HTTPRoute", "name: hook, annotations: {helm.sh/hook: pre-delete}", "spec: {}"),
}

func TestChartInADirectoryIsRendered(t *testing.T) {
	t.Parallel()
	withHelm := Options{Helm: &helm.Program{Path: kubetest.Helm(t)}}
	cases := map[string]followCase{
		"values, in Flux's order": {
			files: tree{"cluster/a.yaml": helmReleaseOf("web", localChart+", targetNamespace: shop, values: {b: b3, d: {e: e3}}, commonMetadata: {labels: {team: shop}}, valuesFrom: "+
				"[{kind: ConfigMap, name: one}, {kind: ConfigMap, name: absent, optional: true}, {kind: Secret, name: two, valuesKey: e, targetPath: d.e}]") +
				fluxKustomization("config", "config", ""), "config/a.yaml": dataOf("ConfigMap", "one", "values.yaml: '{a: a2, b: b2}'") + dataOf("Secret", "two", "e: e4")},
			routes:    []string{"shop/shop-web a2.b3.c0.e4"},
			documents: []string{`cluster/a.yaml:2 {"apiVersion":"gateway.networking.k8s.io/v1","kind":"HTTPRoute","metadata":{"labels":{"team":"shop"}`}},
		"a generated ConfigMap and a targetPath": {
			files: tree{"cluster/kustomization.yaml": "resources: [a.yaml]\nconfigurations: [names.yaml]\nconfigMapGenerator: [{name: one, namespace: flux-system, literals: [e=e4]}]",
				"cluster/names.yaml": "nameReference: [{kind: ConfigMap, fieldSpecs: [{kind: HelmRelease, path: spec/valuesFrom/name}]}]",
				"cluster/a.yaml":     helmReleaseOf("web", localChart+", valuesFrom: [{kind: ConfigMap, name: one, valuesKey: e, targetPath: d.e}]")},
			routes: []string{"flux-system/web a0.b0.c0.e4"}},
		"a later item overrides a targetPath": {
			files: tree{"cluster/a.yaml": dataOf("ConfigMap", "one", "a: a2, values.yaml: 'a: a3'") +
				helmReleaseOf("web", localChart+", valuesFrom: [{kind: ConfigMap, name: one, valuesKey: a, targetPath: a}, {kind: ConfigMap, name: one}]")},
			routes: []string{"flux-system/web a3.b0.c0.e0"}},
		"crds, and Argo CD's hook in Flux": {
			files: tree{"cluster/a.yaml": helmReleaseOf("web", localChart), "charts/web/crds/a.yaml": route("crd", "a.test"),
				"charts/web/templates/route.yaml": strings.Replace(route("b", "b.test"), "{name", "{annotations: {argocd.argoproj.io/hook: Skip}, name", 1)},
			routes: []string{"flux-system/b b.test", "flux-system/crd a.test"}},
		"encrypted files, an integer and skipCrds": {
			files: tree{"charts/web/secret.yaml": "{a: 'ENC[x]', sops: {version: 3}}", "charts/web/crds/a.yaml": route("crd", "a.test"), "cluster/a.yaml": argoApplication("shop",
				ownSource("charts/web", ", helm: {skipCrds: true, valueFiles: [other.yaml, secret.yaml, 'secrets://secret.yaml'], parameters: [{name: d.e, value: '10485760'}]}"))},
			routes: []string{"shop/shop a1.b1.c1.10485760"}, problems: []string{"file secret.yaml is encrypted", "file secrets://secret.yaml is encrypted"}},
		"an ignored template": {files: tree{"cluster/a.yaml": helmReleaseOf("web", localChart), ".sourceignore": "/charts/web/templates/route.yaml"}},
		"a post-renderer": {
			files:  tree{"cluster/a.yaml": helmReleaseOf("web", localChart+", releaseName: other, postRenderers: [{kustomize: {images: []"+replaceHost+"}}]")},
			routes: []string{"flux-system/other patched.test"}},
		"a HelmChart with values files": {
			files: tree{"cluster/a.yaml": helmReleaseOf("web", "chartRef: {kind: HelmChart, name: web}") +
				fluxSource("HelmChart", "web", "chart: charts/web, sourceRef: {kind: GitRepository, name: flux-system}, valuesFiles: [charts/web/other.yaml]")},
			routes: []string{"flux-system/web a1.b1.c1.e1"}},
		"values that cannot be read": {
			files:  tree{"cluster/a.yaml": helmReleaseOf("web", localChart+", valuesFrom: [{kind: Secret, name: absent}, {kind: Secret, name: s, valuesKey: a, targetPath: a}]")},
			routes: []string{"flux-system/web s-a.invalid.b0.c0.e0"}, problems: []string{"Secret/flux-system/absent are missing or encrypted"}},
		"values, in Argo CD's order": {
			files: tree{"cluster/a.yaml": argoApplication("shop", ownSource("charts/web", ", helm: {valueFiles: [other.yaml, none.yaml], ignoreMissingValueFiles: true, "+
				"values: '{a: ignored}', valuesObject: {b: b2, c: c2}, parameters: [{name: c, value: $ARGOCD_APP_NAME}]}"))},
			routes: []string{"shop/shop a1.b2.shop.e1"}},
		"a pattern skips the files that valueFiles names": {
			files: tree{"charts/web/other-prod.yaml": "{a: a2, b: b2}", "charts/web/other-last.yaml": "b: b3",
				"cluster/a.yaml": argoApplication("shop", ownSource("charts/web", ", helm: {valueFiles: [other.yaml, 'other*.yaml', other-last.yaml, other.yaml]}"))},
			routes: []string{"shop/shop a2.b3.c1.e1"}},
		"a pattern with alternatives": {
			files: tree{"cluster/a.yaml": argoApplication("shop",
				ownSource("charts/web", ", helm: {valueFiles: ['{other,x}*.yaml'], ignoreMissingValueFiles: true}"))},
			problems: []string{"is not expanded"}},
		"a null of an ApplicationSet": {
			files: tree{"cluster/a.yaml": strings.Replace(applicationSet("generators: [{list: {elements: [{app: shop}]}}]", "{{app}}", "charts/web"),
				"path: 'charts/web'", "path: charts/web, helm: {valuesObject: {a: null, b: b2, d: {e: null}}}", 1)},
			routes: []string{"shop/shop a0.b2.c0.e0"}},
		"items in a template": {
			files: tree{"cluster/a.yaml": helmReleaseOf("web", localChart),
				"charts/web/templates/route.yaml": manifestOf("v1", "ConfigMap", "name: a", "items: []")},
			problems: []string{"top-level field items"}},
		"values from another source": {
			files: tree{"values/shop.yaml": "a: a2", "cluster/a.yaml": argoApplication("shop", "sources: [{repoURL: '"+ownURL+"', ref: values}, "+
				"{repoURL: registry.example.com/charts, chart: web, targetRevision: 1.2.3, helm: {releaseName: web, valueFiles: [other.yaml, $values/values/shop.yaml]}}]")},
			options: Options{LocalCopies: []LocalCopy{{URL: "oci://registry.example.com/charts/web", Dir: "charts/web", InRepository: true}}},
			routes:  []string{"shop/web a2.b1.c1.e1"}},
		"a dependency": {
			files: tree{"cluster/a.yaml": argoApplication("shop", ownSource("umbrella", "")), "umbrella/values.yaml": "front: {a: a2}",
				"umbrella/Chart.yaml": "{apiVersion: v2, name: all, version: 1.0.0, dependencies: [{name: web, alias: front, version: 1.x, repository: 'file://../charts/web'}]}"},
			routes: []string{"shop/shop a2.b0.c0.e0"}},
		"helmCharts": {
			files: tree{"cluster/a.yaml": argoApplication("shop", ownSource("overlay", "")), "base/values.yaml": "{a: a2, b: b2}",
				"overlay/kustomization.yaml": "namespace: own\nnameSuffix: -y\nresources: [../base]",
				"base/kustomization.yaml":    "helmGlobals: {chartHome: ../charts}\nhelmCharts:\n- {name: web, releaseName: web, valuesFile: values.yaml, valuesInline: {b: b3}}"},
			routes: []string{"own/web-y a2.b3.c0.e0"}, documents: []string{`base/kustomization.yaml:3 {"apiVersion":"gateway.networking.k8s.io/v1","kind":"HTTPRoute","metadata":{"name"`}},
		"patches of helmCharts precede the namespace": {
			files: tree{"cluster/a.yaml": argoApplication("shop", ownSource("own", "")) + argoApplication("blog", ownSource("none", "")), "own/patch.yaml": route("web", "patched.test"),
				"own/kustomization.yaml":  "{namespace: own, patches: [{path: patch.yaml}], helmGlobals: {chartHome: ../charts}, helmCharts: [{name: web, releaseName: web, namespace: own}]}",
				"none/kustomization.yaml": "{helmGlobals: {chartHome: ../charts}, helmCharts: [{name: web, releaseName: web, namespace: unused}]}"},
			routes: []string{"blog/web a0.b0.c0.e0", "own/web patched.test"}},
		"a failure affects only its release": {
			files:  tree{"cluster/a.yaml": helmReleaseOf("bad", localChart+", values: {d: 1}") + helmReleaseOf("good", localChart)},
			routes: []string{"flux-system/good a0.b0.c0.e0"}, problems: []string{"flux-system/bad: the chart is not rendered: helm template failed"}},
		"a name that looks like an option": {
			files: tree{"cluster/a.yaml": helmReleaseOf("web", localChart+", releaseName: --help")}, problems: []string{`"--help" is not a valid release name`}},
		"a link out of the repository": {
			files:    tree{"cluster/a.yaml": helmReleaseOf("web", localChart), "../outside.yaml": route("a", "a"), "charts/web/templates/link.yaml": "-> ../../../../outside.yaml"},
			problems: []string{"leaves the repository", hasError}},
	}
	for name, c := range cases {
		c.files, c.options.Helm = webChart.with(c.files), withHelm.Helm
		cases[name] = c
	}
	runCases(t, cases)
}

func TestLocalCopyOfAChartCanLinkWithinItsClone(t *testing.T) {
	t.Parallel()
	clone := webChart.with(tree{"LICENSE": "text", "charts/web/LICENSE": "-> ../../LICENSE"}).write(t, t.TempDir())
	runCases(t, map[string]followCase{"the copy of a chart repository": {
		files:   tree{"cluster/a.yaml": argoApplication("shop", "source: {repoURL: 'https://127.0.0.1:1', chart: web}")},
		options: Options{Helm: &helm.Program{Path: kubetest.Helm(t)}, LocalCopies: []LocalCopy{{URL: "https://127.0.0.1:1", Dir: filepath.Join(clone, "charts")}}},
		routes:  []string{"shop/shop a0.b0.c0.e0"}}})
}

func TestEachValueCountsAfterAFailedDownload(t *testing.T) {
	t.Parallel()
	c := followCase{options: Options{Helm: &helm.Program{Path: "false"}}}
	digest := func(values string) string {
		files := tree{"cluster/a.yaml": argoApplication("web", "source: {repoURL: 'https://127.0.0.1:1', chart: web, helm: {values: '"+values+"'}}")}
		return c.render(t, files.write(t, t.TempDir())).Gaps[0].Digest
	}
	if original := digest("private: true"); digest("private: true") != original || digest("private: false") == original {
		t.Error("exactly an edit must change the gap's digest")
	}
}

func TestReleaseWithoutHelmIsAGap(t *testing.T) {
	t.Parallel()
	digest := func(values string) string {
		files := tree{"cluster/a.yaml": fluxSource("OCIRepository", "web", "url: 'oci://127.0.0.1:1/web'") + helmReleaseOf("web", "chartRef: {kind: OCIRepository, name: web}, values: {"+values+"}")}
		gaps := followCase{}.render(t, files.write(t, t.TempDir())).Gaps
		if len(gaps) != 1 || gaps[0].Routes != 1 || !strings.HasPrefix(gaps[0].Help, "install helm") {
			t.Fatalf("got the gaps %+v", gaps)
		}
		return gaps[0].Digest
	}
	original := digest("image: v1, route: {hostnames: [a.test]}")
	if digest("image: v2, route: {hostnames: [a.test]}") != original || digest("image: v1, route: {hostnames: [b.test]}") == original {
		t.Error("exactly the routing keys must change the gap's digest")
	}
}

// loggingHelm returns a program that runs the real helm, and a function that counts the runs of a subcommand.
func loggingHelm(t *testing.T) (path string, runs func(subcommand string) int) {
	dir := t.TempDir()
	tree{"helm": "#!/bin/sh\necho \"$1\" >> " + dir + "/log\nexec " + kubetest.Helm(t) + " \"$@\"\n"}.write(t, dir)
	return filepath.Join(dir, "helm"), func(subcommand string) int {
		log, _ := os.ReadFile(filepath.Join(dir, "log"))
		return strings.Count(string(log), subcommand)
	}
}

func TestChartsArePulledAndRenderedOnce(t *testing.T) {
	published := webChart.write(t, t.TempDir())
	server := httptest.NewServer(http.FileServer(http.Dir(published)))
	defer server.Close()
	registry := strings.TrimSuffix(registrytest.Start(t).Tag, ":latest")
	var pushed []byte
	for _, args := range []string{"package charts/web", "repo index .", "push web-1.2.3.tgz " + registry + " --plain-http"} {
		command := exec.Command(kubetest.Helm(t), strings.Fields(args)...)
		command.Dir, command.Env = published, []string{"HOME=" + t.TempDir()}
		output, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("helm %s: %v\n%s", args, err, output)
		}
		pushed = output
	}
	fromRepository := "chart: {spec: {chart: web, version: 1.2.3, sourceRef: {kind: HelmRepository, name: http}}}"
	files := tree{
		"cluster/sources.yaml": fluxSource("HelmRepository", "http", "url: '"+server.URL+"'") + fluxSource("HelmRepository", "oci", "type: oci, insecure: true, url: '"+registry+"'") +
			fluxSource("OCIRepository", "web", "insecure: true, url: '"+registry+"/web', ref: {tag: 1.2.3}"),
		"cluster/a.yaml": helmReleaseOf("a", fromRepository) + helmReleaseOf("b", "chartRef: {kind: OCIRepository, name: web}") +
			helmReleaseOf("c", strings.Replace(fromRepository, "http", "oci", 1)) + argoApplication("d", "source: {repoURL: '"+server.URL+"/', chart: web, targetRevision: 1.2.3}"),
		"cluster/edited.yaml": helmReleaseOf("e", fromRepository)}
	base := []string{filepath.Join(files.write(t, t.TempDir()), "cluster")}
	head := []string{filepath.Join(files.with(tree{"cluster/edited.yaml": helmReleaseOf("e", fromRepository+", values: {a: a2}")}).write(t, t.TempDir()), "cluster")}
	path, runs := loggingHelm(t)
	cache := t.TempDir()
	for _, run := range []struct {
		name                     string
		offline                  bool
		routes, pulls, templates int
	}{{"offline with an empty cache", true, 0, 0, 0}, {"the first download", false, 5, 2, 6}, {"from the cache", false, 5, 2, 12}, {"offline", true, 5, 2, 18}} {
		f, err := New(Options{Helm: &helm.Program{Path: path, CacheDir: cache, Offline: run.offline}, Secrets: new(redact.Secrets)}, base, head)
		if err != nil {
			t.Fatal(err)
		}
		for _, entries := range [][]string{base, head} {
			r, err := f.Render(t.Context(), entries)
			if err != nil {
				t.Fatal(err)
			}
			if routes := routesOf(r); len(routes) != run.routes || len(r.Gaps) != 5-run.routes {
				t.Fatalf("%s: got the routes %q and the problems %q", run.name, routes, problemsOf(r))
			}
		}
		if got, want := []int{runs("pull"), runs("template")}, []int{run.pulls, run.templates}; !slices.Equal(got, want) {
			t.Errorf("%s: got %d pulls and renderings in total, want %d", run.name, got, want)
		}
	}
	digest := regexp.MustCompile(`sha256:\w+`).Find(pushed)
	files["cluster/edited.yaml"] = fluxSource("OCIRepository", "pinned", "url: '"+registry+"/web', ref: {tag: 9.9.9, digest: '"+string(digest)+"'}")
	files["cluster/a.yaml"] = helmReleaseOf("digest", "chartRef: {kind: OCIRepository, name: pinned}") +
		argoApplication("range", "source: {repoURL: '"+strings.TrimPrefix(registry, "oci://")+"', chart: web, targetRevision: 1.x}") +
		argoApplication("artifact", "source: {repoURL: '"+registry+"/web', chart: web, targetRevision: 1.2.3}")
	r := followCase{options: Options{Helm: &helm.Program{Path: path}}}.render(t, files.write(t, t.TempDir()))
	if len(routesOf(r)) != 3 {
		t.Errorf("a digest, a range and an artifact's URL give the problems %q", problemsOf(r))
	}
}

func TestLocalCopyReplacesAnArgoArtifact(t *testing.T) {
	t.Parallel()
	const charts = "oci://127.0.0.1:1/charts"
	for _, c := range []struct{ repoURL, key, dir string }{
		{charts + "/web", charts + "/web", "charts/web"},
		{charts + "/web", charts + "/web/web", "charts/web"},
		{charts + "/web", charts, "charts"},
		{charts, charts + "/web", "charts/web"},
		{charts, charts, "charts"},
	} {
		files := webChart.with(tree{"cluster/a.yaml": argoApplication("shop", "source: {repoURL: '"+c.repoURL+"', chart: web, targetRevision: 1.2.3}")})
		options := Options{Helm: &helm.Program{Path: kubetest.Helm(t), Offline: true}, LocalCopies: []LocalCopy{{URL: c.key, Dir: c.dir, InRepository: true}}}
		if r := (followCase{options: options}).render(t, files.write(t, t.TempDir())); len(routesOf(r)) != 1 {
			t.Errorf("%+v gives the problems %q", c, problemsOf(r))
		}
	}
}

func TestHelm4GetsValuesOfAnyLength(t *testing.T) {
	t.Parallel()
	const bufferSize = 4096
	values := `{"a":"a1","b":"b1","c":"c1","d":{"e":"e1"},"pad":""}`
	values = strings.Replace(values, `""`, `"`+strings.Repeat("x", bufferSize-len(values))+`"`, 1)
	files := webChart.with(tree{"charts/web/other.yaml": values + "\n",
		"cluster/a.yaml": helmReleaseOf("inline", localChart+", values: "+values) + helmReleaseOf("file", "chartRef: {kind: HelmChart, name: web}") +
			fluxSource("HelmChart", "web", "chart: charts/web, sourceRef: {kind: GitRepository, name: flux-system}, valuesFiles: [charts/web/other.yaml]")})
	options := Options{Helm: &helm.Program{Path: kubetest.Program(t, "helm", "helm-4.2.0")}}
	r := followCase{options: options}.render(t, files.write(t, t.TempDir()))
	if got, want := routesOf(r), []string{"flux-system/file a1.b1.c1.e1", "flux-system/inline a1.b1.c1.e1"}; !slices.Equal(got, want) {
		t.Errorf("got the routes %q and the problems %q, want %q", got, problemsOf(r), want)
	}
}

func TestLaterDocumentsOfAValuesFileDependOnHelm(t *testing.T) {
	// Not parallel: a script cannot run while the child process of another test has inherited it for writing.
	for version, c := range map[string]struct {
		value     string
		unapplied int
	}{"v3.22.0": {"first", 1}, "v4.0.0": {"second", 0}} {
		t.Run(version, func(t *testing.T) {
			program := filepath.Join(tree{"helm": "#!/bin/sh\necho " + version}.write(t, t.TempDir()), "helm")
			w := &walk{Follower: &Follower{Options: Options{Helm: &helm.Program{Path: program}}}, ctx: t.Context()}
			s := w.newStep(&object{})
			values, err := s.valuesFile("values.yaml", []byte("a: first\n---\na: second\n"))
			if err != nil || values["a"] != c.value || len(s.unapplied) != c.unapplied {
				t.Errorf("got %v with %d unapplied parts (error: %v), want %+v", values, len(s.unapplied), err, c)
			}
		})
	}
}
