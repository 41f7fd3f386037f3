package page

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/grid"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/trace"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// nodesShown bounds the generated configuration of an object, such as a Gateway with thousands of routes.
const nodesShown = 100

// object is what the objects of one name became.
type object struct {
	Asked string
	Found []followed
}

// followed is one of them. A route has Rules and Listeners, and another object Nodes.
type followed struct {
	Name, Position, State string
	// Tenant and Owner are empty if the Namespace has no Tenant.
	Namespace, Tenant, Owner string
	Problems                 []string
	Findings                 []finding
	Results                  []policyResult
	Backends                 []backendRow

	Rules     listing[rule]
	Listeners []rule
	Nodes     []trace.Node
	MoreNodes int
}

// IsSkipped reports whether a policy that matches the object has not checked it.
func (f followed) IsSkipped() bool {
	return slices.ContainsFunc(f.Results, func(r policyResult) bool { return r.Result == grid.Skipped })
}

// rule is the path and the settings of a route's match, or the settings of a listener.
type rule struct {
	Title    string
	Path     []hop
	Settings []setting
	// Defaults are the settings that no object sets.
	Defaults []setting
}

type setting struct{ Field, Value, Source, Link string }

// policyResult is the result of one policy for the object.
type policyResult struct {
	policyRow
	Result  string
	Reasons []string
}

func (v *view) follow(name string, policies []policyRow) *object {
	o := &object{Asked: name}
	all := trace.Find(v.Result.Snapshot, name)
	isUncompiled := len(all) == 0
	if isUncompiled {
		all = v.findUncompiled(name)
	}
	for _, found := range all {
		f := followed{Name: found.Ref.String(), Position: found.Source.Position.String(), Namespace: found.Namespace}
		f.Tenant = v.tenant.owner(found.Ref)
		f.Owner = coverage.AdmitterOf(v.Result).TenantOwner(found.Namespace)
		objects, refs := []*snapshot.Object{found}, []snapshot.Ref{found.Ref}
		for _, generated := range v.Result.Intermediate.Generated {
			if generated.Root().Ref == found.Ref && !generated.Withheld {
				objects = append(objects, generated)
				refs = append(refs, generated.Ref)
			}
		}
		isOwn := func(r snapshot.Ref) bool { return slices.Contains(refs, r) }
		own := slices.DeleteFunc(slices.Clone(v.Findings), func(d snapshot.Diagnostic) bool { return !isOwn(d.Object) })
		slices.SortStableFunc(own, func(a, b snapshot.Diagnostic) int { return cmp.Compare(a.Severity, b.Severity) })
		f.Findings = rows(own)
		f.Results = policyResults(policies, isOwn)
		if v.Summary != nil {
			f.State = v.Summary.stateOf(refs)
		}
		if isUncompiled {
			o.Found = append(o.Found, f)
			continue
		}
		if v.Summary != nil {
			for _, one := range objects {
				f.Problems = append(f.Problems, v.Summary.causes(one)...)
			}
			f.Backends = v.backendRows(v.Summary.backends, isOwn)
		}
		if found.IsRoute() || f.State != "" || found.GroupKind() == modules.KindTranslator {
			v.addRules(&f, refs)
		} else {
			v.addNodes(&f, found)
		}
		o.Found = append(o.Found, f)
	}
	return o
}

// findUncompiled returns a stand-in for an object that only its diagnostics name, because it is unreadable or was dropped.
func (v *view) findUncompiled(name string) []*snapshot.Object {
	for _, d := range v.Findings {
		if d.Object.Name != "" && strings.EqualFold(d.Object.String(), name) {
			return []*snapshot.Object{{Ref: d.Object, Source: snapshot.Source{Position: d.Position}}}
		}
	}
	return nil
}

// policyResults returns the results of the policies that check one of the objects. The failing ones come first.
func policyResults(policies []policyRow, selects func(snapshot.Ref) bool) (results []policyResult) {
	for _, result := range []string{grid.Failing, grid.Skipped, grid.Waived, grid.Passing} {
		for _, p := range policies {
			for _, o := range p.objects(result) {
				isListed := slices.ContainsFunc(results, func(r policyResult) bool { return r.ID == p.ID })
				if !isListed && selects(o.Ref) {
					results = append(results, policyResult{p, result, p.reasons(o)})
				}
			}
		}
	}
	return results
}

func (v *view) addNodes(f *followed, o *snapshot.Object) {
	all := trace.Follow(v.Result, o).Nodes
	f.Nodes = head(all, nodesShown)
	f.MoreNodes = len(all) - len(f.Nodes)
	for i := range f.Nodes {
		f.Nodes[i].With = firstNames(f.Nodes[i].With)
	}
}

func (v *view) addRules(f *followed, refs []snapshot.Ref) {
	var rules []rule
	for _, s := range v.describer.Object(refs...) {
		r := rule{Title: s.Match}
		for _, line := range s.Settings {
			one := setting{Field: line.Field, Value: line.Shown(), Source: line.Source.Within(refs[0])}
			if from := line.Source.Object; from.Name != "" && from != refs[0] {
				one.Link = objectLink(from)
			}
			if line.Source == (plan.Source{}) {
				r.Defaults = append(r.Defaults, one)
			} else {
				r.Settings = append(r.Settings, one)
			}
		}
		if s.Listener {
			r.Title = s.Title()
			f.Listeners = append(f.Listeners, r)
		} else {
			r.Path = v.rulePath(s, f.Backends)
			if s.Object != refs[0] { // as in the view of a Translator
				r.Path[3].Sources = sources([]snapshot.Ref{s.Object})
			}
			rules = append(rules, r)
		}
	}
	f.Rules = cut(v, "object", rules)
	f.Listeners = head(f.Listeners, nodesShown)
}

// rulePath returns the hops of all requests that a section describes.
func (v *view) rulePath(s plan.Section, counted []backendRow) []hop {
	route, chains := s.Nodes()
	path := []hop{{Title: "Listener", Lines: firstNames(s.On)}, {Title: hostTitle, Lines: firstNames(s.Hosts)},
		guardsHop(guards(chains, route)), {Title: "Route", Lines: []string{s.Match}}}
	if len(s.Hosts) == 0 {
		path[1].Note = "any"
	}
	var clusters []ir.WeightedCluster
	switch {
	case route == nil:
		path[3].Note = "all connections"
		clusters = chains[0].TCP.Clusters
	case route.Forward != nil:
		clusters = route.Forward.Clusters
	case route.Direct != nil:
		if route.Blocking() == ir.FailedClosed && path[2].Lines == nil {
			path[2].Note = "the route fails closed" // and has lost the guards that its policies ask for
		}
		status := route.Direct.Status
		return append(path, hop{Title: "Response", Lines: []string{fmt.Sprint("status ", status)}, Failed: status >= http.StatusBadRequest})
	default:
		return append(path, hop{Title: "Response", Lines: []string{trace.Action(route)}})
	}
	last := hop{Title: backendsTitle}
	for _, t := range targets(clusters, v.clusters) {
		last.Lines = append(last.Lines, strings.TrimSpace(t.Share+" "+t.To))
		for _, b := range counted {
			if b.counter == t.counter && b.Period.Failed > 0 {
				last.Failed = true
				last.Note += fmt.Sprintf("%s: 5xx in %d of %d responses. ", t.To, b.Period.Failed, b.Period.All)
			}
		}
	}
	return append(path, last)
}
