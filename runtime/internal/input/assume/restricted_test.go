package assume

import (
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

func TestHiddenParentsAreNotReportedAsMissing(t *testing.T) {
	decode := func(group, kind, namespace, spec string) *snapshot.Object {
		o, ds := api.Decode([]byte(`{"apiVersion":"`+group+`/v1","kind":"`+kind+`","metadata":{"name":"a","uid":"u","namespace":"`+namespace+`"},"spec":`+spec+`}`), snapshot.Source{}, nil)
		if o == nil {
			t.Fatal(ds)
		}
		return o
	}
	gateway := decode(api.KindGateway.Group, "Gateway", "internal", `{"gatewayClassName":"chancery"}`)
	route := decode(api.KindGateway.Group, "HTTPRoute", "shop", `{"parentRefs":[{"name":"a","namespace":"internal"},{"name":"typo"}]}`)
	ingress := decode("networking.k8s.io", "Ingress", "shop", `{"ingressClassName":"internal"}`)
	s := snapshot.Empty().Derive([]*snapshot.Object{gateway, route, ingress}, nil, []snapshot.Diagnostic{
		{Code: codeAssumed, Object: gateway.Ref},
		{Code: kube.Hidden, Object: snapshot.Ref{Group: ingress.Group, Kind: "IngressClass"}},
		{Code: kube.Hidden, Object: snapshot.Ref{Group: gateway.Group, Kind: gateway.Kind}},
		{Code: kube.PartlyVisible, Object: snapshot.Ref{Group: gateway.Group, Kind: gateway.Kind, Namespace: "shop"}},
	})
	noParent, noClass := &snapshot.Code{ID: "CH-GATEWAY-007", Class: snapshot.Unresolved}, &snapshot.Code{ID: "CH-INGRESS-001", Class: snapshot.Notice}
	for _, c := range []struct {
		object     *snapshot.Object
		path       string
		code, want *snapshot.Code
	}{
		{route, "spec.parentRefs[0]", noParent, codeUnverified},
		{route, "spec.parentRefs[1]", noParent, noParent},
		{ingress, "spec.ingressClassName", noClass, codeUnverified},
	} {
		if got := ExcuseHidden(s, []snapshot.Diagnostic{c.object.About(snapshot.Warning, c.code, c.path, "missing", "")})[0].Code; got != c.want {
			t.Errorf("%s: got %s, want %s", c.path, got.ID, c.want.ID)
		}
	}
}

func TestReportedIngressClassIsAssumed(t *testing.T) {
	t.Parallel()
	for class, want := range map[string]bool{"internal": true, "traefik": false} {
		text := `{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"name":"a","namespace":"shop"},"spec":{"ingressClassName":"` + class + `"}}`
		ingress, _ := api.Decode([]byte(text), snapshot.Source{}, nil)
		ref := snapshot.Ref{Group: ingress.Group, Kind: "IngressClass"}
		live := snapshot.Empty().Derive([]*snapshot.Object{ingress}, nil, []snapshot.Diagnostic{
			{Code: kube.Hidden, Object: ref},
			{Code: kube.PartlyVisible, Object: snapshot.Ref{Group: ingress.Group, Kind: ingress.Kind, Namespace: "shop"}},
		})
		report := &tenantreport.Report{Tenant: "shop", View: tenantreport.View{IngressClasses: []string{"internal"}}}
		installation := &Installation{ID: "default", Platform: "chancery", Reports: []*tenantreport.Report{report}}
		ref.Name = class
		if got := IsAssumed(installation.WithAssumptions(live, nil), ref); got != want {
			t.Errorf("the class %s is assumed: %t, want %t", class, got, want)
		}
	}
}
