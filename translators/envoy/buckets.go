package envoy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// SetTenants names the tenants for which the counter bounds the memory of rate limits. grants may be nil.
func (e *Emitter) SetTenants(grants *tenancy.Grants) {
	if grants == e.bucketOwners {
		return
	}
	e.bucketOwners = grants
	// A route is encoded again if one of its features has a new translation.
	maps.DeleteFunc(e.features.features, func(key featureKey, _ *cachedFeature) bool {
		return key.feature != nil && key.feature.LocalRateLimit != nil
	})
	e.features.generation++
}

// bucketOwner returns the name under which the counter keeps the buckets of an object. A namespace without a Tenant counts as one.
func (e *Emitter) bucketOwner(origins []ir.Origin) string {
	namespace := cmp.Or(origins...).Namespace
	if tenant := tenantName(e.bucketOwners, namespace); tenant != "" {
		return "tenant:" + tenant
	}
	return namespace
}

// bucketsOf returns the metadata that names a route's buckets, or nil if it has no limit.
func (e *Emitter) bucketsOf(r *ir.Route, set *guards.Set) *corev3.Metadata {
	if len(r.Features) == 0 {
		return nil
	}
	buckets, refillMillis := map[string]string{}, int64(0)
	for _, x := range r.Features {
		if x == nil || x.LocalRateLimit == nil {
			continue
		}
		var subject any = x.LocalRateLimit.Target
		owner := x.Origins
		if !x.LocalRateLimit.PerTarget {
			subject, owner = routeIdentity(r), r.Origins
		}
		// Of two equal limits, the one that more routes share runs out first. Inherited features come first.
		if id := set.BucketKey(guards.LimitID(x)); buckets[id] == "" || x.LocalRateLimit.PerTarget {
			buckets[id] = e.bucketOwner(owner) + "/" + guards.ShortHash(x.Origins, subject)
		}
		refillMillis = max(refillMillis, x.LocalRateLimit.IntervalMillis/int64(max(x.LocalRateLimit.Requests, 1)), 1)
		buckets[guards.RefillKey] = strconv.FormatInt((refillMillis+999)/1000, 10)
	}
	return build.RouteMetadata(guards.BucketMetadata, buckets)
}

// routeIdentity returns the properties of a route that its copies in other virtual hosts have too, and that edits of other routes
// do not change. The name of a rule's route contains its position.
func routeIdentity(r *ir.Route) any {
	match, name := *cmp.Or(r.RuleMatch, &r.Match), r.Name
	match.Fraction = nil
	match.Headers = slices.Concat(slices.DeleteFunc(slices.Clone(match.Headers), func(h ir.ValueMatch) bool { return h.Name == ":authority" }))
	if r.Rule != 0 {
		name = ""
	} else if rule, _, ok := irname.ParseIngressPath(r); ok {
		// An Ingress can have one path in the rules of several hosts, so only the position of the path is left out.
		name = fmt.Sprintf("spec.rules[%d]", rule)
	}
	return []any{r.Origins[:min(len(r.Origins), 1)], name, match}
}
