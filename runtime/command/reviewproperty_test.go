package command

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// A comment makes a document differ from its copy on the other side, so that both sides parse it. It moves no line.
func TestReviewIsEqualWhetherOrNotItsSidesShareDocuments(t *testing.T) {
	variants := []func(name string) string{
		func(name string) string { return deployedRoute(name, name+".example.com") },
		func(name string) string {
			return deployedRoute(name, name+".example.com") + officeGuard(name, "192.0.2.0/24")
		},
		func(name string) string {
			return officeGuard(name, "192.0.2.0/23") + deployedRoute(name, name+".example.com")
		},
		func(name string) string {
			return "\n\n" + deployedRoute(name, "shared.example.com") + officeGuard(name, "a typo")
		},
		func(name string) string { return deployedRoute(name, name+".example.com") + "---\nkind: [\n" },
		func(string) string { return "" },
	}
	for seed := range uint64(testenv.Effort(6, 20, 200)) {
		random := rand.New(rand.NewPCG(seed, 0))
		base, change := fileTexts{}, fileTexts{}
		for i := range 6 {
			name := fmt.Sprint("app", i)
			file := "base/" + name + ".yaml"
			base[file] = variants[random.IntN(len(variants))](name)
			change[file] = base[file]
			if random.IntN(3) == 0 {
				change[file] = variants[random.IntN(len(variants))](name)
			}
		}
		change["base/new.yaml"] = deployedRoute("new", "new.example.com")
		review := func(base fileTexts) (output string) {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				enterBranch(t, reviewedShop, base)
				writeTexts(t, change)
				code, out, errs := call(t, "", "review", "--base", "main", "base")
				output = fmt.Sprint(code, out, errs)
			})
			return output
		}
		shared := review(base)
		for file, text := range base {
			if !strings.Contains(text, "kind: [") { // The review reports any edit of an unreadable file.
				base[file] = strings.ReplaceAll(text, "\nkind:", " # base\nkind:")
			}
		}
		if fresh := review(base); fresh != shared || !strings.Contains(shared, "compared") {
			t.Errorf("seed %d: with shared documents:\n%s\nwithout:\n%s", seed, shared, fresh)
		}
	}
}
