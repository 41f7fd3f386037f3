package smoke

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

const withKey = "/admin?key=key-of-the-office"

func TestEachAPIIsServedAndFollowsEdits(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.serve()
	s.await(s.listenerPort, "/ingress", "blue")
	s.await(s.listenerPort, "/mapping", "blue")
	s.await(s.gatewayPort, withKey, "blue")
	s.expect("/admin", "401 Unauthorized")
	s.expect("/cart", "404 Not Found")

	s.write("cart.yaml", route("shop", "cart"))
	s.await(s.gatewayPort, "/cart", "blue")
	s.startBackend("green")
	s.await(s.gatewayPort, "/cart", "green")
}

func TestGuardrailAndTenantStopOnlyTheirRoutes(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("routes.yaml", route("shop", "cart")+route("shop", "retired")+route("blog", "stolen"))
	s.serve()
	s.await(s.gatewayPort, "/cart", "blue")
	s.expect("/retired", "404 Not Found")
	s.expect("/stolen", "404 Not Found")
	s.run("", []string{"check", s.path("manifests")}, 1, "the path is retired")
	s.run("", []string{"check", s.path("manifests")}, 1, `host "shop.test" is not granted to tenant blog`)
}

func TestGuardWithATypoKeepsItsPreviousVersionAcrossARestart(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.serve()
	s.await(s.gatewayPort, withKey, "blue")
	typo := strings.Replace(s.read(s.path("manifests/guard.yaml")), "apiKey", "apiKye", 1)
	// The new route shows when Envoy has the edit.
	s.write("guard.yaml", typo+route("shop", "cart"))
	s.await(s.gatewayPort, "/cart", "blue")
	s.expect("/admin", "401 Unauthorized")
	s.expect(withKey, "blue")

	s.process.StopCleanly()
	s.write("basket.yaml", route("shop", "basket"))
	s.serve()
	s.await(s.gatewayPort, "/basket", "blue")
	s.awaitLog("apiKye")
	s.expect("/admin", "401 Unauthorized")
	s.expect(withKey, "blue")
}

func TestTranslatorsInWasmAndRegoChangeResponses(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.serve()
	s.write("greeting.yaml", `{apiVersion: demo.chancery.dev/v1, kind: Greeting, metadata: {name: hello, namespace: shop},
  spec: {hostname: shop.test, path: /hello, text: Good morning}}`)
	s.await(s.gatewayPort, "/hello", "Good morning")
	s.write("translator.yaml", s.read("../../../../docs/recipes/translators/request-id.yaml"))
	s.await(s.gatewayPort, "/hello", "X-Request-Id")
}

func TestEnvoyValidatesTheFiles(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run("", []string{"check", s.path("manifests")}, 0, "3 routes checked")
	// Only Envoy parses Lua.
	platform := s.read(s.path("manifests/platform.yaml"))
	s.write("platform.yaml", strings.Replace(platform, "config: {", "config: {lua_scripts: 'function (', ", 1))
	s.run("", []string{"check", s.path("manifests")}, 1, "script load error")
}

func TestAdmissionDeniesAnotherTenantsHost(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	review := func(namespace string) string {
		object, err := yaml.YAMLToJSON([]byte(route(namespace, "cart")))
		s.check(err)
		return `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
			"request": {"uid": "1", "operation": "CREATE", "object": ` + string(object) + `}}`
	}
	args := []string{"check", "--admission-review", "-", s.path("manifests")}
	s.run(review("shop"), args, 0, `"allowed": true`)
	s.run(review("blog"), args, 1, "is not granted to tenant blog")
}

func TestReviewFailsIfAGuardIsRemoved(t *testing.T) {
	s := newSite(t)
	t.Chdir(s.dir)
	commit := exec.Command("sh", "-c", "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm base")
	commit.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	if output, err := commit.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	review := []string{"review", "--base", "HEAD", "manifests"}
	s.run("", review, 0, "Passed")
	s.check(os.Remove("manifests/guard.yaml"))
	s.run("", review, 1, "Failed: access widens")
}
