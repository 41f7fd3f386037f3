package modules

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/source"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// assembledSpec returns the spec of a guest that package wasmtest assembles.
func assembledSpec(t *testing.T, g wasmtest.Guest, phase abi.Phase, kind string) wasm.Spec {
	t.Helper()
	g.Manifest = wasmtest.Manifest()
	g.Manifest.Phases, g.Manifest.Reads, g.Manifest.Writes = []abi.Phase{phase}, []string{kind}, []abi.Scope{{Kind: kind}}
	path := filepath.Join(t.TempDir(), "guest.wasm")
	if err := os.WriteFile(path, g.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	s := wasm.Spec{Name: "guest", Source: source.File{Path: path}, Grant: fullGrant}
	s.Grant.Limits = abi.Limits{Milliseconds: 60_000}
	return s
}

// TestFailurePolicies checks the effect of each failure policy on a unit, in the phases ir and xds. The guest fails on every second
// call of an instance.
func TestFailurePolicies(t *testing.T) {
	for _, phase := range []struct {
		phase abi.Phase
		kind  string
	}{{abi.IR, kindVirtualHost}, {abi.XDS, kindPrefixXDS + "envoy.config.route.v3.RouteConfiguration"}} {
		for _, c := range []struct {
			policy wasm.FailurePolicy
			// kept is set if the last successful output is served instead of the edit.
			kept        bool
			severity    snapshot.Severity
			wantMessage string
			counted     func(wasm.Counts) int64
		}{
			{"", true, snapshot.Error, "its last good output is kept", func(n wasm.Counts) int64 { return n.Kept }},
			{wasm.OnFailureKeep, true, snapshot.Error, "its last good output is kept", func(n wasm.Counts) int64 { return n.Kept }},
			{wasm.OnFailureSkip, false, snapshot.Warning, "the translator is skipped", func(n wasm.Counts) int64 { return n.Skipped }},
			{wasm.OnFailureBlock, true, snapshot.Error, "the previous configuration is kept", func(n wasm.Counts) int64 { return n.Blocked }},
		} {
			t.Run(string(phase.phase)+" "+c.policy.String(), func(t *testing.T) {
				s := assembledSpec(t, wasmtest.Guest{Translate: wasmtest.TrapEvery(2)}, phase.phase, phase.kind)
				s.Failure = c.policy
				m := start(t, s)
				compiler := newCompiler(m)
				served := func(r *translators.Result) string {
					for _, x := range r.Resources[ir.TypeRouteConfig] {
						if strings.Contains(string(x.Value), "shop.example.com") {
							return string(x.Value)
						}
					}
					return ""
				}
				compiler.Compile(snapshotOf(t, base))
				edited := func(prefix string) *translators.Result {
					return compiler.Compile(snapshotOf(t, strings.Replace(base, "prefix: /m/", "prefix: "+prefix, 1)))
				}
				r := edited("/second/")
				if got := served(r); strings.Contains(got, "/m/") != c.kept || strings.Contains(got, "/second/") == c.kept {
					t.Errorf("served after the failure:\n%q", got)
				}
				if strings.Contains(served(r), "503") || !strings.Contains(served(r), "/n/") {
					t.Errorf("the host does not keep its previous routes:\n%q", served(r))
				}
				i := slices.IndexFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == codeFailed })
				if i < 0 || r.Diagnostics[i].Severity != c.severity || !strings.Contains(r.Diagnostics[i].Message, c.wantMessage) || strings.Contains(r.Diagnostics[i].Message, "CH-WASM") || r.Diagnostics[i].Help != fault.Trap.Cure {
					t.Errorf("the report is %v", r.Diagnostics)
				}
				if n := m.Host().Status()[0].Counts; c.counted(n) != 1 || n.Kept+n.Skipped+n.Blocked != 1 || n.Errors["CH-WASM-040"] != 1 {
					t.Errorf("counted: %+v", n)
				}
				if got := served(edited("/third/")); !strings.Contains(got, "/third/") { // another instance, whose first call is fine
					t.Errorf("served after the recovery:\n%q", got)
				}
			})
		}
		t.Run(string(phase.phase)+" never good", func(t *testing.T) {
			r := newCompiler(start(t, assembledSpec(t, wasmtest.Guest{Translate: wasmtest.Trap}, phase.phase, phase.kind))).Compile(snapshotOf(t, base))
			contains(t, "the diagnostics", fmt.Sprint(r.Diagnostics), ", the unit fails closed: ")
			found := false
			for _, x := range r.Resources[ir.TypeRouteConfig] {
				found = found || len(x.Value) > 0 && strings.Contains(string(x.Value), "\xf7\x03") // 503 as a varint
				if strings.Contains(string(x.Value), "/m/") {
					t.Error("a route that the Wasm module never processed is served")
				}
			}
			if !found {
				t.Error("no host answers 503")
			}
		})
	}
}

// The message of an exhausted limit differs between calls, and the Mapping is on two virtual hosts.
func TestFailureIsReportedOnce(t *testing.T) {
	g := fragileGuest(abi.IR, "", kindVirtualHost)
	g.Translate = wasmtest.Containing("boom", slices.Concat(wasmtest.Spin, wasmtest.Trap), "")
	s := guestSpec(t, g)
	s.Grant.Limits.Fuel = 5_000_000
	other := "\n---\n{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: other}, spec: {hostname: other.test}}"
	everywhere := strings.Replace(mapping("blue", "bad", "/boom"), "shop.example.com", `"*"`, 1)
	expectErrorsOn(t, newCompiler(start(t, s)).Compile(snapshotOf(t, base+other+everywhere)), "bad")
}

// A unit that never passed is closed with its present members. A stale domain list would let requests reach a wider host.
func TestClosedUnitFollowsItsMembers(t *testing.T) {
	x := start(t, assembledSpec(t, wasmtest.Guest{Translate: wasmtest.Trap}, abi.IR, kindVirtualHost))
	for _, domains := range [][]string{{"a.test"}, {"a.test", "a.test:8080"}} {
		route := &ir.Route{Name: "r", Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Direct: &ir.DirectResponse{Status: 200}}
		host := &ir.VirtualHost{Name: "a", Domains: domains, Routes: []*ir.Route{route}}
		run := x.Begin()
		p, _ := run.Link(snapshot.Empty(), &ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: "c", VirtualHosts: []*ir.VirtualHost{host}}}})
		run.End()
		if got := p.RouteConfigs[0].VirtualHosts[0]; !slices.Equal(got.Domains, domains) || got.Routes[0].Direct.Status != 503 {
			t.Errorf("domains %v respond with %d, want %v with 503", got.Domains, got.Routes[0].Direct.Status, domains)
		}
	}
}
