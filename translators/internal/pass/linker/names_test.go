package linker

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func platformOf(listeners []*ir.ListenerFragment, hosts []*ir.HostFragment, sections []*ir.SectionFragment) *ir.Fragments {
	o := object("Platform", "gw", "all", nil)
	for _, l := range listeners {
		l.Origin, l.Name, l.HTTP, l.Chain = o, fmt.Sprint(l.Port), true, &ir.HTTPChain{Settings: &ir.HTTPSettings{}}
	}
	for i, h := range hosts {
		h.Origin, h.SNI, h.Insecure = object("Host", "gw", fmt.Sprint(i), nil), h.Domain, ir.InsecureRoute
	}
	for i, s := range sections {
		s.Origin, s.Name, s.Addresses, s.HTTP = o, fmt.Sprint("s", i), []string{"192.0.2.1", "192.0.2.2"}, &ir.HTTPChain{Settings: &ir.HTTPSettings{}}
		if s.ReadTLS {
			s.TLS, s.HTTP3 = &ir.DownstreamTLS{Certificates: []string{"gw/cert"}}, &ir.PortMapping{Port: 443}
		}
	}
	return &ir.Fragments{Listeners: listeners, Hosts: hosts, Sections: sections}
}

// namedRoute returns a route for Hosts if section is "".
func namedRoute(ref snapshot.Ref, section, host string, labels map[string]string) *ir.Fragments {
	f := routeOn(host, 0)
	r := f.Routes[0]
	r.Origin, r.Section, r.Labels = &snapshot.Object{Ref: ref}, section, labels
	r.Group, r.Route.Name = ref.Name, ref.Name
	if section == "" {
		r.Authority = &ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueExact, Value: host}
	}
	return f
}

func TestChangedNamesGiveTheResultOfARebuild(t *testing.T) {
	wide := []string{"*", "*.test", "*.x.test", "a.*", "a.test"}
	names := append([]string{"a.x.test", "b.x.test", "c.x.test", "b.test", "c.test", "d.test", "a.example", "b.example"}, wide...)
	inPlace := 0
	for seed := range uint64(testenv.Effort(10, 100, 1000)) {
		r := rand.New(rand.NewPCG(seed, 2))
		w, warm := &randomInput{rand: r, current: map[snapshot.Ref]*ir.Fragments{}}, New()
		for step := range 60 {
			changes := map[snapshot.Ref]*ir.Fragments{}
			if step == 0 || r.IntN(15) == 0 {
				var hosts []*ir.HostFragment
				var sections []*ir.SectionFragment
				for range 1 + r.IntN(3) {
					hosts = append(hosts, &ir.HostFragment{Domain: pick(r, wide), Select: pick(r, []map[string]string{nil, nil, nil, {"team": "red"}})})
					tls := r.IntN(2)
					sections = append(sections, &ir.SectionFragment{Port: uint32(8000 + tls), ReadTLS: tls == 1, Hostname: pick(r, []string{"*", "*.test", "*.x.test", "a.test"})})
				}
				changes[snapshot.Ref{Kind: "Platform"}] = platformOf([]*ir.ListenerFragment{{Port: 80}}, hosts, sections)
			}
			for range 1 + r.IntN(2) {
				ref := snapshot.Ref{Kind: "Route", Name: fmt.Sprint(r.IntN(16))}
				changes[ref] = pick(r, []*ir.Fragments{nil,
					namedRoute(ref, "", pick(r, names), pick(r, labelSets)), namedRoute(ref, "", pick(r, names[:8]), pick(r, labelSets)),
					namedRoute(ref, pick(r, []string{"s0", "s0", "s1", "s2"}), pick(r, names), nil)})
			}
			var list []Change
			for ref, f := range changes {
				list = append(list, Change{Ref: ref, Old: w.current[ref], New: f})
				w.current[ref] = f
				if f == nil {
					delete(w.current, ref)
				}
			}
			rebuilds, buckets := warm.rebuilds, len(warm.routes.buckets)+len(warm.topology.sets)
			got, cold := render(t, warm.Link(list)), New()
			if want := render(t, cold.Link(w.all())); got != want {
				t.Fatalf("seed %d step %d: warm differs from cold:\n%s", seed, step, cmp.Diff(want, got))
			}
			if len(warm.routes.sets) != len(cold.routes.sets) || len(warm.routes.buckets) != len(cold.routes.buckets) {
				t.Fatalf("seed %d step %d: the linker keeps sets or buckets that are gone", seed, step)
			}
			if warm.rebuilds == rebuilds && buckets != len(warm.routes.buckets)+len(warm.topology.sets) {
				inPlace++
			}
		}
	}
	if inPlace < 50 {
		t.Errorf("only %d steps changed a name without a rebuild", inPlace)
	}
}

func TestNewHostNameKeepsTheTopology(t *testing.T) {
	for _, section := range []string{"", "s0"} {
		l := New()
		changes := []Change{{Ref: snapshot.Ref{Kind: "Platform"},
			New: platformOf([]*ir.ListenerFragment{{Port: 80}}, []*ir.HostFragment{{Domain: "*"}}, []*ir.SectionFragment{{Port: 81, Hostname: "*"}})}}
		for i := range 20 {
			ref := snapshot.Ref{Kind: "Route", Name: fmt.Sprint(i)}
			changes = append(changes, Change{Ref: ref, New: namedRoute(ref, section, fmt.Sprint(i, ".test"), nil)})
		}
		l.Link(changes)
		ref := snapshot.Ref{Kind: "Route", Name: "new"}
		versions := []*ir.Fragments{nil, namedRoute(ref, section, "new.test", nil), namedRoute(ref, section, "renamed.test", nil), nil}
		for i, now := range versions[1:] {
			linked := l.Link([]Change{{Ref: ref, Old: versions[i], New: now}})
			if l.rebuilds != 1 || linked.Groups > 1 {
				t.Errorf("section %q, edit %d: %d topologies were built and %d groups linked", section, i, l.rebuilds, linked.Groups)
			}
		}
	}
}

func TestEqualDefaultListenersKeepTheTopology(t *testing.T) {
	l := New()
	var old *ir.Fragments
	for i, step := range []struct {
		port         uint32
		wantRebuilds int
	}{{80, 1}, {80, 1}, {81, 2}} {
		now := platformOf([]*ir.ListenerFragment{{Port: step.port, Default: true}}, []*ir.HostFragment{{Domain: "*"}}, nil)
		linked := l.Link([]Change{{Ref: snapshot.Ref{Kind: "Platform"}, Old: old, New: now}})
		if port := linked.Program.Listeners[0].Port; l.rebuilds != step.wantRebuilds || port != step.port {
			t.Errorf("step %d: %d topologies were built and the port is %d, want %+v", i, l.rebuilds, port, step)
		}
		old = now
	}
}
