package targets

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

func TestSelectors(t *testing.T) {
	route := func(namespace, kind, tier string) *candidate {
		return &candidate{Ref: snapshot.Ref{Group: "gateway.networking.k8s.io", Kind: kind, Namespace: namespace}, tenant: namespace,
			labels: labels.Set{"tier": tier}, namespaceLabels: labels.Set{"zone": namespace}}
	}
	unknown := route("new", "HTTPRoute", "admin")
	unknown.tenant, unknown.namespaceUnknown = "", true
	routes := []*candidate{route("own", "HTTPRoute", "admin"), route("own", "GRPCRoute", "public"), route("other", "HTTPRoute", "admin"), unknown}
	for _, c := range []struct {
		entry    string
		platform bool
		// want has a character for each route: no match (-), guessed (g), unknown (?) or exact (x).
		want, errorAt string
	}{
		{"{}", true, "xx--", ""},
		{"matchLabels: {tier: admin}", false, "x---", ""},
		{"matchExpressions: [{key: tier, operator: NotIn, values: [admin]}]", false, "-x--", ""},
		{"kinds: [GRPCRoute.gateway.networking.k8s.io, Page.example.com]", false, "-x--", ""},
		{"namespaceSelector: {}", true, "xxxx", ""},
		{"namespaceSelector: {matchLabels: {zone: other}}", true, "--x?", ""},
		{"tenants: [other]", true, "--x-", ""},
		{"{tenants: [own], namespaceSelector: {matchLabels: {zone: other}}}", true, "----", ""},
		{"namespaceSelector: {}", false, "gg--", ".namespaceSelector"},
		{"tenants: [other]", false, "----", ".tenants"},
		{"tenants: []", true, "----", ".tenants"},
		{"kinds: []", false, "gg--", ".kinds"},
		{"kinds: [HttpRoutes]", false, "g---", ".kinds[0]"},
		{"kinds: [HTTPRoute.gateway.networking.k8s.oi]", false, "g---", ".kinds[0]"},
		{"kinds: [Gateway]", false, "----", ".kinds[0]"},
		{"matchLabels: {tier: 'admin '}", false, "g---", ".matchLabels.tier"},
		{"matchLabels: {'ti er': admin}", false, "----", ".matchLabels.ti er"},
		{"matchExpressions: [{key: tier, operator: '!=', values: [admin]}]", false, "-g--", ".matchExpressions[0]"},
		{"matchExpressions: [{key: tier, operator: In}]", false, "gg--", ".matchExpressions[0]"},
		{"namespaceSelector: {matchExpressions: [{key: zone, operator: in, values: [other]}]}", true, "--g?", ".namespaceSelector.matchExpressions[0]"},
	} {
		var entry v1alpha1.TargetSelector
		if err := yaml.UnmarshalStrict([]byte(c.entry), &entry); err != nil {
			t.Fatal(err)
		}
		var got, errorAt string
		s := parseSelectors([]v1alpha1.TargetSelector{entry}, c.platform, func(path, _, _ string) { errorAt += strings.TrimPrefix(path, "spec.targetSelectors[0]") })[0]
		for _, r := range routes {
			got += string("-g?x"[s.match("own", r)])
		}
		if got != c.want || errorAt != c.errorAt {
			t.Errorf("%s (platform: %t): got %s and errors at %q, want %s and %q", c.entry, c.platform, got, errorAt, c.want, c.errorAt)
		}
	}
}
