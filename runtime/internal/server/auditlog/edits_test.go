package auditlog

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func guardFor(route string) string {
	return objecttest.Manifest("RoutePolicy", "shop/"+route,
		"targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: "+route+"}], ipAllow: [10.0.0.0/8]")
}

func TestGuardWithoutItsRouteHasChangeRecords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := startPod(t)
		p.publish(guardFor("later"))
		p.expect("change CREATE RoutePolicy/shop/later")
		p.publish("!" + guardFor("later"))
		p.expect("change DELETE RoutePolicy/shop/later")
	})
}

func TestForegroundDeletionIsNoUpdate(t *testing.T) {
	t.Parallel()
	guard := func(generation int) string {
		return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: g, namespace: shop, uid: u, generation: %d},
			spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: later}], ipAllow: [10.0.0.0/8]}}`, generation)
	}
	synctest.Test(t, func(t *testing.T) {
		p := startPod(t)
		p.publish(guard(1))
		p.publish(guard(2))
		p.publish("!" + guard(2))
		for _, r := range parse(t, p.expect("change CREATE RoutePolicy/shop/g, change DELETE RoutePolicy/shop/g")) {
			testenv.Equal(t, "uid", r.UID, "u")
		}
	})
}

func TestRevisionIgnoresOnlyTheAPIVersion(t *testing.T) {
	t.Parallel()
	const grant = `{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant,
		metadata: {name: g, namespace: shop, uid: u1, generation: 1, labels: {l: l1}, annotations: {a: a1}},
		spec: {from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: blog}], to: [{group: "", kind: Service}]}}`
	const mapping = `{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: shop, uid: u1, generation: 1},
		spec: {prefix: /, service: web}}`
	for name, x := range map[string]struct {
		manifest, old, now string
		isSame             bool
	}{
		"API version":            {grant, "v1beta1", "v1", true},
		"uid":                    {grant, "u1", "u2", false},
		"generation":             {grant, "generation: 1", "generation: 2", false},
		"label":                  {grant, "l1", "l2", false},
		"annotation":             {grant, "a: a1", "a: a2", false},
		"spec":                   {grant, "blog", "wiki", false},
		"converted spec":         {mapping, "service: web", "service: web, ambassador_id: [default]", true},
		"conversion annotation":  {mapping, "uid: u1", "uid: u1, annotations: {chancery.dev/kept-v2: '{}'}", true},
		"a Mapping's generation": {mapping, "generation: 1", "generation: 2", false},
	} {
		t.Run(name, func(t *testing.T) {
			before := revisionOf(objecttest.Decode(t, x.manifest))
			after := revisionOf(objecttest.Decode(t, strings.Replace(x.manifest, x.old, x.now, 1)))
			testenv.Equal(t, "equal revisions", before == after, x.isSame)
		})
	}
}

func TestRoleBindingHasOneRecordForEachEdit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := startPod(t)
		secret := objecttest.Decode(t, objecttest.GuardSecret("shop"))
		bound := secretreach.Record("shop", "secrets", secretreach.Bound)
		denied := secretreach.Record("shop", "secrets", secretreach.Denied)
		step := func(want string, put []*snapshot.Object, remove ...snapshot.Ref) {
			t.Helper()
			p.objects = p.objects.Derive(put, remove, nil)
			p.publish()
			p.expect(want)
		}
		step("", []*snapshot.Object{secretreach.Record("", "secrets", secretreach.Unbound)})
		step("change CREATE RoleBinding/shop/secrets", []*snapshot.Object{bound, secret})
		// The new route gives the step an effect, so each of its edits has a record.
		step("change CREATE HTTPRoute/shop/c, change UPDATE RoleBinding/shop/secrets, routes HTTPRoute/shop/c",
			[]*snapshot.Object{denied, objecttest.Decode(t, route("c", "{}"))}, bound.Ref, secret.Ref)
		step("change DELETE RoleBinding/shop/secrets", nil, denied.Ref)
	})
}

func TestTranslatorHasARuleRecordWithItsDigest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := startPod(t)
		for _, digest := range []string{"sha256:01", "sha256:02"} {
			p.modules = map[string]string{"pages": digest + " ab"}
			p.publish()
			r := parse(t, p.expect("rule Translator/pages"))[0]
			testenv.Equal(t, "settings", string(r.Settings), `{"digest":"`+digest+`","revision":"ab"}`)
		}
		p.modules = nil
		p.publish()
		p.expect("rule Translator/pages ended")
	})
}

// rowsByHost counts the rows of an object in the records.
func rowsByHost(t *testing.T, text, object string) map[string]int {
	counts := map[string]int{}
	for _, r := range parse(t, text) {
		for _, encoded := range r.Routes {
			var row inventory.Route
			if err := json.Unmarshal(encoded, &row); err != nil {
				t.Fatal(err)
			}
			if r.Object == object {
				counts[row.Host]++
			}
		}
	}
	return counts
}

func TestWildcardRouteIsListedOnce(t *testing.T) {
	t.Parallel()
	const listeners = `gatewayClassName: c, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}},
		{name: office, port: 8080, protocol: HTTP, hostname: b.test, allowedRoutes: {namespaces: {from: All}}}]`
	wildcard := objecttest.Manifest("HTTPRoute", "shop/wide", `parentRefs: [{name: g, namespace: edge}], hostnames: ["*.test"],
		rules: [{matches: [{path: {value: /x}}, {path: {value: /y}}], backendRefs: [{name: web, port: 80}]}]`)
	ownPath := func(name string) string { return route(name, "{path: {value: /own}}") }
	synctest.Test(t, func(t *testing.T) {
		p := startPod(t)
		check := func(text string, want map[string]int) {
			t.Helper()
			if got := rowsByHost(t, text, "HTTPRoute/shop/wide"); !maps.Equal(got, want) {
				t.Errorf("the rows by host are %v, want %v", got, want)
			}
		}
		p.publish(ownPath("a"), ownPath("b"))
		p.expect("change UPDATE HTTPRoute/shop/a, change UPDATE HTTPRoute/shop/b, routes HTTPRoute/shop/a, routes HTTPRoute/shop/b")
		p.publish(wildcard)
		check(p.expect("change CREATE HTTPRoute/shop/wide, routes HTTPRoute/shop/wide"), map[string]int{"*.test": 2})

		p.publish(ownPath("c"))
		p.expect("change CREATE HTTPRoute/shop/c, routes HTTPRoute/shop/c")

		p.publish(objecttest.Manifest("Gateway", "edge/g", listeners), objecttest.Manifest("RoutePolicy", "edge/office",
			"targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: g, sectionName: office}], ipAllow: [10.0.0.0/8]"))
		text := p.expect("change UPDATE Gateway/edge/g, change CREATE RoutePolicy/edge/office, routes HTTPRoute/shop/b, routes HTTPRoute/shop/wide")
		check(text, map[string]int{"*.test": 2, "b.test": 2})
	})
}
