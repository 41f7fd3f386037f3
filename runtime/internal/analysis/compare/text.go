package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var signs = map[string]string{Added: "+", Removed: "-", Changed: "~"}

// writeNames writes a section with one line for each kind of change.
func writeNames(b *strings.Builder, title string, changes []Change, most int) {
	if len(changes) > 0 {
		fmt.Fprintln(b, title)
	}
	for _, kind := range []string{Added, Removed, Changed} {
		var names orderedSet
		for _, c := range changes {
			if c.Change == kind {
				names.add(c.Name)
			}
		}
		if len(names.all) > 0 {
			reportformat.Linef(b, "  %s %s", signs[kind], names.abbreviate(most))
		}
	}
}

// writeCounts writes the number of resources of each type. Their names are generated, so they mean little to a reader.
func writeCounts(b *strings.Builder, title string, resources []Change) {
	counts := map[Change]int{}
	for _, c := range resources {
		kind, _, _ := strings.Cut(c.Name, " ")
		counts[Change{Change: c.Change, Name: kind}]++
	}
	var counted []Change
	for _, c := range slices.SortedFunc(maps.Keys(counts), byName) {
		counted = append(counted, Change{Change: c.Change, Name: report.Count(counts[c], c.Name)})
	}
	writeNames(b, title, counted, len(counted))
}

func byName(a, b Change) int { return strings.Compare(a.Name, b.Name) }

func writeSettings(b *strings.Builder, changes []plan.Change) {
	paragraphs := plan.Paragraphs(changes)
	for i, p := range paragraphs {
		if i == 0 {
			b.WriteString("settings\n")
		}
		if i == plan.MaxParagraphs {
			fmt.Fprintf(b, "  %d more; --format json lists all\n", len(paragraphs)-i)
			return
		}
		b.WriteString("  " + p.Text + "\n")
	}
}

func (l *orderedSet) abbreviate(most int) string { return abbreviate.List(l.all, ", ", most) }

// writeRoutes writes one entry for each source object, whatever the number of its listeners, hosts and matches.
func (r *Report) writeRoutes(b *strings.Builder) {
	var entries strings.Builder
	byObject := map[string][]routeChange{}
	for _, change := range r.routes {
		switch {
		case change.isImplied:
		case !slices.ContainsFunc(change.route.Origins, definesRoutes):
			writeUnownedRoute(&entries, change.Change)
		default:
			var objects orderedSet
			for _, origin := range change.route.Origins {
				objects.add(origin.String())
			}
			name := objects.abbreviate(maxNames)
			byObject[name] = append(byObject[name], change)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byObject)) {
		writeObjectRoutes(&entries, name, byObject[name])
	}
	if entries.Len() > 0 {
		b.WriteString("routes\n" + entries.String())
	}
}

// definesRoutes reports whether users think of an origin as a route. It can be of any kind that a Wasm module reads.
func definesRoutes(o ir.Origin) bool { return o.Kind != "Listener" && o.Kind != "Gateway" }

func writeUnownedRoute(b *strings.Builder, c Change) {
	reportformat.Linef(b, "  %s %s", signs[c.Change], c.Name)
	if c.Before != "" {
		reportformat.Linef(b, "      was %s", c.Before)
	}
	if c.After != "" {
		reportformat.Linef(b, "      is  %s", c.After)
	}
}

// maxNames bounds the objects, hosts or matches in one line, and maxAdded the lines for the new matches of one object.
const maxNames, maxAdded = 5, 3

func writeObjectRoutes(b *strings.Builder, object string, changes []routeChange) {
	from, to := parentsOf(changes, Removed), parentsOf(changes, Added)
	edits := withoutMoved(changes)
	if len(edits) < len(changes) && from != to {
		reportformat.Linef(b, "  %s moves from %s to %s", object, from, to)
		changes = edits
	} else {
		reportformat.Linef(b, "  %s on %s", object, parentsOf(changes, Added, Removed, Changed))
	}
	for _, kind := range []string{Removed, Changed, Added} {
		lines := describeMatches(changes, kind)
		if kind == Added && len(lines) > maxAdded {
			lines = append(lines[:maxAdded-1], fmt.Sprintf("%d more; --format json lists all", len(lines)-maxAdded+1))
		}
		for _, line := range lines {
			reportformat.Linef(b, "    %s %s", signs[kind], line)
		}
	}
}

// parentsOf names the Gateways, or else the route configurations, on which routes change in one of the given ways.
func parentsOf(changes []routeChange, kinds ...string) string {
	var parents orderedSet
	for _, c := range changes {
		if !slices.Contains(kinds, c.Change.Change) {
			continue
		}
		name := c.config
		for _, origin := range c.host.Origins {
			if origin.Kind == "Gateway" || origin.Kind == "ListenerSet" {
				name = origin.String()
				parents.add(name)
			}
		}
		parents.add(name)
	}
	return parents.abbreviate(maxNames)
}

// withoutMoved omits the routes that are removed in one place and added, with the same hosts and content, in another.
func withoutMoved(changes []routeChange) []routeChange {
	key := func(c routeChange, kind string) [3]string {
		return [3]string{kind, strings.Join(c.host.Domains, ","), c.content}
	}
	seen := map[[3]string]bool{}
	for _, c := range changes {
		seen[key(c, c.Change.Change)] = true
	}
	return slices.DeleteFunc(slices.Clone(changes), func(c routeChange) bool {
		return c.Change.Change != Changed && seen[key(c, Added)] && seen[key(c, Removed)]
	})
}

// describeMatches returns one line for each action, with the hosts and matches that have it.
func describeMatches(changes []routeChange, kind string) (lines []string) {
	type requests struct{ hosts, matches orderedSet }
	byAction := map[string]*requests{}
	for _, c := range changes {
		if c.Change.Change != kind {
			continue
		}
		action := cmp.Or(c.After, c.Before)
		if kind == Changed {
			action += "; was " + c.Before
		}
		if byAction[action] == nil {
			byAction[action] = &requests{}
		}
		byAction[action].hosts.add(strings.Join(c.host.Domains, ", "))
		byAction[action].matches.add(matchText(withoutValues(c.route)))
	}
	for action, r := range byAction {
		lines = append(lines, fmt.Sprintf("%s (%s): %s", r.hosts.abbreviate(maxNames), r.matches.abbreviate(maxNames), action))
	}
	slices.Sort(lines)
	return lines
}
