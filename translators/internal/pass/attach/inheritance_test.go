package attach

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// withModuleTimeout is a Merger whose Module resource limits the request timeout.
type withModuleTimeout struct {
	lowerWins
	routes func(func(*ir.Route, map[string]int64) bool)
}

func (*withModuleTimeout) ModuleNumbers(*snapshot.Object) map[string]int64 {
	return map[string]int64{"timeout_ms": 60}
}

func (m *withModuleTimeout) SetInheritance(routes iter.Seq2[*ir.Route, map[string]int64]) {
	m.routes = routes
}

func TestLimitOfTheModuleResourceDisplacesThatOfASelectorPolicy(t *testing.T) {
	t.Parallel()
	p := newPass()
	p.Merger = &withModuleTimeout{}
	p.revision = 1
	selector := settingsLayer(levelSelector, "p", ir.TrafficSettings{TimeoutMillis: new(int64(2)), IdleTimeoutMillis: new(int64(3))})
	if got, want := p.limitsOf(nil, []layer{selector})[0].numbers, map[string]int64{"idle_timeout_ms": 3}; !maps.Equal(got, want) {
		t.Errorf("got the ceilings %v, want %v", got, want)
	}
}

func TestMergerReceivesEachRouteWithTheNumbersOfItsParents(t *testing.T) {
	t.Parallel()
	timeout := func(millis int64) *ir.RoutePolicy {
		return settingsLayer(levelHost, fmt.Sprint(millis), ir.TrafficSettings{TimeoutMillis: &millis}).RoutePolicy
	}
	ofOtherTenant := timeout(7)
	ofOtherTenant.Namespaces = []string{"other"}
	merger := &withModuleTimeout{}
	s := &Stage{Merger: merger, byTarget: map[snapshot.Ref][]ir.Attachment{
		hostRef:    {{Policy: timeout(5)}, {Policy: ofOtherTenant}},
		mappingRef: {{Policy: timeout(2)}},
	}}
	routes := []*ir.Route{forwarding(ir.PathPrefix, "/", mappingRef)}
	s.Apply(testObjects(), &ir.Program{RouteConfigs: []*ir.RouteConfig{{VirtualHosts: []*ir.VirtualHost{
		{Name: "empty"},
		{Name: "a", Routes: routes, Origins: []ir.Origin{hostRef}},
		{Name: "b", Routes: routes, Origins: []ir.Origin{hostRef}},
		{Name: "plain", Routes: []*ir.Route{forwarding(ir.PathPrefix, "/plain", httpRef)}},
	}}}}, nil)
	var got []string
	for r, numbers := range merger.routes {
		got = append(got, fmt.Sprint(r.Name, " ", numbers))
	}
	if want := []string{"/ map[timeout_ms:5]", "/plain map[]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for range merger.routes {
		break // The runtime panics if the sequence continues.
	}
}

func TestNewMergePolicyBoundsUnchangedRoutes(t *testing.T) {
	t.Parallel()
	timeout := func(millis int64) []ir.Attachment {
		return []ir.Attachment{{Policy: settingsLayer(levelHost, fmt.Sprint(millis), ir.TrafficSettings{TimeoutMillis: &millis}).RoutePolicy}}
	}
	s := &Stage{byTarget: map[snapshot.Ref][]ir.Attachment{hostRef: timeout(5), mappingRef: timeout(9)}}
	linked := programOf(forwarding(ir.PathPrefix, "/", mappingRef))
	firstHost(linked).Origins = []ir.Origin{hostRef}
	for _, want := range []int64{9, 5} {
		if got := onlyRoute(s.Apply(testObjects(), linked, nil).Program).Forward.TimeoutMillis; got != want {
			t.Errorf("with the merger %v, the timeout is %d, want %d", s.Merger, got, want)
		}
		s.Merger = lowerWins{}
	}
}

func TestNeighboringHostsInheritFromTheirOwnParents(t *testing.T) {
	t.Parallel()
	orphanRef := refTo(api.KindListenerSet, "orphan")
	p := passWith(&snapshot.Object{Ref: orphanRef, Spec: &gw.ListenerSetSpec{ParentRef: gw.ParentGatewayReference{Name: "deleted"}}})
	for _, target := range []snapshot.Ref{gatewayRef, hostRef, orphanRef, refTo(api.KindGateway, "deleted")} {
		p.byTarget[target] = []ir.Attachment{{Target: target, Policy: policy(target.Name)}}
	}
	// The order matters, because a host can reuse the layers of the one before it.
	for _, c := range []struct {
		name string
		host ir.VirtualHost
		want string
	}{
		{"a Host", ir.VirtualHost{Origins: []ir.Origin{hostRef}}, "h"},
		{"the same Host on a Gateway's port", ir.VirtualHost{Origins: []ir.Origin{hostRef}, PortOwner: ir.PortOwner{Object: gatewayRef}}, "g h"},
		{"no origin", ir.VirtualHost{}, ""},
		{"a deleted Gateway", ir.VirtualHost{Origins: []ir.Origin{refTo(api.KindGateway, "deleted")}, Listener: "http"}, ""},
		{"a ListenerSet without its Gateway", ir.VirtualHost{Origins: []ir.Origin{orphanRef}, Listener: "http"}, "orphan"},
	} {
		var got []string
		for _, l := range p.inheritedLayers(&c.host) {
			got = append(got, l.Origin.Name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got the policies %q, want %q", c.name, got, c.want)
		}
	}
}
