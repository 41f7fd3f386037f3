package routetest

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file decides whether the outcome of a logged request changes. A line lacks most headers, so several requests could have
// written it. candidates.go lists those.

// maxCachedLines bounds the memory of a replay.
const maxCachedLines = 1 << 18

// Replay compares the lines of access logs with their predictions.
type Replay struct {
	// base is nil if the log is the only record of the old outcomes.
	now, base *Side
	same      int
	changes   tally[changeKey, Change]
	// undecided and unreadable have no example, so that a report prints as few paths as possible.
	undecided  tally[undecidedKey, Reason]
	unreadable tally[error, Reason]
	seen       observations
	headers    *headerUses
	upstreams  upstreamRules
	// matchesQueries is set if a route of either side has a query match.
	matchesQueries bool
	// counters has the counts to which a line with a hash adds.
	counters map[uint64]lineCounters
	served   ServedLines

	withCoverage bool
	reached      map[ruleID]bool
	// unmarked has the hosts of the route objects that markObjects has not marked yet.
	unmarked map[snapshot.Ref][]string
}

// NewReplay returns a replay without lines. base may be nil.
func NewReplay(now, base *Side, withCoverage bool) *Replay {
	r := &Replay{now: now, base: base, headers: newHeaderUses(), upstreams: upstreamRules{}, counters: map[uint64]lineCounters{},
		withCoverage: withCoverage, reached: map[ruleID]bool{}, unmarked: map[snapshot.Ref][]string{}}
	r.seen.lacksHeader = map[string]bool{}
	for _, s := range []*Side{now, base} {
		if s == nil {
			continue
		}
		r.headers.add(s)
		for route := range ir.AllRoutes(s.program.RouteConfigs) {
			r.matchesQueries = r.matchesQueries || len(route.Match.Query) > 0
		}
		for o := range s.result.Snapshot.List(ingress.Kind) {
			r.upstreams.addIngress(o)
		}
	}
	if withCoverage {
		for _, rule := range now.coverage(nil).Unreached {
			r.unmarked[rule.id.object] = hostnames.Of(now.object(rule.id.object))
		}
	}
	return r
}

// AddUnreadable counts the line with a number in a log.
func (r *Replay) AddUnreadable(log string, number int, reason error) {
	r.unreadable.group(reason, func() Reason { return Reason{Reason: reason.Error(), Log: log, FirstLine: number} }).Count++
}

// Add counts a line. It changes the line's list of headers.
func (r *Replay) Add(l accesslog.Line) {
	r.seen.addTime(l.Time)
	r.headers.dropUnused(&l)
	hash := r.headers.hash(&l)
	counters, isCached := r.counters[hash]
	if !isCached {
		if len(r.counters) == maxCachedLines {
			clear(r.counters)
		}
		d := r.decide(l)
		counters = lineCounters{r.counterOf(d), r.served.counterOf(l, d)}
		r.counters[hash] = counters
	}
	*counters.group++
	if counters.served != nil {
		*counters.served++
	}
}

// lineCounters are the count of a line's group, and its count in ServedLines or nil.
type lineCounters struct{ group, served *int }

// difference is the decision about a line. The zero value means that its outcome stays the same.
type difference struct {
	effect Effect
	// unknown is set if the line is undecided.
	unknown *response
	line    *accesslog.Line
	// request has the new outcome, of which now is the deciding share. was is the base's share, or nil.
	request  *candidate
	was, now *share
}

func undecidedBecause(reason string) difference {
	return difference{unknown: &response{reason: reason}}
}

const logsNewPath = "with envoyHeaders: false, the log has the path after a rewrite or redirect"

// decide takes a copy, so that a line with a cached result is not moved to the heap.
func (r *Replay) decide(l accesslog.Line) difference {
	r.seen.addFormat(&l, r.headers)
	if l.LacksHost {
		return r.decideWithoutHost(&l)
	}
	return r.decideOnHost(&l)
}

func (r *Replay) decideOnHost(l *accesslog.Line) difference {
	d := r.compare(l)
	if d.unknown != nil {
		r.markUndecided(l)
	}
	return d
}

// notOnBase is the reason for a line whose outcome differs from the base's prediction.
var notOnBase = &response{reason: "the base does not give the logged outcome; pass the commit and the settings that were deployed"}

func (r *Replay) compare(l *accesslog.Line) difference {
	if l.Handling == accesslog.Aborted {
		return undecidedBecause("the request was malformed or misdirected, or ended before the gateway had decided it")
	}
	if r.base == nil {
		return r.compareWithLog(l)
	}
	d := r.compareWithBase(l)
	isSame := d.effect == "" && d.unknown == nil
	if isSame && r.changesWithQuery(l, d.request) {
		return undecidedBecause("the result depends on the query, which the log lacks")
	}
	if d.unknown != nil {
		d = cmp.Or(r.changeBehindPatch(l), d)
	}
	if d.unknown == nil || !l.IsNginx || isAcceptedMove(d.unknown.gap) {
		return d
	}
	// No commit describes nginx, so the move itself can change a line.
	moved := r.compareWithLog(l)
	if moved.effect == "" && d.unknown != notOnBase {
		return d
	}
	if moved.effect == "" && moved.unknown == nil {
		r.seen.skipsBase = true
	}
	return moved
}

// changesWithQuery reports whether an unchanged line would change if its request had the query that a route for its host and path
// matches. now is the line's prediction.
func (r *Replay) changesWithQuery(l *accesslog.Line, now *candidate) bool {
	if l.LogsQuery || !r.matchesQueries {
		return false
	}
	// An assumed query does not count for the coverage.
	reached := r.reached
	r.reached = map[ruleID]bool{}
	defer func() { r.reached = reached }()
	for _, m := range slices.Concat(now.Trace.Unmet, r.base.evaluate(now.guess).Trace.Unmet) {
		if len(m.Query) == 0 {
			continue
		}
		var query []string
		for name, value := range access.ExampleValues(m.Query) {
			query = append(query, name+"="+value)
		}
		slices.Sort(query)
		withQuery := *l
		withQuery.Target += "?" + strings.Join(query, "&")
		withQuery.LogsQuery = true
		if r.compareWithBase(&withQuery).effect != "" {
			return true
		}
	}
	return false
}

// changeBehindPatch returns the change that the edit makes to a line without any patch, or the zero value. A
// patch leaves the line undecided, but must not hide that its route is deleted.
func (r *Replay) changeBehindPatch(l *accesslog.Line) difference {
	if r.now.unpatched == nil && r.base.unpatched == nil {
		return difference{}
	}
	plain := *r
	plain.now = cmp.Or(r.now.unpatched, r.now)
	plain.base = cmp.Or(r.base.unpatched, r.base)
	d := plain.compareWithBase(l)
	if d.effect == "" {
		return difference{}
	}
	return d
}

// compareWithLog finds no change if any candidate has the logged outcome.
func (r *Replay) compareWithLog(l *accesslog.Line) difference {
	var all []*candidate
	for c := range r.now.candidates(l) {
		if len(r.now.explaining(l, c)) > 0 {
			c.markReached(r.reached)
			return difference{}
		}
		all = append(all, c)
	}
	if unknown := firstUnknown(all...); unknown != nil {
		return difference{unknown: unknown}
	}
	if len(all) == 0 {
		return undecidedBecause("the host or the path is not valid in a URL")
	}
	if r.now.mayLogNewPath(l) {
		return undecidedBecause(logsNewPath)
	}
	was := loggedOutcome(l)
	d := likeliest(l, was, all)
	d.request.markReached(r.reached)
	d.failIf(r.now.lacksService)
	return d
}

// failIf makes a rerouted request fail if one of its backends has no Service.
func (d *difference) failIf(lacksService func(*share) bool) {
	if i := slices.IndexFunc(d.request.shares, lacksService); i >= 0 && d.effect == Rerouted {
		d.effect, d.now = Fails, d.request.shares[i]
	}
}

// compareWithBase compares the predictions of the simplest candidates that have the logged outcome on the base.
func (r *Replay) compareWithBase(l *accesslog.Line) difference {
	var all []*candidate
	var results []difference
	for c := range r.base.candidates(l) {
		if len(results) > 0 && c.assumptions > results[0].request.assumptions {
			break
		}
		all = append(all, c)
		if was := r.base.explaining(l, c); len(was) > 0 {
			results = append(results, r.compareShares(l, c, was))
		}
	}
	if len(results) == 0 {
		reason := notOnBase
		if r.base.mayLogNewPath(l) {
			reason = &response{reason: logsNewPath}
		}
		return difference{unknown: cmp.Or(firstUnknown(all...), reason)}
	}
	for _, d := range results {
		if d.unknown != nil {
			return d
		}
		if d.effect != results[0].effect {
			return undecidedBecause("the result depends on a scheme, header or claim that the log lacks")
		}
	}
	return results[0]
}

// compareShares predicts a candidate of the base again. was has its shares that agree with the line.
func (r *Replay) compareShares(l *accesslog.Line, old *candidate, was []*share) difference {
	c := r.now.evaluateAfter(r.base, old)
	c.markReached(r.reached)
	d := difference{request: c, unknown: firstUnknown(c)}
	if d.unknown != nil {
		return d
	}
	kept := 0
	for _, w := range was {
		if slices.ContainsFunc(c.shares, func(s *share) bool { return r.isUnchanged(w, s) }) {
			kept++
		}
	}
	isRefused := func(s *share) bool { return s.outcome().isRefusal() }
	refusesSome := slices.ContainsFunc(c.shares, isRefused) && !slices.ContainsFunc(old.shares, isRefused)
	switch {
	case kept == 0:
		d = likeliest(l, was[0].outcome(), []*candidate{c})
		d.was = was[0]
		d.failIf(func(now *share) bool { return r.losesService(d.was, now) })
	case admitsFewerNames(r.base.filterChain(&old.Trace).TLS, r.now.filterChain(&c.Trace).TLS):
		d.unknown = &response{reason: "subjectAltNames allows fewer clients, and the log lacks the names in the client's certificate"}
	case was[0].bodyLimit > 0 && c.shares[0].bodyLimit > was[0].bodyLimit:
		d.unknown = &response{reason: "the body limit rises, and the log lacks the size of a rejected body"}
	case kept < len(was), refusesSome:
		d.unknown = &response{reason: "only a part of a traffic split changes, and the log does not show which part the request gets"}
	}
	return d
}

// admitsFewerNames reports whether now can reject a client certificate for its names, although was has admitted it. Both may be nil.
func admitsFewerNames(was, now *ir.DownstreamTLS) bool {
	if now == nil || len(now.VerifySAN) == 0 {
		return false
	}
	isRemoved := func(name string) bool { return !slices.Contains(now.VerifySAN, name) }
	return was == nil || len(was.VerifySAN) == 0 || slices.ContainsFunc(was.VerifySAN, isRemoved)
}

func (r *Replay) isUnchanged(was, now *share) bool {
	if was.outcome().isRefusal() {
		return now.outcome().isRefusal()
	}
	isSameTarget := was.backend == now.backend && was.path == now.path && !r.losesService(was, now)
	return isSameTarget && was.status == now.status && was.location == now.location && was.rejectedBy == now.rejectedBy
}

// losesService reports whether an edit has deleted the backend's Service, or names another Service that does not seem to exist.
func (r *Replay) losesService(was, now *share) bool {
	if was.backend != now.backend {
		return r.now.lacksService(now)
	}
	return r.base.service(was) != nil && r.now.service(now) == nil
}

func firstUnknown(candidates ...*candidate) *response {
	for _, c := range candidates {
		for _, s := range c.shares {
			if s.unknown >= unknownResponse {
				return &s.response
			}
		}
	}
	return nil
}

// likeliest returns the difference for the share that is closest to the old outcome. The list must not be empty.
func likeliest(l *accesslog.Line, was outcome, candidates []*candidate) difference {
	best, bestRank := difference{line: l}, 0
	for _, c := range candidates {
		for _, s := range c.shares {
			if rank := c.distance(was, s); best.now == nil || rank < bestRank {
				best.request, best.now, bestRank = c, s, rank
			}
		}
	}
	best.effect = effectOf(was, best.now.outcome())
	return best
}

// distance ranks the shares of the candidates. Those with a wrong guess about the scheme or port come last, because the request
// then has no route, or is redirected to HTTPS.
func (c *candidate) distance(was outcome, s *share) int {
	now, hasRoute := s.outcome(), s.route.Name != ""
	redirectsToHTTPS := c.redirectsToHTTPS(s)
	ranks := []bool{
		hasRoute && was.isRefusal() && now.isRefusal(),
		now == forwarded,
		now == rejected,
		hasRoute && !redirectsToHTTPS,
		s.status != 0 && !redirectsToHTTPS && c.assumptions == 0,
		redirectsToHTTPS,
		true,
	}
	return slices.Index(ranks, true)
}

// redirectsToHTTPS reports whether a share's redirect changes only the scheme and its port.
func (c *candidate) redirectsToHTTPS(s *share) bool {
	target, isHTTPS := strings.CutPrefix(withoutQuery(s.location), "https://")
	host, path, _ := strings.Cut(target, "/")
	keepsPath := "/"+path == withoutQuery(c.Trace.Path) || "/"+path == withoutQuery(c.request.Path)
	return isHTTPS && !c.request.TLS && keepsPath && strings.EqualFold(hostname.WithoutPort(host), c.hostname())
}

// outcome classifies the result of a request.
type outcome uint8

const (
	forwarded outcome = iota
	// answered is a redirect or a successful response of the gateway.
	answered
	rejected
	failing
)

func (o outcome) isRefusal() bool { return o >= rejected }

func (s *share) outcome() outcome {
	switch {
	case s.backend != "":
		return forwarded
	case s.rejectedBy == "closed":
		return failing
	case s.rejectedBy != "":
		return rejected
	}
	return outcomeOfStatus(s.status)
}

func outcomeOfStatus(status uint32) outcome {
	switch {
	case status == http.StatusBadRequest, status == http.StatusUnauthorized, status == http.StatusForbidden:
		return rejected
	case status == 0, status >= http.StatusBadRequest:
		return failing
	}
	return answered
}

func loggedOutcome(l *accesslog.Line) outcome {
	switch {
	case l.Handling != accesslog.Answered:
		return forwarded
	case l.Guard != "", mayBeGRPCError(l):
		return rejected
	}
	return outcomeOfStatus(l.Status)
}

// mayBeGRPCError reports whether the gateway's own response can be an error for a gRPC call, which has the HTTP status 200.
func mayBeGRPCError(l *accesslog.Line) bool {
	return l.Method == http.MethodPost && l.Status == http.StatusOK
}

// Effect is the kind of a change.
type Effect string

// The effects.
const (
	Fails    Effect = "fails"
	Rejected Effect = "rejected"
	Rerouted Effect = "rerouted"
	Admitted Effect = "admitted"
)

// effectOf returns the effect of a result that differs. It is "" if one refusal replaces another, which stops no client.
func effectOf(was, now outcome) Effect {
	switch {
	case was.isRefusal() && now.isRefusal():
		return ""
	case was.isRefusal():
		return Admitted
	case now == failing:
		return Fails
	case now == rejected:
		return Rejected
	}
	return Rerouted
}

// undecidedKey identifies a reason by its gap if it has one, because the text then names the request's host.
type undecidedKey struct {
	gap    *input.Gap
	reason string
}

// counterOf returns the count of a difference's group.
func (r *Replay) counterOf(d difference) *int {
	switch {
	case d.unknown != nil:
		key := undecidedKey{gap: d.unknown.gap}
		if key.gap == nil {
			key.reason = d.unknown.reason
		}
		return &r.undecided.group(key, func() Reason { return Reason{Reason: d.unknown.reason} }).Count
	case d.effect != "":
		return &r.changeOf(d).Count
	}
	return &r.same
}
