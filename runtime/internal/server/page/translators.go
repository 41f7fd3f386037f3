package page

import (
	"net/url"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
)

// translatorRow is a translator with its states. It can have several, as when an edit of a failing version is rejected.
type translatorRow struct {
	modules.Report
	States []translatorState
	// Diagnostics is a link unless the translator is healthy. Changes is a link if a Translator object changes the configuration.
	Diagnostics, Changes string
}

// translatorState is a tag, whose Class is its color, with a reason.
type translatorState struct{ Class, Name, Why string }

// translatorRows lists the translators. Those with a problem come first.
func translatorRows(reports []modules.Report, diagnostics []snapshot.Diagnostic) (rows []translatorRow) {
	kept := keptRevisionsOf(diagnostics)
	for _, r := range reports {
		row := translatorRow{Report: r, States: problemsOf(r)}
		ref, hasObject := r.Translator()
		// An edit that breaks the YAML never reaches the translator, so its report has no candidate.
		if hasObject && kept.objects[ref] {
			row.States = append(row.States, translatorState{"error", "edit rejected", "The manifest is invalid. The previous version stays active."})
		}
		switch {
		case row.States != nil:
			row.Diagnostics = link(url.Values{"view": {"findings"}, "q": {"translator " + r.Name}})
		case r.Live != nil:
			row.States = []translatorState{{Class: "good", Name: "live"}}
		}
		if hasObject && r.Live != nil && !r.ChangesNothing {
			row.Changes = objectLink(ref)
		}
		rows = append(rows, row)
	}
	rows = append(rows, unreadableTranslators(reports, diagnostics)...)
	return moveToEnd(rows, func(r translatorRow) bool { return r.Diagnostics == "" })
}

// unreadableTranslators lists the invalid manifests without a report. The gateway has one only if it waits for the Translator, which
// it does not with failurePolicy: skip.
func unreadableTranslators(reports []modules.Report, diagnostics []snapshot.Diagnostic) (rows []translatorRow) {
	isListed := map[string]bool{}
	for _, r := range reports {
		isListed[r.Name] = true
	}
	for _, d := range diagnostics {
		if !salvage.IsUnreadable(&d) || d.Object.GroupKind() != modules.KindTranslator {
			continue
		}
		name := modules.PlaceholderName(d.Position)
		if !isListed[name] && d.Object.Name != "" {
			name = d.Object.Namespace + "/" + d.Object.Name
		}
		if isListed[name] {
			continue
		}
		isListed[name] = true
		row := translatorRow{Report: modules.Report{Name: name, Source: d.Position.String()}}
		row.States = []translatorState{{"error", "invalid", d.Message}}
		row.Diagnostics = link(url.Values{"view": {"findings"}, "q": {d.Object.String()}})
		rows = append(rows, row)
	}
	return rows
}

func problemsOf(r modules.Report) (states []translatorState) {
	add := func(isPresent bool, class, name, why string) {
		if isPresent {
			states = append(states, translatorState{class, name, why})
		}
	}
	add(r.Error != "", "error", "error", r.Error)
	if c := r.Candidate; c != nil && c.Reason != "" {
		// The diagnostic of the same error has its own code, which is the one to look up.
		why := strings.TrimPrefix(c.Reason, c.Code+": ")
		switch {
		case r.Live == nil:
			add(true, "error", "not loaded", why)
		case c.Confirmation != "":
			add(true, "warning", "edit held", why+". The live version stays active.")
		case c.RetryAt != nil:
			add(true, "warning", "retrying", why+". The live version stays active.")
		default:
			add(true, "error", "edit rejected", why+". The live version stays active.")
		}
	}
	add(r.Failing, "error", "failing", "The live version fails on some or all of its input.")
	add(r.ChangesNothing, "warning", "changes nothing", "No rule of the live version has an effect.")
	add(r.Stopped != "", "warning", "stops routes", r.Stopped)
	return states
}
