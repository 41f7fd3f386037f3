package simulator

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Text formats the trace as human-readable lines.
func (t *Trace) Text() string {
	w := &textWriter{trace: *t}
	w.line(0, "%s", t.Request)
	step := func(what string, s *Step) {
		if s != nil {
			w.line(1, "%-13s %s%s%s", what, s.Name, parenthesize(s.Why), w.formatOrigins(s.Origins))
		}
	}
	step("listener", t.Listener)
	step("filter chain", t.Chain)
	if t.RouteConfig != "" {
		w.line(1, "%-13s %s", "routes", t.RouteConfig)
	}
	step("virtual host", t.VirtualHost)
	if t.Path != "" && (t.Path != t.Request.Path || t.Host != t.Request.Host) {
		w.line(1, "%-13s %s%s (as Envoy normalizes it)", "seen as", t.Host, t.Path)
	}
	for i := range t.Outcomes {
		w.outcome(&t.Outcomes[i])
	}
	if len(t.Candidates) > 0 {
		w.line(0, "not chosen:")
	}
	for i := range t.Candidates {
		c := &t.Candidates[i]
		w.line(1, "%s %s%s%s", c.Kind, c.Name, parenthesize(c.Match), w.formatOrigins(c.Origins))
		w.line(2, "%s", c.Reason)
	}
	if t.MoreCandidates > 0 {
		w.line(1, "and %d more", t.MoreCandidates)
	}
	return w.String()
}

type textWriter struct {
	strings.Builder
	trace Trace
}

func (w *textWriter) line(indent int, format string, args ...any) {
	w.WriteString(strings.Repeat("  ", indent))
	// A line break or an escape sequence in a route's match must not reach the terminal.
	w.WriteString(strings.Join(strings.FieldsFunc(fmt.Sprintf(format, args...), unicode.IsControl), " "))
	w.WriteByte('\n')
}

func (w *textWriter) outcome(o *Outcome) {
	what := ""
	switch o.Kind {
	case Forwarded, Proxied:
		what = "forwarded"
		if o.Kind == Proxied {
			what = "proxied as TCP"
		}
	case Redirected:
		what = fmt.Sprintf("redirected: %d to %s", o.Status, o.Location)
	case Answered:
		what = fmt.Sprintf("response: %d %q", o.Status, o.Body)
		if o.Location != "" {
			what += ", location " + o.Location
		}
	case NotFound, Intercepted:
		what = fmt.Sprintf("response: %d, %s", o.Status, o.Reason)
	case Refused:
		what = "no response: " + o.Reason
	}
	w.line(0, "%s %s", percent(o.Share), what)
	if o.Route != "" || o.Match != "" {
		w.line(1, "%-13s %s%s%s", "route", o.Route, parenthesize(o.Match), w.formatOrigins(o.Origins))
	}
	for _, policy := range o.RoutePolicies {
		w.line(1, "%-13s %s", "policy", policy)
	}
	for _, f := range o.Filters {
		w.line(1, "%-13s %s %s%s", "filter", strings.TrimPrefix(f.Name, "envoy.filters.http."), f.Does, w.formatOrigins(f.Origins))
	}
	for _, c := range o.Clusters {
		w.line(1, "%-13s %s %s%s%s", "cluster", percent(c.Share), c.Name, parenthesize(c.Target), w.formatOrigins(c.Origins))
		if len(c.Settings) > 0 {
			w.line(2, "%s", strings.Join(c.Settings, ", "))
		}
		if c.Host != "" {
			w.line(2, "host %s", c.Host)
		}
		w.headers(2, "request", c.RequestHeaders)
		w.headers(2, "response", c.ResponseHeaders)
	}
	if o.Kind == Forwarded {
		w.line(1, "%-13s %s%s", "upstream sees", o.Host, o.Path)
		switch {
		case o.HeadersTimeoutMillis != nil:
			w.line(1, "%-13s %d ms until the response begins", "timeout", *o.HeadersTimeoutMillis)
		case o.TimeoutMillis != nil && *o.TimeoutMillis > 0:
			w.line(1, "%-13s %d ms", "timeout", *o.TimeoutMillis)
		default:
			w.line(1, "%-13s none", "timeout")
		}
		if o.Retry != nil {
			w.line(1, "%-13s %s", "retries", describeRetry(o.Retry))
		} else if o.DefaultRetry != nil {
			w.line(1, "%-13s %s", "default retry", describeRetry(o.DefaultRetry))
		}
		if len(o.Upgrades) > 0 && len(o.RoutePolicies) > 0 { // otherwise the route's own object shows them
			w.line(1, "%-13s %s", "upgrades", strings.Join(o.Upgrades, ", "))
		}
		if o.Priority != "" && o.Priority != "default" {
			w.line(1, "%-13s %s", "priority", o.Priority)
		}
	}
	for _, m := range o.Mirrors {
		w.line(1, "%-13s %s of these to %s%s", "mirror", percent(m.Share), m.Name, w.formatOrigins(m.Origins))
	}
	w.headers(1, "request", o.RequestHeaders)
	w.headers(1, "response", o.ResponseHeaders)
}

func describeRetry(r *ir.RetryPolicy) string {
	count := uint32(1) // Envoy's default
	if r.NumRetries != nil {
		count = *r.NumRetries
	}
	conditions := strings.ReplaceAll(r.On, ",", ", ")
	conditions = strings.Replace(conditions, "retriable-status-codes", fmt.Sprint("status ", r.StatusCodes), 1)
	text := fmt.Sprintf("at most %d, on %s", count, conditions)
	if r.Idempotent {
		text += "; also on reset, except for POST, PATCH and LOCK"
	}
	if r.PerTryTimeoutMillis != nil && *r.PerTryTimeoutMillis > 0 {
		text += fmt.Sprintf("; %d ms for each try", *r.PerTryTimeoutMillis)
	}
	if r.BackoffMillis != nil {
		text += fmt.Sprintf("; backoff %d ms", *r.BackoffMillis)
	}
	return text
}

func (w *textWriter) headers(indent int, of string, h ir.HeaderChanges) {
	for _, a := range h.Add {
		verb := "set"
		if a.Append {
			verb = "add"
		}
		if a.FromSecret() {
			w.line(indent, "%-13s set %s from Secret %s/%s", of, a.Name, a.SecretRef.Namespace, a.SecretRef.Name)
			continue
		}
		w.line(indent, "%-13s %s %s: %s", of, verb, a.Name, a.Value)
	}
	for _, name := range h.Remove {
		w.line(indent, "%-13s remove %s", of, name)
	}
}

func percent(share float64) string {
	return strconv.FormatFloat(math.Round(share*1e4)/1e4, 'f', -1, 64) + " %"
}

func parenthesize(why string) string {
	if why == "" {
		return ""
	}
	return " (" + why + ")"
}

// WrittenOrigins returns the origins without the default listeners and their default host, which are not objects of the input.
func (t *Trace) WrittenOrigins(origins []ir.Origin) []ir.Origin {
	// A real Host can have the name of the default host, but then usually has a real Listener too.
	onDefaultListener := t.Listener != nil && slices.ContainsFunc(t.Listener.Origins, ir.IsDefaultListener)
	return slices.DeleteFunc(slices.Clone(origins), func(o ir.Origin) bool {
		isDefaultHost := onDefaultListener && ir.IsDefaultHost(o)
		return isDefaultHost || ir.IsDefaultListener(o)
	})
}

// formatOrigins formats the first few source objects.
func (w *textWriter) formatOrigins(origins []ir.Origin) string {
	origins = w.trace.WrittenOrigins(origins)
	if len(origins) == 0 {
		return ""
	}
	const shown = 3
	names := make([]string, 0, shown)
	for _, o := range origins[:min(shown, len(origins))] {
		names = append(names, o.String())
	}
	more := ""
	if n := len(origins) - shown; n > 0 {
		more = fmt.Sprintf(" and %d more", n)
	}
	return "  from " + strings.Join(names, ", ") + more
}
