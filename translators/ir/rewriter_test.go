package ir

import (
	"reflect"
	"slices"
	"testing"
)

func virtualHost(name string, routes ...string) *VirtualHost {
	v := &VirtualHost{Name: name}
	for _, r := range routes {
		v.Routes = append(v.Routes, &Route{Name: r, Forward: &Forward{}, Origins: []Origin{{Name: r}}})
	}
	return v
}

func routeConfig(name string, hosts ...*VirtualHost) *RouteConfig {
	return &RouteConfig{Name: name, VirtualHosts: hosts}
}

func TestRewriterKeepsPointers(t *testing.T) {
	open, closed := virtualHost("a", "open"), virtualHost("b", "open", "denied")
	chains := []*FilterChain{{Name: "http"}, {Name: "tcp", TCP: &TCPChain{}, Origins: []Origin{{Name: "denied"}}}}
	p := &Program{
		RouteConfigs: []*RouteConfig{routeConfig("mixed", open, closed), routeConfig("open", open), routeConfig("tls", closed)},
		Listeners:    []*Listener{{Name: "both", Chains: chains}, {Name: "empty"}, {Name: "tcp", Chains: chains[1:]}},
	}
	var w Rewriter[struct{}]
	denied := map[Origin]bool{{Name: "denied"}: true}
	first := w.CloseObjects(p, denied)
	mixed := first.RouteConfigs[0].VirtualHosts
	if routes := mixed[1].Routes; routes[0] != closed.Routes[0] || !routes[1].Rejects() || closed.Routes[1].Rejects() {
		t.Errorf("routes: %+v", routes)
	}
	if mixed[0] != open || first.RouteConfigs[1] != p.RouteConfigs[1] {
		t.Error("a node without a closed route was copied")
	}
	if l := first.Listeners; len(l) != 2 || !slices.Equal(l[0].Chains, chains[:1]) || l[1] != p.Listeners[1] {
		t.Errorf("listeners: %+v", l)
	}

	edited := *p
	edited.RouteConfigs = []*RouteConfig{routeConfig("mixed", virtualHost("a", "new"), closed), p.RouteConfigs[2]}
	second := w.CloseObjects(&edited, denied)
	if second.RouteConfigs[0].VirtualHosts[1] != mixed[1] || second.RouteConfigs[1] != first.RouteConfigs[2] || second.Listeners[0] != first.Listeners[0] {
		t.Error("an edit of another virtual host changed the pointer of a closed node")
	}
	if len(w.tables) != 3 {
		t.Errorf("%d virtual hosts are cached, want 3", len(w.tables))
	}

	third := w.CloseObjects(&edited, map[Origin]bool{{Name: "open"}: true})
	if routes := third.RouteConfigs[1].VirtualHosts[0].Routes; !routes[0].Rejects() || routes[1].Rejects() {
		t.Errorf("after another object is closed: %+v", routes)
	}
	if w.CloseObjects(&edited, map[Origin]bool{{Name: "absent"}: true}) != &edited {
		t.Error("a program without a closed node was copied")
	}
}

func TestRewriterKeepsStateByName(t *testing.T) {
	var w Rewriter[int]
	changes := func(hosts ...*VirtualHost) (counts []int) {
		w.Routes(&Program{RouteConfigs: []*RouteConfig{routeConfig("http", hosts...)}}, func(t *RouteTable[int]) {
			if t.Changed {
				t.State++
			}
			counts = append(counts, t.State)
		})
		return counts
	}
	a, b := virtualHost("a"), virtualHost("b")
	got := [][]int{changes(a, b), changes(virtualHost("b"), a), changes(a), changes(a, b)}
	if want := [][]int{{1, 1}, {2, 1}, {1}, {1, 1}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestClosedRouteKeepsOnlyMatchAndIdentity(t *testing.T) {
	origins, match := []Origin{{Name: "shop"}}, Match{PathKind: PathPrefix, Path: "/shop"}
	r := &Route{Name: "shop", Match: match, Rule: 2, Origins: origins, Forward: &Forward{}, Features: []*Feature{{}}, Policies: origins, CORS: &CORS{}}
	for _, own := range []bool{false, true} {
		want := &Route{Name: "shop", Match: match, Rule: 2, Origins: origins, Own: own, Direct: &DirectResponse{Status: 403}}
		if got := r.Closed(403, own); !reflect.DeepEqual(got, want) || !got.Rejects() {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
