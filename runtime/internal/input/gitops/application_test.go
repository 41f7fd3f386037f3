package gitops

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

func jsonApplication(name, path string) string {
	return string(manifest.Documents("", []byte(argoApplication(name, ownSource(path, ""))))[0].JSON)
}

func applicationSet(spec, name, path string) string {
	return manifestOf("argoproj.io/v1alpha1", "ApplicationSet", "name: set, namespace: argocd", "spec: {"+spec+
		", template: {metadata: {name: '"+name+"'}, spec: {"+ownSource(path, "")+", destination: {name: in-cluster, namespace: '"+name+"'}}}}")
}

func TestApplicationIsRenderedAsInTheCluster(t *testing.T) {
	t.Parallel()
	apps := tree{"apps/a.yaml": route("a", "a.test"), "apps/sub/b.yaml": route("b", "b.test"), "apps/sub/c.yaml": route("c", "c.test"),
		"apps/skipped.yaml": "# +argocd:skip-file-rendering\n" + route("skipped", "a.test"), "apps/package.json": `{"name": "a"}`}
	kustomized := apps.with(tree{"cluster/a.yaml": argoApplication("shop", ownSource("apps", "")), "apps/kustomization.yaml": "resources: [sub/b.yaml]"})
	twoClusters := apps.with(tree{"cluster/root.yaml": argoApplication("root", ownSource("list", "")), "list/own.yaml": route("own", "own.test"),
		"list/a.yaml": argoApplication("here", ownSource("apps", "")) + argoApplication("there", ownSource("apps/sub", "")+", destination: {name: edge, namespace: edge}")})
	runCases(t, map[string]followCase{
		"a directory": {files: apps.with(tree{"cluster/a.yaml": argoApplication("shop", ownSource("apps", ""))}), routes: []string{"shop/a a.test"}},
		"recurse, include and exclude": {
			files:  apps.with(tree{"cluster/a.yaml": argoApplication("shop", ownSource("apps", ", directory: {recurse: true, include: '{sub/*,x}', exclude: '*c.yaml'}"))}),
			routes: []string{"shop/b b.test"}},
		"the destination is only a default": {
			files:  tree{"cluster/a.yaml": argoApplication("shop", ownSource("apps", "")), "apps/kustomization.yaml": "namespace: own\nresources: [a.yaml]", "apps/a.yaml": route("a", "a.test")},
			routes: []string{"own/a a.test"}},
		"kustomize options and their override file": {
			files: apps.with(tree{"cluster/a.yaml": argoApplication("shop", ownSource("apps", ", kustomize: {namePrefix: x-, commonLabels: {team: shop}"+replaceHost+"}")),
				"apps/kustomization.yaml": "resources: [a.yaml]", "apps/.argocd-source.yaml": "kustomize: {nameSuffix: -y}"}),
			routes: []string{"shop/x-a-y patched.test"}, documents: []string{`"labels":{"team":"shop"}`}},
		"an override that selects a plain directory": {
			files: kustomized.with(tree{"apps/.argocd-source.yaml": "directory: {include: a.yaml}"}), routes: []string{"shop/a a.test"}},
		"an override with empty options": {
			files: kustomized.with(tree{"apps/.argocd-source-shop.yaml": "directory: {}"}), routes: []string{"shop/a a.test"}},
		"an override that removes the options": {
			files: kustomized.with(tree{"apps/.argocd-source.yaml": "directory: null",
				"cluster/a.yaml": argoApplication("shop", ownSource("apps", ", directory: {recurse: true}"))}),
			routes: []string{"shop/b b.test"}},
		"an override that adds a second tool": {
			files: kustomized.with(tree{"apps/.argocd-source.yaml": "{directory: {}, helm: {}}"}), problems: []string{"both directory and helm", hasError}},
		"disableExtensionFilter": {
			files:  apps.with(tree{"cluster/a.yaml": argoApplication("shop", ownSource("apps", ", directory: {disableExtensionFilter: true}"))}),
			routes: []string{"shop/a a.test"}, problems: []string{"gap Application/argocd/shop: with directory.disableExtensionFilter"}},
		"the last source wins": {
			files: apps.with(tree{"more/a.yaml": route("a", "last.test"),
				"cluster/a.yaml": argoApplication("shop", "sources: [{repoURL: '"+ownURL+"', path: apps}, {repoURL: '"+ownURL+"', path: more}]")}),
			routes: []string{"shop/a last.test"}, problems: []string{"apps/a.yaml:2: warning HTTPRoute/shop/a: a later source"}},
		"a different copy in one source": {
			files:  apps.with(tree{"apps/copy.yaml": route("a", "last.test"), "cluster/a.yaml": argoApplication("shop", ownSource("apps", ""))}),
			routes: []string{"shop/a last.test"}, problems: []string{"apps/a.yaml:2: error HTTPRoute/shop/a: is defined differently at"}},
		"an identical copy": {
			files:  apps.with(tree{"apps/copy.yaml": route("a", "a.test"), "cluster/a.yaml": argoApplication("shop", ownSource("apps", ""))}),
			routes: []string{"shop/a a.test"}},
		"a hook that Argo CD skips": {
			files: tree{"cluster/a.yaml": argoApplication("shop", ownSource("apps", "")),
				"apps/a.yaml": manifestOf("gateway.networking.k8s.io/v1", "HTTPRoute", "name: a, annotations: {argocd.argoproj.io/hook: Skip}", "spec: {}")}},
		"without a remote, the root's source is this repository": {
			files: apps.with(tree{".git/config": "", "cluster/a.yaml": argoApplication("root", ownSource("list", "")),
				"list/a.yaml": argoApplication("shop", ownSource("apps", "")) + argoApplication("other", "source: {repoURL: 'https://git.example.com/other', path: apps}")}),
			routes: []string{"shop/a a.test"}, problems: []string{"another repository"}},
		"Applications on one line, of which one deploys the entry": {
			files:  apps.with(tree{"cluster/a.json": `{"apiVersion": "v1", "kind": "List", "items": [` + jsonApplication("root", "cluster") + "," + jsonApplication("shop", "apps") + "]}"}),
			routes: []string{"shop/a a.test"}},
		"Jsonnet and plugins": {
			files:  apps.with(tree{"apps/more.jsonnet": "{}", "cluster/a.yaml": argoApplication("a", ownSource("apps", "")) + argoApplication("b", ownSource("apps", ", plugin: {}"))}),
			routes: []string{"a/a a.test"}, problems: []string{"argocd/a: the Jsonnet file apps/more.jsonnet", "argocd/b: a plugin"}},
		"a plugin's kustomization": {
			files:  apps.with(tree{"apps/kustomization.yaml": "resources: [a.yaml]", "cluster/a.yaml": argoApplication("shop", ownSource("apps", ", plugin: {name: p}"))}),
			routes: []string{"shop/a a.test"}, problems: []string{"a plugin renders"}},
		"another cluster": {files: twoClusters, routes: []string{"here/a a.test", "root/own own.test"}, problems: []string{"gap Application/argocd/there: it deploys to another cluster, edge"}},
		"--destination": {files: twoClusters, options: Options{Destination: "edge"}, routes: []string{"edge/b b.test", "edge/c c.test"},
			problems: []string{"info Application/argocd/root: it deploys to another cluster, in-cluster", "info Application/argocd/here"}},
	})
}

func TestOnlyHooksThatArgoCDKeepsAreRead(t *testing.T) {
	t.Parallel()
	cases := map[string]followCase{}
	for annotations, stays := range map[string]bool{
		argoHook + ": ''":                                            false,
		argoHook + ": Pre-Sync":                                      false,
		argoHook + ": PreSync PostSync":                              false,
		argoHook + ": 'SyncFail, PostSync'":                          true,
		helmHook + ": ''":                                            false,
		helmHook + ": re-install":                                    false,
		helmHook + ": crd-install":                                   true,
		argoHook + ": Pre-Sync, " + helmHook + ": pre-install":       true,
		argoHook + ": Skip, " + helmHook + ": pre-install":           false,
		argoHook + ": Sync, " + argoDeletePolicy + ": HookSucceeded": false,
		argoHook + ": Sync, " + argoDeletePolicy + ": succeeded":     true,
		argoDeletePolicy + ": HookSucceeded":                         true,
	} {
		c := followCase{files: tree{"cluster/a.yaml": argoApplication("shop", ownSource("apps", "")),
			"apps/a.yaml": strings.Replace(route("a", "a.test"), "{name", "{annotations: {"+annotations+"}, name", 1)}}
		if stays {
			c.routes = []string{"shop/a a.test"}
		}
		cases[annotations] = c
	}
	runCases(t, cases)
}

func TestApplicationSetGeneratesApplications(t *testing.T) {
	t.Parallel()
	apps := tree{"apps/One_1/a.yaml": route("a", "one.test"), "apps/two/a.yaml": route("a", "two.test"), "apps/old/a.yaml": route("a", "old.test"), "apps/.hidden/a.yaml": route("a", "x")}
	const git = "generators: [{git: {repoURL: '" + ownURL + "', values: {x: x}, directories: [{path: apps/old, exclude: true}, {path: 'apps/*'}]}}]"
	with := func(set string) tree { return apps.with(tree{"cluster/a.yaml": set}) }
	runCases(t, map[string]followCase{
		"git directories": {
			files:  with(applicationSet(git, "{{path[0]}}-{{ path.basenameNormalized }}-{{values.x}}", "{{path}}")),
			routes: []string{"apps-one-1-x/a one.test", "apps-two-x/a two.test"}, documents: []string{`cluster/a.yaml:2 {"apiVersion":"argoproj.io/v1alpha1","kind":"Application",`}},
		"a Go template": {
			files:  with(applicationSet("goTemplate: true, "+git, `{{index .path.segments 0}}-{{.path.basename | lower | replace "_" ""}}`, "{{.path.path}}")),
			routes: []string{"apps-one1/a one.test", "apps-two/a two.test"}},
		"a list with a selector, a template and a patch": {
			files: with(applicationSet(`goTemplate: true, templatePatch: 'spec: {destination: {namespace: "{{.app}}-patched"}}', generators: [{selector: {matchLabels: {app: two}}, `+
				`list: {elements: [{app: old}], elementsYaml: '- app: two', template: {spec: {source: {repoURL: '', path: 'apps/{{.app}}'}}}}}]`, "{{.app}}", "none")),
			routes: []string{"two-patched/a two.test"}},
		"another generator": {
			files:  with(applicationSet("generators: [{clusters: {}}, {git: {files: [{path: a.json}]}}, {list: {elements: [{app: two}]}}]", "{{app}}", "apps/{{app}}")),
			routes: []string{"two/a two.test"}, problems: []string{"the clusters generator", "the git generator"}},
		"git files": {
			files: with(applicationSet("generators: [{git: {repoURL: '"+ownURL+"', files: [{path: '*.json'}, {path: 'apps/old/*', exclude: true}]}}]", "{{team.name}}-{{path.basename}}", "{{path}}")).
				with(tree{"apps/two/c.json": `[{"team": {"name": "a"}}, {"team": {"name": "b"}}]`, "apps/old/c.json": "{}"}),
			routes: []string{"a-two/a two.test", "b-two/a two.test"}},
		"a matrix whose second generator uses the first": {
			files: with(applicationSet("goTemplate: true, generators: [{matrix: {generators: [{list: {elements: [{app: two}, {app: old}]}}, "+
				"{git: {repoURL: '"+ownURL+"', directories: [{path: 'apps/{{.app}}'}]}}]}}]", "{{.app}}", "{{.path.path}}")),
			routes: []string{"old/a old.test", "two/a two.test"}},
		"a matrix with another generator": {
			files: with(applicationSet("generators: [{matrix: {generators: [{list: {elements: [{a: b}]}}, {clusters: {}}]}}]", "a", "apps")), problems: []string{"the clusters generator"}},
		"no directory":        {files: tree{"cluster/a.yaml": applicationSet(git, "a", "apps")}, problems: []string{"matches no directory"}},
		"an unknown function": {files: with(applicationSet("goTemplate: true, "+git, "{{.path.basename | sha1sum}}", "apps")), problems: []string{`"sha1sum" not defined`}},
		"a loop":              {files: with(applicationSet("goTemplate: true, "+git, "{{range 1000000000000}}{{end}}", "apps")), problems: []string{`"range" is not supported`}},
	})
}
