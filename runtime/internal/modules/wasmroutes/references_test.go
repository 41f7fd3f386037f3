package wasmroutes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// handle returns a Wasm module with the claims that is granted the namespaces shop and shared.
func handle(t *testing.T, claims abi.Attachment) wasm.Handle {
	t.Helper()
	m := wasmtest.Manifest()
	grant := wasm.Grant{Phases: m.Phases, Reads: m.Reads, Writes: m.Writes, Namespaces: []string{"shop", "shared"}, Limits: abi.Limits{Milliseconds: 60_000}}
	trial, err := wasm.Try(t.Context(), wasmtest.Guest{}.Bytes(), wasm.Spec{Grant: grant})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(trial.Close)
	h := trial.Handle()
	h.Manifest = &abi.Manifest{Reads: []string{"Mapping.getambassador.io"}, Attach: &claims}
	return h
}

// object decodes an object. name is "namespace/name".
func object(t *testing.T, apiVersion, kind, name, fields string) *snapshot.Object {
	t.Helper()
	namespace, name, _ := strings.Cut(name, "/")
	text := fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %s}, %s}", apiVersion, kind, name, namespace, fields)
	return objecttest.Decode(t, text)
}

func mapping(t *testing.T, name string) *snapshot.Object {
	t.Helper()
	return object(t, "getambassador.io/v3alpha1", "Mapping", name, "spec: {hostname: a.test, prefix: /, service: web}")
}

func snapshotOf(objects ...*snapshot.Object) *snapshot.Snapshot {
	return snapshot.Empty().Derive(objects, nil, nil)
}

func TestObjectsThatAModuleMayRead(t *testing.T) {
	plan := func(name, next string) *snapshot.Object {
		return object(t, "test/v1", "Plan", name, "spec: {"+next+"}")
	}
	grant := func(namespace string) *snapshot.Object {
		return object(t, "gateway.networking.k8s.io/v1beta1", "ReferenceGrant", namespace+"/g",
			"spec: {from: [{group: test, kind: Guard, namespace: shop}], to: [{group: test, kind: Plan, name: granted}]}")
	}
	others := []*snapshot.Object{
		plan("shop/own", ""), plan("shop/loop", "next: loop"),
		plan("shared/granted", ""), plan("shared/private", ""), plan("other/granted", ""), grant("shared"), grant("other"),
		object(t, "v1", "Secret", "shop/s", "stringData: {a: b}"),
		object(t, "chancery.dev/v1alpha1", "RoutePolicy", "shop/p", "spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: m}]}"),
	}
	for i := 1; i <= maxReferences; i++ {
		others = append(others, plan(fmt.Sprintf("shop/p%d", i), fmt.Sprintf("next: p%d", i+1)))
	}
	m := handle(t, abi.Attachment{References: []abi.Reference{
		{From: "Guard.test", Field: "/spec/plans/*", Kind: "Plan.test"},
		{From: "Guard.test", Field: "/spec/optional", Kind: "Plan.test", Optional: true},
		{From: "Guard.test", Field: "/spec/secret", Kind: "Secret"},
		{From: "Guard.test", Field: "/spec/policy", Kind: "RoutePolicy.chancery.dev"},
		{From: "Plan.test", Field: "/spec/next", Kind: "Plan.test"},
	}})
	// want is a list of names, or a part of the error.
	for spec, want := range map[string]string{
		"plans: [own, shop/own]":                      "[g own]",
		"plans: [{name: granted, namespace: shared}]": "[g granted]",
		"plans: [loop]":                               "[g loop]",
		"optional: absent":                            "[g]",
		"plans: [absent]":                             "missing",
		"plans: [7]":                                  "expected the name",
		"plans: [shared/private]":                     "no ReferenceGrant",
		"optional: shared/private":                    "no ReferenceGrant",
		"plans: [other/granted]":                      "outside the module's grant",
		"secret: s":                                   "missing",
		"policy: p":                                   "missing",
		"plans: [p1]":                                 "more than 256",
	} {
		guard := object(t, "test/v1", "Guard", "shop/g", "spec: {"+spec+"}")
		objects, err := follow(m, snapshot.NewView(snapshotOf(append(others, guard)...)), guard.Ref)
		var names []string
		for _, o := range objects {
			names = append(names, o.Name)
		}
		if got := fmt.Sprint(names, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", spec, got, want)
		}
	}
}
