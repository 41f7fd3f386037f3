package gateway

import (
	"context"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/heap"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/server/health"
	"github.com/chancery-gateway/chancery/runtime/internal/server/page"
	"github.com/chancery-gateway/chancery/runtime/internal/server/watt"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/xds"
	"github.com/chancery-gateway/chancery/xds/validator"
)

// Overview is the content of /ambassador/v0/diag/?json=true: the applicable keys of Emissary, and Chancery's own.
type Overview struct {
	System struct {
		Version         string `json:"version"`
		Hostname        string `json:"hostname"`
		AmbassadorID    string `json:"ambassador_id"`
		Namespace       string `json:"ambassador_namespace"`
		SingleNamespace bool   `json:"single_namespace"`
		BootTime        string `json:"boot_time"`
	} `json:"system"`
	EnvoyStatus struct {
		Alive  bool   `json:"alive"`
		Ready  bool   `json:"ready"`
		State  string `json:"state,omitempty"`
		Uptime string `json:"uptime,omitempty"`
		// Stale is set while an earlier run's last known good configuration is served, because nothing has been compiled yet.
		Stale       bool              `json:"stale,omitempty"`
		SinceUpdate string            `json:"since_update,omitempty"`
		Version     string            `json:"version,omitempty"`
		Process     supervisor.Status `json:"process"`
	} `json:"envoy_status"`
	// Cluster is nil if the objects come from files.
	Cluster *ClusterStatus `json:"api_server,omitempty"`
	// Validator is the status of the Envoy that validates configuration before it is served; nil without one.
	Validator *validator.Status `json:"validator,omitempty"`
	// Errors are pairs of an object, in Emissary's format "name.namespace.1", and an error message.
	Errors   [][2]string             `json:"errors"`
	Routes   []RouteInfo             `json:"route_info"`
	Clusters map[string]*ClusterInfo `json:"cluster_info"`
	// Nodes are the connected Envoy proxies.
	Nodes       []xds.NodeStatus `json:"nodes"`
	Diagnostics []report.Finding `json:"diagnostics"`
	// Policies lists the active policies and their revisions.
	Policies any `json:"policies,omitempty"`
	// Modules are the WebAssembly modules, each with its stages.
	Modules []modules.Report `json:"modules,omitempty"`
	// RecentChanges are those that this replica has seen.
	RecentChanges recent.List `json:"recent_changes"`
	// Incidents are the causes that fail or endanger requests now.
	Incidents []page.Incident `json:"incidents"`
	// Heap is nil unless a local Envoy has returned its statistics. Only its JSON form is stable.
	Heap *heap.Reading `json:"envoy_heap,omitempty"`
	// Suggestions name the settings that would suit this configuration.
	Suggestions []string `json:"suggestions,omitempty"`
}

func (g *Gateway) handler(shutdown *health.Shutdown) http.Handler {
	handler := health.New(health.Options{
		Alive: isAlive, Ready: g.isReady, Shutdown: shutdown, OwnMetrics: g.writeOwnMetrics,
		Metrics:     func(ctx context.Context, w io.Writer) error { return g.writeMetrics(ctx, w, "") },
		UsedMetrics: func(ctx context.Context, w io.Writer) error { return g.writeMetrics(ctx, w, "?usedonly") },
		Overview:    func(ctx context.Context) any { return g.overview(ctx) }, Page: page.Handler(g.pageState),
		Local: func() bool {
			r := g.pipeline.Result()
			return r == nil || r.Program.Bootstrap == nil || r.Program.Bootstrap.LocalDiagnostics
		},
	})
	token, err := makeOperatorToken(g.settings.StateDir, g.log)
	if err != nil {
		g.log.Warn("operator commands are unavailable", "error", err)
	}
	mux := http.NewServeMux()
	mux.Handle("/", handler)
	if g.options.Modules != nil {
		mux.Handle("POST /ambassador/v0/modules/{action}", operatorOnly(token, g.options.Modules))
	}
	if g.options.Posted != nil {
		mux.Handle("POST "+watt.Path, health.Internal(g.options.Posted))
	}
	if g.options.PolicyActions != nil {
		mux.Handle("POST /ambassador/v0/policies/{action}", operatorOnly(token, g.options.PolicyActions))
	}
	return mux
}

// overviewWithoutRoutes returns the parts of the overview that are cheap even for a large configuration.
func (g *Gateway) overviewWithoutRoutes(ctx context.Context) *Overview {
	v := &Overview{Errors: [][2]string{}, Routes: []RouteInfo{}, Clusters: map[string]*ClusterInfo{}, Nodes: g.server.Status()}
	if v.Nodes == nil {
		v.Nodes = []xds.NodeStatus{}
	}
	v.System.Version, v.System.AmbassadorID, v.System.Namespace = g.options.Version, g.settings.AmbassadorID, g.settings.Namespace
	v.System.SingleNamespace = g.settings.SingleNamespace
	v.System.Hostname, _ = os.Hostname() // "" if unknown
	v.System.BootTime = g.booted.UTC().Format(time.RFC3339)
	v.Cluster = g.clusterStatus()
	v.RecentChanges = g.history.List()
	e := &v.EnvoyStatus
	status, version, ok := g.envoyProcess()
	e.Process, e.Version = status, version
	e.Ready, _ = g.isReady(ctx)
	e.Stale = g.stale.Load()
	if ok && status.State == supervisor.Running {
		e.State = g.envoyState(ctx)
		e.Alive = e.State != ""
		e.Uptime = time.Since(status.Since).Round(time.Second).String()
	}
	if at := g.updated.Load(); at > 0 {
		e.SinceUpdate = time.Since(time.Unix(0, at)).Round(time.Second).String()
	}
	if g.validation.enabled {
		s := g.validation.status()
		v.Validator = &s
	}
	if g.options.Policies != nil {
		v.Policies = g.options.Policies()
	}
	if g.options.Modules != nil {
		v.Modules = g.options.Modules.Reports()
	}
	return v
}

func (g *Gateway) overview(ctx context.Context) *Overview {
	started := time.Now()
	v := g.overviewWithoutRoutes(ctx)
	diagnostics := g.pipeline.Findings()
	v.Diagnostics = report.NewDocument(diagnostics).Diagnostics
	for _, d := range diagnostics {
		if d.Severity == snapshot.Error {
			v.Errors = append(v.Errors, [2]string{emissaryKey(d.Object), d.Message})
		}
	}
	if r := g.pipeline.Result(); r != nil {
		v.describeProgram(r, g.server.Served())
		v.Suggestions = suggestIncrementalListeners(r.Program, v.Nodes)
		if v.EnvoyStatus.Alive {
			v.Heap = g.readHeap(ctx, r)
		}
	}
	v.Incidents = g.incidents(v)
	g.metrics.Stage("diagnostics", time.Since(started))
	return v
}

// emissaryKey names an object as Emissary's diagnostics do.
func emissaryKey(r snapshot.Ref) string {
	if r.Name == "" {
		return "-global-"
	}
	return strings.Trim(r.Name+"."+r.Namespace, ".") + ".1"
}
