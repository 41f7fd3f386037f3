package linker

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/weights"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// variants caches the routes that are derived from a fragment's route for particular hosts, so that all virtual hosts share one
// pointer for equal routes.
type variants struct {
	authority map[*ir.Route]*ir.Route
	withPort  map[*ir.Route]*ir.Route
	insecure  map[*ir.Route]*ir.Route
	grpc      map[*ir.Route]*ir.Route
	redirects map[redirectKey]*ir.Route
	splits    map[splitKey][]split
	withheld  map[*ir.Route]map[withheldKey][]*ir.Route
	// ofSections has the routes of the client setting httpsRedirect.
	ofSections map[sectionRedirect][]*ir.Route
}

// redirectKey identifies the HTTPS redirect for a route's match. A conditional redirect matches only insecure requests.
type redirectKey struct {
	route       *ir.Route
	conditional bool
}

// splitKey narrows the search for a cached split. Different fragment lists can have the same key.
type splitKey struct {
	first, last *ir.RouteFragment
	length      int
	authority   bool
}

type split struct {
	fragments   []*ir.RouteFragment
	routes      []*ir.Route
	diagnostics []snapshot.Diagnostic
}

func newVariants() variants {
	return variants{grpc: map[*ir.Route]*ir.Route{}, ofSections: map[sectionRedirect][]*ir.Route{}, withheld: map[*ir.Route]map[withheldKey][]*ir.Route{},
		withPort: map[*ir.Route]*ir.Route{}, authority: map[*ir.Route]*ir.Route{}, insecure: map[*ir.Route]*ir.Route{}, redirects: map[redirectKey]*ir.Route{}, splits: map[splitKey][]split{}}
}

// withAuthority returns the route with the condition on :authority.
func (v *variants) withAuthority(f *ir.RouteFragment) *ir.Route {
	if got := v.authority[f.Route]; got != nil {
		return got
	}
	r := *f.Route
	r.Match.Headers = append([]ir.ValueMatch{*f.Authority}, r.Match.Headers...)
	v.authority[f.Route] = &r
	return &r
}

// anyPort returns the fragment's route for its host followed by a port.
func (v *variants) anyPort(f *ir.RouteFragment) *ir.Route {
	if v.withPort[f.Route] == nil {
		v.withPort[f.Route] = withPort(v.withAuthority(f))
	}
	return v.withPort[f.Route]
}

// insecureOnly returns a copy of the route that matches only insecure requests.
func (v *variants) insecureOnly(r *ir.Route) *ir.Route {
	if got := v.insecure[r]; got != nil {
		return got
	}
	n := *r
	n.Match.Headers = append([]ir.ValueMatch{insecure}, n.Match.Headers...)
	v.insecure[r] = &n
	return &n
}

// httpsRedirect returns an HTTPS redirect with the route's match.
func (v *variants) httpsRedirect(r *ir.Route, conditional bool) *ir.Route {
	key := redirectKey{r, conditional}
	if got := v.redirects[key]; got != nil {
		return got
	}
	n := &ir.Route{Name: "insecure-redirect", Own: true, Role: ir.RoleRedirect, Match: r.Match, Redirect: toHTTPS, Origins: r.Origins}
	if conditional {
		n.Match.Headers = append([]ir.ValueMatch{insecure}, n.Match.Headers...)
	}
	v.redirects[key] = n
	return n
}

// evict removes the variants of a fragment.
func (v *variants) evict(f *ir.RouteFragment) {
	for _, r := range []*ir.Route{f.Route, v.authority[f.Route], v.withPort[f.Route]} {
		delete(v.insecure, r)
		delete(v.redirects, redirectKey{r, true})
		delete(v.redirects, redirectKey{r, false})
	}
	delete(v.authority, f.Route)
	delete(v.withPort, f.Route)
	delete(v.grpc, f.Route)
	delete(v.withheld, f.Route)
}

// endPass clears the cached splits. They are shared only within one Link, after which each group keeps its own routes.
func (v *variants) endPass() { clear(v.splits) }

// needsAuthority reports whether the route must match :authority, because the host also receives names that the route excludes.
func needsAuthority(h *ir.HostFragment, f *ir.RouteFragment) bool {
	return f.Authority != nil && (f.Hosts.Kind != ir.HostGlob || f.Hosts.Value != h.SNI)
}

// linkGroup builds the routes of one group: one for each branch, with runtime fractions that divide the requests.
func linkGroup(fragments []*ir.RouteFragment, h *ir.HostFragment, v *variants) ([]*ir.Route, []snapshot.Diagnostic) {
	if len(fragments) == 0 {
		return nil, nil
	}
	authority := needsAuthority(h, fragments[0])
	if f := fragments[0]; len(fragments) == 1 && !f.Shadow && (f.Weight == nil || *f.Weight == 100) {
		return []*ir.Route{v.plain(f, authority)}, nil
	}
	key := splitKey{fragments[0], fragments[len(fragments)-1], len(fragments), authority}
	for _, s := range v.splits[key] {
		if slices.Equal(s.fragments, fragments) {
			return s.routes, s.diagnostics
		}
	}
	routes, diagnostics := v.split(fragments, authority)
	v.splits[key] = append(v.splits[key], split{slices.Clone(fragments), routes, diagnostics})
	return routes, diagnostics
}

func (v *variants) plain(f *ir.RouteFragment, authority bool) *ir.Route {
	if authority {
		return v.withAuthority(f)
	}
	return f.Route
}

func (v *variants) split(fragments []*ir.RouteFragment, authority bool) ([]*ir.Route, []snapshot.Diagnostic) {
	fragments, diagnostics := withoutNewerClaims(fragments)
	var live, shadows []*ir.RouteFragment
	for _, f := range fragments {
		if f.Shadow {
			shadows = append(shadows, f)
		} else {
			live = append(live, f)
		}
	}
	if len(live) == 0 {
		for _, f := range shadows {
			diagnostics = appendDiagnostic(diagnostics, f, snapshot.Warning, codeShadowAlone, "spec.shadow",
				"no route with the same host and match exists to mirror", "create the primary Mapping, or correct the shadow's match")
		}
		return nil, diagnostics
	}
	live, diagnostics = withoutRedirectConflicts(live, diagnostics)
	// Branches without a weight come last. The stable sort otherwise keeps the order of the objects.
	slices.SortStableFunc(live, func(a, b *ir.RouteFragment) int { return btoi(a.Weight == nil) - btoi(b.Weight == nil) })
	shares, reason := computeShares(live)
	if reason != nil {
		for _, f := range live {
			if f.Weight != nil {
				diagnostics = appendDiagnostic(diagnostics, f, snapshot.Warning, reason.code, "spec.weight", reason.message, reason.help)
			}
		}
	}
	mirrors := mirrorsOf(shadows)
	var routes []*ir.Route
	fractions := weights.Fractions(shares)
	for i, f := range live {
		if shares[i] == 0 {
			continue
		}
		routes = append(routes, branch(v.plain(f, authority), fractions[i], mirrors))
	}
	markSplit(routes, live)
	if len(routes) == 0 {
		dead := *v.plain(live[0], authority)
		dead.Forward, dead.Redirect = nil, nil
		dead.Direct = &ir.DirectResponse{Status: 503, Reason: ir.ReasonNoBackend}
		for _, f := range live[1:] {
			dead.Origins = append(slices.Clip(dead.Origins), f.Route.Origins...)
		}
		routes = append(routes, &dead)
	}
	return routes, diagnostics
}

// withoutNewerClaims resolves a conflict with a Sole fragment, which cannot share its match: the oldest claim takes precedence. Shadow
// fragments make no claim.
func withoutNewerClaims(fragments []*ir.RouteFragment) ([]*ir.RouteFragment, []snapshot.Diagnostic) {
	if !slices.ContainsFunc(fragments, func(f *ir.RouteFragment) bool { return f.Sole }) {
		return fragments, nil
	}
	claims := slices.DeleteFunc(slices.Clone(fragments), func(f *ir.RouteFragment) bool { return f.Shadow })
	first := claims[oldest(claims, func(f *ir.RouteFragment) *snapshot.Object { return f.Origin })]
	var kept []*ir.RouteFragment
	var diagnostics []snapshot.Diagnostic
	for _, f := range fragments {
		mayShare := !f.Sole && !first.Sole
		if f.Shadow || f == first || mayShare {
			kept = append(kept, f)
			continue
		}
		diagnostics = appendDiagnostic(diagnostics, f, snapshot.Error, codeMatchTaken, cmp.Or(f.At, "spec.prefix"), fmt.Sprintf("%s already has the same host and path", nameOf(first.Origin)),
			"change the host or path of one of them")
	}
	return kept, diagnostics
}

// withoutRedirectConflicts keeps either one redirect or all forwarding branches, whichever comes first. They cannot share a match.
func withoutRedirectConflicts(live []*ir.RouteFragment, diagnostics []snapshot.Diagnostic) ([]*ir.RouteFragment, []snapshot.Diagnostic) {
	first := live[0]
	var kept []*ir.RouteFragment
	for i, f := range live {
		neitherRedirects := f.Route.Redirect == nil && first.Route.Redirect == nil
		if i == 0 || neitherRedirects {
			kept = append(kept, f)
			continue
		}
		diagnostics = appendDiagnostic(diagnostics, f, snapshot.Error, codeMixedSplit, "spec.host_redirect",
			fmt.Sprintf("%s already has the same host and match, and a redirect cannot share its requests with another route", first.Route.Name),
			"change the match of one of them")
	}
	return kept, diagnostics
}

type weightProblem struct {
	code          *snapshot.Code
	message, help string
}

// computeShares converts weights to relative shares, and returns any problem with them. A single branch gets all requests unless its
// weight is 0. Branches without a weight divide the remainder evenly.
func computeShares(live []*ir.RouteFragment) (shares []int, reason *weightProblem) {
	shares = make([]int, len(live))
	sum, unweighted := 0, 0
	for _, f := range live {
		if f.Weight == nil {
			unweighted++
		} else {
			sum += *f.Weight
		}
	}
	switch {
	case unweighted == 0 && sum == 0:
		return shares, &weightProblem{codeZeroWeights, "every branch of this match has weight 0, so its requests get status 503",
			"give at least one branch a weight above 0"}
	case len(live) == 1:
		if unweighted == 0 && sum != 100 {
			reason = &weightProblem{codeWeights, "has no effect: no other object has this match, so there is no traffic split",
				"give the canary and its main object the same match, or remove the weight"}
		}
		return []int{1}, reason
	case unweighted > 0 && sum <= 100:
		for i, f := range live {
			if f.Weight != nil {
				shares[i] = *f.Weight * unweighted
			} else {
				shares[i] = 100 - sum
			}
		}
		return shares, nil
	}
	for i, f := range live {
		if f.Weight != nil {
			shares[i] = *f.Weight
		}
	}
	if sum != 100 {
		reason = &weightProblem{codeWeights, fmt.Sprintf("the weights of this match sum to %d, so each branch gets its weight divided by %d", sum, sum),
			"make the weights sum to 100, or omit one weight so that its branch receives the remainder"}
	}
	return shares, reason
}

func mirrorsOf(shadows []*ir.RouteFragment) []ir.Mirror {
	var out []ir.Mirror
	for _, f := range shadows {
		m := ir.Mirror{Cluster: f.Route.Forward.Clusters[0].Cluster, Origins: f.Route.Origins}
		if f.Weight != nil && *f.Weight < 100 {
			m.Fraction = &ir.Fraction{Numerator: uint32(max(*f.Weight, 0)), Denominator: 100}
		}
		out = append(out, m)
	}
	return out
}

// branch returns a copy of the route with the fraction and mirrors, or the route itself if it needs neither.
func branch(r *ir.Route, fraction *ir.Fraction, mirrors []ir.Mirror) *ir.Route {
	if fraction == nil && (len(mirrors) == 0 || r.Forward == nil) {
		return r
	}
	n := *r
	n.Match.Fraction = fraction
	if len(mirrors) > 0 && r.Forward != nil {
		forward := *r.Forward
		forward.Mirrors = mirrors
		n.Forward = &forward
	}
	return &n
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

// appendDiagnostic appends a diagnostic on the fragment's source object, unless the fragment is synthesized and has none.
func appendDiagnostic(diagnostics []snapshot.Diagnostic, f *ir.RouteFragment, s snapshot.Severity, c *snapshot.Code, path, message, help string) []snapshot.Diagnostic {
	if f.Origin == nil {
		return diagnostics
	}
	return append(diagnostics, f.Origin.About(s, c, path, message, help))
}
