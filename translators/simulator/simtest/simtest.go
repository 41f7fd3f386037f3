// Package simtest lets tests assert how a program handles a request:
//
//	simtest.Expect(t, program, "GET https://shop.example/cart", simtest.To("cart", 70), simtest.To("cart-canary", 30))
//	simtest.Expect(t, program, "GET http://shop.example/", simtest.Redirect(301, "https://shop.example/"))
//	simtest.Expect(t, program, "POST https://shop.example/ -H 'x-tenant: a'", simtest.NotFound())
package simtest

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// Check is one expectation about a trace. It returns a failure message, or "" if the expectation holds.
type Check func(t *simulator.Trace) string

// Expect simulates the request ("METHOD URL", then any number of -H 'name: value') and reports every check that fails,
// with the whole trace.
func Expect(t testing.TB, p *ir.Program, request string, checks ...Check) {
	t.Helper()
	r, err := Parse(request)
	if err != nil {
		t.Errorf("%s: %v", request, err)
		return
	}
	ExpectRequest(t, p, r, checks...)
}

// ExpectRequest is like Expect, for a request that the one-line syntax cannot express.
func ExpectRequest(t testing.TB, p *ir.Program, r simulator.Request, checks ...Check) {
	t.Helper()
	trace := simulator.Simulate(p, r)
	failed := false
	for _, check := range checks {
		if failure := check(&trace); failure != "" {
			t.Errorf("%s: %s", r, failure)
			failed = true
		}
	}
	if failed {
		t.Log(trace.Text())
	}
}

// Parse reads "METHOD URL -H 'name: value' ...".
func Parse(request string) (simulator.Request, error) {
	line, rest, _ := strings.Cut(request, " -H ")
	fields := strings.Fields(line)
	if len(fields) != 2 {
		return simulator.Request{}, fmt.Errorf("want METHOD URL, have %q", line)
	}
	var headers []string
	if rest != "" {
		for h := range strings.SplitSeq(rest, " -H ") {
			headers = append(headers, strings.Trim(strings.TrimSpace(h), `'"`))
		}
	}
	return simulator.ParseRequest(fields[0], fields[1], headers)
}

// tolerance for shares, in percent.
const tolerance = 0.001

// To expects the clusters whose names contain the text to receive the given percentage of all requests.
func To(cluster string, share float64) Check {
	return func(t *simulator.Trace) string {
		have := 0.0
		for i := range t.Outcomes {
			for _, c := range t.Outcomes[i].Clusters {
				if strings.Contains(c.Name, cluster) {
					have += c.Share
				}
			}
		}
		if math.Abs(have-share) > tolerance {
			return fmt.Sprintf("%g %% go to cluster %q, want %g %%", have, cluster, share)
		}
		return ""
	}
}

// checkOnlyOutcome requires the trace to have exactly one outcome, and checks that outcome.
func checkOnlyOutcome(t *simulator.Trace, check func(o *simulator.Outcome) string) string {
	if len(t.Outcomes) != 1 {
		return fmt.Sprintf("%d outcomes, want one", len(t.Outcomes))
	}
	return check(&t.Outcomes[0])
}

// Redirect expects all requests to be redirected to the location with the status.
func Redirect(status uint32, location string) Check {
	return func(t *simulator.Trace) string {
		return checkOnlyOutcome(t, func(o *simulator.Outcome) string {
			if o.Kind != simulator.Redirected || o.Status != status || o.Location != location {
				return fmt.Sprintf("%s %d %q, want redirect %d %q", o.Kind, o.Status, o.Location, status, location)
			}
			return ""
		})
	}
}

// Status expects Envoy itself to respond to all requests with the status.
func Status(status uint32) Check {
	return func(t *simulator.Trace) string {
		return checkOnlyOutcome(t, func(o *simulator.Outcome) string {
			if o.Status != status {
				return fmt.Sprintf("%s with status %d, want %d", o.Kind, o.Status, status)
			}
			return ""
		})
	}
}

// NotFound expects that no route matches the request.
func NotFound() Check { return kind(simulator.NotFound) }

// Refused expects the connection to fail.
func Refused() Check { return kind(simulator.Refused) }

func kind(want simulator.OutcomeKind) Check {
	return func(t *simulator.Trace) string {
		return checkOnlyOutcome(t, func(o *simulator.Outcome) string {
			if o.Kind != want {
				return fmt.Sprintf("outcome is %q, want %q", o.Kind, want)
			}
			return ""
		})
	}
}

// Path expects the upstream to receive this path, including the query string, for every forwarded request.
func Path(want string) Check {
	return forwarded("path", want, func(o *simulator.Outcome) string { return o.Path })
}

// Host expects the upstream to receive this authority for every forwarded request.
func Host(want string) Check {
	return forwarded("host", want, func(o *simulator.Outcome) string { return o.Host })
}

func forwarded(what, want string, get func(o *simulator.Outcome) string) Check {
	return func(t *simulator.Trace) string {
		seen := false
		for i := range t.Outcomes {
			o := &t.Outcomes[i]
			if o.Kind != simulator.Forwarded {
				continue
			}
			if seen = true; get(o) != want {
				return fmt.Sprintf("upstream %s is %q, want %q", what, get(o), want)
			}
		}
		if !seen {
			return "nothing is forwarded"
		}
		return ""
	}
}

// From expects an outcome to have the object, written "Kind/namespace/name", among its origins.
func From(object string) Check {
	return func(t *simulator.Trace) string {
		var have []string
		for i := range t.Outcomes {
			for _, o := range t.Outcomes[i].Origins {
				if o.String() == object {
					return ""
				}
				have = append(have, o.String())
			}
		}
		return fmt.Sprintf("comes from %v, want %s", have, object)
	}
}

// Lost expects an unselected candidate whose name or origin contains candidate, and whose reason contains reason.
func Lost(candidate, reason string) Check {
	return func(t *simulator.Trace) string {
		for i := range t.Candidates {
			c := &t.Candidates[i]
			hit := strings.Contains(c.Name, candidate)
			for _, o := range c.Origins {
				hit = hit || strings.Contains(o.String(), candidate)
			}
			if hit && strings.Contains(c.Reason, reason) {
				return ""
			}
		}
		return fmt.Sprintf("no candidate %q lost because of %q", candidate, reason)
	}
}

// Outcomes renders a trace as one line, such as "10% next.shop:80, 90% web.shop:80" or "302 https://shop.test/".
// With path, a forwarded request also shows the path that the backend receives.
func Outcomes(tr simulator.Trace, path bool) string {
	var parts []string
	for _, o := range tr.Outcomes {
		if o.Share == 0 {
			continue
		}
		var s string
		switch o.Kind {
		case simulator.Forwarded, simulator.Proxied:
			for i, c := range o.Clusters {
				_, target, dns := strings.Cut(c.Target, "://")
				if !dns {
					_, target, _ = strings.Cut(c.Target, " to ")
				}
				if i > 0 {
					s += " or "
				}
				if len(o.Clusters) > 1 {
					s += fmt.Sprintf("%.4g%% ", c.Share)
				}
				s += target
			}
			if o.Kind == simulator.Proxied {
				s = "tcp " + s
			}
			for _, m := range o.Mirrors {
				s += fmt.Sprintf(" (copy %g%% %s)", m.Share, m.Name)
			}
			if path {
				s += " path " + o.Path
			}
		case simulator.Redirected:
			s = fmt.Sprintf("%d %s", o.Status, o.Location)
		case simulator.NotFound:
			s = "404"
		case simulator.Refused:
			s = "refused"
		default:
			s = fmt.Sprint(o.Status)
		}
		for _, f := range o.Filters {
			if strings.HasPrefix(f.Does, "calls ") {
				s = "asked " + s
			}
		}
		if o.Share < 99.999 {
			s = fmt.Sprintf("%.4g%% %s", o.Share, s)
		}
		parts = append(parts, s)
	}
	return strings.Join(parts, ", ")
}
