package filters

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/sessions"
)

func TestSessionVariantsAndTheirBackendCookie(t *testing.T) {
	t.Parallel()
	group := func(web sessions.Backend) *sessions.Group {
		web.ID = "web"
		return &sessions.Group{Configured: "s", Backends: map[string]sessions.Backend{"web": web}}
	}
	one := []ir.WeightedCluster{{Cluster: "web"}}
	two := []ir.WeightedCluster{{Cluster: "web", Weight: 1}, {Cluster: "next", Weight: 1}}
	hash := regexp.MustCompile(`[0-9a-f]{16}`)
	// Each variant has its pod cookie, the patterns that the Cookie header must (+) or must not (-) match, and the cookie that it sets.
	for name, tc := range map[string]struct {
		cookie  string
		group   *sessions.Group
		targets []ir.WeightedCluster
		want    []string
	}{
		"no backend":                {"s", group(sessions.Backend{}), nil, nil},
		"owner":                     {"s", group(sessions.Backend{}), one, []string{"s +.*#-all.*", "s sets s-backend=#.#-all"}},
		"owner of a shared backend": {"s", group(sessions.Backend{Shared: true}), one, []string{"s +.*#.*", "s sets s-backend=#.#"}},
		"other group":               {"s2", group(sessions.Backend{}), one, []string{"s2"}},
		"other group with the owner's backend": {"s2", group(sessions.Backend{Shared: true, InOwner: true}), one,
			[]string{"s +.*#-all.* -.*s2=.*", "s2 +.*s2=.*", "s2 sets s2-backend=#"}},
		"earlier cookie": {"s2", group(sessions.Backend{EarlierCookies: []string{"s1"}}), one,
			[]string{"s1 +.*s1=.* -.*s2" + plainBackendCookie + " -.*s1" + plainBackendCookie + " -.*s2=.*", "s2"}},
		"canary": {"s2", group(sessions.Backend{}), two,
			[]string{"s2 +.*=#.*", "s2 +.*=#.*", "s2 sets s2-backend=#.canary"}},
		"canary without a group": {"s", nil, two, []string{"s +.*=#.*", "s +.*=#.*", "s sets s-backend=#"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			session := &ir.Feature{SessionPersistence: &ir.SessionPersistence{Cookie: tc.cookie, Group: tc.group}}
			var got []string
			for _, r := range pinSessionBackend(&ir.Route{Forward: &ir.Forward{Clusters: tc.targets}, Features: []*ir.Feature{session}}) {
				text := r.Features[0].SessionPersistence.Cookie
				for _, h := range r.Match.Headers {
					text += map[bool]string{false: " +", true: " -"}[h.Invert] + h.Value
				}
				for _, h := range slices.Concat(r.ResponseHeaders.Add, r.Forward.Clusters[0].ResponseHeaders.Add) {
					cookie, _, _ := strings.Cut(h.Value, ";")
					text += " sets " + cookie
				}
				got = append(got, hash.ReplaceAllString(text, "#"))
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
