package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
)

const (
	// MaxParagraphs is the number of paragraphs that a report for people shows.
	MaxParagraphs = 20

	// rejectionNote ends the line of a change that can reject a request.
	rejectionNote      = "can reject requests"
	maxNames, maxItems = 3, 5
	unset              = "(unset)"
)

// Paragraph is a line that names objects, and an indented line for each of their changes.
type Paragraph struct {
	Text      string
	MayReject bool
}

// Paragraphs formats changes in their order. It joins those that have the same objects and the same MayReject.
func Paragraphs(changes []Change) (paragraphs []Paragraph) {
	type key struct {
		subjects  string
		mayReject bool
	}
	positions := map[key]int{}
	for _, c := range changes {
		k := key{fmt.Sprint(c.subjects()), c.MayReject}
		if _, found := positions[k]; !found {
			positions[k] = len(paragraphs)
			paragraphs = append(paragraphs, Paragraph{Text: c.heading(), MayReject: c.MayReject})
		}
		paragraphs[positions[k]].Text += "\n    " + c.line()
	}
	return paragraphs
}

// PaintRejections colors the notes of the paragraphs in a text.
func PaintRejections(text string, hasColor bool) string {
	return strings.ReplaceAll(text, rejectionNote+"\n", reportformat.Yellow.Paint(rejectionNote, hasColor)+"\n")
}

func (c *Change) heading() string {
	subjects := c.subjects()
	var names []string
	for _, s := range subjects {
		names = append(names, s.Object.String())
	}
	switch {
	case len(subjects) == 1:
		return subjects[0].String()
	case c.Listeners != nil:
		return fmt.Sprintf("Listeners of %d objects: %s", len(names), abbreviate(names, ", ", maxNames))
	case len(c.Teams) == 1:
		return fmt.Sprintf("%d routes of team %s: %s", len(names), c.Teams[0], abbreviate(names, ", ", maxNames))
	}
	return fmt.Sprintf("%d routes of %d teams: %s", len(names), len(c.Teams), abbreviate(names, ", ", maxNames))
}

// String returns a text such as "HTTPRoute/shop/web (shop.example.com, path /cart)".
func (s Subject) String() string {
	parts := []string{abbreviate(s.Hosts, ", ", maxNames), abbreviate(s.Matches, "; ", maxNames)}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	if len(parts) == 0 {
		return s.Object.String()
	}
	return s.Object.String() + " (" + strings.Join(parts, ", ") + ")"
}

// Summary returns a text such as "timeouts.request: 5s -> 2s on 61 routes of 60 teams; can reject requests". It names no object.
func (c *Change) Summary() string {
	text := c.edit() + " on " + report.Count(len(c.Routes), "route") + " of " + report.Count(len(c.Teams), "team")
	if c.Listeners != nil {
		text = c.edit() + " on the listeners of " + report.Count(len(c.Listeners), "object")
	}
	if c.MayReject {
		text += "; " + rejectionNote
	}
	return text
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
	if c.MayReject {
		text += "; " + rejectionNote
	}
	return text
}

func (c *Change) values() string {
	added, removed := abbreviate(c.Added, ", ", maxItems), abbreviate(c.Removed, ", ", maxItems)
	switch {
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

// abbreviate joins the first items, and counts the rest.
func abbreviate(items []string, separator string, most int) string {
	if len(items) <= most {
		return strings.Join(items, separator)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:most], separator), len(items)-most)
}
