package envoy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// After Attribute or CountRoutes, routes and virtual hosts have the metadata of this file, and the access loggers read it. No
// request can change it.
const (
	// ownerMetadata names the tenant, the object and the rule. A virtual host has only the tenant.
	ownerMetadata = "chancery.route"
	// rejectionMetadata has a guard and a policy for each way in which the route rejects requests. The key is one of
	// guards.RejectionKeys, directRejection, or Envoy's response code details.
	rejectionMetadata = "chancery.rejections"
	directRejection   = "direct_response"
)

// Attribute makes later emissions name the tenant, route and rejecting guard of each request in the access log, spans and
// statistics. grants may be nil. routePolicy returns the translation of one of a route's policies, or nil.
func (e *Emitter) Attribute(grants *tenancy.Grants, routePolicy func(ir.Origin) *ir.RoutePolicy) {
	e.enableAttribution(&e.attributionLog, grants, routePolicy)
}

// CountRoutes makes later emissions count the requests of each route object. Its arguments are those of Attribute.
func (e *Emitter) CountRoutes(grants *tenancy.Grants, routePolicy func(ir.Origin) *ir.RoutePolicy) {
	e.enableAttribution(&e.routeMetrics, grants, routePolicy)
}

// enableAttribution turns on the metadata, and one of the features that read it.
func (e *Emitter) enableAttribution(feature *bool, grants *tenancy.Grants, routePolicy func(ir.Origin) *ir.RoutePolicy) {
	if !*feature || grants != e.tenants {
		*feature = true
		e.attribution, e.tenants, e.routePolicy = true, grants, routePolicy
		e.resetCaches(e.maxProgram)
	}
}

// ownerFields returns the attribution of an object's traffic.
func (e *Emitter) ownerFields(o ir.Origin) map[string]string {
	fields := map[string]string{"namespace": o.Namespace, "kind": o.Kind, "name": o.Name}
	if tenant := tenantName(e.tenants, o.Namespace); tenant != "" {
		fields["tenant"] = tenant
	}
	return fields
}

// tenantName returns the name of a namespace's Tenant, or "". grants may be nil.
func tenantName(grants *tenancy.Grants, namespace string) string {
	if grants == nil || grants.Owner(namespace).Tenant == nil {
		return ""
	}
	return grants.Owner(namespace).Tenant.Name
}

// hostAttribution returns the metadata of a virtual host, for requests that belong to no route object. It may be nil.
func (e *Emitter) hostAttribution(domains []string) *corev3.Metadata {
	if tenant := e.tenants.TenantOfDomains(domains); tenant != "" {
		return build.RouteMetadata(ownerMetadata, map[string]string{"tenant": tenant})
	}
	return nil
}

// attribute appends the metadata of a route to its encoding.
func (e *Emitter) attribute(w *encode.Writer, r *ir.Route, found rejections) {
	m := &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{}}
	if r.Direct != nil && r.Direct.Replaces != nil {
		r = r.Direct.Replaces
	}
	// The layout lets the routes of several objects share one redirect to HTTPS.
	sharedRedirect := r.Role == ir.RoleRedirect && r.Redirect != nil
	if len(r.Origins) > 0 && !sharedRedirect {
		fields := e.ownerFields(r.Origins[0])
		if rule := RulePath(r); rule != "" {
			fields["rule"] = rule
		}
		m = build.RouteMetadata(ownerMetadata, fields)
	}
	if len(found) > 0 {
		m.FilterMetadata[rejectionMetadata] = found.encode()
	}
	if len(m.FilterMetadata) > 0 {
		w.Trusted(encode.FieldRouteMetadata, m)
	}
}

// RulePath returns the field of its object that a route was made from, or "" if the object is a single rule. The route must have an
// origin.
func RulePath(r *ir.Route) string {
	if r.Rule > 0 {
		return fmt.Sprintf("spec.rules[%d]", r.Rule-1)
	}
	if rule, path, ok := irname.ParseIngressPath(r); ok {
		return fmt.Sprintf("spec.rules[%d].http.paths[%d]", rule, path)
	}
	if irname.IsDefaultBackend(r) {
		return "spec.defaultBackend"
	}
	return ""
}

// rejection names the causes of one kind of rejection. Guards that share an Envoy filter cannot be told apart, so it has lists.
type rejection struct {
	guards, policies []string
	reason           ir.Reason
}

// rejections is the content of rejectionMetadata.
type rejections map[string]*rejection

func (all rejections) add(key, guard string, policies []ir.Origin) *rejection {
	x := cmp.Or(all[key], &rejection{})
	all[key], x.guards = x, append(x.guards, guard)
	for _, o := range policies {
		x.policies = append(x.policies, o.String())
	}
	return x
}

func (x *rejection) fields() map[string]string {
	list := func(names []string) string {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ",")
	}
	fields := map[string]string{"guard": list(x.guards)}
	if len(x.policies) > 0 {
		fields["policy"] = list(x.policies)
	}
	return fields
}

func (all rejections) encode() *structpb.Struct {
	out := &structpb.Struct{Fields: map[string]*structpb.Value{}}
	for key, x := range all {
		out.Fields[key] = structpb.NewStructValue(build.StringStruct(x.fields()))
		if x.reason != "" {
			out.Fields["reason"] = structpb.NewStringValue(string(x.reason))
		}
	}
	return out
}

// closedBy returns the rejections of a closed route.
func closedBy(reason ir.Reason, policies []ir.Origin) rejections {
	found := rejections{}
	found.add(directRejection, "closed", policies).reason = reason
	return found
}

// unservable returns the rejections of a route that the back end closes. diagnostics are those of its guards.
func unservable(diagnostics []snapshot.Diagnostic, reasons checks.Errors) rejections {
	if len(reasons) > 0 && reasons[0].Code == checks.CodeMissing {
		return closedBy(ir.ReasonNoBackend, nil)
	}
	if len(reasons) > 0 {
		return closedBy(ir.ReasonInvalidRoute, nil)
	}
	var policies []ir.Origin
	for _, d := range diagnostics {
		if d.Severity == snapshot.Error {
			policies = append(policies, d.Object)
		}
	}
	return closedBy(ir.ReasonInvalidPolicy, policies)
}

// rejectionsOf returns the rejections of a valid route. features has the translation of each of its features.
func (e *Emitter) rejectionsOf(r *ir.Route, features []*cachedFeature, set *guards.Set) rejections {
	found := rejections{}
	if r.Direct != nil && r.Direct.Reason != "" {
		found = closedBy(r.Direct.Reason, e.closingObjects(r))
	}
	if limits, _ := r.Filters[ir.FilterRateLimit].(*ir.RateLimitRoute); limits != nil && e.globalFilters.Limits {
		policies := checks.OrElse(slices.DeleteFunc(slices.Clone(r.Policies), e.lacksGlobalLimit), r.Origins)
		found.add("request_rate_limited", "globalRateLimit", policies)
		found.add("rate_limiter_error", "globalRateLimit", policies)
	}
	for i, c := range features {
		guard, _ := r.Features[i].Config()
		for _, key := range guards.RejectionKeys(&c.Feature, set) {
			found.add(key, guard, checks.OrElse(r.Features[i].Origins, r.Origins))
		}
	}
	return found
}

func (e *Emitter) lacksGlobalLimit(ref ir.Origin) bool {
	p := e.routePolicy(ref)
	return p == nil || !slices.ContainsFunc(p.Guards, func(g ir.PolicyGuard) bool { return len(g.Descriptors) > 0 })
}

// closingObjects returns the other objects because of which a route is closed.
func (e *Emitter) closingObjects(r *ir.Route) []ir.Origin {
	switch r.Direct.Reason {
	case ir.ReasonInvalidPolicy, ir.ReasonFailClosed:
		return r.Policies
	case ir.ReasonNotGranted:
		if tenant := e.ownerFields(r.Origins[0])["tenant"]; tenant != "" {
			return []ir.Origin{{Kind: "Tenant", Name: tenant}}
		}
	}
	return nil
}
