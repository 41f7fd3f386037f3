package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"time"

	bootstrapv3 "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot/statefile"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// firstCompileWait is how long to wait for the first compile before Envoy starts with the previous run's configuration. The source
// may be unavailable for a long time.
const firstCompileWait = 2 * time.Second

// savedBootstrap is Envoy's bootstrap as it is stored for the next run.
type savedBootstrap struct {
	// ADS is the xDS address in the bootstrap. A run with another address cannot use it.
	ADS       string          `json:"ads"`
	Bootstrap json.RawMessage `json:"bootstrap"`
}

var bootstrapFormat = statefile.Format{Name: "last bootstrap", Version: 1, Layout: statefile.JSONMember}

func (g *Gateway) bootstrapFile() string {
	return filepath.Join(g.options.StateDir, "last-bootstrap.json")
}

// initialBootstrap returns the bootstrap with which Envoy starts. It comes from the first compile, or from the previous run if
// that compile is late and the last known good configuration is being served. It returns nil if ctx ends.
func (g *Gateway) initialBootstrap(ctx context.Context) ([]byte, error) {
	var timeout <-chan time.Time
	saved := g.loadBootstrap()
	if saved != nil {
		timeout = time.After(firstCompileWait)
	}
	select {
	case <-ctx.Done():
		return nil, nil
	case <-timeout:
		g.log.Warn("nothing has been compiled yet; starting Envoy with the last known good configuration")
		return g.withCurrentLimits(ctx, saved)
	case <-g.firstPublished:
	}
	g.statsd.await(ctx)
	data, err := g.bootstrapOf(g.pipeline.Result())
	if err != nil {
		return nil, err
	}
	g.saveBootstrap(data)
	return data, nil
}

// withCurrentLimits gives a stored bootstrap the overload manager of this run. The settings or the binary may have changed, and
// Envoy 1.36 does not start with the overload actions of 1.40.
func (g *Gateway) withCurrentLimits(ctx context.Context, saved []byte) ([]byte, error) {
	var b bootstrapv3.Bootstrap
	if err := protojson.Unmarshal(saved, &b); err != nil {
		return nil, fmt.Errorf("parse Envoy's bootstrap: %w", err)
	}
	if b.OverloadManager == nil {
		return saved, nil // Its admin interface and ready listener are not exempt from limits.
	}
	stored := &ir.Bootstrap{}
	for _, layer := range b.GetLayeredRuntime().GetLayers() {
		stored.Runtime = layer.GetStaticLayer().AsMap() // The only layer can have a connection limit.
	}
	version, _ := supervisor.Version(ctx, g.options.Envoy) // checkEnvoyVersion reports a binary that does not run.
	local := g.settings.LocalBootstrap(&ir.Program{Bootstrap: stored, EnvoyVersion: version})
	current, err := envoy.Bootstrap(local, envoy.BootstrapOptions{})
	if err != nil {
		return nil, err
	}
	b.OverloadManager = current.OverloadManager
	var out bytes.Buffer
	err = envoy.WriteBootstrap(&out, &b)
	return out.Bytes(), err
}

// loadBootstrap returns the previous run's bootstrap if it can be used with the last known good configuration, or nil.
func (g *Gateway) loadBootstrap() []byte {
	if !g.stale.Load() {
		return nil
	}
	saved, err := statefile.ReadJSON[savedBootstrap](bootstrapFormat, g.bootstrapFile())
	if statefile.IsDamaged(err) {
		g.log.Warn("cannot use the previous bootstrap; Envoy starts after the first compile", "error", err)
	}
	if err != nil || saved.ADS != g.addresses.ADS.String() {
		return nil
	}
	return saved.Bootstrap
}

// saveBootstrap stores the bootstrap of the running Envoy. After a failure, keepLastGood reports the error and retries.
func (g *Gateway) saveBootstrap(data []byte) {
	g.bootstrapMu.Lock()
	g.unsavedBootstrap = data
	g.bootstrapMu.Unlock()
	if g.writeBootstrap() != nil {
		wakeup.Signal(g.saveDue)
	}
}

// writeBootstrap writes the last argument of saveBootstrap, unless it is stored already.
func (g *Gateway) writeBootstrap() error {
	g.bootstrapMu.Lock()
	defer g.bootstrapMu.Unlock()
	if g.unsavedBootstrap == nil {
		return nil
	}
	err := bootstrapFormat.WriteJSON(g.bootstrapFile(), savedBootstrap{ADS: g.addresses.ADS.String(), Bootstrap: g.unsavedBootstrap})
	if err == nil {
		g.unsavedBootstrap = nil
	}
	return err
}
