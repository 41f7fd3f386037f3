package policies_test

import (
	"slices"
	"testing"
)

func TestOnlyAPolicyOfThePlatformAppliesToOtherNamespaces(t *testing.T) {
	t.Parallel()
	const denyMappings = `rego: "package chancery.admission.p\ndeny contains \"no\" if input.object.kind == \"Mapping\""`
	// Only a file can have a Policy without a namespace.
	for id, applies := range map[string]bool{"platform/p": true, "/p": true, "team/p": false} {
		t.Run(id, func(t *testing.T) {
			_, found := admitter(nil).Admit(snapshotOf(t, doc(ownV1, "Policy", id, denyMappings)+mapping("shop", "m", "")))
			if denies := slices.Contains(codes(found), "CH-POLICY-040"); denies != applies {
				t.Errorf("want a denial: %t, got\n%s", applies, lines(found))
			}
		})
	}
}
