package api

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestMatchNeedsEveryCondition(t *testing.T) {
	t.Parallel()
	o := &snapshot.Object{Ref: snapshot.Ref{Kind: "Mapping", Namespace: "shop"}}
	for name, c := range map[string]struct {
		match  Match
		tenant string
		want   bool
	}{
		"no condition":       {Match{}, "", true},
		"namespace":          {Match{Namespaces: []string{"sh*"}}, "", true},
		"other namespace":    {Match{Namespaces: []string{"ba*"}}, "", false},
		"only * is special":  {Match{Namespaces: []string{"sho?"}}, "", false},
		"excluded namespace": {Match{ExcludedNamespaces: []string{"shop"}}, "", false},
		"absent empty label": {Match{Labels: map[string]string{"public": ""}}, "", false},
		"tenant":             {Match{Tenants: []string{"a"}}, "a", true},
		"other tenant":       {Match{Tenants: []string{"a"}}, "b", false},
		"no tenant":          {Match{Tenants: []string{""}}, "", false},
	} {
		testenv.Equal(t, name, c.match.Takes(o, c.tenant), c.want)
	}
	testenv.Equal(t, "no kinds", new(Match).TakesKind(o.GroupKind()), true)
}

func TestNamespaceSelectorFollowsKubernetesWebhooks(t *testing.T) {
	t.Parallel()
	public := map[string]string{"public": "yes"}
	m := Match{NamespaceSelector: &metav1.LabelSelector{MatchLabels: public}}
	for name, c := range map[string]struct {
		object snapshot.Object
		labels map[string]string
		want   bool
	}{
		"selected":        {snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Namespace: "a"}}, public, true},
		"own labels":      {snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Namespace: "a"}, Labels: public}, nil, false},
		"cluster-scoped":  {snapshot.Object{Ref: snapshot.Ref{Kind: "GatewayClass", Name: "a"}}, nil, true},
		"other Namespace": {snapshot.Object{Ref: snapshot.Ref{Kind: "Namespace", Name: "a"}}, nil, false},
	} {
		testenv.Equal(t, name, m.TakesNamespace(&c.object, c.labels), c.want)
	}
}

func TestEnforcementDependsOnThePoint(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		listed, asked Point
		want          Enforcement
	}{
		"listed":                {PointCLI, PointCLI, EnforceDeny},
		"not listed":            {PointCLI, PointCompile, ""},
		"audit covers all":      {PointCLI, PointAudit, EnforceDeny},
		"audit in the gateway":  {PointAudit, PointCompile, EnforceAudit},
		"audit skips a webhook": {PointAudit, PointWebhook, ""},
	} {
		testenv.Equal(t, name, (&PolicySpec{Enforcement: EnforceDeny, Points: []Point{c.listed}}).At(c.asked), c.want)
	}
}

func TestDeadlineMustBePositive(t *testing.T) {
	t.Parallel()
	for deadline, want := range map[string]time.Duration{"": DefaultDeadline, "0s": DefaultDeadline, "2s": 2 * time.Second} {
		testenv.Equal(t, deadline, (&PolicySpec{Deadline: deadline}).TimeLimit(), want)
	}
}

func TestTargetHasAKindAndAScope(t *testing.T) {
	t.Parallel()
	target := Target{Kind: "Mapping", Name: "a"}
	testenv.Equal(t, "other kind", target.Is(snapshot.Ref{Kind: "Host", Name: "a"}), false)
	testenv.Equal(t, "whole object", target.Scope(), "")
	target.Hosts = &[]string{"a.test", "b.test"}
	testenv.Equal(t, "hosts", target.Scope(), "hosts a.test, b.test")
}

func TestOnlyTenantsHaveNoNamespace(t *testing.T) {
	t.Parallel()
	testenv.Equal(t, "kinds", ClusterScoped(), []string{"tenants"})
}

func TestCRDHasRequiredFieldsRulesAndDescriptions(t *testing.T) {
	t.Parallel()
	text, err := Definitions()
	if err != nil {
		t.Fatal(err)
	}
	type field struct {
		Type, Description string
		Required          []string
		Properties        map[string]*field
		Items             *field
		Rules             []any `json:"x-kubernetes-validations"`
	}
	roots := map[string]*field{}
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		var crd struct {
			Spec struct {
				Names    struct{ Kind string }
				Versions []struct {
					Schema struct{ OpenAPIV3Schema *field }
				}
			}
		}
		if err := yaml.Unmarshal([]byte(document), &crd); err != nil {
			t.Fatal(err)
		}
		roots[crd.Spec.Names.Kind] = crd.Spec.Versions[0].Schema.OpenAPIV3Schema
	}
	spec := roots["Tenant"].Properties["spec"]
	testenv.Equal(t, "required fields", spec.Required, []string{"owner"})
	testenv.Equal(t, "rules for the name", len(roots["Tenant"].Rules), 1)
	testenv.Equal(t, "types", []string{spec.Properties["owner"].Type, spec.Properties["maxPolicies"].Type}, []string{"string", "integer"})
	testenv.Equal(t, "field has a description", spec.Properties["owner"].Description != "", true)
	testenv.Equal(t, "field of an item has a description", spec.Properties["paths"].Items.Properties["host"].Description != "", true)
	testenv.Equal(t, "empty properties, which the API server drops", strings.Contains(string(text), "properties: {}"), false)
}

func TestGrantHasOnlySuffixWildcards(t *testing.T) {
	t.Parallel()
	for granted, want := range map[string]bool{"*.test": true, "*": false, "a.*": false} {
		testenv.Equal(t, granted, HostCovers(granted, "a.test"), want)
	}
}
