package command

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
)

func gatewayPolicy(spec string) string {
	return yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: all, namespace: edge",
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: public}], "+spec+"}")
}

func TestReviewExplainsSettings(t *testing.T) {
	blog := fileTexts{"base/blog.yaml": deployedRoute("blog", "blog.example.com")}
	lockOut := fileTexts{"base/all.yaml": gatewayPolicy("ipDeny: [0.0.0.0/0]")}
	const line = "    ipDeny: (unset) -> 0.0.0.0/0, from RoutePolicy/edge/all spec.ipDeny (base/all.yaml:5)\n"
	mutation := func(timeout string) fileTexts {
		return fileTexts{"rules/a.rego": "# METADATA\n# custom:\n#   match: {kinds: [HTTPRoute]}\n#   writes: [spec.rules]\npackage chancery.admission.limit\n" +
			`mutate contains {"op": "set", "path": "/spec/rules/0/timeouts/request", "value": "` + timeout + `"}`}
	}
	runReviews(t, reviewedShop, []reviewCase{
		{name: "inherited guard", base: blog, change: lockOut, unwanted: []string{"Changed routes", "Defaults"},
			want: []string{"Passed. 2 routes compared. 2 routes can reject requests.\n", "can reject requests: 2 routes of team default: HTTPRoute/default/blog, HTTPRoute/default/shop\n" + line}},
		{name: "comment", change: lockOut, args: "base --format markdown", want: []string{"### Changed settings\n```text\ncan reject requests: HTTPRoute/default/shop (", line}},
		{name: "JSON", change: lockOut, args: "base --format json", want: []string{`"field": "ipDeny"`, `"mayReject": true`, `"position": "base/all.yaml:5"`, `"change": "changed"`}},
		{name: "source in the base", base: lockOut, script: "rm base/all.yaml", exit: exitErrors, want: []string{"was from RoutePolicy/edge/all spec.ipDeny (base/all.yaml:5)\n"}},
		{name: "some of the changes", change: fileTexts{"base/all.yaml": gatewayPolicy("timeouts: {request: 5s}, grpcWeb: true")}, want: []string{"1 route can reject requests."}},
		{name: "changed mutation", base: mutation("9s"), change: mutation("8s"), args: "base --policies rules", want: []string{"timeouts.request: 9s -> 8s"}},
	})
}

func TestReportsHaveNoCredentialAndNoLongLine(t *testing.T) {
	site := func(token string) string {
		match := "{matches: [{headers: [{name: x-key, value: " + token + "}], queryParams: [{name: key, value: " + token + "}]}], backendRefs: [{name: shop, port: 80}], " +
			"filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-token, value: " + token + "}]}}]}"
		route := func(name, rules string) string {
			return yamlObject(gatewayV1, "HTTPRoute", "name: "+name, "spec: {parentRefs: [{name: public, namespace: edge}], hostnames: [shop.example.com], rules: ["+rules+"]}")
		}
		// The second route has a warning that quotes its match.
		return route("a", match) + route("b", match+", {matches: [{path: {value: /"+strings.Repeat("long/", 50)+token[len(token)-1:]+"}}], backendRefs: [{name: shop, port: 80}]}") +
			gatewayPolicy("externalAuth: {exactUrl: true, http: {url: 'http://auth.test/?token="+token+"'}}")
	}
	enterBranch(t, reviewedShop, fileTexts{"base/site.yaml": site("hunter2a")})
	runShell(t, "cp -r base old")
	writeTexts(t, fileTexts{"base/site.yaml": site("hunter2b")})
	for _, command := range []string{"review --base main base", "diff old base", "diff --access old base"} {
		for _, format := range []string{"text", "markdown", "json"} {
			_, out, errs := call(t, "", strings.Fields(command+" --envoy none --format "+format)...)
			if !strings.Contains(out, "x-key") || strings.Contains(out+errs, "hunter2") {
				t.Errorf("%s as %s lacks the header, or has its value:\n%s%s", command, format, out, errs)
			}
			for line := range strings.Lines(out + errs) {
				if format == "text" && len(line) > reportformat.Width+1 {
					t.Errorf("%s prints %d characters: %s", command, len(line), line)
				}
			}
		}
	}
}
