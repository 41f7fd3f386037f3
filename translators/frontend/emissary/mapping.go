package emissary

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/re2check"
	"github.com/chancery-gateway/chancery/translators/internal/substitution"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// mapping translates a Mapping to one route fragment. In a traffic split, the Mapping's settings apply only to its own
// branch.
func (l *translation) mapping(spec *api.MappingSpec) {
	pattern, authority := l.hosts(spec)
	r := &ir.Route{Name: l.o.Namespace + "/" + l.o.Name, Match: l.match(spec), Origins: l.origins()}
	frag := &ir.RouteFragment{
		Origin: l.o, Hosts: pattern, Labels: l.o.Labels, Authority: authority, Shadow: spec.Shadow, Weight: l.weight(codeMappingValue, spec.Weight),
		Route: r, Always: ir.IsChallengePath(spec.Prefix) && !spec.PrefixRegex,
	}
	precedence := int64(0)
	if spec.Precedence != nil {
		precedence = *spec.Precedence
	}
	redirect := spec.HostRedirect
	hasDirectResponse := l.derived != nil && l.derived.Status != 0
	if redirect && spec.Shadow {
		l.warn(codeMappingRedirect, "spec.host_redirect", "ignored: the Mapping is a shadow", "remove one of shadow and host_redirect")
		redirect = false
	}
	if redirect {
		r.Redirect = l.redirect(spec)
	} else if !hasDirectResponse {
		l.warnUnusedRedirectFields(spec)
		r.Forward = l.forward(r, spec)
		if len(r.Forward.Clusters) == 0 && !l.failed {
			l.closeWithoutBackend(r, spec)
		}
	}
	l.headerChanges(r, spec)
	if spec.CORS != nil {
		r.CORS = l.cors("spec.cors", spec.CORS)
	} else {
		r.CORS = l.set.cors
	}
	l.routeAuth(r, spec)
	labelDomain := l.routeLabels(r, spec)
	l.routeErrorResponses(r, spec)
	l.warnIgnoredFields(spec)
	if l.failed {
		l.out.Clusters, l.out.Secrets, l.out.EndpointSets = nil, nil, nil
		return
	}
	l.ineffectiveMappingFields(r, spec)
	if r.Forward != nil {
		l.linkerd(r, spec)
	}
	r.Sources = l.set.sources.of(r, l.out.Clusters, ownFields{
		timeout: spec.Timeout != nil, retry: spec.RetryPolicy != nil, balancer: spec.LoadBalancer != nil, resolver: spec.Resolver != "",
		ipFamilies: spec.EnableIPv4 != nil || spec.EnableIPv6 != nil, statsName: spec.StatsName != "", linkerd: spec.AddLinkerdHeaders != nil,
		labelDomain: labelDomain,
	})
	if l.derived != nil {
		l.derive(frag)
	}
	frag.Group = groupKey(pattern, &r.Match, precedence, l.scratch[:0])
	frag.Order = orderKey(pattern, frag.Authority, &r.Match, precedence, l.scratch[:0])
	frag.Rank = rankOf(pattern, &r.Match, precedence)
	l.yieldToProbes(&r.Match, precedence)
	l.out.Routes = append(l.out.Routes, frag)
}

// weight validates a percentage.
func (l *translation) weight(code *snapshot.Code, w *int64) *int {
	return inRange[int](l, code, "spec.weight", w, 100, "is not a valid weight", "use an integer from 0 to 100")
}

// forward builds the action that forwards requests to the Mapping's service.
func (l *translation) forward(r *ir.Route, spec *api.MappingSpec) *ir.Forward {
	c, hash, svc := l.cluster(upstream{
		service: spec.Service, resolver: spec.Resolver, tls: spec.TLS, hostRewrite: spec.HostRewrite, tag: spec.ClusterTag,
		statsName: spec.StatsName, dnsType: spec.DNSType, respectTTL: spec.RespectDNSTTL, grpc: spec.GRPC,
		ipv4: spec.EnableIPv4, ipv6: spec.EnableIPv6, connect: spec.ConnectTimeout, idle: spec.ClusterIdleTimeout,
		lifetime: spec.ClusterMaxConnectionLifetime, breakers: spec.CircuitBreakers, keepalive: spec.KeepAlive,
		balancer: spec.LoadBalancer, healthChecks: spec.HealthChecks, outliers: spec.OutlierDetection,
		autoHostRewrite: spec.AutoHostRewrite != nil && *spec.AutoHostRewrite, followsTLSPolicy: true,
	})
	f := &ir.Forward{
		HostRewrite:       spec.HostRewrite,
		TimeoutMillis:     defaultTimeout,
		IdleTimeoutMillis: l.optionalMillis("spec.idle_timeout_ms", spec.IdleTimeout, nil),
		Priority:          spec.Priority,
		Retry:             l.set.retry,
		Hash:              hash,
		Upgrades:          l.upgrades(spec),
	}
	if written := l.optionalMillis("spec.timeout_ms", spec.Timeout, l.set.timeout); written != nil {
		f.TimeoutMillis = *written
		if *written == 0 { // The default idle timeout must not cut a request that has no timeout.
			f.IdleTimeoutMillis = cmp.Or(f.IdleTimeoutMillis, written)
		}
	}
	l.rewrite(f, r, spec)
	if err := httptext.CheckHeaderText(spec.HostRewrite); err != nil {
		l.fail(codeMappingValue, "spec.host_rewrite", err.Error(), "use a hostname")
	}
	if spec.AutoHostRewrite != nil && *spec.AutoHostRewrite {
		if spec.HostRewrite != "" {
			l.warn(codeMappingRewrite, "spec.auto_host_rewrite", "ignored: host_rewrite is set too", "remove one of the two")
		} else {
			f.AutoHostRewrite = true
		}
	}
	if spec.Priority != "" && spec.Priority != "default" && spec.Priority != "high" {
		l.fail(codeMappingValue, "spec.priority", "unknown priority \""+spec.Priority+"\"", "use default or high")
	}
	if spec.RetryPolicy != nil {
		f.Retry = l.retry("spec.retry_policy", spec.RetryPolicy)
	}
	if c == nil {
		return f
	}
	f.Clusters = []ir.WeightedCluster{{Cluster: c.Name}}
	l.upstreamService = svc
	return f
}

// defaultRewrite applies to a Mapping that omits rewrite.
const defaultRewrite = "/"

func (l *translation) rewrite(f *ir.Forward, r *ir.Route, spec *api.MappingSpec) {
	if spec.RegexRewrite != nil {
		f.RegexRewrite = l.regexRewrite(spec.RegexRewrite, &r.Match)
		if spec.Rewrite != nil && *spec.Rewrite != "" && *spec.Rewrite != defaultRewrite {
			l.warn(codeMappingRewrite, "spec.rewrite", "ignored: regex_rewrite is set too", "remove one of the two")
		}
		return
	}
	to := defaultRewrite
	if spec.Rewrite != nil {
		to = *spec.Rewrite
	} else if r.Match.PathKind == ir.PathRegex {
		l.report(snapshot.Info, codeMappingRewrite, "spec.prefix_regex", "the default rewrite replaces the whole path with \"/\", as in Emissary", "write rewrite: \"\" to leave the path as it is")
	} else if ir.IsChallengePath(spec.Prefix) {
		l.warn(codeMappingRewrite, "spec.prefix", "the default rewrite removes this prefix, but cert-manager's solver needs the whole path", `set rewrite: ""`)
	}
	if to == "" {
		return
	}
	if err := httptext.CheckHeaderText(to); err != nil {
		l.fail(codeMappingValue, "spec.rewrite", err.Error(), "a path")
	}
	if message, help := substitution.CheckQuery(to); message != "" {
		l.warn(substitution.CodeInvalidPath, "spec.rewrite", message, help)
	}
	f.PrefixRewrite = new(substitution.WithSlash(to))
}

func (l *translation) regexRewrite(from *api.RegexMap, match *ir.Match) *ir.RegexRewrite {
	const path = "spec.regex_rewrite"
	written := l.regexMap(path, from)
	if l.failed {
		return written
	}
	out := substitution.WithLeadingSlash(written, func(pattern string) bool {
		_, err := re2check.Validate(pattern, l.set.regexMaxSize)
		return err == nil
	})
	if message, help := substitution.CheckResults(out, match); message != "" {
		l.warn(substitution.CodeInvalidPath, path, message, help)
	}
	return out
}

// upgrades lists the protocols to upgrade to, each once. The mere presence of use_websocket adds websocket, as in Emissary.
func (l *translation) upgrades(spec *api.MappingSpec) []string {
	list := spec.AllowUpgrade
	if spec.DeprecatedUseWebsocket != nil {
		list = append(slices.Clip(list), "websocket")
	}
	if len(list) == 0 {
		return nil
	}
	out := make([]string, 0, len(list))
	for i, name := range list {
		if name == "" || httptext.CheckHeaderText(name) != nil {
			l.omit(codeMappingValue, "spec.allow_upgrade["+strconv.Itoa(i)+"]", fmt.Sprintf("%q is not a valid protocol", name), "use a protocol such as websocket")
			continue
		}
		if !slices.ContainsFunc(out, func(other string) bool { return strings.EqualFold(other, name) }) {
			out = append(out, name)
		}
	}
	return out
}

// linkerd adds the header that passes the request's destination to Linkerd.
func (l *translation) linkerd(r *ir.Route, spec *api.MappingSpec) {
	on := l.set.linkerd
	if spec.AddLinkerdHeaders != nil {
		on = *spec.AddLinkerdHeaders
	}
	if on {
		header := ir.HeaderValue{Name: linkerdHeader, Value: l.upstreamService.hostPort(), Append: true}
		r.RequestHeaders.Add = append(slices.Clip(r.RequestHeaders.Add), header)
	}
}

// redirect builds the action that redirects to the host in the Mapping's service field.
func (l *translation) redirect(spec *api.MappingSpec) *ir.Redirect {
	svc, err := parseService(spec.Service)
	if err == nil && svc.extra != "" {
		err = errors.New("invalid host: unexpected \"" + svc.extra + "\" after the host; paths belong in path_redirect or prefix_redirect")
	}
	if err != nil {
		l.fail(codeClusterService, "spec.service", "spec.service: "+err.Error()+" (in \""+spec.Service+"\")", "write [http://|https://]host[:port]")
		return nil
	}
	out := &ir.Redirect{Scheme: svc.scheme, Host: svc.host, Port: svc.port, Code: 301}
	if strings.IndexByte(svc.host, ':') >= 0 {
		out.Host = "[" + svc.host + "]"
	}
	if code := spec.RedirectResponseCode; code != nil {
		switch *code {
		case 301, 302, 303, 307, 308:
			out.Code = uint32(*code)
		default:
			l.fail(codeMappingValue, "spec.redirect_response_code", fmt.Sprintf("%d is not a valid redirect status code", *code), "301, 302, 303, 307 or 308")
		}
	}
	reportIgnored := func(field, winner string) {
		l.report(snapshot.Error, codeMappingRedirect, "spec."+field, "ignored: "+winner+" is set too", "remove one of the two")
	}
	prefix, path := spec.PrefixRedirect, spec.PathRedirect
	switch {
	case path != "":
		out.Path = path
		if prefix != "" {
			reportIgnored("prefix_redirect", "path_redirect")
		}
		if spec.RegexRedirect != nil {
			reportIgnored("regex_redirect", "path_redirect")
		}
	case prefix != "":
		out.PrefixRewrite = &prefix
		if spec.RegexRedirect != nil {
			reportIgnored("regex_redirect", "prefix_redirect")
		}
	case spec.RegexRedirect != nil:
		out.RegexRewrite = l.regexMap("spec.regex_redirect", spec.RegexRedirect)
	}
	if httptext.CheckHeaderText(path) != nil || httptext.CheckHeaderText(prefix) != nil {
		l.fail(codeMappingValue, "spec", "a redirect has control characters", "")
	}
	return out
}

// warnUnusedRedirectFields warns of redirect fields without host_redirect.
func (l *translation) warnUnusedRedirectFields(spec *api.MappingSpec) {
	if spec.PathRedirect == "" && spec.PrefixRedirect == "" && spec.RegexRedirect == nil && spec.RedirectResponseCode == nil {
		return
	}
	for _, f := range []struct {
		name string
		set  bool
	}{
		{"path_redirect", spec.PathRedirect != ""}, {"prefix_redirect", spec.PrefixRedirect != ""},
		{"regex_redirect", spec.RegexRedirect != nil}, {"redirect_response_code", spec.RedirectResponseCode != nil},
	} {
		if f.set {
			l.warn(codeMappingRedirect, "spec."+f.name, "has no effect without host_redirect", "set host_redirect: true")
		}
	}
}

// warnIgnoredFields warns of fields without effect.
func (l *translation) warnIgnoredFields(spec *api.MappingSpec) {
	warnIf := func(set bool, field, why string) {
		if set {
			l.warn(codeMappingNoEffect, "spec."+field, "accepted, but has no effect"+why, "")
		}
	}
	const asInEmissary = ", as in Emissary 4"
	warnIf(spec.Docs != nil, "docs", asInEmissary)
	warnIf(len(spec.EnvoyOverride) > 0, "envoy_override", asInEmissary)
	warnIf(len(spec.Modules) > 0, "modules", asInEmissary)
	warnIf(spec.MethodRegex && spec.Method == "", "method_regex", " without method")
	warnIf(spec.DeprecatedHostRegex && spec.DeprecatedHost == "", "host_regex", " without host")
	warnIf(spec.PrefixExact && spec.PrefixRegex, "prefix_exact", ": prefix_regex is set too")
}
