package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// countsBecause introduces Change.CountsBecause.
const countsBecause = "the new route counts because"

// label names the kind of change, or says that it is uncertain.
func (c Change) label() string {
	if !c.Certain {
		return "may widen"
	}
	return string(c.Kind)
}

func (c Change) example() string {
	r := c.Request
	if r == nil {
		return "any request"
	}
	port := fmt.Sprint("port ", r.Port)
	if len(c.AssumedGateways) > 0 {
		port = "assumed listener"
	}
	switch c.Protocol {
	case "UDP":
		return fmt.Sprintf("UDP datagram (%s)", port)
	case "TCP":
		return fmt.Sprintf("TCP connection (%s)", port)
	case "TLS":
		return fmt.Sprintf("TLS connection (%s, SNI %q)", port, r.SNI)
	}
	text := r.String()
	for _, h := range r.Headers {
		text += fmt.Sprintf(" -H '%s: %s'", h.Name, h.Value)
	}
	text += " (" + port
	if r.TLS && r.SNI != r.Host {
		text += fmt.Sprintf(", SNI %q", r.SNI)
	}
	return text + ")"
}

func (c Change) servedBy() string {
	var all []string
	for _, ref := range c.Gateways {
		switch {
		case ir.IsDefaultListener(ref):
			all = append(all, "listener "+ref.Name)
		case !slices.Contains(c.AssumedGateways, ref):
			all = append(all, ref.String())
		case ref.Kind != "Listener": // Even the name of an assumed Listener is synthesized.
			all = append(all, ref.String()+" (assumed, because it is not in the input)")
		}
	}
	return firstItems(all)
}

// String describes the change in one line.
func (c Change) String() string { return c.label() + ": " + c.example() + " " + c.Message }

// String describes the edit, as in "spec.rewrite of Mapping/shop/assets".
func (e Edit) String() string {
	if len(e.Fields) == 0 {
		return e.Object.String() + " is " + e.Change
	}
	return firstItemsOfStart(e.Fields, len(e.Fields)+e.MoreFields) + " of " + e.Object.String()
}

// firstItems joins the first items of a list, and counts the rest.
func firstItems[T any](list []T) string { return firstItemsOfStart(list, len(list)) }

// firstItemsOfStart is firstItems for the start of a list whose whole length is total.
func firstItemsOfStart[T any](list []T, total int) string {
	const most = 5
	text := listutil.Joined(list[:min(most, len(list))], func(x T) string { return fmt.Sprint(x) })
	if total > most {
		text += fmt.Sprintf(" and %d more", total-most)
	}
	return text
}

// remainingGuards returns "" for a change that is not about one route.
func (c Change) remainingGuards() string {
	if c.Request == nil {
		return ""
	}
	return cmp.Or(strings.Join(c.RemainingGuards, "; "), "none")
}

func (r Report) summary() string {
	if len(r.NewRoutes) > 0 {
		return fmt.Sprintf("%s New routes with the guards of their hosts: %d.", r.result(), len(groupByRoute(r.NewRoutes)))
	}
	return r.result()
}

func (r Report) result() string {
	certain := 0
	for _, c := range r.Changes {
		if c.Certain {
			certain++
		}
	}
	switch {
	case !r.Widens && r.Incomplete:
		return "Access may widen: the edit affects input that could not be compared."
	case !r.Widens && len(r.Unchecked) > 0:
		return "Access does not widen in the part of the input that could be compared."
	case !r.Widens:
		return "Access does not widen."
	case certain == 0:
		return fmt.Sprintf("Access may widen (changes: %d).", len(groupByRoute(r.Changes)))
	}
	return fmt.Sprintf("Access widens (changes: %d).", len(groupByRoute(r.Changes)))
}

// gaps abbreviates Unchecked.
func (r Report) gaps() []string {
	const most = 10
	if len(r.Unchecked) <= most {
		return r.Unchecked
	}
	return append(r.Unchecked[:most:most], fmt.Sprintf("%d more; --format json lists all", len(r.Unchecked)-most))
}

// Description is the text for the changes that one edit makes to one route object, with the first of those changes.
type Description struct {
	Change
	Text string
	// Examples lists their requests in one line. Effect is equal for the changes that lose and keep the same guards on the same Gateways.
	Examples string
	Effect   string
}

// Describe returns the entries that Report.Text has for the changes, but with the caller's lines about their causes.
func Describe(changes []Change, causes func(Change) []string) (all []Description) {
	for _, c := range groupByRoute(changes) {
		d := Description{Change: c.Change, Text: c.text(causes(c.Change))}
		d.Effect = fmt.Sprintln(c.label(), c.weakened(), c.remainingGuards(), c.servedBy())
		examples := []string{c.example()}
		for _, other := range c.distinctOthers() {
			examples = append(examples, other.example())
		}
		d.Examples = firstItems(examples)
		all = append(all, d)
	}
	return all
}

// DescribePaths returns a line for each path of Report.NewRoutes, with its backend and guards.
func DescribePaths(newRoutes []Change) (lines []string) {
	for _, g := range groupByRoute(newRoutes) {
		for _, c := range append([]Change{g.Change}, g.distinctOthers()...) {
			lines = append(lines, c.example()+" "+c.Message+"; guards: "+c.remainingGuards())
		}
	}
	return lines
}

func (c Change) weakened() string {
	return listutil.Joined(c.Guards, func(w strength.Weakening) string { return w.Detail })
}

func (c Change) causeLines() (lines []string) {
	if len(c.Responsible) > 0 {
		lines = append(lines, "caused by "+names(c.Responsible))
	}
	for _, e := range c.Edits {
		lines = append(lines, "edit: "+e.String())
	}
	return lines
}

func (g routeChanges) text(causes []string) string {
	var b strings.Builder
	line := func(heading, text string) {
		if text != "" {
			reportformat.Linef(&b, "    %s %s", heading, text)
		}
	}
	reportformat.Linef(&b, "%s: %s", g.heading, g.example())
	reportformat.Linef(&b, "    %s", g.Message)
	for _, other := range g.otherExamples() {
		line("also", other)
	}
	for _, cause := range causes {
		reportformat.Linef(&b, "    %s", cause)
	}
	line("served by", g.servedBy())
	line("remaining guards:", g.remainingGuards())
	line(countsBecause, g.CountsBecause)
	return b.String()
}

// Text renders the report for a terminal.
func (r Report) Text() string {
	var b strings.Builder
	for _, c := range r.groups() {
		b.WriteString(c.text(c.causeLines()))
	}
	for _, gap := range r.gaps() {
		reportformat.Linef(&b, "not compared: %s", gap)
	}
	return r.summary() + "\n" + b.String()
}

// maxMarkdown keeps the report below GitHub's limit of 65,536 characters for a comment.
const maxMarkdown = 60_000

// escapeCell keeps a text in its table cell. After a backslash, some renderers would not see the escape.
var escapeCell = strings.NewReplacer(`\|`, `\ \|`, "|", `\|`)

// asCode abbreviates a text from the input, and keeps it from becoming Markdown.
func asCode(text string) string { return reportformat.CodeSpan(fmt.Sprintf("%.1000s", text)) }

// Markdown renders the report for a pull request comment.
func (r Report) Markdown() string {
	var b strings.Builder
	reportformat.Linef(&b, "**%s**", r.summary())
	for _, gap := range r.gaps() {
		fmt.Fprintf(&b, "\nNot compared: %s\n", asCode(gap))
	}
	groups := r.groups()
	remaining := len(groups)
	if remaining > 0 {
		b.WriteString("\n| Change | Example request | Effect | Caused by | Served by | Remaining guards |\n|---|---|---|---|---|---|\n")
	}
	for _, c := range groups {
		if b.Len() > maxMarkdown {
			fmt.Fprintf(&b, "\n%d more are not shown. Use `--format text` for the full list.\n", remaining)
			break
		}
		remaining--
		c.Message = strings.Join(append([]string{c.Message}, c.otherExamples()...), "; also ")
		if c.CountsBecause != "" {
			c.Message += "; " + countsBecause + " " + c.CountsBecause
		}
		fmt.Fprintf(&b, "| %s |", c.heading)
		for _, cell := range []string{c.example(), c.Message, listutil.Joined(c.Edits, Edit.String), c.servedBy(), c.remainingGuards()} {
			fmt.Fprintf(&b, " %s |", escapeCell.Replace(asCode(cell)))
		}
		b.WriteByte('\n')
	}
	return b.String()
}
