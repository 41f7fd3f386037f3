package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// This file shortens the paragraphs for the comment of a pull request.

// Brief is a short Paragraph, in parts that the comment can merge with those of other objects.
type Brief struct {
	Subjects []Subject
	Heading  string
	// Lines each start with a line break. SharedLines lack the sources that belong to this object alone, so they are equal for the
	// same edit of two objects. Positions lists those sources.
	Lines, SharedLines, Positions string
	MayReject                     bool
	// LostGuards has lines, in addition to Lines, about the guards that requests lose because another route serves them.
	LostGuards string
	// IsMove is set if clients must use another listener. IsOnlyRemoval is set if no route gets the requests.
	IsMove, IsOnlyRemoval bool
}

// Briefs formats changes in their order. A widened or moved route has all of its changes in one Brief, even those of a group.
// The caller prints the requests and backends of a widened route, so its Brief omits them if they are new.
func Briefs(changes []Change, isWidened map[snapshot.Ref]bool) (briefs []Brief) {
	changes = withoutRepetitions(changes)
	isApart := map[snapshot.Ref]bool{}
	isCommonSource := map[snapshot.Ref]bool{}
	for _, c := range changes {
		for _, route := range c.Routes {
			isApart[route.Object] = isApart[route.Object] || isWidened[route.Object] || c.Handoff.OtherListener != ""
		}
		if len(c.subjects()) > 1 {
			isCommonSource[c.Source.Object] = true
		}
	}
	for _, part := range groupedBy(setApart(changes, isApart), (*Change).paragraphKey) {
		briefs = append(briefs, briefOf(joinRules(part), isWidened[part[0].subjects()[0].Object], isCommonSource))
	}
	return briefs
}

// setApart gives some routes their own copy of each change.
func setApart(changes []Change, isApart map[snapshot.Ref]bool) (all []Change) {
	for _, c := range changes {
		c.Handoff = c.Handoff.inBrief()
		rest := c
		rest.Routes = nil
		for _, route := range c.Routes {
			route.Matches = withOneWordForPaths(route.Matches)
			if isApart[route.Object] {
				c.Routes = []Subject{route}
				all = append(all, c)
			} else {
				rest.Routes = append(rest.Routes, route)
			}
		}
		if len(rest.subjects()) > 0 {
			all = append(all, rest)
		}
	}
	return all
}

// inBrief omits the name of a default listener, which is in no file.
func (h Handoff) inBrief() Handoff {
	h.isInBrief = true
	if h.isDefaultListener {
		h.OtherListener = "the default listener"
	}
	return h
}

// BriefRejectionNote is RejectionNote with one count for a move, and without the requests of the hosts that go offline.
func BriefRejectionNote(changes []Change, isOffline map[string]bool) string {
	changes = withoutRepetitions(changes)
	isSuccessor := map[snapshot.Ref]bool{}
	for _, c := range changes {
		if c.MayReject && c.Handoff.OtherListener != "" {
			isSuccessor[c.Handoff.Other] = true
		}
	}
	isOnline := func(host string) bool { return !isOffline[host] }
	for i, c := range changes {
		changes[i].Routes = slices.DeleteFunc(slices.Clone(c.Routes), func(s Subject) bool {
			if !c.isHandoff() {
				return isSuccessor[s.Object]
			}
			return len(s.Hosts) > 0 && !slices.ContainsFunc(s.Hosts, isOnline)
		})
	}
	return RejectionNote(changes)
}

// withOneWordForPaths writes "path /" like "path /api". Both are a PathPrefix, although the compiler uses another kind for the first.
func withOneWordForPaths(matches []string) (renamed []string) {
	for _, match := range matches {
		if path, _, _ := strings.Cut(match, ","); path == "prefix /" {
			match = "path" + strings.TrimPrefix(match, "prefix")
		}
		renamed = append(renamed, match)
	}
	return renamed
}

func briefOf(changes []Change, isWidened bool, isCommonSource map[snapshot.Ref]bool) Brief {
	b := Brief{MayReject: mayReject(changes), IsOnlyRemoval: true}
	subject := changes[0].subjects()[0]
	isOneRoute := len(changes[0].Routes) == 1
	peers := textSet{}
	hasPredecessor := false
	for i, c := range changes {
		b.Subjects = append(b.Subjects, c.subjects()...)
		isRemoval := c.isHandoff() && !c.Handoff.IsAdded
		isMove := isRemoval && c.Handoff.OtherListener != ""
		b.IsMove = b.IsMove || isMove
		b.IsOnlyRemoval = b.IsOnlyRemoval && isRemoval && !c.Handoff.hasOtherRoute()
		hasPredecessor = hasPredecessor || c.Handoff.hasOtherRoute() || c.Before != ""
		if c.Handoff.OtherListener != "" && !c.Handoff.IsOwn { // The heading names the other route, so that equal moves have equal lines.
			peers.add(c.Handoff.Other.String())
			changes[i].Handoff.Other = snapshot.Ref{}
		}
	}
	if isOneRoute && hasHandoff(changes) {
		b.LostGuards = lostGuardLines(changes)
		changes = slices.DeleteFunc(changes, func(c Change) bool { return c.weakensGuard })
	}
	isNew := isOneRoute && subject.Change == "added" && !hasPredecessor
	hasNarrowerMatch := slices.ContainsFunc(b.Subjects, func(s Subject) bool { return !slices.Equal(s.Matches, []string{"path /"}) })
	if isNew && isWidened {
		// The widening's example shows the backend and one URL. It cannot show whether /admin is an exact path or a prefix.
		isShownByExample := func(c Change) bool {
			if c.isHandoff() {
				return !hasNarrowerMatch
			}
			return c.Field == "backendRefs"
		}
		changes = slices.DeleteFunc(changes, isShownByExample)
	}
	if len(changes) == 0 {
		return b
	}
	label := "defaults"
	if hasPredecessor {
		label = "defaults that differ"
	}
	changes = foldDefaults(changes, label)
	shared := slices.Clone(changes)
	positions := textSet{}
	for i, c := range changes {
		changes[i].showsOnlyAfter = c.showsOnlyAfter || isNew
		if isOneRoute && c.Source.Object == subject.Object && c.Source.Field != "" {
			changes[i].Source.Object = snapshot.Ref{}
		}
		shared[i] = changes[i]
		if isOneRoute && !isCommonSource[c.Source.Object] && c.Source.Position != "" {
			positions.add(c.Source.Position)
			shared[i].Source = Source{Field: c.Source.Field, By: c.Source.By}
			shared[i].IsOldSource = c.IsOldSource && shared[i].Source != Source{}
		}
	}
	scopesLines := isWidened && hasNarrowerMatch
	b.Heading, b.Lines = paragraphText(changes, scopesLines)
	_, b.SharedLines = paragraphText(shared, scopesLines)
	b.Positions = abbreviate.List(slices.CompactFunc(positions.sorted(), areInOneFile), ", ", maxNames)
	if b.IsMove && len(peers) > 0 {
		b.Heading += ", replaced by " + abbreviate.List(peers.sorted(), ", ", maxNames)
	} else if len(peers) > 0 {
		b.Heading += ", which replaces " + abbreviate.List(peers.sorted(), ", ", maxNames)
	}
	return b
}

// lostGuardLines names each guard of one route by its first setting, such as externalAuth.http.url.
func lostGuardLines(changes []Change) (lines string) {
	hosts, isListed := textSet{}, textSet{}
	for _, c := range changes {
		hosts.add(c.subjects()[0].Hosts...)
	}
	for _, c := range changes {
		guard, _, _ := strings.Cut(c.Field, ".")
		scope := c.scope(Subject{Hosts: hosts.sorted()})
		key := guard + scope + c.Source.Object.String()
		if !c.weakensGuard || isListed[key] {
			continue
		}
		isListed.add(key)
		verb := "loses"
		if c.After != "" {
			verb = "weakens"
		}
		lines += "\n    " + verb + " a guard for " + cmp.Or(scope, "all requests") + ": " + c.line()
	}
	return lines
}

func areInOneFile(a, b string) bool {
	const digits = "0123456789"
	return strings.TrimRight(a, digits) == strings.TrimRight(b, digits)
}

func (h Handoff) hasOtherRoute() bool { return h.IsOwn || h.Other != snapshot.Ref{} }

// foldDefaults replaces the defaults with one last line, which names their fields.
func foldDefaults(changes []Change, label string) (kept []Change) {
	fields := textSet{}
	var folded *Change
	for _, c := range changes {
		if !c.isDefault {
			kept = append(kept, c)
			continue
		}
		fields.add(c.Field)
		folded = cmp.Or(folded, &Change{Field: label, Routes: c.Routes, Teams: c.Teams, showsOnlyAfter: true})
	}
	if folded == nil {
		return kept
	}
	folded.After = strings.Join(fields.sorted(), ", ")
	return append(kept, *folded)
}
