package envoy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// headerOrder finds the request headers that a route reads before they are set, or after they are removed. Envoy takes these steps:
//
//  1. It chooses the route, and one of its weighted backends.
//  2. The guards replace their identity headers.
//  3. The rate limits count the request.
//  4. It removes credentials, and applies the route's header changes.
//  5. It chooses an endpoint.
type headerOrder struct {
	route    *ir.Route
	features []*cachedFeature
	// set is nil without features.
	set *guards.Set
}

func (o headerOrder) check() (diagnostics []snapshot.Diagnostic) {
	r := o.route
	if len(r.Origins) == 0 {
		return nil
	}
	report := func(severity snapshot.Severity, message, help string) {
		diagnostics = append(diagnostics, snapshot.Diagnostic{
			Severity: severity, Code: checks.CodeIdentityMatch, Object: r.Origins[0], Path: RulePath(r), Message: message, Help: help,
		})
	}
	for _, header := range r.Match.Headers {
		if guard := o.remover(header.Name); guard != nil {
			report(snapshot.Warning, fmt.Sprintf("the match on %s tests the client's value, not the identity header that %s sets, so any client can choose this route; "+
				"use authorization to restrict it", header.Name, cmp.Or(checks.OrElse(guard.Origins, r.Origins)...)),
				"Remove the match, and restrict the route with authorization in a RoutePolicy.")
		}
	}
	for _, name := range limitedHeaders(r) {
		if cause := o.unseenByLimit(name); cause != "" {
			report(o.severity(name), fmt.Sprintf("a rate limit cannot count by the header %s, because %s", name, cause),
				"count by the client's address, by an identity header of one of the route's guards, or by a header that the client sends")
		}
	}
	if r.Forward == nil {
		return diagnostics
	}
	for _, hash := range r.Forward.Hash {
		if cause := o.unseenByHash(hash.Header); cause != "" {
			report(o.severity(hash.Header), fmt.Sprintf("the hash of the header %s does not keep a client in place, because %s", hash.Header, cause),
				"hash a cookie, the client's address, or a header that reaches the backend as the client sent it; "+
					"with a single backend, an identity header works too")
		}
	}
	return diagnostics
}

// severity is Info for an unseen header that a correct configuration can have. Clients may send a header that the route also sets,
// and a public route that skips its Gateway's login still inherits the limit for each user.
func (o headerOrder) severity(name string) snapshot.Severity {
	mayBeIntended := o.isOnlySetByRoute(name) || o.remover(name) != nil
	if mayBeIntended && !o.isSetByGuard(name) {
		return snapshot.Info
	}
	return snapshot.Warning
}

// limitedHeaders returns the headers by which the route's local and global rate limits count.
func limitedHeaders(r *ir.Route) (names []string) {
	for _, f := range r.Features {
		if f.LocalRateLimit != nil && f.LocalRateLimit.PerHeader != "" {
			names = append(names, f.LocalRateLimit.PerHeader)
		}
	}
	if global, ok := r.Filters[ir.FilterRateLimit].(*ir.RateLimitRoute); ok {
		for _, descriptor := range global.Descriptors {
			for _, action := range descriptor.Actions {
				if action.Kind == ir.RateLimitHeader {
					names = append(names, action.Header)
				}
			}
		}
	}
	return names
}

const neverSet = "the route removes it as an identity header, and none of its guards sets it"

// unseenByLimit returns the reason why step 3 lacks a header, or "".
func (o headerOrder) unseenByLimit(name string) string {
	switch {
	case o.isCredential(name) && o.set.HidesBeforeLimits:
		return "Envoy removes credentials earlier on a route with a translator's filter"
	case o.isSetByGuard(name):
		return ""
	case o.remover(name) != nil:
		return neverSet
	case o.isOnlySetByRoute(name):
		return "the route sets it only after its limits; that is harmless if clients send it too"
	}
	return ""
}

// unseenByHash returns the reason why step 1 or step 5 lacks a header, or "". name is "" for a hash of something else.
func (o headerOrder) unseenByHash(name string) string {
	switch {
	case name == "":
		return ""
	case o.remover(name) != nil && hasWeightedBackends(o.route.Forward):
		return "Envoy chooses among weighted backends before a guard sets it"
	case o.isOnlySetByRoute(name) && hasWeightedBackends(o.route.Forward):
		return "Envoy chooses among weighted backends before the route sets it; that is harmless if clients send it too"
	case o.changes(adds(name)):
		return ""
	case o.isCredential(name):
		return "Envoy removes credentials before it chooses an endpoint"
	case o.changes(removes(name)):
		return "the route removes it before Envoy chooses an endpoint"
	case o.remover(name) != nil && !o.isSetByGuard(name):
		return neverSet
	}
	return ""
}

func hasWeightedBackends(to *ir.Forward) bool {
	used := 0
	for _, c := range to.Clusters {
		if c.Weight > 0 {
			used++
		}
	}
	return used > 1
}

// remover returns the first feature that removes the client's value of an identity header, or nil.
func (o headerOrder) remover(name string) *ir.Feature {
	if i := slices.IndexFunc(o.features, func(c *cachedFeature) bool { return c.Removes(name) }); i >= 0 {
		return o.route.Features[i]
	}
	return nil
}

func (o headerOrder) isSetByGuard(name string) bool {
	return slices.ContainsFunc(o.features, func(c *cachedFeature) bool {
		return c.key.feature.ReservedHeaders == nil && containsHeader(c.traits.IdentityHeaders, name)
	})
}

func (o headerOrder) isCredential(name string) bool {
	return slices.ContainsFunc(o.features, func(c *cachedFeature) bool { return c.Hides(name) })
}

// usualHeaders are those that clients or Envoy supply, even if the route replaces them for its backend.
var usualHeaders = strings.Fields(`authorization cookie origin referer user-agent
	x-envoy-external-address x-forwarded-for x-forwarded-proto x-request-id`)

// isOnlySetByRoute reports whether the route sets a header, and nothing indicates that requests arrive with it.
func (o headerOrder) isOnlySetByRoute(name string) bool {
	isRequired := func(h ir.ValueMatch) bool { return strings.EqualFold(h.Name, name) && !h.Invert }
	arrives := containsHeader(usualHeaders, name) || o.isCredential(name) || slices.ContainsFunc(o.route.Match.Headers, isRequired)
	return !arrives && o.changes(adds(name))
}

// changes reports whether the header changes of the route, or those of one of its backends, meet a condition.
func (o headerOrder) changes(meets func(ir.HeaderChanges) bool) bool {
	ofBackend := func(c ir.WeightedCluster) bool { return meets(c.RequestHeaders) }
	backendMeets := o.route.Forward != nil && slices.ContainsFunc(o.route.Forward.Clusters, ofBackend)
	return backendMeets || meets(o.route.RequestHeaders)
}

func adds(name string) func(ir.HeaderChanges) bool {
	return func(c ir.HeaderChanges) bool {
		return slices.ContainsFunc(c.Add, func(h ir.HeaderValue) bool { return strings.EqualFold(h.Name, name) })
	}
}

func removes(name string) func(ir.HeaderChanges) bool {
	return func(c ir.HeaderChanges) bool { return containsHeader(c.Remove, name) }
}

func containsHeader(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}
