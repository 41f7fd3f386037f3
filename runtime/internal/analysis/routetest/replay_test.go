package routetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var servedExchange = accesslog.Exchange{Method: "GET", Scheme: "https", Host: "a.test", Target: "/", Status: 200, Handling: accesslog.Forwarded}

func TestOnlyReplayPassesAResponseFilter(t *testing.T) {
	t.Parallel()
	for filter, same := range map[*ir.CustomFilter]int{{ResponseOnly: true}: 1, {}: 0, {ResponseOnly: true, Guard: true}: 0} {
		s := newSite()
		s.route.Features = []*ir.Feature{{Custom: filter}}
		r := NewReplay(NewSide(s.result(), nil, nil), nil, false)
		r.Add(accesslog.Line{Exchange: servedExchange})
		if got := r.Report().Summary; got.Same != same || got.Changed > 0 {
			t.Errorf("%#v: got %+v", filter, got)
		}
		if got := s.verdict(t, Request{}); !strings.HasPrefix(got, "undecided") {
			t.Errorf("%#v: a route test gives %s", filter, got)
		}
	}
}

func TestUserAgentsWithEqualMatchesShareAPrediction(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		conditions        []ir.ValueMatch
		removed           []string
		predictions, same int
	}{
		"no condition":   {predictions: 1, same: 100},
		"condition":      {conditions: []ir.ValueMatch{{Name: "user-agent", Kind: ir.ValueSuffix, Value: "7"}}, predictions: 2, same: 10},
		"changed header": {conditions: []ir.ValueMatch{{Name: "user-agent", Kind: ir.ValueSuffix, Value: "7"}}, removed: []string{"User-Agent"}, predictions: 1, same: 100},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite()
			s.route.Match.Headers = c.conditions
			s.route.RequestHeaders.Remove = c.removed
			r := NewReplay(NewSide(s.result(), nil, nil), nil, false)
			for i := range 100 {
				r.Add(accesslog.Line{Exchange: servedExchange, Headers: []accesslog.Header{{Name: "user-agent", Value: fmt.Sprint("app/", i)}}})
			}
			if len(r.counters) != c.predictions || r.same != c.same {
				t.Errorf("got %d predictions and %d unchanged lines", len(r.counters), r.same)
			}
		})
	}
}

func TestMarkdownFitsACommentAndStartsWithTheChanges(t *testing.T) {
	t.Parallel()
	unreached := slices.Repeat([]Rule{{Source: Source{Object: "HTTPRoute/shop/web"}}}, 5000)
	report := ReplayReport{Changes: []Change{{Count: 1, Effect: Fails}}, Coverage: &Coverage{Unreached: unreached}}
	text := report.markdown()
	if len(text) > 65_536 || !strings.Contains(text, "```text\n1 fails") || !strings.HasSuffix(text, "lists all\n```\n") {
		t.Errorf("got %d bytes: %.300s", len(text), text)
	}
}

func TestGRPCCallThatNamesItsGuardCountsAsRejected(t *testing.T) {
	t.Parallel()
	call := accesslog.Exchange{Method: "POST", Host: "a.test", Target: "/Orders/List", Status: 200, Guard: "apiKey"}
	for name, c := range map[string]struct {
		edit    func(*ir.Route)
		changed int
	}{
		"same guard":     {func(r *ir.Route) { r.Features = []*ir.Feature{{APIKey: &ir.APIKey{}}} }, 0},
		"no guard":       {func(*ir.Route) {}, 1},
		"no route":       {func(r *ir.Route) { r.Match.Path = "/other" }, 0},
		"fixed response": {func(r *ir.Route) { r.Forward, r.Direct = nil, &ir.DirectResponse{Status: 200} }, 1},
		// Without the header, which the log lacks, the call would get 404.
		"no guard, and a header match": {func(r *ir.Route) {
			r.Match.Headers = []ir.ValueMatch{{Name: "x-version", Kind: ir.ValueExact, Value: "2"}}
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite()
			c.edit(&s.route)
			r := NewReplay(NewSide(s.result(), nil, nil), nil, false)
			r.Add(accesslog.Line{Exchange: call})
			if got := r.Report().Summary; got.Changed != c.changed || got.Same != 1-c.changed {
				t.Errorf("got %+v", got)
			}
		})
	}
}
