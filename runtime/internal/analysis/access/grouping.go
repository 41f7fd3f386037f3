package access

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// routeChanges are the changes that one edit makes to the matches of one route object. The text formats print them as one.
type routeChanges struct {
	Change
	heading string
	others  []Change
}

// groups returns the changes and then the new routes.
func (r Report) groups() []routeChanges {
	allowed := groupByRoute(r.NewRoutes)
	for i := range allowed {
		allowed[i].heading = "new route"
	}
	return append(groupByRoute(r.Changes), allowed...)
}

// groupByRoute joins the changes that differ only in their requests and backends.
func groupByRoute(changes []Change) (groups []routeChanges) {
	positions := map[string]int{}
	for _, c := range changes {
		// Every new host answers the health probes. They are ordered last, and listed only if nothing else certainly opens.
		if c.ExposesProbe() && slices.ContainsFunc(groups, func(g routeChanges) bool { return g.Certain }) {
			continue
		}
		key := fmt.Sprintln(c.label(), c.Request == nil, c.Route, c.Responsible, c.Gateways, c.RemainingGuards, c.weakened(), c.CountsBecause)
		if at, listed := positions[key]; listed && c.Request != nil {
			if len(c.Request.Path) < len(groups[at].Request.Path) { // the broadest match leads
				c, groups[at].Change = groups[at].Change, c
			}
			groups[at].others = append(groups[at].others, c)
			continue
		}
		positions[key] = len(groups)
		groups = append(groups, routeChanges{Change: c, heading: c.label()})
	}
	return groups
}

// ExposesProbe reports whether the change is only about the health probes that Chancery adds to each host.
func (c Change) ExposesProbe() bool {
	return c.Kind == Exposed && c.role == ir.RoleProbe
}

// distinctOthers leaves out a request for "a.test:1" if the same request for "a.test" has the same effect.
func (g routeChanges) distinctOthers() []Change {
	listed := map[[2]string]bool{{g.example(), g.Message}: true}
	for _, c := range g.others {
		listed[[2]string{c.example(), c.Message}] = true
	}
	return slices.DeleteFunc(slices.Clone(g.others), func(c Change) bool {
		host := hostname.WithoutPort(c.Request.Host)
		if host == c.Request.Host {
			return false
		}
		c.Request = new(*c.Request)
		c.Request.Host = host
		return listed[[2]string{c.example(), c.Message}]
	})
}

// otherExamples describes the first few other requests, each with its effect if that differs.
func (g routeChanges) otherExamples() (lines []string) {
	const most = 3
	others := g.distinctOthers()
	for i, c := range others {
		if i == most-1 && len(others) > most {
			return append(lines, fmt.Sprintf("%d more matches; --format json lists all", len(others)-i))
		}
		line := c.example()
		if c.Message != g.Message {
			line += ", which " + c.Message
		}
		lines = append(lines, line)
	}
	return lines
}
