package deploy_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// againstCluster runs a command line for one namespace.
func againstCluster(t *testing.T, config *rest.Config, ns, stdin, line string, exit int, texts ...string) string {
	t.Helper()
	flags := fmt.Sprintf("--cluster --kubeconfig %s --context x --namespace %s --single-namespace --state-dir %s", kubetest.Kubeconfig(t, config), ns, t.TempDir())
	return runCommand(t, stdin, strings.Replace(line, "--cluster", flags, 1), exit, texts...)
}

// runCommand runs a command line, and checks its exit code and that each text is printed.
func runCommand(t *testing.T, stdin, line string, exit int, texts ...string) string {
	t.Helper()
	var out, errs bytes.Buffer
	code := command.Run(t.Context(), strings.Fields("chancery "+line), strings.NewReader(stdin), &out, &errs)
	if code != exit {
		t.Errorf("%s: exit %d, want %d\n%s%s", line, code, exit, &out, &errs)
	}
	for _, text := range texts {
		if !strings.Contains(out.String()+errs.String(), text) {
			t.Errorf("%s: %q is missing from\n%s%s", line, text, &out, &errs)
		}
	}
	return out.String()
}

func TestClusterFlag(t *testing.T) {
	c, client, ns, port := newFixture(t)
	install, err := deploy.Install(command.Version)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range kubetest.Objects(t, install) {
		if o.GetKind() == "CustomResourceDefinition" {
			client.Apply(asJSON(t, o.Object))
		}
	}
	object := func(apiVersion, kind, name, body string) string {
		return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %s}, %s}\n", apiVersion, kind, name, ns, body)
	}
	mapping := func(name, fields string) string {
		return object("getambassador.io/v2", "Mapping", name, "spec: {prefix: /"+name+"/, service: '127.0.0.1:1'"+fields+"}")
	}
	role := object("rbac.authorization.k8s.io/v1", "Role", "reader", "rules: [{apiGroups: [''], resources: [services], verbs: [get, list]}, "+
		"{apiGroups: [getambassador.io, chancery.dev], resources: ['*'], verbs: [list]}]")
	const timeout = ", timeout_ms: 1000"
	client.Apply(mapping("good", timeout) + mapping("endless", "") + mapping("typo", timeout+", rewrit: /") +
		object("chancery.dev/v1alpha1", "Policy", "timeouts", "spec: {library: timeouts_bounded, parameters: {required: true}}") +
		object("v1", "Secret", "damaged", "stringData: {tls.crt: a, tls.key: b}") + object("v1", "Secret", "unused", "stringData: {tls.crt: a}") +
		object("getambassador.io/v3alpha1", "Host", "tls", "spec: {hostname: tls.test, tlsSecret: {name: damaged}}") + role +
		object("rbac.authorization.k8s.io/v1", "RoleBinding", "reader", "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: reader}, subjects: [{kind: User, name: "+ns+"}]"))
	run := func(stdin, line string, exit int, texts ...string) string {
		t.Helper()
		return againstCluster(t, c.Config(), ns, stdin, line, exit, texts...)
	}
	run("", "check --cluster", 1, "note: namespace "+ns+" has no running installation")

	g := entrypoint(t, c.Config(), port, "--namespace", ns, "--single-namespace")
	g.ready()
	var live, checked report.Document
	kubetest.Eventually(t, waitTimeout, "the control plane's diagnostics", func(context.Context) bool {
		r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ambassador/v0/diag/?json=true", g.health))
		if err != nil {
			return false
		}
		defer r.Body.Close()
		return json.NewDecoder(r.Body).Decode(&live) == nil && len(live.Diagnostics) > 0
	})
	if err := json.Unmarshal([]byte(run("", "check --cluster --format json", 1, "timeouts", "rewrit", "CH-TLS-003")), &checked); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(live.Diagnostics, checked.Diagnostics); diff != "" {
		t.Errorf("diagnostics differ (-control plane +check):\n%s", diff)
	}
	g.awaitResponse("/endless/", 404, "")
	g.stop()
	run("", "explain --cluster --envoy none -- GET http://a.test/endless/", 1, "404")

	// Local files replace objects, are subject to the cluster's policies, and can refer to any of its Secrets.
	fixed := mapping("endless", timeout) + object("getambassador.io/v3alpha1", "Host", "tls", "spec: {hostname: tls.test}")
	run(fixed, "check --cluster --envoy none -", 0)
	run(fixed+mapping("new", ""), "check --cluster --envoy none -", 1, "Mapping/"+ns+"/new")
	run(strings.Replace(fixed, "tls.test", "tls.test, tlsSecret: {name: unused}", 1), "check --cluster --envoy none -", 1, "CH-TLS-003", ns+"/unused")
	if out := run(fixed+mapping("good", timeout), "diff --cluster --envoy none -", 0, "/endless/"); strings.Contains(out, "Mapping.getambassador.io/"+ns+"/good") {
		t.Errorf("an unchanged object is reported:\n%s", out)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"base.yaml": mapping("good", timeout),
		"old.rego":  "package chancery.admission.p\n\ndeny contains \"closed\" if input.object.metadata.name == \"none\"\n",
		"new.rego":  "package chancery.admission.p\n\ndeny contains \"closed\" if input.object.metadata.name == \"good\"\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run(fixed, "diff --cluster --envoy none "+dir+"/base.yaml -", 0, "- Mapping.getambassador.io/"+ns+"/good")
	run("", "policy diff --cluster --envoy none "+dir+"/old.rego "+dir+"/new.rego", 1, "Mapping/"+ns+"/good")

	// This user cannot write, watch, or read Secrets and CRDs.
	reader := c.Config()
	reader.Impersonate.UserName = ns
	client.Allows(ns, ns, "list", "getambassador.io", "mappings")
	againstCluster(t, reader, ns, mapping("endless", timeout), "explain --cluster --envoy none - -- GET http://a.test/good/", 0,
		"reading these kinds is forbidden", "Secret, ", "Mapping/"+ns+"/good")
	againstCluster(t, reader, ns, mapping("endless", timeout), "diff --access --cluster --envoy none -", 1, "RBAC hides kinds", "may widen: any request")

	// Without --single-namespace, the platform's Gateway, classes and Listeners are hidden, and so is the backend's namespace.
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	route := func(backend string) string {
		return object("gateway.networking.k8s.io/v1", "HTTPRoute", "r", "spec: {parentRefs: [{name: edge, namespace: platform, sectionName: websecure}], "+
			"hostnames: [route.test], rules: [{backendRefs: [{port: 80, "+backend+"}]}]}")
	}
	local := fixed + object("v1", "Service", "web", "spec: {clusterIP: 10.96.9.9, ports: [{port: 80}]}") + object("networking.k8s.io/v1", "Ingress", "i",
		"spec: {ingressClassName: chancery, rules: [{host: ingress.test, http: {paths: [{path: /i, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}")
	flags := fmt.Sprintf(" --cluster --envoy none --kubeconfig %s --state-dir %s -", kubetest.Kubeconfig(t, reader), t.TempDir())
	runCommand(t, local+route("name: web"), "explain"+flags+" -- GET https://route.test/", 0, "HTTPRoute/"+ns+"/r", "Gateway/platform/edge", "could be read: "+ns)
	if out := runCommand(t, local, "explain"+flags+" -- GET http://ingress.test/i", 0, "Ingress/"+ns+"/i", "IngressClass/chancery"); strings.Contains(out, "problem:") {
		t.Errorf("hidden endpoints are reported as missing:\n%s", out)
	}
	runCommand(t, local+route("name: web, namespace: hidden"), "check"+flags, 0, "CH-KUBE-013")
	runCommand(t, local+route("name: wep"), "check"+flags, 0, "there is no Service "+ns+"/wep [CH-GATEWAY-008]")
	client.Delete(object("getambassador.io/v3alpha1", "Listener", "l", ""))
	runCommand(t, local, "explain --namespace "+ns+flags+" -- GET http://a.test/good/", 0, "Listener/platform/assumed-8080", "forwarded")

	reader.BearerToken = "wrong"
	againstCluster(t, reader, ns, "", "check --cluster", 2, "reading the cluster")
}
