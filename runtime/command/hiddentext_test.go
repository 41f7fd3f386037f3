package command

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"unicode"
)

// outputOf returns both streams of a command line, whatever its exit code.
func outputOf(t *testing.T, line string) string {
	_, out, errs := call(t, "", strings.Fields("--envoy none "+line)...)
	return out + errs
}

func TestDiagnosticsQuoteNoCredential(t *testing.T) {
	route := func(name, rule string) string {
		return shopRoute(name, "public", "hostnames: ["+name+".test], rules: [{"+rule+" backendRefs: [{name: web, port: 80}]}]")
	}
	policy := func(fields string) string { return route("web", "") + shopPolicy("web", fields) }
	mapping := func(fields string) string {
		return yamlObject("getambassador.io/v3alpha1", "Mapping", "name: m, namespace: shop", "spec: {hostname: m.test, prefix: /, service: web, "+fields+"}")
	}
	const auth = "externalAuth: {http: {url: 'http://auth'}, responseHeaders: [x-a]}, "
	hidden := "hostnames: [a.test], rules: [{matches: [{headers: [{name: a, value: T0KEN}]}, {path: {value: /NAME}}], backendRefs: [{name: web, port: 80}]}]"
	for want, objects := range map[string]string{
		"invalid value: should match":      route("a", "matches: [{headers: [{name: a, value: ' T0KEN'}], queryParams: [{name: a, value: T0KEN}]}],"),
		"requestHeaderModifier.set[0]":     route("a", "filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: a, value: 'T0KEN '}]}}],"),
		"put the value in quotes":          policy("externalAuth: {grpc: {url: 'http://auth'}, contextExtensions: {a: 7654321}}"),
		"expected an object":               mapping("add_request_headers: {a: T0KEN}"),
		"write a literal percent sign":     mapping("add_request_headers: {a: {value: 'a%T0KEN'}}"),
		"does not start a supported":       policy("requestHeaders: {set: {a: 'a%T0KEN%'}}"),
		"rules have no patterns":           policy(auth + "authorization: {deny: [{headers: [{name: x-a, values: ['*T0KEN']}]}]}"),
		"is compared exactly":              policy(auth + "authorization: {allow: [{headers: [{name: x-a, values: ['*T0KEN']}]}]}"),
		"is forwarded as /a?xxxxx?a=1":     mapping("rewrite: '/a?key=T0KEN'"),
		`this match: prefix /, header a =`: shopRoute("a", "public", strings.ReplaceAll(hidden, "NAME", "a")) + shopRoute("b", "public", hidden),
	} {
		t.Run(want, func(t *testing.T) {
			enterRepository(t, "in.yaml", openGateway+shopService("web")+objects)
			if out := outputOf(t, "check in.yaml"); !strings.Contains(out, want) || strings.Contains(out, "T0KEN") || strings.Contains(out, "7654321") {
				t.Errorf("got:\n%s", out)
			}
		})
	}
}

func TestReportsHideAuthContextsAndQueriesOfRewrites(t *testing.T) {
	site := func(token string) string {
		const rule = "{backendRefs: [{name: web, port: 80}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: '/a?k=TOKEN'}}}]}"
		objects := shopRoute("web", "public", "hostnames: [a.test], rules: ["+ruleTo("/", "web")+"]") +
			shopPolicy("web", "externalAuth: {grpc: {url: 'http://auth'}, contextExtensions: {key: TOKEN}}") +
			shopRoute("open", "public", "hostnames: [b.test], rules: ["+rule+"]")
		return openGateway + shopService("web") + strings.ReplaceAll(objects, "TOKEN", token)
	}
	enterRepository(t, "none.yaml", openGateway, "old.yaml", site("t0ken-1"), "new.yaml", site("t0ken-2"))
	for command, want := range map[string]string{
		"diff --access none.yaml new.yaml":               "the backend receives /a?xxxxx, which is guarded",
		"diff --access --format json none.yaml new.yaml": `"backendPath": "/a?xxxxx"`,
		"diff --access old.yaml new.yaml":                "context key=xxxxx is changed or replaced",
		"diff old.yaml new.yaml":                         "contextExtensions: the hidden value changes",
		"explain new.yaml http://a.test:8080/":           "context key=xxxxx",
	} {
		if out := outputOf(t, command); !strings.Contains(out, want) || strings.Contains(out, "t0ken") {
			t.Errorf("%s lacks %q, or has a token:\n%s", command, want, out)
		}
	}
	if out := outputOf(t, "explain --show-values new.yaml http://a.test:8080/"); !strings.Contains(out, "context key=t0ken-2") {
		t.Errorf("--show-values hides the context:\n%s", out)
	}
}

func TestEditOfAnInvalidHiddenValueIsANewError(t *testing.T) {
	site := func(value, other string) string {
		return openGateway + shopService("web") + shopRoute("web", "public", "rules: ["+ruleTo("/", "web")+"]") +
			shopPolicy("web", "requestHeaders: {set: {a: '"+value+"', b: "+other+"}}")
	}
	enterRepository(t, "old.yaml", site("%one", "b"), "value.yaml", site("%two", "b"), "other.yaml", site("%one", "c"))
	for file, isNew := range map[string]bool{"value.yaml": true, "other.yaml": false} {
		if out := outputOf(t, "diff old.yaml "+file); strings.Contains(out, "new: ") != isNew {
			t.Errorf("%s:\n%s", file, out)
		}
	}
}

func TestReportsHaveNoControlCharacterOfAnObject(t *testing.T) {
	const path = `/a\e(0\x9b\r\nforged)`
	route := shopRoute("web", "public", `hostnames: [a.test], rules: [{matches: [{path: {type: RegularExpression, value: "`+path+`"}}], `+
		`backendRefs: [{name: web, port: 80}]}, {matches: [{path: {value: /b}}], backendRefs: [{name: "\e[0m\x9b\nforged", port: 80}]}]`)
	enterRepository(t, "old.yaml", openGateway, "new.yaml", openGateway+shopService("web")+route)
	isControl := func(r rune) bool { return unicode.IsControl(r) && r != '\n' }
	for _, command := range []string{
		"check --format github new.yaml", "check --format json new.yaml", "routes new.yaml",
		"diff old.yaml new.yaml", "diff --format markdown old.yaml new.yaml", "diff --access old.yaml new.yaml",
		"explain new.yaml http://a.test:8080/none", "explain new.yaml --object HTTPRoute/shop/web",
	} {
		out := outputOf(t, command)
		if !strings.Contains(out, "forged") || strings.Contains(out, "\nforged") || strings.ContainsFunc(out, isControl) {
			t.Errorf("%s prints %q", command, out)
		}
	}
	var document any
	if err := json.NewDecoder(strings.NewReader(outputOf(t, "compile --emit ir new.yaml"))).Decode(&document); err != nil {
		t.Fatal(err)
	}
	if text := fmt.Sprint(document); !strings.Contains(text, "/a\x1b(0\u009b\r\nforged)") {
		t.Errorf("compile changes the path: %q", text)
	}
}

func TestMarkdownHasTheInputOnlyAsCode(t *testing.T) {
	const markup = "``` | @team [a](https://example.com)"
	rule := "hostnames: [a.test], rules: [{matches: [{headers: [{name: a, value: b}]}], backendRefs: [{name: web, port: 80}]}]"
	enterRepository(t, "old/a.yaml", openGateway, "new/"+strings.ReplaceAll(markup, "/", "")+".yaml", "kind: [\napiVersion: v1",
		"new/a.yaml", openGateway+shopService("web")+shopRoute("web", "public", rule)+shopRoute("'x "+markup+"'", "public", rule),
		"log", `ACCESS [2027-01-04T18:22:05.537Z] "GET / HTTP/1.1" 200 - 0 13 4 3 "192.0.2.7" "curl" "1" "a.test" "127.0.0.1:9000"`)
	code := regexp.MustCompile("(?ms)^```.*?^```|^    [^\n]*|`[^`\n]+`")
	for _, command := range []string{"diff old new", "diff --access old new", "replay new --log log"} {
		_, out, _ := call(t, "", strings.Fields("--envoy none --format markdown "+command)...)
		prose := code.ReplaceAllString(out, "")
		if !strings.Contains(out, "@team") || strings.ContainsAny(prose, "@[`") || strings.Contains(prose, "shop") {
			t.Errorf("%s prints\n%s", command, out)
		}
	}
}

func TestFileNameStartsNoWorkflowCommand(t *testing.T) {
	const name = "a\n::error::"
	route := func(name, service string) string {
		return shopRoute(name, "public", "hostnames: ["+name+".test], rules: ["+ruleTo("/", service)+"]")
	}
	enterRepository(t, "old/a.yaml", openGateway, "new/a.yaml", openGateway+shopService("web"), "new/"+name+".yaml", route("a", "web"),
		"new/::error::.yaml", route("b", "absent"), "new/"+name+"broken.yaml", route("c", "["),
		"log", `ACCESS [2027-01-04T18:22:05.537Z] "GET / HTTP/1.1" 200 - 0 13 4 3 "192.0.2.7" "curl" "1" "c.test" "127.0.0.1:9000"`)
	t.Chdir("new")
	for _, command := range []string{"check .", "diff ../old .", "explain . --object HTTPRoute/shop/a", "replay . --log ../log"} {
		out := outputOf(t, command)
		if !strings.Contains(out, "::error::") || regexp.MustCompile(`(?m)^\s*::`).MatchString(out) {
			t.Errorf("%s prints\n%s", command, out)
		}
	}
}
