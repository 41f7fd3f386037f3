package gateway

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/passwords"
	"github.com/chancery-gateway/chancery/runtime/internal/server/metrics"
	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

func TestShutdownStoresOnlyAcceptedConfiguration(t *testing.T) {
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	for unacknowledged, want := range map[uint64]bool{0: true, 1: false} {
		g := &Gateway{options: Options{Envoy: "envoy", StateDir: t.TempDir()}, server: xds.New(xds.Options{}), metrics: metrics.New("test"), saveDue: make(chan struct{}, 1)}
		g.validation = &validation{gateway: g}
		g.validation.fallback, _ = evaluate.NewFallback(evaluate.FallbackOptions{})
		g.programs.publication = unacknowledged
		g.saveDue <- struct{}{} // an endpoint update
		if err := g.keepLastGood(stopped); err != nil {
			t.Fatal(err)
		}
		if _, err := xds.Load(g.options.StateDir); (err == nil) != want {
			t.Errorf("with %d unacknowledged publications, Load returns %v; want stored = %t", unacknowledged, err, want)
		}
	}
}

func TestVerifierStartsWithTheLastGoodPasswords(t *testing.T) {
	const name, users = "shop/users/data:htpasswd", "ann:$apr1$examples$9SzhCmJLMmQprp/Ix72Lc0\n"
	secret := &tlsv3.Secret{Name: "chancery.passwords/" + name, Type: &tlsv3.Secret_GenericSecret{GenericSecret: &tlsv3.GenericSecret{
		Secret: &corev3.DataSource{Specifier: &corev3.DataSource_InlineBytes{InlineBytes: []byte(users)}}}}}
	value, _ := proto.Marshal(secret)
	earlier := xds.New(xds.Options{})
	earlier.Publish(ir.ResourceSet{ir.TypeSecret: {{Type: ir.TypeSecret, Name: secret.Name, Version: "1", Value: value}}})
	g := &Gateway{options: Options{StateDir: t.TempDir()}, server: xds.New(xds.Options{}), passwords: passwords.New(), log: slog.New(slog.DiscardHandler)}
	if err := xds.Save(g.options.StateDir, earlier.Served()); err != nil {
		t.Fatal(err)
	}
	g.loadLastGood()
	if files, _ := g.passwords.Current(); files[name] != users {
		t.Errorf("the verifier has %q", files)
	}
}

func TestSavePauseGrowsWithTheState(t *testing.T) {
	resource := &ir.Resource{Value: make([]byte, 1<<20)}
	for mib, seconds := range map[int]float64{0: 1, 7: 1, 20: 5, 500: 10} {
		if got := savePause(ir.ResourceSet{ir.TypeListener: slices.Repeat([]*ir.Resource{resource}, mib)}); got.Seconds() != seconds {
			t.Errorf("the pause for %d MiB is %v, want %g s", mib, got, seconds)
		}
	}
}

func TestOnlyChangedResourcesAreSaved(t *testing.T) {
	g := &Gateway{options: Options{StateDir: t.TempDir()}, server: xds.New(xds.Options{}), metrics: metrics.New("test")}
	g.validation = &validation{gateway: g}
	g.validation.fallback, _ = evaluate.NewFallback(evaluate.FallbackOptions{})
	for i, step := range []struct {
		version string
		want    bool
	}{{"1", true}, {"1", false}, {"2", true}, {"1", true}} {
		g.server.Publish(ir.ResourceSet{ir.TypeSecret: {{Type: ir.TypeSecret, Name: "s", Version: step.version}}})
		if _, err := g.saveLastGood(t.Context()); err != nil {
			t.Fatal(err)
		}
		if saved := os.Remove(filepath.Join(g.options.StateDir, "last-good.xds")) == nil; saved != step.want {
			t.Errorf("step %d: saved = %t", i, saved)
		}
	}
}

// savingGateway runs keepLastGood on the clock of a synctest bubble.
type savingGateway struct {
	*Gateway
	t    *testing.T
	stop context.CancelFunc
	// routes is the content of the route configuration, whose size decides the pause between saves.
	routes []byte
}

func startSaving(t *testing.T, routeBytes int) *savingGateway {
	g := &Gateway{options: Options{StateDir: t.TempDir()}, server: xds.New(xds.Options{}), metrics: metrics.New("test"), saveDue: make(chan struct{}, 1)}
	g.validation = &validation{gateway: g}
	g.validation.fallback, _ = evaluate.NewFallback(evaluate.FallbackOptions{})
	ctx, stop := context.WithCancel(t.Context())
	go func() { _ = g.keepLastGood(ctx) }() // It returns only nil.
	return &savingGateway{g, t, stop, make([]byte, routeBytes)}
}

// publish serves the two versions, and lets some time pass.
func (g *savingGateway) publish(routes, endpoints int, then time.Duration) {
	g.server.Publish(ir.ResourceSet{
		ir.TypeRouteConfig: {{Type: ir.TypeRouteConfig, Name: "r", Version: fmt.Sprint(routes), Value: g.routes}},
		ir.TypeEndpoint:    {{Type: ir.TypeEndpoint, Name: "e", Version: fmt.Sprint(endpoints)}},
	})
	wakeup.Signal(g.saveDue)
	time.Sleep(then)
}

// stored returns the versions in the state directory, as "ROUTES/ENDPOINTS".
func (g *savingGateway) stored() string {
	synctest.Wait()
	set, err := xds.Load(g.options.StateDir)
	if err != nil {
		g.t.Fatal(err)
	}
	return set[ir.TypeRouteConfig][0].Version + "/" + set[ir.TypeEndpoint][0].Version
}

func TestEndpointsAloneAreStoredEveryTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startSaving(t, 0)
		var stored []string
		for endpoints := range 25 {
			g.publish(0, endpoints, 900*time.Millisecond)
			stored = append(stored, g.stored())
		}
		testenv.Equal(t, "the saves in 22.5 s", slices.Compact(stored), []string{"0/0", "0/11", "0/22"})

		g.publish(1, 25, time.Second)
		testenv.Same(t, "a second after an edit", g.stored(), "1/25")
		g.publish(1, 26, 2*time.Second)
		testenv.Same(t, "before the shutdown", g.stored(), "1/25")
		g.stop()
		testenv.Same(t, "after the shutdown", g.stored(), "1/26")
	})
}

func TestEndpointsOfALargeStateAreStoredWithinTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startSaving(t, 12<<20) // Its pause of 3 s does not divide 10 s.
		g.publish(0, 0, time.Millisecond)
		g.publish(0, 1, 10*time.Second)
		testenv.Same(t, "stored", g.stored(), "0/1")
	})
}

func TestValidationResultsAreStoredAfterTheFirstCompileAndEveryTenMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		compiled := make(chan struct{})
		var saves atomic.Int64
		go repeatAfter(t.Context(), compiled, resultsPause, func() { saves.Add(1) })
		time.Sleep(time.Hour)
		testenv.Same(t, "saves before the first compile", saves.Load(), 0)
		close(compiled)
		synctest.Wait()
		testenv.Same(t, "saves after it", saves.Load(), 1)
		time.Sleep(29 * time.Minute)
		testenv.Same(t, "saves 29 minutes later", saves.Load(), 3)
	})
}
