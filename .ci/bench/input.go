package main

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// mappingOptions are used in turn.
var mappingOptions = []string{
	"prefix_regex: true", "rewrite: /v2/", "method: POST", "timeout_ms: 5000", "headers:\n    x-tenant: blue", `rewrite: ""`,
	"timeout_ms: 3000\n  retry_policy:\n    retry_on: 5xx\n    num_retries: 2\n    per_try_timeout: 1s", "rewrite: /",
	"add_request_headers:\n    x-team:\n      value: a", "timeout_ms: 4000\n  cors:\n    origins:\n    - https://app.example.com",
}

// writeInput writes a manifest with n Mappings, n/20 Hosts with Secrets, and n/5 Services with EndpointSlices. The policies of
// writePolicies admit all of them.
func writeInput(path string, n int) string {
	const emissary, namespaces = "getambassador.io/v3alpha1", 20
	file := must(os.Create(path))
	object := func(version, kind string, i int, body string, args ...any) {
		label, namespace := "owner: team", fmt.Sprint("team-", i%namespaces)
		switch kind {
		case "EndpointSlice":
			label = fmt.Sprint("kubernetes.io/service-name: service-", i)
		case "Listener", "AuthService":
			namespace = "default"
		}
		must(fmt.Fprintf(file, "---\napiVersion: %s\nkind: %s\nmetadata:\n  name: %s-%d\n  namespace: %s\n  labels:\n    %s\n%s\n",
			version, kind, strings.ToLower(kind), i, namespace, label, fmt.Sprintf(body, args...)))
	}
	object(emissary, "AuthService", 0, "spec:\n  auth_service: auth")
	for i, protocol := range []string{"HTTP", "HTTPS"} {
		object(emissary, "Listener", i, "spec: {port: %d, protocol: %s, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}", 8080+i, protocol)
	}
	cert, key := testenv.Certificate{Names: []string{"*.example.com"}}.Issue()
	for i := range n / 20 {
		object("v1", "Secret", i, "type: kubernetes.io/tls\ndata:\n  tls.crt: %s\n  tls.key: %s", base64.StdEncoding.EncodeToString(cert), base64.StdEncoding.EncodeToString(key))
		object(emissary, "Host", i, "spec:\n  hostname: h%d.example.com\n  tlsSecret:\n    name: secret-%[1]d", i)
	}
	for i := range n / 5 {
		object("v1", "Service", i, "spec:\n  clusterIP: 10.96.%d.%d\n  ports:\n  - port: 8080", i/256, i%256)
		object("discovery.k8s.io/v1", "EndpointSlice", i, "addressType: IPv4\nports:\n- port: 8080\nendpoints:\n- addresses:\n  - 10.1.%d.%d", i/256, i%256)
	}
	for i := range n {
		prefix, option := fmt.Sprintf("/app-%d/api/", i), i/7%len(mappingOptions)
		if option == 0 {
			prefix += "[a-z]+/[0-9]{1,8}"
		}
		object(emissary, "Mapping", i, "spec:\n  hostname: h%d.example.com\n  prefix: %q\n  service: service-%d:8080\n  %s", i%(n/20), prefix, i%(n/5), mappingOptions[option])
	}
	check(file.Close())
	return path
}

// writePolicies writes 20 policies: those of the library, some of them twice. It omits those that require rate limits and upstream TLS.
func writePolicies(dir string) string {
	check(os.Mkdir(dir, 0o755))
	var names []string
	for _, file := range must(filepath.Glob("policies/library/*.rego")) {
		if name := strings.TrimSuffix(filepath.Base(file), ".rego"); !strings.HasSuffix(name, "_test") && name != "rate_limit_labels" && name != "no_plaintext_upstream" {
			names = append(names, name)
		}
	}
	for i := range 20 {
		name := names[i%len(names)]
		text := must(os.ReadFile("policies/library/" + name + ".rego"))
		text = bytes.Replace(text, []byte("."+name+"\n"), fmt.Appendf(nil, ".%s_%d\n", name, i), 1)
		check(os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".rego")), text, 0o644))
	}
	return dir
}
