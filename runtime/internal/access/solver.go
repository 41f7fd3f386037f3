package access

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// outcome is the result of a search for a request.
type outcome uint8

const (
	impossible outcome = iota
	undecided          // the search reached a limit
	found
)

// maxBranches bounds the search for one request.
const maxBranches = 2000

// A value is first constructed without the constraints that exclude values, if there are more than eagerExclusions. Those that it
// violates are added, up to maxAttempts times.
const (
	eagerExclusions = 8
	maxAttempts     = 100
)

// request maps fields to values. Absent headers and query parameters have no key.
type request map[string]string

// constraint requires a condition to hold or to fail.
type constraint struct {
	condition
	want bool
}

// solver finds requests that meet some conditions and avoid others.
type solver struct {
	regexps     map[string]*regexp.Regexp
	branches    int
	largeStates int
	// work counts the constraints of the values that no simple candidate supplied. Above a positive maxWork, these are undecided.
	work, maxWork int
	// values caches constructed values; earlier holds those of the comparison before.
	values, earlier map[string]constructed
}

type constructed struct {
	value  string
	result outcome
}

func (s *solver) exhausted() bool { return s.maxWork > 0 && s.work > s.maxWork }

func (s *solver) regexp(pattern string) *regexp.Regexp {
	re, ok := s.regexps[pattern]
	if !ok {
		if s.regexps == nil {
			s.regexps = map[string]*regexp.Regexp{}
		}
		re, _ = regexp.Compile(`\A(?:` + pattern + `)\z`) // nil matches nothing
		s.regexps[pattern] = re
	}
	return re
}

func (s *solver) matches(conditions []condition, r request) bool {
	for _, c := range conditions {
		if value, present := r[c.field]; !s.holds(c, value, present) {
			return false
		}
	}
	return true
}

// solve looks for a request that meets all required conditions and is not intercepted. For a request that a route or domain
// of higher precedence would take, intercept returns that one's conditions; the search then tries to fail each in turn.
func (s *solver) solve(required []condition, intercept func(request) []condition) (request, outcome) {
	constraints := make([]constraint, len(required))
	fields := []string{pathField, hostField, methodField}
	for i, c := range required {
		constraints[i] = constraint{c, true}
		if !slices.Contains(fields, c.field) {
			fields = append(fields, c.field)
		}
	}
	r, result := request{}, found
	for _, field := range fields {
		if result = min(result, s.assign(r, field, constraints)); result == impossible {
			return nil, impossible
		}
	}
	if result == undecided {
		return r, undecided
	}
	s.branches = 0
	return s.refine(r, constraints, intercept)
}

func (s *solver) refine(r request, constraints []constraint, intercept func(request) []condition) (request, outcome) {
	blocker := intercept(r)
	if blocker == nil {
		return r, found
	}
	if s.branches++; s.branches > maxBranches {
		return r, undecided
	}
	best, required := impossible, membership(constraints)
	for _, c := range blocker {
		if required(constraint{c, true}) {
			continue
		}
		next, branch := maps.Clone(r), append(slices.Clip(constraints), constraint{c, false})
		result := s.assign(next, c.field, branch)
		if result == impossible {
			continue // the constraints imply c
		}
		if result == found {
			next, result = s.refine(next, branch, intercept)
		}
		if result == found {
			return next, found
		}
		best = max(best, result)
		constraints = append(slices.Clip(constraints), constraint{c, true})
	}
	return r, best
}

// usualValues are tried before a value is constructed. Every request has these fields.
var usualValues = map[string][]string{
	pathField:   {"/"},
	hostField:   {unlistedHost},
	methodField: {"GET", "POST", "PUT", "DELETE", "PATCH", "HEAD", "OPTIONS"},
	protoField:  {"http", "https"},
}

// assign sets one field of r to a value that meets the constraints on that field.
func (s *solver) assign(r request, field string, all []constraint) outcome {
	var constraints []constraint
	for _, c := range all {
		if c.field == field {
			constraints = append(constraints, c)
		}
	}
	fits := s.fits(constraints)
	candidates := slices.Clip(usualValues[field])
	if candidates == nil && fits("", false) {
		delete(r, field)
		return found
	}
	pinned, host := false, ""
	ignoresCase := !slices.ContainsFunc(constraints, func(c constraint) bool { return !c.fold })
	for _, c := range constraints {
		if c.want == c.invert || c.kind == ir.ValueRegex {
			continue
		}
		if c.namesHost() {
			if host != "" && host != hostKey(c.value) {
				return impossible
			}
			host = hostKey(c.value)
		}
		pinned = pinned || c.kind == ir.ValueExact && c.want && (!c.fold || ignoresCase) && c.port == ""
		switch {
		case c.kind == domain:
			candidates = append(candidates, strings.Replace(c.value, "*", wildcardLabel, 1))
		case c.kind == ir.ValueSuffix:
			candidates = append(candidates, wildcardLabel+c.value)
		case c.kind == ir.ValuePrefix && field == hostField && strings.HasSuffix(c.value, ":"):
			candidates = append(candidates, c.value+"1")
		case c.kind == ir.ValuePrefix && field == hostField: // a prefix alone is rarely a valid host
		case field != pathField || strings.HasPrefix(c.value, "/"):
			candidates = append(candidates, c.value, c.value+"x")
		}
	}
	if i := slices.IndexFunc(candidates, func(v string) bool { return fits(v, true) }); i >= 0 {
		r[field] = candidates[i]
		return found
	}
	if pinned {
		return impossible
	}
	active := slices.DeleteFunc(slices.Clone(constraints), func(c constraint) bool { return c.want == c.invert })
	if len(constraints)-len(active) <= eagerExclusions {
		active = constraints
	}
	for range maxAttempts {
		c := s.constructOnce(field, active)
		if c.result != found {
			return c.result
		}
		violated := slices.IndexFunc(constraints, func(x constraint) bool { return s.holds(x.condition, c.value, true) != x.want })
		if violated < 0 {
			r[field] = c.value
			return found
		}
		active = append(active, constraints[violated])
	}
	return undecided
}

func (s *solver) fits(constraints []constraint) func(value string, present bool) bool {
	return func(value string, present bool) bool {
		return !slices.ContainsFunc(constraints, func(c constraint) bool { return s.holds(c.condition, value, present) != c.want })
	}
}

// constructOnce is construct with a cache and a limit on the total work.
func (s *solver) constructOnce(field string, constraints []constraint) constructed {
	if s.work += len(constraints); s.exhausted() {
		return constructed{result: undecided}
	}
	id := fmt.Sprintf("%s%#v", field, constraints)
	c, cached := s.values[id]
	if !cached {
		if c, cached = s.earlier[id]; !cached {
			c.value, c.result = s.construct(field, constraints, s.fits(constraints))
		}
		if s.values == nil {
			s.values = map[string]constructed{}
		}
		s.values[id] = c
	}
	return c
}
