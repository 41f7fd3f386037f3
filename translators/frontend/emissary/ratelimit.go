package emissary

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// defaultRateLimitTimeout is the default of timeout_ms.
const defaultRateLimitTimeout = 20

// rateLimitService validates a RateLimitService and emits its cluster. The listeners contain the filter.
func (l *translation) rateLimitService(spec *api.RateLimitServiceSpec) {
	if l.requireActive(api.KindRateLimitService) {
		l.rateLimit(spec)
	}
}

// rateLimitFilter returns the filter that calls the RateLimitService. It returns nil if there is no such service, or if
// the service is unusable and does not set failure_mode_deny.
func (l *translation) rateLimitFilter() *ir.Filter {
	o := l.f.activeObject(l.v, api.KindRateLimitService)
	if o == nil {
		return nil
	}
	c := l.dryRun(o).rateLimit(o.Spec.(*api.RateLimitServiceSpec))
	if c == nil {
		return nil
	}
	return &ir.Filter{Name: ir.FilterRateLimit, Config: c, Origins: []ir.Origin{o.Ref}}
}

func (l *translation) rateLimit(spec *api.RateLimitServiceSpec) *ir.RateLimit {
	out := &ir.RateLimit{
		Domain:            l.rateLimitDomain(spec),
		TimeoutMillis:     l.serviceTimeout("spec.timeout_ms", spec.Timeout, defaultRateLimitTimeout),
		FailureModeDeny:   spec.FailureModeDeny,
		ResourceExhausted: spec.GRPC != nil && spec.GRPC.UseResourceExhaustedCode,
	}
	l.requireV3(spec.ProtocolVersion)
	to := upstream{service: spec.Service, tls: spec.TLS, grpc: true, statsName: spec.StatsName, trust: l.trustOf("rateLimitServer")}
	to.followsTLSPolicy = true
	if c, server := l.gatewayServiceCluster(to); c != nil {
		out.Cluster, out.Authority = c.Name, l.authorityOf(server)
		return out
	}
	if spec.FailureModeDeny {
		l.report(snapshot.Error, codeRateLimitClosed, "", "the RateLimitService cannot be used: requests with labels are rejected because failure_mode_deny is set", "")
		return out
	}
	l.report(snapshot.Error, codeRateLimitOpen, "", "the RateLimitService cannot be used: requests are not limited", "set failure_mode_deny: true to reject them")
	return nil
}

func (l *translation) rateLimitDomain(spec *api.RateLimitServiceSpec) string {
	return cmp.Or(spec.Domain, l.set.labelDomain)
}

// routeLabels builds rate limit descriptors from the Mapping's labels for the RateLimitService's domain. Each descriptor
// starts with the default labels of the Module resource. A Mapping without labels gets only the default labels of the
// default domain. It returns the RateLimitService's domain, or "".
func (l *translation) routeLabels(r *ir.Route, spec *api.MappingSpec) string {
	if len(spec.Labels) == 0 && len(l.set.labels) == 0 {
		return ""
	}
	o := l.f.activeObject(l.v, api.KindRateLimitService)
	if o == nil {
		if len(spec.Labels) > 0 {
			l.report(snapshot.Info, codeMappingLabels, "spec.labels", "labels have no effect without a RateLimitService", "")
		}
		return ""
	}
	domain := l.rateLimitDomain(o.Spec.(*api.RateLimitServiceSpec))
	defaults := l.set.labels[domain]
	var out []ir.RateLimitDescriptor
	add := func(path string, own []api.MappingLabelSpecifier) {
		actions := slices.Clone(defaults)
		for i := range own {
			if a, ok := l.labelAction(path+"["+strconv.Itoa(i)+"]", &own[i]); ok {
				actions = append(actions, a)
			}
		}
		if allOptional(actions) {
			// If all headers were absent, Envoy would send a descriptor without entries.
			for i := range actions {
				actions[i].Optional = false
			}
			l.report(snapshot.Info, codeMappingLabels, path, "omit_if_not_present has no effect if every label in the group sets it: the group is omitted when any label is absent", "add a label that is always present")
		}
		if len(actions) > 0 {
			out = append(out, ir.RateLimitDescriptor{Actions: actions})
		}
	}
	if len(spec.Labels) == 0 {
		if domain == l.set.labelDomain {
			add("", nil)
		}
	} else {
		for _, other := range slices.Sorted(maps.Keys(spec.Labels)) {
			if other != domain {
				l.warn(codeMappingLabels, "spec.labels["+other+"]", "has no effect: the RateLimitService uses domain \""+domain+"\"", "")
			}
		}
		for i, group := range spec.Labels[domain] {
			for _, name := range slices.Sorted(maps.Keys(group)) {
				add(fmt.Sprintf("spec.labels[%s][%d].%s", domain, i, name), group[name])
			}
		}
	}
	if len(out) > 0 {
		setFilter(r, ir.FilterRateLimit, &ir.RateLimitRoute{Descriptors: out})
	}
	return domain
}

func allOptional(actions []ir.RateLimitAction) bool {
	return len(actions) > 0 && !slices.ContainsFunc(actions, func(a ir.RateLimitAction) bool { return !a.Optional })
}

// labelAction makes one entry of a descriptor.
func (l *translation) labelAction(path string, s *api.MappingLabelSpecifier) (ir.RateLimitAction, bool) {
	switch {
	case s.SourceCluster != nil:
		return ir.RateLimitAction{Kind: ir.RateLimitSourceCluster}, true
	case s.DestinationCluster != nil:
		return ir.RateLimitAction{Kind: ir.RateLimitDestinationCluster}, true
	case s.RemoteAddress != nil:
		return ir.RateLimitAction{Kind: ir.RateLimitRemoteAddress}, true
	case s.GenericKey != nil:
		if s.GenericKey.Value == "" {
			l.fail(codeMappingLabels, path+".generic_key.value", "a value is required", "")
			return ir.RateLimitAction{}, false
		}
		return ir.RateLimitAction{Kind: ir.RateLimitGeneric, Key: s.GenericKey.Key, Value: s.GenericKey.Value}, true
	case s.RequestHeaders != nil:
		h := s.RequestHeaders
		if err := httptext.CheckMatchName(h.HeaderName); err != nil {
			l.fail(codeMappingLabels, path+".request_headers.header_name", err.Error(), "")
			return ir.RateLimitAction{}, false
		}
		if h.Key == "" {
			l.fail(codeMappingLabels, path+".request_headers.key", "a key is required", "")
			return ir.RateLimitAction{}, false
		}
		return ir.RateLimitAction{Kind: ir.RateLimitHeader, Key: h.Key, Header: h.HeaderName, Optional: h.OmitIfNotPresent != nil && *h.OmitIfNotPresent}, true
	}
	l.warn(codeMappingLabels, path, "has no effect: unknown label type", "use source_cluster, destination_cluster, request_headers, remote_address or generic_key")
	return ir.RateLimitAction{}, false
}

// labels reads default_label_domain and default_labels. A domain's default labels precede the labels of a Mapping.
func (r *reader) labels() {
	r.s.labelDomain = "ambassador"
	r.text("default_label_domain", &r.s.labelDomain)
	domains := r.object("default_labels")
	if domains == nil {
		return
	}
	for _, domain := range slices.Sorted(maps.Keys(domains.values)) {
		d := domains.object(domain)
		if d == nil {
			continue
		}
		var list []api.MappingLabelSpecifier
		if d.decode("defaults", &list) {
			var out []ir.RateLimitAction
			if d.validate("defaults", func(l *translation, path string) {
				for i := range list {
					if a, ok := l.labelAction(path+"["+strconv.Itoa(i)+"]", &list[i]); ok {
						out = append(out, a)
					}
				}
			}) && len(out) > 0 {
				if r.s.labels == nil {
					r.s.labels = map[string][]ir.RateLimitAction{}
				}
				r.s.labels[domain] = out
			}
		}
		d.warnUnknownKeys()
	}
}
