package adapter

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	decoder "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

func gatekeeperObject(group, kind, name, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: %s.gatekeeper.sh/v1, kind: %s, metadata: {name: %s}, spec: {%s}}\n", group, kind, name, spec)
}

func TestGatekeeperReportsEachProblemOnce(t *testing.T) {
	t.Parallel()
	const valid, invalid = `"package k\nviolation[1] { true }"`, `"package k\nviolation }"`
	template := func(target string) string {
		return gatekeeperObject("templates", "ConstraintTemplate", "t", "crd: {spec: {names: {kind: K}}}, targets: [{"+target+"}]")
	}
	constraint := func(name, spec string) string { return gatekeeperObject("constraints", "K", name, spec) }
	const twoActions = "enforcementAction: scoped, scopedEnforcementActions: [" +
		"{action: deny, enforcementPoints: [{name: gator.gatekeeper.sh}]}, {action: warn, enforcementPoints: [{name: validation.gatekeeper.sh}]}]"
	for name, c := range map[string]struct{ objects, diagnostic, policies string }{
		"other kind of templates": {gatekeeperObject("templates", "Pod", "a", ""), "Pod is not supported and has no effect", ""},
		"other kind of config":    {gatekeeperObject("config", "Pod", "a", ""), "Pod is not supported and has no effect", ""},
		"Config of another group": {gatekeeperObject("status", "Config", "config", ""), "Config is not supported and has no effect", ""},
		"Config without a match":  {gatekeeperObject("config", "Config", "other", ""), "", ""},
		"generated resources": {constraint("a", "match: {source: Generated}"),
			"the constraint applies only to generated resources or to enforcement points that Chancery lacks", ""},
		"two actions":      {template("rego: "+valid) + constraint("a", twoActions), "", "K/a K/a/2"},
		"null as a group":  {template("rego: "+valid) + constraint("a", "match: {kinds: [{apiGroups: [null]}]}"), "", "K/a"},
		"rego before code": {template("rego: "+valid+", code: [{engine: Rego, source: {rego: "+invalid+"}}]") + constraint("a", ""), "", "K/a"},
		"user": {template(`rego: "package k\nviolation[1] { input.review.userInfo }"`) + constraint("a", ""),
			"input.review.userInfo is always undefined", "K/a"},
		"invalid template of two constraints": {
			template("rego: "+invalid+`, libs: ["package lib.a\n]"]`) + constraint("a", "") + constraint("b", ""), "unexpected } token", "K/a K/b"},
	} {
		t.Run(name, func(t *testing.T) {
			var objects []*snapshot.Object
			for _, d := range manifest.Documents("a.yaml", []byte(c.objects)) {
				o, diags := decoder.Decode(d.JSON, snapshot.Source{Position: d.Position}, nil)
				if o == nil {
					t.Fatal(diags)
				}
				objects = append(objects, o)
			}
			modules, diags := Gatekeeper(objects)
			var messages, ids []string
			for _, d := range diags {
				messages = append(messages, d.Message)
			}
			for _, m := range modules {
				if id, isConstraint := strings.CutPrefix(m.File, "a.yaml#K/"); isConstraint {
					ids = append(ids, "K/"+id)
				}
			}
			if got := strings.Join(messages, "; "); got != c.diagnostic {
				t.Errorf("got the diagnostics %q, want %q", got, c.diagnostic)
			}
			if got := strings.Join(ids, " "); got != c.policies {
				t.Errorf("got the policies %q, want %q", got, c.policies)
			}
		})
	}
}

func TestBrokenConstraintSelectsAnyGroupAndClusterScopedObjects(t *testing.T) {
	t.Parallel()
	class := &snapshot.Object{Ref: snapshot.Ref{Group: "networking.k8s.io", Kind: "IngressClass", Name: "a"}}
	for name, m := range map[string]constraintMatch{
		"wildcard group": {Kinds: []kindMatch{{APIGroups: []*string{new("*")}}}},
		"null group":     {Kinds: []kindMatch{{APIGroups: []*string{nil}}}},
		"namespaces":     {Namespaces: []string{"shop"}},
	} {
		if !m.selects(class, nil) {
			t.Errorf("%s: the IngressClass is not selected", name)
		}
	}
}

func TestLookUpOfAWholeInventoryCanReadAnyKind(t *testing.T) {
	t.Parallel()
	for _, reference := range []string{"data.inventory", "data.inventory.cluster.v1"} {
		m := &engine.Module{File: "a.rego", Text: []byte("package a\nall := " + reference)}
		if got := inventoryKinds(m); !slices.Equal(got, []string{anyKind}) {
			t.Errorf("%s: got %q", reference, got)
		}
	}
}
