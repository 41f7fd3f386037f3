package page

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Incident is one cause that fails or endangers requests now, with the affected route objects as KIND/NAMESPACE/NAME.
type Incident struct {
	Kind    string   `json:"kind"`
	Message string   `json:"message"`
	Routes  []string `json:"routes"`
}

// Incidents returns the list with which the page starts, for all tenants. It is never nil.
func Incidents(s State) []Incident {
	list := []Incident{}
	if s.Result == nil || s.Result.Program == nil || s.Result.Admitted == nil {
		return list
	}
	s.Findings = salvage.WithNames(s.Findings)
	states, incidents := routeStates(&s, s.newTracker())
	for _, x := range inTurns(slices.Concat(removals(s.Findings, states, incidents), incidents)) {
		incident := Incident{Kind: x.Kind, Message: x.Text()}
		for _, route := range x.Routes {
			incident.Routes = append(incident.Routes, route.String())
		}
		list = append(list, incident)
	}
	return list
}

// incidentRow is an incident with links to its routes.
type incidentRow struct {
	Kind, Message string
	Routes        someLinks
}

// removals returns an incident for each policy, grant or unreadable manifest that removes routes. Such a route is not in the program, so
// its requests get 404 or go to another route. One that is closed instead has an incident already.
func removals(diagnostics []snapshot.Diagnostic, states map[snapshot.Ref]routeState, known []serving.Incident) (all []serving.Incident) {
	isListed := map[snapshot.Ref]bool{}
	for _, x := range known {
		for _, route := range x.Routes {
			isListed[route] = true
		}
	}
	routes := map[string][]snapshot.Ref{}
	var unreadable []serving.Incident
	for _, d := range diagnostics {
		if states[d.Object] < denied || isListed[d.Object] {
			continue
		}
		if salvage.IsUnreadable(&d) {
			message := strings.TrimPrefix(d.Position.String()+": "+d.Message, ": ") // An object of a cluster has no file.
			unreadable = append(unreadable, serving.Incident{Kind: "invalid", Message: message, Routes: []snapshot.Ref{d.Object}})
			isListed[d.Object] = true
		}
		if !isDenial(d) {
			continue
		}
		message := d.Code.Title
		if d.Policy != "" {
			message += ": " + d.Policy
		}
		routes[message] = append(routes[message], d.Object)
	}
	for _, message := range slices.Sorted(maps.Keys(routes)) {
		slices.SortFunc(routes[message], snapshot.Ref.Compare)
		all = append(all, serving.Incident{Kind: stateNames[denied], Message: message, Routes: slices.Compact(routes[message])})
	}
	slices.SortStableFunc(all, func(a, b serving.Incident) int { return len(b.Routes) - len(a.Routes) })
	return append(all, unreadable...)
}

// isDenial reports whether a policy or a Tenant's grant keeps the object from being served.
func isDenial(d snapshot.Diagnostic) bool {
	isEnforced := d.Severity == snapshot.Error && !d.KeepServing
	return isEnforced && (d.Code.Class == snapshot.Denied || d.Code.Class == snapshot.Forbidden)
}

// incidentRows returns the incidents of the selected tenant's routes.
func (v *view) incidentRows(incidents []serving.Incident) (rows []incidentRow) {
	var selected []serving.Incident
	for _, x := range incidents {
		x.Routes = slices.DeleteFunc(slices.Clone(x.Routes), func(r snapshot.Ref) bool { return !v.tenant.selects(r) })
		if len(x.Routes) > 0 {
			selected = append(selected, x)
		}
	}
	for _, x := range inTurns(selected) {
		rows = append(rows, incidentRow{x.Kind, x.Text(), v.someLinks("incidents", sources(x.Routes))})
	}
	return rows
}

// inTurns lets the kinds take turns, so that many incidents of one kind cannot push the others out of a bounded list.
func inTurns(incidents []serving.Incident) []serving.Incident {
	var turns [][]serving.Incident
	ofKind := map[string]int{}
	for _, x := range incidents {
		turn := ofKind[x.Kind]
		ofKind[x.Kind]++
		if turn == len(turns) {
			turns = append(turns, nil)
		}
		turns[turn] = append(turns[turn], x)
	}
	return slices.Concat(turns...)
}

// hasAllServices reports whether a Service of the namespace that the snapshot lacks does not exist. With files, DNS may know it.
func (s *State) hasAllServices(namespace string) bool {
	isWatched := !s.SingleNamespace || namespace == s.Namespace
	return s.InCluster && isWatched
}
