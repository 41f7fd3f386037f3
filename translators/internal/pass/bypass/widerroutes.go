package bypass

import (
	"iter"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/internal/re2size"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// routeIndex finds the forwarding routes that can match other spellings of a path, and collects the rejections for them.
type routeIndex struct {
	*spellingPass
	routes []*ir.Route
	// own are the routes after dotted, as they are served. A withheld rule is only in routes.
	own []*ir.Route
	// dotted is the number of routes at the start that belong to other virtual hosts.
	dotted int
	// authService is set if there is an AuthService that some of the routes bypass.
	authService bool
	// byPath has the routes that match more than one path, in the groups of their exactHost and of allHosts.
	byPath *ir.PathIndex[routeGroup]
	// common are the features that all of those routes have.
	common []*ir.Feature
	// byQuery has the routes with an exact query match.
	byQuery map[queryKey][]int
	// before has the rejections that precede each position.
	before map[int][]*ir.Route
	// covered has the result of rejectForService for the protected routes so far.
	covered map[int]int
	// all has every route by its exactHost and by allHosts. It is nil until related needs it.
	all      *ir.PathIndex[string]
	warnings []snapshot.Diagnostic
}

// routeGroup is the routes of a host that forward to a Service, which can be attach.AnyService.
type routeGroup struct{ host, service string }

const allHosts = "*"

// rivalGroups returns the hosts of byPath whose routes can match the hosts of r.
func rivalGroups(r *ir.Route) []string {
	if host := exactHost(r); host != "" {
		return slices.Compact([]string{"", host, hostname.WithoutPort(host)})
	}
	return []string{allHosts}
}

// fill fills only the groups that the routes at the protected positions need.
func (x *routeIndex) fill(protected []int) {
	hosts := map[string]bool{}
	hasOtherRequests := false // An exact path has no other spellings, but it can take those of a query or host.
	for _, i := range protected {
		m := &x.routes[i].Match
		hasOtherRequests = hasOtherRequests || len(m.Query) > 0 || i < x.dotted
		for _, host := range rivalGroups(x.routes[i]) {
			hosts[host] = true
		}
	}
	groups := map[routeGroup][]int{}
	x.byQuery = map[queryKey][]int{}
	isFirst := true
	for i, r := range x.routes {
		if r.Forward == nil || r.Role == ir.RoleProbe || i < x.dotted {
			continue
		}
		if i > 0 && isBlocked(x.routes[i-1]) && sameMatch(x.routes[i-1], r) { // the evaluator has closed all its requests
			continue
		}
		for key := range queryKeys(r) {
			x.byQuery[key] = append(x.byQuery[key], i)
		}
		if i <= protected[0] || (r.Match.PathKind == ir.PathExact && !hasOtherRequests) {
			continue
		}
		if isFirst {
			x.common, isFirst = slices.Clone(r.Features), false
		}
		x.common = slices.DeleteFunc(x.common, func(f *ir.Feature) bool { return !ir.ContainsEqual(r.Features, f) })
		for _, host := range [...]string{exactHost(r), allHosts} {
			if !hosts[host] {
				continue
			}
			for _, service := range append(x.services.of(r), attach.AnyService) {
				groups[routeGroup{host, service}] = append(groups[routeGroup{host, service}], i)
			}
		}
	}
	x.byPath = ir.NewPathIndex(groups, func(i int) string { return x.routes[i].Match.CommonPrefix() })
}

// add puts a rejection, which may be nil, before a position. served are copies of a rule for some of its requests.
func (x *routeIndex) add(at int, rejection *ir.Route, served ...*ir.Route) {
	list := x.before[at]
	switch last := len(list) - 1; {
	case rejection == nil:
	case last < 0 || !sameMatch(list[last], rejection):
		x.before[at] = append(append(list, served...), rejection)
	case len(served) > 0 && last > 0 && isTwinCopy(list[last-1], served[len(served)-1]):
		x.before[at] = slices.Insert(list, last, served...)
	}
}

// isTwinCopy is true for the copies of an Ingress path and of its second route for hosts with a port, which share a rejection.
// An equal rejection for another route, such as one that closes the rule, must stay in front.
func isTwinCopy(a, b *ir.Route) bool { return a.Role == ir.RoleSpelling && sameRule(a, b) }

// rejectSpellings adds the rejections for route i. It returns false if one of them is too large.
func (x *routeIndex) rejectSpellings(i int) bool {
	r := x.routes[i]
	x.rejectRepeatedParameters(i)
	if !x.isWeaker(i, &ir.Route{Features: x.common}) && !x.authService {
		return true
	}
	ofSlashes := len(x.routes)
	if i >= x.dotted && hasSpellings(&r.Match) {
		paths := ir.Match{PathKind: r.Match.PathKind, Path: r.Match.Path, IgnoreCase: true}
		isWider := func(j int) bool {
			m := &x.routes[j].Match
			return m.PathKind != ir.PathExact && paths.MayOverlap(m) && x.isWeaker(i, x.routes[j])
		}
		ofSlashes = x.first(i, i, []string{attach.AnyService}, isWider)
	}
	covered, fits := x.rejectForService(i)
	x.covered[i] = covered
	if ofSlashes < covered {
		rejection := x.spellings.of(r).ofSlashes()
		x.add(ofSlashes, rejection)
		return fits && rejection != nil
	}
	return fits
}

// maxNarrowRejections limits the rejections for one route that take only the requests of one wider route.
const maxNarrowRejections = 4

// rejectForService rejects all spellings of route i that would reach its Service. covered is the position from which on every
// route is spared them, or the number of routes.
func (x *routeIndex) rejectForService(i int) (covered int, fits bool) {
	r := x.routes[i]
	services := x.services.ofSplit(x.routes, i)
	paths := ir.Match{PathKind: r.Match.PathKind, Path: r.Match.Path, IgnoreCase: true}
	takesSpellings := func(j int) bool {
		m := &x.routes[j].Match
		// A rule for /Admin is not wider than one for /admin. Its author means that spelling.
		isOtherCase := m.Path != r.Match.Path && strings.EqualFold(m.Path, r.Match.Path)
		isOnlyThisPath := m.PathKind == ir.PathExact && len(r.Match.Query) == 0 && i >= x.dotted
		return !isOtherCase && !isOnlyThisPath && paths.MayOverlap(m) && x.isWeaker(i, x.routes[j])
	}
	leadsElsewhere := func(j int) bool {
		return !shareService(services, x.services.of(x.routes[j])) && paths.MayOverlap(&x.routes[j].Match)
	}
	at := i
	for count := 0; ; count++ {
		at = x.first(i, at, services, takesSpellings)
		if at == len(x.routes) {
			return at, true
		}
		rejection := x.spellings.of(r).ofAll()
		if rejection == nil {
			return len(x.routes), false
		}
		x.checkLowerCase(i, at)
		var limited *ir.Route
		if count < maxNarrowRejections && x.first(i, at, []string{attach.AnyService}, leadsElsewhere) < len(x.routes) {
			limited = x.rejectionWithin(r, &x.routes[at].Match)
		}
		if limited == nil {
			x.add(at, rejection, x.servedSpellings(i, at, false)...)
			return at, true
		}
		x.add(at, limited, x.servedSpellings(i, at, true)...)
	}
}

// rejectionWithin returns a rejection of the spellings of r that m matches, or nil if that is too large.
func (x *routeIndex) rejectionWithin(r *ir.Route, m *ir.Match) *ir.Route {
	rejection := x.spellings.of(r).ofAll()
	if rejection == nil {
		return nil
	}
	pattern := rejection.Match.Path
	if r.Match.PathKind == ir.PathRegex {
		pattern = beforeQuery(pattern)
		if !re2size.FitsWithQuery(pattern, x.spellings.limit) {
			return nil
		}
	}
	both := *m
	both.Headers = slices.Concat(m.Headers, rejection.Match.Headers)
	both.Query = slices.Concat(m.Query, rejection.Match.Query)
	if !matchesAllPaths(&rejection.Match) {
		both.Headers = append(both.Headers, onTarget(pattern)...)
	}
	return rejectionOf(both, rejection)
}

// isWeaker reports whether a route lacks the protection of route i.
func (x *routeIndex) isWeaker(i int, other *ir.Route) bool {
	return lacksProtection(other, x.routes[i], x.authService)
}

func lacksProtection(other, r *ir.Route, authService bool) bool {
	if isBlocked(r) || (authService && needsAuthService(r) && bypassesAuthService(other)) {
		return true
	}
	return lacksGuard(other, r)
}

// first returns the first accepted position after a given one whose route covers route i and has one of the Services. Without
// one, it returns the number of routes.
func (x *routeIndex) first(i, after int, services []string, accepts func(position int) bool) int {
	first := len(x.routes)
	for positions := range x.covering(i, services) {
		start, _ := slices.BinarySearch(positions, after+1)
		if at := slices.IndexFunc(positions[start:], accepts); at >= 0 {
			first = min(first, positions[start+at])
		}
	}
	return first
}

func (x *routeIndex) covering(i int, services []string) iter.Seq[[]int] {
	r, isDotted := x.routes[i], i < x.dotted
	search := x.byPath.Above
	if r.Match.PathKind == ir.PathRegex || isDotted { // it can also lie within a longer prefix
		search = x.byPath.Related
	}
	return func(yield func([]int) bool) {
		path := r.Match.CommonPrefix()
		for _, host := range rivalGroups(r) {
			for _, service := range services {
				for positions := range search(routeGroup{host, service}, path) {
					if !yield(positions) {
						return
					}
				}
			}
		}
	}
}
