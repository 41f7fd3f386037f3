package access

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// The routes that reject GET /ADMIN for a guarded /admin are not rules, so they are never paired. A report needs them on both sides:
//   - GET /ADMIN does not reach an open / in the next program, so it is not an example of a change;
//   - it reached no backend in the baseline, so a new open route for /ADMIN widens access.

// rejected returns the conditions of a rejection that takes the request before the rule at a position, or nil.
func (t *ruleTable) rejected(s *solver, r request, position int, strippedPort string) []condition {
	before := len(t.rules[position].rejections)
	if before == 0 {
		return nil
	}
	if t.rejections == nil {
		var all []*rule
		for _, route := range t.rules[len(t.rules)-1].rejections {
			all = append(all, rejectionRule(route, strippedPort))
		}
		t.rejections = newRuleTable(all)
	}
	return t.rejections.intercepted(s, r, before)
}

// respelled returns the candidates for a new route of the rule at a position that takes other spellings of a protected baseline rule.
func (c *connection) respelled(t *tablePair, position int, route *ir.Route) (out []*candidate) {
	hasRejections := len(t.base.rules[len(t.base.rules)-1].rejections) > 0
	if !hasRejections || route.Forward == nil {
		return nil
	}
	r := t.next.rules[position]
	for _, b := range t.base.forPath(r.host, r.prefix) {
		was := t.base.rules[b]
		if !was.total || !was.mayOverlap(r) || !r.mayRespell(was) {
			continue
		}
		w, differs := c.compareRoute(was, route)
		lostProtection := w.Kind == Weakened || (w.Kind == Exposed && w.Baseline != nil && protectsByResponding(w.Baseline))
		if differs && lostProtection {
			w.NewRoute = true
			out = append(out, &candidate{Widening: w, base: b, next: position, isRespelled: true})
		}
	}
	return out
}

// mayRespell reports whether the rule may be meant for the path of was in another letter case, or with a final slash.
// A wider rule is not, and the rejections precede it.
func (r *rule) mayRespell(was *rule) bool {
	own, other := r.conditions[0], was.conditions[0]
	switch {
	case other.kind == ir.ValueRegex || len(r.prefix) < len(was.prefix):
		return false
	case other.kind == ir.ValueExact:
		return len(r.prefix) <= len(was.prefix)+len("/")
	}
	return own.fold || own.kind == ir.ValueRegex || !strings.HasPrefix(r.prefix, was.prefix)
}

// inAnySpelling widens the conditions of a rule to all letter cases of its path, and to a final slash.
func inAnySpelling(conditions []condition) []condition {
	out := slices.Clone(conditions)
	path := &out[0]
	path.fold = true
	if path.kind == ir.ValueExact {
		path.kind = segments
		path.value = strings.TrimRight(path.value, "/")
	}
	return out
}

// unlessRejected returns the conditions of the rule that takes the request, or nil if a rejection takes it first.
// The last rule must match every request.
func (t *ruleTable) unlessRejected(s *solver, r request, strippedPort string) []condition {
	position := min(t.first(s, r, len(t.rules)), len(t.rules)-1)
	if t.rejected(s, r, position, strippedPort) != nil {
		return nil
	}
	return onPath(t.rules[position].conditions)
}

// rejectionRule returns a rule that is indexed by the guarded path and host, so that a request is not tested against every rejection.
// The index finds it for /ADMIN, but not for //admin. That can only add a change to a report.
func rejectionRule(route *ir.Route, strippedPort string) *rule {
	r := newRule(&route.Match, strippedPort)
	r.total = true
	if len(route.Direct.Spelled) > len(r.prefix) {
		r.prefix = route.Direct.Spelled
	}
	for _, c := range r.conditions {
		switch {
		case c.invert:
		case c.field == hostField && c.kind == ir.ValuePrefix:
			r.host = hostKey(c.value)
		case c.field == pathField:
			if prefix := c.literalPrefix(); len(prefix) > len(r.prefix) {
				r.prefix = prefix
			}
		}
	}
	return r
}
