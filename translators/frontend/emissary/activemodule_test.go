package emissary

import (
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

func TestChartModuleYieldsToOlderModule(t *testing.T) {
	module := func(namespace, key string, created int64) *snapshot.Object {
		return &snapshot.Object{Ref: snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: "Module", Namespace: namespace, Name: moduleName},
			Created: time.Unix(created, 0), Spec: &api.ModuleSpec{Config: map[string]any{key: map[string]any{}}}}
	}
	for _, c := range []struct {
		key     string
		created int64
		want    string
	}{{"diagnostics", 3, "emissary"}, {"diagnostics", 1, "chancery"}, {"cors", 3, "chancery"}} {
		s := snapshot.Empty().Derive([]*snapshot.Object{module("chancery", c.key, c.created), module("emissary", "ip_allow", 2)}, nil, nil)
		if got := New(Options{Namespace: "chancery"}).namedModule(snapshot.NewView(s), moduleName).Namespace; got != c.want {
			t.Errorf("%+v: the Module resource of %s is active", c, got)
		}
	}
}
