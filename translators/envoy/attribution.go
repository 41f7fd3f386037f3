package envoy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// After Attribute, routes and virtual hosts have the metadata of this file, and attributionlog.go reads it. No request
// can change it.
const (
	// ownerMetadata names the tenant, the object and the rule. A virtual host has only the tenant.
	ownerMetadata = "chancery.route"
	// rejectionMetadata has a guard and a policy for each way in which the route rejects requests. The key is the name of a slot,
	// one of the constants below, or Envoy's response code details.
	rejectionMetadata = "chancery.rejections"

	loginRejection  = "login"
	chainRejection  = "chain"
	directRejection = "direct_response"
	// loginRedirect is the details of the redirect to an OIDC provider, for which Envoy records no filter.
	loginRedirect = "oauth.missing_credentials"
)

// Attribute makes later emissions name the tenant, route and rejecting guard of each request in the access log, spans and
// statistics. grants may be nil. routePolicy returns the translation of one of a route's policies, or nil.
func (e *Emitter) Attribute(grants *tenancy.Grants, routePolicy func(ir.Origin) *ir.RoutePolicy) {
	if !e.attribution || grants != e.tenants {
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
		return routeMetadata(ownerMetadata, map[string]string{"tenant": tenant})
	}
	return nil
}

// attribute appends the metadata of a route to its encoding.
func (e *Emitter) attribute(w *encoding, r *ir.Route, found rejections) {
	m := &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{}}
	if r.Direct != nil && r.Direct.Replaces != nil {
		r = r.Direct.Replaces
	}
	// The layout lets the routes of several objects share one redirect to HTTPS.
	if sharedRedirect := r.Own && r.Redirect != nil && r.Name == "insecure-redirect"; len(r.Origins) > 0 && !sharedRedirect {
		fields := e.ownerFields(r.Origins[0])
		if rule := rulePath(r); rule != "" {
			fields["rule"] = rule
		}
		m = routeMetadata(ownerMetadata, fields)
	}
	if len(found) > 0 {
		m.FilterMetadata[rejectionMetadata] = found.encode()
	}
	if len(m.FilterMetadata) > 0 {
		w.trusted(fieldRouteMetadata, m)
	}
}

// rulePath returns the field of its object that a route was made from, or "" if the object is a single rule.
func rulePath(r *ir.Route) string {
	if r.Rule > 0 {
		return fmt.Sprintf("spec.rules[%d]", r.Rule-1)
	}
	// The route of an Ingress has the positions of its rule and path in its name.
	o := r.Origins[0]
	position, named := strings.CutPrefix(r.Name, o.Namespace+"/"+o.Name+"-")
	if o.Kind != "Ingress" || !named {
		return ""
	}
	if strings.HasPrefix(position, "default-backend") {
		return "spec.defaultBackend"
	}
	var rule, path int
	if _, err := fmt.Sscanf(position, "%d-%d", &rule, &path); err != nil {
		return ""
	}
	return fmt.Sprintf("spec.rules[%d].http.paths[%d]", rule, path)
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
		out.Fields[key] = structpb.NewStructValue(stringStruct(x.fields()))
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
func unservable(diagnostics []snapshot.Diagnostic, reasons fieldErrors) rejections {
	if len(reasons) > 0 && reasons[0].code == codeMissing {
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
func (e *Emitter) rejectionsOf(r *ir.Route, features []*cachedFeature, set *guardSet) rejections {
	found := rejections{}
	if r.Direct != nil && r.Direct.Reason != "" {
		found = closedBy(r.Direct.Reason, e.closingObjects(r))
	}
	if limits, _ := r.Filters[ir.FilterRateLimit].(*ir.RateLimitRoute); limits != nil && e.globalFilters.limits {
		policies := orElse(slices.DeleteFunc(slices.Clone(r.Policies), e.lacksGlobalLimit), r.Origins)
		found.add("request_rate_limited", "globalRateLimit", policies)
		found.add("rate_limiter_error", "globalRateLimit", policies)
	}
	for i, c := range features {
		guard, _ := r.Features[i].Config()
		for _, key := range rejectionKeys(&c.translatedFeature, set) {
			found.add(key, guard, orElse(r.Features[i].Origins, r.Origins))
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

// rejectionKeys returns the keys of rejectionMetadata under which a feature of the set rejects requests.
func rejectionKeys(c *translatedFeature, set *guardSet) (keys []string) {
	if c.clients != nil {
		keys = append(keys, rbacDetails(addressPolicy(c.id)))
	}
	if len(c.claims) > 0 {
		keys = append(keys, rbacDetails(claimPolicy(c.id)))
	}
	for _, x := range c.filters {
		isPlaced := func(placed *featureFilter) bool {
			return placed.name == x.name || x.alone != nil && placed.name == x.alone.name
		}
		if x.order == orderLogin {
			keys = append(keys, loginRedirect)
		}
		use := slices.IndexFunc(set.uses, func(u slotUse) bool { return isPlaced(u.filter) })
		switch {
		case x.order == orderGRPCWeb: // not a guard
		case x.order == orderBodyLimit: // The second is lengthFilter.
			keys = append(keys, "request_payload_too_large", "fault_filter_abort")
		case slices.ContainsFunc(set.inRoute, isPlaced):
			keys = append(keys, chainRejection)
		case x.order == orderLogin:
			keys = append(keys, loginRejection)
		case use >= 0:
			keys = append(keys, set.uses[use].slot.String())
		}
	}
	return keys
}

func addressPolicy(feature string) string { return "address-" + feature }
func claimPolicy(feature string) string   { return "claim-" + feature }

func rbacDetails(policy string) string { return "rbac_access_denied_matched_policy[" + policy + "]" }

// namePolicies replaces the address and claim filters of a set with equivalent ones that have a DENY policy for each guard.
// Envoy reports the name of such a policy, but not which condition of an ALLOW policy has failed.
func (s *guardSet) namePolicies(features []*translatedFeature) {
	addresses, claims := map[string]*configv3.Principal{}, map[string]*configv3.Principal{}
	for _, x := range features {
		if x.clients != nil && !slices.Contains(s.ranges, x) {
			addresses[addressPolicy(x.id)] = not(x.clients)
		}
		if len(x.claims) > 0 {
			claims[claimPolicy(x.id)] = not(allOf(x.claims))
		}
	}
	if len(addresses) > 0 {
		s.shared[addressFilter] = denyEach(addresses)
	}
	if len(claims) > 0 {
		s.shared[claimsFilter] = denyEach(claims)
	}
}

// denyEach returns a setting that denies the requests that meet any of the named conditions.
func denyEach(conditions map[string]*configv3.Principal) *anypb.Any {
	rules := &configv3.RBAC{Action: configv3.RBAC_DENY, Policies: map[string]*configv3.Policy{}}
	for name, condition := range conditions {
		rules.Policies[name] = policy(name, []*configv3.Principal{condition})[name]
	}
	return packValid(&rbacv3.RBACPerRoute{Rbac: &rbacv3.RBAC{Rules: rules}})
}
