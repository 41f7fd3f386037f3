package serving

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func webSlice(conditions string) string {
	return "---\n{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: web, namespace: app, labels: {kubernetes.io/service-name: web}}, " +
		"addressType: IPv4, ports: [{port: 80}], endpoints: [{addresses: [10.0.0.1], conditions: {" + conditions + "}}]}\n---\n"
}

func secretUntil(name string, end time.Time) string {
	cert, key := testenv.Certificate{NotAfter: end}.Issue()
	return fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: app}, stringData: {tls.crt: %q, tls.key: %q}}\n---\n", name, cert, key)
}

func TestExplainNamesAnExpiredCertificate(t *testing.T) {
	t.Parallel()
	r := compile(t, secretUntil("old", time.Now().Add(-time.Minute))+secretUntil("new", time.Time{})+
		objecttest.Manifest("Listener", "default/tls", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")+
		host("x", "x.test", "tlsSecret: {name: old}")+host("z", "z.test", "tlsSecret: {name: new}")+mapping("m", "*", "/", ""))
	for url, want := range map[string]bool{"https://x.test:8443/": true, "https://z.test:8443/": false, "http://x.test:8080/": false} {
		request, err := simulator.ParseRequest("GET", url, nil)
		if err != nil {
			t.Fatal(err)
		}
		trace := simulator.Simulate(r.Effective(), request)
		problems := strings.Join(NewExplainer(r).Request(&trace), "; ")
		if strings.Contains(problems, "Secret app/old expired") != want {
			t.Errorf("%s has the problems %q; the certificate should be among them: %t", url, problems, want)
		}
	}
}

func TestIncidents(t *testing.T) {
	t.Parallel()
	ready, unready := webSlice("ready: true"), webSlice("ready: false")
	secrets := secretUntil("old", time.Now().Add(-time.Minute)) + secretUntil("new", time.Time{})
	eachAPI := mapping("m", "a.test", "/m/", "") + ingressFor("i", "web", "a.test") + httpRoute("h", "a.test", "/") + objecttest.Manifest("TCPMapping", "t", "port: 9000, service: 'web:80'")
	external := func(name, fields string) string {
		return mapping(name, "a.test", "/"+name+"/", "service: 192.0.2.1, "+fields)
	}
	login := external("m", "") + external("o", "") +
		objecttest.Manifest("RoutePolicy", "p", "targetRefs: [{group: getambassador.io, kind: Mapping, name: m}], externalAuth: {http: {url: 'http://web'}}")
	standby := mapping("m", "a.test", "/", "") + objecttest.Manifest("Service", "spare", "ports: [{port: 80}]") + strings.ReplaceAll(ready, "web", "spare") +
		objecttest.Manifest("RoutePolicy", "p", "targetRefs: [{group: getambassador.io, kind: Mapping, name: m}], backend: {standby: {name: spare, port: 80}}")
	const deadServer = "no endpoints: Service app/web has no ready endpoints, so it cannot check requests: m;"
	const missingServer = "no backend: Service app/absent or its port is missing, so it cannot check requests: m;"
	for name, c := range map[string]struct {
		// before and now are the slices of the compile, and of a later snapshot.
		manifests, before, now string
		// want matches "KIND: MESSAGE: ROUTES;" for each incident.
		want string
	}{
		"the last pod fails":                {eachAPI, ready, unready, "no endpoints: Service app/web has no ready endpoints: [himt]{4};"},
		"a standby takes over":              {standby, ready, unready, "standby: Service app/web has no ready endpoints, so its standby spare takes the requests: m;"},
		"a standby is idle again":           {standby, unready, ready, ""},
		"a pod becomes ready":               {eachAPI, unready, ready, ""},
		"a terminating pod serves":          {eachAPI, ready, webSlice("ready: false, serving: true, terminating: true"), ""},
		"only endpoint routing needs files": {eachAPI, ready, "", "no endpoints: .*: h;"},
		"a shadowed route has no backend":   {httpRoute("a", "a.test", "/") + httpRoute("b", "a.test", "/"), unready, unready, "no endpoints: .*: a;"},
		"a backend without weight": {objecttest.Manifest("Service", "idle", "ports: [{port: 80}]") +
			strings.Replace(httpRoute("h", "a.test", "/"), "port: 80}", "port: 80}, {name: idle, port: 80, weight: 0}", 1), ready, ready, ""},
		"an auth server fails":    {login, ready, unready, deadServer},
		"an auth server recovers": {login, unready, ready, ""},
		"the AuthService fails": {external("m", "") + external("o", "bypass_auth: true") +
			objecttest.Manifest("AuthService", "default/auth", "auth_service: web.app"), ready, unready, deadServer},
		"the RateLimitService fails": {external("m", "labels: {ambassador: [{g: [{remote_address: {key: remote_address}}]}]}") + external("o", "") +
			objecttest.Manifest("RateLimitService", "default/limits", "service: web.app, protocol_version: v3"), ready, unready, deadServer},
		"an auth server is deleted": {strings.Replace(login, "http://web", "http://absent", 1), "", "", missingServer},
		"the AuthService is deleted": {external("m", "") + objecttest.Manifest("AuthService", "default/auth", "auth_service: absent.app.svc.cluster.local"),
			"", "", missingServer},
		"an auth server outside the cluster": {external("m", "") + objecttest.Manifest("AuthService", "default/auth", "auth_service: example.com"), "", "", ""},
		"a missing Service":                  {mapping("m", "a.test", "/", "service: absent"), "", "", "no backend: Service app/absent .*: m;"},
		"one policy closes two routes": {mapping("m", "a.test", "/m/", "") + mapping("o", "a.test", "/o/", "") + brokenPolicy("p", emissaryGroup, "Host", "a"),
			unready, unready, "closed: requests get status 503 because of RoutePolicy/app/p: .*: mo;"},
		"the certificate of one Host": {secrets + objecttest.Manifest("Listener", "default/tls", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") +
			host("x", "x.test", "tlsSecret: {name: old}") + host("z", "z.test", "tlsSecret: {name: new}") +
			mapping("x", "x.test", "/x/", "") + mapping("z", "z.test", "/", "") + ingressFor("i", "web", "x.test"), "", "", "certificate: .* app/old expired .*: [ix]{2};"},
		"a client certificate": {secrets + objecttest.Manifest("TLSContext", "client", "secret: old") + mapping("m", "a.test", "/", "tls: client, service: 'web:80'"),
			"", "", "certificate: .* app/old expired .*: m;"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := compile(t, c.manifests+c.before).WithEndpoints(load(t, base+c.manifests+c.now))
			routes := map[snapshot.Ref]*snapshot.Object{}
			for _, o := range routeObjects(r.Snapshot) {
				routes[o.Ref] = o
			}
			got := ""
			incidents := NewExplainer(r).t.Incidents(routes, time.Now())
			for _, x := range incidents {
				got += x.Kind + ": " + x.Message + ": "
				for _, ref := range x.Routes {
					got += ref.Name
				}
				got += ";"
			}
			if len(incidents) > 1 || !regexp.MustCompile("^"+c.want+"$").MatchString(got) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestLostTargetNamesOnlyItsOwnPath(t *testing.T) {
	t.Parallel()
	ingressAt := func(name, path string) string {
		return strings.Replace(ingressFor(name, "web", "a.test"), "path: /i", "path: "+path, 1)
	}
	for name, c := range map[string]struct{ group, kind, site, old, want string }{
		"Mapping":   {emissaryGroup, "Mapping", mapping("site", "a.test", "/", ""), mapping("old", "a.test", "/old", ""), ": requests for /old get status 503"},
		"Ingress":   {"networking.k8s.io", "Ingress", ingressAt("site", "/"), ingressAt("old", "/old"), ": requests for /old get status 503"},
		"HTTPRoute": {gatewayGroup, "HTTPRoute", httpRoute("site", "a.test", "/"), httpRoute("old", "a.test", "/old"), ": requests for /old get status 503"},
		"a method":  {emissaryGroup, "Mapping", mapping("site", "a.test", "/", ""), mapping("old", "a.test", "/", "method: PUT"), ": some requests for / get status 503"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rest := base + c.site + objecttest.Manifest("RoutePolicy", "p", fmt.Sprintf("targetRefs: [{group: %s, kind: %s, name: old}], ipAllow: [192.0.2.0/24]", c.group, c.kind))
			r := compileEdit(t, rest+c.old, rest)
			got := NewExplainer(r).t.Problem(routeObjects(r.Snapshot)[0]).Message
			if !strings.Contains(got, c.want) || strings.Count(got, "requests for /") != 1 {
				t.Errorf("got %q, want only %q", got, c.want)
			}
		})
	}
}

func TestInvalidInheritedGuardNamesOnlyTheGuardedPath(t *testing.T) {
	t.Parallel()
	policy := fmt.Sprintf("targetRefs: [{group: %s, kind: Mapping, name: admin}], basicAuth: {secretRef: {name: missing}}", emissaryGroup)
	r := compileEdit(t, base+mapping("admin", "a.test", "/admin/", "rewrite: ''")+mapping("shop", "a.test", "/shop/", "")+
		objecttest.Manifest("RoutePolicy", "p", policy))
	objects := routeObjects(r.Snapshot)
	shop := objects[slices.IndexFunc(objects, func(o *snapshot.Object) bool { return o.Name == "shop" })]
	if got := NewExplainer(r).t.Problem(shop).Message; !strings.Contains(got, "requests for /shop/admin/ get status 503") {
		t.Errorf("got %q", got)
	}
}

// compileEdit returns the result for the last version of the manifests, after the earlier ones were served.
func compileEdit(t *testing.T, versions ...string) (r *translators.Result) {
	c := config(t)
	c.Shared = &evaluate.Shared{}
	for _, manifests := range versions {
		var err error
		r, err = evaluate.NewOffline(t.Context(), c, "").Evaluate(t.Context(), load(t, manifests), false)
		if err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func TestIncidentsNameOnlyWhatTheTeamRefersTo(t *testing.T) {
	t.Parallel()
	ofPlatform := func(manifests string) string {
		return strings.NewReplacer("namespace: app", "namespace: default", "name: web", "name: hidden").Replace(manifests)
	}
	service := objecttest.Manifest("Service", "default/hidden", "ports: [{port: 80}]") + ofPlatform(webSlice("ready: false"))
	external := mapping("m", "a.test", "/", "service: 192.0.2.1")
	tls := objecttest.Manifest("Listener", "default/tls", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") +
		mapping("m", "x.test", "/", "service: 192.0.2.1")
	expired := secretUntil("web", time.Now().Add(-time.Minute))
	for name, c := range map[string]struct{ manifests, want string }{
		"its own Service":         {mapping("m", "a.test", "/", "") + webSlice("ready: false"), "Service app/web has no"},
		"a Service that it names": {mapping("m", "a.test", "/", "service: hidden.default") + service, "Service default/hidden has no"},
		"the platform's AuthService": {external + service + objecttest.Manifest("AuthService", "default/auth", "auth_service: hidden"),
			"a Service in another namespace has no ready endpoints, so it cannot check requests"},
		"its own certificate":        {tls + expired + host("x", "x.test", "tlsSecret: {name: web}"), "the certificate of Secret app/web expired"},
		"the platform's certificate": {tls + ofPlatform(expired) + host("default/x", "x.test", "tlsSecret: {name: hidden}"), "a certificate that"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := compile(t, c.manifests)
			var tracker Tracker
			tracker.Update(r, r.Diagnostics)
			if got := tracker.Incidents(tracker.Routes(), time.Now()); len(got) != 1 || !strings.HasPrefix(got[0].Message, c.want) {
				t.Errorf("got %v, want one incident that starts with %q", got, c.want)
			}
		})
	}
}
