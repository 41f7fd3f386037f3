// Package grid arranges policy results in a table of teams and rules, for the diagnostics page and the HTML audit.
package grid

import (
	"cmp"
	_ "embed" // for the template and its style sheet
	"maps"
	"slices"
)

// Template defines the HTML template "grid" for a Table.
//
//go:embed grid.html
var Template string

// Style is the style sheet of Template. The page must define its color variables.
//
//go:embed grid.css
var Style string

// The results of a rule for an object.
const (
	Failing = "failing"
	Skipped = "skipped"
	Waived  = "waived"
	Passing = "passing"
)

// Team is a Tenant, or a namespace that has none. The zero value holds the objects that have neither.
type Team struct{ Tenant, Namespace string }

// TeamOf returns the team of an object. tenant may be empty.
func TeamOf(tenant, namespace string) Team {
	if tenant != "" {
		return Team{Tenant: tenant}
	}
	return Team{Namespace: namespace}
}

// String returns the label of the team's row.
func (t Team) String() string {
	if t.Namespace != "" {
		return "namespace " + t.Namespace
	}
	return cmp.Or(t.Tenant, "no tenant")
}

// Rule is a policy with its stage.
type Rule struct{ ID, Enforcement, OnDeny string }

// OnlyReports reports whether an object that fails the rule is still served.
func (r Rule) OnlyReports() bool { return r.Enforcement != "deny" || r.OnDeny == "report" }

// counts has the number of objects for each result.
type counts map[string]int

func (c counts) compareUrgency(other counts) int {
	return cmp.Or(other[Failing]-c[Failing], other[Skipped]-c[Skipped])
}

// Linker returns the URL of the objects that have a result.
type Linker interface {
	Link(team Team, rule, result string) string
}

// Grid counts results.
type Grid struct {
	cells  map[Team]map[string]counts
	byTeam map[Team]counts
	rules  map[string]Rule
}

// New returns an empty grid.
func New() *Grid {
	return &Grid{cells: map[Team]map[string]counts{}, byTeam: map[Team]counts{}, rules: map[string]Rule{}}
}

// Add counts one object.
func (g *Grid) Add(team Team, rule Rule, result string) {
	if g.cells[team] == nil {
		g.cells[team] = map[string]counts{}
		g.byTeam[team] = counts{}
	}
	if g.cells[team][rule.ID] == nil {
		g.cells[team][rule.ID] = counts{}
	}
	g.cells[team][rule.ID][result]++
	g.byTeam[team][result]++
	g.rules[rule.ID] = rule
}

// Teams returns all teams. Those with the most failing objects come first.
func (g *Grid) Teams() []Team {
	return slices.SortedFunc(maps.Keys(g.byTeam), func(a, b Team) int {
		return cmp.Or(g.byTeam[a].compareUrgency(g.byTeam[b]), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Tenant, b.Tenant))
	})
}

// Table is the grid of some teams. MoreRules counts their rules that have no column.
type Table struct {
	Rules     []Rule
	Rows      []Row
	MoreRules int
}

// Row has a cell for each of the table's rules.
type Row struct {
	Team  Team
	Cells []Cell
}

// Cell is empty if the rule checks no object of the team. Otherwise its first part gives it its color.
type Cell []Part

// Part is the number of objects that have one result. IsMost means that they are at least half of the cell's objects.
type Part struct {
	Result, Link string
	Objects      int
	IsMost       bool
	// OnlyReports is that of the cell's rule.
	OnlyReports bool
}

// Table returns the rows of the teams, with at most maxRules of the rules that check them. Those that fail most come first.
func (g *Grid) Table(teams []Team, maxRules int, links Linker) Table {
	byRule := map[string]counts{}
	for _, team := range teams {
		for id, c := range g.cells[team] {
			byRule[id] = counts{Failing: byRule[id][Failing] + c[Failing], Skipped: byRule[id][Skipped] + c[Skipped]}
		}
	}
	ids := slices.SortedFunc(maps.Keys(byRule), func(a, b string) int { return cmp.Or(byRule[a].compareUrgency(byRule[b]), cmp.Compare(a, b)) })
	t := Table{MoreRules: max(0, len(ids)-maxRules)}
	for _, id := range ids[:len(ids)-t.MoreRules] {
		t.Rules = append(t.Rules, g.rules[id])
	}
	for _, team := range teams {
		row := Row{Team: team}
		for _, rule := range t.Rules {
			row.Cells = append(row.Cells, g.cell(team, rule.ID, links))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

func (g *Grid) cell(team Team, rule string, links Linker) (cell Cell) {
	c := g.cells[team][rule]
	all := c[Failing] + c[Skipped] + c[Waived] + c[Passing]
	shown := []string{Failing, Skipped}
	if c[Failing]+c[Skipped] == 0 {
		shown = []string{Waived, Passing}
	}
	for _, result := range shown {
		if n := c[result]; n > 0 {
			cell = append(cell, Part{Result: result, Link: links.Link(team, rule, result), Objects: n, IsMost: 2*n >= all, OnlyReports: g.rules[rule].OnlyReports()})
		}
	}
	return cell
}
