package command

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
)

const replayedGateway = `apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 8080, protocol: HTTP}
`

const replayedRoute = `apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: public}]
  hostnames: [shop.test]
  rules:
  - matches: [{path: {value: /cart}}]
    backendRefs: [{name: web, port: 80}]
`

// clusterPatch writes a field that no check ignores.
const clusterPatch = `apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: health, namespace: chancery}
spec:
  grant:
    namespaces: ["*"]
    writes: [{kind: xds/envoy.config.cluster.v3.Cluster, fields: [/ignoreHealthOnHostRemoval]}]
  source:
    rego: |
      package chancery.translate.health

      mutate contains {"op": "set", "path": "/ignoreHealthOnHostRemoval", "value": true}
`

// listenerPatch makes each line of a listener undecided.
var listenerPatch = strings.NewReplacer("cluster.v3.Cluster", "listener.v3.Listener", "ignoreHealthOnHostRemoval", "continueOnListenerFiltersTimeout").Replace(clusterPatch)

// nginxLine returns a line of a request that has reached the Service web.
func nginxLine(scheme, target string) string {
	return fmt.Sprintf(`198.51.100.9 - anna [02/Jan/2026:15:04:05 +0000] "GET %s HTTP/1.1" 200 9 "-" "curl" 40 0.1 [shop-web-80] [] 10.0.0.9:80 9 0.1 200 id %s://shop.test`+"\n",
		target, scheme)
}

// jsonLine is nginxLine for Chancery's JSON format.
func textLine(target string) string {
	return `ACCESS [2026-01-02T15:04:05.000Z] "GET ` + target + ` HTTP/1.1" 200 - 0 2 1 1 "192.0.2.7" "curl" "id" "shop.test" "10.0.0.9:80"` + "\n"
}

func jsonLine(host, cluster string) string {
	return fmt.Sprintf(`{"method":"GET","path":"/cart/7","authority":%q,"response_code":200,"response_flags":"-","upstream_host":"10.0.0.9:80",`+
		`"upstream_cluster":%q,"downstream_local_address":"10.0.0.1:8080","x_forwarded_for":"198.51.100.9"}`+"\n", host, cluster)
}

//test:race
func TestReplayReports(t *testing.T) {
	const (
		secure    = "echo '  - {name: https, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}' >> m/gateway.yaml"
		service   = "echo '{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}' > m/web.yaml"
		commit    = " && git add . && git commit -qm base && "
		guardrail = `mkdir rules && printf 'package chancery.route.no\n\ndeny contains "no" if input.route\n' > rules/no.rego`
		redirect  = "sed -i 's|backendRefs: .*|filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test}}]|' m/route.yaml"
		login     = `printf '%s\n' --- '{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: users, namespace: shop}, spec: {` +
			`targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], externalAuth: {http: {url: "http://auth:80"}}}}' >> m/route.yaml`
	)
	cart := nginxLine("http", "/cart/7?key=SECRET")
	ownLog := jsonLine("shop.test", "web_shop_80")
	hostless := strings.Replace(cart, " http://shop.test", "", 1)
	ingress := func(host, path string) string {
		return fmt.Sprintf("rm -f m/gateway.yaml m/route.yaml && echo '{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: %s, namespace: shop}, "+
			"spec: {ingressClassName: nginx, rules: [{host: %[1]s.test, http: {paths: [{path: %s, pathType: Prefix, "+
			"backend: {service: {name: web, port: {number: 80}}}}]}}]}}' > m/%[1]s.yaml", host, path)
	}
	const adopt = "--adopt-ingress-classes nginx "
	shared := ingress("a", "/") + " && " + ingress("b", "/")
	const otherClass = "sed -i s/chancery/chancrey/ m/gateway.yaml"
	onHost := func(name string) string { return strings.Replace(cart, "shop.test", name+".test", 1) }
	const addsQueryMatch = `sed -i 's|rules:|&\n  - matches: [{path: {value: /cart/y}, queryParams: [{name: v, value: a}]}]|' m/route.yaml`
	condition := func(text string) string { return "sed -i 's|/cart}|/cart}, " + text + "|' m/route.yaml" }
	for name, c := range map[string]struct {
		script, args, log string
		exit              int
		want              []string
	}{
		"no change":             {log: cart + "starting\n", want: []string{"2 lines: 0 changed, 1 same, 0 undecided, 1 unreadable", "Without --base"}},
		"empty log":             {exit: 2, want: []string{"Nothing was compared. 0 lines"}},
		"nginx's default":       {log: hostless, exit: 2, want: []string{accesslog.NginxSetting}},
		"redirect":              {script: redirect, log: cart, exit: 1, want: []string{"1 rerouted: redirects with 302 to http://new.test:8080/cart/7\n"}},
		"redirect in JSON":      {script: redirect, args: "--format json", log: cart, exit: 1, want: []string{`"url": "http://shop.test/cart/7"`}},
		"Markdown":              {args: "--format markdown", log: nginxLine("http", "/```@all"), exit: 1, want: []string{"**1 line: 1 changed", "/'''@all\n    which got 200 from shop-web-80\n```\n"}},
		"coverage":              {args: "--coverage", log: nginxLine("http", "/x"), exit: 1, want: []string{"m/route.yaml:8: not reached: HTTPRoute/shop/web spec.rules[0]"}},
		"two logs":              {script: "printf %s '" + cart + "' | gzip > old.gz", args: "--log old.gz", log: cart, want: []string{"2 same"}},
		"move from a Mapping":   {log: jsonLine("shop.test", "web") + jsonLine("shop.test", "web_shop_svc_cluster_local_80"), want: []string{"2 same"}},
		"Service with a suffix": {log: jsonLine("shop.test", "web_v2_shop_80") + strings.Replace(cart, "web-80", "web-v2-80", 1), exit: 1, want: []string{"2 rerouted"}},
		"many causes": {log: jsonLine("a", "a") + jsonLine("b", "b") + jsonLine("c", "c") + jsonLine("d", "d") + jsonLine("e", "e") + jsonLine("f", "f"),
			exit: 1, want: []string{"... and 1 more cause of changes"}},
		"missing TLS Secret": {script: secure, log: nginxLine("https", "/cart"), exit: 2, want: []string{"1 undecided: the input lacks Secret/shop/cert"}},
		"missing Gateway":    {script: "rm m/gateway.yaml", log: cart, exit: 2, want: []string{"1 undecided: HTTPRoute/shop/web was not checked", "INCOMPLETE"}},
		"guardrail": {script: guardrail, args: "--policies rules", log: cart, exit: 1,
			want: []string{"1 fails: no [CH-POLICY-040]\n    see HTTPRoute/shop/web at m/route.yaml:", "denied by no at rules/no.rego:3"}},

		"deleted route": {script: "rm m/route.yaml", args: "--base HEAD", log: cart, exit: 1, want: []string{"see HTTPRoute/shop/web at HEAD:m/route.yaml:8"}},
		"new login":     {script: login, args: "--base HEAD", log: cart, exit: 1, want: []string{"1 rejected: externalAuth", "see RoutePolicy/shop/users"}},
		"other login": {script: login + commit + "sed -i 's/externalAuth: .*/jwt: {providers: [{issuer: a, audiences: [a], remoteJwks: {url: \"https:\\/\\/id.test\"}}]}}}/' m/route.yaml",
			args: "--base HEAD", log: cart, exit: 1, want: []string{"1 rejected: jwt"}},
		"higher body limit": {script: login + " && sed -i 's/externalAuth: .*/bodyLimit: {maxBytes: 10}}}/' m/route.yaml" + commit + "sed -i s/10/20/ m/route.yaml",
			args: "--base HEAD", log: strings.NewReplacer(" 200 9", " 413 9", "10.0.0.9:80", "-").Replace(cart), exit: 2, want: []string{"1 undecided: the body limit rises"}},
		"misspelled guard": {script: login + " && sed -i s/externalAuth/externalAut/ m/route.yaml", args: "--base HEAD", log: cart, exit: 1, want: []string{"1 fails: "}},
		"misspelled canary": {script: service + " && sed -i 's/{name: web, port: 80}/{name: web, port: 80}, {name: next, port: 80}/' m/route.yaml" + commit + "sed -i s/next/nxt/ m/route.yaml",
			args: "--base HEAD", log: jsonLine("shop.test", "next_shop_80"), exit: 1, want: []string{"1 fails: the Service of nxt.shop:80"}},
		"new settings file":      {script: guardrail + " && echo 'policies: rules' > chancery.yaml", args: "--base HEAD", log: cart, exit: 1, want: []string{"1 fails: no"}},
		"ignored guardrail":      {script: guardrail + " && echo rules > .gitignore", args: "--base HEAD --policies rules", log: ownLog, exit: 2, want: []string{"git does not track rules"}},
		"base that is ahead":     {script: "git tag old && " + redirect + commit + "git tag new && git checkout -q old", args: "--base new", log: ownLog, exit: 2, want: []string{"the base does not give"}},
		"discovered environment": {script: "echo 'resources: [gateway.yaml, route.yaml]' > m/kustomization.yaml" + commit + redirect, args: "--discover --base HEAD", log: cart, exit: 1, want: []string{"1 rerouted"}},
		"deleted Service": {script: service + commit + "rm m/web.yaml",
			args: "--base HEAD", log: cart, exit: 1, want: []string{"1 fails: the Service of web.shop:80 is not in the input"}},

		"misspelled GatewayClass": {script: otherClass, args: "--base HEAD", log: ownLog, exit: 1, want: []string{"1 fails: ", "chancrey"}},
		"misspelled IngressClass": {script: shared + commit + "sed -i s/nginx/ngnix/ m/a.yaml", args: adopt + "--base HEAD",
			log: onHost("a") + onHost("b"), exit: 1, want: []string{"1 changed, 1 same", "ngnix", "see Ingress/shop/a"}},
		"renamed route in another class": {script: otherClass + " && sed -i 's/{name: web, namespace/{name: cart, namespace/' m/route.yaml",
			args: "--base HEAD", log: ownLog, exit: 1, want: []string{"1 fails: "}},
		"accepted move of a route": {script: shared + commit + "sed -i s/nginx/other/ m/a.yaml", args: adopt + "--base HEAD --allow-unchecked Ingress/shop/a",
			log: onHost("a") + onHost("b"), want: []string{"1 same, 1 undecided", "which --allow-unchecked accepts"}},
		"accepted class": {script: shared + commit + "sed -i s/nginx/other/ m/a.yaml", args: adopt + "--base HEAD --allow-unchecked IngressClass/other",
			log: onHost("a") + onHost("b"), want: []string{"1 same, 1 undecided"}},
		"accepted move that opens a path": {script: ingress("a", "/") + " && sed 's|path: /|path: /cart|; s/name: a,/name: c,/' m/a.yaml > m/c.yaml && " +
			"echo '{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {ipAllow: [10.0.0.0/8], " +
			"targetRefs: [{group: networking.k8s.io, kind: Ingress, name: c}]}}' > m/office.yaml" + commit + "sed -i s/nginx/other/ m/c.yaml",
			args: adopt + "--base HEAD --allow-unchecked Ingress/shop/c --allow-unchecked RoutePolicy/shop/office", exit: 1, want: []string{"1 admitted"},
			log: strings.NewReplacer(" 200 9", " 403 9", "10.0.0.9:80", "-").Replace(onHost("a"))},
		"deleted route with a patched cluster": {script: "printf '%s' '" + clusterPatch + "' > m/patch.yaml" + commit + "rm m/route.yaml",
			args: "--base HEAD --namespace chancery", log: cart, exit: 1, want: []string{"1 fails"}},
		"deleted route with a patched listener": {script: "printf '%s' '" + listenerPatch + "' > m/patch.yaml" + commit + "rm m/route.yaml",
			args: "--base HEAD --namespace chancery", log: cart, exit: 1, want: []string{"1 fails"}},
		"new route of another class": {script: shared + commit + "sed 's/nginx/other/; s/name: a,/name: c,/' m/a.yaml > m/c.yaml", args: adopt + "--base HEAD",
			log: onHost("a") + onHost("b"), want: []string{"1 same, 1 undecided"}},
		"deletion beside an accepted class": {script: shared + " && sed 's/nginx/other/; s/name: a,/name: c,/' m/a.yaml > m/c.yaml" + commit + "rm m/a.yaml",
			args: adopt + "--base HEAD --allow-unchecked Ingress/shop/c", log: onHost("a"), exit: 1, want: []string{"1 fails"}},

		"hosts that agree": {script: shared, args: adopt, log: hostless, want: []string{"1 same", "hides new HTTPS redirects", "hides removed hosts"}},
		"change on one of two hosts": {script: shared + " && " + ingress("b", "/x"), args: adopt, log: hostless + strings.Replace(hostless, "/cart", "/x", 1),
			exit: 2, want: []string{"1 same, 1 undecided", accesslog.NginxSetting}},
		"host with another path": {script: shared + " && " + ingress("b", "/x") + commit + "true", args: adopt + "--base HEAD", log: hostless, want: []string{"1 same"}},
		"removed host":           {script: shared + commit + "rm m/b.yaml", args: adopt + "--base HEAD", log: hostless, exit: 2, want: []string{"differs among the hosts"}},
		"change and unknown upstream": {script: ingress("a", "/x"), args: adopt, log: hostless + strings.Replace(hostless, "web-80", "old-80", 1),
			exit: 1, want: []string{"1 fails", "no Ingress rule", accesslog.NginxSetting}},
		"unrouted line without a host": {script: shared, args: adopt, want: []string{"1 same, 1 undecided"},
			log: hostless + strings.NewReplacer("200", "404", "shop-web-80", "upstream-default-backend").Replace(hostless)},
		"move with a base": {args: "--base HEAD", log: cart + nginxLine("http", "/x"), exit: 1, want: []string{"1 changed, 1 same"}},
		"format without a client": {script: login + " && sed -i 's|externalAuth: .*|ipAllow: [10.0.0.0/8]}}|' m/route.yaml", exit: 2, want: []string{"add $remote_addr"},
			args: "--nginx-log-format $host|$request|$status|$upstream_addr", log: "shop.test|GET /cart HTTP/1.1|200|10.0.0.9:80"},
		"format without a target": {args: "--nginx-log-format $uri", exit: 2, want: []string{"lacks $request or $request_uri"}},

		"logged header": {script: condition("headers: [{name: User-Agent, value: curl}]"), args: "--base HEAD", log: cart + strings.Replace(cart, "curl", "app", 1),
			exit: 1, want: []string{"1 changed, 1 same", "from web.shop:80\nThe log runs"}},
		"unlogged query": {script: condition("queryParams: [{name: v, value: a}]") + commit + "sed -i 's/value: a/value: b/' m/route.yaml", args: "--base HEAD",
			log:  `{"method":"GET","path":"/x","host":"shop.test","port":8080,"client":"192.0.2.7","status":404,"flags":"NR"}`,
			want: []string{"HTTPRoute/shop/web spec.rules[0] has changed, but the log lacks the query"}},
		"new query match": {script: addsQueryMatch, args: "--base HEAD", log: textLine("/cart/x") + textLine("/cart/y"), want: []string{"1 same, 1 undecided"}},
		"logged query":    {script: addsQueryMatch, args: "--base HEAD", log: textLine("/cart/y?v=b"), want: []string{"1 same"}},
		"unchanged rule with an unlogged header": {script: condition("headers: [{name: x-beta, value: a}]") + commit + "sed -i 's/rules:/&\\n  - matches: [{path: {value: \\/y}}]/' m/route.yaml",
			args: "--base HEAD --format markdown", log: cart + "x", want: []string{"1 same", "--log -\n```"}},
		"times and line numbers": {log: cart + "\nstarting\nready\n" + strings.Replace(cart, "+0000", "+0100", 1),
			want: []string{"from 2026-01-02T14:04:05Z to 2026-01-02T15:04:05Z", "first in line 3 of --log -"}},
		"successful example": {log: strings.ReplaceAll(nginxLine("http", "/.env"), "200", "404") + nginxLine("http", "/x"), exit: 1,
			want: []string{"2 fails", "http://shop.test/x\n    which got 200 from shop-web-80\n"}},
		"redirect to HTTPS":           {script: strings.Replace(redirect, "hostname: new.test", "scheme: https", 1), log: cart, exit: 1, want: []string{"loops", "trustedProxies"}},
		"coverage of an aborted line": {args: "--coverage", log: strings.NewReplacer("200", "499", "10.0.0.9:80", "-").Replace(cart), exit: 2, want: []string{"1 of 1 route rule"}},
		"coverage without a Secret":   {script: secure, args: "--coverage", log: nginxLine("https", "/cart"), exit: 2, want: []string{"1 of 1 route rule"}},
		"coverage without a host":     {args: "--coverage", log: hostless, exit: 2, want: []string{"1 of 1 route rule"}},

		"missing log":    {args: "--log absent.log", exit: 2, want: []string{"--log absent.log: no such file"}},
		"cut-off log":    {script: "seq 1000 | gzip | head -c 100 > cut.gz", args: "--log cut.gz", log: cart, exit: 2, want: []string{"--log cut.gz: the gzip stream is cut off"}},
		"unknown base":   {args: "--base nope", exit: 2, want: []string{"--base nope: this clone has no such commit"}},
		"empty base":     {args: "--base=", exit: 2, want: []string{"--base needs a git ref"}},
		"two pipes":      {args: "--with -", exit: 2, want: []string{"only one of the manifests and --log"}},
		"unknown format": {args: "--format junit", exit: 2, want: []string{"must be one of text, json, markdown"}},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "m/gateway.yaml", replayedGateway, "m/route.yaml", replayedRoute)
			setUp := exec.Command("sh", "-c", "git init -q && git config user.name a && git config user.email a@example.com"+commit+cmp.Or(c.script, "true"))
			setUp.Env = append(os.Environ(), "GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL="+os.DevNull)
			if out, err := setUp.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			out := expectCommand(t, c.log, "replay m --log - "+c.args, c.exit, c.want...)
			for _, private := range []string{"SECRET", "198.51.100.9", "anna", "chancery-base-"} {
				if strings.Contains(out, private) {
					t.Errorf("the output has %s:\n%s", private, out)
				}
			}
		})
	}
}
