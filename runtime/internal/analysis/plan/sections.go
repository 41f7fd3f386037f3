package plan

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Section is the description of a route or listener as plain data.
type Section struct {
	// Object is the route's object, or the Gateway or Listener.
	Object snapshot.Ref `json:"object"`
	Hosts  []string     `json:"hosts,omitempty"`
	// Match is "" for a listener, and for a TCP or UDP route.
	Match string `json:"match,omitempty"`
	// On names the listeners, as in "Gateway/chancery/public port 8080".
	On       []string `json:"on,omitempty"`
	Listener bool     `json:"listener,omitempty"`
	Settings []Line   `json:"settings"`

	route  *ir.Route
	chains []*ir.FilterChain
}

// Nodes returns one of the equal routes of a route's section, and their filter chains. The route is nil for TCP and UDP.
func (s Section) Nodes() (*ir.Route, []*ir.FilterChain) { return s.route, s.chains }

// Line is a Setting with its source.
type Line struct {
	Field  string `json:"field"`
	Value  string `json:"value"`
	Source Source `json:"source"`
}

// Title returns a text such as "shop.example.com, path /cart, on Gateway/chancery/public port 8080".
func (s Section) Title() string {
	if s.Listener && len(s.On) == 0 {
		return "added or moved resources"
	}
	if s.Listener {
		return strings.Join(append([]string{"listener " + strings.Join(s.On, " and ")}, s.Hosts...), ", ")
	}
	parts := slices.Clone(s.Hosts)
	if s.Match != "" {
		parts = append(parts, s.Match)
	}
	return strings.Join(append(parts, "on "+strings.Join(s.On, " and ")), ", ")
}

// Lines returns the settings with their sources. It omits the match, which is a part of a section's title.
func (d *Describer) Lines(settings []Setting) []Line {
	lines := []Line{}
	for _, s := range settings {
		if !ir.IsBelow(s.Field, "matches") {
			lines = append(lines, Line{s.Field, s.Value, s.Source()})
		}
	}
	return lines
}

// All returns the sections of all routes, and then those of all listeners.
func (d *Describer) All() []Section { return d.sections(func([]ir.Origin) bool { return true }) }

// Object returns the sections of the routes that come from one of the objects, or that have one as a RoutePolicy. The sections of
// their listeners follow, and those of the listeners that come from the objects. A Translator has the owners of its patches.
func (d *Describer) Object(refs ...snapshot.Ref) []Section {
	if len(refs) > 0 && d.hasPatchesOf(refs[0]) {
		return d.patchedBy(refs[0])
	}
	return d.sections(func(origins []ir.Origin) bool {
		return slices.ContainsFunc(origins, func(o ir.Origin) bool { return slices.Contains(refs, o) })
	})
}

// sectionList joins the sections that differ only in their hosts, or only in their listeners.
type sectionList struct {
	sections []Section
	// byContent has the indexes of the sections with the same object, match and settings.
	byContent map[string][]int
}

func (l *sectionList) add(s Section) {
	if l.byContent == nil {
		l.byContent = map[string][]int{}
	}
	key := fmt.Sprintf("%q %q %#v", s.Object, s.Match, s.Settings)
	for _, i := range l.byContent[key] {
		known := &l.sections[i]
		// Joining sections that differ in both would claim a host on a listener that does not serve it.
		if slices.Equal(known.On, s.On) || slices.Equal(known.Hosts, s.Hosts) {
			known.Hosts = listset.Union(known.Hosts, s.Hosts...)
			known.On = listset.Union(known.On, s.On...)
			known.chains = append(known.chains, s.chains...)
			return
		}
	}
	l.byContent[key] = append(l.byContent[key], len(l.sections))
	l.sections = append(l.sections, s)
}

func (d *Describer) sections(selects func([]ir.Origin) bool) []Section {
	var routes, listeners sectionList
	lines := map[*ir.Route][]Line{}
	for _, l := range d.program.Listeners {
		owner := d.written(first(l.Origins))
		on := []string{strings.TrimSpace(fmt.Sprintf("%s port %d", owner, l.Port))}
		if ir.IsDefaultListener(owner) {
			on = []string{fmt.Sprint("default port ", l.Port)}
		}
		var own sectionList
		for _, chain := range l.Chains {
			found := d.routesOf(l, chain, selects, lines)
			for _, s := range found {
				s.On = on
				s.chains = []*ir.FilterChain{chain}
				own.add(s)
			}
			if len(found) > 0 || selects(slices.Concat(l.Origins, chain.Origins)) {
				listeners.add(Section{Object: owner, On: on, Listener: true, Settings: d.Lines(d.Listener(l, chain))})
			}
		}
		for _, s := range own.sections {
			routes.add(s)
		}
	}
	return append(routes.sections, listeners.sections...)
}

// routesOf returns a section for each selected route of a filter chain. lines caches their settings.
func (d *Describer) routesOf(l *ir.Listener, chain *ir.FilterChain, selects func([]ir.Origin) bool, lines map[*ir.Route][]Line) (found []Section) {
	if chain.TCP != nil {
		origins := streamOrigins(l, chain)
		for _, f := range chain.TCP.Features {
			origins = slices.Concat(origins, f.Origins)
		}
		if selects(origins) {
			found = append(found, Section{Object: d.written(first(origins)), Hosts: chain.Match.ServerNames, Settings: d.Lines(d.Stream(l, chain))})
		}
		return found
	}
	config := ir.Find(d.program.RouteConfigs, chain.HTTP.RouteConfig)
	if config == nil {
		return nil
	}
	for _, host := range config.VirtualHosts {
		for _, r := range host.Routes {
			if !selects(r.Origins) && !selects(r.Policies) {
				continue
			}
			hosts := listset.Union(nil, hostnames.Served(&r.Match, host.Domains)...)
			if len(hosts) == 0 {
				continue
			}
			if lines[r] == nil {
				lines[r] = d.Lines(d.Route(r))
			}
			settings := slices.Concat(lines[r], d.Lines(d.routePatches(chain, host.Name, r)))
			found = append(found, Section{Object: d.written(first(r.Origins)), Hosts: hosts, Match: d.Match(&r.Match), Settings: settings, route: r})
		}
	}
	return found
}

// written returns the custom object from which a translator has generated an object, or else the object itself.
func (d *Describer) written(ref snapshot.Ref) snapshot.Ref {
	if o := d.object(ref); o != nil {
		return api.SourceOf(o).Ref
	}
	return ref
}

// maxValueColumn keeps one long value from moving the sources of all other lines.
const maxValueColumn = 40

// TextWithin returns a title and a table for each section. The titles omit the object, whose name the caller has printed.
func TextWithin(object snapshot.Ref, sections []Section) string {
	var b strings.Builder
	for _, s := range sections {
		b.WriteString("  ")
		if s.Object != object && s.Object != (snapshot.Ref{}) && !s.Listener {
			b.WriteString(s.Object.String() + ": ")
		}
		b.WriteString(s.Title() + "\n")
		var fieldWidth, valueWidth int
		for _, line := range s.Settings {
			fieldWidth = max(fieldWidth, utf8.RuneCountInString(line.Field))
			if width := utf8.RuneCountInString(line.Shown()); width <= maxValueColumn {
				valueWidth = max(valueWidth, width)
			}
		}
		for _, line := range s.Settings {
			row := fmt.Sprintf("    %-*s  %-*s  %s", fieldWidth, line.Field, valueWidth, line.Shown(), line.Source.Within(s.Object))
			b.WriteString(strings.TrimRight(row, " ") + "\n")
		}
	}
	return b.String()
}

// Shown returns the value, with the route's own value if a ceiling has replaced that.
func (l Line) Shown() string {
	if l.Source.Asked == "" {
		return l.Value
	}
	return l.Value + " (asked for " + l.Source.Asked + ")"
}
