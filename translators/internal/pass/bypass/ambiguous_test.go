package bypass

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/internal/pass/passtest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func matchesWhole(pattern, text string) bool {
	return regexp.MustCompile(`^(?:` + pattern + `)$`).MatchString(text)
}

func TestSpellingsOfAPath(t *testing.T) {
	for _, c := range []struct {
		match            ir.Match
		rejected, others string
	}{
		{ir.Match{PathKind: ir.PathSegments, Path: "/admin"}, "//admin /%2Fadmin /%5cadmin /;x/admin /admin;x /admin%2fusers //admin/users", "/administrator //admins /Admin /x/admin /"},
		{ir.Match{PathKind: ir.PathSegments, Path: "/admin/"}, "//admin //admin/x", "//admins"},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/a/b"}, "/a//b /a%2Fb /a;v=1/b //a/bc", "/a/c /ab /a/x/b"},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/admin", IgnoreCase: true}, "//ADMIN", "//admi"},
		{ir.Match{PathKind: ir.PathExact, Path: "/a.b"}, "//a.b /a.b;x", "/aXb /a.b/c /a.bc"},
		{ir.Match{PathKind: ir.PathExact, Path: "/v1:drop"}, "/v1%3Adrop /v1%3adrop", "/v1%3Bdrop /v1drop"},
		{ir.Match{PathKind: ir.PathRegex, Path: `/u/[^/]+/keys`}, "//u/7//keys /u%2F7/keys;x", "/u/7/8/keys /u/7/key"},
		{ir.Match{PathKind: ir.PathRegex, Path: `\/a|/b`}, "//a //b /a;x", "//c /ab"},
	} {
		r := ambiguousRoute(&ir.Route{Match: c.match}, 1000, false)
		if r == nil || r.Direct.Status != 403 || r.Match.PathKind != ir.PathRegex {
			t.Fatalf("%+v: got %+v", c.match, r)
		}
		for want, paths := range map[bool]string{true: c.rejected, false: c.others} {
			for path := range strings.FieldsSeq(paths) {
				if matchesWhole(r.Match.Path, path) != want {
					t.Errorf("%s %s: %s rejected = %t", c.match.PathKind, c.match.Path, path, !want)
				}
			}
		}
	}
}

func TestSpellingsOfAHost(t *testing.T) {
	for _, c := range []struct {
		kind                   ir.ValueKind
		host, rejected, others string
	}{
		{ir.ValueExact, "a.test", "a.test. a.test:80 a.test.:80 A.TEST", "a.testing aXtest b.a.test a.test.evil"},
		{ir.ValuePrefix, "a.test:", "a.test. a.test.:80", "a.testing"},
		{ir.ValueSuffix, ".a.test", "b.a.test. c.b.a.test:80", "a.test ba.test"},
	} {
		headers := ambiguousRoute(&ir.Route{Match: ir.Match{PathKind: ir.PathPrefix, Path: "/", Headers: []ir.ValueMatch{{Name: ":authority", Kind: c.kind, Value: c.host}}}}, 1000, false).Match.Headers
		for want, hosts := range map[bool]string{true: c.rejected, false: c.others} {
			for host := range strings.FieldsSeq(hosts) {
				if matchesWhole(headers[len(headers)-1].Value, host) != want {
					t.Errorf("%s %s: %s rejected = %t", c.kind, c.host, host, !want)
				}
			}
		}
	}
}

func TestRejectAmbiguous(t *testing.T) {
	auth, other := passtest.Policy("p", "a").Guards[0].Feature, passtest.Policy("q", "a").Guards[0].Feature
	other.BasicAuth.Users.Name = "other"
	prefix := func(path string, features ...*ir.Feature) *ir.Route {
		return passtest.Forwarding(ir.PathPrefix, path, passtest.MappingRef).WithFeatures(features...)
	}
	responding := func(path string, status uint32) *ir.Route {
		return passtest.With(prefix(path), func(r *ir.Route) { r.Forward, r.Direct = nil, &ir.DirectResponse{Status: status} })
	}
	onHost := func(r *ir.Route, host string) *ir.Route {
		return passtest.With(r, func(r *ir.Route) {
			r.Match.Headers = []ir.ValueMatch{{Name: ":authority", Kind: ir.ValueExact, Value: host}}
		})
	}
	admin, root := prefix("/admin", auth), prefix("/")
	long := strings.Repeat("/a", 30)
	// In want, "!" is an added rejection.
	for name, c := range map[string]struct {
		routes   []*ir.Route
		want     string
		warnings int
	}{
		"an open wider route":          {[]*ir.Route{admin, prefix("/other"), root}, "/admin /other ! /", 0},
		"a different guard":            {[]*ir.Route{admin, prefix("/", other)}, "/admin ! /", 0},
		"the same guard":               {[]*ir.Route{admin, prefix("/", auth, other)}, "/admin /", 0},
		"the first weaker route":       {[]*ir.Route{admin, prefix("/a", auth), root}, "/admin /a ! ! /", 0},
		"no wider route":               {[]*ir.Route{admin, prefix("/other")}, "/admin /other", 0},
		"an exact route":               {[]*ir.Route{admin, passtest.Forwarding(ir.PathExact, "/")}, "/admin /", 0},
		"a wider regex":                {[]*ir.Route{admin, passtest.Forwarding(ir.PathRegex, "/x|/.*")}, "/admin ! /x|/.*", 0},
		"a guarded regex in a prefix":  {[]*ir.Route{passtest.Forwarding(ir.PathRegex, "/.*/keys").WithFeatures(auth), prefix("/api")}, "/.*/keys ! /api", 0},
		"a wider route that responds":  {[]*ir.Route{admin, responding("/", 404)}, "/admin /", 0},
		"a closed route":               {[]*ir.Route{responding("/admin", 503), prefix("/", auth)}, "/admin ! /", 0},
		"a Wasm module's 404":          {[]*ir.Route{responding("/gone", 404), root}, "/gone ! /", 0},
		"a Wasm module's 400":          {[]*ir.Route{responding("/gone", 400), root}, "/gone ! /", 0},
		"a Wasm module's own 410":      {[]*ir.Route{prefix("/gone").Closed(410, true), root}, "/gone ! /", 0},
		"a Wasm module's 200":          {[]*ir.Route{responding("/ok", 200), root}, "/ok /", 0},
		"the gateway's 404":            {[]*ir.Route{responding("/gone", 404).Because(ir.ReasonInvalidRoute), root}, "/gone /", 0},
		"a rejected spelling":          {[]*ir.Route{prefix("//a").Closed(400, true), root}, "//a /", 0},
		"a 404 for a long path":        {[]*ir.Route{responding(long, 404), root}, long + " ! /", 0},
		"a feature, not a guard":       {[]*ir.Route{prefix("/cart", &ir.Feature{SessionPersistence: &ir.SessionPersistence{Cookie: "s"}}), root}, "/cart /", 0},
		"a wider route of other hosts": {[]*ir.Route{onHost(admin, "a.test"), onHost(root, "b.test")}, "/admin /", 0},
		"a guarded host":               {[]*ir.Route{onHost(prefix("/", auth), "a.test"), root}, "/ ! /", 0},
		"a regex above the limit":      {[]*ir.Route{passtest.Forwarding(ir.PathRegex, long+"+", passtest.MappingRef).WithFeatures(auth), root}, long + "+ /", 1},
		"a long path":                  {[]*ir.Route{prefix(long, auth), root}, long + " ! /", 0},
	} {
		p, diagnostics := New(&attach.Stage{}).RejectAmbiguous(&ir.Program{RouteConfigs: []*ir.RouteConfig{{VirtualHosts: []*ir.VirtualHost{{Routes: c.routes}}}}})
		var got []string
		for _, r := range p.RouteConfigs[0].VirtualHosts[0].Routes {
			if r.Role == ir.RoleSpelling {
				continue
			}
			got = append(got, strings.Replace(r.Name, ir.AmbiguousRouteName, "!", 1))
		}
		if strings.Join(got, " ") != c.want || len(diagnostics) != c.warnings {
			t.Errorf("%s: got %q with %v, want %q with %d warnings", name, got, diagnostics, c.want, c.warnings)
		}
	}
}

func TestOtherLetterCaseIsNotServedBesideAClosingOrInClearText(t *testing.T) {
	t.Parallel()
	admin := passtest.Forwarding(ir.PathSegments, "/admin", passtest.HTTPRef).WithFeatures(passtest.PasswordGuard)
	root := passtest.Forwarding(ir.PathSegments, "/", passtest.HTTPRef)
	for _, r := range []*ir.Route{admin, root} {
		r.Forward.Clusters = []ir.WeightedCluster{{Cluster: "web"}}
	}
	closing := (&ir.Route{Role: ir.RoleRejection, Match: admin.Match}).Closed(503, true).Because(ir.ReasonFailClosed)
	closing.Direct.Replaces = admin
	redirect := &ir.Route{Role: ir.RoleRuleRedirect, Own: true, Match: admin.Match, Redirect: &ir.Redirect{HTTPS: true}, Origins: admin.Origins}
	for name, c := range map[string]struct {
		first *ir.Route
		want  string
	}{"closed": {closing, "403"}, "redirected": {redirect, "redirect forward 403"}} {
		t.Run(name, func(t *testing.T) {
			p, _ := New(&attach.Stage{}).RejectAmbiguous(passtest.ProgramOf(c.first, admin, root))
			var got []string
			for _, r := range passtest.FirstHost(p).Routes {
				switch {
				case !r.IsForSpellings():
				case r.Redirect != nil:
					got = append(got, "redirect")
				case r.Forward != nil:
					got = append(got, "forward")
				default:
					got = append(got, "403")
				}
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
