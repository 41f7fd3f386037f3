package command

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// widerTenants are versions of tenant b that have tenant a's hosts and paths as exceptions. No tenant has those under "empty".
var widerTenants = []string{
	"Tenant /b@<2001|2030> owner: b, namespaces: [b], hosts: ['*.test'<|, b.test|, api.test>], ports: [7002], backends: [default/web], " +
		"except: [a.test, '*.a.test', <api.test/a|api.test/A/>, empty.test, api.test/empty<||, '*.b.test'|, api.test/b/1|, x.a.test/any>]",
	"Tenant /b@<2001|2030> owner: b, namespaces: [b], hosts: ['*.test'], paths: [{host: api.test, prefix: /b}], ports: [7002], " +
		"except: [a.test, '*.a.test', api.test, empty.test<|, api.test/b/1>]",
}

// loginTemplates give tenant b's routes a login whose paths can be tenant a's.
var loginTemplates = []string{
	"RoutePolicy b/login targetRefs: [{<group: getambassador.io, kind: <Mapping|Host>|group: networking.k8s.io, kind: Ingress|" +
		"group: gateway.networking.k8s.io, kind: HTTPRoute>, name: <m|k>}], oidc: {authorizationUrl: 'https://b.test/a', " +
		"token: {url: 'https://web.b.svc/t'}, clientId: b, clientSecretRef: {name: login}<|, redirectPath: /a/1|, logoutPath: /cart/1>}",
}

const loginSecret = "---\n{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: b}, stringData: {client-secret: s}}\n"

func TestWiderTenantLeavesItsExceptions(t *testing.T) {
	// A name can get a virtual host of its own, where its routes lack their condition on the host.
	withoutMatch := func(p *ir.Program, r simulator.Request) handling {
		h := handlingOf(p, r)
		for i, o := range h.Outcomes {
			if o.Matched != nil {
				h.Outcomes[i].Matched = new(*o.Matched)
				h.Outcomes[i].Matched.Match = ir.Match{}
			}
		}
		return h
	}
	requests := append(requestsOfTenantA(7080, 7443, 7081), tenantRequest("7444 a.test/"), tenantRequest("7444 x.a.test/"), tenantRequest("7444 empty.test/"))
	for _, target := range strings.Fields("empty.test/ empty.test/hello api.test/empty api.test/empty/x?q api.test/EMPTY api.test//empty api.test/empty;a") {
		requests = append(requests, tenantRequest("7080 "+target), tenantRequest("7081 "+target), tenantRequest("7443 "+target))
	}
	n := neighbor{append(append(loginTemplates, loginTemplates...), neighborTemplates...), withoutMatch}
	others := regexp.MustCompile(`(?m)^Tenant /b .*$`).ReplaceAllString(tenantPlatform, "")
	widen := func(r *ir.Route) {
		r.Match.Path = "/"
		r.Match.Headers = nil
	}
	extensions := []translators.Extender{nil, &routeExtension{host: "*", route: &ir.Route{Direct: &ir.DirectResponse{Status: 200}}}, &routeExtension{edit: widen}}
	for seed := range uint64(testenv.Effort(6, 12, 24)) {
		wider := randomLine(rand.New(rand.NewPCG(seed, 1)), widerTenants[seed%2:][:1])
		hosts := []string{tenantWildcardHost, tenantWildcardHost + tenantOwnHosts, ""}[seed/2%3]
		objects := others + hosts + wider + "\nGreeting b/x\nMapping b/x hostname: '*.test', prefix: /b/, precedence: 9, service: web\n"
		base := decodeTenantInput(t, tenantManifests(objects)+tenantSecrets(t)+loginSecret).addTo(snapshot.Empty())
		compile := newTenantCompiler(tenancy.Enforce, extensions[seed%3]).Compile
		if seed%3 == 0 {
			compile = withFallback(t)
		}
		expectDestinations(t, compile(base), "7080 a.test/cart/1 = a; 7080 x.a.test/cart/1 = a; 7080 api.test/a/1 = a; 7080 api.test/b/ = b; "+
			"7080 a.test/hello = 404; 7080 empty.test/hello = 404; 7080 empty.test/b/ = 404; 7080 api.test/empty = 404")
		if found := n.findChange(t, compile, base, requests, seed, testenv.Effort(120, 600, 1500)); found != "" {
			t.Errorf("seed %d, %s\n%s", seed, found, wider)
		}
	}
}

func TestExceptionThatStopsRoutesNeedsAConfirmation(t *testing.T) {
	quiet(t)
	const platform = `
GatewayClass /ours controllerName: chancery.dev/gateway-controller
Service b/web ports: [{port: 80}]
Gateway default/shared gatewayClassName: ours, allowedListeners: {namespaces: {from: All}}, listeners: [{name: http, port: 7081, protocol: HTTP, $ALL}]
Tenant /b owner: b, namespaces: [b], hosts: ['*.b.test']
`
	const onOwnListener = `
ListenerSet b/own parentRef: {name: shared, namespace: default}, listeners: [{name: l, port: 7081, protocol: HTTP, hostname: '%s'}]
HTTPRoute b/web parentRefs: [{kind: ListenerSet, name: own}], hostnames: [www.b.test], rules: [{$REFS}]`
	for name, c := range map[string]struct {
		objects, except string
		isAllowed       bool
	}{
		"listener of the platform": {"HTTPRoute b/web $PARENT, hostnames: [www.b.test], rules: [{$REFS}]", "www.b.test/blog", true},
		"listener of the host":     {fmt.Sprintf(onOwnListener, "www.b.test"), "www.b.test/blog", false},
		"listener of the wildcard": {fmt.Sprintf(onOwnListener, "*.b.test"), "blog.b.test", false},
		"listener of another name": {fmt.Sprintf(onOwnListener, "www.b.test"), "blog.b.test", true},
		"the host is given away":   {fmt.Sprintf(onOwnListener, "www.b.test"), "www.b.test", true},
	} {
		t.Run(name, func(t *testing.T) {
			file := t.TempDir() + "/stored.yaml"
			if err := os.WriteFile(file, []byte(tenantManifests(platform+c.objects)), 0o600); err != nil {
				t.Fatal(err)
			}
			admit := func(annotations string) string {
				const tenant = "Tenant /b owner: b, namespaces: [b], hosts: ['*.b.test']"
				edit := decodeTenantInput(t, tenantManifests(tenant+", except: ["+c.except+"]"+annotations+"\n"+tenant)).objects
				review := fmt.Sprintf(`{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {"uid": "1", "operation": "UPDATE", `+
					`"object": %s, "oldObject": %s}}`, edit[0].Raw, edit[1].Raw)
				_, out, errs := call(t, review, "check", "--envoy", "none", "--admission-review", "-", file)
				return out + errs
			}
			allowed := regexp.MustCompile(`"allowed":\s*true`)
			out := admit("")
			if allowed.MatchString(out) != c.isAllowed || strings.Contains(out, "CH-TENANT-040") == c.isAllowed {
				t.Fatalf("want allowed: %t\n%s", c.isAllowed, out)
			}
			if id := regexp.MustCompile(`change-[0-9a-f]+`).FindString(out); !c.isAllowed {
				if out := admit(" $ANNOTATIONS chancery.dev/confirm-withdrawal: " + id); !allowed.MatchString(out) {
					t.Errorf("the confirmed edit is rejected:\n%s", out)
				}
			}
		})
	}
}
