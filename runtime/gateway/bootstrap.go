package gateway

import (
	"context"
	"encoding/json"
	"path/filepath"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot/statefile"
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
		return saved, nil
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
