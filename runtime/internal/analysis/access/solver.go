package access

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// outcome is the result of a search for a request. The values are ordered: min combines searches that must all succeed, and max
// combines alternatives. Only impossible shows that a change is safe.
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

// excludes reports whether the constraint rules out the values that its condition names, as in "not /admin".
func (c constraint) excludes() bool { return c.want == c.invert }

// isUncertain reports whether a result of solve may not be a real request. The solver can combine the path /a with a pathHeader
// of "/b?x=1", for example.
func isUncertain(r request, result outcome) bool {
	_, hasPathHeader := r[pathHeader]
	return result == undecided || hasPathHeader
}

// solver finds requests that meet some conditions and avoid others.
type solver struct {
	regexps     map[string]*regexp.Regexp
	branches    int
	largeStates int
	// work counts the constraints of the values that no simple candidate supplied. Above a positive maxWork, these are undecided.
	work, maxWork int
	// stop is Comparer.Stop, and stopped is set once it has returned true.
	stop    Stopper
	stopped bool
	// values caches constructed values; earlier holds those of the comparison before.
	values, earlier map[string]constructed
}

type constructed struct {
	value  string
	result outcome
}

func (s *solver) exhausted() bool {
	isOverworked := s.maxWork > 0 && s.work > s.maxWork
	return isOverworked || s.isStopped()
}

func (s *solver) isStopped() bool {
	if s.stop != nil && !s.stopped {
		s.stopped = s.stop.ShouldStop()
	}
	return s.stopped
}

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
		result = min(result, s.assign(r, field, constraints))
		if result == impossible {
			return nil, impossible
		}
	}
	if result == undecided {
		return r, undecided
	}
	s.branches = 0
	return s.refine(r, constraints, intercept)
}

// ExampleValues returns values that meet the conditions on headers, or those on query parameters. It leaves out the names that
// must be absent, and those for which it finds no value.
func ExampleValues(conditions []ir.ValueMatch) map[string]string {
	var constraints []constraint
	for _, m := range conditions {
		constraints = append(constraints, constraint{valueCondition(m.Name, m), true})
	}
	s, values := &solver{}, request{}
	for _, m := range conditions {
		s.assign(values, m.Name, constraints)
	}
	return values
}

// refine changes r until nothing intercepts it. If an earlier route takes GET /admin by its path and method, refine first tries
// another path. It then tries the same path with another method, and finds POST /admin.
func (s *solver) refine(r request, constraints []constraint, intercept func(request) []condition) (request, outcome) {
	blocker := intercept(r)
	if blocker == nil {
		return r, found
	}
	s.branches++
	if s.branches > maxBranches || s.isStopped() {
		return r, undecided
	}
	best, required := impossible, listutil.Membership(constraints)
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
		// The requests that fail c have been searched, so the remaining branches can require it.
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
	// Constructing a value is expensive, so first try to omit the field, and then some simple values.
	fits := s.fits(constraints)
	isOptional := usualValues[field] == nil
	if isOptional && fits("", false) {
		delete(r, field)
		return found
	}
	if requiresTwoHosts(constraints) {
		return impossible
	}
	for _, value := range simpleValues(field, constraints) {
		if fits(value, true) {
			r[field] = value
			return found
		}
	}
	if allowsOneValue(constraints) {
		return impossible // simpleValues had that value.
	}
	c := s.constructLazily(field, constraints)
	if c.result == found {
		r[field] = c.value
	}
	return c.result
}

// requiresTwoHosts saves a search for a host that is both a.test and b.test, or that matches both *.a.test and *.b.test.
func requiresTwoHosts(constraints []constraint) bool {
	host, longestSuffix := "", ""
	for _, c := range constraints {
		if c.excludes() {
			continue
		}
		suffix := c.hostSuffix()
		if !mayEndAlike(suffix, longestSuffix) {
			return true
		}
		if len(suffix) > len(longestSuffix) {
			longestSuffix = suffix
		}
		if !c.namesHost() {
			continue
		}
		if host != "" && host != hostKey(c.value) {
			return true
		}
		host = hostKey(c.value)
	}
	return false
}

// simpleValues returns values that are likely to meet the constraints, and that make readable examples.
func simpleValues(field string, constraints []constraint) []string {
	values := slices.Clip(usualValues[field])
	for _, c := range constraints {
		if c.excludes() || c.kind == ir.ValueRegex {
			continue
		}
		switch {
		case c.kind == domain:
			values = append(values, strings.Replace(c.value, "*", wildcardLabel, 1))
		case c.kind == ir.ValueSuffix:
			values = append(values, wildcardLabel+c.value)
		case c.kind == ir.ValuePrefix && field == hostField:
			if strings.HasSuffix(c.value, ":") { // Any other prefix is rarely a valid host.
				values = append(values, c.value+"1")
			}
		case field != pathField || strings.HasPrefix(c.value, "/"):
			values = append(values, c.value, c.value+"x")
		}
	}
	return values
}

// allowsOneValue reports whether an exact match leaves no other value to try.
func allowsOneValue(constraints []constraint) bool {
	allIgnoreCase := listutil.Every(constraints, func(c constraint) bool { return c.fold })
	return slices.ContainsFunc(constraints, func(c constraint) bool {
		requiresValue := c.kind == ir.ValueExact && c.want && !c.invert
		// GET /ADMIN meets a case-insensitive /admin, and still passes by an earlier, case-sensitive /admin.
		spellingMatters := c.fold && !allIgnoreCase
		return requiresValue && !spellingMatters && c.port == ""
	})
}

// constructLazily constructs a value. Of many exclusions, such as the hosts that a default backend omits, it adds only those that
// an attempt violates.
func (s *solver) constructLazily(field string, constraints []constraint) constructed {
	active := slices.DeleteFunc(slices.Clone(constraints), constraint.excludes)
	if len(constraints)-len(active) <= eagerExclusions {
		active = constraints
	}
	for range maxAttempts {
		c := s.constructOnce(field, active)
		if c.result != found {
			return c
		}
		violated := slices.IndexFunc(constraints, func(x constraint) bool { return s.holds(x.condition, c.value, true) != x.want })
		if violated < 0 {
			return c
		}
		active = append(active, constraints[violated])
	}
	return constructed{result: undecided}
}

func (s *solver) fits(constraints []constraint) func(value string, present bool) bool {
	return func(value string, present bool) bool {
		return listutil.Every(constraints, func(c constraint) bool { return s.holds(c.condition, value, present) == c.want })
	}
}

// constructOnce is construct with a cache and a limit on the total work.
func (s *solver) constructOnce(field string, constraints []constraint) constructed {
	s.work += len(constraints)
	if s.exhausted() {
		return constructed{result: undecided}
	}
	id := fmt.Sprintf("%s%#v", field, constraints)
	if c, cached := s.values[id]; cached {
		return c
	}
	c, cached := s.earlier[id]
	if !cached {
		c.value, c.result = s.construct(field, constraints, s.fits(constraints))
	}
	if s.values == nil {
		s.values = map[string]constructed{}
	}
	s.values[id] = c
	return c
}
