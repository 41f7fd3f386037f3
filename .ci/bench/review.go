package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

// reviewTargets limit the cost of a pull request that edits one route, and compare with the previous release.
var reviewTargets = []target{
	{"review / check, 300 applications: CPU", "Wait/review-300", "Wait/check-300", "cpu-ms", 2.5},
	{"review / check, 3,000 applications: CPU", "Wait/review-3000", "Wait/check-3000", "cpu-ms", 2.5},
	{"diff / check, 300 applications: CPU", "Wait/diff-300", "Wait/check-300", "cpu-ms", 2.5},
	{"diff / check, 3,000 applications: CPU", "Wait/diff-3000", "Wait/check-3000", "cpu-ms", 2.5},
	{"check of 300 applications / previous release: CPU", "Wait/check-300", "Wait/previous-check-300", "cpu-ms", 1.3},
	{"check of 3,000 applications / previous release: CPU", "Wait/check-3000", "Wait/previous-check-3000", "cpu-ms", 1.3},
	{"compile of 10,000 Mappings / previous release: CPU", "Wait/this-compile", "Wait/previous-compile", "cpu-ms", 1.3},
}

// measureReviews measures both sides of each of the reviewTargets.
func (r *results) measureReviews() {
	dir := must(os.MkdirTemp("", "chancery-bench"))
	defer func() { check(os.RemoveAll(dir)) }()
	programs := map[string]string{"": must(filepath.Abs(*binary))}
	if *previous != "" {
		programs["previous-"] = must(filepath.Abs(*previous))
	}
	for _, count := range []int{300, 3000} {
		root := filepath.Join(dir, fmt.Sprint(count))
		writeRepository(root, count)
		for range *runs {
			for prefix, program := range programs {
				measure := func(command string, args ...string) {
					// review finds its repository and settings from the working directory.
					line := []string{"sh", "-c", `cd "$0" && exec "$@"`, root, program, command, "--envoy", "none", "--state-dir", dir + "/state"}
					r.measureWait(fmt.Sprint(prefix, command, "-", count), append(line, args...)...)
				}
				measure("check", "manifests")
				measure("review", "--base", "HEAD", "manifests")
				measure("diff", root+"-base/manifests", "manifests")
			}
		}
	}
	if *previous == "" {
		return
	}
	mappings := writeInput(filepath.Join(dir, "10000.yaml"), 10_000)
	for range *runs {
		r.measureWait("this-compile", *binary, "compile", mappings, "--envoy", "none", "-o", dir+"/out")
		r.measureWait("previous-compile", *previous, "compile", mappings, "--envoy", "none", "-o", dir+"/out")
	}
}

// writeRepository commits applications with a file each, ten rules and the Wasm module ingress-nginx, and then edits one path.
// A third of the applications have Ingresses, and the others HTTPRoutes.
func writeRepository(root string, count int) {
	routes := shapes.Shape{API: "httproute", TLS: "clear", HTTPPort: 8081, Tenants: true, Guards: true}
	ingresses := shapes.Shape{API: "ingress", TLS: "clear"}
	asNginx := strings.NewReplacer(`"chancery"`, `"nginx"`)
	file := func(i int) string { return fmt.Sprintf("%s/manifests/team-%d/app-%d.yaml", root, i/20, i) }
	writeFile(root+"/manifests/platform.yaml", routes.Base(count))
	for i := range count {
		text := routes.HostRoutes(i, 2)
		if i%3 == 2 {
			text = asNginx.Replace(ingresses.HostRoutes(i, 2))
		}
		writeFile(file(i), text)
	}
	writeReviewRules(root + "/rules")
	writeFile(root+"/modules/ingress-nginx.wasm", string(must(os.ReadFile(filepath.Join(*modules, "ingress-nginx.wasm")))))
	writeFile(root+"/chancery.yaml", "adopt-ingress-classes: [nginx]\nmodules: modules\npolicies: rules\ndefault-listeners: true\n")
	const commit = `cd "$0" && git init -q && git add . && git -c user.name=bench -c user.email=bench@example.com commit -qm base && git clone -q . "$0-base"`
	execute([]string{"sh", "-c", commit, root})
	writeFile(file(4), strings.Replace(routes.HostRoutes(4, 2), `"/p`, `"/moved/p`, 1))
}

// writeReviewRules writes five rules about objects and five about routes. None denies anything.
func writeReviewRules(dir string) {
	write := func(header, point string, conditions ...string) {
		for i, condition := range conditions {
			name := fmt.Sprint(point, i)
			rule := fmt.Sprintf("%spackage chancery.%s.%s\n\ndeny contains \"it breaks the rule\" if {%s}\n", header, point, name, condition)
			writeFile(filepath.Join(dir, name+".rego"), rule)
		}
	}
	write("# METADATA\n# custom:\n#   match: {kinds: [HTTPRoute, Ingress]}\n", "admission",
		`input.object.metadata.labels.retired`,
		`some key, _ in input.object.metadata.annotations; endswith(key, "-snippet")`,
		`count(input.object.metadata.name) > 50`,
		`count(input.object.spec.rules) > 12`,
		`input.object.metadata.namespace == "kube-system"`)
	write("", "route",
		`some host in input.route.hosts; startswith(host, "*")`,
		`some host in input.route.hosts; not endswith(host, ".example.com")`,
		`some path in ["/admin", "/metrics", "/debug"]; startswith(input.route.match.path, path)`,
		`contains(input.route.match.path, "/internal")`,
		`count(input.route.backends) > 4`)
}
