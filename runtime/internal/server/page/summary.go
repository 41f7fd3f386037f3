package page

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/grid"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
)

// These bounds keep the summary within two screens.
const summaryPolicies, summaryErrors = 5, 3

// routeState is what the gateway does with the requests of a route object.
type routeState int

const (
	served routeState = iota
	degraded
	denied
	closed
	inactive
	numStates
)

var stateNames = [numStates]string{"served", "degraded", "denied", "closed", "inactive"}

// routeCounts has the number of route objects in each state.
type routeCounts struct {
	Team    grid.Team
	ByState [numStates]int
	// Failing counts the routes that are not fully served.
	Total, Failing int
}

// Served counts the routes that serve any requests.
func (c *routeCounts) Served() int { return c.ByState[served] + c.ByState[degraded] }

// Healthy counts the routes without a known problem.
func (c *routeCounts) Healthy() int { return c.ByState[served] }

func (c *routeCounts) add(state routeState) {
	c.ByState[state]++
	c.Total++
	if state != served {
		c.Failing++
	}
}

// summary opens the page.
type summary struct {
	All routeCounts
	// Teams starts with those that serve the smallest share of their routes.
	Teams listing[*routeCounts]
	// Incidents fail or endanger requests now.
	Incidents listing[incidentRow]
	// Failing are the routes that are not fully served, with or without an incident.
	Failing listing[source]
	// Backends have returned 5xx since Envoy's start. RoutesWith5xx counts the routes of those that did so in the period.
	Backends      listing[backendRow]
	RoutesWith5xx int

	// These include all tenants.
	states    map[snapshot.Ref]routeState
	backends  []serving.Backend
	incidents []serving.Incident
	tracker   *serving.Tracker
}

// stateOf returns the name of the worst state of the objects, or "" if none is a route of this installation.
func (s *summary) stateOf(refs []snapshot.Ref) (name string) {
	worst := served
	for _, ref := range refs {
		if state, isRoute := s.states[ref]; isRoute {
			worst = max(worst, state)
			name = stateNames[worst]
		}
	}
	return name
}

// causes returns the reasons why a route object is not fully served.
func (s *summary) causes(o *snapshot.Object) (messages []string) {
	if s.states[o.Ref] == served {
		return nil
	}
	problem := s.tracker.Problem(o)
	if problem.Message != "" {
		messages = append(messages, problem.Message)
	}
	if problem.Reason == serving.Closed || problem.Reason == serving.BackendNotFound { // Its incident has the same cause.
		return messages
	}
	for _, x := range s.incidents {
		if slices.Contains(x.Routes, o.Ref) {
			messages = append(messages, x.Text())
		}
	}
	return messages
}

// isFailing reports whether the object is a route that is not fully served. s may be nil.
func (s *summary) isFailing(ref snapshot.Ref) bool { return s != nil && s.states[ref] != served }

func (s *State) newTracker() *serving.Tracker {
	tracker := &serving.Tracker{Unredacted: true, Watched: s.hasAllServices, LostHosts: s.LostHosts}
	tracker.Update(s.Result, s.Findings)
	return tracker
}

func (v *view) summarize() *summary {
	tracker := v.newTracker()
	states, incidents := routeStates(&v.State, tracker)
	s, byTeam := &summary{states: states, backends: tracker.Backends(), incidents: incidents, tracker: tracker}, map[grid.Team]*routeCounts{}
	s.Incidents = cut(v, "incidents", v.incidentRows(slices.Concat(removals(v.Findings, states, incidents), incidents)))
	s.Backends, s.RoutesWith5xx = v.failingBackends(s)
	var failing []snapshot.Ref
	for ref, state := range states {
		if !v.tenant.selects(ref) {
			continue
		}
		s.All.add(state)
		team := v.tenant.team(ref)
		if byTeam[team] == nil {
			byTeam[team] = &routeCounts{Team: team}
		}
		byTeam[team].add(state)
		if state != served {
			failing = append(failing, ref)
		}
	}
	slices.SortFunc(failing, snapshot.Ref.Compare)
	s.Failing = cut(v, "failing", sources(failing))
	rows := slices.SortedFunc(maps.Values(byTeam), func(a, b *routeCounts) int {
		byServedShare := cmp.Compare(a.Served()*b.Total, b.Served()*a.Total)
		return cmp.Or(byServedShare, cmp.Compare(b.Failing, a.Failing), cmp.Compare(a.Team.String(), b.Team.String()))
	})
	s.Teams = cut(v, "summary", rows)
	return s
}

// routeStates returns the state of each route object of this installation, and their incidents.
func routeStates(gateway *State, tracker *serving.Tracker) (map[snapshot.Ref]routeState, []serving.Incident) {
	r, diagnostics := gateway.Result, gateway.Findings
	states := map[snapshot.Ref]routeState{}
	reported, isDenied := map[snapshot.Ref]bool{}, map[snapshot.Ref]bool{}
	for _, d := range diagnostics {
		if d.Severity == snapshot.Info || d.KeepServing {
			continue
		}
		reported[d.Object] = true
		if d.Severity != snapshot.Error {
			continue
		}
		if isDenial(d) {
			isDenied[d.Object] = true
		}
		if d.Object.IsRoute() && d.Object.Name != "" { // an unreadable route is in no snapshot
			states[d.Object] = inactive
		}
	}
	servesOrIsDenied := func(ref snapshot.Ref) bool { return tracker.Routed(ref) || isDenied[ref] }
	objects := routeObjects(r, servesOrIsDenied)
	for ref, o := range objects {
		// The diagnostics of a generated route are on its source object.
		problem, source := tracker.Problem(o), o.Root().Ref
		switch {
		case problem.Reason == "":
			states[ref] = served
		case !problem.Inactive:
			states[ref] = degraded
		case isDenied[ref] || isDenied[source]:
			states[ref] = denied
		case problem.Reason == serving.Closed:
			states[ref] = closed
		case tracker.Routed(ref) || reported[ref] || reported[source]: // otherwise it has another ambassador_id or class
			states[ref] = inactive
		}
	}
	incidents := tracker.Incidents(objects, time.Now())
	for _, x := range incidents {
		for _, ref := range x.Routes {
			states[ref] = max(states[ref], degraded)
		}
	}
	return states, incidents
}

// routeObjects returns the routes of the input, and those that Wasm modules generated. An object of a custom kind counts as one
// route if custom selects it and it has no generated route objects.
func routeObjects(r *translators.Result, custom func(snapshot.Ref) bool) map[snapshot.Ref]*snapshot.Object {
	routes := map[snapshot.Ref]*snapshot.Object{}
	for _, s := range []*snapshot.Snapshot{r.Snapshot, r.Admitted} {
		for kind := range s.AllKinds() {
			isRoute := snapshot.Ref{Kind: kind.Kind}.IsRoute()
			if !isRoute && api.Known(kind) {
				continue
			}
			for o := range s.List(kind) {
				if isRoute || custom(o.Ref) {
					routes[o.Ref] = o
				}
			}
		}
	}
	for _, o := range routes {
		if o.Parent != nil && !api.Known(o.Parent.GroupKind()) {
			delete(routes, o.Parent.Ref)
		}
	}
	return routes
}
