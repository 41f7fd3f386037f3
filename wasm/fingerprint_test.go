package wasm

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// Version 0.15.0 computed these values. With another value, an upgrade would undo the rollbacks in accepted.json.
func TestSpecFingerprintsStayAsReleased(t *testing.T) {
	t.Parallel()
	full := Spec{
		Name: "team/headers", Source: source.File{Path: "/modules/headers.wasm"}, Digest: new(DigestOf([]byte("module"))),
		Phases: []abi.Phase{"ir"}, Settings: json.RawMessage(`{"b": 1, "a": "<"}`), Failure: OnFailureBlock, Priority: 3,
		Interpreter: true, Fresh: true, Force: true, Shadow: Shadow{MaxChanged: 2, MaxSlowdown: 1.5, HoldWidening: true},
		Grant: Grant{
			Phases: []abi.Phase{"ir", "xds"}, Reads: []string{"*"}, Namespaces: []string{"team"}, Status: []string{"App"},
			Writes: []abi.Scope{{Kind: "Route", Operations: []abi.Op{"patch"}, NamePrefix: "team-", Fields: []string{"/timeouts"}}},
			Limits: abi.Limits{Pages: 1, Fuel: 2, Milliseconds: 3, InputBytes: 4, OutputBytes: 5},
		},
		Origin: "is not hashed", KeepValues: true,
	}
	for name, c := range map[string]struct {
		spec Spec
		want string
	}{
		"every field": {full, "bada63b6fa4138c7f2e35267feba1ff1c3312f7ff63202ce473c39ff7c0b1212"},
		"no source":   {Spec{Name: "a"}, "b50c5b8e46b811901cfb74faff17bd68aa8f6231c213833330d76db4521bf0c6"},
		"file":        {Spec{Name: "a", Source: source.File{Path: "a.wasm"}}, "aa9e0d99bcb0db2f27365f1f7c98b8c9786d23953ae2046f640253828c18ac24"},
		"URL":         {Spec{Name: "a", Source: source.HTTP{URL: "https://example.com/a.wasm", Token: "is not hashed"}}, "030137420fa58c10d873285e516d78b37db61dacf0e5d1897cef98da5064dd9a"},
		"layout":      {Spec{Name: "a", Source: source.Layout{Dir: "layout", Tag: "v1"}}, "50be6e8c9072f565731eb3ac33f4641b783cbd6f9cc054a9d9a58c1bdc6d79a6"},
		"registry":    {Spec{Name: "a", Source: &source.Registry{Reference: "oci://example.com/a:v1"}}, "1af910f18fe3c1eb2d6bf637ec572d2f2bc7e63e040e7f6388576ab70fec69c5"},
		"Rego":        {Spec{Name: "a", Source: regoSource{name: "rego 0123456789ab"}}, "e19c2fd25ecc8c7be9ef1f9fb37d18eba4955dc45c17a6739f9f0c90b7a56c0a"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := fmt.Sprintf("%x", specFingerprint(&c.spec)); got != c.want {
				t.Errorf("fingerprint %s, want %s", got, c.want)
			}
		})
	}
}
