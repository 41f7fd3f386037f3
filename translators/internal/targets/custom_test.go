package targets

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

var appRef = snapshot.Ref{Group: "example.com", Kind: "App", Namespace: "shop", Name: "web"}

func TestReferencesToCustomKinds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		group, kind string
		want        bool
	}{
		{"example.com", "App", true},
		{"example", "App", false},
		{"example.com", "", false},
		{"example.com", "Gateway", false},
		{"example.com", "HTTPRoute", false},
		{"gateway.networking.k8s.io", "HTTPRout", false},
		{"chancery.dev", "RoutePolicy", false},
	} {
		t.Run(c.kind+"."+c.group, func(t *testing.T) {
			if got := IsCustom(v1alpha1.TargetRef{Group: c.group, Kind: c.kind}); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestReferenceMatchesTheRoutesOfACustomObject(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ref       v1alpha1.TargetRef
		namespace string
		want      match
	}{
		"the object":        {v1alpha1.TargetRef{Group: "example.com", Kind: "App", Name: "web"}, "shop", matchExact},
		"another namespace": {v1alpha1.TargetRef{Group: "example.com", Kind: "App", Name: "web"}, "blog", matchNone},
		"another name":      {v1alpha1.TargetRef{Group: "example.com", Kind: "App", Name: "api"}, "shop", matchNone},
		"another kind":      {v1alpha1.TargetRef{Group: "example.com", Kind: "Page", Name: "web"}, "shop", matchNone},
		"another group":     {v1alpha1.TargetRef{Group: "example.org", Kind: "App", Name: "web"}, "shop", matchGuessed},
		"a misspelled kind": {v1alpha1.TargetRef{Group: "example.com", Kind: "Apps", Name: "web"}, "shop", matchGuessed},
		"no kind":           {v1alpha1.TargetRef{Group: "example.com", Name: "web"}, "shop", matchGuessed},
		"a section":         {v1alpha1.TargetRef{Group: "example.com", Kind: "App", Name: "web", SectionName: "a"}, "shop", matchGuessed},
	} {
		t.Run(name, func(t *testing.T) {
			if got := matchSource(c.ref, c.namespace, appRef); got != c.want {
				t.Errorf("got %d, want %d", got, c.want)
			}
		})
	}
	t.Run("a custom kind with a built-in name", func(t *testing.T) {
		source := appRef
		source.Kind = "Gateway"
		if got := matchSource(v1alpha1.TargetRef{Group: source.Group, Kind: source.Kind, Name: source.Name}, "shop", source); got != matchGuessed {
			t.Errorf("got %d, want %d", got, matchGuessed)
		}
	})
}

func TestOnlyACustomObjectInAFileHasADefaultNamespace(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		object snapshot.Object
		want   string
	}{
		"in a file":        {snapshot.Object{}, "default"},
		"in a cluster":     {snapshot.Object{UID: "1"}, ""},
		"a built-in kind":  {snapshot.Object{Spec: &snapshot.Service{}}, ""},
		"with a namespace": {snapshot.Object{Ref: appRef}, "shop"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := SourceNamespace(&c.object); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestOnlyAStandInIsReportedAsItsSource(t *testing.T) {
	t.Parallel()
	source := &snapshot.Object{Ref: appRef}
	denied := &snapshot.Object{Ref: refIn(v1alpha1.KindRoutePolicy, "shop", "login"), Parent: source, Withheld: true}
	if got := ReportedRef(denied); got != denied.Ref {
		t.Errorf("a denied policy is reported as %s", got)
	}
	if got := ReportedRef(StandIn(denied, source, 1)); got != appRef {
		t.Errorf("a stand-in is reported as %s", got)
	}
}
