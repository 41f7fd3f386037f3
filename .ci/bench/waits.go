package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

// waitTargets limit the cost of the commands that users wait for.
var waitTargets = []target{
	{"ten ordinary Rego rules / none, 10,000 Mappings: CPU", "Wait/rules", "Wait/mappings", "cpu-ms", 2.3},
	{"ingress-nginx module / none: size of Envoy's configuration", "Configuration/nginx", "Configuration/ingresses", "MB", 3},
	{"ingress-nginx module / none: CPU", "Wait/nginx", "Wait/ingresses", "cpu-ms", 4},
	{"first check from the archive / second, 20 nginx Ingresses: CPU", "Wait/first-check", "Wait/second-check", "cpu-ms", 2},
	{"envoy-gateway module / the same RoutePolicies: CPU", "Wait/envoy-gateway", "Wait/routepolicies", "cpu-ms", 3},
	{"10,000 HTTPRoute rules / Mappings: CPU", "Wait/httproutes", "Wait/mappings", "cpu-ms", 2},
	{"20 HTTPRoute rules on Envoy / envoy --version: CPU", "Wait/small-check", "Wait/envoy-version", "cpu-ms", 5},
	{"1,000 RoutePolicies / none, 10,000 Mappings: CPU", "Wait/policies", "Wait/mappings", "cpu-ms", 1.5},
}

// measureWaits measures both sides of each of the waitTargets.
func (r *results) measureWaits() {
	dir := must(os.MkdirTemp("", "chancery-bench"))
	defer func() { check(os.RemoveAll(dir)) }()
	path := func(name string) string { return filepath.Join(dir, name) }
	mappings := writeInput(path("10000.yaml"), 10_000)
	routes, fewRoutes := writeHTTPRoutes(path("routes.yaml"), 10_000), writeHTTPRoutes(path("few.yaml"), 20)
	policies := writeRoutePolicies(path("policies.yaml"), 10_000)
	rules := path("rules")
	writeOrdinaryRules(rules)
	ingresses := []string{writeNginxIngresses(path("ingresses.yaml"), 2000), "--adopt-ingress-classes", "nginx"}
	withModule := slices.Concat(ingresses, []string{"--modules", *modules})
	chancery := func(command string, args ...string) []string {
		return append([]string{*binary, command, "--envoy", "none", "--state-dir", path("state")}, args...)
	}

	// These come first, because they also fill the Wasm module's caches.
	r.measureConfiguration("ingresses", chancery("compile", ingresses...))
	r.measureConfiguration("nginx", chancery("compile", withModule...))
	for range *runs {
		r.measureWait("mappings", chancery("check", mappings)...)
		r.measureWait("rules", chancery("check", mappings, "--policies", rules)...)
		r.measureWait("policies", chancery("check", mappings, policies)...)
		r.measureWait("ingresses", chancery("check", ingresses...)...)
		r.measureWait("nginx", chancery("check", withModule...)...)
		r.measureWait("httproutes", chancery("check", routes)...)
		r.measureWait("small-check", *binary, "check", fewRoutes, "--envoy", *envoy, "--state-dir", path("state"))
		r.measureWait("envoy-version", *envoy, "--version")
	}
	r.measureEnvoyGateway(path("envoy-gateway"))
	if *archive != "" {
		r.measureFirstCheck(path("unpacked"))
	}
}

// measureFirstCheck unpacks the archive into dir, and measures a check with an empty state directory and the next one.
func (r *results) measureFirstCheck(dir string) {
	ingresses := writeNginxIngresses(dir+"/ingresses.yaml", 20)
	execute([]string{"tar", "-xzf", *archive, "-C", dir})
	for i := range *runs {
		command := []string{dir + "/chancery", "check", ingresses, "--adopt-ingress-classes", "nginx", "--modules", dir + "/modules",
			"--envoy", "none", "--state-dir", fmt.Sprint(dir, "/state", i)}
		r.measureWait("first-check", command...)
		r.measureWait("second-check", command...)
	}
}

// measureWait records the CPU time of a command, including that of its children.
func (r *results) measureWait(name string, command ...string) {
	_, state := execute(command)
	r.add("Wait/"+name, map[string]float64{"cpu-ms": (state.UserTime() + state.SystemTime()).Seconds() * 1e3})
}

// measureConfiguration records the size of the Envoy resources of a compile command, as compact JSON.
func (r *results) measureConfiguration(name string, compile []string) {
	ads, _ := execute(append(compile, "--emit", "ads"))
	var compact bytes.Buffer
	check(json.Compact(&compact, ads))
	r.add("Configuration/"+name, map[string]float64{"MB": float64(compact.Len()) / 1e6})
}

// execute runs a command that must succeed.
func execute(command []string) (stdout []byte, state *os.ProcessState) {
	var stderr bytes.Buffer
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		log.Panicf("%s: %v\n%.2000s\n%.2000s", cmd, err, stdout, &stderr)
	}
	return stdout, cmd.ProcessState
}

func writeFile(path, text string) string {
	check(os.MkdirAll(filepath.Dir(path), 0o755))
	check(os.WriteFile(path, []byte(text), 0o644))
	return path
}

// writeHTTPRoutes writes HTTPRoutes with that many rules in all. As in writeInput, each path is unique and five share a Service.
func writeHTTPRoutes(path string, rules int) string {
	const perHost = 5
	shape := shapes.Shape{API: "httproute", TLS: "wildcard"}
	var text strings.Builder
	text.WriteString(shape.Base(rules / perHost))
	for i := range rules / perHost {
		text.WriteString(strings.ReplaceAll(shape.HostRoutes(i, perHost), `"/p`, fmt.Sprintf(`"/app-%d/p`, i)))
	}
	return writeFile(path, text.String())
}

// writeRoutePolicies writes an IP list and a rate limit for every tenth of the Mappings of writeInput.
func writeRoutePolicies(path string, mappings int) string {
	const policy = `---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata:
  name: policy-%[1]d
  namespace: team-%[2]d
spec:
  targetRefs:
  - {group: getambassador.io, kind: Mapping, name: mapping-%[1]d}
  ipAllow: [10.%[3]d.%[4]d.0/24]
  localRateLimit: {requests: %[5]d, unit: Second}
`
	var text strings.Builder
	for i := 0; i < mappings; i += 10 {
		fmt.Fprintf(&text, policy, i, i%20, i/256, i%256, 100+i)
	}
	return writeFile(path, text.String())
}

func writeNginxIngresses(path string, n int) string {
	toNginx := strings.NewReplacer(`"chancery"`, `"nginx"`, "chancery.dev/ingress-controller", "k8s.io/ingress-nginx")
	return writeFile(path, toNginx.Replace(shapes.Shape{API: "ingress", TLS: "clear"}.Manifests(n)))
}

// ordinaryRules are conditions such as users write, where $ is the object. No object of writeInput meets them.
var ordinaryRules = []string{
	`not $.metadata.labels.owner; $.spec.timeout_ms > 600000`,
	`$.spec.timeout_ms > 600000`,
	`spec := $.spec; spec.bypass_auth == true; startswith(spec.prefix, "/private/")`,
	`endswith($.spec.hostname, ".invalid")`,
	`some p in ["/admin", "/metrics", "/debug"]; startswith($.spec.prefix, p)`,
	`some origin in $.spec.cors.origins; origin == "null"`,
	`$.spec.retry_policy.num_retries > 10`,
	`some name, _ in $.spec.add_request_headers; lower(name) in {"authorization", "host"}`,
	`regex.match("^ftp://", $.spec.service)`,
	`some key, _ in $.metadata.annotations; endswith(key, "-snippet")`,
}

// writeOrdinaryRules writes a policy for each of the ordinaryRules. Each message names its object.
func writeOrdinaryRules(dir string) {
	for i, condition := range ordinaryRules {
		const head = `deny contains sprintf("%s breaks the rule", [$.metadata.name]) if `
		name := fmt.Sprint("rule", i)
		rule := "# METADATA\n# custom:\n#   match: {kinds: [Mapping]}\npackage chancery.admission." + name + "\n\n" + head + "{" + condition + "}\n"
		writeFile(filepath.Join(dir, name+".rego"), strings.ReplaceAll(rule, "$", "input.object"))
	}
}
