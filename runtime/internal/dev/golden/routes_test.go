package golden

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// describeRoutes renders routes.txt: the settings of each route with their sources, as `chancery explain --object` has them.
// A route that is the same on several hosts appears once. The defaults in omitted are left out.
func describeRoutes(r *translators.Result, omitted []string) string {
	describer := plan.New(r)
	var blocks []string
	add := func(origins []ir.Origin, settings []plan.Setting) {
		block := fmt.Sprintln(origins)
		for _, s := range settings {
			line := fmt.Sprintf("  %s: %s%s%s\n", s.Field, s.Value, sourceMark, s.Source().Within(origins[0]))
			if !slices.Contains(omitted, line) {
				block += line
			}
		}
		if !slices.Contains(blocks, block) {
			blocks = append(blocks, block)
		}
	}
	for route := range ir.AllRoutes(r.Program.RouteConfigs) {
		if len(route.Origins) > 0 && !isProbe(route) {
			add(route.Origins, describer.Route(route))
		}
	}
	for _, l := range r.Program.Listeners {
		for _, chain := range l.Chains {
			if origins := chain.RouteOrigins(l); chain.TCP != nil && len(origins) > 0 {
				add(origins, describer.Stream(l, chain))
			}
		}
	}
	return strings.Join(blocks, "")
}

const sourceMark = "  <- "

// defaultsIn returns the lines of a description whose source is a default.
func defaultsIn(description string) (lines []string) {
	for line := range strings.Lines(description) {
		if strings.HasSuffix(line, sourceMark+plan.Source{}.String()+"\n") {
			lines = append(lines, line)
		}
	}
	return lines
}

// isProbe reports whether the route is one of those that Chancery adds to every Host.
func isProbe(r *ir.Route) bool { return strings.Contains(r.Match.Path, "/ambassador/v0/") }
