package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/runtime/internal/server/health"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

const reasonShutdown = "Chancery is shutting down"

// lacksListeners is false for nil, which is the result before the first compile.
func lacksListeners(r *translators.Result) bool { return r != nil && len(r.Program.Listeners) == 0 }

func hasInputErrors(r *translators.Result) bool {
	return r.Errors() > 0 || slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == manifest.SyntaxYAML })
}

// awaitsFirstListener reports whether no other replica serves listeners. An unready pod would then protect no traffic, and only
// remove an endpoint of the admission webhook. It is false outside a cluster.
func (g *Gateway) awaitsFirstListener() bool {
	peers, known := g.knownPeers()
	return known && !slices.ContainsFunc(peers, replicas.Status.ServesListeners)
}

// probeEnvoy returns why Envoy is not ready, or "". It uses the ready listener, which unlike the admin interface keeps responding
// during configuration updates.
func probeEnvoy(ctx context.Context, s *settings.Settings) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	resp, err := get(ctx, "http://"+loopback(s.ReadyPort)+"/ready")
	if err != nil {
		return "Envoy does not respond on its ready port"
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "Envoy is not ready: " + resp.Status
	}
	return ""
}

// awaitingEnvoy returns why Envoy has no usable first configuration, or "" if it has one.
func (g *Gateway) awaitingEnvoy(ctx context.Context) string {
	poll, cancel := context.WithCancel(ctx)
	cancel() // poll without waiting
	err := g.server.Acknowledged(poll, 1)
	if refusal, ok := errors.AsType[*xds.Refusal](err); ok {
		if i := slices.IndexFunc(refusal.NACKs, g.blocksReadiness); i >= 0 {
			// The probe is public, so Envoy's error message goes only to the log.
			return fmt.Sprintf("Envoy rejected a part of the first configuration (%s); see the log", refusal.NACKs[i].Type)
		}
	} else if err != nil {
		return "waiting for Envoy to acknowledge the first configuration"
	}
	return ""
}

// blocksReadiness reports whether a NACK leaves Envoy without more than some tenants' listeners, clusters or guards.
func (g *Gateway) blocksReadiness(n xds.NACK) bool {
	if n.Fallback {
		return false
	}
	separable := n.Type == ir.TypeListener || n.Type == ir.TypeCluster || n.Type == ir.TypeExtension
	if !separable || len(n.Names) >= len(g.server.Served()[n.Type]) {
		return true
	}
	platform := append(g.settings.PlatformNamespaces(), "")
	return slices.ContainsFunc(n.Origins, func(o ir.Origin) bool { return slices.Contains(platform, o.Namespace) })
}

// logReadiness logs why the process is not ready: when the reason changes, and then once a minute.
func logReadiness(ctx context.Context, log *slog.Logger, isReady health.Probe) {
	var logged string
	var at time.Time
	for delay.Sleep(ctx, 5*time.Second) {
		switch ready, reason := isReady(ctx); {
		case ctx.Err() != nil:
			return
		case ready && logged != "":
			log.Info("the readiness check passes")
			logged = ""
		case !ready && (reason != logged || time.Since(at) >= time.Minute):
			log.Warn("not ready", "reason", reason)
			logged, at = reason, time.Now()
		}
	}
}
