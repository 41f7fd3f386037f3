package gateway

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/passwords"
	"github.com/chancery-gateway/chancery/runtime/metrics"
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
		if err := g.saveLastGood(t.Context()); err != nil {
			t.Fatal(err)
		}
		if saved := os.Remove(filepath.Join(g.options.StateDir, "last-good.xds")) == nil; saved != step.want {
			t.Errorf("step %d: saved = %t", i, saved)
		}
	}
}
