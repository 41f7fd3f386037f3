package page

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/snapshot"
)

// repeatsShown bounds the objects in a row of equal diagnostics.
const repeatsShown = 100

// finding is a diagnostic in texts.
type finding struct {
	Severity, Code, Title, About, Position, Path, Message, Help, Policy string
	// Link leads to what the object became; "" where there is no object.
	Link string
	// IsWaived marks a violation that an exception allows.
	IsWaived bool
	// IsUnreadable marks an error such as invalid YAML, which has no field to look for.
	IsUnreadable bool
	// Equal are the first of the further diagnostics with the same content. Repeats counts all of them.
	Equal   []finding
	Repeats int
}

// addDiagnostics counts the diagnostics, and lists those that the search finds, the gravest first.
func (v *view) addDiagnostics(all []snapshot.Diagnostic) {
	var errors, found []snapshot.Diagnostic
	for _, d := range all {
		switch d.Severity {
		case snapshot.Error:
			errors = append(errors, d)
		case snapshot.Warning:
			v.Warnings++
		default:
			v.Infos++
		}
		if has(v.Query, d.Object.String(), d.Position.File, d.Message, d.Path, d.Help, d.Policy, codeOf(d)) {
			found = append(found, d)
		}
	}
	v.Errors = len(errors)
	v.foundDiagnostics = len(found)
	v.FirstErrors = head(grouped(errors), summaryErrors)
	slices.SortStableFunc(found, func(a, b snapshot.Diagnostic) int { return cmp.Or(cmp.Compare(a.Severity, b.Severity), a.Compare(b)) })
	if !v.isPaged("findings") { // The errors of a few teams must not hide a warning about the whole gateway.
		found = moveToEnd(found, func(d snapshot.Diagnostic) bool { return d.Object.Name != "" || d.Severity == snapshot.Info })
	}
	v.Listed = cut(v, "findings", grouped(found))
	if !v.isPaged("findings") {
		for i, row := range v.Listed.Rows {
			v.Listed.Rows[i].Equal = head(row.Equal, linksShown)
		}
	}
}

// grouped returns one row for the diagnostics that differ only in their object and field.
func grouped(ds []snapshot.Diagnostic) (groups []finding) {
	index := map[[5]string]int{}
	for _, row := range rows(ds) {
		content := [5]string{row.Severity, row.Code, row.Policy, row.Message, row.Help}
		i, seen := index[content]
		if !seen {
			index[content] = len(groups)
			groups = append(groups, row)
			continue
		}
		groups[i].Repeats++
		if groups[i].Repeats <= repeatsShown {
			groups[i].Equal = append(groups[i].Equal, row)
		}
	}
	return groups
}

func rows(ds []snapshot.Diagnostic) (all []finding) {
	for _, d := range ds {
		r := finding{Severity: d.Severity.String(), Code: codeOf(d), About: d.Object.String(), Position: d.Position.String(), Path: d.Path, Message: d.Message, Help: d.Help, Policy: d.Policy}
		if d.Code != nil {
			r.Title, r.Help = d.Code.Title, cmp.Or(d.Help, d.Code.Cure)
		}
		r.IsWaived = d.Code == engine.CodeWaived
		r.IsUnreadable = salvage.IsUnreadable(&d)
		if d.Object.Name != "" {
			r.Link = objectLink(d.Object)
		}
		all = append(all, r)
	}
	return all
}

func codeOf(d snapshot.Diagnostic) string {
	if d.Code == nil {
		return ""
	}
	return d.Code.ID
}

// has reports whether each word of the search stands in one of the texts, without regard to case.
func has(search string, texts ...string) bool {
	for _, word := range strings.Fields(strings.ToLower(search)) {
		if !slices.ContainsFunc(texts, func(t string) bool { return strings.Contains(strings.ToLower(t), word) }) {
			return false
		}
	}
	return true
}

// source is an object with the link to what it became.
type source struct{ Name, Link string }

func sources(refs []snapshot.Ref) (all []source) {
	for _, r := range refs {
		all = append(all, sourceOf(r))
	}
	return all
}

func sourceOf(r snapshot.Ref) source { return source{r.String(), objectLink(r)} }

func objectLink(r snapshot.Ref) string {
	return "?" + url.Values{"object": {r.String()}}.Encode() + "#object"
}
