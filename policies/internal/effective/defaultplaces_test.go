package effective

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func waitingHost(name string, selector map[string]string) *ir.Fragments {
	return &ir.Fragments{Hosts: []*ir.HostFragment{{SNI: name, Select: selector, Closed: "no Secret"}}}
}

func routeForName(name string, labels map[string]string) *ir.RouteFragment {
	return &ir.RouteFragment{Hosts: ir.HostPattern{Kind: ir.HostGlob, Value: name}, Labels: labels}
}

func TestRouteWaitsOnTheFirstClosedHostThatWouldServeIt(t *testing.T) {
	t.Parallel()
	team := map[string]string{"env": "prod", "team": "shop"}
	tracker := NewTracker()
	tracker.SetFragments(ir.Origin{Name: "1-selector"}, waitingHost("a.test", team))
	tracker.SetFragments(ir.Origin{Name: "2-exact"}, waitingHost("a.test", nil))
	tracker.SetFragments(ir.Origin{Name: "3-wildcard"}, waitingHost("*.test", map[string]string{"absent": ""}))
	tracker.Update(&ir.Program{})
	for _, c := range []struct {
		name   string
		labels map[string]string
		want   string
	}{
		{"a.test", team, "1-selector"},
		{"*", team, "1-selector"},
		{"a.test:8443", map[string]string{"team": "shop"}, "2-exact"},
		{"*.test", nil, "2-exact"},
		{"b.test", team, "3-wildcard"},
		{"a.example", team, ""},
	} {
		got := ""
		if h := (&builder{Tracker: tracker}).closedHostOf(routeForName(c.name, c.labels)); h != nil {
			got = h.object.Name
		}
		testenv.Equal(t, fmt.Sprint(c.name, c.labels), got, c.want)
	}
}

func TestCertificateOutdatesOnlyTheRoutesThatCanWaitForIt(t *testing.T) {
	t.Parallel()
	routes := []string{"a.test", "b.test", "*.test"}
	for host, want := range map[string][]string{"a.test": {"a.test", "*.test"}, "*.test": routes} {
		tracker := NewTracker()
		tracker.SetFragments(ir.Origin{Name: "other"}, waitingHost("b.test", nil))
		tracker.SetFragments(ir.Origin{Name: "h"}, waitingHost(host, nil))
		tracker.Update(&ir.Program{})
		tracker.SetFragments(ir.Origin{Name: "h"}, &ir.Fragments{Hosts: []*ir.HostFragment{{SNI: host}}})
		_, changed := tracker.Update(&ir.Program{})
		var outdated []string
		for _, name := range routes {
			b := &builder{Tracker: tracker}
			b.closedHostOf(routeForName(name, nil))
			if slices.ContainsFunc(b.reads, func(d Dependency) bool { return slices.Contains(changed, d) }) {
				outdated = append(outdated, name)
			}
		}
		testenv.Equal(t, "routes after the certificate of "+host, outdated, want)
	}
}
