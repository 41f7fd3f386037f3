// Package inventory lists the routes that an input serves, with their guards, for `chancery routes` and the diagnostics page. The list
// has no header, query or claim value, because those can be credentials.
package inventory

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The values of Route.Access.
const (
	public        = "public"
	authenticated = "authenticated"
	unknown       = "unknown"
	// noBackend is that of a redirect or error response.
	noBackend = "none"
)

const failsClosed = "fails closed"

// Route is one row of the list, in its JSON form.
type Route struct {
	Host  string   `json:"host"`
	Ports []string `json:"ports,omitempty"`
	Path  string   `json:"path,omitempty"`
	// Match has the conditions in addition to a prefix of whole segments.
	Match     []string `json:"match,omitempty"`
	Backends  []string `json:"backends,omitempty"`
	Access    string   `json:"access"`
	Guards    []string `json:"guards,omitempty"`
	Addresses []string `json:"addresses,omitempty"`
	Tenant    string   `json:"tenant,omitempty"`
	Owner     string   `json:"owner,omitempty"`
	Object    string   `json:"object"`
	Position  string   `json:"position,omitempty"`
	// Environments is set if the input has several.
	Environments []string `json:"environments,omitempty"`

	ref snapshot.Ref
	// compiled is the first of the HTTP routes that share the row, or nil.
	compiled *ir.Route
	// These fields affect only the text format.
	whyUnknown        string
	isProbe, isStream bool
	// These fields affect only the tables, text and wide. Programs read Access and Guards, so their values cannot change.
	tableGuards []string
	// isRedirect tells a redirect from an error response, and asksOthers is set if only some addresses skip an authentication.
	isRedirect, asksOthers bool
}

// MayBePublic reports whether a client without credentials can get content from the route, or whether that is unknown.
func (r Route) MayBePublic() bool { return r.Access == public || r.Access == unknown }

// Ref returns the object that a user wrote for the route.
func (r Route) Ref() snapshot.Ref { return r.ref }

// Compiled returns an HTTP route of the row. It is nil for a stream, and for an object without a route.
func (r Route) Compiled() *ir.Route { return r.compiled }

// Hosts returns the host patterns of the row. A stream or an invalid object can have several.
func (r Route) Hosts() []string { return strings.Split(r.Host, ", ") }

// IsProbe reports whether the route is one of the gateway's health probes.
func (r Route) IsProbe() bool { return r.isProbe }

// Input is a compile result of a command or of a running gateway.
type Input struct {
	*translators.Result
	// Admitter may be nil.
	Admitter *policies.Admitter
	// Installed has the route objects that belong to the installation.
	Installed map[snapshot.Ref]bool
	// Unchecked has the route objects whose guards may differ from the program's, and Gaps the reasons. A gateway has neither.
	Unchecked map[snapshot.Ref]bool
	Gaps      []snapshot.Diagnostic
}

// lister makes the rows of one environment.
type lister struct {
	Input
	program *ir.Program
	// patchedBy names a translator for each route on whose way a patch can remove a guard.
	patchedBy map[patchedRoute]string
	// problems names a gap or error of each object that has one.
	problems map[snapshot.Ref]string
}

// List returns the routes of a result.
func List(in Input) []Route {
	l := lister{Input: in, program: in.Effective(), problems: problemsOf(in)}
	l.patchedBy = patchedRoutes(xdswrites.NewIndex(in.Result), l.program)
	rows := slices.Concat(l.httpRoutes(), l.streams())
	return append(rows, l.missingFrom(rows)...)
}

func problemsOf(in Input) map[snapshot.Ref]string {
	problems := map[snapshot.Ref]string{}
	for _, d := range in.Diagnostics {
		if d.Severity == snapshot.Error {
			problems[d.Object] = cmp.Or(problems[d.Object], "error "+d.Code.ID)
		}
	}
	for _, g := range in.Gaps {
		problems[g.Object] = cmp.Or(problems[g.Object], "not checked: "+g.Code.ID)
	}
	return problems
}

// ByObject returns the result of List by the objects that users wrote.
func ByObject(in Input) map[snapshot.Ref][]Route {
	routes := map[snapshot.Ref][]Route{}
	for _, r := range List(in) {
		routes[r.ref] = append(routes[r.ref], r)
	}
	return routes
}

var protocols = map[string]string{"clear text": "http", "TLS": "https", "HTTP/3": "http3"}

func (l lister) httpRoutes() (rows []Route) {
	type placement struct {
		route *ir.Route
		chain *ir.FilterChain
	}
	keys, described := map[placement]string{}, map[string]Route{}
	key := func(r *ir.Route, chains []*ir.FilterChain) string {
		at := placement{r, chains[0]}
		if keys[at] == "" {
			row := l.httpRoute(r, at.chain)
			keys[at] = strings.Join(row.cells(), "\n")
			described[keys[at]] = row
		}
		return keys[at]
	}
	for _, host := range routetable.Hosts(reachable(l.program, key), key) {
		for _, shared := range host.Rows {
			row := described[key(shared.Route, shared.Chains[0])]
			row.Host = host.Domains[0]
			for _, port := range shared.Ports {
				row.Ports = append(row.Ports, fmt.Sprint(protocols[port.Transport], ":", port.Number))
			}
			rows = append(rows, row)
		}
	}
	return rows
}

func (l lister) httpRoute(r *ir.Route, chain *ir.FilterChain) Route {
	row := Route{Path: r.Match.Path, Match: conditions(&r.Match), compiled: r, isProbe: r.Role == ir.RoleProbe}
	row.setGuards(ir.GuardsOf(chain, r))
	switch {
	case r.Forward != nil:
		row.Backends = l.backendsAndMirrors(r.Forward)
	case r.Redirect != nil:
		row.Backends, row.Access = []string{fmt.Sprint("redirect ", r.Redirect.Code)}, noBackend
		row.isRedirect = true
	case r.Blocking() == ir.FailedClosed: // A previous version or another gateway can be serving the route.
		row.Backends, row.Access = []string{fmt.Sprint("closed ", r.Direct.Status)}, unknown
		row.whyUnknown = failsClosed
	case r.Direct != nil:
		row.Backends = []string{fmt.Sprint("response ", r.Direct.Status)}
		if r.Direct.Status >= http.StatusMultipleChoices {
			row.Access = noBackend
			row.isRedirect = r.Direct.Status < http.StatusBadRequest
		}
	}
	return l.withObject(row, cmp.Or(r.Origins...), r)
}

func conditions(m *ir.Match) (out []string) {
	if m.PathKind == ir.PathExact || m.PathKind == ir.PathRegex {
		out = append(out, string(m.PathKind))
	}
	if m.PathKind == ir.PathPrefix && !strings.HasSuffix(m.Path, "/") {
		out = append(out, "string prefix")
	}
	if m.IgnoreCase {
		out = append(out, "any case")
	}
	for _, h := range m.Headers {
		switch {
		case h.Name == ":method" && h.Kind == ir.ValueExact && !h.Invert:
			out = append(out, h.Value)
		case h.SupportsWithin():
		case h.Cause == ir.CauseOverlap:
			for path := range strings.SplitSeq(h.Within, ir.WithinSeparator) {
				out = append(out, "within "+path)
			}
		case h.Name == ir.HostHeader: // The row has its host.
		case h.Invert: // A row names the headers that a request needs, whoever has written the condition.
		default:
			out = append(out, "header "+h.Name)
		}
	}
	for _, q := range m.Query {
		out = append(out, "query "+q.Name)
	}
	return out
}

// backendsAndMirrors returns nil if f is nil.
func (l lister) backendsAndMirrors(f *ir.Forward) []string {
	if f == nil {
		return nil
	}
	names := l.backends(f.Clusters)
	for _, m := range f.Mirrors {
		names = append(names, "mirror "+routetable.BackendName(ir.Find(l.program.Clusters, m.Cluster)))
	}
	return names
}

func (l lister) backends(clusters []ir.WeightedCluster) (names []string) {
	for _, c := range clusters {
		names = append(names, routetable.BackendName(ir.Find(l.program.Clusters, c.Cluster)))
	}
	return names
}

func (l lister) streams() (rows []Route) {
	for _, listener := range l.program.Listeners {
		for _, c := range listener.Chains {
			if c.TCP == nil {
				continue
			}
			protocol := "tcp:"
			if listener.UDP {
				protocol = "udp:"
			} else if c.TLS != nil || c.Match.Transport == "tls" {
				protocol = "tls:"
			}
			row := Route{Host: cmp.Or(strings.Join(c.Match.ServerNames, ", "), "*"), Ports: []string{fmt.Sprint(protocol, listener.Port)}, Backends: l.backends(c.TCP.Clusters)}
			row.isStream = true
			row.setGuards(ir.GuardsOf(c, nil))
			origins := c.RouteOrigins(listener)
			if access.ClosesConnections(c) {
				row.Backends, row.Access = []string{"closed"}, unknown
				row.whyUnknown = failsClosed
				origins = slices.DeleteFunc(slices.Clone(origins), func(o ir.Origin) bool { return !o.IsRoute() })
			} else if len(origins) == 0 {
				origins = []ir.Origin{cmp.Or(c.Origins...)}
			}
			for _, origin := range origins {
				rows = append(rows, l.withObject(row, origin, nil))
			}
		}
	}
	return rows
}

// missingFrom returns rows for the unchecked or invalid route objects that have none, sorted by object.
func (l lister) missingFrom(listed []Route) (rows []Route) {
	hasRow, positions := map[snapshot.Ref]bool{}, map[snapshot.Ref]string{}
	for _, row := range listed {
		hasRow[row.ref] = true
	}
	for ref := range l.Unchecked {
		positions[ref] = ""
	}
	for _, d := range l.Diagnostics {
		isInvalid := d.Severity == snapshot.Error && l.Installed[d.Object]
		if isInvalid || l.Unchecked[d.Object] {
			positions[d.Object] = d.Position.String() // An unreadable object is not in the snapshot.
		}
	}
	for ref, position := range positions {
		row := l.withObject(Route{Access: unknown, Position: position}, ref, nil)
		row.Host = strings.Join(slices.Compact(hostnames.Of(l.get(ref))), ", ")
		if !hasRow[row.ref] {
			rows = append(rows, row)
		}
	}
	// The diagnostics page divides the list into pages, so each request must get the same order.
	slices.SortFunc(rows, func(a, b Route) int { return strings.Compare(a.Object, b.Object) })
	return rows
}

func (l lister) withObject(row Route, origin snapshot.Ref, r *ir.Route) Route {
	row.ref = routetable.WrittenOrigins(l.Admitted, []ir.Origin{origin})[0]
	row.Object = row.ref.String()
	row.Tenant = l.Admitter.Tenant(row.ref.Namespace)
	row.Owner = l.Admitter.TenantOwner(row.ref.Namespace)
	if o := l.get(row.ref); o != nil {
		row.Position = o.Root().Source.Position.String()
	}
	problem := cmp.Or(l.problems[row.ref], l.problems[origin])
	switch {
	case l.Unchecked[origin], l.Unchecked[row.ref]:
		row.Access, row.whyUnknown = unknown, cmp.Or(problem, "not translated")
	case l.patchedBy[patchedRoute{origin, r}] != "" && row.Access == authenticated:
		row.Access, row.whyUnknown = unknown, "patched by translator "+l.patchedBy[patchedRoute{origin, r}]
	case row.Access == unknown:
		row.whyUnknown = cmp.Or(problem, row.whyUnknown)
	}
	return row
}

func (l lister) get(ref snapshot.Ref) *snapshot.Object {
	return l.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
}
