package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/server/health"
)

func (p *proxy) handler(shutdown *health.Shutdown) http.Handler {
	probes := health.New(health.Options{
		Alive: isAlive, Ready: p.isReady, Shutdown: shutdown, OwnMetrics: p.writeOwnMetrics,
		Metrics:     func(ctx context.Context, w io.Writer) error { return p.writeMetrics(ctx, w, "") },
		UsedMetrics: func(ctx context.Context, w io.Writer) error { return p.writeMetrics(ctx, w, "?usedonly") },
	})
	mux := http.NewServeMux()
	for _, path := range []string{"/ambassador/v0/check_alive", "/ambassador/v0/check_ready", "/metrics"} {
		mux.Handle(path, probes)
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "This is an Envoy pod. The control plane pods serve diagnostics.", http.StatusNotFound)
	})
	return mux
}

func (p *proxy) status() supervisor.Status {
	if child := p.child.Load(); child != nil {
		return child.Status()
	}
	return supervisor.Status{State: supervisor.Waiting}
}

// isReady does not depend on the control plane once the running Envoy process has a configuration.
func (p *proxy) isReady(ctx context.Context) (bool, string) {
	status := p.status()
	switch {
	case p.stopping():
		return false, reasonShutdown
	case status.State == supervisor.Waiting:
		return false, "waiting for the control plane"
	case status.State != supervisor.Running:
		return false, "Envoy is not running"
	}
	if files, _ := p.passwords.Current(); files == nil {
		return false, "waiting for the password files of the control plane"
	}
	unready := probeEnvoy(ctx, p.Settings)
	if pid := int64(status.PID); p.configured.Load() != pid {
		if unready != "" || !p.hasConfiguration(ctx) {
			return false, "waiting for Envoy to accept its first configuration"
		}
		p.configured.Store(pid)
	}
	return unready == "", cmp.Or(unready, "Envoy is ready")
}

// hasConfiguration is false for an Envoy that finished its startup only by rejecting every listener, or by timing out on routes
// after it lost the control plane.
func (p *proxy) hasConfiguration(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	resp, err := get(ctx, "http://"+loopback(p.Settings.AdminPort)+"/stats?format=json&filter="+url.QueryEscape(`^(control_plane|listener_manager)\.`))
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	var body struct {
		Stats []struct {
			Name  string
			Value any
		}
	}
	if json.NewDecoder(resp.Body).Decode(&body) != nil {
		return false
	}
	stats := map[string]float64{}
	for _, s := range body.Stats {
		stats[s.Name], _ = s.Value.(float64)
	}
	const staticListeners = 1
	return stats["control_plane.connected_state"] == 1 &&
		(stats["listener_manager.lds.update_success"] > 0 || stats["listener_manager.total_listeners_active"] > staticListeners)
}

func (p *proxy) writeOwnMetrics(w io.Writer) error {
	ready, _ := p.isReady(context.Background())
	status, number, usage := p.status(), map[bool]int{true: 1}, p.memory.Usage()
	_, err := fmt.Fprintf(w, `# TYPE chancery_ready gauge
chancery_ready %d
# TYPE chancery_envoy_up gauge
chancery_envoy_up %d
# TYPE chancery_envoy_restarts gauge
chancery_envoy_restarts %d
# TYPE chancery_container_memory_used_bytes gauge
chancery_container_memory_used_bytes %d
# TYPE chancery_container_memory_limit_bytes gauge
chancery_container_memory_limit_bytes %d
# TYPE chancery_log_lines_dropped_total counter
chancery_log_lines_dropped_total %d
`, number[ready], number[status.State == supervisor.Running], status.Restarts, usage.Used, usage.Limit, p.LogQueue.Dropped())
	return err
}

func (p *proxy) writeMetrics(ctx context.Context, w io.Writer, query string) error {
	if err := p.writeOwnMetrics(w); err != nil || p.status().PID == 0 {
		return err
	}
	return copyEnvoyMetrics(ctx, w, p.Settings, query)
}
