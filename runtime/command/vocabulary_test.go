package command

import (
	"regexp"
	"strings"
	"testing"
)

// The compiler serves an Ingress through a synthesized Listener and Host, which its user has never written.
func TestOutputForAnIngressNamesOnlyItsKinds(t *testing.T) {
	quiet(t)
	emissaryName := regexp.MustCompile(`\b(Mapping|Host|Listener|Module)/|Mapping|Hosts|Module resource|Emissary|ambassador`)
	platform := yamlObject("networking.k8s.io/v1", "IngressClass", "name: chancery", "spec: {controller: chancery.dev/ingress-controller}") +
		yamlObject("v1", "Service", "name: web", "spec: {ports: [{port: 80}]}")
	ingress := yamlObject("networking.k8s.io/v1", "Ingress", "name: shop", "spec: {ingressClassName: chancery, tls: [{hosts: [shop.test]}], "+
		"rules: [{host: shop.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}")
	paths := strings.NewReplacer("OLD", writeFile(t, "old.yaml", platform), "NEW", writeFile(t, "new.yaml", platform+ingress))
	for _, c := range []struct {
		line string
		exit int
		want string
	}{
		{"check NEW", exitOK, "set secretName"},
		{"check NEW --default-listeners=false", exitOK, "turn on the setting default-listeners"},
		{"routes NEW", exitOK, "Ingress/default/shop"},
		{"explain NEW http://shop.test:8080/", exitOK, "default:http (port 8080)\n"},
		{"explain NEW --object Ingress/default/shop", exitOK, "on default port 8080 and default port 8443"},
		{"explain NEW --object Ingress/default/none", exitUsage, "KIND/NAMESPACE/NAME"},
		{"diff OLD NEW", exitOK, "added Ingress/default/shop"},
		{"diff --access OLD NEW", exitErrors, "served by listener default:http"},
	} {
		out := expectCommand(t, "", paths.Replace(c.line), c.exit, c.want)
		if name := emissaryName.FindString(out); name != "" {
			t.Errorf("%s names %s:\n%s", c.line, name, out)
		}
	}
}
