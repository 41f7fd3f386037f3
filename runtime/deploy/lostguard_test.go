package deploy_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const teamLogin = `{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: login, namespace: shop},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}], apiKey: {secretRef: {name: keys}}}}`

const siteWithLogin = `{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: public, namespace: default},
 spec: {gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: shop}, stringData: {api-keys: "ann:a-long-enough-key-1"}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: admin, namespace: shop},
 spec: {parentRefs: [{name: public, namespace: default}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
` + teamLogin

func TestRemovedLoginIsInTheLogTheEventTheStatusAndThePage(t *testing.T) {
	t.Parallel()
	c := kubetest.Dedicated(t)
	client, port := kubetest.NewClient(t, c.Config()), porttest.Free(t, 1)[0]
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions) + kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	client.Apply(fmt.Sprintf(siteWithLogin, port))
	g := entrypoint(t, c.Config(), port, "--namespace", "default", "--shutdown-grace", "0s")
	g.ready()
	g.awaitResponse("/", http.StatusUnauthorized, "")

	before := time.Now().Truncate(time.Second)
	client.Delete(teamLogin)
	core := kubernetes.NewForConfigOrDie(c.Config()).CoreV1()
	var events []corev1.Event
	testenv.Eventually(t, "the Event exists", func() bool {
		list, err := core.Events("").List(t.Context(), metav1.ListOptions{FieldSelector: "reason=GuardRemoved"})
		if err == nil {
			events = list.Items
		}
		return len(events) > 0
	})
	const effect = "lost guard apiKey, now public: HTTPRoute/shop/admin"
	event, at := events[0], events[0].LastTimestamp.UTC()
	subject := event.InvolvedObject
	testenv.Equal(t, "Events", len(events), 1)
	testenv.Equal(t, "the Event", fmt.Sprintf("%s %s/%s/%s %s", event.Type, subject.Kind, subject.Namespace, subject.Name, event.Message),
		"Warning RoutePolicy/shop/login "+effect)
	if at.Before(before) || at.After(time.Now()) {
		t.Errorf("the Event has the time %s, for an edit after %s", at, before)
	}

	// The log has the time of its line, which follows that of the change.
	line := regexp.MustCompile(`(\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-][\d:]+)).*configuration changed.*- RoutePolicy/shop/login.*` + effect)
	testenv.Eventually(t, "the change is logged", func() bool { return line.MatchString(g.log.String()) })
	if logged, err := time.Parse(time.RFC3339, line.FindStringSubmatch(g.log.String())[1]); err != nil || logged.Before(at) {
		t.Errorf("the log has the time %s (%v), and the Event %s", logged, err, at)
	}

	status := (&replicaPair{t: t, ns: "default", pods: []*gateway{1: g}}).exec("status")
	response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ambassador/v0/diag/?view=changes", g.health))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	markup, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	page := regexp.MustCompile(`<[^>]*>`).ReplaceAllString(string(markup), " ")
	entry := regexp.MustCompile(at.Format(time.TimeOnly) + ` \w+ ago namespace shop - RoutePolicy/shop/login ` + effect)
	for name, text := range map[string]string{"the status": status, "the page": page} {
		if !entry.MatchString(strings.Join(strings.Fields(text), " ")) {
			t.Errorf("%s lacks %q:\n%s", name, entry, text)
		}
	}
}
