package review

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file writes the comment of a pull request. Its reader has not read the manual, and cannot pass a flag.

// Markdown returns the comment. All text from the input is in code blocks, where it cannot become a link, a mention or HTML.
func (r *Report) Markdown() string {
	r, unreadable := r.withoutFalseRemovals()
	text := "**" + r.commentHeadline() + "**\n"
	sections := r.commentSections(unreadable)
	for i, body := range fitted(sections) {
		text += "\n### " + sections[i].title + "\n" + reportformat.Fenced(body)
	}
	return text + r.nextStep()
}

// ErrorMarkdown returns the comment of a review that has no report, so that the comment of an earlier commit does not remain.
func ErrorMarkdown(message string) string {
	return "**Incomplete: the review could not run.**\n" + reportformat.Fenced(abbreviate(block(message), maxItem)) +
		"\nNext step: If your change causes this error, fix it. Otherwise, report it to the platform team.\n"
}

// commentHeadline has no text from the input.
func (r *Report) commentHeadline() string {
	var reasons []string
	for _, f := range r.failures() {
		isSelected := slices.Contains(r.FailOn, f.check)
		if f.check == "access" {
			f.text = r.accessReason(isSelected)
		}
		if !isSelected && r.ExitCode() != cli.ExitOK {
			f.text += " (not blocking)"
		}
		reasons = append(reasons, f.text)
	}
	sentences := []string{r.verdict()}
	offline := r.offlineNote()
	switch {
	case len(reasons) > 0:
		sentences = []string{r.verdict() + ": " + strings.Join(reasons, "; "), offline}
		if r.ExitCode() == cli.ExitOK {
			sentences = slices.Insert(sentences, 1, "This does not block the merge")
		}
	case offline != "":
		sentences[0] += ", but " + offline
	case r.RouteCounts.Compared+r.RouteCounts.Partly == 0:
		sentences = append(sentences, r.whyNoneCompared())
	case len(r.Routes)+len(r.Settings) == 0:
		sentences = append(sentences, "No checked route changes")
	}
	if r.Tests != nil && len(reasons) == 0 {
		sentences = append(sentences, report.Count(r.Tests.Passed, "test")+" passed")
	}
	sentences = append(sentences, plan.BriefRejectionNote(r.Settings, r.offlineHosts()))
	return strings.Join(slices.DeleteFunc(sentences, func(s string) bool { return s == "" }), ". ") + "."
}

// accessReason counts the new addresses by their hosts, and names the worst of the other widenings.
func (r *Report) accessReason(needsApproval bool) string {
	var newHosts, reasons []string
	var others []access.Brief
	losesGuard := map[snapshot.Ref]bool{}
	for _, b := range plan.Briefs(r.Settings, nil) {
		if b.LostGuards != "" {
			losesGuard[b.Subjects[0].Object] = true
		}
	}
	for _, b := range access.Briefs(r.Access.Changes) {
		if b.IsNewAddress && !losesGuard[r.writtenRoute(b.Change)] {
			newHosts = append(newHosts, b.Hosts...)
		} else {
			others = append(others, b)
		}
	}
	count := len(union(nil, newHosts))
	switch {
	case count == 0:
	case needsApproval:
		reasons = append(reasons, counted(count, "new address needs approval", "new addresses need approval"))
	default:
		reasons = append(reasons, counted(count, "new address", "new addresses"))
	}
	switch {
	case len(others) == 0:
	case slices.ContainsFunc(others, func(b access.Brief) bool { return b.Certain }):
		reasons = append(reasons, "access widens")
	case slices.ContainsFunc(others, func(b access.Brief) bool { return !b.IsOtherBackend }):
		reasons = append(reasons, "access may widen")
	default:
		reasons = append(reasons, "access may widen, because an address without authentication goes to another backend")
	}
	return strings.Join(reasons, "; ")
}

func counted(count int, one, several string) string {
	if count == 1 {
		return "1 " + one
	}
	return strconv.Itoa(count) + " " + several
}

// offlineNote returns a text such as "1 host goes offline", or "".
func (r *Report) offlineNote() string {
	count := len(r.offlineHosts())
	mayHaveOtherRoutes := r.RouteCounts.NotCompared+len(r.Gaps)+len(r.AcceptedGaps) > 0
	for _, lost := range r.LostHosts {
		// The repository that has the Gateway can have further routes.
		isOfRoute := func(p missingParent) bool { return p.Route == lost.Route.Object.String() }
		mayHaveOtherRoutes = mayHaveOtherRoutes || slices.ContainsFunc(r.MissingParents, isOfRoute)
	}
	switch {
	case count == 0:
		return ""
	case mayHaveOtherRoutes:
		return report.Count(count, "host") + " may go offline"
	}
	return counted(count, "host goes offline", "hosts go offline")
}

// offlineHosts omits a host that one environment loses and another gains.
func (r *Report) offlineHosts() map[string]bool {
	hosts := map[string]bool{}
	for _, lost := range r.LostHosts {
		hosts[lost.Host] = true
	}
	for _, c := range r.Access.Changes {
		if c.IsNewAddress {
			maps.DeleteFunc(hosts, func(host string, _ bool) bool { return slices.Contains(c.Hosts, host) })
		}
	}
	return hosts
}

// commentSections returns those that have items.
func (r *Report) commentSections(unreadable []item) []section {
	offline := r.offlineHosts()
	routes := map[*Report]routeItems{}
	routesOf := func(part *Report) routeItems {
		if _, isKnown := routes[part]; !isKnown {
			routes[part] = part.routeItems(offline)
		}
		return routes[part]
	}
	list := func(describe func(*Report) []item) []item {
		return r.merged(withoutDefaultName(locate(r, describe)), "also")
	}
	each := func(describe func(*Report) []item) []item {
		return list(func(r *Report) []item { return r.inEnvironments(describe) })
	}
	all := []section{
		{title: "Access that widens", items: each(func(r *Report) []item { return routesOf(r).widenings })},
		{title: "Rules that may loosen", items: list((*Report).rulesToApprove)},
		{title: "Hosts without a route", items: each(func(r *Report) []item { return routesOf(r).offline })},
		{title: "Moved routes", items: each(func(r *Report) []item { return routesOf(r).moves })},
		{title: "New errors and denials", items: list(func(r *Report) []item { return itemsOf(r.Errors, diagnosticItem) })},
		{title: "Failed route tests", items: list(func(r *Report) []item { return itemsOf(r.TestFailures, testItem) })},
		{title: "Not compared", items: list((*Report).uncomparedEdits)},
		{title: "Not compared, but accepted in advance", items: list(func(r *Report) []item { return itemsOf(r.AcceptedGaps, acceptedItem) }), limit: maxWarnings},
		{title: "Admission policies that are not checked", items: list((*Report).uncheckedPolicies), limit: maxRoutes},
		{title: "New paths", items: each(func(r *Report) []item { return itemsOf(access.Briefs(r.Access.NewRoutes), newPathItem) })},
		{title: "Changed rules", items: list((*Report).otherRules)},
		{title: "Changed settings", items: each(func(r *Report) []item { return routesOf(r).settings })},
		{title: "Changed routes", items: each((*Report).changedRoutes)},
		{title: "New warnings", items: list((*Report).warnings), limit: maxWarnings},
		{title: "Not checked", items: append(unreadable, r.uncheckedInput()...)},
	}
	return slices.DeleteFunc(all, func(s section) bool { return len(s.items) == 0 })
}

// withoutDefaultName omits the environment "default" where it stands alone. The review gives that name to the manifests outside all overlays.
func withoutDefaultName(all []located[item]) []located[item] {
	for i, it := range all {
		if slices.Equal(it.environments, []string{"default"}) {
			all[i].environments = nil
		}
	}
	return all
}

// routeItems divides the changed routes of one environment among the sections, so that each has one paragraph.
type routeItems struct{ widenings, offline, moves, settings []item }

func (r *Report) routeItems(isOffline map[string]bool) (all routeItems) {
	widenings := access.Briefs(r.Access.Changes)
	isWidened := map[snapshot.Ref]bool{}
	for _, w := range widenings {
		isWidened[r.writtenRoute(w.Change)] = len(w.Route) > 0
	}
	settingsOf := map[snapshot.Ref]plan.Brief{}
	for _, b := range plan.Briefs(r.Settings, isWidened) {
		it := settingsItem(b)
		isOnline := func(host string) bool { return !isOffline[host] }
		switch route := b.Subjects[0].Object; {
		case isWidened[route]:
			settingsOf[route] = b
		case b.IsMove:
			all.moves = append(all.moves, it)
		case !b.IsOnlyRemoval || slices.ContainsFunc(it.names, isOnline):
			all.settings = append(all.settings, it)
		}
	}
	for _, w := range widenings {
		route := r.writtenRoute(w.Change)
		all.widenings = append(all.widenings, r.wideningItem(w, settingsOf[route]))
		delete(settingsOf, route) // A route can have several widenings.
	}
	for _, lost := range r.LostHosts {
		if isOffline[lost.Host] {
			text := lost.Host + " has no route left (" + cmp.Or(lost.Route.Change, "was served by") + " " + lost.Route.Object.String() + ")"
			all.offline = append(all.offline, item{text: text, names: []string{lost.Host}})
		}
	}
	return all
}

// writtenRoute returns the object under which Settings lists the route of a change. It is zero for a change without a route.
func (r *Report) writtenRoute(c access.Change) snapshot.Ref {
	route := cmp.Or(c.Route...)
	if i := slices.IndexFunc(r.Routes, func(changed preview.RouteChange) bool { return changed.Object == route }); i >= 0 {
		return cmp.Or(r.Routes[i].Source, route)
	}
	return route
}

func (r *Report) wideningItem(w access.Brief, settings plan.Brief) item {
	w.IsNewAddress = w.IsNewAddress && settings.LostGuards == ""
	head := strings.Join(append([]string{w.Label() + ": " + w.Requests + settings.LostGuards}, r.causes(w.Change)...), "\n")
	guards, more := onOwnLine(w.Guards), onOwnLine(w.MoreRequests)
	mark := ""
	if settings.MayReject {
		mark = "\n" + plan.RejectionMark + ":"
	}
	it := item{text: head + guards + more + mark + settings.Lines, head: head + more, shared: guards + mark + settings.SharedLines, names: w.Hosts}
	if settings.MayReject {
		it.names = slices.Concat(it.names, settingsItem(settings).names)
	}
	return it
}

func settingsItem(b plan.Brief) item {
	head := b.Heading
	if b.MayReject {
		head = plan.RejectionMark + ": " + head
	}
	it := item{text: head + b.LostGuards + b.Lines, shared: b.SharedLines, isUrgent: b.MayReject}
	it.head = strings.TrimSuffix(head+", at "+b.Positions, ", at ") + b.LostGuards
	for _, s := range b.Subjects {
		// A harmless default of a Gateway can change a thousand routes, whose number is enough.
		if b.MayReject || s.Object == b.Subjects[0].Object {
			it.names = append(it.names, namesOf(s.Object, s.Hosts)...)
		}
	}
	return it
}

func newPathItem(b access.Brief) item {
	more := onOwnLine(b.MoreRequests)
	return item{text: b.Requests + "\n" + b.Guards + more, head: b.Requests + more, shared: "\n" + b.Guards, names: b.Hosts}
}

// onOwnLine returns a text that continues an item, or "".
func onOwnLine(text string) string { return strings.TrimSuffix("\n"+text, "\n") }

func (r *Report) uncomparedEdits() (items []item) {
	for _, d := range r.Gaps {
		d.Help = withoutAcceptFlag(d.Help)
		items = append(items, gapItem(d))
	}
	return append(items, r.whyNoneChecked()...)
}

// withoutAcceptFlag keeps the steps of a help text that precede the advice to pass --allow-unchecked. An approval replaces that flag.
func withoutAcceptFlag(help string) string {
	steps, _, hasFlag := strings.Cut(help, "--allow-unchecked")
	if !hasFlag {
		return help
	}
	if end := max(strings.LastIndex(steps, ", or "), strings.LastIndex(steps, "; ")); end > 0 {
		return steps[:end]
	}
	return "a reviewer must read this edit"
}

// uncheckedInput describes what limits the review, although the change does not edit it.
func (r *Report) uncheckedInput() (items []item) {
	add := func(text string) { items = append(items, item{text: text}) }
	for _, name := range r.MissingModules {
		add(missingModule(name))
	}
	if r.OtherClusters != "" {
		add(r.OtherClusters)
	}
	if r.RouteCounts.NotCompared > 0 {
		add(report.Count(r.RouteCounts.NotCompared, "route") + " that Chancery cannot evaluate")
	}
	isListed := map[string]bool{}
	for _, d := range slices.Concat(r.Gaps, r.AcceptedGaps) {
		isListed[cmp.Or(d.Object.String(), d.Position.String())] = true
	}
	parentOf := map[[2]string]string{}
	for _, p := range r.MissingParents {
		parentOf[[2]string{p.Route, p.Code}] = p.Parent
	}
	var unread []string
	for _, g := range r.Summary.Gaps {
		name := cmp.Or(g.Object, g.Position)
		text := name + ": " + g.Reason
		if parent := parentOf[[2]string{g.Object, g.Code}]; parent != "" && !isListed[name] {
			name = parent
			text = parent + " is not in the input, so its guards are unknown"
		}
		switch {
		case isListed[name]:
		case r.isBlind() && len(unread) == 0:
			unread = append(unread, text+"; "+withoutAcceptFlag(g.Help))
		default:
			unread = append(unread, text)
		}
		isListed[name] = true
	}
	for _, text := range unread[:min(len(unread), maxWarnings)] {
		add(text)
	}
	if len(unread) > maxWarnings {
		add(strings.TrimSpace(omitted(len(unread) - maxWarnings)))
	}
	if slices.ContainsFunc(r.Environments, func(e Environment) bool { return e.hasUnlistedGaps }) {
		add("a part of the environments that the change does not edit, which Chancery cannot render")
	}
	return items
}
