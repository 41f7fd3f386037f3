package routetest

import (
	"cmp"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	networking "k8s.io/api/networking/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// This file decides a line of ingress-nginx that has no host.

// upstreamRules has the Ingress rules by the name under which ingress-nginx logs their backend. It is read from the objects,
// because the program lacks the backend of a closed route.
type upstreamRules map[string][]ingressRule

type ingressRule struct {
	hosts []string
	// prefix starts every path that the rule matches, in lower case.
	prefix string
}

func (u upstreamRules) addIngress(o *snapshot.Object) {
	spec := ingress.Spec(o)
	aliases := strings.Fields(strings.ReplaceAll(o.Annotations["nginx.ingress.kubernetes.io/server-alias"], ",", " "))
	add := func(backend *networking.IngressBackend, host, pattern string) {
		if backend == nil || backend.Service == nil {
			return
		}
		rule := ingressRule{hosts: append([]string{cmp.Or(host, "*.invalid")}, aliases...)}
		if regexp.QuoteMeta(pattern) == pattern {
			rule.prefix = strings.ToLower(strings.TrimRight(pattern, "/"))
		}
		port := cmp.Or(backend.Service.Port.Name, strconv.Itoa(int(backend.Service.Port.Number)))
		name := o.Namespace + "-" + backend.Service.Name + "-" + port
		u[name] = append(u[name], rule)
	}
	if len(spec.Rules) == 0 {
		add(spec.DefaultBackend, "", "")
	}
	for _, rule := range spec.Rules {
		add(spec.DefaultBackend, rule.Host, "")
		if rule.HTTP == nil {
			continue
		}
		for _, p := range rule.HTTP.Paths {
			add(&p.Backend, rule.Host, p.Path)
		}
	}
}

// possibleHosts returns those whose rules route to the line's upstream.
func (r *Replay) possibleHosts(l *accesslog.Line) (hosts []string) {
	rules := r.upstreams[l.Upstream]
	decoded, err := url.PathUnescape(withoutQuery(l.Target))
	normalized := strings.ToLower(path.Clean(decoded))
	hasPath := func(rule ingressRule) bool { return strings.HasPrefix(normalized, rule.prefix) }
	// Without a base, a rule for another path can be the edited version of the rule that served the line.
	knowsPaths := r.base != nil && err == nil && slices.ContainsFunc(rules, hasPath)
	for _, rule := range rules {
		if knowsPaths && !hasPath(rule) {
			continue
		}
		for _, host := range rule.hosts {
			hosts = append(hosts, strings.ReplaceAll(host, "*", "any"))
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// decideWithoutHost returns the difference on which all possible hosts agree.
func (r *Replay) decideWithoutHost(l *accesslog.Line) difference {
	var results []difference
	for _, host := range r.possibleHosts(l) {
		onHost := *l
		onHost.Host = host
		results = append(results, r.decideOnHost(&onHost))
	}
	if len(results) == 0 {
		r.markUndecided(l)
		return r.needsHost(l, "the line has no host, and no Ingress rule routes to its upstream")
	}
	agreed := results[0]
	for _, d := range results {
		if d.effect != agreed.effect {
			return r.needsHost(l, "the line has no host, and its result differs among the hosts that share its upstream")
		}
		if d.unknown != nil {
			agreed = d
		}
	}
	return agreed
}

// needsHost leaves a line undecided, and records whether that can hide the failure of a served request.
func (r *Replay) needsHost(l *accesslog.Line, reason string) difference {
	// An error page and a www redirect have no upstream, whatever the input is.
	hadRule := l.Upstream != "" || isSuccess(l.Status)
	if hadRule && l.Handling != accesslog.Aborted && !loggedOutcome(l).isRefusal() {
		r.seen.needsHost = true
	}
	return undecidedBecause(reason)
}

func isSuccess(status uint32) bool { return status/100 == 2 }
