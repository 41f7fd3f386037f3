package inventory

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
)

// Formats are the names that Write accepts.
var Formats = []string{"text", "wide", "json", "csv"}

// Report is the output of chancery routes, in its JSON form.
type Report struct {
	Version int              `json:"version"`
	Routes  []Route          `json:"routes"`
	Summary *report.Coverage `json:"summary"`
}

const columns = "host ports path match backend access guards addresses tenant object file environments"

func (r Route) cells() []string {
	return []string{r.Host, list(r.Ports), r.Path, list(r.Match), list(r.Backends), r.Access, list(r.Guards), strings.Join(r.Addresses, "; "),
		r.Tenant, r.Object, r.Position, list(r.Environments)}
}

// ForTable returns the route in words for people. In a table, the access "none" would read as "no authentication".
func (r Route) ForTable() Route {
	r.Guards = r.tableGuards
	switch {
	case r.Access == noBackend && r.isRedirect:
		r.Access = "redirect"
	case r.Access == noBackend:
		r.Access = "error"
	case r.Access == public && r.asksOthers:
		r.Access = "partly public"
	}
	return r
}

// WhyUnknown returns the reason for the access "unknown", or "" for another access.
func (r Route) WhyUnknown() string {
	if r.Access != unknown {
		return ""
	}
	return r.whyUnknown
}

// Write sorts the routes, and writes the report in one of the Formats.
func (r *Report) Write(w io.Writer, format string) error {
	slices.SortStableFunc(r.Routes, func(a, b Route) int {
		return cmp.Or(strings.Compare(a.Host, b.Host), strings.Compare(a.Path, b.Path), strings.Compare(a.Object, b.Object))
	})
	w, r = redact.Fields(w, r)
	if format == "json" {
		return reportformat.JSON(w, r)
	}
	if format == "text" {
		_, err := io.WriteString(w, r.narrowTable())
		return err
	}
	rows := [][]string{strings.Fields(columns)}
	for _, route := range r.Routes {
		cells := route.cells()
		if format == "wide" { // CSV keeps its columns, because users compare it between releases.
			cells = append(route.ForTable().cells(), route.Owner)
		}
		rows = append(rows, cells)
	}
	if format == "csv" {
		return reportformat.CSV(w, rows)
	}
	_, err := io.WriteString(w, reportformat.Table(strings.ToUpper(columns)+" OWNER", rows[1:]))
	return err
}

// narrowTable leaves out columns and the health probes, so that a row fits a terminal. It names the ports only where they
// identify a row.
func (r *Report) narrowTable() string {
	routes := slices.DeleteFunc(slices.Clone(r.Routes), func(route Route) bool { return route.isProbe })
	portsOfAlike := map[string][]string{}
	for _, route := range routes {
		key := rowKey(route.narrowCells(""))
		portsOfAlike[key] = append(portsOfAlike[key], list(route.Ports))
	}
	var rows [][]string
	isListed := map[string]bool{}
	for _, route := range routes {
		row, ports := route.narrowCells(""), list(route.Ports)
		differsInPorts := slices.ContainsFunc(portsOfAlike[rowKey(row)], func(other string) bool { return other != ports })
		if route.isStream || differsInPorts {
			row = route.narrowCells(ports)
		}
		key := rowKey(row) // Two routes can differ only in a backend.
		if !isListed[key] {
			rows, isListed[key] = append(rows, row), true
		}
	}
	return reportformat.Table("HOST PORTS PATH MATCH ACCESS GUARDS ADDRESSES OBJECT ENVIRONMENTS", rows)
}

func (r Route) narrowCells(ports string) []string {
	r = r.ForTable()
	access := r.Access
	if access == unknown {
		access += " (" + r.whyUnknown + ")"
	}
	return []string{r.Host, ports, r.Path, list(r.Match), access, list(r.Guards), strings.Join(r.Addresses, "; "),
		r.Object, list(r.Environments)}
}

func rowKey(cells []string) string { return strings.Join(cells, "\n") }

func list(items []string) string { return strings.Join(items, ", ") }
