package server

import (
	"os"
	"regexp"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/source"
)

func TestWhichObjectsComputeSecretNames(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind, namespace, spec string
		want                  bool
	}{
		"a denying Policy":          {"Policy", "edge", `{"rego": "package a\ndeny contains 1 if input.mutated"}`, false},
		"a mutating Policy":         {"Policy", "edge", `{"rego": "package a\nmutate contains 1 if true"}`, true},
		"a denying library policy":  {"Policy", "edge", `{"library": "no_wildcard_hosts"}`, false},
		"a mutating library policy": {"Policy", "edge", `{"library": "default_timeout"}`, true},
		"a tenant's Policy":         {"Policy", "shop", `{"rego": "package a\nmutate contains 1 if true"}`, false},
		"a shipped Translator":      {"Translator", "edge", `{"source": {"file": "/usr/share/chancery/modules/ingress-nginx.wasm"}}`, false},
		"another file":              {"Translator", "edge", `{"source": {"file": "/usr/share/chancery/modules/own.wasm"}}`, true},
		"an image":                  {"Translator", "edge", `{"source": {"image": "registry.example.com/m:1"}}`, true},
		"Rego in the phase xds":     {"Translator", "edge", `{"source": {"rego": "package a"}}`, false},
		"Rego in the phase attach":  {"Translator", "edge", `{"source": {"rego": "package a"}, "attach": {}}`, true},
		"an invalid Translator":     {"Translator", "edge", `{"source": 7}`, true},
		"a tenant's Translator":     {"Translator", "shop", `{"source": {"file": "own.wasm"}}`, false},
		"another kind":              {"RoutePolicy", "edge", `{"source": 7}`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ref := snapshot.Ref{Group: "chancery.dev", Kind: c.kind, Namespace: c.namespace, Name: "x"}
			o := &snapshot.Object{Ref: ref, Raw: []byte(`{"spec": ` + c.spec + "}")}
			if got := computesSecretNames(o, []string{"edge"}); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestShippedModulesAreThoseOfTheChart(t *testing.T) {
	t.Parallel()
	chart, err := os.ReadFile("../../../deploy/chart/templates/_modules.tpl")
	if err != nil {
		t.Fatal(err)
	}
	files := regexp.MustCompile(`\{file: (.*)\}`).FindAllStringSubmatch(string(chart), -1)
	if len(files) != 2 {
		t.Fatalf("the chart has Translators for %v", files)
	}
	for _, file := range files {
		if !(source.File{Path: file[1]}).IsBundled() {
			t.Errorf("%s does not count as bundled", file[1])
		}
	}
}
