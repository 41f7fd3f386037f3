// Package page renders the diagnostics page, /ambassador/v0/diag/, which shows why an object is not served. The page needs no
// scripts or other resources. Every text on it is somebody's input: html/template escapes it.
package page

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	_ "embed" // for the template and its style sheet
	"encoding/base64"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/grid"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/responses"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
	"github.com/chancery-gateway/chancery/xds/validator"
)

// State is what the page shows.
type State struct {
	Version, Hostname, AmbassadorID, Namespace string
	SingleNamespace                            bool
	Uptime                                     time.Duration
	// Ready says whether requests are answered, Why in words.
	Ready bool
	Why   string
	// Process is the state of the Envoy that Chancery runs, EnvoyVersion and EnvoyUptime are "" where it runs none.
	Process, EnvoyVersion, EnvoyUptime, EnvoyState string
	// RemoteEnvoys means that an Envoy is connected to this or another replica.
	RemoteEnvoys bool
	// Stale: what is served is an earlier run's. SinceUpdate is how long ago the configuration was published, "" for never.
	Stale       bool
	SinceUpdate string
	// InCluster is set if objects come from an API server. ClusterStale is how long errors have prevented reading them.
	InCluster    bool
	ClusterStale time.Duration
	// Result is the last compile; nil before the first.
	Result   *translators.Result
	Findings []snapshot.Diagnostic
	// Nodes are the Envoys that are connected; Validator is nil without one.
	Nodes     []xds.NodeStatus
	Validator *validator.Status
	Policies  []Policy
	Modules   []modules.Report
	// Coverage has the objects of the Policies.
	Coverage coverage.Report
	// Responses has the counters of the local Envoy. It is nil without one.
	Responses *responses.Reading
	// DashboardURL is the dashboard with the request counts of all Envoys, or "".
	DashboardURL  string
	RecentChanges recent.List
	// LostHosts are the served hosts that their certificates no longer name.
	LostHosts []certnames.Loss
}

// Policy is one policy in force.
type Policy struct {
	ID, Tenant, Revision, Enforcement, Status, Why string
}

//go:embed page.html
var markup string

//go:embed parts.html
var parts string

//go:embed page.css
var ownStyle string

var style = ownStyle + grid.Style

var shape = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("page").Funcs(template.FuncMap{
		"style": func() template.CSS { return template.CSS(style) }, // our own text, in whole
		"type":  shortType,
		"list":  func(all []string) string { return strings.Join(all, ", ") },
		"short": func(digest string) string { d := strings.TrimPrefix(digest, "sha256:"); return d[:min(12, len(d))] },
		"age":   func(t time.Time) string { return time.Since(t).Round(time.Second).String() },
		"day":   func(t time.Time) string { return t.UTC().Format(time.DateOnly) },
		"clock": func(t time.Time) string { return t.UTC().Format("15:04:05") },
		"date":  func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") },
	}).Parse(strings.TrimSpace(grid.Template) + parts + markup))
})

// policy lets the browser use the style sheet within the page, send the page's own forms, and nothing else.
var policy = func() string {
	sum := sha256.Sum256([]byte(style))
	return "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
}()

// Handler answers with the page, of the state at that moment.
func Handler(state func(ctx context.Context) State) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var b bytes.Buffer
		if err := shape().Execute(&b, compose(state(r.Context()), r.URL.Query())); err != nil {
			http.Error(w, "cannot render the page: "+err.Error()+"; ?json=true has the same content", http.StatusInternalServerError)
			return
		}
		h := w.Header()
		h.Set("Content-Type", "text/html; charset=utf-8")
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-store")
		_, _ = w.Write(b.Bytes()) // the client went away; nobody is left to be told
	})
}

// view is the state as the template wants it. With a Tenant, it has only that tenant's objects and counts.
type view struct {
	State
	// View is the only section on the page, or "" for the overview.
	View                string
	Tenant, Query, Host string
	// OnlyPublic selects the routes of `chancery routes --public`.
	OnlyPublic bool

	Errors, Warnings, Infos int
	Counts                  []count
	// Summary is nil before the first compile.
	Summary       *summary
	Grid          teamGrid
	FirstPolicies []policyRow
	FirstErrors   []finding
	Changes       listing[recent.Change]

	Ask        ask
	AllTenants []*tenantRow
	Tenants    listing[*tenantRow]
	Isolated   bool
	Listed     listing[finding]
	PolicyRows listing[policyRow]
	Exceptions listing[exceptionRow]
	ModuleRows listing[translatorRow]
	Routes     routeList
	NodeRows   listing[xds.NodeStatus]
	Stuck      []refusal
	// These are nil unless the query names an object or a policy.
	Object  *object
	Matched *matchedObjects

	query  url.Values
	tenant tenantFilter
	// foundDiagnostics counts those that match the search. Listed has one row for equal ones.
	foundDiagnostics int
	// searchesHost is set if the routes were selected by a host in the search.
	searchesHost bool
	// These are nil before the first compile.
	describer *plan.Describer
	clusters  map[string]*ir.Cluster
}

type count struct {
	What string
	N    int
}

// String counts in words: "1 route", "2 routes".
func (c count) String() string {
	if c.N == 1 {
		return "1 " + c.What
	}
	return strconv.Itoa(c.N) + " " + c.What + "s"
}

// refusal is a resource that an Envoy does not take.
type refusal struct {
	Node, Type, Text string
	Names            []string
	Origins          []snapshot.Ref
}

func compose(s State, q url.Values) *view {
	s.Findings = salvage.WithNames(s.Findings)
	v := &view{State: s, View: viewOf(q), Ask: read(q), query: q,
		Tenant: q.Get("tenant"), Query: strings.TrimSpace(q.Get("q")), Host: strings.ToLower(strings.TrimSpace(q.Get("host")))}
	v.OnlyPublic = q.Get("access") == "public"
	v.tenant.name = v.Tenant
	if s.Result != nil {
		v.tenant.grants = s.Result.Intermediate.Grants
	}
	selected := slices.DeleteFunc(slices.Clone(s.Findings), func(d snapshot.Diagnostic) bool { return !v.tenant.selects(d.Object) })
	v.addDiagnostics(selected)
	policies := v.policyRows(selected)
	v.PolicyRows = cut(v, "policies", policies)
	v.FirstPolicies = head(policies, summaryPolicies)
	v.Grid = v.teamGrid(policies)
	v.Matched = v.listMatched(policies)
	v.ModuleRows = cut(v, "modules", translatorRows(s.Modules, s.Findings))
	v.addNodeRows()
	v.addChanges()
	if s.Result == nil || s.Result.Program == nil {
		return v
	}
	v.describer = plan.New(s.Result)
	v.clusters = map[string]*ir.Cluster{}
	for _, c := range s.Result.Program.Clusters {
		v.clusters[c.Name] = c
	}
	v.Counts = v.countNodes()
	v.addTenants()
	v.Exceptions = cut(v, "exceptions", v.exceptionRows(time.Now()))
	if s.Result.Admitted != nil {
		v.Summary = v.summarize()
	}
	if v.Shows("routes") {
		v.Routes = v.findRoutes()
	}
	v.answer()
	if name := strings.TrimSpace(q.Get("object")); name != "" {
		v.Object = v.follow(name, policies)
	}
	return v
}

// addChanges lists the recent changes that the selected tenant may see.
func (v *view) addChanges() {
	list := v.RecentChanges
	if v.Tenant != "" {
		list = list.ForTenant(v.Tenant)
	}
	v.Changes = cut(v, "changes", list.Changes)
	if v.View == "" {
		v.Changes.Rows = list.Newest(sections["changes"].first)
	}
}

// addNodeRows lists the Envoy proxies, and the resources that those on the page reject. Proxies that reject any come first.
func (v *view) addNodeRows() {
	acceptsAll := func(n xds.NodeStatus) bool {
		return !slices.ContainsFunc(n.Types, func(t xds.TypeStatus) bool { return len(t.Refused) > 0 })
	}
	v.NodeRows = cut(v, "envoys", moveToEnd(v.Nodes, acceptsAll))
	for _, n := range v.NodeRows.Rows {
		for _, t := range n.Types {
			for _, r := range t.Refused {
				v.Stuck = append(v.Stuck, refusal{n.ID, t.Type, r.Text, r.Names, r.Origins})
			}
		}
	}
	if v.View == "" {
		v.Stuck = head(v.Stuck, summaryErrors)
	}
}

// countNodes counts the program, or the part of it that has the selected tenant's routes.
func (v *view) countNodes() []count {
	p := v.Result.Program
	hosts, routes, clusters := 0, 0, map[string]bool{}
	for _, config := range p.RouteConfigs {
		for _, h := range config.VirtualHosts {
			before := routes
			for _, r := range h.Routes {
				if !v.tenant.selects(r.Origins...) {
					continue
				}
				routes++
				for _, c := range cmp.Or(r.Forward, &ir.Forward{}).Clusters {
					clusters[c.Cluster] = true
				}
			}
			if routes > before || v.Tenant == "" {
				hosts++
			}
		}
	}
	if v.Tenant != "" {
		return []count{{"virtual host", hosts}, {"route", routes}, {"cluster", len(clusters)}}
	}
	return []count{{"listener", len(p.Listeners)}, {"virtual host", hosts}, {"route", routes}, {"cluster", len(p.Clusters)},
		{"endpoint set", len(p.EndpointSets)}, {"secret", len(p.Secrets)}}
}

// shortType returns the last word of a type URL.
func shortType(url string) string { return url[strings.LastIndexByte(url, '.')+1:] }
