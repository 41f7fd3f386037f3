package filters

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/internal/sessions"
	"github.com/chancery-gateway/chancery/translators/ir"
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
// variant. A route with one backend writes the backend cookie too, because a canary can start at any time.
func pinSessionBackend(r *ir.Route) []*ir.Route {
	i := slices.IndexFunc(r.Features, hasSessionCookie)
	if i < 0 {
		return nil
	}
	session := r.Features[i].SessionPersistence
	s := sessionRoute{Route: r, feature: i, session: session, group: session.Group}
	isWeighted := len(r.Forward.Clusters) > 1
	if s.group == nil { // The route is a Mapping's, or its program is not from the compiler.
		if !isWeighted {
			return nil
		}
		s.group = &sessions.Group{Name: session.Cookie, WeightedCookie: session.Cookie, FormerCookie: session.Cookie}
	}
	// A browser can have cookies for several backends, so the more specific evidence comes first.
	out := s.replaceOutdatedCookie()
	for _, variants := range []func(ir.WeightedCluster) []*ir.Route{s.byBackendCookie, s.byFormerValue, s.bySharedCookie} {
		for _, target := range r.Forward.Clusters {
			if target.Weight > 0 || !isWeighted {
				out = append(out, variants(target)...)
			}
		}
	}
	return append(out, s.withBackendCookie(s.group.Name, r))
}

// sessionRoute is a route with a session cookie in the feature at an index.
type sessionRoute struct {
	*ir.Route
	feature int
	session *ir.SessionPersistence
	group   *sessions.Group
}

// replaceOutdatedCookie returns the variant for a route that has joined a group after its canary. The backend cookie from that
// time would otherwise select the next canary.
func (s sessionRoute) replaceOutdatedCookie() []*ir.Route {
	name := s.group.RouteName
	if name == "" || name == s.group.Name || len(s.Forward.Clusters) != 1 {
		return nil
	}
	target := s.Forward.Clusters[0]
	isOutdated := cookieContains(s.value(name, s.session.Cookie, target))
	isOutdated.Invert = true
	replacing := variant(s.pinned(name+"-backend=", s.session.Cookie, target), isOutdated)
	return []*ir.Route{s.withBackendCookie(name, s.withBackendCookie(s.group.Name, replacing))}
}

// byBackendCookie returns the variants for the sessions that this group has started, with or without a canary.
func (s sessionRoute) byBackendCookie(target ir.WeightedCluster) (out []*ir.Route) {
	b := s.group.Backends[target.Cluster]
	for _, cookie := range []string{s.group.WeightedCookie, b.Cookie} {
		if cookie != "" {
			out = append(out, s.pinned(s.value(s.group.Name, cookie, target), cookie, target))
		}
	}
	if b.SharedCookie != "" { // replaceOutdatedCookie writes this value.
		out = append(out, variant(s.pinnedByOwner(target), cookieContains(s.value(s.group.Name, b.SharedCookie, target))))
	}
	return out
}

// pinnedByOwner returns the variant for the sessions that the group with the configured name has on the backend.
func (s sessionRoute) pinnedByOwner(target ir.WeightedCluster) *ir.Route {
	name := s.group.Backends[target.Cluster].SharedCookie
	return s.pinned(s.value(name, name, target), name, target)
}

// byFormerValue returns the variant for the sessions that 0.11.0 has started during a canary.
func (s sessionRoute) byFormerValue(target ir.WeightedCluster) []*ir.Route {
	if len(s.Forward.Clusters) == 1 {
		return nil
	}
	pinned := s.pinned("="+s.formerValue(target), s.group.FormerCookie, target)
	if s.group.FormerCookie == s.session.Cookie {
		pinned = s.withBackendCookie(s.group.Name, pinned)
	}
	return []*ir.Route{pinned}
}

// bySharedCookie returns the variants for the sessions that another route to the backend has started. If /v1 and /v2 share a
// Service, a canary on one of them splits their group.
func (s sessionRoute) bySharedCookie(target ir.WeightedCluster) (out []*ir.Route) {
	b := s.group.Backends[target.Cluster]
	if b.FormerCookie != b.Cookie {
		out = append(out, s.pinned(b.FormerCookie+"=", b.FormerCookie, target))
	}
	equalsLastVariant := b.Cookie == s.session.Cookie && b.SharedCookie == ""
	if b.Cookie != "" && !equalsLastVariant {
		out = append(out, s.withBackendCookie(s.group.Name, s.pinned(b.Cookie+"=", b.Cookie, target)))
	}
	if b.SharedCookie != "" {
		out = append(out, s.pinnedByOwner(target))
	}
	return out
}

// value returns the text by which a group's backend cookie identifies a pod cookie and a backend.
func (s sessionRoute) value(group, podCookie string, target ir.WeightedCluster) string {
	backend := cmp.Or(s.group.Backends[target.Cluster].ID, target.Cluster)
	return guards.ShortHash(group, podCookie, cmp.Or(s.session.Path, "/"), backend)[:16]
}

// formerValue returns the value of the backend cookie in 0.11.0.
func (s sessionRoute) formerValue(target ir.WeightedCluster) string {
	return guards.ShortHash(s.group.FormerCookie, target.Cluster)[:16]
}

// maxCookieText keeps the regular expression for a long cookie name within Envoy's size limit.
const maxCookieText = 48

func cookieContains(text string) ir.ValueMatch {
	text = text[max(0, len(text)-maxCookieText):]
	return ir.ValueMatch{Name: "cookie", Kind: ir.ValueRegex, Value: ".*" + regexp.QuoteMeta(text) + ".*"}
}

// pinned returns the variant that uses one pod cookie and one backend if the Cookie header contains the text.
func (s sessionRoute) pinned(text, podCookie string, target ir.WeightedCluster) *ir.Route {
	out := variant(s.Route, cookieContains(text))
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

// withBackendCookie returns a copy of a variant whose responses set the backend cookie of a group.
func (s sessionRoute) withBackendCookie(group string, r *ir.Route) *ir.Route {
	attributes := append([]string{"Path=" + cmp.Or(s.session.Path, "/"), "HttpOnly"}, s.session.Attributes...)
	if s.session.TTLSeconds > 0 {
		attributes = append(attributes, "Max-Age="+strconv.FormatInt(s.session.TTLSeconds, 10))
	}
	podCookie := r.Features[s.feature].SessionPersistence.Cookie
	out := *r
	out.Forward = new(*r.Forward)
	out.Forward.Clusters = slices.Clone(r.Forward.Clusters)
	for n, target := range r.Forward.Clusters {
		// A pod of 0.11.0 reads the first part, during an upgrade and after a rollback.
		value := s.formerValue(target) + "." + s.value(group, podCookie, target)
		cookie := strings.ReplaceAll(group+"-backend="+value+"; "+strings.Join(attributes, "; "), "%", "%%")
		headers := &out.Forward.Clusters[n].ResponseHeaders
		if len(r.Forward.Clusters) == 1 { // Headers of its own would turn the backend into a weighted cluster.
			headers = &out.ResponseHeaders
		}
		headers.Add = append(slices.Clip(headers.Add), ir.HeaderValue{Name: "set-cookie", Value: cookie, Append: true})
	}
	return &out
}
