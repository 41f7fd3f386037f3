package filters

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/sessions"
)

func hasSessionCookie(x *ir.Feature) bool {
	return x.SessionPersistence != nil && x.SessionPersistence.Cookie != ""
}

// secureSessionCookie gives HTTPS requests a variant with their own cookie attributes. One route can serve both schemes.
func secureSessionCookie(r *ir.Route) []*ir.Route {
	i := slices.IndexFunc(r.Features, hasSessionCookie)
	if i < 0 || len(r.Features[i].SessionPersistence.HTTPSAttributes) == 0 {
		return nil
	}
	feature, session := *r.Features[i], *r.Features[i].SessionPersistence
	feature.SessionPersistence, session.Attributes = &session, session.HTTPSAttributes
	secure := variant(r, ir.ValueMatch{Name: "x-forwarded-proto", Kind: ir.ValueExact, Value: "https"})
	secure.Features = slices.Clone(r.Features)
	secure.Features[i] = &feature
	return []*ir.Route{secure, r}
}

// pinSessionBackend keeps a session on the backend that the weights selected first. Each pair of a backend and a pod cookie has a
// variant.
func pinSessionBackend(r *ir.Route) []*ir.Route {
	i := slices.IndexFunc(r.Features, hasSessionCookie)
	if i < 0 || len(r.Forward.Clusters) == 0 {
		return nil
	}
	s := sessionRoute{Route: r, feature: i, session: r.Features[i].SessionPersistence}
	if s.session.Group != nil { // Mappings and Ingress annotations have none.
		s.group = *s.session.Group
	}
	var earlier, current []*ir.Route
	for _, target := range r.Forward.Clusters {
		if target.Weight == 0 && s.isWeighted() {
			continue
		}
		if !s.isOwner() {
			earlier = append(earlier, s.earlierSessions(target)...)
		}
		if pattern := s.currentSession(target); pattern != "" {
			current = append(current, s.pinned(pattern, s.session.Cookie, target))
		}
	}
	if len(current) > 0 {
		r = s.withBackendCookie()
	}
	// A cookie from between two canaries takes precedence over the backend cookie of the first.
	return slices.Concat(earlier, current, []*ir.Route{r})
}

// sessionRoute is a route with a session cookie in the feature at an index.
type sessionRoute struct {
	*ir.Route
	feature int
	session *ir.SessionPersistence
	group   sessions.Group
}

func (s sessionRoute) isWeighted() bool { return len(s.Forward.Clusters) > 1 }

func (s sessionRoute) isOwner() bool { return s.session.Cookie == s.group.Configured }

func (s sessionRoute) sharesBackend() bool {
	return slices.ContainsFunc(s.Forward.Clusters, func(c ir.WeightedCluster) bool { return s.group.Backends[c.Cluster].Shared })
}

// currentSession returns a pattern for the sessions on the target that need no new backend cookie, or "" if the route sets none.
func (s sessionRoute) currentSession(target ir.WeightedCluster) string {
	switch {
	case s.isOwner() && s.isWeighted():
		return "(=" + s.clusterValue(target) + "|" + s.serviceValue(target) + ")"
	case s.isOwner() && s.sharesBackend():
		return s.serviceValue(target)
	case s.isOwner():
		return s.serviceValue(target) + beforeSplit
	case s.isWeighted():
		return "=" + s.clusterValue(target)
	case s.sharesBackend():
		return namePattern(s.session.Cookie) + "="
	}
	return "" // The name of the pod cookie identifies the backend.
}

// earlierSessions returns the variants for the sessions that started on the target before the route got its cookie name.
func (s sessionRoute) earlierSessions(target ir.WeightedCluster) (out []*ir.Route) {
	b := s.group.Backends[target.Cluster]
	own := namePattern(s.session.Cookie)
	if b.InOwner {
		pinned := s.pinned(s.serviceValue(target)+beforeSplit, s.group.Configured, target)
		out = append(out, unlessCookie(pinned, own+"=.*"))
	}
	for _, cookie := range b.EarlierCookies {
		pinned := s.pinned(namePattern(cookie)+"=", cookie, target)
		pinned = unlessCookie(pinned, own+plainBackendCookie)
		pinned = unlessCookie(pinned, namePattern(cookie)+plainBackendCookie)
		for _, rival := range s.rivalCookies(b) {
			pinned = unlessCookie(pinned, namePattern(rival)+"=.*")
		}
		out = append(out, pinned)
	}
	return out
}

// rivalCookies returns the pod cookies that can be newer than the earlier cookies of a backend.
func (s sessionRoute) rivalCookies(b sessions.Backend) (out []string) {
	if !s.isWeighted() {
		return []string{s.session.Cookie}
	}
	for _, target := range s.Forward.Clusters {
		if other := s.group.Backends[target.Cluster]; other.ID != b.ID {
			out = append(out, other.EarlierCookies...)
		}
	}
	return out
}

const (
	// beforeSplit ends the owner's backend cookie while all routes to its only backend share the session.
	beforeSplit = "-all"
	// plainBackendCookie matches a value with only a clusterValue. backendValue writes it for a group that shares a backend
	// with another group, whose sessions must stay apart. Clients can also still have it from an earlier release.
	plainBackendCookie = "-backend=[0-9a-f]+(;.*)?"
)

// backendValue returns the value of the backend cookie for a new session on the target.
func (s sessionRoute) backendValue(target ir.WeightedCluster) string {
	staysApart := !s.isOwner() && s.sharesBackend()
	if staysApart || s.session.Group == nil {
		return s.clusterValue(target)
	}
	if !s.isOwner() {
		return s.clusterValue(target) + ".canary" // It is not plain, so a request after this canary supersedes it.
	}
	value := s.clusterValue(target) + "." + s.serviceValue(target)
	if s.isWeighted() || s.sharesBackend() {
		return value
	}
	return value + beforeSplit
}

// clusterValue starts each backend cookie. It must not change, because clients keep their cookies across upgrades.
func (s sessionRoute) clusterValue(target ir.WeightedCluster) string {
	return guards.ShortHash(s.session.Cookie, target.Cluster)[:16]
}

// serviceValue is the part of the owner's backend cookie that does not change with the target's settings.
func (s sessionRoute) serviceValue(target ir.WeightedCluster) string {
	return guards.ShortHash(s.group.Configured, cmp.Or(s.session.Path, "/"), s.group.Backends[target.Cluster].ID)[:16]
}

// namePattern returns a pattern for the end of a cookie name. A whole name could exceed Envoy's size limit for regular expressions.
func namePattern(cookie string) string {
	return regexp.QuoteMeta(cookie[max(0, len(cookie)-maxNameInPattern):])
}

const maxNameInPattern = 48

// unlessCookie excludes the requests whose Cookie header ends with the pattern.
func unlessCookie(r *ir.Route, pattern string) *ir.Route {
	return variant(r, ir.ValueMatch{Name: "cookie", Kind: ir.ValueRegex, Value: ".*" + pattern, Invert: true})
}

// pinned returns the variant that uses one pod cookie and one backend if the Cookie header contains the pattern.
func (s sessionRoute) pinned(pattern, podCookie string, target ir.WeightedCluster) *ir.Route {
	out := variant(s.Route, ir.ValueMatch{Name: "cookie", Kind: ir.ValueRegex, Value: ".*" + pattern + ".*"})
	out.Forward = new(*s.Forward)
	out.Forward.Clusters = []ir.WeightedCluster{target}
	if podCookie != s.session.Cookie {
		feature := *s.Features[s.feature]
		feature.SessionPersistence = new(*s.session)
		feature.SessionPersistence.Cookie = podCookie
		out.Features = slices.Clone(s.Features)
		out.Features[s.feature] = &feature
	}
	return out
}

// withBackendCookie returns a copy of the route whose responses set the backend cookie.
func (s sessionRoute) withBackendCookie() *ir.Route {
	attributes := append([]string{"Path=" + cmp.Or(s.session.Path, "/"), "HttpOnly"}, s.session.Attributes...)
	if s.session.TTLSeconds > 0 {
		attributes = append(attributes, "Max-Age="+strconv.FormatInt(s.session.TTLSeconds, 10))
	}
	out := *s.Route
	out.Forward = new(*s.Forward)
	out.Forward.Clusters = slices.Clone(s.Forward.Clusters)
	for n, target := range s.Forward.Clusters {
		cookie := s.session.Cookie + "-backend=" + s.backendValue(target) + "; " + strings.Join(attributes, "; ")
		cookie = strings.ReplaceAll(cookie, "%", "%%")
		headers := &out.Forward.Clusters[n].ResponseHeaders
		if !s.isWeighted() { // Headers of its own would turn the backend into a weighted cluster.
			headers = &out.ResponseHeaders
		}
		headers.Add = append(slices.Clip(headers.Add), ir.HeaderValue{Name: "set-cookie", Value: cookie, Append: true})
	}
	return &out
}
