package attach

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// anyService stands for the Service of a blocked route that no longer names its own.
const anyService = "*"

// serviceFinder names the Services behind the routes of one program. It ignores ports, which often have the same target.
type serviceFinder struct {
	stage   *Stage
	program *ir.Program
	// replaced has the routes whose backends a policy has replaced with a response, and those with a policy but no backend.
	replaced map[*ir.Route]*destination
}

// destination is where a route sends its requests. route has the rewrite.
type destination struct {
	route    *ir.Route
	services []string
}

func (f *serviceFinder) of(r *ir.Route) []string { return slices.Clip(f.destinationOf(r).services) }

// ofSplit returns the Services of the route at a position, and those of the canaries that precede it.
func (f *serviceFinder) ofSplit(routes []*ir.Route, at int) []string {
	services := f.of(routes[at])
	for _, r := range slices.Backward(routes[:at]) {
		if takesAllRequests(r) || r.Match.Path != routes[at].Match.Path {
			break
		}
		services = append(services, f.of(r)...)
	}
	return services
}

// destinationOf returns where the route forwards, or would forward if it were not blocked.
func (f *serviceFinder) destinationOf(r *ir.Route) destination {
	if r.Forward != nil {
		return destination{r, servicesIn(f.program, r.Forward)}
	}
	isUnguardedWithoutBackend := hasNoBackend(r) && len(r.Policies) == 0
	if !isBlocked(r) || isUnguardedWithoutBackend {
		return destination{route: r}
	}
	if f.replaced == nil {
		f.replaced = map[*ir.Route]*destination{}
		for _, a := range f.stage.routes {
			if a.replaced != nil {
				f.replaced[a.route] = a.replaced
			}
		}
	}
	if known := f.replaced[r]; known != nil {
		return *known
	}
	if hasNoBackend(r) {
		return destination{route: r}
	}
	return destination{r, []string{anyService}}
}

func hasNoBackend(r *ir.Route) bool { return r.Direct != nil && r.Direct.Reason == ir.ReasonNoBackend }

// namedDestination returns the Services in the backendRefs of a rule that has no usable backend, or nil. A wrong port in a
// guarded rule must not take its guard from the other rules of that Service.
func (p *pass) namedDestination(r *ir.Route) *destination {
	var services []string
	for _, b := range ruleOf(outlinesOf(p.get(cmp.Or(r.Origins...))), r).backends {
		services = append(services, b.Namespace+"/"+b.Name)
	}
	if services == nil {
		return nil
	}
	return &destination{r, services}
}

func servicesIn(p *ir.Program, forward *ir.Forward) (services []string) {
	for _, target := range forward.Clusters {
		name := target.Cluster
		if c := ir.Find(p.Clusters, name); c != nil && c.Service != "" {
			name = c.Namespace + "/" + c.Service
		} else if c != nil {
			name = cmp.Or(c.Host, c.EndpointSet, name)
		}
		if !slices.Contains(services, name) {
			services = append(services, name)
		}
	}
	return services
}

// shareService reports whether a route for the second list of Services can reach one of the first.
func shareService(protected, other []string) bool {
	return slices.ContainsFunc(protected, func(name string) bool { return name == anyService || slices.Contains(other, name) })
}
