package endtoend

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func runCommand(t testing.TB, args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	code = command.Run(t.Context(), append([]string{"chancery"}, gatewaytest.WithOverrides(args)...), strings.NewReader(""), &out, &errs)
	return code, out.String(), errs.String()
}

// respellsAdmittedRequest reports whether the visit is rejected only as another spelling of a request that the same client may
// send. GET /A is rejected beside a guarded /a only while a wider route lacks the guard. Removing that route gives no client more access.
func (v visit) respellsAdmittedRequest(p *ir.Program) bool {
	if simulator.Simulate(p, v.Request).Outcomes[0].Route != ir.AmbiguousRouteName {
		return false
	}
	v.Path = strings.ToLower(v.Path)
	return v.reaches(p) != nil
}

// misdirectsAdmittedRequest reports whether the visit gets 421, and the same client may send it on a connection for its own host.
func (v visit) misdirectsAdmittedRequest(p *ir.Program) bool {
	if simulator.Simulate(p, v.Request).Outcomes[0].Status != http.StatusMisdirectedRequest {
		return false
	}
	v.SNI, _, _ = strings.Cut(v.Host, ":")
	return v.reaches(p) != nil
}

// TestAccessDiffAgreesWithTheSimulator confirms every example request, and looks for widenings that the report missed.
func TestAccessDiffAgreesWithTheSimulator(t *testing.T) {
	s, confirmed, probed := newSite(t), 0, 0
	rounds := testenv.Effort(60, 300, 300)
	for seed := range uint64(rounds) {
		before := s.generate(seed)
		after := before
		for range s.IntN(4) {
			id := s.pick(siteObjects...)
			after = after.with(id, s.pick("", s.object(id), s.object(id)))
		}
		a, b := newControlPlane(t, "", nil), newControlPlane(t, "", nil)
		old, now := a.serve(before.load(t)), b.serve(after.load(t))
		report := new(access.Comparer).Diff(a.result, b.result, func(string) string { return "" })
		if report.Widens && before.String() == after.String() {
			t.Errorf("seed %d: equal inputs differ:\n%s", seed, report.Text())
		}
		for _, c := range report.Changes {
			// The simulator does not model an invalid client certificate.
			ok := len(c.Guards) > 0 && strings.Contains(c.Guards[0].Detail, "no longer validated")
			for i := range 8 {
				v := visit{*c.Request, i&1 > 0, i&2 > 0}
				if v.Listener = ""; v.Client == "" {
					v.Client = fmt.Sprint("127.0.0.", 1+i/4)
				}
				was := v.reaches(old)
				ok = ok || slices.Contains(v.reaches(now), c.Route[0]) && (was == nil || strings.Contains(c.Message, "before, it reached") || !slices.Contains(was, c.Route[0]))
			}
			// Only requests that fall through to an open route with another backend are uncertain here.
			if confirmed++; !ok || !c.Certain && c.BackendPath == "" || len(c.Responsible) == 0 {
				t.Errorf("seed %d: not confirmed: %s, caused by %v", seed, c, c.Responsible)
			}
		}
		for range 300 {
			v := s.visit()
			if v.TLS && s.IntN(4) == 0 {
				v.SNI = s.pick("", "a.test", "c.test")
			}
			if through := v.reaches(now); through != nil && v.reaches(old) == nil && !v.respellsAdmittedRequest(old) && !v.misdirectsAdmittedRequest(old) {
				if probed++; !slices.ContainsFunc(report.Changes, func(c access.Change) bool { return slices.Contains(through, c.Route[0]) }) {
					t.Errorf("seed %d: missed %#v through %v", seed, v, through)
					break
				}
			}
		}
	}
	if confirmed < rounds || probed < rounds {
		t.Errorf("only %d examples and %d widened requests were checked", confirmed, probed)
	}
}

func TestAccessDiffCommand(t *testing.T) {
	mapping := func(name, fields string) string { return object("Mapping", name, "hostname: a.test, "+fields) }
	base := manifests{
		"listener": object("Listener", "l", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}"),
		"auth":     object("AuthService", "auth", "auth_service: auth"),
		"site":     mapping("site", "prefix: /, service: web, bypass_auth: true"),
		"admin":    mapping("admin", "prefix: /admin/, service: web"),
		"module":   object("Module", "ambassador", "config: {ip_allow: [{peer: 10.0.0.0/24}]}"),
	}
	pattern := func(re string) string {
		return mapping("admin", `prefix_regex: true, rewrite: "", service: web, prefix: "`+re+`"`)
	}
	for name, c := range map[string]struct {
		id, document, format string
		code                 int
		want                 string
	}{
		"deleted guarded route": {"admin", "", "text", 1, "weakened: GET http://a.test/admin/ (port 8080)\n    reaches web:80 through Mapping/app/site; authentication is bypassed\n    caused by Mapping/app/admin\n"},
		"markdown":              {"admin", "", "markdown", 1, "| weakened | `GET http://a.test/admin/ (port 8080)` |"},
		"json":                  {"admin", "", "json", 1, `"guard": "authentication"`},
		"deleted open route":    {"site", "", "text", 0, "Access does not widen."},
		"renamed":               {"admin", mapping("other", "prefix: /admin/, service: web, connect_timeout_ms: 5"), "json", 0, `"changes": []`},
		"unreadable, so a gap":  {"admin", mapping("admin", "prefix: /admin/, service: web, timeout_ms: soon"), "text", 2, "INCOMPLETE: not checked: "},
		"another tenant":        {"admin", mapping("admin", "prefix: /admin/, service: web.rival"), "text", 1, "rerouted: GET http://a.test/admin/"},
		"new route":             {"new", mapping("new", "prefix: /new/, method: PUT, query_parameters: {q: v}, service: new"), "text", 1, "exposed: PUT http://a.test/new/?xxxxx"},
		"equivalent pattern":    {"admin", pattern("/admin/.*"), "text", 0, "does not widen"},
		"narrower pattern":      {"admin", pattern("/admin/[a-z]*"), "text", 1, "weakened: GET http://a.test/admin/1 "},
		"intractable pattern":   {"admin", pattern("/admin/(.*a[ab]{13}|.*)"), "text", 1, "may widen"},
		"other auth service":    {"auth", object("AuthService", "auth", "auth_service: other"), "text", 1, "Access may widen"},
		"split range":           {"module", object("Module", "ambassador", "config: {ip_allow: [{peer: 10.0.0.0/25}, {peer: 10.0.0.128/25}]}"), "text", 0, "does not widen"},
		"wider range":           {"module", object("Module", "ambassador", "config: {ip_allow: [{peer: 10.0.0.0/23}]}"), "text", 1, "client address 10.0.1.0 is no longer rejected"},
		"TCP":                   {"tcp", object("TCPMapping", "db", "port: 5432, service: db:5432"), "text", 1, "(port 5432)"},
	} {
		code, out, errs := runCommand(t, "diff", "--access", "--envoy", "none", "--namespace", "app", "--format", c.format, base.file(t), base.with(c.id, c.document).file(t))
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s: exit code %d\n%s%s", name, code, out, errs)
		}
	}
}

// BenchmarkAccessDiff compares `diff --access` on 10,000 routes with `check` of the same input.
func BenchmarkAccessDiff(b *testing.B) {
	m := manifests{"auth": object("AuthService", "auth", "auth_service: auth"),
		"listener": object("Listener", "l", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")}
	for i := range 10_000 {
		host := fmt.Sprint("h", i%500)
		m[host] = object("Host", host, "hostname: "+host+".test, requestPolicy: {insecure: {action: Route}}")
		m[fmt.Sprint(i)] = object("Mapping", fmt.Sprint("m", i), fmt.Sprintf("hostname: %s.test, prefix: /p%d/, service: s%[2]d", host, i))
	}
	all := m.file(b)
	for name, args := range map[string][]string{
		"compile":    {"check", all},
		"one route":  {"diff", "--access", m.with("7", "").file(b), all},
		"all routes": {"diff", "--access", all, m.with("auth", "").file(b)},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if code, _, errs := runCommand(b, append(args, "--envoy", "none")...); code > 1 {
					b.Fatal(errs)
				}
			}
		})
	}
}
