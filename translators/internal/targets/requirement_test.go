package targets

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

func TestLikelyMeaningOfAnInvalidLabelRequirement(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		operator metav1.LabelSelectorOperator
		values   []string
		want     string
	}{
		"Exists with a value":  {"Exists", []string{"admin"}, "Exists []"},
		"NotIn without values": {"NotIn", nil, "DoesNotExist []"},
		"a list in one value":  {"In", []string{"a,b|c d"}, "In [a b c d]"},
	} {
		t.Run(name, func(t *testing.T) {
			r := likelyRequirement(metav1.LabelSelectorRequirement{Key: "tier", Operator: c.operator, Values: c.values})
			if got := fmt.Sprint(r.Operator, " ", r.Values); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestQualifiedKindsOfASelector(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{
		"HTTPRoute.example.com":               "",
		"Gateway.gateway.networking.k8s.io":   `"Gateway.gateway.networking.k8s.io" is not a kind of route`,
		"HTTPRoute.gateway.networking.k8s.oi": `"gateway.networking.k8s.oi" is not the group of HTTPRoute`,
		"Ingress.getambassador.io":            "",
	} {
		t.Run(kind, func(t *testing.T) {
			var got string
			CheckSelectors([]v1alpha1.TargetSelector{{Kinds: []string{kind}}}, false, func(_, message, _ string) { got += message })
			if got != want {
				t.Errorf("got the error %q, want %q", got, want)
			}
		})
	}
}
