package evaluate_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds/validator"
)

func decoded(t *testing.T, text string) *snapshot.Object {
	t.Helper()
	o, found := api.Decode([]byte(text), snapshot.Source{}, nil)
	if o == nil {
		t.Fatal(found)
	}
	return o
}

func mapping(t *testing.T, name, prefix string) *snapshot.Object {
	t.Helper()
	return objecttest.Mapping(t, name, prefix, "x")
}

// fakeValidator rejects the units that contain "bad", unless it is absent.
type fakeValidator struct{ absent error }

func (c *fakeValidator) Judge(_ context.Context, units []*ir.Unit) (validator.Verdicts, error) {
	out := validator.Verdicts{Refused: map[*ir.Unit]string{}}
	if c.absent != nil {
		out.Unjudged = units
		return out, c.absent
	}
	for _, u := range units {
		if strings.Contains(string(u.Value), "bad") {
			out.Refused[u] = "cannot stand '" + string(u.Value) + "'"
		}
	}
	return out, nil
}

// result makes a unit of each Mapping, as a compiler would.
func result(s *snapshot.Snapshot) *translators.Result {
	r := &translators.Result{Snapshot: s, Program: &ir.Program{}}
	for o := range s.List(snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: "Mapping"}) {
		id := uint64(0)
		for _, b := range o.Raw {
			id = id*31 + uint64(b)
		}
		r.Changed = append(r.Changed, &ir.Unit{Kind: ir.UnitRoute, Name: o.Name, Value: prefixOf(o), ID: id, Origins: []ir.Origin{o.Ref}})
	}
	return r
}

func prefixOf(o *snapshot.Object) []byte {
	_, after, _ := strings.Cut(string(o.Raw), `"prefix":"`)
	prefix, _, _ := strings.Cut(after, `"`)
	return []byte(prefix)
}

func served(s *snapshot.Snapshot, name string) string {
	o := s.Get(snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: "Mapping"}, "app", name)
	if o == nil {
		return ""
	}
	return string(prefixOf(o))
}

func newFallback(t *testing.T, dir string, c *fakeValidator, require bool) *evaluate.Fallback {
	t.Helper()
	fallback, err := evaluate.NewFallback(evaluate.FallbackOptions{OpenValidator: func(context.Context, *ir.Bootstrap) (evaluate.Validator, error) { return c, nil }, Dir: dir, RequireValidator: require})
	if err != nil {
		t.Fatal(err)
	}
	return fallback
}

func TestEnvoyRejectionKeepsPreviousVersion(t *testing.T) {
	dir := t.TempDir()
	fallback := newFallback(t, dir, &fakeValidator{}, false)
	good := snapshot.Empty().Derive([]*snapshot.Object{mapping(t, "a", "/good/"), mapping(t, "b", "/other/")}, nil, nil)
	if p := fallback.Decide(t.Context(), good, result(fallback.Substitute(good))); p.Again || len(p.Findings) > 0 {
		t.Fatalf("good: %+v", p)
	}
	bad := good.Derive([]*snapshot.Object{mapping(t, "a", "/bad/"), mapping(t, "c", "/bad-and-new/")}, nil, nil)
	p := fallback.Decide(t.Context(), bad, result(fallback.Substitute(bad)))
	if !p.Again || len(p.Refused) != 1 || fallback.Held() != 1 {
		t.Fatalf("bad: %+v", p)
	}
	for u := range p.Refused {
		if u.Name != "c" {
			t.Errorf("%s is removed although it has a valid previous version", u.Name)
		}
	}
	if d := p.Findings; len(d) != 1 || d[0].Object.Name != "a" || d[0].Path != "spec.prefix" || !strings.Contains(d[0].Message, "cannot stand '/bad/'") {
		t.Errorf("diagnostics %v", d)
	}
	taken := fallback.Substitute(bad)
	if got := served(taken, "a") + served(taken, "b") + served(taken, "c"); got != "/good//other//bad-and-new/" {
		t.Errorf("compiled is %s", got)
	}
	if err := fallback.Save(); err != nil {
		t.Fatal(err)
	}

	t.Run("ends when the object changes", func(t *testing.T) {
		if got := served(fallback.Substitute(bad.Derive([]*snapshot.Object{mapping(t, "a", "/cured/")}, nil, nil)), "a"); got != "/cured/" || fallback.Held() != 0 {
			t.Errorf("compiled is %s", got)
		}
	})
	t.Run("outlives the process", func(t *testing.T) {
		fallback := newFallback(t, dir, &fakeValidator{}, false)
		if p := fallback.Decide(t.Context(), bad, result(fallback.Substitute(bad))); !p.Again || served(fallback.Substitute(bad), "a") != "/good/" {
			t.Errorf("%+v", p)
		}
	})
	t.Run("a damaged file is set aside", func(t *testing.T) {
		path := filepath.Join(dir, "last-good.objects")
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		data[len(data)-1] ^= 1
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if fallback, err := evaluate.NewFallback(evaluate.FallbackOptions{Dir: dir}); fallback == nil || err == nil {
			t.Errorf("%v %v", fallback, err)
		}
		if _, err := os.Stat(path + ".damaged"); err != nil {
			t.Error(err)
		}
	})
}

// Without a validator, the result is served with a warning, or held back if one is required. It is validated later.
func TestUnavailableValidator(t *testing.T) {
	for _, require := range []bool{false, true} {
		c := &fakeValidator{absent: errors.New("no Envoy here")}
		fallback := newFallback(t, "", c, require)
		s := snapshot.Empty().Derive([]*snapshot.Object{mapping(t, "a", "/bad/")}, nil, nil)
		r := result(fallback.Substitute(s))
		p := fallback.Decide(t.Context(), s, r)
		if p.Again || p.Hold != require || p.Retry == 0 || len(p.Findings) != 1 || p.Findings[0].Code != evaluate.CodeNoValidator || !strings.Contains(p.Findings[0].Message, "no Envoy here") {
			t.Errorf("require %v: %+v", require, p)
		}
		c.absent = nil
		r.Changed = nil // the next compile changes nothing
		p = fallback.Decide(t.Context(), s, r)
		if !p.Again || len(p.Refused) != 1 || p.Hold || p.Retry != 0 {
			t.Errorf("require %v, later: %+v", require, p)
		}
	}
}

func TestField(t *testing.T) {
	o := decoded(t, `{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping","metadata":{"name":"a","namespace":"app"},"spec":{"hostname":"*","prefix":"/x[a-","prefix_regex":true,"service":"backend","regex_headers":{"x-a":"b{1,900}"}}}`)
	for envoyMessage, want := range map[string]string{
		"missing ]: [a-": "spec.prefix",
		"regex 'b{1,900}' RE2 program size of 809 > max program size": "spec.regex_headers.x-a",
		"something else": "",
		"":               "",
	} {
		if got := evaluate.Field(o, envoyMessage); got != want {
			t.Errorf("%q is about %q, want %q", envoyMessage, got, want)
		}
	}
}
