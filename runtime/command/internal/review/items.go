package review

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file describes widenings and diagnostics, and merges the items that have one cause.

// maxMerged limits the lines that an item gains from the merged ones.
const maxMerged = 5

// item is a text, which can have several lines, and its place in the working tree.
type item struct {
	text     string
	position snapshot.Position
	// keys identify the cause. If an earlier item has one of them, it gains the line brief in place of this item.
	keys  []string
	brief string
	// isUrgent moves the item to the start of its section.
	isUrgent bool
	// names are the hosts, or else the objects, that the comment lists even if it has no room for the text.
	names []string
	// head and shared are set for an item that the comment merges with all others that have the same shared lines.
	head, shared string
}

// namesOf returns item.names.
func namesOf(object snapshot.Ref, hosts []string) []string {
	if len(hosts) > 0 || object.Name == "" {
		return hosts
	}
	return []string{object.String()}
}

func testItem(d snapshot.Diagnostic) item {
	return item{text: strings.TrimPrefix(d.Position.String()+": "+d.Message, ": "), position: d.Position}
}

func acceptedItem(d snapshot.Diagnostic) item {
	return item{text: cmp.Or(d.Object.String(), d.Position.File, d.Code.ID) + ": " + d.Message, names: namesOf(d.Object, nil)}
}

// widening places a change at the edited object, or at the route if that object is removed.
func (r *Report) widening(d access.Description) item {
	it := item{text: d.Text}
	for _, ref := range slices.Concat(d.Responsible, d.Route) {
		it.position = cmp.Or(it.position, r.positions[ref])
	}
	if d.Request == nil || len(d.Responsible) == 0 {
		return it
	}
	// One edit can open many hosts, and one new host can have many routes.
	cause := d.Responsible[0]
	place := cmp.Or(r.places[cause], cause.String())
	it.keys = []string{d.Effect + cause.String(), d.Effect + place, d.Effect + d.Request.Host}
	if fields := editOf(d.Change, cause).Fields; fields != nil { // the same edit in several copies of an object
		it.keys = append(it.keys, d.Effect+cause.Kind+strings.Join(fields, " "))
	}
	it.brief = d.Examples + "; cause: " + place
	return it
}

func diagnosticItem(d snapshot.Diagnostic) item {
	place := strings.TrimSpace(d.Position.String() + " " + d.Object.String())
	return item{text: report.Line(d, false), position: d.Position, names: namesOf(d.Object, nil),
		keys: []string{d.Code.ID + d.Policy + d.Message}, brief: place}
}

// gapItem merges gaps by their Detail, which is the reason at the end of the message.
func gapItem(d snapshot.Diagnostic) item {
	it := diagnosticItem(d)
	if edit, _, hasReason := strings.Cut(d.Message, "; "+d.Detail); hasReason && d.Detail != "" {
		it.keys[0] = d.Detail
		if d.Path != "" { // The copies of an object in other namespaces have the same field.
			it.keys = append(it.keys, d.Code.ID+d.Object.Kind+d.Path)
		}
		it.brief += ": " + edit
	}
	return it
}

// PrintGaps prints one entry for the gaps of each cause, as a report does.
func PrintGaps(w io.Writer, gaps *discover.Diagnostics) {
	w, redacted := redact.Fields(w, gaps.All)
	var all []located[item]
	for i, d := range redacted {
		it := gapItem(d)
		it.brief = cli.Printable(it.brief)
		all = append(all, located[item]{it, gaps.Environments(gaps.All[i])})
	}
	for _, it := range new(Report).merged(all, "likewise") {
		fmt.Fprintln(w, reportformat.WithoutCommands(nextLine.ReplaceAllString(it.text, "\n    ")))
	}
}

var nextLine = regexp.MustCompile(`\n *`)

// merged returns one item for each cause, with the names of its environments. also starts the line of each further item.
func (r *Report) merged(all []located[item], also string) (items []item) {
	var groups [][]located[item]
	groupOf := map[string]int{}
	for _, it := range all {
		at := len(groups)
		for _, key := range it.finding.keys {
			if i, found := groupOf[key]; found {
				at = min(at, i)
			}
		}
		if at == len(groups) {
			groups = append(groups, nil)
		}
		groups[at] = append(groups[at], it)
		for _, key := range it.finding.keys {
			groupOf[key] = at
		}
	}
	return itemsOf(groups, func(group []located[item]) item { return r.joinItems(group, also) })
}

func (r *Report) joinItems(group []located[item], also string) item {
	first := group[0].finding
	first.names = nil
	var others, environments []string
	for _, it := range group {
		first.names = append(first.names, it.finding.names...)
		others = append(others, it.finding.brief)
		environments = append(environments, it.environments...)
	}
	others = union(nil, others)[1:]
	text := strings.TrimSpace(first.text) + "\n"
	shown := others[:min(maxMerged, len(others))]
	for _, line := range shown {
		text += also + ": " + line + "\n"
	}
	first.text = strings.TrimSpace(text + omitted(len(others)-len(shown)))
	if scope := r.scopeOf(environments); scope != "" {
		separator := "; "
		if strings.Contains(first.text, "\n") {
			separator = "\n"
		}
		first.text += separator + scope
		first.shared += "\n" + scope
	}
	return first
}
