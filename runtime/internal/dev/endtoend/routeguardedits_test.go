package endtoend

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRoutePolicyEditsUnderTraffic(t *testing.T) {
	t.Parallel()
	s, ads := guardedSite{t, porttest.Free(t, 2)}, fmt.Sprint("127.0.0.1:", porttest.Free(t, 1)[0])
	provider, auth := newOIDCProvider(t), newGuard(t)
	g := start(t, map[string]string{"secret.yaml": guardSecret(guardKey), "base.yaml": join(s.listeners(), patientModule,
		service("web", newBackend(t, "web", nil)), routeOfEachKind("open", "web"), routeOfEachKind("admin", "web"))},
		"--ads-address", ads, "--envoy-concurrency", "1") // Several workers would each apply an edit at their own time.
	s.await("/admin", 200)
	before := g.listenerChanges()
	defer s.traffic("/open", func(status int) bool { return status == 200 })()

	g.write("policy.yaml", policyOnEachKind("admin", withKey))
	s.await("/admin", 401)
	g.write("secret.yaml", guardSecret("rotated-key"))
	s.await("/admin", 401, "x-api-key", guardKey)
	s.await("/admin", 200, "x-api-key", "rotated-key")
	stop := s.traffic("/admin", func(status int) bool { return status != 200 })
	defer stop()
	if routes := anonymousRoutes(t, ads); !strings.Contains(routes, "/admin") || !strings.Contains(routes, "ExecuteFilterAction") || strings.Contains(routes, "rotated-key") {
		t.Error("an unauthenticated xDS client must receive the routes and slots without the API key")
	}
	for _, step := range []struct {
		field  string
		status int
	}{
		{officeOnly, 403},
		{oidcField(provider), 302},
		{fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d'}}", auth.port), 401},
		{"basicAuth: {secretRef: {name: absent}}", 503},
		{fmt.Sprintf("jwt: {providers: [{remoteJwks: {url: %q}}]}", provider.JWKSEndpoint()), 401},
		{oidcField(provider), 302},
	} {
		g.write("policy.yaml", policyOnEachKind("admin", step.field))
		s.await("/admin", step.status)
	}
	// The filter redirects before its secrets arrive.
	testenv.Eventually(t, "Envoy has the secrets of the login", func() bool {
		_, warming := getLocal(t, g.admin, "/config_dump?resource=dynamic_warming_secrets&mask=name")
		return !strings.Contains(warming, "chancery.oidc/")
	})
	s.login("Mapping", "/admin", provider)
	stop()
	g.remove("policy.yaml")
	s.await("/admin", 200)
	if after := g.listenerChanges(); after != before {
		t.Errorf("%d listener changes", after-before)
	}
}

// anonymousRoutes returns the first route configuration and filter slots that an xDS client without credentials receives.
func anonymousRoutes(t *testing.T, address string) string {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	fetch := func(typeURL string, names ...string) []*anypb.Any {
		if err := stream.Send(&discovery.DiscoveryRequest{TypeUrl: typeURL, ResourceNames: names}); err != nil {
			t.Fatal(err)
		}
		response, err := stream.Recv()
		if err != nil || response.TypeUrl != typeURL || len(response.Resources) == 0 {
			t.Fatal(response, err)
		}
		return response.Resources
	}
	listener, manager := &listenerv3.Listener{}, &hcmv3.HttpConnectionManager{}
	if fetch(ir.TypeListener)[0].UnmarshalTo(listener) != nil || listener.FilterChains[0].Filters[0].GetTypedConfig().UnmarshalTo(manager) != nil {
		t.Fatal("the first listener does not serve HTTP")
	}
	var slots []string
	for _, f := range manager.HttpFilters {
		if f.GetConfigDiscovery() != nil {
			slots = append(slots, f.Name)
		}
	}
	var all []byte
	for _, r := range append(fetch(ir.TypeExtension, slots...), fetch(ir.TypeRouteConfig, manager.GetRds().GetRouteConfigName())...) {
		all = append(all, r.Value...)
	}
	return string(all)
}

// TestRoutePolicyOnOldestEnvoy also runs that Envoy on a configuration that was compiled without knowing its version, as in a fleet.
func TestRoutePolicyOnOldestEnvoy(t *testing.T) {
	t.Parallel()
	oldest := testenv.OldestEnvoy(t)
	for _, supervised := range []bool{true, false} {
		t.Run(fmt.Sprint("supervised=", supervised), func(t *testing.T) {
			s, ports := guardedSite{t, porttest.Free(t, 2)}, porttest.Free(t, 1)
			documents := []string{s.listeners(), patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil))}
			for name, field := range map[string]string{"key": withKey, "office": officeOnly, "sticky": "sessionPersistence: {cookie: s}",
				"limit": "localRateLimit: {requests: 1, unit: Hour, perHeader: x-id}"} {
				documents = append(documents, routeOfEachKind(name, "web"), policyOnEachKind(name, field))
			}
			files, ads := map[string]string{"all.yaml": join(documents...)}, fmt.Sprint("127.0.0.1:", ports[0])
			if supervised {
				start(t, files, "--envoy", oldest, "--envoy-concurrency", "1")
			} else {
				g := start(t, files, "--envoy", "none", "--ads-address", ads)
				runEnvoy(t, oldest, g.dir, "--emit", "bootstrap", "--ads-address", ads)
			}
			s.await("/sticky", 200)
			s.await("/key", 200, "x-api-key", guardKey)
			s.await("/key", 401)
			s.await("/office", 403)
			s.await("/limit", 429, "x-id", "a")
			s.await("/limit", 200, "x-id", "b")
		})
	}
}

// runEnvoy runs an Envoy on the output of the compile command.
func runEnvoy(t *testing.T, binary string, args ...string) {
	ports := porttest.Free(t, 2)
	code, config, stderr := runCommand(t, append([]string{"compile", "--format", "json", "--envoy", "none", "--bind-address", "127.0.0.1",
		"--admin-port", strconv.Itoa(ports[0]), "--ready-port", strconv.Itoa(ports[1])}, args...)...)
	file := filepath.Join(t.TempDir(), "envoy.json")
	if err := os.WriteFile(file, []byte(config), 0o600); code != 0 || err != nil {
		t.Fatal(stderr, err)
	}
	process := exec.Command(binary, "-c", file, "--disable-hot-restart", "--concurrency", "1", "-l", "error")
	process.Stderr = t.Output()
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { process.Process.Kill(); process.Wait() })
}

func TestOIDCInStaticConfiguration(t *testing.T) {
	s, provider := guardedSite{t, porttest.Free(t, 2)}, newOIDCProvider(t)
	runEnvoy(t, testenv.Envoy(t), manifests{"all": join(s.listeners(), patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
		routeOfEachKind("admin", "web"), policyOnEachKind("admin", oidcField(provider)))}.file(t))
	s.await("/admin", 302)
	s.login("HTTPRoute", "/admin", provider)
}
