package review

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/rulediff"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Formats are the output formats of a Report.
var Formats = []string{"text", "markdown", "json", "github"}

const (
	// maxRoutes and maxWarnings limit the sections that do not decide the verdict.
	maxRoutes, maxWarnings = 20, 5
	// A report that does not pass leaves more room for its reasons.
	maxRoutesOfFailure, maxWarningsOfFailure = 5, 2
)

// section is a part of the formats for people.
type section struct {
	title string
	items []item
	// limit is the number of items that are shown, or 0 for all.
	limit int
	// itemRoom, if set, replaces maxItem in a comment.
	itemRoom int
	// fails is set if the items are reasons for the verdict.
	fails bool
}

// Write writes the report in one of Formats.
func (r *Report) Write(w io.Writer, format string) error {
	if format == "json" {
		return reportformat.JSON(w, r.document())
	}
	hasColor := cli.WantsColor(w)
	w, r = redact.Fields(w, r)
	var text string
	switch format {
	case "markdown":
		text = r.Markdown()
	case "github":
		text = r.text(true, false)
	default:
		text = plan.PaintRejections(reportformat.Wrap(reportformat.WithoutCommands(r.text(false, hasColor))), hasColor)
	}
	_, err := io.WriteString(w, reportformat.WithoutCommands(text))
	return err
}

var verdictColors = map[string]reportformat.Color{"Passed": reportformat.Green, "Failed": reportformat.Red, "Incomplete": reportformat.Yellow}

// text returns the report for a terminal. With annotate, each reason for the verdict is an annotation of GitHub Actions.
func (r *Report) text(annotate, hasColor bool) string {
	severity := snapshot.Error
	if r.ExitCode() == 0 {
		severity = snapshot.Warning
	}
	var b strings.Builder
	b.WriteString(verdictColors[r.verdict()].Paint(r.headline(), hasColor) + "\n")
	sections := r.sections()
	for _, s := range sections {
		b.WriteString("\n" + reportformat.Bold.Paint(s.title, hasColor) + "\n")
		shown := s.shown()
		for _, it := range shown {
			switch {
			case annotate && s.fails:
				b.WriteString(reportformat.GitHubAnnotation(severity, it.position, s.title, it.text))
			case annotate: // The runner would execute a line that starts with "::", as a file's name can.
				b.WriteString("- " + strings.Join(strings.Fields(block(it.text)), " ") + "\n")
			default:
				b.WriteString(block(it.text))
			}
		}
		b.WriteString(omitted(len(s.items) - len(shown)))
	}
	if len(sections) > 0 && len(r.footer()) > 0 {
		b.WriteString("\n")
	}
	for _, line := range r.footer() {
		b.WriteString(cli.Printable(line) + "\n")
	}
	return b.String() + r.nextStep()
}

// block indents all lines but the first, so that a line break in the input cannot start an item.
func block(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		lines = append(lines, cli.Printable(strings.TrimSpace(line)))
	}
	return reportformat.Inert(strings.Join(lines, "\n    ")) + "\n"
}

func omitted(count int) string {
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("%d more; --format json lists all\n", count)
}

func (s section) shown() []item { return s.items[:min(cmp.Or(s.limit, len(s.items)), len(s.items))] }

// sections returns those that have items.
func (r *Report) sections() []section {
	all := r.allSections()
	for i := range all {
		all[i].items = r.merged(locate(r, func(r *Report) []item { return r.allSections()[i].items }), "likewise")
	}
	return slices.DeleteFunc(all, func(s section) bool { return len(s.items) == 0 })
}

func (r *Report) allSections() []section {
	routeLimit, warningLimit := maxRoutes, maxWarnings
	if len(r.failures()) > 0 {
		routeLimit, warningLimit = maxRoutesOfFailure, maxWarningsOfFailure
	}
	return []section{
		{title: "Access that widens", items: r.inEnvironments((*Report).widenings), fails: true},
		{title: "Rules that may loosen", items: r.rulesToApprove(), fails: true},
		{title: "New errors and denials", items: itemsOf(r.Errors, diagnosticItem), fails: true},
		{title: "Failed route tests", items: itemsOf(r.TestFailures, testItem), fails: true},
		{title: "Not compared", items: append(itemsOf(r.Gaps, gapItem), r.whyNoneChecked()...), fails: true},
		{title: "Accepted gaps that the change touches", items: itemsOf(r.AcceptedGaps, acceptedItem), limit: maxWarnings},
		{title: "Admission policies that are not checked", items: r.uncheckedPolicies(), limit: maxRoutes},
		{title: "New paths", items: r.newPaths()},
		{title: "Changed rules", items: r.otherRules()},
		{title: "Changed settings", items: r.inEnvironments((*Report).changedSettings), limit: plan.MaxParagraphs},
		{title: "Changed routes", items: r.inEnvironments((*Report).changedRoutes), limit: routeLimit},
		{title: "New warnings", items: r.warnings(), limit: warningLimit},
	}
}

func itemsOf[T any](list []T, describe func(T) item) (items []item) {
	for _, x := range list {
		items = append(items, describe(x))
	}
	return items
}

// inEnvironments describes each environment on its own, because an item joins the changes of one route.
func (r *Report) inEnvironments(describe func(*Report) []item) (items []item) {
	if r.Environments == nil {
		return describe(r)
	}
	for _, e := range r.Environments {
		if e.Report != nil {
			items = union(items, describe(e.Report))
		}
	}
	isUrgent := func(it item) bool { return it.isUrgent }
	others := slices.DeleteFunc(slices.Clone(items), isUrgent)
	return append(slices.DeleteFunc(items, func(it item) bool { return !isUrgent(it) }), others...)
}

func (r *Report) widenings() []item {
	return itemsOf(access.Describe(r.Access.Changes, r.causes), r.widening)
}

func (r *Report) changedSettings() []item {
	return itemsOf(plan.Paragraphs(r.Settings), func(p plan.Paragraph) item { return item{text: p.Text, isUrgent: p.MayReject} })
}

// changedRoutes leaves the details of a route to changedSettings. A generated route stays, because that section names only its source.
func (r *Report) changedRoutes() (items []item) {
	hasSettings, hasParagraph := map[snapshot.Ref]bool{}, map[snapshot.Ref]bool{}
	isPeer := map[snapshot.Ref]bool{}
	for _, change := range r.Settings {
		isPeer[change.Handoff.Other] = true
		for _, route := range change.Routes {
			hasSettings[route.Object] = true
			hasParagraph[route.Object] = hasParagraph[route.Object] || len(change.Routes) == 1 && route.Change != ""
		}
	}
	for _, c := range r.Routes {
		// A new canary's paragraph names the route that loses a share.
		isOnlyPeer := isPeer[c.Object] && c.HasSameSpec && len(c.Lost) == 0
		isDescribed := hasSettings[c.Object] || isOnlyPeer
		isDescribedChange := c.Change == compare.Changed && isDescribed
		if isDescribedChange || hasParagraph[c.Object] {
			if c.DeletedClass.Name == "" {
				continue
			}
			c.Lost = nil
		}
		items = append(items, changedRoute(c))
	}
	return items
}

func (r *Report) warnings() []item {
	return itemsOf(reportformat.WithoutFollowUps(r.Warnings, r.Errors), diagnosticItem)
}

func (r *Report) newPaths() []item {
	return union(nil, itemsOf(access.DescribePaths(r.Access.NewRoutes), func(line string) item { return item{text: line} }))
}

// whyNoneChecked returns the first cause of a review without a checked route, although the base has that cause too.
func (r *Report) whyNoneChecked() []item {
	if !r.seesNoRoute() || len(r.Gaps) > 0 {
		return nil
	}
	text := r.Summary.String()
	if i := slices.IndexFunc(r.Summary.Gaps, mayHideRoutes); i >= 0 {
		g := r.Summary.Gaps[i]
		text += "\n" + cmp.Or(g.Object, g.Position) + ": " + g.Reason + "\nhelp: " + g.Help
	}
	return []item{{text: text}}
}

func changedRoute(c preview.RouteChange) item {
	text := c.Change + ": " + c.Object.String()
	if c.Source.Name != "" {
		text += " from " + c.Source.String()
	}
	if len(c.Hosts) > 0 {
		text += " (" + strings.Join(c.Hosts, ", ") + ")"
	}
	if len(c.Lost) > 0 {
		text += "; no longer serves " + strings.Join(c.Lost, "; ")
	}
	if c.DeletedClass.Name != "" {
		text += "; needs " + c.DeletedClass.String() + ", which the change deletes"
	}
	return item{text: text, names: namesOf(c.Object, c.Hosts)}
}

// reportDocument is the JSON form of a Report.
type reportDocument struct {
	Verdict        string                         `json:"verdict"`
	ExitCode       int                            `json:"exitCode"`
	MergeBase      string                         `json:"mergeBase"`
	Access         accessDocument                 `json:"access"`
	Errors         findings                       `json:"errors"`
	Tests          *routetest.Summary             `json:"tests,omitempty"`
	FailedTests    findings                       `json:"failedTests"`
	Gaps           findings                       `json:"gaps"`
	AcceptedGaps   findings                       `json:"acceptedGaps"`
	BrokenCharts   []string                       `json:"brokenCharts,omitempty"`
	Rules          []located[rulediff.Change]     `json:"rules"`
	Routes         []located[preview.RouteChange] `json:"routes"`
	Settings       []located[plan.Change]         `json:"settings"`
	RouteCounts    preview.RouteCounts            `json:"routeCounts"`
	Warnings       findings                       `json:"warnings"`
	Existing       Counts                         `json:"existing"`
	Defaults       []string                       `json:"defaults"`
	Modules        []string                       `json:"modules"`
	MissingModules []string                       `json:"missingModules"`
	Summary        *report.Coverage               `json:"summary"`
	Environments   []environmentDocument          `json:"environments,omitempty"`

	UncheckedPolicies findings `json:"uncheckedPolicies,omitempty"`
}

type findings = []located[report.Finding]

type accessDocument struct {
	Widens    bool                     `json:"widens"`
	Changes   []located[access.Change] `json:"changes"`
	NewRoutes []located[access.Change] `json:"newRoutes,omitempty"`
}

type environmentDocument struct {
	Name    string   `json:"name"`
	Verdict string   `json:"verdict"`
	Paths   []string `json:"paths"`
}

func (r *Report) document() reportDocument {
	list := func(pick func(*Report) []snapshot.Diagnostic) findings {
		return locate(r, func(r *Report) []report.Finding { return report.NewDocument(pick(r)).Diagnostics })
	}
	d := reportDocument{
		Verdict: strings.ToLower(r.verdict()), ExitCode: r.ExitCode(), MergeBase: r.MergeBase,
		Access: accessDocument{
			Widens:    r.Access.Widens,
			Changes:   locate(r, func(r *Report) []access.Change { return r.Access.Changes }),
			NewRoutes: locate(r, func(r *Report) []access.Change { return r.Access.NewRoutes }),
		},
		Errors:       list(func(r *Report) []snapshot.Diagnostic { return r.Errors }),
		FailedTests:  list(func(r *Report) []snapshot.Diagnostic { return r.TestFailures }),
		Gaps:         list(func(r *Report) []snapshot.Diagnostic { return r.Gaps }),
		AcceptedGaps: list(func(r *Report) []snapshot.Diagnostic { return r.AcceptedGaps }),
		Warnings:     list(func(r *Report) []snapshot.Diagnostic { return r.Warnings }),
		Routes:       locate(r, func(r *Report) []preview.RouteChange { return r.Routes }),
		Rules:        locate(r, func(r *Report) []rulediff.Change { return r.Rules }),
		Settings:     locate(r, func(r *Report) []plan.Change { return r.Settings }),

		Tests: r.Tests, Existing: r.Existing, RouteCounts: r.RouteCounts, BrokenCharts: r.BrokenCharts,
		Defaults: notNull(r.Defaults), Modules: notNull(r.Modules), MissingModules: notNull(r.MissingModules), Summary: r.Summary,
	}
	d.UncheckedPolicies = list(func(r *Report) []snapshot.Diagnostic { return r.UncheckedPolicies })
	if len(r.Environments) > 1 {
		for _, e := range r.Environments {
			d.Environments = append(d.Environments, environmentDocument{e.Name, e.verdict(), e.Paths})
		}
	}
	return d
}

func notNull[T any](list []T) []T { return append([]T{}, list...) }
