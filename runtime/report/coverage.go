package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// Coverage states how much of the input was checked. A route is one object, such as an HTTPRoute, an Ingress or a Mapping.
type Coverage struct {
	Objects       int `json:"objects"`
	RoutesChecked int `json:"routesChecked"`
	// RoutesSkipped counts the routes of skipped classes, skipped kinds and other installations, and those whose Gateway is not in the input.
	RoutesSkipped  int            `json:"routesSkipped"`
	SkippedClasses []SkippedClass `json:"skippedClasses"`
	// SkippedIDs are the ambassador_ids of the Mappings and TCPMappings of other installations.
	SkippedIDs []string `json:"skippedAmbassadorIds,omitempty"`
	// SkippedKinds counts the routes of each kind that Chancery does not know, such as IngressRoute.
	SkippedKinds map[string]int `json:"skippedKinds,omitempty"`
	// Complete is false if there are Gaps, even if all are accepted.
	Complete bool  `json:"complete"`
	Gaps     []Gap `json:"gaps"`
	// ReleasesNotRendered counts the unrendered Helm releases that are not gaps, because their values ask for no route.
	ReleasesNotRendered int `json:"releasesNotRendered,omitempty"`
	// StandIns are the names of the variables that had no value.
	StandIns []string `json:"standIns,omitempty"`
}

// Gap is a part of the input that could not be checked.
type Gap struct {
	// Object is KIND/NAMESPACE/NAME, or "" for a whole file.
	Object   string `json:"object"`
	Position string `json:"position"`
	Code     string `json:"code"`
	Reason   string `json:"reason"`
	// Help is the step that closes the gap.
	Help string `json:"help"`
	// Routes is the estimated number of unchecked routes, or 0 if that is unknown.
	Routes int `json:"routes"`
	// Accepted is set if --allow-unchecked matches the gap.
	Accepted bool `json:"accepted"`
}

// Incomplete returns a line that starts with "INCOMPLETE" and names the input that was not checked, or "" if there are no gaps.
func (c *Coverage) Incomplete() string {
	if len(c.Gaps) == 0 {
		return ""
	}
	routes, accepted, counted := 0, 0, map[string]bool{}
	var names []string
	for _, g := range c.Gaps {
		if g.Accepted {
			accepted++
		}
		if name := cmp.Or(g.Object, g.Position, g.Code); !counted[name] {
			routes, names, counted[name] = routes+g.Routes, append(names, name), true
		}
	}
	const most = 3
	text := "INCOMPLETE: not checked: " + abbreviate.List(names, ", ", most)
	var counts []string
	if routes > 0 {
		counts = append(counts, "about "+Count(routes, "route"))
	}
	if accepted > 0 {
		counts = append(counts, fmt.Sprintf("%d of %d accepted", accepted, len(c.Gaps)))
	}
	if len(counts) > 0 {
		text += " (" + strings.Join(counts, "; ") + ")"
	}
	return clean(text)
}

// SkippedClass is a GatewayClass or IngressClass that the input uses and the installation does not serve.
type SkippedClass struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Routes int    `json:"routes"`
}

// String returns the counts, and a further line for each kind of skipped class with the flag that adopts it.
func (c *Coverage) String() string {
	text := fmt.Sprintf("%s read; %s checked", Count(c.Objects, "object"), Count(c.RoutesChecked, "route"))
	if c.RoutesSkipped > 0 {
		text += fmt.Sprintf(", %d skipped", c.RoutesSkipped)
	}
	if c.ReleasesNotRendered > 0 {
		text += "; " + Count(c.ReleasesNotRendered, "release") + " not rendered"
	}
	if len(c.StandIns) > 0 {
		text += "; stand-ins for " + Count(len(c.StandIns), "variable")
	}
	for _, k := range []struct{ kind, flag string }{{"GatewayClass", "--adopt-gateway-classes"}, {"IngressClass", "--adopt-ingress-classes"}} {
		var names, counts []string
		for _, class := range c.SkippedClasses {
			if class.Kind == k.kind {
				names, counts = append(names, class.Name), append(counts, fmt.Sprintf("%s (%s)", class.Name, Count(class.Routes, "route")))
			}
		}
		if len(names) > 0 {
			text += "\n" + clean(fmt.Sprintf("skipped %s %s; to check them, pass %s %s", k.kind, strings.Join(counts, ", "), k.flag, strings.Join(names, ",")))
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(c.SkippedKinds)) {
		text += "\n" + clean(fmt.Sprintf("skipped %s of the kind %s, which Chancery does not know", Count(c.SkippedKinds[kind], "route"), kind))
	}
	for _, id := range c.SkippedIDs {
		text += "\n" + clean(fmt.Sprintf("skipped the routes with ambassador_id %s; to check them, pass --ambassador-id %[1]s", id))
	}
	return text
}
