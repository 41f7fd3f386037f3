package claimkey

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	decoder "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

func TestOfDescribesTheContestedResource(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ kind, spec, want string }{
		"UDP listener":          {"Listener", "port: 443, protocol: UDP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", "port 443 (UDP)"},
		"protocol stack on TCP": {"Listener", "port: 443, protocolStack: [HTTP, TCP], securityModel: XFP, hostBinding: {namespace: {from: ALL}}", "port 443"},
		"unused Module name":    {"Module", "config: {}", ""},
		"other installation":    {"Host", "hostname: a.test, ambassador_id: [other]", ""},
		"deprecated host":       {"Mapping", "host: A.test, prefix: /, service: s", `host "a.test" prefix "/"`},
		"host regex":            {"Mapping", "host: A.*, host_regex: true, prefix: /, service: s", `host-regex "A.*" prefix "/"`},
		"authority header":      {"Mapping", "headers: {':Authority': A.test}, prefix: /, service: s", `host "a.test" prefix "/"`},
		"exact path":            {"Mapping", "prefix: /a, prefix_exact: true, service: s", `path "/a"`},
		"method":                {"Mapping", "prefix: /, method: GET, service: s", `prefix "/" method "GET"`},
		"method regex":          {"Mapping", "prefix: /, method: GET, method_regex: true, service: s", `prefix "/" method "GET" (regex)`},
		"default precedence":    {"Mapping", "prefix: /, precedence: 0, service: s", `prefix "/"`},
	} {
		t.Run(name, func(t *testing.T) {
			text := fmt.Appendf(nil, "---\n{apiVersion: getambassador.io/v3alpha1, kind: %s, metadata: {name: a, namespace: shop}, spec: {%s}}", c.kind, c.spec)
			o, diags := decoder.Decode(manifest.Documents("a.yaml", text)[0].JSON, snapshot.Source{}, nil)
			if o == nil {
				t.Fatal(diags)
			}
			if got := Of(o, "").Target; got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
