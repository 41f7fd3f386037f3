package gitops

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
)

func TestDefaultNamespacePlacesOnlyCheckedPolicyObjects(t *testing.T) {
	object := func(kind, metadata string) string {
		return "---\napiVersion: chancery.dev/v1alpha1\nkind: " + kind + "\nmetadata: {" + metadata + "}\nspec: {}\n"
	}
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"app/a.yaml":      object("PolicyException", "name: team"),
		"platform/a.yaml": object("Policy", "name: rule"),
	} {
		if err := os.Mkdir(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	stdin := object("Policy", "name: a") + object("Policy", "name: b, namespace: edge") + object("Tenant", "name: c") + object("Translator", "name: d")
	for name, c := range map[string]struct {
		path, namespace, with, policies string
		want                            string
	}{
		"no flag":                 {path: "app", want: "/team"},
		"each kind":               {path: "-", namespace: "shop", want: "/c edge/b shop/a shop/d"},
		"--with":                  {path: "app", namespace: "shop", with: "platform", want: "/rule shop/team"},
		"--with standard input":   {path: "app", namespace: "shop", with: "-", want: "/a /c /d edge/b shop/team"},
		"--with inside the path":  {path: ".", namespace: "shop", with: "platform", want: "/rule shop/team"},
		"the path inside --with":  {path: "app", namespace: "shop", with: ".", want: "/rule /team shop/team"},
		"a policy source as path": {path: "platform", namespace: "shop", policies: "platform", want: "/rule"},
	} {
		t.Run(name, func(t *testing.T) {
			o := input.Options{Preview: true, DefaultNamespace: c.namespace, Stdin: strings.NewReader(stdin),
				With: strings.Fields(c.with), PolicySources: strings.Fields(c.policies)}
			all, err := input.Load(t.Context(), o, []string{c.path})
			if err != nil {
				t.Fatal(err)
			}
			var names []string
			for _, o := range objects.Of(all[0].Snapshot) {
				names = append(names, o.Namespace+"/"+o.Name)
			}
			slices.Sort(names)
			if got := strings.Join(names, " "); got != c.want {
				t.Errorf("the objects are %q, want %q", got, c.want)
			}
		})
	}
}
