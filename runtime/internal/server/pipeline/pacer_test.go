package pipeline

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

// These tests run on synctest's virtual clock, so their counts do not depend on the machine.
const (
	compileTime = 10 * time.Millisecond
	ackTime     = 30 * time.Millisecond
)

type slowCompiler struct{ Compiler }

func (c slowCompiler) Compile(s *snapshot.Snapshot) *translators.Result {
	time.Sleep(compileTime)
	return c.Compiler.Compile(s)
}

// pacedFixture is a running pipeline with the real compiler and xDS server.
type pacedFixture struct {
	*Pipeline
	t       *testing.T
	server  *xds.Server
	current *snapshot.Snapshot
	pushes  atomic.Int64
	silent  atomic.Bool // Envoy does not ACK
}

func startPaced(t *testing.T, maxDelay time.Duration, silent bool) *pacedFixture {
	f := &pacedFixture{t: t, server: xds.New(xds.Options{}), current: snapshot.Empty()}
	f.silent.Store(silent)
	o := options(nil)
	o.Publisher, o.MaxDelay = f.server, maxDelay
	o.NewCompiler = func() Compiler {
		return slowCompiler{translators.New(translators.Options{FrontEnds: []translators.FrontEnd{emissary.New(emissary.Options{})}})}
	}
	o.Published = func(_ *translators.Result, publication uint64) { f.pushes.Add(int64(min(publication, 1))) }
	o.Acknowledged = func(ctx context.Context, _ uint64) error {
		ack := time.After(ackTime)
		if f.silent.Load() {
			ack = nil
		}
		select {
		case <-ack:
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	f.Pipeline = New(o)
	go f.Run(t.Context())
	f.apply(object("getambassador.io/v3alpha1", "Listener", `"spec":{"port":8080,"protocol":"HTTP","securityModel":"XFP","hostBinding":{"namespace":{"from":"ALL"}}}`),
		route(0), service("http"), slice("http", `"10.0.0.1"`))
	pass(time.Minute)
	f.pushes.Store(0)
	return f
}

func object(version, kind, body string) string {
	return fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":"web","namespace":"default","labels":{"kubernetes.io/service-name":"web"}},%s}`, version, kind, body)
}

func route(n int) string {
	return object("getambassador.io/v3alpha1", "Mapping", fmt.Sprintf(`"spec":{"hostname":"*","prefix":"/%d/","service":"web","resolver":"endpoint"}`, n))
}

func service(port string) string {
	return object("v1", "Service", fmt.Sprintf(`"spec":{"ports":[{"name":%q,"port":80}]}`, port))
}

func slice(port, addresses string) string {
	return object("discovery.k8s.io/v1", "EndpointSlice", fmt.Sprintf(`"addressType":"IPv4","ports":[{"name":%q,"port":80}],"endpoints":[{"addresses":[%s]}]`, port, addresses))
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (f *pacedFixture) apply(documents ...string) {
	for _, text := range documents {
		o, found := api.Decode([]byte(text), snapshot.Source{}, nil)
		if o == nil {
			f.t.Fatal(found)
		}
		f.current = f.current.Derive([]*snapshot.Object{o}, nil, nil)
	}
	f.Deliver(f.current)
	synctest.Wait()
}

func (f *pacedFixture) expect(pushes int64, addresses string) {
	f.t.Helper()
	var served []string
	for _, r := range f.server.Served()[ir.TypeEndpoint] {
		served = append(served, regexp.MustCompile(`10\.0\.0\.\d`).FindAllString(string(r.Value), -1)...)
	}
	if got := strings.Join(served, " "); f.pushes.Load() != pushes || got != addresses {
		f.t.Errorf("%d pushes and endpoints %q, want %d and %q", f.pushes.Load(), got, pushes, addresses)
	}
}

func TestBackToBackChangesDoNotWait(t *testing.T) {
	for silent, gap := range map[bool]time.Duration{false: ackTime, true: 0} {
		synctest.Test(t, func(t *testing.T) {
			f := startPaced(t, time.Second, silent)
			for i := 1; i <= 20; i++ {
				f.apply(route(i))
				pass(compileTime)
				f.expect(int64(i), "10.0.0.1")
				pass(gap)
			}
		})
	}
}

func TestFloodCoalesces(t *testing.T) {
	for _, c := range []struct {
		name     string
		maxDelay time.Duration
		silent   bool
		pushes   int64
	}{
		{"paced by ACK and cost", time.Second, false, 8},
		{"without an Envoy", time.Second, true, 20},
		{"bounded by the maximum delay", 50 * time.Millisecond, false, 19},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := startPaced(t, c.maxDelay, c.silent)
				for i := range 1000 {
					f.apply(route(i + 1))
					pass(time.Millisecond + time.Nanosecond) // never at the same instant as another event
				}
				pass(c.maxDelay + 2*compileTime)
				f.expect(c.pushes, "10.0.0.1")
				if f.Result().Snapshot != f.current {
					t.Error("the last change is not published")
				}
			})
		})
	}
}

func TestMissingACKDelaysRoutesBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPaced(t, time.Hour, false)
		f.silent.Store(true)
		f.apply(route(1))
		pass(compileTime)
		f.apply(route(2))
		pass(ackWaitFactor * ackTime)
		f.expect(1, "10.0.0.1")
		pass(compileTime)
		f.expect(2, "10.0.0.1")
	})
}

func TestEndpointsOvertakeRoutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPaced(t, time.Second, false)
		f.apply(route(1), slice("http", `"10.0.0.2"`)) // with a route
		f.expect(0, "10.0.0.2")
		f.apply(route(2))
		f.apply(slice("http", `"10.0.0.3"`)) // during a compile, behind a queued route
		f.expect(0, "10.0.0.3")
		pass(compileTime) // the older result does not bring back its endpoints
		f.expect(1, "10.0.0.3")
		f.apply(slice("http", `"10.0.0.4"`)) // while the route waits for the ACK
		f.expect(1, "10.0.0.4")
		pass(time.Minute)
		f.expect(2, "10.0.0.4")

		f.apply(service("renamed"), slice("renamed", `"10.0.0.5"`)) // the old port has no endpoints in the new slice
		f.expect(2, "10.0.0.4")
		pass(time.Minute)
		f.expect(3, "10.0.0.5")

		f.apply(route(3), slice("renamed", ""))
		f.apply(slice("renamed", `"10.0.0.6"`))
		f.expect(3, "10.0.0.6")
		f.apply(slice("renamed", "")) // back to the state that is being compiled
		pass(time.Minute)
		f.expect(4, "")
	})
}
