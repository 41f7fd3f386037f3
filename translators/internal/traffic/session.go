package traffic

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func sessionPersistence(t policyfield.Checker, path string, c *v1alpha1.SessionPersistence) *ir.Feature {
	t.ExactlyOne(path, "cookie and header", c.Cookie != "", c.Header != "")
	if c.Header != "" && c.Path+c.TTL+c.SameSite != "" {
		t.Invalid(path+".header", "path, ttl and sameSite apply only to a cookie", "remove them, or use a cookie")
	}
	s := &ir.SessionPersistence{
		Cookie:     policyfield.Optional(t.Token, path+".cookie", c.Cookie),
		Header:     policyfield.Optional(t.Header, path+".header", c.Header),
		Path:       policyfield.Optional(t.URLPath, path+".path", c.Path),
		TTLSeconds: policyfield.ValueOr(t.Millis(path+".ttl", c.TTL, time.Second), 0) / 1000,
		Drain:      c.Drain,
	}
	if c.Cookie != "" {
		sameSite := "SameSite=" + t.OneOf(path+".sameSite", cmp.Or(c.SameSite, "Lax"), "Lax", "Strict", "None")
		s.HTTPSAttributes = []string{"Secure", sameSite}
		if c.SameSite != "" && c.SameSite != "None" { // browsers reject None without Secure
			s.Attributes = []string{sameSite}
		}
	}
	return &ir.Feature{Origins: []ir.Origin{t.Policy}, At: path, SessionPersistence: s}
}

func addSession(r *Route, f *ir.Feature) {
	r.Features = append(r.Features, f)
	const field, moves = "sessionPersistence", "the weights select a backend for each request, so a session can move between backends"
	s := f.SessionPersistence
	switch {
	case r.isChosenByWeight():
		r.ineffective(field, moves, oneRuleHelp)
	case s.Header != "" && len(r.Forward.Clusters) > 1:
		r.ineffective(field+".header", moves, "use a cookie")
	}
	if !sendsCookie(&r.Match, s.Path) {
		r.ineffective(field+".path", fmt.Sprintf("browsers do not send a cookie for %s to %s", s.Path, r.Match.Path), "use a path that covers the route")
	}
}

const oneRuleHelp = "use one backend, or the backendRefs of one HTTPRoute rule without filters of their own"

// isChosenByWeight reports whether Envoy chooses between the route and others at random, before it reads a cookie or a hash.
func (r *Route) isChosenByWeight() bool {
	return r.Match.Fraction != nil || slices.ContainsFunc(r.Split, func(member ir.Origin) bool { return member != r.Source.Ref })
}

func setHash(r *Route, b *ir.LoadBalancer) { r.Forward.Hash = b.Hash }

// SplitHash returns the warning for a hash on a route that shares its requests with another backend.
func SplitHash(source *snapshot.Object) snapshot.Diagnostic {
	const reason = "the weights select a backend for each request, so the hash does not keep a client on one backend"
	return Ineffective(source, "loadBalancer", reason, oneRuleHelp)
}

// sendsCookie reports whether some requests of the match can carry a cookie with the path.
func sendsCookie(m *ir.Match, path string) bool {
	if m.PathKind == ir.PathRegex {
		return true
	}
	route, path := strings.ToLower(m.Path), strings.ToLower(path)
	return strings.HasPrefix(route, path) || m.PathKind != ir.PathExact && strings.HasPrefix(path, route)
}
