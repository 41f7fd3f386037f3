package bypass

import (
	"slices"
	"strconv"

	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// serviceFinder names the Services behind the routes of one program.
type serviceFinder struct{ *attach.Destinations }

func (f *serviceFinder) of(r *ir.Route) []string { return slices.Clip(f.Of(r).Services) }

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

// shareService reports whether a route for the second list of Services can reach one of the first.
func shareService(protected, other []string) bool {
	return slices.ContainsFunc(protected, func(name string) bool { return name == attach.AnyService || slices.Contains(other, name) })
}

// portsOf names the backends of a route with their ports. A Service has one name, whichever way Envoy finds its endpoints.
func portsOf(p *ir.Program, r *ir.Route) (ports []string) {
	if r.Forward == nil {
		return nil
	}
	for _, target := range r.Forward.Clusters {
		name := p.Target(target.Cluster)
		if namespace, service, port, ok := ir.ParseServiceSet(name); ok {
			name = ir.ServiceSet(namespace, service, port)
		} else if c := ir.Find(p.Clusters, target.Cluster); c != nil && c.Service != "" {
			name = ir.ServiceSet(c.Namespace, c.Service, strconv.Itoa(int(c.Port)))
		}
		ports = append(ports, name)
	}
	return ports
}
