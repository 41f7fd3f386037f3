package smoke

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// site is a copy of testdata/site on free ports, with the demo's Wasm module.
type site struct {
	t   *testing.T
	dir string
	// The Gateway has gatewayPort. Ingresses and Mappings are served on listenerPort.
	gatewayPort, listenerPort int
	ports                     gatewaytest.Ports
	process                   *gatewaytest.Process
	log                       *gatewaytest.Log
}

func newSite(t *testing.T) *site {
	free := porttest.Free(t, 5)
	s := &site{t: t, dir: t.TempDir(), gatewayPort: free[0], listenerPort: free[1]}
	s.ports = gatewaytest.Ports{Health: free[2], Admin: free[3], Ready: free[4]}
	s.check(os.CopyFS(s.dir, os.DirFS("testdata/site")))
	s.check(os.CopyFS(s.path("modules"), os.DirFS("../../server/demo/tour/modules")))
	ports := strings.NewReplacer("GATEWAY_PORT", strconv.Itoa(s.gatewayPort), "LISTENER_PORT", strconv.Itoa(s.listenerPort))
	s.write("platform.yaml", ports.Replace(s.read(s.path("manifests/platform.yaml"))))
	s.startBackend("blue")
	return s
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) read(path string) string {
	text, err := os.ReadFile(path)
	s.check(err)
	return string(text)
}

// write replaces a file of the manifests.
func (s *site) write(name, text string) {
	gatewaytest.WriteManifest(s.t, s.path("manifests"), name, text)
}

// startBackend makes a server that responds with its name the only endpoint of the Service shop/web.
func (s *site) startBackend(name string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) }))
	s.t.Cleanup(server.Close)
	_, port, _ := strings.Cut(server.Listener.Addr().String(), ":")
	s.write("endpoints.yaml", `{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice,
  metadata: {name: web, namespace: shop, labels: {kubernetes.io/service-name: web}},
  addressType: IPv4, ports: [{port: `+port+`}], endpoints: [{addresses: [127.0.0.1]}]}`)
}

// route returns an HTTPRoute for a path of shop.test, which is named after that path.
func route(namespace, name string) string {
	return objecttest.Manifest("HTTPRoute", namespace+"/"+name, "parentRefs: [{name: public, namespace: chancery}], hostnames: [shop.test], "+
		"rules: [{matches: [{path: {value: /"+name+"}}], backendRefs: [{name: web, port: 80}]}]")
}

func (s *site) settings() []string {
	return []string{
		"--envoy", testenv.Envoy(s.t), "--namespace", "chancery",
		"--state-dir", s.path(".state"), "--policies", s.path("policies"), "--modules", s.path("modules"),
	}
}

// serve starts the gateway, and waits until it is ready.
func (s *site) serve() {
	s.log = &gatewaytest.Log{}
	args := s.ports.Args([]string{"serve", s.path("manifests")}, s.settings()...)
	s.process = gatewaytest.Run(s.t, command.Run, args, io.Discard, s.log)
	gatewaytest.AwaitReady(s.t, s.ports.Health)
}

func (s *site) awaitLog(text string) {
	s.t.Helper()
	testenv.Eventually(s.t, "the log has "+text, func() bool { return strings.Contains(s.log.String(), text) })
}

// get returns the status line, the headers and the body of the response for shop.test, or an error message.
func (s *site) get(port int, path string) string {
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", port, path), nil)
	s.check(err)
	request.Host = "shop.test"
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	var text strings.Builder
	if err := response.Write(&text); err != nil {
		return err.Error()
	}
	return text.String()
}

// await waits until the response has a text.
func (s *site) await(port int, path, want string) {
	s.t.Helper()
	testenv.Eventually(s.t, path+" responds with "+want, func() bool { return strings.Contains(s.get(port, path), want) })
}

// expect sends one request to the Gateway.
func (s *site) expect(path, want string) {
	s.t.Helper()
	if got := s.get(s.gatewayPort, path); !strings.Contains(got, want) {
		s.t.Errorf("%s responds without %q:\n%s", path, want, got)
	}
}

// run runs a command with the site's settings.
func (s *site) run(stdin string, args []string, exit int, want string) {
	s.t.Helper()
	var output gatewaytest.Log
	line := append(append([]string{"chancery"}, s.settings()...), args...)
	code := command.Run(s.t.Context(), line, strings.NewReader(stdin), &output, &output)
	if code != exit || !strings.Contains(output.String(), want) {
		s.t.Errorf("%s: got the exit code %d, want %d and %q in\n%s", args, code, exit, want, &output)
	}
}
