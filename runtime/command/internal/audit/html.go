package audit

import (
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"maps"
	"math"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/grid"
)

//go:embed report.html
var page string

// unfoldedRows is the length from which the HTML report folds a list.
const unfoldedRows = 10

var gridResults = map[string]string{fail: grid.Failing, skipped: grid.Skipped, waived: grid.Waived, pass: grid.Passing}

// htmlReport is a report in the order of its page.
type htmlReport struct {
	*Report
	// Grids and the charts have their first rows, and then those that are folded, if there are any.
	Grids                      []grid.Table
	PolicyCharts, TenantCharts [][]chartRow
	Failed, Passing            []*policyResults

	cells map[cellKey]*cellResults
}

type chartRow struct {
	Name   string
	Totals totals
}

// policyResults is the list of one policy. The gaps that no policy matches have one too.
type policyResults struct {
	Policy string
	Totals totals
	Cells  []*cellResults
}

type cellKey struct {
	team           grid.Team
	policy, result string
}

// cellResults are the results behind one number of the grid. A browser unfolds the list that has the anchor of a link.
type cellResults struct {
	Anchor  string
	Results []result
}

func (r *Report) writeHTML(w io.Writer) error {
	h := &htmlReport{Report: r, PolicyCharts: charts(r.Policies), TenantCharts: charts(r.Tenants), cells: map[cellKey]*cellResults{}}
	h.Failed = h.group(r.Open())
	h.Passing = h.group(r.Passed())
	g := grid.New()
	for _, one := range r.Results {
		if one.Policy != "" {
			g.Add(one.team(), grid.Rule{ID: one.Policy, Enforcement: cmp.Or(string(one.Enforcement), "deny"), OnDeny: one.OnDeny}, gridResults[one.Result])
		}
	}
	for _, teams := range fold(g.Teams()) {
		h.Grids = append(h.Grids, g.Table(teams, math.MaxInt, h))
	}
	functions := template.FuncMap{
		"outcomes":  func() []string { return byUrgency },
		"gridStyle": func() template.CSS { return template.CSS(grid.Style) }, // Chancery's own text
		"isShort":   func(rows int) bool { return rows <= unfoldedRows },
	}
	t := template.Must(template.New("").Funcs(functions).Parse(grid.Template))
	return template.Must(t.Parse(page)).Execute(w, h)
}

func (r result) team() grid.Team { return grid.TeamOf(r.Tenant, r.Namespace) }

// Link implements grid.Linker.
func (h *htmlReport) Link(team grid.Team, rule, result string) string {
	return "#" + h.cells[cellKey{team, rule, result}].Anchor
}

func (h *htmlReport) group(results []result) (lists []*policyResults) {
	byPolicy := map[string]*policyResults{}
	for _, one := range results {
		list := byPolicy[one.Policy]
		if list == nil {
			list = &policyResults{Policy: one.Policy, Totals: totals{}}
			byPolicy[one.Policy] = list
			lists = append(lists, list)
		}
		list.Totals[one.Result]++
		key := cellKey{one.team(), one.Policy, gridResults[one.Result]}
		if h.cells[key] == nil {
			h.cells[key] = &cellResults{Anchor: fmt.Sprint("cell-", len(h.cells))}
			list.Cells = append(list.Cells, h.cells[key])
		}
		h.cells[key].Results = append(h.cells[key].Results, one)
	}
	return lists
}

// charts returns the rows with the most failures first.
func charts(byName map[string]totals) [][]chartRow {
	var rows []chartRow
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		rows = append(rows, chartRow{name, byName[name]})
	}
	slices.SortStableFunc(rows, func(a, b chartRow) int {
		return cmp.Or(b.Totals[fail]-a.Totals[fail], b.Totals[skipped]-a.Totals[skipped])
	})
	return fold(rows)
}

// fold splits a list into its first rows and the others. It omits an empty part.
func fold[T any](all []T) [][]T {
	switch {
	case len(all) == 0:
		return nil
	case len(all) <= unfoldedRows:
		return [][]T{all}
	}
	return [][]T{all[:unfoldedRows], all[unfoldedRows:]}
}
