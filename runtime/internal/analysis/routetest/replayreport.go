package routetest

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
)

// ReplayFormats are the output formats of a ReplayReport.
var ReplayFormats = []string{"text", "json", "markdown"}

// ReplayReport is the JSON output of `chancery replay`. Each list starts with its largest count.
type ReplayReport struct {
	Summary    ReplaySummary `json:"summary"`
	Changes    []Change      `json:"changes"`
	Undecided  []Reason      `json:"undecided"`
	Unreadable []Reason      `json:"unreadable"`
	// FirstTime and LastTime are those of the earliest and the latest readable line, in RFC 3339 format.
	FirstTime string `json:"firstTime,omitempty"`
	LastTime  string `json:"lastTime,omitempty"`
	// NeedsHost is set if a served request is undecided because the log has no host.
	NeedsHost bool `json:"needsHost,omitempty"`
	// Served decides whether the replay is incomplete.
	Served ServedLines `json:"served"`
	// Notes name the changes that the comparison cannot see.
	Notes []string `json:"notes,omitempty"`
	// Coverage is nil unless it was asked for.
	Coverage *Coverage `json:"coverage,omitempty"`
	// Input states how much of the manifests was checked.
	Input *report.Coverage `json:"input,omitempty"`
}

// ReplaySummary counts the lines. The other counts add up to Lines.
type ReplaySummary struct {
	Lines      int `json:"lines"`
	Unreadable int `json:"unreadable"`
	Same       int `json:"same"`
	Changed    int `json:"changed"`
	Undecided  int `json:"undecided"`
}

// Change counts the lines whose outcome changes for one cause.
type Change struct {
	Count  int    `json:"count"`
	Effect Effect `json:"effect"`
	// Reason describes the example's new outcome, or is the message of the error with Code.
	Reason    string  `json:"reason"`
	Code      string  `json:"code,omitempty"`
	DecidedBy *Source `json:"decidedBy,omitempty"`
	// Policy is the one that denies the object, and PolicyPosition the place of its rule.
	Policy         string     `json:"policy,omitempty"`
	PolicyPosition string     `json:"policyPosition,omitempty"`
	Example        Example    `json:"example"`
	Before         OldOutcome `json:"before"`
}

// OldOutcome is the logged outcome of an example. Backend is empty if it had none, or if neither the log nor the base shows it.
type OldOutcome struct {
	Status  uint32 `json:"status"`
	Backend string `json:"backend,omitempty"`
}

// Example is a changed request, without its query.
type Example struct {
	Method string `json:"method"`
	URL    string `json:"url"`
}

// Reason counts the lines that are undecided or unreadable for one cause.
type Reason struct {
	Count  int    `json:"count"`
	Reason string `json:"reason"`
	// Log and FirstLine locate the first unreadable line.
	Log       string `json:"log,omitempty"`
	FirstLine int    `json:"firstLine,omitempty"`
}

// Report returns the result of the lines so far.
func (r *Replay) Report() *ReplayReport {
	out := &ReplayReport{Summary: ReplaySummary{Same: r.same}, Notes: r.notes(), NeedsHost: r.seen.needsHost, Served: r.served}
	s, countOf := &out.Summary, func(reason Reason) int { return reason.Count }
	out.Changes, s.Changed = r.changes.sorted(func(c Change) int { return c.Count })
	out.Undecided, s.Undecided = r.undecided.sorted(countOf)
	out.Unreadable, s.Unreadable = r.unreadable.sorted(countOf)
	s.Lines = s.Same + s.Changed + s.Undecided + s.Unreadable
	if !r.seen.first.IsZero() {
		out.FirstTime = r.seen.first.Format(time.RFC3339)
		out.LastTime = r.seen.last.Format(time.RFC3339)
	}
	if r.withCoverage {
		out.Coverage = r.now.coverage(r.reached)
	}
	return out
}

// Relabel replaces parts of the paths that the report names.
func (r *ReplayReport) Relabel(paths *strings.Replacer) {
	for _, c := range r.Changes {
		if c.DecidedBy != nil {
			c.DecidedBy.Position = paths.Replace(c.DecidedBy.Position)
		}
	}
	for i, u := range r.Undecided {
		r.Undecided[i].Reason = paths.Replace(u.Reason)
	}
}

// Write writes the report in one of ReplayFormats.
func (r *ReplayReport) Write(w io.Writer, format string) error {
	const changesOnScreen = 5
	w, r = redact.Fields(w, r)
	if format == "json" {
		return reportformat.JSON(w, r)
	}
	text := r.Coverage.unreachedText() + r.details(changesOnScreen) + r.period() + r.headline() + "\n" + r.Served.incomplete()
	if format == "markdown" {
		text = r.markdown()
	}
	_, err := io.WriteString(w, reportformat.WithoutCommands(text))
	return err
}

func (r *ReplayReport) markdown() string {
	const maxChanges = 50
	const maxBytes = 60_000 // GitHub accepts 65,536 characters in a comment.
	text := "**" + r.headline() + "**\n" + r.Served.incomplete() + r.period()
	details := r.details(maxChanges) + r.Coverage.unreachedText()
	if len(details) > maxBytes {
		details = strings.ToValidUTF8(details[:maxBytes], "") + "\n... the rest is not shown; --format json lists all\n"
	}
	if details == "" {
		return text
	}
	// In a code block, a logged path cannot become a link or a mention.
	return text + "\n" + reportformat.Fenced(details)
}

func (r *ReplayReport) period() string {
	if r.FirstTime == "" {
		return ""
	}
	return "The log runs from " + r.FirstTime + " to " + r.LastTime + ".\n"
}

func (r *ReplayReport) headline() string {
	s := r.Summary
	text := fmt.Sprintf("%s: %d changed, %d same, %d undecided, %d unreadable", report.Count(s.Lines, "line"), s.Changed, s.Same, s.Undecided, s.Unreadable)
	text += r.Coverage.headline()
	if s.Changed+s.Same == 0 {
		return "Nothing was compared. " + text
	}
	return text
}

func (r *ReplayReport) details(maxChanges int) string {
	var b strings.Builder
	for _, c := range r.Changes[:min(len(r.Changes), maxChanges)] {
		b.WriteString(indented(c.lines()))
	}
	b.WriteString(omitted(len(r.Changes)-maxChanges, "changes"))
	for _, list := range []struct {
		title   string
		reasons []Reason
		limit   int
	}{{"undecided", r.Undecided, 3}, {"unreadable", r.Unreadable, len(r.Unreadable)}} {
		for _, reason := range list.reasons[:min(len(list.reasons), list.limit)] {
			b.WriteString(indented(reason.lines(list.title)))
		}
		b.WriteString(omitted(len(list.reasons)-list.limit, list.title+" lines"))
	}
	for _, note := range r.Notes {
		b.WriteString(indented(strings.Split(note, "\n")))
	}
	return b.String()
}

func (c Change) lines() []string {
	lines := []string{fmt.Sprintf("%d %s: %s", c.Count, c.Effect, c.Reason)}
	if c.Code != "" {
		lines[0] += " [" + c.Code + "]"
	}
	if c.DecidedBy != nil {
		lines = append(lines, "see "+c.DecidedBy.String())
	}
	if c.Policy != "" {
		lines = append(lines, strings.TrimSuffix("denied by "+c.Policy+" at "+c.PolicyPosition, " at "))
	}
	before := fmt.Sprintf("which got %d", c.Before.Status)
	if c.Before.Backend != "" {
		before += " from " + c.Before.Backend
	}
	return append(lines, fmt.Sprintf("for example %s %.200s", c.Example.Method, c.Example.URL), before)
}

func (r Reason) lines(title string) []string {
	lines := strings.Split(fmt.Sprintf("%d %s: %s", r.Count, title, r.Reason), "\n")
	if r.FirstLine > 0 {
		lines = append(lines, fmt.Sprintf("first in line %d of --log %s", r.FirstLine, r.Log))
	}
	return lines
}

// indented joins the lines of one item. A message of a tenant cannot start another item.
func indented(lines []string) string {
	for i, line := range lines {
		lines[i] = reportformat.SingleLine(line)
	}
	return reportformat.Inert(strings.Join(lines, "\n    ")) + "\n"
}

func omitted(causes int, subject string) string {
	if causes <= 0 {
		return ""
	}
	return fmt.Sprintf("... and %s of %s; --format json lists all\n", report.Count(causes, "more cause"), subject)
}

// tally has groups in the order of their first lines.
type tally[Key comparable, Group any] struct {
	byKey  map[Key]*Group
	groups []*Group
}

// group returns the group of a key, and creates it if necessary.
func (t *tally[Key, Group]) group(key Key, create func() Group) *Group {
	if t.byKey == nil {
		t.byKey = map[Key]*Group{}
	}
	if t.byKey[key] == nil {
		t.byKey[key] = new(create())
		t.groups = append(t.groups, t.byKey[key])
	}
	return t.byKey[key]
}

func (t *tally[Key, Group]) sorted(count func(Group) int) (groups []Group, total int) {
	groups = []Group{}
	for _, g := range t.groups {
		groups, total = append(groups, *g), total+count(*g)
	}
	slices.SortStableFunc(groups, func(a, b Group) int { return cmp.Compare(count(b), count(a)) })
	return groups, total
}
