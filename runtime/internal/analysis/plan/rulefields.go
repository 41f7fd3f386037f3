package plan

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds settings in a Gateway API rule. The IR does not record a route's match or filters, so if several of them could be
// the source, the result is the field that encloses them.

// ruleField returns the field of a route's rule for a setting. keys is the cell of routeFields.
func ruleField(document any, r *ir.Route, keys, field string) (path string, exists bool) {
	rule := fmt.Sprintf("spec.rules[%d].", r.Rule-1)
	if key, isFilter := strings.CutPrefix(keys, "filters."); isFilter {
		return filterField(document, rule, key, field)
	}
	path, exists = findAny(document, rule, keys)
	switch {
	case !exists:
	case isBelow(keys, "matches"):
		path = matchField(document, rule, &r.Match, field)
	case field == "timeouts.request" && usesBackendRequest(document, rule, r):
		path = rule + "timeouts.backendRequest"
	case isBelow(field, keys):
		path, _ = find(document, path+field[len(keys):])
	}
	return path, exists
}

// matchField returns the field for a setting such as "matches.method". It recognizes the route's match by its path.
func matchField(document any, rule string, m *ir.Match, field string) string {
	all := elementsAt(document, rule+"matches")
	var candidates []string
	for _, match := range all {
		written, _ := plain.ValueAt(document, match+".path.value").(string)
		if len(all) == 1 || strings.TrimRight(written, "/") == strings.TrimRight(m.Path, "/") {
			candidates = append(candidates, match)
		}
	}
	if len(candidates) != 1 {
		return rule + "matches"
	}
	path, _ := find(document, candidates[0]+strings.TrimPrefix(field, "matches"))
	return path
}

// filterField returns the filter of a rule, or of one of its backends, for a setting. key is a field below a filter.
func filterField(document any, rule, key, field string) (path string, exists bool) {
	filters := elementsAt(document, rule+"filters")
	for _, backend := range elementsAt(document, rule+"backendRefs") {
		filters = append(filters, elementsAt(document, backend+".filters")...)
	}
	for _, filter := range filters {
		at := filter + "." + key
		if value := plain.ValueAt(document, at); value == nil || lacksHeader(value, field) {
			continue
		}
		path = cmp.Or(path, at)
		for !isBelow(at, path) {
			path = path[:strings.LastIndexAny(path, ".[")]
		}
	}
	return path, path != ""
}

// lacksHeader reports whether a setting such as "requestHeaders.add.x-team" is for a header that a filter does not name.
func lacksHeader(filter any, field string) bool {
	parts := strings.SplitN(field, ".", 3)
	if len(parts) < 3 || !strings.HasSuffix(parts[0], "Headers") {
		return false
	}
	return !mentions(filter, parts[2])
}

// usesBackendRequest reports whether a rule's backendRequest is the request timeout, as it is for a route without retries.
func usesBackendRequest(document any, rule string, r *ir.Route) bool {
	written, _ := plain.ValueAt(document, rule+"timeouts.backendRequest").(string)
	timeout, err := time.ParseDuration(written)
	return err == nil && r.Forward != nil && r.Forward.Retry == nil && r.Forward.TimeoutMillis == timeout.Milliseconds()
}

// mentions reports whether a decoded JSON value contains a string, in any case.
func mentions(value any, text string) bool {
	return strings.Contains(strings.ToLower(fmt.Sprintf("%q", value)), strconv.Quote(strings.ToLower(text)))
}

// elementsAt returns the paths of a list's elements.
func elementsAt(document any, path string) (paths []string) {
	list, _ := plain.ValueAt(document, path).([]any)
	for i := range list {
		paths = append(paths, fmt.Sprintf("%s[%d]", path, i))
	}
	return paths
}
