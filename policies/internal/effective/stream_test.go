package effective

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var tcpMapping = objecttest.WithSpec(v3alpha1.KindTCPMapping, "shop/t", &v3alpha1.TCPMappingSpec{})

func describeStreams(routes []builtRoute) string {
	var lines []string
	for _, r := range routes {
		line := fmt.Sprint(r.Protocol, r.Hosts, r.Ports)
		for _, to := range r.Backends {
			line += fmt.Sprintf(" %s tls=%t", to.Service, to.TLS)
		}
		if r.added != nil {
			line += " added"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

func TestUnservedStreamComesFromItsFragment(t *testing.T) {
	t.Parallel()
	udp := objecttest.WithSpec(snapshot.GroupKind{Group: gatewayGroup, Kind: "UDPRoute"}, "shop/u", nil)
	for name, c := range map[string]struct {
		object   *snapshot.Object
		fragment ir.TCPRouteFragment
		want     string
	}{
		"TCP":         {tcpMapping, ir.TCPRouteFragment{}, "tcp[] [] web tls=false"},
		"UDP":         {udp, ir.TCPRouteFragment{}, "udp[] [] web tls=false"},
		"terminated":  {tcpMapping, ir.TCPRouteFragment{SNI: "a"}, "tls[a] [] web tls=false"},
		"passthrough": {tcpMapping, ir.TCPRouteFragment{SNI: "a", Passthrough: true}, "tls[a] [] web tls=true"},
		"TLSRoute":    {tcpMapping, ir.TCPRouteFragment{SNI: "a", Section: "s"}, "tls[a] [] web tls=true"},
	} {
		c.fragment.Cluster = "web"
		c.fragment.Weight = new(5)
		b := builderOf(c.object, &ir.Fragments{TCPRoutes: []*ir.TCPRouteFragment{&c.fragment}}, program())
		b.streamRoutes()
		testenv.Equal(t, name, describeStreams(b.routes), c.want)
		testenv.Equal(t, name, b.routes[0].Weight, new(5))
	}
}

func TestObjectIsResponsibleForItsPartOfAStream(t *testing.T) {
	t.Parallel()
	listener, other := objecttest.WithSpec(v3alpha1.KindListener, "shop/l", nil), ir.Origin{Name: "other"}
	shared := []ir.Origin{{Name: "unknown"}, listener.Ref, tcpMapping.Ref, other}
	for name, c := range map[string]struct {
		object  *snapshot.Object
		origins []ir.Origin
		match   ir.ChainMatch
		want    string
	}{
		"own cluster":     {tcpMapping, shared, ir.ChainMatch{}, "tcp[] [9] web tls=false"},
		"every name":      {tcpMapping, shared, ir.ChainMatch{Transport: "tls"}, "tls[*] [9] web tls=true"},
		"only a name":     {tcpMapping, shared, ir.ChainMatch{ServerNames: []string{"a"}}, "tls[a] [9] web tls=true"},
		"listener":        {listener, shared, ir.ChainMatch{}, ""},
		"only a listener": {listener, shared[:2], ir.ChainMatch{}, "tcp[] [9] web tls=false copy tls=false added"},
		"no origin":       {&snapshot.Object{}, nil, ir.ChainMatch{}, "tcp[] [9] web tls=false copy tls=false added"},
	} {
		p := program()
		chain := &ir.FilterChain{Match: c.match, Origins: c.origins, TCP: &ir.TCPChain{Clusters: []ir.WeightedCluster{{Cluster: "web"}, {Cluster: "copy"}}}}
		p.Listeners = []*ir.Listener{{Port: 9, Chains: []*ir.FilterChain{chain}}}
		b := builderOf(c.object, nil, p)
		b.SetFragments(listener.Ref, &ir.Fragments{})
		b.SetFragments(tcpMapping.Ref, &ir.Fragments{TCPRoutes: []*ir.TCPRouteFragment{{Cluster: "web"}}})
		b.SetFragments(other, &ir.Fragments{TCPRoutes: []*ir.TCPRouteFragment{{Cluster: "copy"}}})
		b.own = cmp.Or(b.fragments[c.object.Ref], b.own)
		b.streamRoutes()
		testenv.Equal(t, name, describeStreams(b.routes), c.want)
	}
}

func TestStreamParentIsTheMostSpecificAttachedListener(t *testing.T) {
	t.Parallel()
	gateway := objecttest.WithSpec(snapshot.GroupKind{Group: gatewayGroup, Kind: "Gateway"}, "shop/g", nil)
	section := func(hostname string, port uint32) *ir.SectionFragment {
		return &ir.SectionFragment{Origin: gateway, Name: hostname, Listener: hostname, Hostname: hostname, Port: port, ReadTLS: true}
	}
	sections := []*ir.SectionFragment{section("a.test", 2), section("*.test", 1), section("*", 1), section("b.test", 1)}
	for name, c := range map[string]struct {
		routes []*ir.TCPRouteFragment
		want   string
	}{"any listener": {nil, "*.test"}, "attached listener": {[]*ir.TCPRouteFragment{{Section: "*"}}, "*"}} {
		b := builderOf(tcpMapping, &ir.Fragments{TCPRoutes: c.routes}, program())
		b.SetFragments(gateway.Ref, &ir.Fragments{Sections: sections})
		got := b.streamParents(exposure{port: 1, match: ir.ChainMatch{ServerNames: []string{"a.test"}, Transport: "tls"},
			stream: &ir.FilterChain{Origins: []ir.Origin{gateway.Ref, {Group: gatewayGroup, Kind: "Gateway", Name: "removed"}}}})
		testenv.Equal(t, name, got, []Parent{{"Gateway", "shop", "g", c.want, 1, "shop/g"}})
	}
}

func TestHTTPParentIsAListenerOrAGateway(t *testing.T) {
	t.Parallel()
	listener := ir.Origin{Group: snapshot.EmissaryGroup, Kind: "Listener", Namespace: "n", Name: "l"}
	set := objecttest.Decode(t, `{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: s, namespace: n1},
  spec: {parentRef: {name: g}, listeners: [{name: a, port: 80, protocol: HTTP}]}}`)
	removed := ir.Origin{Kind: "ListenerSet", Namespace: "n", Name: "removed"}
	b := builderOf(set, &ir.Fragments{Sections: []*ir.SectionFragment{{Origin: set}}}, program())
	for name, c := range map[string]struct {
		host      ir.VirtualHost
		listeners []ir.Origin
		want      []Parent
	}{
		"Listener":            {ir.VirtualHost{Origins: []ir.Origin{ingress.Ref}}, []ir.Origin{ingress.Ref, listener}, []Parent{{"Listener", "n", "l", "l", 80, ""}}},
		"no origins":          {ir.VirtualHost{Listener: "a"}, nil, nil},
		"ListenerSet":         {ir.VirtualHost{Listener: "a", Origins: []ir.Origin{set.Ref}}, nil, []Parent{{"ListenerSet", "n1", "s", "a", 80, "n1/g"}}},
		"removed ListenerSet": {ir.VirtualHost{Listener: "a", Origins: []ir.Origin{removed}}, nil, []Parent{{"ListenerSet", "n", "removed", "a", 80, "n/removed"}}},
	} {
		testenv.Equal(t, name, b.httpParents(&c.host, &binding{port: 80, listener: listenerResource(&ir.Listener{Origins: c.listeners})}), c.want)
	}
}
