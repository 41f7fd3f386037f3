package command

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Tenants and no_external_backend must classify each address alike.
func TestClusterDomain(t *testing.T) {
	quiet(t)
	// An address is internal only in the given cluster domain, in any if that is "*", or in none.
	addresses := []struct{ address, domain string }{
		{"web.b", "*"},
		{"web.b.svc", "*"},
		{"web.b.svc.", ""},
		{"web.b.svc.:80", ""},
		{"web.b.svc.cluster.local", "cluster.local"},
		{"web.b.svc.cluster.local.", "cluster.local"},
		{"HTTP://Web.B.SVC.Cluster.Local.:80", "cluster.local"},
		{"web.b.svc.corp.local", "corp.local"},
		{"web-0.web.b.svc.corp.local.", "corp.local"},
		{"https://WEB.b.svc.CORP.local:443", "corp.local"},
		{"web.b.svc.k8s.example.com", "k8s.example.com"},
		{"web.b.svc.eu.cluster.local", ""},
		{"a.b.c.web.b.svc.cluster.local", ""},
	}
	objects := strings.Replace(tenantPlatform, "config: {resolver: endpoint}", "config: {}", 1)
	internalIn := map[string]string{}
	for i, a := range addresses {
		add := func(api, line string) {
			name := fmt.Sprint(api, "-", i)
			objects += strings.NewReplacer("$NAME", name, "$TO", a.address, "$ALIAS", fmt.Sprint("alias-", i)).Replace(line) + "\n"
			internalIn[name] = a.domain
		}
		add("mapping", "Mapping b/$NAME hostname: b.test, prefix: /$NAME/, service: '$TO'")
		add("mirror", "Mapping b/$NAME hostname: b.test, prefix: /$NAME/, service: '$TO', shadow: true")
		add("tcp", "TCPMapping b/$NAME port: 7002, host: $NAME.b.test, service: '$TO'")
		if a.domain == "*" || a.address != strings.ToLower(a.address) || strings.Contains(a.address, ":") {
			continue // an externalName is a fully qualified name in lower case
		}
		add("aliased", "Service b/$ALIAS type: ExternalName, externalName: $TO, ports: [{port: 80}]\nMapping b/$NAME hostname: b.test, prefix: /$NAME/, service: $ALIAS")
		add("ingress", "Ingress b/$NAME ingressClassName: ours, rules: [{host: $NAME.b.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: $ALIAS, port: {number: 80}}}}]}}]")
		add("knative", "Knative b/$NAME rules: [{hosts: [$NAME.b.test], http: {paths: [{splits: [{serviceName: $ALIAS, serviceNamespace: b, servicePort: 80, percent: 100}]}]}}]")
	}
	for _, c := range []struct{ tenancy, policy, message string }{
		{"enforce", "", "is not granted to tenant b"},
		{"warn", "Policy default/p library: no_external_backend", "is not a Service of this cluster"},
	} {
		path := writeFile(t, "input.yaml", tenantManifests(objects+c.policy))
		rejection := regexp.MustCompile(`(?m)^::error .*/b/([\w-]+) .*` + c.message)
		for _, domain := range []string{"cluster.local", "corp.local", "k8s.example.com"} {
			_, out, _ := call(t, "", "check", "--envoy=none", "--format=github", "--knative-support", "--tenancy="+c.tenancy, "--cluster-domain="+domain, path)
			rejected := map[string]bool{}
			for _, m := range rejection.FindAllStringSubmatch(out, -1) {
				rejected[m[1]] = true
			}
			for name, in := range internalIn {
				if external := in != "*" && in != domain; rejected[name] != external {
					t.Errorf("%s in %s: error %q is reported: %t, want %t", name, domain, c.message, rejected[name], external)
				}
			}
		}
	}
}

func TestDNSGrantForServicesIsReported(t *testing.T) {
	quiet(t)
	path := writeFile(t, "input.yaml", tenantManifests("Tenant /b owner: b, namespaces: [b], backends: ['*.svc', web.a.svc.cluster.local, '*.a.svc.corp.local', example.com]"))
	for domain, want := range map[string][]string{"cluster.local": {"*.svc", "web.a.svc.cluster.local"}, "corp.local": {"*.svc", "*.a.svc.corp.local"}} {
		_, out, _ := call(t, "", "check", "--envoy=none", "--format=github", "--cluster-domain="+domain, path)
		var got []string
		for _, m := range regexp.MustCompile(`"([^"]+)" is a DNS name`).FindAllStringSubmatch(out, -1) {
			got = append(got, m[1])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got warnings about %q, want %q\n%s", domain, got, want, out)
		}
	}
}
