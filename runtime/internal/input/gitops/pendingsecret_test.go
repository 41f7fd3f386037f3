package gitops

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/snapshot"
)

func TestPendingSecretIsAvailableToGeneratedObjects(t *testing.T) {
	const sealed = "apiVersion: bitnami.com/v1alpha1\nkind: SealedSecret\nmetadata: {name: keys, namespace: shop}\nspec: {}\n"
	for _, hasModules := range []bool{false, true} {
		all, err := input.Load(t.Context(), input.Options{Preview: true, HasModules: hasModules, Stdin: strings.NewReader(sealed)}, []string{"-"})
		if err != nil {
			t.Fatal(err)
		}
		if hasPlaceholder := all[0].Get(snapshot.KindSecret, "shop", "keys") != nil; hasPlaceholder != hasModules {
			t.Errorf("with Wasm modules: %t; the Secret has a placeholder: %t", hasModules, hasPlaceholder)
		}
	}
}
