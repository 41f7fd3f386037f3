package guards

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sync"

	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// ResourceName returns the name of the slot's ECDS resource in the scope with that ID.
func (id SlotID) ResourceName(scope string) string { return SlotPrefix + scope + "/" + id.String() }

// Extensions returns the slots as the ECDS resources of the scope with that ID, sorted by name.
func (s *SlotSet) Extensions(scope string) (resources []*ir.Resource) {
	for _, name := range slices.Sorted(maps.Keys(DynamicSlots)) {
		id := DynamicSlots[name]
		x := cmp.Or(s[id], &Slot{config: emptySlot()})
		r := encode.Extension(id.ResourceName(scope), x.config)
		r.Origins = x.origins
		resources = append(resources, r)
	}
	return resources
}

// emptySlot denies every request. No route enables it.
var emptySlot = sync.OnceValue(func() *anypb.Any {
	return build.WithMatcher(&rbacv3.RBAC{Rules: &configv3.RBAC{}}, &xdsmatcherv3.Matcher{})
})

// SlotLoader returns a filter that looks an ECDS resource up when a request reaches it. Envoy creates a plain ECDS filter when the
// request starts, and crashes if a composite filter is replaced before the request gets there.
func SlotLoader(resource string) *anypb.Any {
	source := &corev3.ExtensionConfigSource{ConfigSource: build.WarmingADS, TypeUrls: []string{emptySlot().TypeUrl}}
	load := &compositev3.ExecuteFilterAction{DynamicConfig: &compositev3.DynamicConfig{Name: resource, ConfigDiscovery: source}}
	return build.WithMatcher(&compositev3.Composite{}, &xdsmatcherv3.Matcher{OnNoMatch: build.MatchAction(load)})
}

// HasSlotLoader reports whether a listener reads its slots from ECDS.
func HasSlotLoader(listener *ir.Resource) bool {
	return bytes.Contains(listener.Value, []byte(SlotPrefix)) && !bytes.Contains(listener.Value, tableSlotFilter())
}

// tableSlotFilter is the encoding of a listener's slot for Envoy 1.40.
var tableSlotFilter = sync.OnceValue(func() []byte { return new(checks.Errors).Marshal("", FixedFilters()[SlotJWT.FilterName()]) })
