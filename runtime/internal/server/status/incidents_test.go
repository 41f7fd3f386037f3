package status

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestIncidentGetsOneEventAfterItsDelay(t *testing.T) {
	t.Parallel()
	const parents = "parentRefs: [{name: g, namespace: default}], "
	for _, route := range []string{
		"Mapping app/r hostname: a.test, prefix: /, service: web",
		"HTTPRoute app/r " + parents + "rules: [{backendRefs: [{name: web, port: 80}]}]",
		"Ingress app/r ingressClassName: c, defaultBackend: {service: {name: web, port: {number: 80}}}",
	} {
		t.Run(strings.Fields(route)[0], func(t *testing.T) {
			t.Parallel()
			cluster := newObserver(t, platform...)
			cluster.put(route, "Service app/web ports: [{port: 80}]")
			withPod := func(ready bool) *snapshot.Snapshot {
				slice := objecttest.Decode(t, fmt.Sprintf("{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{port: 80}], "+
					"metadata: {name: web, namespace: app, labels: {kubernetes.io/service-name: web}}, "+
					"endpoints: [{addresses: [10.0.0.1], conditions: {ready: %t}}]}", ready))
				return cluster.snapshot.Derive([]*snapshot.Object{slice}, nil, nil)
			}
			cluster.snapshot = withPod(true)
			// As in the gateway, the endpoints change without a new observation.
			o, newest := cluster.observe(), cluster.snapshot
			o.Newest = func() *snapshot.Snapshot { return newest }
			w, client, isDown := newDeriver().refreshed(o), fake.NewSimpleDynamicClient(runtime.NewScheme()), false
			client.PrependReactor("*", "events", func(clienttesting.Action) (bool, runtime.Object, error) {
				if isDown {
					return true, nil, errors.New("unavailable")
				}
				return false, nil, nil
			})
			w.incidentClient, w.options.Log = client, slog.New(slog.DiscardHandler) // It has no client for statuses.
			var schedule incidentSchedule
			for _, step := range []struct {
				name          string
				second        int64
				ready, isDown bool
				want          string
			}{
				{name: "a rollout starts", second: 0},
				{name: "it ends", second: 25, ready: true},
				{name: "the pod fails", second: 30},
				{name: "the delay has started again", second: 59},
				{name: "the write fails", second: 60, isDown: true, want: "create"},
				{name: "the retry waits", second: 65},
				{name: "the retry succeeds", second: 90, want: "create"},
				{name: "the cause lasts", second: 90 + 44*60},
				{name: "the same Event is renewed", second: 90 + 45*60, want: "create patch"},
				{name: "the cause has ended", second: 90 + 90*60, ready: true},
			} {
				newest, isDown = withPod(step.ready), step.isDown
				client.ClearActions()
				now := time.Unix(step.second, 0)
				schedule.update(w.latest.Load(), now)
				w.writeIncidents(t.Context(), &schedule, now, time.Now().Add(time.Hour))
				var verbs []string
				for _, action := range client.Actions() {
					verbs = append(verbs, action.GetVerb())
				}
				if got := strings.Join(verbs, " "); got != step.want {
					t.Errorf("%s: the requests are %q, want %q", step.name, got, step.want)
				}
			}
		})
	}
}

func TestEventNamesRoutingAfterTheLastPodHasLeft(t *testing.T) {
	t.Parallel()
	cluster := newObserver(t, platform...)
	cluster.put("HTTPRoute app/r parentRefs: [{name: g, namespace: default}], rules: [{backendRefs: [{name: web, port: 80}]}]",
		"Service app/web ports: [{port: 80}]")
	unready := objecttest.Decode(t, "{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{port: 80}], "+
		"metadata: {name: web, namespace: app, labels: {kubernetes.io/service-name: web}}, "+
		"endpoints: [{addresses: [10.0.0.1], conditions: {ready: false}}]}")
	o, newest := cluster.observe(), cluster.snapshot.Derive([]*snapshot.Object{unready}, nil, nil)
	o.Newest = func() *snapshot.Snapshot { return newest }
	w, client := newDeriver().refreshed(o), fake.NewSimpleDynamicClient(runtime.NewScheme())
	w.incidentClient = client
	var schedule incidentSchedule
	schedule.update(w.latest.Load(), time.Unix(0, 0))
	newest = cluster.snapshot
	now := time.Unix(30, 0) // The time with the unready pod counts toward the delay.
	schedule.update(w.latest.Load(), now)
	w.writeIncidents(t.Context(), &schedule, now, time.Now().Add(time.Hour))
	const want = "whether its pods are ready); if the Service's cluster IP works without local endpoints, set backend.routing: Service"
	actions := client.Actions()
	if len(actions) != 1 {
		t.Fatalf("the requests are %v", actions)
	}
	if got := fmt.Sprint(actions[0].(clienttesting.CreateAction).GetObject()); !strings.Contains(got, want) {
		t.Errorf("the Event is %s", got)
	}
}

func TestLostHostHasAnEventWhileItIsReported(t *testing.T) {
	t.Parallel()
	cluster := newObserver(t, platform...)
	cluster.put("Mapping app/r hostname: a.test, prefix: /, service: 192.0.2.1")
	route := cluster.decode("Mapping app/r prefix: /, service: web").Ref
	losses := []certnames.Loss{{Host: "a.test", Secret: snapshot.Ref{Kind: "Secret", Namespace: "default", Name: "tls"}, Routes: []snapshot.Ref{route}}}
	o := cluster.observe()
	o.LostHosts = func() []certnames.Loss { return losses }
	var schedule incidentSchedule
	schedule.update(&o, time.Unix(0, 0))
	if len(schedule.due) != 1 {
		t.Fatalf("the Events are %v", schedule.due)
	}
	for x := range schedule.due {
		if x.object != route || x.reason != "CertificateLostHost" || !strings.Contains(x.message, "a.test") || strings.Contains(x.message, "default/tls") {
			t.Errorf("the Event is %v", x)
		}
	}
	losses = nil // They expire without a new observation.
	schedule.update(&o, time.Unix(3600, 0))
	if len(schedule.due) != 0 {
		t.Errorf("after an hour, the Events are %v", schedule.due)
	}
}

func TestLostGuardHasOneEventAcrossLeaders(t *testing.T) {
	t.Parallel()
	o := newObserver(t, platform...).observe()
	edit := func(generation int64) recent.LostGuards {
		policy := &snapshot.Object{Ref: snapshot.Ref{Kind: "RoutePolicy", Namespace: "shop", Name: "login"}, UID: "u", Generation: generation}
		return recent.LostGuards{Time: time.Unix(generation, 0), Object: policy, Message: "lost guard jwt"}
	}
	edits := []recent.LostGuards{edit(2)}
	o.LostGuards = func() []recent.LostGuards { return edits }
	w := newDeriver().refreshed(o)
	client := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{eventResource: "EventList"})
	w.incidentClient = client
	lead := func() (events int) {
		var schedule incidentSchedule
		now := time.Unix(60, 0)
		schedule.update(w.latest.Load(), now)
		w.writeIncidents(t.Context(), &schedule, now, time.Now().Add(time.Hour))
		client.ClearActions()
		w.writeIncidents(t.Context(), &schedule, now.Add(2*eventRenewal), time.Now().Add(time.Hour))
		if len(client.Actions()) > 0 {
			t.Errorf("the Event is renewed: %v", client.Actions())
		}
		list, err := client.Resource(eventResource).Namespace("shop").List(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return len(list.Items)
	}
	if first, second := lead(), lead(); first != 1 || second != 1 {
		t.Errorf("the first leader leaves %d Events, and the second %d", first, second)
	}
	edits = append(edits, edit(4))
	if events := lead(); events != 2 {
		t.Errorf("two edits have %d Events", events)
	}
}

func TestIgnoredAnnotationGetsAnEventAtOnce(t *testing.T) {
	t.Parallel()
	cluster := newObserver(t, platform...)
	service := objecttest.Decode(t, `{apiVersion: v1, kind: Service, metadata: {name: tool, namespace: sandbox, uid: u, annotations: {
		getambassador.io/config: "{apiVersion: getambassador.io/v3alpha1, kind: Module, name: ambassador, config: {}}"}}, spec: {ports: [{port: 80}]}}`)
	embedded, _ := api.DecodeAnnotation(service)
	cluster.snapshot = cluster.snapshot.Derive(append(embedded, service), nil, nil)
	w := newDeriver().refreshed(cluster.observe())
	client := fake.NewSimpleDynamicClient(runtime.NewScheme())
	w.incidentClient = client
	var schedule incidentSchedule
	now := time.Unix(0, 0)
	schedule.update(w.latest.Load(), now)
	w.writeIncidents(t.Context(), &schedule, now, time.Now().Add(time.Hour))
	got := fmt.Sprint(len(client.Actions()))
	for _, action := range client.Actions() {
		got += fmt.Sprint(" ", action.(clienttesting.CreateAction).GetObject())
	}
	for _, want := range []string{"1 ", "reason:AnnotationIgnored", "kind:Service name:tool namespace:sandbox", "Module/sandbox/ambassador"} {
		if !strings.Contains(got, want) {
			t.Errorf("the Events lack %q: %s", want, got)
		}
	}
}
