package envoy

import (
	"slices"
	"strings"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestMergeSlot(t *testing.T) {
	const extensions = `"@type": "type.googleapis.com/envoy.extensions.`
	entry := func(id, filter string) string {
		return `"` + id + `": {"action": {"name": "a", "typedConfig": {` + extensions + `filters.http.composite.v3.ExecuteFilterAction",
			"typedConfig": {"name": "f", "typedConfig": {` + extensions + filter + `}}}}}`
	}
	guard := func(id, realm string) string {
		return entry(id, `filters.http.basic_auth.v3.BasicAuth", "forwardUsernameHeader": "`+realm+`"`)
	}
	// Each limit is "ID=TOKENS".
	limits := func(list ...string) string {
		var descriptors, actions []string
		for _, limit := range list {
			id, tokens, _ := strings.Cut(limit, "=")
			descriptors = append(descriptors, `{"entries": [{"key": "id", "value": "`+id+`"}], "tokenBucket": {"maxTokens": `+tokens+`, "fillInterval": "1s"}}`)
			actions = append(actions, `{"actions": [{"genericKey": {"descriptorValue": "`+id+`"}}]}`)
		}
		return entry("429", `filters.http.local_ratelimit.v3.LocalRateLimit", "statPrefix": "s", "descriptors": [`+strings.Join(descriptors, ",")+`], "rateLimits": [`+strings.Join(actions, ",")+`]`)
	}
	slot := func(entries ...string) *ir.Resource {
		m := &corev3.TypedExtensionConfig{}
		if err := protojson.Unmarshal([]byte(`{"name": "slot", "typedConfig": {`+extensions+`common.matching.v3.ExtensionWithMatcher",
			"xdsMatcher": {"matcherTree": {"exactMatchMap": {"map": {`+strings.Join(entries, ",")+`}}}}}}`), m); err != nil {
			t.Fatal(err)
		}
		return wire.WithMessage(&ir.Resource{Type: ir.TypeExtension, Name: "slot"}, m)
	}
	for name, tt := range map[string]struct {
		old, new, want *ir.Resource
		added          []string
	}{
		"replaced guard":  {slot(guard("a", "1")), slot(guard("b", "1")), slot(guard("a", "1"), guard("b", "1")), []string{"b"}},
		"rotated secret":  {slot(guard("a", "1")), slot(guard("a", "2")), slot(guard("a", "2")), nil},
		"removed guard":   {slot(guard("a", "1"), guard("b", "1")), slot(guard("b", "1")), slot(guard("a", "1"), guard("b", "1")), nil},
		"emptied slot":    {slot(guard("a", "1")), slot(), slot(guard("a", "1")), nil},
		"unknown content": {&ir.Resource{}, slot(guard("a", "1")), slot(guard("a", "1")), []string{"a"}},
		"replaced limit":  {slot(limits("a=1", "b=1")), slot(limits("b=2", "c=1")), slot(limits("b=2", "c=1", "a=1")), []string{"c"}},
	} {
		if got, added := MergeSlot(tt.old, tt.new); got.Version != tt.want.Version || !slices.Equal(added, tt.added) {
			t.Errorf("%s: got %q with new entries %v, want %q and %v", name, got.Value, added, tt.want.Value, tt.added)
		}
	}
}

func TestPruneSlotUndoesMergeSlot(t *testing.T) {
	slots := func(features string) []*ir.Resource {
		return clean(t, emit(t, featureProgram(featureRoute(t, "a", features)))).Resources[ir.TypeExtension]
	}
	before, after := slots(limitGuard(1)+","+jwtGuard), slots(limitGuard(2)+","+strings.Replace(jwtGuard, `"a"`, `"b"`, 1))
	pruned := 0
	for i, want := range after {
		merged, _ := MergeSlot(before[i], want)
		_, retired := MergeSlot(want, merged)
		if len(retired) == 0 {
			continue
		}
		pruned++
		if got := PruneSlot(merged, retired); got.Version != want.Version {
			t.Errorf("%s without %v is %q, want %q", want.Name, retired, got.Value, want.Value)
		}
	}
	if pruned < 2 {
		t.Errorf("%d slots had retired entries, want those of the limit and the JWT guard", pruned)
	}
}
