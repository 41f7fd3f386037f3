package endtoend

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// routeModule returns a Wasm module that generates an HTTPRoute for /page, in whose JSON one text is replaced.
func routeModule(version, right, wrong string) []byte {
	const spec = `{"parentRefs":[{"name":"edge"}],"rules":[{"matches":[{"path":{"value":"/page"}}],"backendRefs":[{"name":"web","port":80}]}]}`
	guest := generatorModule("HTTPRoute", strings.Replace(spec, right, wrong, 1))
	guest.Answer = strings.NewReplacer("getambassador.io", "gateway.networking.k8s.io", "v3alpha1", "v1").Replace(guest.Answer)
	guest.Translate = wasmtest.Packed(wasmtest.AnswerAt, uint32(len(guest.Answer)))
	guest.Manifest.Writes = []abi.Scope{{Kind: "HTTPRoute.gateway.networking.k8s.io"}}
	guest.Manifest.Version = version
	return guest.Bytes()
}

func TestBadModuleVersionsAreReportedOrHeld(t *testing.T) {
	t.Parallel()
	for name, hasLimit := range map[string]bool{"with a limit": true, "without a limit": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newBrakeSite(t)
			file := tempFile(t, "m.wasm", string(routeModule("1.0.0", "", "")))
			args := []string{"--modules", filepath.Dir(file)}
			if hasLimit {
				args = append(args, "--max-withdrawn-percent", "10")
			}
			s.gateway = start(t, map[string]string{"site.yaml": join(homePage,
				"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
				v1Object("Gateway", "edge", fmt.Sprintf("gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP}]", s.port)),
				v1Object("HTTPRoute", "other", "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /other}}], "+toWeb+"}]"),
				"{apiVersion: v1, kind: Service, metadata: {name: web, namespace: app}, spec: {ports: [{port: 80}]}}\n",
				fmt.Sprintf("{apiVersion: v1, kind: Endpoints, metadata: {name: web, namespace: app}, "+
					"subsets: [{addresses: [{ip: 127.0.0.1}], ports: [{port: %d}]}]}\n", s.backend))}, args...)
			testenv.Eventually(t, "the first version", func() bool { return plainStatus(s.port, "/page") == 200 })
			if hasLimit {
				defer s.keepRequesting("/page")()
			} else {
				defer s.keepRequesting("/other")()
			}
			for i, mistake := range []struct{ right, wrong string }{
				{"edge", "egde"},
				{"80", "81"},
				{"backendRefs", "backendRef"},
			} {
				version := fmt.Sprint("1.", i+1, ".0")
				put(t, file, routeModule(version, mistake.right, mistake.wrong))
				if hasLimit {
					s.awaitStatus(t, "held: "+version, "would stop 1 of 2 served routes")
					testenv.Eventually(t, "the diagnostic", func() bool {
						return strings.Contains(s.diagnosticMessage("CH-EXTEND-007", "/"), ") is held: ")
					})
				} else {
					const warning = "stopped 1 of 2 served routes, such as HTTPRoute/app/made; if that is not intended, run `chancery module rollback m`"
					s.awaitStatus(t, "warning: version "+version, warning)
					testenv.Eventually(t, "the log and the page", func() bool {
						return strings.Contains(s.log.String(), warning) && strings.Contains(s.page("/ambassador/v0/diag/"), warning)
					})
					put(t, file, routeModule(fmt.Sprint("1.", i+1, ".1"), "", ""))
					s.awaitStatus(t, fmt.Sprint("translator m 1.", i+1, ".1"), "")
					testenv.Eventually(t, "the end of the warning", func() bool { return s.diagnosticMessage("CH-EXTEND-033", "/") == "" })
				}
			}
		})
	}
}

// awaitStatus waits until `chancery status` has the first text, and checks that it also has the second.
func (s *brakeSite) awaitStatus(t *testing.T, awaited, want string) {
	t.Helper()
	text := ""
	defer func() { t.Log(text) }()
	testenv.Eventually(t, awaited, func() bool {
		text = expectCommand(t, 0, "", "status", "--health-port", fmt.Sprint(s.health))
		return strings.Contains(text, awaited)
	})
	if !strings.Contains(text, want) {
		t.Errorf("the status lacks %q", want)
	}
}

// keepRequesting fails the test unless every request for the path succeeds until stop is called.
func (s *brakeSite) keepRequesting(path string) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for pace := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-pace {
			if status := plainStatus(s.port, path); status != 200 {
				s.t.Errorf("%s got %d during a swap", path, status)
				return
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
