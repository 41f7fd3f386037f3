package modules

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

func TestFailureOnAPlatformListenerBlocksTheStart(t *testing.T) {
	const listener = "\n---\n{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: second, namespace: %s}," +
		" spec: {port: 8081, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}"
	for phase, kind := range map[abi.Phase]string{abi.IR: kindListener, abi.XDS: resourceKind(ir.TypeListener)} {
		for _, c := range []struct {
			name, namespace, failsOn, spec string
			ready                          bool
		}{
			{"the platform's listener", "gw", "8081", "{}", false},
			{"a tenant's listener", "blue", "8081", "{}", true},
			{"an optional module", "gw", "8081", `{"failurePolicy": "skip"}`, true},
			{"no failure", "gw", "boom", "{}", true},
		} {
			t.Run(c.name+" in phase "+string(phase), func(t *testing.T) {
				dir, g := t.TempDir(), fragileGuest(phase, "", kind)
				g.Translate = wasmtest.Containing(c.failsOn, wasmtest.Trap, "")
				must(t, os.WriteFile(dir+"/m.wasm", g.Bytes(), 0o600))
				must(t, os.WriteFile(dir+"/m.json", []byte(c.spec), 0o600))
				p := startProcess(t, dir, t.TempDir())
				if ready := p.serve(fmt.Sprintf(listener, c.namespace)) != nil; ready != c.ready {
					t.Errorf("ready is %v: %v", ready, p.Findings())
				}
				if !c.ready {
					contains(t, "the diagnostics", fmt.Sprint(p.Findings()), "the translator fails on listener gw/second")
				}
			})
		}
	}
}

func TestOnlyThePlatformsOwnFilterChainIsAnOutage(t *testing.T) {
	t.Parallel()
	public := ir.Origin{Kind: "Gateway", Namespace: "gw", Name: "public"}
	team := ir.Origin{Kind: "Gateway", Namespace: "blue", Name: "team"}
	host := ir.Origin{Kind: "Host", Namespace: "gw", Name: "h"}
	for object, want := range map[ir.Origin]int{public: 1, team: 0, host: 0} {
		r := &run{modules: &Modules{options: Options{Namespaces: []string{"gw"}}, outages: map[string]string{}}}
		failure := wasm.Failure{Module: "m", Err: errors.New("unknown layout"), Action: wasm.OnFailureBlock}
		r.recordListenerOutage(&ir.Listener{Origins: []ir.Origin{team, public}}, &wasm.Outcome{Excluded: []wasm.Exclusion{{Failure: failure, Object: object}}})
		if got := len(r.modules.outages); got != want {
			t.Errorf("%v: %d outages, want %d", object, got, want)
		}
	}
}
