package endtoend

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// A Wasm module generates a Mapping and an IR route from one custom resource. A TCPMapping has the same metadata.
func TestPoliciesOnGeneratedAndStreamRoutes(t *testing.T) {
	t.Parallel()
	ports, b := porttest.Free(t, 2), newBackend(t, "b", nil)
	const operation = `{"op":"add","kind":%q,"namespace":"app","name":"page","reason":"test","origin":{"kind":"Page.example.com","namespace":"app","name":"page"},"value":%s}`
	mapping := fmt.Sprintf(`{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping","metadata":{"name":"page","namespace":"app"},
		"spec":{"hostname":"*","prefix":"/mapping","service":"127.0.0.1:%d"}}`, b.port)
	const fragment = `{"name":"page","hostname":"*","route":{"match":{"pathKind":"prefix","path":"/fragment"},"direct":{"status":200}}}`
	guest := wasmtest.Guest{Manifest: wasmtest.Manifest(),
		Answer: `{"operations":[` + fmt.Sprintf(operation, "Mapping.getambassador.io", mapping) + "," + fmt.Sprintf(operation, "ir/RouteFragment", fragment) + "]}"}
	guest.Manifest.Phases, guest.Manifest.Reads = []abi.Phase{abi.Lower}, []string{"Page.example.com"}
	guest.Manifest.Writes = []abi.Scope{{Kind: "Mapping.getambassador.io"}, {Kind: "ir/RouteFragment"}}
	input := func(metadata, policy string) string {
		return join(plainSite(ports[0], b.port), policy, document("example.com/v1", "Page", "app/page", metadata, "text: hello"),
			document("getambassador.io/v3alpha1", "TCPMapping", "app/db", metadata, fmt.Sprint("port: ", ports[1]), fmt.Sprint("service: 127.0.0.1:", b.port)))
	}
	g := start(t, map[string]string{"in.yaml": input(namesP, "")}, "--modules", filepath.Dir(tempFile(t, "m.wasm", string(guest.Bytes()))))
	for _, c := range []struct {
		metadata, policy string
		http, stream     int
	}{
		{namesP, "", 503, 0},
		{namesP, routePolicy("app/p", "retry: {}"), 200, 200},
		{namesP, routePolicy("app/p", officeOnly), 403, 0},
		{"", routePolicy("app/p", byLabel, officeOnly), 200, 200},
		{adminLabel, routePolicy("app/p", byLabel, officeOnly), 403, 0},
		{"", routePolicy("app/p", "targetSelectors: [{kinds: [Page.example.com]}]", officeOnly), 403, 200},
	} {
		g.write("in.yaml", input(c.metadata, c.policy))
		want := []int{200, c.http, c.http, c.stream}
		testenv.Eventually(t, fmt.Sprintf("%v with %q and %q", want, c.metadata, c.policy), func() bool {
			return slices.Equal(want, []int{plainStatus(ports[0], "/"), plainStatus(ports[0], "/mapping"), plainStatus(ports[0], "/fragment"), plainStatus(ports[1], "/")})
		})
	}
}
