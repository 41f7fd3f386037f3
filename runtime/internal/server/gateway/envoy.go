package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/proof"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

// supervise runs Envoy until ctx ends. It starts after the first publication, or earlier with the last known good configuration.
func (g *Gateway) supervise(ctx context.Context) error {
	bootstrap, err := g.initialBootstrap(ctx)
	if bootstrap == nil || err != nil {
		return err
	}
	secured, err := g.secureBootstrap(bootstrap)
	if err != nil {
		return err
	}
	o := supervisorOptions(g.settings)
	o.Path, o.Bootstrap, o.Dir, o.Outlives = g.options.Envoy, secured, g.options.StateDir, g.settings.EnvoyOutlives
	o.Stdout, o.Log = g.options.EnvoyOutput, g.log
	child := supervisor.New(o)
	g.mu.Lock()
	g.supervisor, g.runningBootstrap = child, bootstrap
	g.mu.Unlock()
	g.checkBootstrapSoon()
	return child.Run(ctx)
}

// hasOrphan reports whether the Envoy of an earlier run still serves. A shutdown does not interrupt it, because that must stop the Envoy.
func (g *Gateway) hasOrphan(ctx context.Context) bool {
	return g.options.Envoy != "" && g.settings.EnvoyOutlives && supervisor.Alive(context.WithoutCancel(ctx), g.adminAddress())
}

// stopOrphan stops the Envoy of an earlier run after a shutdown. The supervisor does that only once it has adopted the Envoy, so not
// before the first compile, or while the Envoy is too busy to respond.
func (g *Gateway) stopOrphan(ctx context.Context) {
	if ctx.Err() == nil {
		return // Chancery has failed, and Envoy is meant to outlive that.
	}
	o := supervisorOptions(g.settings)
	o.Log = g.log
	supervisor.New(o).StopOrphan(context.Cause(ctx))
}

func supervisorOptions(s *settings.Settings) supervisor.Options {
	return supervisor.Options{
		Variables: s.EnvoyVariables(), AdminAddress: loopback(s.AdminPort), ReadyAddress: loopback(s.ReadyPort),
		Concurrency: s.EnvoyConcurrency, BaseID: s.EnvoyBaseID, LogLevel: s.EnvoyLogLevel,
		DrainTime: s.DrainTime, Delay: s.ShutdownDelay, Grace: s.ShutdownGrace,
	}
}

// checkEnvoyVersion records the version of the binary, and reports a diagnostic if it is too old.
func (g *Gateway) checkEnvoyVersion(ctx context.Context) error {
	if g.options.Envoy == "" {
		return nil
	}
	version, err := supervisor.Version(ctx, g.options.Envoy)
	if err != nil {
		return err
	}
	g.mu.Lock()
	g.envoyVersion = version
	g.mu.Unlock()
	if !supervisor.Supported(version) {
		g.pipeline.Add("version", []snapshot.Diagnostic{{Severity: snapshot.Warning, Code: proof.Outdated,
			Message: fmt.Sprintf("%s is Envoy %s", g.options.Envoy, version), Help: "use Envoy 1.36 or later"}})
	}
	return nil
}

// envoyProcess returns the state and version of the supervised Envoy. ok is false if there is none.
func (g *Gateway) envoyProcess() (status supervisor.Status, version string, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.options.Envoy == "" {
		return supervisor.Status{State: supervisor.Unwanted}, "", false
	}
	if g.supervisor == nil {
		return supervisor.Status{State: supervisor.Waiting}, "", false
	}
	return g.supervisor.Status(), g.envoyVersion, true
}

func (g *Gateway) adminAddress() string { return loopback(g.settings.AdminPort) }

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// onSent records how long an xDS response waited to be sent.
func (g *Gateway) onSent(s xds.Sent) {
	if s.Type == ir.TypeEndpoint {
		g.metrics.Stage("send-endpoints", s.Waited)
		return
	}
	g.metrics.Stage("send", s.Waited)
}

// onACKChange wakes followACKs. A positive took is recorded as the latency of an ACK.
func (g *Gateway) onACKChange(took time.Duration) {
	if took > 0 {
		g.metrics.Stage("acknowledge", took)
	}
	wakeup.Signal(g.acksChanged)
}

// followACKs updates the diagnostics that depend on the connected proxies: open NACKs, missing password verifiers and old
// versions. It then advances the acknowledged statuses.
func (g *Gateway) followACKs(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-g.acksChanged:
		}
		var found []snapshot.Diagnostic
		s := snapshot.Empty()
		if r := g.pipeline.Result(); r != nil {
			s = r.Snapshot
		}
		nodes := g.server.Status()
		for _, node := range nodes {
			for _, t := range node.Types {
				for _, n := range t.Refused {
					help := "Envoy keeps serving its previous configuration"
					found = append(found, proof.Diagnostics(proof.NotAccepted, n.Text, help, g.blame(&n), s)...)
				}
			}
		}
		if len(found) == 0 {
			g.markAccepted(ctx)
		}
		found = append(found, withoutVerifier(nodes, g.pipeline.Result())...)
		g.pipeline.Add("xDS acknowledgements", snapshot.SortDiagnostics(append(found, versionDiagnostics(nodes, s)...)))
		g.updateConnectedPools(nodes)
		g.advanceStatuses(ctx)
	}
}

// validateBootstrap runs Envoy's validation once at start-up. It covers the bootstrap, which the validator does not check, and
// without a validator also the whole first configuration.
func (g *Gateway) validateBootstrap(ctx context.Context) error {
	if g.options.Envoy == "" {
		return nil
	}
	select {
	case <-ctx.Done():
		return nil
	case <-g.firstPublished:
	}
	r := g.pipeline.Result()
	var static bytes.Buffer
	resources := r.Resources
	if g.validation.enabled {
		resources = nil
	}
	if err := envoy.WriteStatic(&static, g.settings.Bootstrap(r.Program), resources); err != nil {
		g.log.Warn("cannot validate with Envoy", "error", err)
		return nil
	}
	started := time.Now()
	rejection, err := proof.Validate(ctx, g.options.Envoy, static.Bytes(), os.TempDir())
	g.metrics.Stage("validate", time.Since(started))
	switch {
	case ctx.Err() != nil:
	case err != nil:
		g.log.Warn("cannot validate with Envoy", "error", err)
	case rejection != "":
		g.pipeline.Add("proof", proof.Diagnostics(proof.Refused, rejection, "", proof.About(rejection, r.Resources), r.Snapshot))
	}
	return nil
}

// get sends a GET request to one of Envoy's loopback ports.
func get(ctx context.Context, url string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	return http.DefaultClient.Do(r)
}

// isReady implements check_ready.
func (g *Gateway) isReady(ctx context.Context) (bool, string) {
	r := g.pipeline.Result()
	switch {
	case g.stopping.Load():
		return false, reasonShutdown
	case r == nil && !g.stale.Load():
		return false, "waiting for the first configuration"
	case lacksListeners(r) && hasInputErrors(r) && !g.awaitsFirstListener():
		return false, "nothing can be served: the input has errors and no usable listener"
	}
	if g.options.FleetTLS != nil {
		if _, err := g.options.FleetTLS(); err != nil {
			return false, err.Error()
		}
	}
	if g.options.Envoy == "" {
		return true, "Chancery is ready; it runs no Envoy"
	}
	if !g.acked.Load() {
		if reason := g.awaitingEnvoy(ctx); reason != "" {
			return false, reason
		}
		g.acked.Store(true)
	}
	if reason := probeEnvoy(ctx, g.settings); reason != "" {
		return false, reason
	}
	if g.stale.Load() {
		return true, "Envoy is ready, with the last known good configuration of an earlier run; nothing has been compiled yet"
	}
	return true, "Chancery and Envoy are ready"
}

// isAlive implements check_alive. A stalled pipeline, a bad configuration or a busy Envoy is no reason to restart the pod, which
// would stop the Envoy that still serves.
func isAlive(context.Context) (bool, string) {
	return true, "Chancery is alive"
}

// notifyReady calls Options.Ready once the readiness check passes.
func (g *Gateway) notifyReady(ctx context.Context) {
	for {
		if ok, _ := g.isReady(ctx); ok {
			g.options.Ready(g.addresses)
			return
		}
		if !delay.Sleep(ctx, 50*time.Millisecond) {
			return
		}
	}
}

// writeOwnMetrics writes Chancery's metrics.
func (g *Gateway) writeOwnMetrics(w io.Writer) error {
	status, _, ok := g.envoyProcess()
	g.metrics.Envoy(ok && status.State == supervisor.Running, status.Restarts)
	return g.metrics.Write(w)
}

// writeMetrics writes Chancery's metrics, followed by Envoy's.
func (g *Gateway) writeMetrics(ctx context.Context, w io.Writer, query string) error {
	status, _, ok := g.envoyProcess()
	if err := g.writeOwnMetrics(w); err != nil {
		return err
	}
	if !ok || status.State != supervisor.Running {
		return nil
	}
	return copyEnvoyMetrics(ctx, w, g.settings, query)
}

func copyEnvoyMetrics(ctx context.Context, w io.Writer, s *settings.Settings, query string) error {
	bounded, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	resp, err := get(bounded, "http://"+loopback(s.AdminPort)+"/stats/prometheus"+query)
	if err != nil {
		return fmt.Errorf("read Envoy's metrics: %w", err)
	}
	defer resp.Body.Close()
	_, err = io.Copy(w, resp.Body)
	return err
}

// serverInfo is the used part of Envoy's /server_info.
type serverInfo struct {
	State string `json:"state"`
}

// envoyState returns the state from Envoy's admin interface, or "" if that does not respond.
func (g *Gateway) envoyState(ctx context.Context) string {
	bounded, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	resp, err := get(bounded, "http://"+g.adminAddress()+"/server_info")
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	var info serverInfo
	if json.NewDecoder(resp.Body).Decode(&info) != nil {
		return ""
	}
	return info.State
}
