package gateway

import (
	"context"
	"encoding/json"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/server/page"
)

// pageState returns the data of the diagnostics page: the overview and the compile result.
func (g *Gateway) pageState(ctx context.Context) page.State {
	v := g.overviewWithoutRoutes(ctx)
	e := &v.EnvoyStatus
	s := page.State{
		Version: v.System.Version, Hostname: v.System.Hostname, AmbassadorID: v.System.AmbassadorID, Namespace: v.System.Namespace, SingleNamespace: v.System.SingleNamespace,
		Uptime: time.Since(g.booted).Round(time.Second), Process: string(e.Process.State), EnvoyVersion: e.Version, EnvoyUptime: e.Uptime, EnvoyState: e.State,
		Stale: e.Stale, SinceUpdate: e.SinceUpdate, Result: g.withCurrentEndpoints(g.pipeline.Result()), Findings: g.pipeline.Findings(), Nodes: v.Nodes, Validator: v.Validator, Modules: v.Modules,
	}
	if c := v.Cluster; c != nil {
		s.InCluster, s.ClusterStale = true, time.Duration(c.StaleSeconds)*time.Second
	}
	g.mu.Lock()
	s.RemoteEnvoys = len(v.Nodes)+len(g.connectedPools) > 0
	g.mu.Unlock()
	s.Ready, s.Why = g.isReady(ctx)
	var active struct{ Policies []page.Policy }
	if text, err := json.Marshal(v.Policies); err == nil && json.Unmarshal(text, &active) == nil { // the same data as in the JSON overview
		s.Policies = active.Policies
	}
	s.RecentChanges = v.RecentChanges
	s.LostHosts = g.history.LostHosts()
	s.DashboardURL = g.settings.DashboardURL
	s.Coverage = g.options.Coverage.Report()
	if e.Process.State == supervisor.Running {
		s.Responses = g.responses.Read(ctx, g.adminAddress(), e.Process.Since, time.Now())
	}
	return s
}

// incidents returns the list with which the page starts. It does not read Envoy's counters, which would start a new period on the page.
func (g *Gateway) incidents(v *Overview) []page.Incident {
	return page.Incidents(page.State{
		Namespace: v.System.Namespace, SingleNamespace: v.System.SingleNamespace, InCluster: v.Cluster != nil,
		Result: g.withCurrentEndpoints(g.pipeline.Result()), Findings: g.pipeline.Findings(), LostHosts: g.history.LostHosts(),
	})
}
