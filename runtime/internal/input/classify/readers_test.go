package classify

import "testing"

func TestReadersKnowTheFilesOfDeployers(t *testing.T) {
	t.Parallel()
	const argo = "apiVersion: argoproj.io/v1alpha1\n"
	for name, c := range map[string]struct {
		reader, text, file string
		want               bool
	}{
		"values":                   {"a.yaml", argo + "valueFiles: [$values/envs/prod.yaml]", "envs/prod.yaml", true},
		"other values":             {"a.yaml", argo + "valueFiles: [$values/envs/prod.yaml]", "envs/test.yaml", false},
		"between two templates":    {"a.yaml", argo + `a: ["{{a}}/x.yaml", ../y.yaml, "{{b}}/z.yaml"]`, "y.yaml", true},
		"generated name of values": {"a.yaml", argo + "valueFiles: ['{{ .values }}']", "envs/prod.yaml", true},
		"wildcard host":            {"a.yaml", argo + "host: '*'", "web/package.json", false},
		"file of a generator":      {"a.yaml", argo + "files: [{path: apps/**/config.json}]", "apps/config.json", true},
		"source code of an app":    {"a.yaml", argo + "directories: [{path: apps/*}]", "apps/web/main.go", false},
		"range in a pattern":       {"a.yaml", argo + "files: [{path: 'envs/prod-[0-9].json'}]", "envs/prod-1.json", true},
		"choice in a pattern":      {"a.yaml", argo + "files: [{path: 'envs/*.{json,yaml}'}]", "envs/prod-1.json", true},
		"directory of a plugin":    {"a.yaml", argo + "source: {path: apps/web, plugin: {}}", "apps/web/prod.env", true},
		"neighbor of a plugin":     {"a.yaml", argo + "source: {path: apps/web, plugin: {}}", "site/package.json", false},
		"transformer":              {"a.yaml", "apiVersion: builtin\npath: b.json", "b.json", true},
		"Jsonnet":                  {"a.jsonnet", "import './lib/b.json'", "lib/b.json", true},
		"workflow":                 {".github/helmfile.yaml", "package.json", "package.json", false},
		"other file":               {"Taskfile.yaml", "sources: [package.json]", "package.json", false},
		"overrides of Argo CD":     {"", "", "app/.argocd-source-prod.yaml", true},
		"ignore rules of Flux":     {"", "", "apps/.sourceignore", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := NewReaders(Files{c.reader: {Text: []byte(c.text)}}).MayRead(c.file); got != c.want {
				t.Errorf("MayRead(%q) is %t, want %t", c.file, got, c.want)
			}
		})
	}
}
