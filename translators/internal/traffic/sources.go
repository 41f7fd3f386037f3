package traffic

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// fieldValue is a setting that has a value, in the unit in which one policy overrides another.
type fieldValue struct {
	// path starts with "spec.".
	path string
	// pointer identifies the value, which a route shares with the policy that supplies it.
	pointer any
}

func (v fieldValue) field() string { return strings.TrimPrefix(v.path, "spec.") }

func (d *setting[From, To]) appendValues(list []fieldValue, s *values) []fieldValue {
	value := *d.to(s)
	if value == nil {
		return list
	}
	switch value := any(value).(type) {
	case *ir.HeaderChanges, *ir.Route, *ir.ErrorResponses: // The attach stage applies these itself, and records them then.
		return list
	case *ir.CircuitBreaker:
		for _, limit := range [...]fieldValue{
			{"spec.circuitBreaker.maxConnections", value.MaxConnections},
			{"spec.circuitBreaker.maxPendingRequests", value.MaxPendingRequests},
			{"spec.circuitBreaker.maxRequests", value.MaxRequests},
			{"spec.circuitBreaker.maxRetries", value.MaxRetries},
		} {
			if limit.pointer != (*uint32)(nil) {
				list = append(list, limit)
			}
		}
		return list
	}
	return append(list, fieldValue{d.path, value})
}

func valuesOf(s *values) (list []fieldValue) {
	for _, d := range settings {
		list = d.appendValues(list, s)
	}
	return list
}

// SourcesOf returns a record for each setting of a policy, except its headers, response and error pages.
func SourcesOf(policy *ir.RoutePolicy) []ir.Source {
	list := valuesOf(&policy.Settings)
	records := make([]ir.Source, len(list))
	for i, v := range list {
		records[i] = ir.Source{Field: v.field(), Object: policy.Origin.Ref, At: v.path}
	}
	return records
}

// recordOwnFields cancels the source of each inherited setting that s no longer has.
func (r *Route) recordOwnFields(inherited, s *values) {
	if *inherited == *s {
		return
	}
	bufferSource, _ := r.Sources.Of("retry.maxBodyBytes")
	kept := valuesOf(s)
	var records []ir.Source
	for _, v := range valuesOf(inherited) {
		if !slices.Contains(kept, v) {
			records = append(records, ir.Source{Field: v.field()})
		}
	}
	if inherited.Retry != nil && inherited.Retry.MaxBodyBytes > 0 { // ownRetry keeps it.
		bufferSource.Field = "retry.maxBodyBytes"
		records = append(records, bufferSource)
	}
	r.Sources = r.Sources.With(records...)
}

// recordBackendRequest attributes the timeouts of a rule that has backendRequest. With retries, the inherited request timeout of
// timeoutSource can still apply.
func (r *Route) recordBackendRequest(inherited, s *values, timeoutSource ir.Source) {
	mayInherit := r.HTTPRule.Timeouts.Request == nil && inherited.TimeoutMillis != nil
	if !mayInherit || *s.TimeoutMillis != *inherited.TimeoutMillis {
		timeoutSource = ir.Source{Field: "timeouts.request"}
	}
	r.Sources = r.Sources.With(timeoutSource, ir.Source{Field: "retry.perTryTimeout"})
}
