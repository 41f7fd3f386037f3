package emissary

import (
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Headers that are always sent to the AuthService, and always copied from its response (Emissary docs: "AuthService").
var (
	authRequestHeaders = []string{
		"authorization", "cookie", "from", "proxy-authorization", "user-agent", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto",
	}
	authResponseHeaders = []string{"authorization", "location", "proxy-authenticate", "set-cookie", "www-authenticate"}
)

// defaultAuthTimeout is the default of timeout_ms.
const defaultAuthTimeout = 5000

// authService validates an AuthService, and emits the cluster if it is the active one. The listeners contain the filter.
func (l *translation) authService(spec *api.AuthServiceSpec) {
	all := l.f.byPrecedence(l.v, api.KindAuthService)
	if active := all[0]; active.Ref != l.o.Ref {
		if !sharesLoad(active, l.o) {
			l.fail(codeServiceDuplicate, "", fmt.Sprintf("ignored: AuthService %s/%s takes precedence; AuthServices share the load only if they have the same namespace and settings",
				active.Namespace, active.Name), "remove one of them, or make their settings equal")
			return
		}
		if svc, err := parseService(spec.AuthService); err != nil || svc.extra != "" {
			l.reportTarget(spec)
		}
		return
	}
	l.extAuthz(spec, all)
}

// reportTarget reports errors in the address of an AuthService that shares the load with the active one.
func (l *translation) reportTarget(spec *api.AuthServiceSpec) {
	l.gatewayServiceCluster(upstream{service: spec.AuthService, field: "auth_service"})
	l.out.Clusters, l.out.Secrets = nil, nil
}

// sharesLoad reports whether o is an additional target of the active AuthService. Their settings must be equal except for
// the address. They must also share a namespace, so that no other namespace receives authorization requests.
func sharesLoad(active, o *snapshot.Object) bool {
	a, b := *active.Spec.(*api.AuthServiceSpec), *o.Spec.(*api.AuthServiceSpec)
	a.AuthService, b.AuthService = "", ""
	a.AmbassadorID, b.AmbassadorID = nil, nil
	a.AddLinkerdHeaders, b.AddLinkerdHeaders = nil, nil
	return active.Namespace == o.Namespace && reflect.DeepEqual(a, b)
}

// authFilter returns the filter that calls the AuthService, or nil if there is none. The filter fails closed with status
// 500 if the active AuthService is unusable, or if every AuthService was rejected by its source.
func (l *translation) authFilter() *ir.Filter {
	all := l.f.byPrecedence(l.v, api.KindAuthService)
	if len(all) == 0 {
		if !l.v.Refused(api.KindAuthService) && unreadableModule(l.v, authModuleName) == nil {
			return nil
		}
		l.warn(codeAuthClosed, "", "no valid AuthService exists: requests that require authorization get status 500", "correct the AuthService")
		return &ir.Filter{Name: ir.FilterExtAuthz, Config: &ir.ExtAuthz{Closed: "the AuthService is invalid"}}
	}
	dryRun := l.dryRun(all[0])
	x := &ir.Filter{Name: ir.FilterExtAuthz, Config: dryRun.extAuthz(all[0].Spec.(*api.AuthServiceSpec), all)}
	for _, o := range all {
		if o == all[0] || sharesLoad(all[0], o) {
			x.Origins = append(x.Origins, o.Ref)
		}
	}
	slices.SortFunc(x.Origins, ir.Origin.Compare)
	return x
}

// extAuthz builds the filter settings and the cluster of the active AuthService. all lists the installation's
// AuthServices. If the active one is unusable, the filter fails closed.
func (l *translation) extAuthz(spec *api.AuthServiceSpec, all []*snapshot.Object) *ir.ExtAuthz {
	out := &ir.ExtAuthz{
		PathPrefix:       spec.PathPrefix,
		TimeoutMillis:    l.serviceTimeout("spec.timeout_ms", spec.Timeout, defaultAuthTimeout),
		FailureModeAllow: spec.FailureModeAllow != nil && *spec.FailureModeAllow,
		StatusOnError:    l.statusOnError(spec),
		Body:             l.authBody(spec),
	}
	if out.FailureModeAllow {
		l.warnIfSet(codeServiceNoEffect, "spec", spec, "status_on_error", "with failure_mode_allow")
	}
	switch spec.Proto {
	case "", "http":
		l.httpAuthSettings(out, spec)
		l.warnIfSet(codeServiceNoEffect, "spec", spec, "protocol_version", "unless proto is grpc")
	case "grpc":
		out.GRPC, out.PathPrefix = true, ""
		l.requireV3(spec.ProtocolVersion)
		l.warnIfSet(codeServiceNoEffect, "spec", spec,
			"path_prefix allowed_request_headers allowed_authorization_headers add_auth_headers add_linkerd_headers", "with proto: grpc")
	default:
		l.fail(codeServiceValue, "spec.proto", fmt.Sprintf("unknown protocol %q", spec.Proto), "use http or grpc")
	}
	c, svc := l.gatewayServiceCluster(upstream{
		service: spec.AuthService, field: "auth_service", tls: spec.TLS, grpc: out.GRPC, statsName: spec.StatsName, breakers: spec.CircuitBreakers,
		followsTLSPolicy: true,
	})
	if c == nil {
		l.report(snapshot.Error, codeAuthClosed, "", "the AuthService cannot be used: requests on routes without bypass_auth get status 500", "")
		return &ir.ExtAuthz{Closed: "the AuthService cannot be used"}
	}
	l.shareLoad(c, all)
	out.Cluster = c.Name
	if !out.GRPC {
		scheme := "http://"
		if c.TLS != nil {
			scheme = "https://"
		}
		out.URI = scheme + l.o.Name + "." + l.o.Namespace // Envoy uses only the scheme.
		if l.usesLinkerd(all) {
			// Emissary takes the destination from the first segment of path_prefix.
			if prefix, err := parseService(strings.TrimPrefix(spec.PathPrefix, "/")); err == nil {
				svc = prefix
			}
			out.AddHeaders = append(out.AddHeaders, ir.HeaderValue{Name: linkerdHeader, Value: svc.withPort(c.TLS != nil).hostPort()})
		}
	}
	return out
}

// qualified returns the service with the host name that its cluster uses.
func (l *translation) qualified(svc service) service {
	if l.set.ownNamespaceServices {
		return svc
	}
	return svc.qualify(l.o.Namespace, l.f.options.Namespace)
}

// usesLinkerd reports whether a load-sharing AuthService, or the Module resource, enables the Linkerd header.
func (l *translation) usesLinkerd(all []*snapshot.Object) bool {
	for _, o := range all {
		if o != all[0] && !sharesLoad(all[0], o) {
			continue
		}
		on := l.set.linkerd
		if own := o.Spec.(*api.AuthServiceSpec).AddLinkerdHeaders; own != nil {
			on = *own
		}
		if on {
			return true
		}
	}
	return false
}

// shareLoad adds the targets of the AuthServices that share the load. If any target is a DNS name, the whole cluster uses
// DNS discovery.
func (l *translation) shareLoad(c *ir.Cluster, all []*snapshot.Object) {
	for _, o := range all[1:] {
		svc, err := parseService(o.Spec.(*api.AuthServiceSpec).AuthService)
		if err != nil || !sharesLoad(all[0], o) {
			continue // That AuthService reports its own error.
		}
		svc = l.qualified(svc).withPort(c.TLS != nil)
		t := ir.Target{Host: svc.host, Port: svc.port}
		if t == (ir.Target{Host: c.Host, Port: c.Port}) || slices.Contains(c.More, t) {
			continue
		}
		c.More = append(c.More, t)
		c.Origins = append(slices.Clip(c.Origins), o.Ref)
		if !svc.ip && c.Discovery == ir.DiscoveryStatic {
			c.Discovery, c.DNSFamily = ir.DiscoveryStrictDNS, l.dnsFamily(upstream{})
		}
	}
	slices.SortFunc(c.More, func(a, b ir.Target) int {
		if d := strings.Compare(a.Host, b.Host); d != 0 {
			return d
		}
		return int(a.Port) - int(b.Port)
	})
	slices.SortFunc(c.Origins, ir.Origin.Compare)
	if len(c.More) > 0 {
		c.Name = clustername.Tagged(c, "", l.scratch[:0])
	}
}

// httpAuthSettings fills in the settings that apply only to an AuthService with proto: http.
func (l *translation) httpAuthSettings(out *ir.ExtAuthz, spec *api.AuthServiceSpec) {
	out.RequestHeaders = l.headerNames("spec.allowed_request_headers", spec.AllowedRequestHeaders, authRequestHeaders, l.omit)
	// If a pattern were skipped, the client's values of the matching headers would reach the backend.
	out.AnswerHeaders = l.headerNames("spec.allowed_authorization_headers", spec.AllowedAuthorizationHeaders, authResponseHeaders, l.fail)
	if p := spec.PathPrefix; p != "" && (!strings.HasPrefix(p, "/") || httptext.CheckHeaderText(p) != nil) {
		l.fail(codeServiceValue, "spec.path_prefix", fmt.Sprintf("%q is not a valid path", p), "start the path with \"/\"")
	}
	for _, name := range slices.Sorted(maps.Keys(spec.AddAuthHeaders)) {
		at, value := "spec.add_auth_headers["+name+"]", spec.AddAuthHeaders[name]
		if err := httptext.CheckHeaderName(name); err != nil {
			l.fail(codeServiceValue, at, err.Error(), "")
		} else if err := httptext.CheckHeaderText(value); err != nil {
			l.fail(codeServiceValue, at, err.Error(), "")
		}
		out.AddHeaders = append(out.AddHeaders, ir.HeaderValue{Name: name, Value: value})
	}
}

// headerNames returns the names and the default ones, in lower case and sorted. It replaces an invalid name with those that it
// could mean, and passes a pattern to reportPattern.
func (l *translation) headerNames(path string, list, always []string, reportPattern func(code *snapshot.Code, path, message, help string)) []string {
	out := slices.Clone(always)
	for i, name := range list {
		at := fmt.Sprintf("%s[%d]", path, i)
		if err := allowlist.CheckLiteralHeader(name); err != nil {
			reportPattern(codeServiceValue, at, err.Error(), "name each header")
		} else if err := httptext.CheckMatchName(name); err == nil {
			out = append(out, strings.ToLower(name))
		} else if intended := allowlist.IntendedHeaders(name); len(intended) > 0 {
			l.omit(codeServiceValue, at, err.Error(), "correct it; until then it is read as "+strings.Join(intended, ", "))
			out = append(out, intended...)
		} else {
			l.report(snapshot.Error, codeServiceValue, at, err.Error(), "")
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (l *translation) authBody(spec *api.AuthServiceSpec) *ir.ExtAuthzBody {
	allow := spec.AllowRequestBody != nil && *spec.AllowRequestBody
	b := spec.IncludeBody
	if b == nil {
		if allow {
			return &ir.ExtAuthzBody{MaxBytes: 4096, Partial: true}
		}
		return nil
	}
	if allow {
		l.warn(codeServiceNoEffect, "spec.allow_request_body", "ignored: include_body is set too", "remove one of the two")
	}
	if b.MaxBytes == nil || *b.MaxBytes < 1 || *b.MaxBytes > math.MaxUint32 {
		l.fail(codeServiceValue, "spec.include_body.max_bytes", "a size in bytes is required", "1 to 4294967295")
		return nil
	}
	return &ir.ExtAuthzBody{MaxBytes: uint32(*b.MaxBytes), Partial: b.AllowPartial != nil && *b.AllowPartial}
}

// httpStatuses are the response codes that Envoy supports (Envoy docs: type.v3.StatusCode).
var httpStatuses = []int64{
	200, 201, 202, 203, 204, 205, 206, 207, 208, 226, 300, 301, 302, 303, 304, 305, 307, 308, 400, 401, 402, 403, 404, 405, 406, 407, 408, 409, 410,
	411, 412, 413, 414, 415, 416, 417, 421, 422, 423, 424, 426, 428, 429, 431, 500, 501, 502, 503, 504, 505, 506, 507, 508, 510, 511,
}

func (l *translation) statusOnError(spec *api.AuthServiceSpec) uint32 {
	if spec.StatusOnError == nil || spec.StatusOnError.Code == 0 {
		return 0
	}
	code := spec.StatusOnError.Code
	if !slices.Contains(httpStatuses, code) {
		l.report(snapshot.Error, codeServiceValue, "spec.status_on_error.code", fmt.Sprintf("%d is not a status code that Envoy supports; 403 is used", code), "use a status code such as 503")
		return 0
	}
	return uint32(code)
}

// routeAuth applies a Mapping's bypass_auth and auth_context_extensions.
func (l *translation) routeAuth(r *ir.Route, spec *api.MappingSpec) {
	switch {
	case spec.BypassAuth:
		setFilter(r, ir.FilterExtAuthz, &ir.ExtAuthzRoute{Disabled: true})
		if len(spec.AuthContextExtensions) > 0 {
			l.warn(codeMappingNoEffect, "spec.auth_context_extensions", "accepted, but has no effect with bypass_auth", "")
		}
	case len(spec.AuthContextExtensions) > 0:
		setFilter(r, ir.FilterExtAuthz, &ir.ExtAuthzRoute{Context: spec.AuthContextExtensions})
	}
}

func setFilter(r *ir.Route, name string, config any) {
	if r.Filters == nil {
		r.Filters = ir.RouteFilters{}
	}
	r.Filters[name] = config
}
