package access

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// Removal describes what answers requests of a route that is no longer served. A route has one for each different answer.
type Removal struct {
	// Object defines the route, and Match describes its condition. Match is empty for a TCP or UDP route.
	Object string `json:"object"`
	Match  string `json:"match,omitempty"`
	// Request is an example. Protocol is as in Change.
	Request  simulator.Request `json:"request"`
	Protocol string            `json:"protocol,omitempty"`
	// AnsweredBy is the object whose route takes the requests, and Backends are its destinations.
	AnsweredBy string   `json:"answeredBy,omitempty"`
	Backends   []string `json:"backends,omitempty"`
	// Status is the status code with which Envoy responds itself. It is 0 if a backend responds or the connection is closed.
	Status uint32 `json:"status,omitempty"`
	// Message describes the answer, as in "would get status 404".
	Message string `json:"message"`
	// Routes are those that have this match and answer, as on several hosts of one Ingress. They can repeat.
	Routes []RouteID `json:"-"`
	// HasNoEffect is set if another rule of the object does the same with the requests.
	HasNoEffect bool `json:"-"`
}

// String describes the removal in one line.
func (r Removal) String() string {
	return r.Object + ": " + Change{Request: &r.Request, Protocol: r.Protocol}.example() + " " + r.Message
}

// Stops reports whether the requests fail. Otherwise they get a backend's response, a redirect or fixed content.
func (r Removal) Stops() bool {
	isRefused := r.Status == 0 && len(r.Backends) == 0
	return isRefused || r.Status >= http.StatusBadRequest
}

// workPerRoute bounds the solver in a limited search. A wildcard host in a large shared route table can need far more.
const workPerRoute = 10

// Removed returns what would answer the requests of each route that old serves and now does not. Answers by a backend come
// first. If limit is positive, it examines at most that many routes with bounded work, and more reports whether it stopped early.
// stop is Comparer.Stop.
func Removed(old, now *translators.Result, limit int, stop Stopper) (removals []Removal, more bool) {
	before := old.Effective()
	c := Comparer{IgnoreServerName: true, Stop: stop, removal: &removalSearch{limit: limit, examined: map[routeKey]bool{}}}
	c.solver.maxWork = limit * workPerRoute
	positions := map[[3]string]int{}
	// With the programs swapped, a removed route is one that the baseline lacks.
	for _, w := range c.Compare(now.Effective(), before) {
		r := Removal{Object: owner(w.Origins).String(), Request: withoutValues(w.Request), Protocol: protocol(before, &w)}
		original := "" // Two routes can differ only in a hidden value.
		route := RouteID{Object: owner(w.Origins)}
		if w.Route != nil {
			route, _ = IDOf(w.Route)
			m := w.Route.Match
			m.Fraction = nil
			m.Headers = slices.DeleteFunc(slices.Clone(m.Headers), func(h ir.ValueMatch) bool {
				return h.Name == hostField || h.Name == protoField || h.Name == ir.ClaimedProtoHeader
			})
			original = matchtext.Describe(&m)
			r.Match = matchtext.Describe(new(matchtext.HideValues(m)))
		}
		r.describeAnswer(&w)
		r.HasNoEffect = actAlike(w.Route, w.Baseline)
		key := [3]string{r.Object, original, r.Message}
		if _, isListed := positions[key]; !isListed {
			positions[key] = len(removals)
			removals = append(removals, r)
		}
		listed := &removals[positions[key]]
		listed.Routes = append(listed.Routes, route)
		listed.HasNoEffect = listed.HasNoEffect && r.HasNoEffect
	}
	slices.SortStableFunc(removals, func(a, b Removal) int {
		return cmp.Or(min(len(b.Backends), 1)-min(len(a.Backends), 1), strings.Compare(a.Object, b.Object), strings.Compare(a.Match, b.Match))
	})
	return removals, c.removal.more || c.solver.exhausted()
}

// actAlike reports whether two routes, which may be nil, differ only in the requests that they match. A rewrite depends on the match.
func actAlike(a, b *ir.Route) bool {
	if a == nil || b == nil || a.Match.Fraction != nil || b.Match.Fraction != nil {
		return false
	}
	other := *b
	other.Name = a.Name
	other.Rule = a.Rule
	other.Match = a.Match
	other.RuleMatch = a.RuleMatch
	hasRewrite := a.Forward == nil || a.Forward.PrefixRewrite != nil || a.Forward.RegexRewrite != nil
	return !hasRewrite && new(ir.RouteComparer).Equal(a, &other)
}

// withoutValues hides the query and the header values of an example request, because they repeat those of the match.
func withoutValues(r simulator.Request) simulator.Request {
	r.Path = matchtext.HideQuery(r.Path)
	r.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		if !matchtext.IsPublicHeader(h.Name) {
			r.Headers[i].Value = matchtext.HiddenValue
		}
	}
	return r
}

func (r *Removal) describeAnswer(w *Widening) {
	answer := w.Baseline
	answeredByGateway := answer != nil && !serves(answer)
	refusesConnection := w.refused || w.Route == nil
	if len(w.BaselineOrigins) > 0 && !answeredByGateway {
		r.AnsweredBy = owner(w.BaselineOrigins).String()
	}
	for _, b := range w.BaselineBackends {
		r.Backends = append(r.Backends, targets([]Backend{b}))
	}
	switch {
	case len(r.Backends) > 0:
		r.Message = "would reach " + targets(w.BaselineBackends)
	case answer == nil && refusesConnection:
		r.AnsweredBy, r.Message = "", "would not be accepted on this port"
	case answer == nil:
		r.Status = http.StatusNotFound
	case answer.Redirect != nil:
		r.Status = answer.Redirect.Code
	case answer.Direct != nil:
		r.Status = answer.Direct.Status
	default:
		r.Status = http.StatusServiceUnavailable
	}
	if r.Status != 0 {
		r.Message = fmt.Sprintf("would get status %d", r.Status)
	}
	if r.AnsweredBy != "" {
		r.Message += " through " + r.AnsweredBy
	}
}

// removalSearch makes a Comparer report the routes that only the next program serves, whatever their guards and backends.
type removalSearch struct {
	limit    int
	examined map[routeKey]bool
	more     bool
	// only, if set, has the routes to follow, whether or not the baseline keeps them.
	only map[*ir.Route]bool
}

// follows reports whether the requests of a route are of interest.
func (s *removalSearch) follows(r *ir.Route) bool {
	if s.only != nil {
		return s.only[r]
	}
	return serves(r)
}

// isKept reports whether a baseline rule makes a route uninteresting.
func (s *removalSearch) isKept(route *ir.Route, by *rule) bool {
	return s.only == nil && by.keeps(route)
}

type routeKey struct {
	object snapshot.Ref
	name   string
}

// examines reports whether a removed route is within the limit.
func (s *removalSearch) examines(origins []ir.Origin, name string) bool {
	k := routeKey{owner(origins), name}
	switch {
	case len(origins) == 0:
		return false
	case s.limit > 0 && len(s.examined) == s.limit && !s.examined[k]:
		s.more = true
		return false
	}
	s.examined[k] = true
	return true
}

// owner returns the route object among the origins, which can also include a listener.
func owner(origins []ir.Origin) snapshot.Ref {
	if i := slices.IndexFunc(origins, ir.Origin.IsRoute); i >= 0 {
		return origins[i]
	}
	return cmp.Or(origins...)
}

// serves reports whether a route is a user's and does not fail closed.
func serves(r *ir.Route) bool { return !r.Own && !failsClosed(r) }

// Serving counts the HTTP routes and TCP chains of an object that do not fail closed. It includes those of the objects that it
// embeds, or that Wasm modules generate from it.
func Serving(result *translators.Result, object snapshot.Ref) (n int) {
	p := result.Program
	selected := func(ref ir.Origin) bool {
		o := result.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		isDerived := o != nil && o.Root().Ref == object
		return ref == object || isDerived
	}
	for _, config := range p.RouteConfigs {
		for _, v := range config.VirtualHosts {
			for _, r := range v.Routes {
				if serves(r) && slices.ContainsFunc(r.Origins, selected) {
					n++
				}
			}
		}
	}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.TCP != nil && !ClosesConnections(c) && slices.ContainsFunc(c.Origins, selected) {
				n++
			}
		}
	}
	return n
}

// keeps reports whether the rule still serves the path of a route for the same object.
func (r *rule) keeps(route *ir.Route) bool {
	path := servedPathOf(route)
	return slices.ContainsFunc(r.routes, func(x *ir.Route) bool { return serves(x) && servedPathOf(x) == path })
}

// replacement describes the baseline rule that takes the requests of a removed route. Of a split, it names the last branch.
func (c *connection) replacement(was *rule, route *ir.Route) (Widening, bool) {
	w := Widening{Route: route, Origins: route.Origins, refused: c.base.chain == nil}
	if n := len(was.routes); n > 0 {
		w.Baseline, w.BaselineOrigins = was.routes[n-1], was.routes[n-1].Origins
		if f := w.Baseline.Forward; f != nil {
			w.BaselineBackends = c.base.backends(f.Clusters)
		}
	} else if chain := c.base.chain; chain != nil && chain.TCP != nil {
		w.BaselineOrigins, w.BaselineBackends = chain.Origins, c.base.backends(chain.TCP.Clusters)
	}
	return w, was.normalization == nil && !c.removal.isKept(route, was)
}

// removedChain reports whether the baseline lacks the TCP route that compareTCP described.
func (s *removalSearch) removedChain(w *Widening) bool {
	return w.Origins != nil && !slices.Contains(w.BaselineOrigins, owner(w.Origins)) && s.examines(w.Origins, "")
}
