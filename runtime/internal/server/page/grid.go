package page

import (
	"cmp"
	"math"
	"net/url"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/grid"
	"github.com/chancery-gateway/chancery/snapshot"
)

// summaryRules is the number of columns that fit the page's width.
const summaryRules = 7

// teamGrid is the grid with the pager of its teams.
type teamGrid struct {
	grid.Table
	pager
}

// cellLinks leads from a cell to the view "matched".
type cellLinks struct{}

// Link implements grid.Linker.
func (cellLinks) Link(team grid.Team, rule, result string) string {
	q := url.Values{"policy": {rule}, "result": {result}, "tenant": {team.Tenant}}
	if team.Tenant == "" {
		q = url.Values{"policy": {rule}, "result": {result}, "namespace": {team.Namespace}}
	}
	return "?" + q.Encode() + "#matched"
}

func (v *view) teamGrid(policies []policyRow) teamGrid {
	g := grid.New()
	for _, p := range policies {
		for _, s := range p.Bar {
			for _, o := range s.Objects {
				g.Add(v.tenant.team(o.Ref), p.Rule(), s.Name)
			}
		}
	}
	teams, maxRules := cut(v, "grid", g.Teams()), math.MaxInt
	if v.View == "" {
		maxRules = summaryRules
	}
	return teamGrid{g.Table(teams.Rows, maxRules, cellLinks{}), teams.pager}
}

// exceptionRow is a PolicyException.
type exceptionRow struct {
	*api.Exception
	Name, Target      source
	Expired, Expiring bool
}

// expiryNotice is the time before its expiry from which an exception is marked.
const expiryNotice = 7 * 24 * time.Hour

// exceptionRows returns the exceptions for the selected tenant's objects, in the order of their expiry.
func (v *view) exceptionRows(now time.Time) (rows []exceptionRow) {
	admitter := coverage.AdmitterOf(v.Result)
	if admitter == nil {
		return nil
	}
	for _, x := range admitter.Exceptions() {
		t := x.Spec.Target
		target := snapshot.Ref{Kind: t.Kind, Namespace: t.Namespace, Name: t.Name}
		if !v.tenant.selects(target, x.Object.Ref) {
			continue
		}
		row := exceptionRow{Exception: x, Name: sourceOf(x.Object.Ref), Target: sourceOf(target)}
		if t.Name == "*" {
			row.Target.Link = cellLinks{}.Link(v.tenant.team(target), x.Spec.Policy, grid.Waived)
		}
		row.Expired = !now.Before(x.Expiry)
		row.Expiring = x.Expiry.Sub(now) <= expiryNotice
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b exceptionRow) int {
		return cmp.Or(a.Expiry.Compare(b.Expiry), a.Object.Ref.Compare(b.Object.Ref))
	})
	return rows
}
