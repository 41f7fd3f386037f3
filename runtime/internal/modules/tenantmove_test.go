package modules

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// Another namespace's Ingress blocks the alias only while that namespace has no Tenant.
func TestAliasFollowsTheOwnerOfAnotherNamespace(t *testing.T) {
	t.Parallel()
	const kind = "Ingress.networking.k8s.io"
	g := wasmtest.Guest{Manifest: wasmtest.Manifest()}
	g.Manifest.Phases, g.Manifest.Reads, g.Manifest.Writes = []abi.Phase{abi.Attach}, []string{abi.KindTarget, kind}, []abi.Scope{{Kind: abi.KindTarget}}
	g.Manifest.Attach = &abi.Attachment{Annotations: []string{nginx}, PeerAnnotations: map[string]string{nginx + "server-alias": "host"}, Always: []string{kind}}
	m := start(t, guestSpec(t, g))
	var grants *tenancy.Grants
	build := func() *translators.Compiler {
		return translators.New(translators.Options{FrontEnds: allAPIs(nil).FrontEnds(), Extender: m.fork(), Grants: func() *tenancy.Grants { return grants }})
	}
	alone := snapshotOf(t, ingressSite+ingressOf("i", "server-alias: b.test", "/i", ""))
	rival := strings.NewReplacer("shop", "preview", "a.test", "b.test").Replace(ingressOf("rival", "", "/", ""))
	warm := build()
	for _, namespaces := range [][]string{{"preview"}, nil, {"preview"}} {
		grants = tenancy.New(tenancy.Enforce, []string{"default"}, []*tenancy.Tenant{{Name: "t", Namespaces: namespaces}})
		warm.Compile(alone)
		s := alone.Derive(parse(t, rival), nil, nil)
		got := warm.Compile(s)
		isBlocked := strings.Contains(fmt.Sprint(got.Diagnostics), "uses that name")
		if isBlocked != (namespaces == nil) || !maps.Equal(everything(t, got), everything(t, build().Compile(s))) {
			t.Errorf("with the tenant's namespaces %v: %v", namespaces, got.Diagnostics)
		}
	}
}
