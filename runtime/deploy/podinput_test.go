package deploy_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

func TestClusterFlagLoadsOrNamesTheInputOfThePods(t *testing.T) {
	t.Parallel()
	config := kubetest.Dedicated(t).Config()
	client := kubetest.NewClient(t, config)
	client.Apply(ownCRDs(t))
	client.Apply(ownObject("Policy", "name: idle, namespace: default", "package: chancery.route.idle, onDeny: report") +
		ownObject("Policy", "name: other, namespace: default", "package: chancery.route.other") + `---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: default}, spec: {ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: default}, spec: {ingressClassName: nginx,
 rules: [{host: a.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
`)
	// The bundled Wasm modules are those next to the executable.
	dir := t.TempDir()
	program := filepath.Join(dir, "chancery")
	if out, err := exec.Command("cp", os.Args[0], program).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	writeTree(t, dir, map[string]string{
		"modules/ingress-nginx.wasm": string(wasmtest.Example(t, "../../ingressnginx", "1.0.0")),
		"rules/a/idle.rego":          "package chancery.route.idle\n\ndeny contains \"idle for too long\" if input.route.idle_timeout_ms > 120000\n",
		"rules/b/other.rego":         "package chancery.route.other\n\ndeny contains \"unpublished text\" if input.origin.name == \"other\"\n",
		"pod/nginx.yaml": ownObject("Translator", "name: ingress-nginx, namespace: default", `source: {file: ../modules/ingress-nginx.wasm},
 grant: {phases: [attach], reads: [ir/Target, Ingress.networking.k8s.io], writes: [{kind: ir/Target}], namespaces: ["*"]},
 settings: {classes: [nginx], config: {proxy-read-timeout: "300"}}`),
		"pod/own.yaml": ownObject("Translator", "name: own, namespace: default", `grant: {namespaces: ["*"],
 writes: [{kind: xds/envoy.config.cluster.v3.Cluster, fields: [/ignoreHealthOnHostRemoval]}]},
 source: {rego: "package chancery.translate.own\nmutate contains {\"op\": \"set\", \"path\": \"/ignoreHealthOnHostRemoval\", \"value\": true}"}`),
	})
	pod := newGateway(t, config, 0, "--envoy=none", "--adopt-ingress-classes=nginx", "--default-listeners", "--snapshot-address=",
		"--policies", filepath.Join(dir, "rules"), "--config-dir", filepath.Join(dir, "pod"))
	pod.program = program
	pod.start()
	testenv.Eventually(t, "the pod publishes its input", func() bool {
		members, _ := replicas.Members(t.Context(), coordination.NewForConfigOrDie(config).Leases("default"))
		return len(members) == 1 && len(members[0].Input.Translators) == 2
	})
	audit := func(args string) (string, int) {
		process := exec.CommandContext(t.Context(), program, strings.Fields("policy audit --cluster --state-dir "+pod.state+" "+args)...)
		process.Dir = dir
		process.Env = append(os.Environ(), pod.env...)
		out, _ := process.CombinedOutput() // The exit code has the result.
		return string(out), process.ProcessState.ExitCode()
	}

	t.Log("The violation depends on a setting of the bundled Wasm module.")
	out, code := audit("rules --with pod/own.yaml")
	if code != 1 || !strings.Contains(out, "idle for too long") || strings.Contains(out, "not checked") {
		t.Errorf("with all input: exit %d\n%s", code, out)
	}
	out, code = audit("rules/b")
	testenv.Equal(t, "the exit code without some input", code, 2)
	expectText(t, out, "Policy/chancery.route.idle", "Translator/default/own")
	out, code = audit("rules/b --allow-unchecked Policy/chancery.route.idle --allow-unchecked Translator/default/own")
	if code != 0 {
		t.Errorf("with accepted gaps: exit %d\n%s", code, out)
	}
	out, _ = audit("")
	expectText(t, out, "those policies were not checked: chancery.route.idle, chancery.route.other")
}
