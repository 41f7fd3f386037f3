package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// editResult is the outcome of one edit in a review.
type editResult struct {
	exit int
	// changesProgram shows that the compiler has read the edit.
	changesProgram bool
	report         string
}

// newEditComparer returns a function that compares two inputs as review does. It loads the bundled Wasm modules only once.
func newEditComparer(t *testing.T) func(t *testing.T, old, now string) editResult {
	dir := t.TempDir()
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	settings.AddFlags(flags)
	s, errSettings := settings.Load(flags)
	grant, errGrant := os.ReadFile("../../wasm/envoygateway/envoy-gateway.json")
	err := os.CopyFS(dir, fstest.MapFS{
		"ingress-nginx.wasm": {Data: wasmtest.Example(t, "../../ingressnginx", "1.0.0")},
		"ingress-nginx.json": {Data: []byte(`{"settings": {"classes": ["nginx"]}}`)},
		"envoy-gateway.wasm": {Data: wasmtest.Example(t, "../../envoygateway", "1.0.0")},
		"envoy-gateway.json": {Data: grant},
	})
	if err := cmp.Or(errSettings, errGrant, err); err != nil {
		t.Fatal(err)
	}
	s.Envoy, s.StateDir, s.GatewayServiceTemplate, s.PublishDiagnostics = "none", t.TempDir(), "chancery", false
	s.AdoptGatewayClasses, s.AdoptIngressClasses = "envoy,envoyx", "nginx,nginxx,alb,albx" // with the names that changedValue makes
	sess := session.New(&cli.Env{Err: io.Discard, Settings: s})
	sess.Input.Preview, sess.Input.Assume, sess.Input.AssumeSecrets, sess.Input.HasModules = true, true, true, true
	config, end, err := sess.ConfigWithModules(t.Context(), dir, snapshot.Empty())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(end)
	return func(t *testing.T, old, now string) editResult {
		sides, err := sess.ReadRevisions(t.Context(), []string{writeFile(t, "a.yaml", old)}, []string{writeFile(t, "a.yaml", now)})
		if err != nil {
			t.Fatal(err)
		}
		was, errOld := sess.Preview(t.Context(), config, sides[0], nil)
		is, errNew := sess.Preview(t.Context(), config, sides[1], nil)
		if err := cmp.Or(errOld, errNew); err != nil {
			t.Fatal(err)
		}
		c, err := preview.CompareAccess(was, is, preview.Scope{EveryGateway: true, AssumeParents: true})
		if err != nil {
			t.Fatal(err)
		}
		r := c.Access(c.Diff(true), nil, true)
		result := editResult{changesProgram: plain.Digest(was.Program) != plain.Digest(is.Program), report: r.Text()}
		switch {
		case r.Widens:
			result.exit = exitErrors
		case r.Incomplete:
			result.exit = exitUsage
		}
		return result
	}
}

func TestEditsWithBundledModules(t *testing.T) {
	testenv.Slow(t)
	quiet(t)
	compare := newEditComparer(t)
	for name, c := range partialRouteEdits() {
		t.Run(name, func(t *testing.T) {
			got := compare(t, c.input, c.edited(t))
			if got.exit != c.exit || strings.Contains(got.report, " 503") {
				t.Errorf("exit %d, want %d and no status of Chancery:\n%s", got.exit, c.exit, got.report)
			}
		})
	}
	for name, setup := range productSetups() {
		t.Run("each field of "+name, func(t *testing.T) {
			harmless, variants := regexp.MustCompile(setup.harmless), fieldVariants(t, setup.objects)
			if len(variants) < 40 {
				t.Fatalf("only %d edits", len(variants))
			}
			for edit, text := range variants {
				// Undoing a removal adds the field.
				for direction, sides := range map[string][2]string{"": {setup.objects, text}, "undo ": {text, setup.objects}} {
					got := compare(t, sides[0], sides[1])
					if got.exit == exitOK && !got.changesProgram && !harmless.MatchString(direction+edit) {
						t.Errorf("%s%s passes, although it is neither compared nor harmless", direction, edit)
					}
				}
			}
		})
	}
}

// textEdit replaces a text of the input. An empty from appends.
type textEdit struct {
	input, from, to string
	exit            int
}

func (e textEdit) edited(t *testing.T) string {
	if !strings.Contains(e.input, e.from) {
		t.Fatalf("the input lacks %q", e.from)
	}
	if e.from == "" {
		return e.input + e.to
	}
	return strings.ReplaceAll(e.input, e.from, e.to)
}

func nginxIngress(name, path string, annotations ...string) string {
	var text string
	for _, annotation := range annotations {
		text += "nginx.ingress.kubernetes.io/" + annotation + ", "
	}
	return ingressInClass("nginx", name, path, text)
}

func partialRouteEdits() map[string]textEdit {
	const office, firewall, script = "whitelist-source-range: 192.0.2.0/24", "enable-modsecurity: 'true'", "configuration-snippet: 'access_by_lua_file a;'"
	var (
		filtered  = nginxIngress("a", "/app", office, firewall, script, "proxy-read-timeout: '30'")
		unguarded = nginxIngress("a", "/app", script)
		digest    = nginxIngress("a", "/", "auth-type: digest", "auth-secret: users", "satisfy: any")
		wholeHost = nginxIngress("b", "/b", "server-snippet: 'access_by_lua_file a;'")
		global    = yamlObject("v1", "ConfigMap", "name: ingress-nginx-controller", "data: {whitelist-source-range: 192.0.2.0/28}")
		withLua   = adoptedSite + officeOnly + envoyPolicy("EnvoyExtensionPolicy", "HTTPRoute", "lua: [{type: Inline, inline: check}]")
		withKeys  = adoptedSite + strings.Replace(officeOnly, "authorization:", "apiKeyAuth: {credentialRefs: [{name: keys}]}, authorization:", 1) +
			yamlObject("v1", "Secret", "name: keys, namespace: wiki", "stringData: {client: anna}")
	)
	mutual := strings.Replace(nginxIngress("a", "/app", "auth-tls-secret: wiki/ca", "auth-tls-verify-client: 'on'", "auth-tls-error-page: /e"),
		"rules:", "tls: [{hosts: ['*.test'], secretName: wildcard}], rules:", 1)
	site, listed := nginxIngress("site", "/"), nginxIngress("a", "/admin", office)
	withPolicy := func(size string) string {
		return nginxIngress("a", "/admin") + yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: a, namespace: wiki",
			"spec: {targetRefs: [{group: networking.k8s.io, kind: Ingress, name: a}], ipAllow: [192.0.2.0"+size+"]}")
	}
	addOffice := func(text string, exit int) textEdit {
		return textEdit{text, "annotations: {", "annotations: {nginx.ingress.kubernetes.io/" + office + ", ", exit}
	}
	return map[string]textEdit{
		"wider list":                       {filtered, "/24", "/16", 1},
		"wider list beside a guardrail":    {filtered + requireAuth, "/24", "/16", 1},
		"narrower list":                    {filtered, "/24", "/25", 0},
		"timeout":                          {filtered, "'30'", "'60'", 0},
		"new host":                         {filtered, "wiki.test", "www.test", 1},
		"narrower path":                    {filtered, "/app", "/app/v2", 2},
		"snippet":                          {filtered, "file a", "file b", 2},
		"firewall turned off":              {filtered, "'true'", "'false'", 1},
		"list that becomes invalid":        {filtered, "192.0.2.0/24", "office", 2},
		"route that bypasses the snippet":  {unguarded, "", nginxIngress("b", "/app/admin"), 1},
		"removed route":                    {unguarded + nginxIngress("b", "/other"), unguarded, "", 0},
		"removed route below another":      {unguarded + nginxIngress("b", "/"), unguarded, "", 1},
		"removed snippet of the host":      {unguarded + wholeHost, wholeHost, "", 1},
		"new host with mutual TLS":         {mutual, "wiki.test", "www.test", 1},
		"optional client certificates":     {mutual, "'on'", "optional", 2},
		"removed error page":               {mutual, "nginx.ingress.kubernetes.io/auth-tls-error-page: /e, ", "", 2},
		"removed mutual TLS of the host":   {mutual + nginxIngress("b", "/b"), mutual, "", 1},
		"list that moves to a policy":      {site + listed, listed, withPolicy("/24"), 0},
		"list that moves and widens":       {site + listed, listed, withPolicy("/16"), 1},
		"snippet that drops a header":      {nginxIngress("a", "/", `configuration-snippet: 'proxy_set_header X-Role "";'`), "X-Role", "X-Other", 1},
		"forwarded prefix":                 {nginxIngress("a", "/", "x-forwarded-prefix: /a"), "nginx.ingress.kubernetes.io/x-forwarded-prefix: /a, ", "", 0},
		"list that is only removed":        {site + listed, listed, nginxIngress("a", "/admin"), 1},
		"first list":                       addOffice(unguarded, 0),
		"list that skips an unknown login": addOffice(digest, 2),
		"list that replaces the global":    addOffice(nginxIngress("a", "/")+global, 2),
		"login without its Secret":         {nginxIngress("a", "/app", "auth-type: basic", "auth-secret: users"), "/app", "/app/v2", 0},
		"wider rule beside API keys":       {withKeys, "/24", "/16", 1},
		"narrower rule beside API keys":    {withKeys, "/24", "/25", 0},
		"API keys":                         {withKeys, "anna", "bob", 2},
		"wider rule beside a script":       {withLua, "/24", "/16", 1},
		"script":                           {withLua, "check", "skip", 2},
		"new patch":                        {adoptedSite, "", envoyPolicy("EnvoyPatchPolicy", "Gateway", "type: JSONPatch"), 2},
		"client certificates":              {adoptedSite + envoyPolicy("ClientTrafficPolicy", "Gateway", "tls: {clientValidation: {optional: false}}"), "false", "true", 2},
		"first SecurityPolicy":             {adoptedSite, "", officeOnly, 0},
		"the same without the Gateway":     {wikiRoute, "", officeOnly, 2},
		"wider rule without the Gateway":   {wikiRoute + officeOnly, "/24", "/16", 1},
		"narrow rule without the Gateway":  {wikiRoute + officeOnly, "/24", "/25", 0},
	}
}

// productSetup has the objects of one product, and a regular expression for the edits that may pass without changing the program.
type productSetup struct{ objects, harmless string }

func productSetups() map[string]productSetup {
	object := func(apiVersion, kind, spec string) string {
		return yamlObject(apiVersion, kind, "name: edge, namespace: edge", "spec: {"+spec+"}")
	}
	const alb, istio = "alb.ingress.kubernetes.io/", "networking.istio.io/v1"
	return map[string]productSetup{
		"Envoy Gateway": {
			strings.Replace(adoptedGateway, "listeners:", "addresses: [{value: 192.0.2.1}], infrastructure: {parametersRef: {group: gateway.envoyproxy.io, "+
				"kind: EnvoyProxy, name: edge}, annotations: {networking.gke.io/load-balancer-type: Internal}}, listeners:", 1) + wikiRoute + officeOnly +
				yamlObject(gatewayV1, "GatewayClass", "name: envoy", "spec: {controllerName: gateway.envoyproxy.io/gatewayclass-controller}") +
				envoyPolicy("ClientTrafficPolicy", "Gateway", "headers: {earlyRequestHeaders: {remove: [x-role]}}, timeout: {http: {idleTimeout: 5s}}") +
				envoyPolicy("BackendTrafficPolicy", "HTTPRoute", "retry: {numRetries: 2}, faultInjection: {abort: {httpStatus: 403}}") +
				object("gateway.envoyproxy.io/v1alpha1", "EnvoyProxy",
					"provider: {kubernetes: {envoyDeployment: {replicas: 2}, envoyService: {type: ClusterIP, loadBalancerSourceRanges: [192.0.2.0/24]}}}"),
			`\.timeout|\.retry|\.replicas|remove EnvoyProxy.*envoyDeployment$|change Gateway.*listeners\[0\]\.name|remove .*targetRefs\[0\]\.group`,
		},
		"ingress-nginx": {
			nginxIngress("a", "/app", "whitelist-source-range: 192.0.2.0/24", "auth-url: 'http://login.wiki.svc/auth'", "server-alias: www.test", "proxy-buffering: 'on'") +
				strings.Replace(nginxIngress("b", "/b", "denylist-source-range: 192.0.2.0/24", "mirror-target: 'https://copy.test/'"), "wiki.test", "b.test", 1) +
				yamlObject("v1", "ConfigMap", "name: ingress-nginx-controller", "data: {use-forwarded-headers: 'false', use-gzip: 'true'}"),
			`proxy-buffering|use-gzip`,
		},
		"an AWS load balancer": {
			ingressInClass("alb", "a", "/", alb+"scheme: internal, "+alb+"inbound-cidrs: 192.0.2.0/24, "+alb+"subnets: a, "+alb+"healthcheck-path: /up") +
				yamlObject("networking.k8s.io/v1", "IngressClass", "name: alb",
					"spec: {controller: ingress.k8s.aws/alb, parameters: {apiGroup: elbv2.k8s.aws, kind: IngressClassParams, name: edge}}") +
				object("elbv2.k8s.aws/v1beta1", "IngressClassParams", "scheme: internal, group: {name: office}") +
				yamlObject("v1", "Service", "name: db, annotations: {service.beta.kubernetes.io/aws-load-balancer-scheme: internal}",
					"spec: {type: LoadBalancer, loadBalancerClass: service.k8s.aws/nlb, loadBalancerSourceRanges: [192.0.2.0/24], ports: [{port: 5432}]}"),
			`healthcheck-path`,
		},
		"Istio": {
			object(istio, "Gateway", "selector: {istio: private}, servers: [{port: {number: 443, protocol: HTTPS}, hosts: [a.test], tls: {mode: MUTUAL}}]") +
				object(istio, "VirtualService", "hosts: [a.test], gateways: [edge], http: [{match: [{headers: {timeout: {exact: a}}}], "+
					"route: [{destination: {host: web}}], timeout: 5s}]") +
				object("security.istio.io/v1", "AuthorizationPolicy", "action: ALLOW, selector: {matchLabels: {version: a}}, rules: [{from: [{source: {ipBlocks: [192.0.2.0/24]}}]}]") +
				object("security.istio.io/v1", "PeerAuthentication", "mtls: {mode: STRICT}"),
			`http\[0\]\.timeout`,
		},
	}
}

// fieldVariants returns the objects with each field changed or removed, and with an invented field in each map, by the name of the edit.
func fieldVariants(t *testing.T, objects string) map[string]string {
	var docs []map[string]any
	for _, doc := range manifest.Documents("", []byte(objects)) {
		var fields map[string]any
		if err := json.Unmarshal(doc.JSON, &fields); err != nil {
			t.Fatal(err, doc.Err)
		}
		docs = append(docs, fields)
	}
	variants := map[string]string{}
	record := func(name string) {
		for _, doc := range docs {
			text, _ := json.Marshal(doc)
			variants[name] += "---\n" + string(text) + "\n"
		}
	}
	for _, doc := range docs {
		metadata := doc["metadata"].(map[string]any)
		for name, part := range map[string]any{"spec": doc["spec"], "data": doc["data"], "annotations": metadata["annotations"]} {
			varyFields(fmt.Sprint(doc["kind"], "/", metadata["name"], " ", name), part, record)
		}
	}
	return variants
}

// varyFields calls record during each edit of a value, and then undoes the edit.
func varyFields(path string, value any, record func(name string)) {
	list, _ := value.([]any)
	for i, item := range list {
		varyFields(fmt.Sprintf("%s[%d]", path, i), item, record)
	}
	fields, _ := value.(map[string]any)
	for i, key := range slices.Sorted(maps.Keys(fields)) {
		if i == 0 {
			invented := key[:strings.Index(key, "/")+1] + "invented-field" // with the prefix of an annotation
			fields[invented] = "a"
			record("invent " + path)
			delete(fields, invented)
		}
		original := fields[key]
		delete(fields, key)
		record("remove " + path + "." + key)
		if fields[key] = changedValue(original); fields[key] != nil {
			record("change " + path + "." + key)
		}
		fields[key] = original
		varyFields(path+"."+key, original, record)
	}
}

func changedValue(value any) any {
	switch value := value.(type) {
	case string:
		return strings.Replace(value+"x", "/24x", "/16", 1)
	case float64:
		return value + 1
	case []any:
		if first := changedValue(value[0]); first != nil {
			return []any{first}
		}
	}
	return nil
}
