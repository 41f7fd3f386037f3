package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
)

// This file describes changes for the comment of a pull request, whose reader has not read the manual.

// Brief describes the changes that one edit makes to one route object. Its Change is the first of them, with the Hosts of all.
type Brief struct {
	Change
	// Requests has a line for each of the first requests and its effect. Guards has a line about the guards that remain, or is "".
	Requests, Guards string
	// MoreRequests is a line that counts the other requests and names all their backends, or is "".
	MoreRequests string
}

// The lists of requests and hosts leave room for the cause and the guards, which follow them. requestRoom is in bytes.
const requestRoom, maxBriefHosts = 1_000, 20

// Briefs returns one Brief for each entry of Describe.
func Briefs(changes []Change) (briefs []Brief) {
	for _, g := range groupByRoute(changes) {
		b := Brief{Change: g.Change, Guards: g.guardsInWords()}
		b.Hosts = nil
		changes := append([]Change{g.Change}, g.distinctOthers()...)
		lines, unlisted := requestLines(changes)
		b.MoreRequests = countRequests(unlisted)
		for _, c := range changes {
			for _, host := range c.Hosts {
				b.Hosts = append(b.Hosts, writtenHost(hostname.WithoutPort(host)))
			}
		}
		b.Hosts = slices.Compact(slices.Sorted(slices.Values(b.Hosts)))
		if len(b.Hosts) > 1 {
			lines = append(lines, "hosts: "+abbreviate.List(b.Hosts, ", ", maxBriefHosts))
		}
		if g.CountsBecause != "" && g.CountsBecause != hostIsNew {
			lines = append(lines, "a new path is listed here because "+g.CountsBecause)
		}
		b.Requests = strings.Join(lines, "\n")
		briefs = append(briefs, b)
	}
	return briefs
}

// requestLines describes the first requests, and then some that have an effect which no line shows yet.
func requestLines(changes []Change) (lines []string, unlisted []Change) {
	isShown := map[string]bool{}
	size := 0
	for _, c := range changes {
		room := 2 * requestRoom
		if isShown[c.Message] {
			room = requestRoom
		}
		if size > room {
			unlisted = append(unlisted, c)
			continue
		}
		line := strings.TrimSpace(c.address() + " " + c.briefMessage())
		lines = append(lines, line)
		size += len(line)
		isShown[c.Message] = true
	}
	return lines, unlisted
}

func countRequests(changes []Change) string {
	if len(changes) == 0 {
		return ""
	}
	var destinations []string
	for _, c := range changes {
		destinations = append(destinations, c.destination)
	}
	slices.Sort(destinations)
	return fmt.Sprintf("further requests: %d, to %s", len(changes), strings.Join(slices.Compact(destinations), ", "))
}

var withoutHistory = strings.NewReplacer("no longer needs", "does not need", "no longer rejects", "does not reject", "no longer", "not")

// briefMessage is Message, but an exposed route loses no guard of its own. Its Guards compare it with another route to its backend.
func (c Change) briefMessage() string {
	var details string
	for _, w := range c.Guards {
		details += "; " + w.Detail
	}
	start, endsWithDetails := strings.CutSuffix(c.Message, details)
	if c.Kind != Exposed || details == "" || !endsWithDetails {
		return c.Message
	}
	return start + "; compared with that route, " + withoutHistory.Replace(strings.TrimPrefix(details, "; "))
}

// Label is the first word of a widening's Brief.
func (b Brief) Label() string {
	if b.IsNewAddress {
		return "new"
	}
	return b.label()
}

// writtenHost replaces the name that the solver has invented for a wildcard with that wildcard.
func writtenHost(example string) string {
	if example == unlistedHost {
		return "*"
	}
	return strings.Replace(example, wildcardLabel, "*", 1)
}

// address is example without the usual method and port, and without invented names.
func (c Change) address() string {
	r := c.Request
	if r == nil {
		return ""
	}
	var notes []string
	text := r.Scheme + "://" + writtenHost(r.Host) + r.Path
	switch {
	case c.Protocol == "TLS":
		text = "TLS to " + cmp.Or(writtenHost(r.SNI), "any host")
	case c.Protocol != "":
		text = c.Protocol + " traffic"
	case r.Method != "GET":
		text = r.Method + " " + text
	}
	for _, h := range r.Headers {
		text += fmt.Sprintf(" -H '%s: %s'", h.Name, h.Value)
	}
	isUsualPort := c.Protocol == "" && r.Port == map[string]uint32{"http": 80, "https": 443}[r.Scheme]
	if !isUsualPort && len(c.AssumedGateways) == 0 {
		notes = append(notes, fmt.Sprint("port ", r.Port))
	}
	if c.Protocol == "" && r.TLS && r.SNI != hostname.WithoutPort(r.Host) {
		notes = append(notes, "over a TLS connection to "+cmp.Or(writtenHost(r.SNI), "another host"))
	}
	if notes == nil {
		return text
	}
	return text + " (" + strings.Join(notes, ", ") + ")"
}

func (c Change) guardsInWords() string {
	if c.Request == nil {
		return ""
	}
	guards := "no authentication or IP allowlist"
	if len(c.RemainingGuards) > 0 {
		guards = "remaining guards: " + strings.Join(c.RemainingGuards, "; ")
	}
	// Even the name of an assumed Listener is synthesized.
	missing := slices.DeleteFunc(slices.Clone(c.AssumedGateways), func(ref snapshot.Ref) bool { return ref.Kind == "Listener" })
	switch {
	case len(c.AssumedGateways) > 0:
		return guards + " on the route; " + cmp.Or(firstItems(missing), "its gateway") + " is not in the input, so its guards are unknown"
	case len(c.Gateways) == 0:
		return guards
	case len(c.RemainingGuards) > 0:
		return guards + "; served by " + firstItems(c.Gateways)
	}
	return guards + " at " + firstItems(c.Gateways)
}
