package docgen

import (
	"flag"
	"os"
	"testing"
)

var updatePages = flag.Bool("update", false, "rewrite the pages of recipes")

// TestRecipePages compares the pages with the files in docs/recipes. TestTutorials and TestRecipesOnEnvoy run the pages.
func TestRecipePages(t *testing.T) {
	t.Parallel()
	const manual = "../../../../docs/"
	for name, directory := range map[string]string{"translator-recipes": "translators", "rego-recipes": "rules"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want, err := recipePage(name, os.DirFS(manual+"recipes/"+directory))
			if err != nil {
				t.Fatal(err)
			}
			path := manual + "guides/" + name + ".md"
			if *updatePages {
				if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if got, err := os.ReadFile(path); err != nil || string(got) != want {
				t.Errorf("%s is out of date (error: %v); run `make generate`", path, err)
			}
		})
	}
}
