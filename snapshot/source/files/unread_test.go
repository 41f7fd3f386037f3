package files

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestDemoteUnread(t *testing.T) {
	good := mapping("a", "/")
	const deployment = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: a}\n"
	const custom = "apiVersion: example.com/v1\nkind: Other\nmetadata: {name: a}\n"
	guard := snapshot.GroupKind{Group: "example.com", Kind: "Guard"}
	hasError := func(name, text string, named bool) bool {
		paths := []string{tree(t, name, text)}
		if named {
			paths[0] = filepath.Join(paths[0], name)
		}
		s, err := (&Reader{Unrendered: true}).Load(paths, nil)
		if err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(DemoteUnread(s, s.Findings(), paths, []snapshot.GroupKind{guard}), func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error })
	}
	for want, texts := range map[bool][]string{
		false: {
			deployment + "spec: {}\nspec: {}\n", "\ufeff" + strings.ReplaceAll(deployment+"spec: [\n", "\n", "\r\n"), deployment + "---\nstray: true\n", deployment + deployment,
			custom + "spec:\n  a: {{ .b }}\n  from:\n  - kind: Secret\n", "metadata: {id: a}\nspec: {}\n", "name: caf\xe9\n", "\x00\x01\x02",
			"- name: task\n  k8s:\n    definition:\n      apiVersion: v1\n      kind: Service\n",
		},
		true: {
			good + "a: b: c\n", good[:38], good[38:], good + "---\nbypass_auth: false\n", deployment + good, deployment + "spec: [\n---\n" + good,
			strings.Replace(good, "kind", "Kind", 1), strings.Replace(good, "Mapping", "Maping", 1), strings.ToUpper(good), strings.ReplaceAll(good, "", "\x00"),
			"- " + strings.ReplaceAll(good, "\n", "\n  "), "stray:\n  " + strings.ReplaceAll(good, "\n", "\n  "), "      " + strings.ReplaceAll(good+"a: [", "\n", "\n      "),
			"apiVersion: v1\nkind: List\nitems:\n- " + strings.ReplaceAll(good+"a: [", "\n", "\n  "), "{\n        \"kind\": \"HTTPRoute\",",
			"apiVersion: chancery.dev/v1alpha1\nkind: Policy\nspec: [\n", "apiVersion: gateway.envoyproxy.io/v1alpha1\nkind: SecurityPolicy\nspec: [\n",
			"apiVersion: example.com/v1\nkind: Guard\nspec: [\n", "apiVersion: v1\nmetadata: {name: a}\nspec: {}\n",
			"spec: {}\nmetadata:\n     annotations:\n       getambassador.io/config: a\n",
		},
	} {
		for _, text := range texts {
			if got := hasError("a.yaml", text, false); got != want {
				t.Errorf("%q: error = %v", text, got)
			}
		}
	}
	if hasError("values.yaml", "a: 1\na: 2\nref:\n  kind: Secret\n", true) || !hasError("a.yaml", "a: b: c\n", true) {
		t.Error("a named file must be an error unless it is recognizably another program's")
	}
}
