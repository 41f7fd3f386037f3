package routetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file limits the claims of a report to the facts that the logs show.

// observations summarize the readable lines. A flag is set if it holds for any of them.
type observations struct {
	first, last                                      time.Time
	lacksHost, lacksScheme, lacksQuery, lacksBackend bool
	// lacksHeader has headers that routes match.
	lacksHeader map[string]bool
	// needsHost is set for a served request that is undecided without its host.
	needsHost bool
	// skipsBase is set for a line that counts as the same, although the base does not give its outcome.
	skipsBase bool
}

func (o *observations) addTime(t time.Time) {
	if t.IsZero() {
		return
	}
	// The logs of several pods follow each other, so the lines are not in order.
	if o.first.IsZero() || t.Before(o.first) {
		o.first = t
	}
	if t.After(o.last) {
		o.last = t
	}
}

func (o *observations) addFormat(l *accesslog.Line, headers *headerUses) {
	o.lacksQuery = o.lacksQuery || !l.LogsQuery
	for name := range headers.conditions {
		o.lacksHeader[name] = o.lacksHeader[name] || !l.Records(name)
	}
	if l.IsNginx {
		o.lacksHost = o.lacksHost || l.LacksHost
		o.lacksScheme = o.lacksScheme || l.Scheme == ""
		o.lacksBackend = o.lacksBackend || hidesUpstream(l)
	}
}

// hidesUpstream reports whether nginx has forwarded a request to a backend that the line does not name.
func hidesUpstream(l *accesslog.Line) bool {
	return l.IsNginx && l.Handling == accesslog.Forwarded && l.Upstream == ""
}

// notes name the changes that the comparison cannot see.
func (r *Replay) notes() (notes []string) {
	add := func(applies bool, note string) {
		if applies {
			notes = append(notes, note)
		}
	}
	const needBase = "these changes are not found: new authentication, a new header or query condition, a changed rewrite or redirect target"
	add(r.seen.needsHost, "Served requests cannot be predicted, because the log has no host. Add $scheme://$host to the format in the "+
		"ConfigMap of ingress-nginx, and record a new log:\n"+accesslog.NginxSetting)
	add(r.seen.lacksScheme, "This log has no scheme, so it hides new HTTPS redirects.")
	add(r.seen.lacksHost && r.base == nil, "This log has no host, so without --base it hides removed hosts: those that no longer "+
		"route to a Service, if another or a renamed host does.")
	add(r.seen.lacksBackend && r.base == nil, "Some lines do not name their backend, as after an error page, so they hide another backend.")
	add(r.base == nil && r.same > 0, "Without --base, "+needBase+", and in a Text log another backend.")
	add(r.seen.skipsBase, "The base does not give the outcome of some lines of nginx. For those, "+needBase+".")
	if r.base != nil {
		notes = append(notes, r.notesOnConditions()...)
	}
	add(len(r.now.ignored) > 0, "The results assume that "+IgnoredText(r.now.ignored)+".")
	reduced := r.now.reducedLogs()
	if r.base != nil {
		reduced = listset.Union(reduced, r.base.reducedLogs()...)
	}
	slices.Sort(reduced)
	add(len(reduced) > 0, "The log can lack requests of these routes, because a RoutePolicy sets their accessLog.level: "+strings.Join(reduced, ", ")+".")
	return notes
}

// reducedLogs names the rules that have a log level, each with its level.
func (s *Side) reducedLogs() []string {
	rules := map[string]bool{}
	for route := range ir.AllRoutes(s.program.RouteConfigs) {
		if route.LogLevel != "" {
			object, field := sourceOfRoute(route)
			rules[strings.TrimSpace(object.String()+" "+field)+" ("+route.LogLevel+")"] = true
		}
	}
	return slices.Collect(maps.Keys(rules))
}

// notesOnConditions names the rules that differ from the base, and that match a part of the request that the log lacks.
func (r *Replay) notesOnConditions() (notes []string) {
	old := r.base.unloggedRules(&r.seen)
	now := r.now.unloggedRules(&r.seen)
	for content, note := range now {
		if old[content] == "" {
			notes = append(notes, note)
		}
		delete(old, content)
	}
	for _, note := range old {
		notes = append(notes, note)
	}
	slices.Sort(notes)
	return slices.Compact(notes)
}

// unloggedRules returns a note for each such rule. The key is its content, because a new rule changes the index of those after it.
func (s *Side) unloggedRules(seen *observations) map[string]string {
	notes := map[string]string{}
	for route := range ir.AllRoutes(s.program.RouteConfigs) {
		lacking := seen.lacking(&route.Match)
		object, field := sourceOfRoute(route)
		if lacking == nil || object.Name == "" {
			continue
		}
		// The layout decides whether the host is a condition, so another object can change that.
		match := route.Match
		match.Headers = slices.DeleteFunc(slices.Clone(match.Headers), func(h ir.ValueMatch) bool { return h.Name == ir.HostHeader })
		parts := []any{object, hostnames.Of(s.object(object)), match, route.Forward, route.Redirect, route.Direct, route.Features}
		content, _ := json.Marshal(parts) // Every program can be written as ir.json.
		notes[string(content)] = fmt.Sprintf("%s has changed, but the log lacks %s that it matches, so its counts can be wrong.",
			strings.TrimSpace(object.String()+" "+field), strings.Join(lacking, " and "))
	}
	return notes
}

// lacking names the parts of a request that a match reads and that some line lacks.
func (o *observations) lacking(m *ir.Match) (parts []string) {
	if o.lacksQuery && len(m.Query) > 0 {
		parts = append(parts, "the query")
	}
	for _, h := range m.Headers {
		isSetByEnvoy := slices.Contains([]string{ir.LabelHeader, ir.ClaimedProtoHeader, "x-forwarded-proto", "x-forwarded-for"}, h.Name)
		if o.lacksHeader[h.Name] && !isSetByEnvoy {
			parts = listset.Union(parts, "the header "+h.Name)
		}
	}
	return parts
}

// markUndecided counts the rules that an undecided line may match as reached.
func (r *Replay) markUndecided(l *accesslog.Line) {
	if !r.withCoverage {
		return
	}
	if l.Host == "" {
		if hadNoRoute := l.Handling == accesslog.Answered && l.Status == http.StatusNotFound; !hadNoRoute {
			r.markObjects("*", l.Target)
		}
		return
	}
	for c := range r.now.candidates(l) {
		c.markReached(r.reached)
		// Without its certificate or its Gateway, a route is not in the program.
		first := c.shares[0]
		isBehindGap := first.gap != nil && first.route.Name == ""
		if first.lacksSecret || isBehindGap {
			r.markObjects(c.hostname(), l.Target)
		}
	}
}

// markObjects marks all rules of the objects that may match a request.
func (r *Replay) markObjects(host, target string) {
	for ref, hosts := range r.unmarked {
		if hostnames.Overlap(hosts, []string{host}) && serving.MayMatchPath(r.now.object(ref), withoutQuery(target)) {
			r.reached[ruleID{object: ref}] = true
			delete(r.unmarked, ref)
		}
	}
}
