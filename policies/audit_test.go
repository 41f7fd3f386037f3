package policies_test

import (
	"slices"
	"testing"
)

func TestHostPolicyIsSkippedOnlyForAHostThatItDidNotReceive(t *testing.T) {
	t.Parallel()
	a := admitter(rules("hosts.rego", `package chancery.host.hosts

deny contains "no" if input.host.name == "forbidden.test"`))
	host, route := doc(emissaryV3, "Host", "shop/h", "hostname: shop.test"), mapping("shop", "m", "")
	// Without a compile, no host reaches the policy.
	a.Admit(snapshotOf(t, host+route))
	if got := a.Skipped(parse(t, "host.yaml", host)[0]); !slices.Equal(got, []string{"hosts"}) {
		t.Errorf("the Host skipped %q, want the policy hosts", got)
	}
	if got := a.Skipped(parse(t, "mapping.yaml", route)[0]); len(got) > 0 {
		t.Errorf("the Mapping skipped %q, want none", got)
	}
}

func TestMergePolicyAppliesOnlyToObjectsThatCanHaveItsClaims(t *testing.T) {
	t.Parallel()
	mapping, host := rootMapping("shop/x", ""), doc(emissaryV3, "Host", "shop/h", "hostname: shop.test")
	for name, c := range map[string]struct {
		match, object string
		applies       bool
	}{
		"a Mapping":             {"", mapping, true},
		"a Host":                {"", host, true},
		"a kind without claims": {"", doc(emissaryV3, "KubernetesEndpointResolver", "shop/r", ""), false},
		"a listed kind":         {"match: {kinds: [Host]}", host, true},
		"an unlisted kind":      {"match: {kinds: [Host]}", mapping, false},
	} {
		t.Run(name, func(t *testing.T) {
			a := admitter(nil)
			a.Admit(snapshotOf(t, mergePolicy("a", onlyOldest, c.match)+c.object))
			asked := a.Verdict(parse(t, "object.yaml", c.object)[0].Ref).Asked
			if slices.Contains(asked, "a") != c.applies {
				t.Errorf("the evaluated policies are %q, want the merge policy: %t", asked, c.applies)
			}
		})
	}
}
