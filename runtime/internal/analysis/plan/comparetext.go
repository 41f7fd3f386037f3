package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

const (
	// MaxParagraphs is the number of paragraphs that a report for people shows.
	MaxParagraphs = 20

	// RejectionMark marks a change that can reject a request.
	RejectionMark      = "can reject requests"
	maxNames, maxItems = 3, 5
	unset              = "(unset)"
)

// Paragraph is a line that names objects, and an indented line for each of their changes.
type Paragraph struct {
	Text      string
	MayReject bool
}

// Paragraphs formats changes in their order. All changes that concern only one object share a paragraph, and so do those of one group.
func Paragraphs(changes []Change) (paragraphs []Paragraph) {
	changes = withoutRepetitions(changes)
	for _, part := range groupedBy(changes, (*Change).paragraphKey) {
		heading, lines := paragraphText(joinRules(part), false)
		p := Paragraph{Text: heading + lines, MayReject: mayReject(part)}
		if p.MayReject {
			p.Text = RejectionMark + ": " + p.Text
		}
		paragraphs = append(paragraphs, p)
	}
	return paragraphs
}

func mayReject(changes []Change) bool {
	return slices.ContainsFunc(changes, func(c Change) bool { return c.MayReject })
}

// groupedBy keeps the order of the changes, and that of each group's first change.
func groupedBy(changes []Change, keyOf func(*Change) string) (groups [][]Change) {
	positions := map[string]int{}
	for _, c := range changes {
		key := keyOf(&c)
		if _, found := positions[key]; !found {
			positions[key] = len(groups)
			groups = append(groups, nil)
		}
		groups[positions[key]] = append(groups[positions[key]], c)
	}
	return groups
}

func (c *Change) paragraphKey() string {
	if len(c.subjects()) == 1 {
		return c.subjects()[0].Object.String()
	}
	return fmt.Sprint(c.subjects(), c.MayReject)
}

func (c *Change) isHandoff() bool { return c.Field == HandoffField }

func hasHandoff(changes []Change) bool {
	return slices.ContainsFunc(changes, func(c Change) bool { return c.isHandoff() })
}

// withoutRepetitions omits the list of an object's gained and lost matches if handoffs describe them. It also omits "generated",
// because a closed route's status says that.
func withoutRepetitions(changes []Change) []Change {
	isDescribed := map[snapshot.Ref]bool{}
	for _, c := range changes {
		for _, route := range c.Routes {
			isDescribed[route.Object] = isDescribed[route.Object] || c.isHandoff()
		}
	}
	lacksHandoff := func(s Subject) bool { return !isDescribed[s.Object] }
	return slices.DeleteFunc(slices.Clone(changes), func(c Change) bool {
		isHandedOff := c.Field == "matches" && !slices.ContainsFunc(c.Routes, lacksHandoff)
		return isHandedOff || c.Field == "generated"
	})
}

// paragraphText starts each of the lines with a line break. With scopesLines, the heading of a single route has no matches.
func paragraphText(changes []Change, scopesLines bool) (heading, lines string) {
	parts := groupedBy(changes, func(c *Change) string { return fmt.Sprint(c.subjects()) })
	if len(parts) == 1 && !hasHandoff(changes) && !scopesLines {
		return changes[0].heading(), linesOf(changes, "")
	}
	whole, hosts := changes[0].subjects()[0], textSet{}
	for _, part := range parts {
		hosts.add(part[0].subjects()[0].Hosts...)
	}
	whole.Hosts = hosts.sorted()
	whole.Matches = nil
	// Lines without a scope come first, so that they do not seem to belong to one.
	slices.SortStableFunc(parts, func(a, b []Change) int {
		return min(len(a[0].scope(whole)), 1) - min(len(b[0].scope(whole)), 1)
	})
	var text strings.Builder
	for _, part := range parts {
		scope := part[0].scope(whole)
		if scope != "" && !hasHandoff(part) {
			text.WriteString("\n    for " + scope + ":")
		}
		text.WriteString(linesOf(part, scope))
	}
	return whole.String(), text.String()
}

// joinRules joins the equal changes that several rules of one object make. The source is then the object, without a field.
func joinRules(changes []Change) (joined []Change) {
	if len(changes[0].Routes) != 1 {
		return changes
	}
	keyOf := func(c *Change) string {
		return fmt.Sprint(c.edit(), c.Handoff, c.Source.Object, c.Source.By, c.IsOldSource, c.Listeners)
	}
	for _, equal := range groupedBy(changes, keyOf) {
		c := equal[0]
		if len(equal) == 1 || c.Routes == nil || c.Hidden {
			joined = append(joined, equal...)
			continue
		}
		hosts, matches := textSet{}, textSet{}
		for _, other := range equal {
			hosts.add(other.Routes[0].Hosts...)
			matches.add(other.Routes[0].Matches...)
		}
		c.Routes = []Subject{{Object: c.Routes[0].Object, Change: c.Routes[0].Change, Hosts: hosts.sorted(), Matches: matches.sorted()}}
		c.Source.Field = ""
		joined = append(joined, c)
	}
	return joined
}

// scope names the matches of a change to one object, and its hosts if the paragraph has more.
func (c *Change) scope(whole Subject) string {
	s := c.subjects()[0]
	scope := abbreviate.List(s.Matches, "; ", maxNames)
	hosts := abbreviate.List(s.Hosts, ", ", maxNames)
	switch {
	case len(s.Hosts) == len(whole.Hosts):
		return scope
	case c.Listeners != nil:
		return cmp.Or(hosts, "connections without TLS or a server name")
	case scope == "" || hosts == "":
		return scope + hosts
	}
	return scope + " on " + hosts
}

// linesOf starts with the handoffs, which say whose settings the old values are.
func linesOf(changes []Change, matches string) string {
	var handoffs, settings strings.Builder
	for _, c := range changes {
		if c.isHandoff() {
			handoffs.WriteString("\n    " + c.Handoff.text(matches))
		} else {
			settings.WriteString("\n    " + c.line())
		}
	}
	return handoffs.String() + settings.String()
}

// RejectionNote returns a text such as "2 routes can reject requests", or "".
func RejectionNote(changes []Change) string {
	routes, listeners := map[snapshot.Ref]bool{}, map[snapshot.Ref]bool{}
	for _, c := range withoutRepetitions(changes) {
		if !c.MayReject {
			continue
		}
		for _, s := range c.Routes {
			routes[s.Object] = true
		}
		for _, s := range c.Listeners {
			listeners[s.Object] = true
		}
	}
	var counts []string
	if len(routes) > 0 {
		counts = append(counts, report.Count(len(routes), "route"))
	}
	if len(listeners) > 0 {
		counts = append(counts, report.Count(len(listeners), "listener"))
	}
	if counts == nil {
		return ""
	}
	return strings.Join(counts, " and ") + " " + RejectionMark
}

var signColors = map[string]reportformat.Color{"+": reportformat.Green, "-": reportformat.Red, "~": reportformat.Yellow, "!": reportformat.Red}

// PaintChanges colors the sign with which a line starts, and the notes of the paragraphs.
func PaintChanges(text string, hasColor bool) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		sign, _, _ := strings.Cut(strings.TrimLeft(line, " "), " ")
		b.WriteString(strings.Replace(line, sign, signColors[sign].Paint(sign, hasColor), 1))
	}
	return PaintRejections(b.String(), hasColor)
}

// PaintRejections colors the notes of the paragraphs in a text.
func PaintRejections(text string, hasColor bool) string {
	return strings.ReplaceAll(text, RejectionMark+": ", reportformat.Yellow.Paint(RejectionMark, hasColor)+": ")
}

func (c *Change) heading() string {
	subjects := c.subjects()
	var names []string
	for _, s := range subjects {
		names = append(names, Subject{Object: s.Object, Change: s.Change}.String())
	}
	switch {
	case len(subjects) == 1:
		return subjects[0].String()
	case c.Listeners != nil:
		return fmt.Sprintf("Listeners of %d objects: %s", len(names), abbreviate.List(names, ", ", maxNames))
	case len(c.Teams) == 1:
		return fmt.Sprintf("%d routes of team %s: %s", len(names), c.Teams[0], abbreviate.List(names, ", ", maxNames))
	}
	return fmt.Sprintf("%d routes of %d teams: %s", len(names), len(c.Teams), abbreviate.List(names, ", ", maxNames))
}

// String returns a text such as "HTTPRoute/shop/web (shop.example.com, path /cart)".
func (s Subject) String() string {
	parts := []string{abbreviate.List(s.Hosts, ", ", maxNames), abbreviate.List(s.Matches, "; ", maxNames)}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	name := strings.TrimSpace(s.Change + " " + s.Object.String())
	if len(parts) == 0 {
		return name
	}
	return name + " (" + strings.Join(parts, ", ") + ")"
}

// Summary returns a text such as "timeouts.request: 5s -> 2s on 61 routes of 60 teams; can reject requests". It names no object.
func (c *Change) Summary() string {
	text := c.edit() + " on " + report.Count(len(c.Routes), "route") + " of " + report.Count(len(c.Teams), "team")
	if c.Listeners != nil {
		text = c.edit() + " on the listeners of " + report.Count(len(c.Listeners), "object")
	}
	if c.MayReject {
		text += "; " + RejectionMark
	}
	return text
}

// Edit is Summary without the counts.
func (c *Change) Edit() string {
	if c.MayReject {
		return c.edit() + "; " + RejectionMark
	}
	return c.edit()
}

func (c *Change) edit() string {
	if c.Field == OtherField {
		return OtherField + " change"
	}
	return c.Field + ": " + c.values()
}

func (c *Change) line() string {
	text := c.edit()
	switch {
	case c.IsOldSource:
		text += ", was from " + c.Source.String()
	case c.Source != Source{}:
		text += ", from " + c.Source.String()
	}
	return text
}

func (c *Change) values() string {
	added, removed := abbreviate.List(c.Added, ", ", maxItems), abbreviate.List(c.Removed, ", ", maxItems)
	switch {
	case c.showsOnlyAfter:
		return cmp.Or(added, c.After)
	case c.Before == c.After && c.After == HiddenValue:
		return "the hidden value changes"
	case c.Before == c.After:
		return "a hidden part of " + c.After + " changes"
	case c.Before == "" || c.After == "" || added+removed == "":
		return cmp.Or(removed, c.Before, unset) + " -> " + cmp.Or(added, c.After, unset)
	case added == "":
		return "removes " + removed
	case removed == "":
		return "adds " + added
	}
	return "removes " + removed + "; adds " + added
}
