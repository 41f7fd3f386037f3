package simulator

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestIndexChangesNoTrace(t *testing.T) {
	t.Parallel()
	g := &generator{Rand: rand.New(rand.NewPCG(1, 29)), backends: []uint32{1, 2, 3, 4}}
	p := g.program(100, nil, nil)
	var index Index
	for _, l := range p.Listeners {
		for range 100 {
			r := g.request(l)
			r.Brief = true
			if got, want := index.Simulate(p, r), Simulate(p, r); !reflect.DeepEqual(got, want) {
				t.Fatalf("%s:\n got %+v\nwant %+v", r, got, want)
			}
			if got, want := hostRank(&index, p, r, l), hostRank(nil, p, r, l); got != want {
				t.Fatalf("%s: the host has rank %d, want %d", r, got, want)
			}
		}
	}
}

func TestIndexReadsOnlyTheRoutesOfTheHostAndPath(t *testing.T) {
	t.Parallel()
	var routes []*ir.Route
	for i := range 100 {
		onHost := prefixMatch("/")
		onHost.Headers = []ir.ValueMatch{{Name: ir.HostHeader, Kind: ir.ValuePrefix, Value: fmt.Sprintf("h%d.test:", i), IgnoreCase: true}}
		routes = append(routes, &ir.Route{Match: prefixMatch(fmt.Sprintf("/App/%d/", i))}, &ir.Route{Match: onHost})
	}
	index := Index{routes: map[*ir.VirtualHost]*ir.PathIndex[string]{}}
	got := index.candidates(&ir.VirtualHost{Routes: routes}, &normalizedRequest{authority: "H3.test:80", path: "/App/7/cart"})
	testenv.Equal(t, "routes", got, []*ir.Route{routes[7], routes[14]})
}

func TestIndexChoosesAListenerByTheChainsAndConditionsOfOneHost(t *testing.T) {
	t.Parallel()
	listener, vhost := &ir.Listener{}, &ir.VirtualHost{}
	onHost := func(kind ir.ValueKind, value string) *ir.Route {
		return &ir.Route{Match: ir.Match{Headers: []ir.ValueMatch{{Name: ir.HostHeader, Kind: kind, Value: value}}}}
	}
	for i := range 100 {
		name := fmt.Sprintf("h%d.test", i)
		listener.Chains = append(listener.Chains, &ir.FilterChain{Match: ir.ChainMatch{ServerNames: []string{name}}})
		vhost.Routes = append(vhost.Routes, onHost(ir.ValueExact, name))
	}
	vhost.Routes = append(vhost.Routes, onHost(ir.ValueRegex, `h\d\.test`))
	var index Index
	index.Simulate(nil, Request{Brief: true})
	testenv.Equal(t, "chains", index.chainsWithName(listener, "h3.test"), listener.Chains[3:4])
	want := []*ir.ValueMatch{&vhost.Routes[3].Match.Headers[0], &vhost.Routes[100].Match.Headers[0]}
	testenv.Equal(t, "conditions", index.hostConditions(vhost, "h3.test"), want)
}
