package confine

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// holds evaluates a regular expression condition as Envoy does.
func holds(c ir.ValueMatch, value string) bool {
	return regexp.MustCompile("^(?:"+c.Value+")$").MatchString(value) != c.Invert
}

func TestRegionsByHost(t *testing.T) {
	s := newStage(tenancy.Enforce)
	for host, want := range map[string]string{
		"a.test": "a.test", "a.test.": "a.test.", "x.y.a.test": "x.y.a.test", "*.x.a.test": "*.x.a.test", "api.test": "api.test",
		"*": "*.a.test a.test api.test", "*.test": "*.a.test a.test api.test", "*a.test": "*.a.test", "a.*": "*.a.test a.test",
		"b.test": "", "xa.test": "", "a.test.example": "", "*.example": "", "x.api.test": "",
	} {
		var got []string
		for _, r := range s.regions(s.grants.Owner("a").Tenant, host, new(prefix("/a/"))) {
			got = append(got, r.host)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", host, got, want)
		}
	}
	if got := s.regions(s.grants.Owner("a").Tenant, "api.test", nil); got != nil {
		t.Errorf("a connection has no path, but gets %v on a shared host", got)
	}
}

func TestRegionsByPath(t *testing.T) {
	s := newStage(tenancy.Enforce)
	for _, c := range []struct {
		match ir.Match
		want  string
	}{
		{prefix("/a/"), "unchanged"},
		{prefix("/a/x"), "unchanged"},
		{ir.Match{PathKind: ir.PathExact, Path: "/a"}, "unchanged"},
		{ir.Match{PathKind: ir.PathSegments, Path: "/a"}, "unchanged"},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/", Headers: []ir.ValueMatch{pathCondition("/a")}}, "unchanged"},

		{prefix("/"), "narrowed"},
		{prefix("/a"), "narrowed"},
		{ir.Match{PathKind: ir.PathSegments, Path: "/"}, "narrowed"},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/a/", IgnoreCase: true}, "narrowed"},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/A/", IgnoreCase: true}, "narrowed"},
		{ir.Match{PathKind: ir.PathRegex, Path: "/a/1|/b/1"}, "narrowed"},
		{ir.Match{PathKind: ir.PathRegex, Path: "(?i)/a/.*"}, "narrowed"},
		{ir.Match{PathKind: ir.PathRegex, Path: "/a/("}, "narrowed"},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/", Headers: []ir.ValueMatch{pathCondition("/b")}}, "narrowed"},

		{prefix("/b/"), "rejected"},
		{prefix("/ab"), "rejected"},
		{prefix("/A/"), "rejected"},
		{ir.Match{PathKind: ir.PathExact, Path: "/"}, "rejected"},
		{ir.Match{PathKind: ir.PathSegments, Path: "/ab"}, "rejected"},
		{ir.Match{PathKind: ir.PathRegex, Path: "/b/.*"}, "rejected"},
	} {
		regions, got := s.regions(s.grants.Owner("a").Tenant, "api.test", &c.match), "narrowed"
		if len(regions) == 0 {
			got = "rejected"
		} else if unchanged(regions, "api.test") {
			got = "unchanged"
		}
		if got != c.want {
			t.Errorf("%+v is %s, want %s", c.match, got, c.want)
		}
	}
}

func TestConditions(t *testing.T) {
	for _, c := range []struct {
		condition       ir.ValueMatch
		admits, rejects string
	}{
		{pathCondition("/v1.0"), "/v1.0 /v1.0/ /v1.0/x /v1.0?q", "/ /v1.01 /v1x0 /V1.0 /x/v1.0 /x?/v1.0"},
		{anyPortCondition("a.test"), "a.test A.Test a.test:80 a.test:", "a.test. axtest x.a.test a.test.example a.test:x"},
		{anyPortCondition("*.a.test"), "x.a.test x.y.a.test:80", "a.test .a.test xa.test x.a.test."},
		{exclusions([]string{"a.test"})[0], "b.test x.a.test a.test.example", "a.test A.TEST a.test. a.test:80 a.test.:80"},
		{exclusions([]string{"*.a.test"})[0], "a.test xa.test", "x.a.test x.y.A.test.:80"},
	} {
		for want, values := range map[bool]string{true: c.admits, false: c.rejects} {
			for value := range strings.FieldsSeq(values) {
				if holds(c.condition, value) != want {
					t.Errorf("%+v on %q: want %t", c.condition, value, want)
				}
			}
		}
	}
}

func TestReservedWithin(t *testing.T) {
	s := newStage(tenancy.Enforce)
	for pattern, want := range map[string]string{
		"*": "*.a.test a.test api.test b.test", "*.test.": "*.a.test a.test api.test b.test", "b.*": "*.a.test b.test",
		"a.test.": "a.test", "x.a.test": "x.a.test", "api.test": "api.test",
		"c.test": "", "x.b.test": "", "*.b.test": "", "*.example": "",
	} {
		if got := strings.Join(s.reservedWithin(pattern), " "); got != want {
			t.Errorf("%s: got %q, want %q", pattern, got, want)
		}
	}
}
