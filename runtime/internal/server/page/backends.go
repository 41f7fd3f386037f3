package page

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/responses"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/snapshot"
)

// backendRow has one of Envoy's counters, with the backends and the routes that use it.
type backendRow struct {
	Name          string
	Period, Total responses.Counts
	// SharedWith are the other backends of the counter, as for two Mappings with the same stats_name.
	SharedWith []string
	Routes     someLinks
	routes     []snapshot.Ref
	counter    string
}

// Percent is the share of 5xx responses in the period. It is rounded up, so that a failure never shows as 0.
func (b backendRow) Percent() uint64 {
	all := max(1, b.Period.All, b.Period.Failed)
	return (100*b.Period.Failed + all - 1) / all
}

// HasCounters reports whether the local Envoy has returned its counters.
func (v *view) HasCounters() bool { return v.Responses != nil && v.Responses.Err == nil }

// backendRows returns the backends of the selected routes. Those with the most 5xx responses come first.
func (v *view) backendRows(backends []serving.Backend, selects func(snapshot.Ref) bool) (rows []backendRow) {
	if !v.HasCounters() {
		return nil
	}
	byCounter := map[string][]serving.Backend{}
	for _, b := range backends {
		byCounter[b.Cluster.ObservedName()] = append(byCounter[b.Cluster.ObservedName()], b)
	}
	for counter, users := range byCounter {
		row := backendRow{counter: counter}
		var own, others []string
		for _, b := range users {
			if selects(b.Route) {
				own = listset.Union(own, routetable.BackendName(b.Cluster))
				row.routes = append(row.routes, b.Route)
			} else {
				others = listset.Union(others, routetable.BackendName(b.Cluster))
			}
		}
		if own == nil {
			continue
		}
		others = slices.DeleteFunc(others, func(name string) bool { return slices.Contains(own, name) })
		slices.Sort(own)
		slices.Sort(others)
		slices.SortFunc(row.routes, snapshot.Ref.Compare)
		row.routes = slices.Compact(row.routes)
		row.Name = strings.Join(firstNames(own), ", ")
		row.SharedWith = firstNames(others)
		row.Period, row.Total = v.Responses.Of(counter)
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b backendRow) int {
		byFailures := cmp.Or(cmp.Compare(b.Period.Failed, a.Period.Failed), cmp.Compare(b.Total.Failed, a.Total.Failed))
		return cmp.Or(byFailures, cmp.Compare(a.Name, b.Name), a.routes[0].Compare(b.routes[0]))
	})
	return rows
}

// failingBackends returns the backends with 5xx responses since Envoy's start, and the number of route objects whose backends had
// some in the period. Any visitor starts a new period, so the period alone would hide failures from the next visitor.
func (v *view) failingBackends(s *summary) (listing[backendRow], int) {
	rows := v.backendRows(s.backends, func(r snapshot.Ref) bool { return v.tenant.selects(r) })
	rows = slices.DeleteFunc(rows, func(b backendRow) bool { return b.Total.Failed == 0 })
	routes := map[snapshot.Ref]bool{}
	for _, row := range rows {
		if row.Period.Failed == 0 {
			continue
		}
		for _, ref := range row.routes {
			if _, isRoute := s.states[ref]; isRoute { // and not the policy of an auth server
				routes[ref] = true
			}
		}
	}
	l := cut(v, "backends", rows)
	for i, row := range l.Rows {
		l.Rows[i].Routes = v.someLinks("backends", sources(row.routes))
	}
	return l, len(routes)
}
