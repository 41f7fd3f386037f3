package effective

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Of two Ingresses or TCP routes with the same match, the linker drops one, and so it does with a Mapping that gets no share. Such
// rivals are not in the program, so they are found by their fragments.

// httpMatch identifies the fragments that the linker splits by weight, or chooses between.
func httpMatch(f *ir.RouteFragment) Dependency {
	return Dependency{"match", f.Group}
}

func streamMatch(f *ir.TCPRouteFragment) Dependency {
	return Dependency{"match", fmt.Sprintln(f.Section, f.Address, f.Port, f.SNI)}
}

// mayHaveRivals is false for Gateway API, whose HTTP routes all stay in the program.
func mayHaveRivals(f *ir.RouteFragment) bool {
	return f.Section == "" && f.Group != "" && !f.Shadow && !f.Route.Own
}

// matchesOf returns an object's routes by their match. f may be nil.
func matchesOf(ref snapshot.Ref, f *ir.Fragments) map[Dependency]successor {
	if f == nil {
		return nil
	}
	matches := map[Dependency]successor{}
	for _, r := range f.Routes {
		if mayHaveRivals(r) {
			matches[httpMatch(r)] = successor{ref, r.Hosts.Value, r.Route.Match.Path}
		}
	}
	for _, r := range f.TCPRoutes {
		matches[streamMatch(r)] = successor{object: ref, host: cmp.Or(r.SNI, "*")}
	}
	return matches
}

func (t *Tracker) updateRivals(ref snapshot.Ref, before, after *ir.Fragments) {
	if t.successors == nil {
		return
	}
	rivals := t.successors.byMatch
	for match, s := range matchesOf(ref, before) {
		rivals[match] = slices.DeleteFunc(rivals[match], func(other successor) bool { return other == s })
		if len(rivals[match]) == 0 {
			delete(rivals, match)
		}
		t.outdated = append(t.outdated, match)
	}
	for match, s := range matchesOf(ref, after) {
		rivals[match] = append(rivals[match], s)
		t.outdated = append(t.outdated, match)
	}
}

// rivals returns all routes with a match, including the object's own.
func (b *builder) rivals(match Dependency) []successor {
	b.reads = append(b.reads, match)
	return b.successors.byMatch[match]
}

// httpSuccessors returns those of a placement. fragments are the object's with the route's name.
func (b *builder) httpSuccessors(p placement, fragments []*ir.RouteFragment) []successor {
	if b.successors == nil {
		return nil
	}
	found := slices.Clip(b.successors.byHost[p.host].byRoute[p.route])
	for _, f := range fragments {
		if mayHaveRivals(f) {
			found = append(found, b.rivals(httpMatch(f))...)
		}
	}
	return found
}

func (b *builder) streamSuccessors(e exposure) []successor {
	if b.successors == nil {
		return nil
	}
	found := slices.Clone(b.successors.byStream[streamKey{Node{Service: e.service, Port: e.port, Chain: e.stream.Name}, b.object.Ref}])
	for _, f := range b.own.TCPRoutes {
		if f.SNI == "" || slices.Contains(e.match.ServerNames, f.SNI) {
			found = append(found, b.rivals(streamMatch(f))...)
		}
	}
	return found
}
