package deploy_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// orders returns every permutation of the items.
func orders(items []string) (all [][]string) {
	if len(items) == 0 {
		return [][]string{nil}
	}
	for i, first := range items {
		for _, rest := range orders(slices.Delete(slices.Clone(items), i, i+1)) {
			all = append(all, append([]string{first}, rest...))
		}
	}
	return all
}

// guardedApp is an application on its own host name, with a route that names its policy.
type guardedApp struct {
	name      string
	port      int
	order     []string
	documents map[string]string
	present   map[string]bool
	// needsParent means that the route is not served without its Gateway. A Mapping moves to the wildcard Host.
	needsParent bool
	// status is the expected response to an anonymous request. 200 comes from the public site.
	status int
}

// set records that a part was applied or deleted.
func (a *guardedApp) set(part string, present bool) {
	a.present[part] = present
	attached := a.present["route"] && (a.present["parent"] || !a.needsParent)
	wasGuarded := a.status == http.StatusUnauthorized || a.status == http.StatusServiceUnavailable
	switch {
	case attached && a.present["policy"] && a.present["secret"]:
		a.status = http.StatusUnauthorized
	case attached:
		a.status = http.StatusServiceUnavailable
	case a.needsParent && a.present["parent"]: // its listener has no route
		a.status = http.StatusNotFound
	case wasGuarded && a.present["policy"]: // the guard outlives its route
		a.status = http.StatusServiceUnavailable
	default:
		a.status = http.StatusOK
	}
}

func (a *guardedApp) get(ctx context.Context, user string) (status int, body string) {
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/admin/", a.port), nil)
	if request.Host = a.name + ".test"; user != "" {
		request.SetBasicAuth(user, "password")
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, ""
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(text)
}

// TestGuardedApplicationInEveryOrder has one application for each API and order. All of them take each step together.
func TestGuardedApplicationInEveryOrder(t *testing.T) {
	testenv.Slow(t)
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	client.Apply(kubetest.GatewayAPI(t))
	ports := porttest.Free(t, 2)
	for _, name := range []string{"site", "private"} {
		address, backendPort := backend(t, name)
		client.Apply(fmt.Sprintf(gatewayService, ns, name, address, backendPort))
	}
	object := func(apiVersion, kind, name, rest string) string {
		annotations := ""
		if strings.Contains(rest, "private") {
			annotations = ", annotations: {chancery.dev/route-policies: " + name + "}"
		}
		return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %s%s}, %s}\n---\n", apiVersion, kind, name, ns, annotations, rest)
	}
	const emissary, gatewayAPI = "getambassador.io/v3alpha1", "gateway.networking.k8s.io/v1"
	client.Apply(fmt.Sprintf("{apiVersion: %s, kind: GatewayClass, metadata: {name: %s}, spec: {controllerName: chancery.dev/gateway-controller}}\n---", gatewayAPI, ns) +
		fmt.Sprintf(oneGateway, ns, "site", ports[0], ports[1]) +
		object(gatewayAPI, "HTTPRoute", "site", "spec: {parentRefs: [{name: site}], rules: [{backendRefs: [{name: site, port: 80}]}]}") +
		object(emissary, "Mapping", "site", `spec: {hostname: "*", prefix: /, service: site, resolver: endpoint}`))

	var apps []*guardedApp
	for i, order := range orders([]string{"parent", "route", "policy", "secret"}) {
		add := func(name string, port int, parent, route string) {
			apps = append(apps, &guardedApp{name: name, port: port, order: order, present: map[string]bool{}, needsParent: port == ports[0], documents: map[string]string{
				"parent": parent, "route": route,
				"policy": object("chancery.dev/v1alpha1", "RoutePolicy", name, "spec: {basicAuth: {secretRef: {name: "+name+"}}}"),
				"secret": object("v1", "Secret", name, `stringData: {htpasswd: "user:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="}`),
			}})
		}
		m, h := fmt.Sprint("m", i), fmt.Sprint("h", i)
		add(m, port, object(emissary, "Host", m, "spec: {hostname: "+m+".test, requestPolicy: {insecure: {action: Route}}}"),
			object(emissary, "Mapping", m, "spec: {hostname: "+m+".test, prefix: /admin/, service: private, resolver: endpoint}"))
		add(h, ports[0], object(gatewayAPI, "Gateway", h, fmt.Sprintf("spec: {gatewayClassName: %s, listeners: [{name: http, port: %d, protocol: HTTP, hostname: %s.test}]}", ns, ports[0], h)),
			object(gatewayAPI, "HTTPRoute", h, "spec: {parentRefs: [{name: "+h+"}], rules: [{matches: [{path: {value: /admin}}], backendRefs: [{name: private, port: 80}]}]}"))
	}
	_, author := guarded(t, c, client, ns, port)

	begun := time.Now()
	var sent atomic.Int64
	anonymous := func(ctx context.Context, a *guardedApp) int {
		status, body := a.get(ctx, "")
		if sent.Add(1); strings.HasPrefix(body, "private") {
			t.Errorf("an anonymous request reached the backend of %s with the order %v", a.name, a.order)
		}
		return status
	}
	ctx, stop := context.WithCancel(t.Context())
	var traffic sync.WaitGroup
	defer traffic.Wait()
	defer stop()
	traffic.Go(func() {
		for i := 0; ctx.Err() == nil && !t.Failed(); i++ {
			anonymous(ctx, apps[i%len(apps)])
			time.Sleep(time.Millisecond)
		}
	})

	for _, apply := range []bool{true, false} {
		for step := range 4 {
			for _, a := range apps {
				part := a.order[step]
				o := kubetest.Objects(t, []byte(a.documents[part]))[0]
				author.warned.take()
				if apply {
					_, err = author.TryApply(o)
				} else {
					err = author.Of(o).Delete(t.Context(), o.GetName(), metav1.DeleteOptions{})
				}
				if err != nil {
					t.Fatalf("%s of %s with the order %v: %v", part, a.name, a.order, err)
				}
				if warnings := author.warned.take(); apply && o.GetKind() == "Mapping" && !a.present["policy"] && !strings.Contains(warnings, "CH-ATTACH-011") {
					t.Errorf("%s is stored before its policy with the warnings %q", a.name, warnings)
				}
				a.set(part, apply)
			}
			for _, a := range apps {
				want := a.status
				testenv.Eventually(t, fmt.Sprintf("%s responds with %d while it has %v", a.name, want, a.present), func() bool { return anonymous(ctx, a) == want })
				if want == http.StatusUnauthorized {
					testenv.Eventually(t, a.name+" serves a user", func() bool { _, body := a.get(ctx, "user"); return strings.HasPrefix(body, "private") })
				}
			}
		}
	}
	t.Logf("%d anonymous requests in %s", sent.Load(), time.Since(begun).Round(time.Second))
}
