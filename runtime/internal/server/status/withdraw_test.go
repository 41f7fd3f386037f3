package status

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestIgnoredObjectLosesOnlyOurStatus(t *testing.T) {
	decode := func(text string) *snapshot.Object {
		o, found := api.Decode([]byte(text), snapshot.Source{}, nil)
		if o == nil {
			t.Fatal(found)
		}
		return o
	}
	var mappings []*snapshot.Object
	for name, ids := range map[string]string{"ours": `"default"`, "theirs": `"blue"`, "shared": `"default","blue"`} {
		mappings = append(mappings, decode(fmt.Sprintf(`{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping",
			"metadata":{"name":%q,"namespace":"gw"},"spec":{"ambassador_id":[%s],"prefix":"/","service":"web"}}`, name, ids)))
	}
	adopted := &ir.Status{Object: snapshot.Ref{Group: gatewayGroup, Kind: "Gateway", Namespace: "gw", Name: "adopted"}, Adopted: true}
	// ancestors takes names of Mappings, "adopted", and "self/ID" for the entry of an installation in which the policy has no target.
	ancestors := func(names ...string) string {
		entries := []any{}
		for _, name := range names {
			ref := ir.ParentRef{Group: snapshot.EmissaryGroup, Kind: "Mapping", Namespace: "gw", Name: name}
			if id, self := strings.CutPrefix(name, "self/"); self {
				ref = ir.ParentRef{Group: "chancery.dev", Kind: "RoutePolicy", Namespace: "gw", Name: "x", SectionName: id}
			} else if name == "adopted" {
				ref.Group, ref.Kind = gatewayGroup, "Gateway"
			}
			entries = append(entries, map[string]any{"controllerName": gatewayapi.Controllers[0], "ancestorRef": parentRef(ref)})
		}
		return toJSON(map[string]any{"ancestors": entries})
	}
	signed := func(writer string) string {
		return `{"conditions":[{"status":"True","type":"Accepted"}],"installation":"` + writer + `","observedGeneration":1}`
	}
	for _, c := range []struct {
		kind, owner, before, after string
		// wasApplied means that the leader has seen the object before its annotation. Otherwise the leader is new.
		wasApplied bool
		events     int
	}{
		{"RoutePolicy", "typo", ancestors("ours", "shared", "adopted"), ancestors(), true, 1},
		{"RoutePolicy", "typo", ancestors("ours", "theirs"), ancestors("theirs"), false, 1},
		{"RoutePolicy", "blue", ancestors("ours", "shared", "missing", "self/", "self/blue"), ancestors("shared", "missing", "self/blue"), true, 1},
		{"RoutePolicy", "blue", ancestors("theirs", "shared"), ancestors("theirs", "shared"), false, 0},
		{"Tenant", "typo", signed("gw/default"), `{"conditions":[]}`, true, 1},
		{"Policy", "typo", signed("gw/default"), `{"conditions":[]}`, false, 1},
		{"Tenant", "blue", signed("blue/blue"), signed("blue/blue"), true, 1},
		{"Tenant", "blue", signed("blue/blue"), signed("blue/blue"), false, 0},
	} {
		namespace := "gw"
		if c.kind == "Tenant" {
			namespace = ""
		}
		text := fmt.Sprintf(`{"apiVersion":"chancery.dev/v1alpha1","kind":%q,"metadata":{"name":"x","namespace":%q,"uid":"u","annotations":{%q:%q}},"spec":{},"status":%s}`,
			c.kind, namespace, installation.Annotation, c.owner, c.before)
		object, stored := decode(text), &unstructured.Unstructured{}
		if err := stored.UnmarshalJSON([]byte(text)); err != nil {
			t.Fatal(err)
		}
		lists := map[schema.GroupVersionResource]string{}
		for _, k := range byKind {
			lists[k.resource()] = k.Kind + "List"
		}
		client, events := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), lists, stored), 0
		client.PrependReactor("create", "events", func(a clienttesting.Action) (bool, runtime.Object, error) {
			e := a.(clienttesting.CreateAction).GetObject().(*unstructured.Unstructured)
			if events++; e.Object["type"] != "Warning" || e.Object["reason"] != "Ignored" || !strings.Contains(e.Object["message"].(string), c.owner) {
				t.Errorf("%+v: the Event is %v", c, e)
			}
			return true, e, nil
		})
		w := &Writer{options: Options{ID: "default", Namespace: "gw", Log: slog.Default()}, client: client, repairs: map[snapshot.Ref]repairState{},
			stored: map[snapshot.Ref]Outcome{}, stray: map[snapshot.Ref]bool{}, held: map[snapshot.Ref]time.Time{}}
		s := installation.Scope{Platform: []string{"gw"}, IgnoreOthers: true}.Select(snapshot.Empty().Derive(append(mappings, object), nil, nil))
		w.Observe(Observation{Snapshot: s, Findings: s.Findings(), Statuses: []*ir.Status{adopted}})
		if c.wasApplied {
			w.stored[object.Ref] = Outcome{UID: "u"}
		} else {
			w.loadStored(t.Context())
		}
		w.round(t.Context())
		w.round(t.Context())
		got, err := client.Resource(byKind[object.GroupKind()].resource()).Namespace(namespace).Get(t.Context(), "x", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if status := toJSON(got.Object["status"]); status != c.after || events != c.events {
			t.Errorf("%+v: got %d Events and the status %s", c, events, status)
		}
	}
}
