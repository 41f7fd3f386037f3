package ir

import "slices"

// ConditionCause is the reason why a match has a condition on a header.
type ConditionCause uint8

// The causes of conditions. The compiler adds all but those of CauseWritten.
const (
	// CauseWritten marks a condition that the route's object or a translator has written.
	CauseWritten ConditionCause = iota
	// CauseHost selects host names or wildcards, so Match.HostsOn expresses it.
	CauseHost
	// CauseHostPart selects a part of those hosts: one port, or the names that a regular expression matches.
	CauseHostPart
	// CauseOtherHost leaves a host to another route or tenant.
	CauseOtherHost
	// CauseScheme selects the requests that do not use HTTPS.
	CauseScheme
	// CauseProbe leaves a path to the liveness or readiness probe.
	CauseProbe
	// CauseTenantPath keeps a route within spec.paths of its Tenant, or out of spec.except. No query changes its result.
	CauseTenantPath
	// CauseGRPC limits a GRPCRoute to gRPC on a host that it shares with an HTTPRoute.
	CauseGRPC
	// CauseOverlap selects the paths on which a copy of a rule has the guards of another rule.
	CauseOverlap
	// CauseSpelling selects other spellings of a path or query.
	CauseSpelling
	// CausePreflight selects the CORS preflight requests for a rule.
	CausePreflight
	// CauseClosure limits a closed route to the requests that would lose a guard.
	CauseClosure
)

// Cause returns the cause for a generated condition that requires these hosts.
func (h HostMatch) Cause() ConditionCause {
	hasOnePort := h.Port != "" && h.Port != AnyPort
	if h.Approximate || hasOnePort {
		return CauseHostPart
	}
	return CauseHost
}

// IsGenerated reports whether the compiler has added the condition.
func (v ValueMatch) IsGenerated() bool { return v.Cause != CauseWritten }

// WithoutCause returns the condition without Cause and Within. Compare conditions in this form, because a translator can write the
// same condition that the compiler adds.
func (v ValueMatch) WithoutCause() ValueMatch {
	v.Cause = CauseWritten
	v.Within = ""
	return v
}

// Equal reports whether two conditions are the same, whatever their causes.
func (v ValueMatch) Equal(other ValueMatch) bool { return v.WithoutCause() == other.WithoutCause() }

// HasCondition reports whether one of the conditions equals c.
func HasCondition(conditions []ValueMatch, c ValueMatch) bool {
	return slices.ContainsFunc(conditions, c.Equal)
}

// conditionSet answers HasCondition many times. A route for a wildcard excludes each host that has its own routes, so the
// comparison of two such routes must not take all pairs of their conditions.
type conditionSet struct {
	list []ValueMatch
	// index is nil if searching the list is cheaper.
	index map[ValueMatch]bool
}

// maxUnindexed is the number of conditions, or of lookups, up to which a conditionSet builds no index.
const maxUnindexed = 16

func newConditionSet(conditions []ValueMatch, lookups int) conditionSet {
	set := conditionSet{list: conditions}
	if min(len(conditions), lookups) > maxUnindexed {
		set.index = make(map[ValueMatch]bool, len(conditions))
		for _, c := range conditions {
			set.index[c.WithoutCause()] = true
		}
	}
	return set
}

func (s conditionSet) has(c ValueMatch) bool {
	if s.index == nil {
		return HasCondition(s.list, c)
	}
	return s.index[c.WithoutCause()]
}

// RestoreCauses gives the conditions of routes that a Wasm module has returned the causes that they have in the original routes.
// JSON omits those. A condition that the module has added or changed counts as written.
func RestoreCauses(returned, originals []*Route) {
	generated := map[ValueMatch]ValueMatch{}
	for _, r := range originals {
		for _, c := range r.Match.Headers {
			if c.IsGenerated() {
				generated[c.WithoutCause()] = c
			}
		}
	}
	for _, r := range returned {
		for i, c := range r.Match.Headers {
			if original, isGenerated := generated[c]; isGenerated {
				r.Match.Headers[i] = original
			}
		}
	}
}
