package ir

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Source names the object that supplies the value of a setting.
type Source struct {
	// Field is the setting's path below a RoutePolicy's spec. It covers the fields below it.
	//
	//   - Settings that one policy supplies as a whole have their own path, such as "timeouts.request", "retry" or "backend.tls".
	//   - Circuit breakers are recorded by limit, such as "circuitBreaker.maxRequests".
	//   - Headers are recorded by entry, with the name in lower case: "requestHeaders.set.x-team", "responseHeaders.add.vary" or
	//     "requestHeaders.remove.cookie". HeaderChanges.Fields returns those paths.
	//   - The descriptors of a global rate limit are recorded by position; see DescriptorField and DefaultLabelField.
	//   - Settings that a RoutePolicy lacks, such as those of listeners, have the names that `chancery explain` prints.
	Field string
	// Object has the value, as a RoutePolicy or the Module resource does. For a ceiling, it is the object that sets the limit. A
	// record without an object cancels earlier ones, because the route's own value replaces theirs. Of never returns it.
	Object Origin
	// At is the path of the value in Object, such as "spec.retry" or "data.defaults.yaml.backends.maxRequests". It can be empty.
	// Without an Object, it is a path in the route's own object.
	At string
	// Ceiling is the ID of the merge policy that has replaced the value with the limit of Object, or "".
	Ceiling string
	// Asked is the number that the ceiling has replaced, in milliseconds, in bytes or as a count. It is 0 without a ceiling.
	Asked int64
}

// Sources records where inherited settings come from. It has no effect on Envoy's configuration. A setting without a record has
// the value of the route's own object, or a built-in default. A record can exist for a setting that the route does not use.
//
// Guards are not recorded, because a Feature has Origins. Neither are the writes of link-phase Wasm modules, nor the changes of the
// object itself: mutations, and the ceilings of the Module resource on a Mapping. Their diagnostics have the changed path.
//
// Sources are immutable and shared between routes. A nil pointer has no records.
type Sources struct {
	records []Source
	earlier *Sources
}

// With returns the sources with further records, of which the last takes precedence. It keeps the slice.
func (s *Sources) With(records ...Source) *Sources {
	if len(records) == 0 {
		return s
	}
	return &Sources{records: records, earlier: s}
}

// Above returns the records of base, followed by those of s. It returns s if that already ends in base.
func (s *Sources) Above(base *Sources) *Sources {
	switch {
	case s == nil:
		return base
	case base == nil, s == base, s.earlier == base:
		return s
	}
	return &Sources{records: s.records, earlier: s.earlier.Above(base)}
}

// Of returns the latest record of a field or of a field that encloses it. For example, "retry" is the source of "retry.attempts".
func (s *Sources) Of(field string) (Source, bool) {
	for ; s != nil; s = s.earlier {
		for i := len(s.records) - 1; i >= 0; i-- {
			if s.records[i].covers(field) {
				return s.records[i], s.records[i].Object != Origin{}
			}
		}
	}
	return Source{}, false
}

// Own returns the latest record that locates a field in the route's own object. Only a field that can be in several places has
// one, such as a filter of an HTTPRoute's rule.
func (s *Sources) Own(field string) (Source, bool) {
	for ; s != nil; s = s.earlier {
		for _, record := range slices.Backward(s.records) {
			isOwn := record.Object == Origin{} && record.At != ""
			if isOwn && record.covers(field) {
				return record, true
			}
		}
	}
	return Source{}, false
}

// ByField returns the latest record of each Source.Field, including those without an object.
func (s *Sources) ByField() map[string]Source {
	latest := map[string]Source{}
	for ; s != nil; s = s.earlier {
		for _, record := range slices.Backward(s.records) {
			if _, isKnown := latest[record.Field]; !isKnown {
				latest[record.Field] = record
			}
		}
	}
	return latest
}

// DescriptorField returns the Source.Field of a descriptor of a route's RateLimitRoute. Only those of RoutePolicies have a record.
func DescriptorField(i int) string { return "globalRateLimit.descriptors[" + strconv.Itoa(i) + "]" }

// DefaultLabelField returns the Source.Field of a default label of the Module resource. It is entry i of the other descriptors.
func DefaultLabelField(i int) string { return "globalRateLimit.entries[" + strconv.Itoa(i) + "]" }

// covers differs from IsBelow in that "requestMirror" does not cover "requestMirror[1]".
func (s *Source) covers(field string) bool {
	rest, hasPrefix := strings.CutPrefix(field, s.Field)
	return hasPrefix && (rest == "" || rest[0] == '.')
}

// Fields returns the Source.Field of each entry of Add, and then of Remove. setting is "requestHeaders" or "responseHeaders".
func (c HeaderChanges) Fields(setting string) (fields []string) {
	for _, h := range c.Add {
		operation := ".set."
		if h.Append {
			operation = ".add."
		} else if h.FromSecret() {
			operation = ".fromSecret."
		}
		fields = append(fields, setting+operation+strings.ToLower(h.Name))
	}
	for _, name := range c.Remove {
		fields = append(fields, setting+".remove."+strings.ToLower(name))
	}
	return fields
}

// routePolicyFields maps the fields of a Mapping, by which merge policies name the settings of every API, to those of a RoutePolicy.
// An HTTPRoute rule has the same names for its own settings.
var routePolicyFields = map[string]string{
	"timeout_ms":                            "timeouts.request",
	"idle_timeout_ms":                       "timeouts.idle",
	"connect_timeout_ms":                    "backend.connectTimeout",
	"cluster_idle_timeout_ms":               "backend.idleTimeout",
	"retry_policy":                          "retry",
	"retry_policy.num_retries":              "retry.attempts",
	"retry_policy.retry_on":                 "retry.conditions",
	"retry_policy.per_try_timeout":          "retry.perTryTimeout",
	"circuit_breakers.max_connections":      "circuitBreaker.maxConnections",
	"circuit_breakers.max_pending_requests": "circuitBreaker.maxPendingRequests",
	"circuit_breakers.max_requests":         "circuitBreaker.maxRequests",
	"circuit_breakers.max_retries":          "circuitBreaker.maxRetries",
	"max_body_bytes":                        "bodyLimit.maxBytes",
	"allow_upgrade":                         "upgrades",
}

// RoutePolicyField returns a RoutePolicy's name for a path below a Mapping's spec, or the path itself if it has none.
func RoutePolicyField(mappingField string) string {
	return cmp.Or(routePolicyFields[mappingField], mappingField)
}
