package command

import (
	"strings"
	"testing"
)

func installedIngressClass(adopts string) string {
	return yamlObject("networking.k8s.io/v1", "IngressClass", "name: chancery, annotations: {chancery.dev/adopt-classless: '"+adopts+"'}",
		"spec: {controller: chancery.dev/ingress-controller}")
}

var classlessIngress = yamlObject("networking.k8s.io/v1", "Ingress", "name: wiki",
	"spec: {rules: [{host: wiki.example.com, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: wiki, port: {number: 80}}}}]}}]}")

func TestCheckEvaluatesAnIngressWithoutAClass(t *testing.T) {
	invalid := strings.Replace(classlessIngress, "path: /", "path: relative", 1)
	for name, c := range map[string]struct {
		class string
		warns bool
	}{
		"assumed class":             {"", false},
		"class that adopts":         {installedIngressClass("true"), false},
		"class that does not adopt": {installedIngressClass("false"), true},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, errs := call(t, c.class+"\n---\n"+invalid, "check", "--envoy", "none", "-")
			if code != exitErrors || !strings.Contains(out, "CH-INGRESS-004") || strings.Contains(out, "CH-INGRESS-042") != c.warns {
				t.Errorf("exit code %d:\n%s%s", code, out, errs)
			}
		})
	}
}

func TestReviewComparesAnIngressWithoutAClass(t *testing.T) {
	guard := yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: office",
		"spec: {targetRefs: [{group: networking.k8s.io, kind: Ingress, name: wiki}], ipAllow: [192.0.2.0/24]}")
	repository := fileTexts{"base/class.yaml": installedIngressClass("false"), "base/wiki.yaml": classlessIngress, "base/office.yaml": guard}
	runReviews(t, repository, []reviewCase{
		{name: "its guard is removed", script: "rm base/office.yaml", exit: exitErrors, want: []string{"access widens"}},
		{name: "the adoption ends", base: fileTexts{"base/class.yaml": installedIngressClass("true")}, script: "sed -i s/true/false/ base/class.yaml",
			exit: exitUsage, want: []string{"the Ingress is not served", "can reject requests: Ingress/default/wiki"}},
	})
}
