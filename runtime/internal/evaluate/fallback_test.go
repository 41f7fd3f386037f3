package evaluate_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds/validator"
)

// chain is a compiler with its fallbacks.
type chain struct {
	t        *testing.T
	fallback *evaluate.Fallback
	c        *translators.Compiler
	s        *snapshot.Snapshot
}

const listener = `{"apiVersion":"getambassador.io/v3alpha1","kind":"Listener","metadata":{"name":"l","namespace":"app"},"spec":{"port":8080,"protocol":"HTTP","securityModel":"XFP","hostBinding":{"namespace":{"from":"ALL"}}}}`

func newChain(t *testing.T, dir string, unitValidator evaluate.Validator) *chain {
	t.Helper()
	o := evaluate.FallbackOptions{Dir: dir}
	if unitValidator != nil {
		o.OpenValidator = func(context.Context, *ir.Bootstrap) (evaluate.Validator, error) { return unitValidator, nil }
	}
	fallback, err := evaluate.NewFallback(o)
	if err != nil {
		t.Fatal(err)
	}
	c := &chain{t: t, fallback: fallback, c: translators.New(translators.Options{FrontEnds: []translators.FrontEnd{emissary.New(emissary.Options{})}}), s: snapshot.Empty()}
	return c
}

// deliver evaluates a snapshot as the pipeline does, and returns the result with all diagnostics.
func (c *chain) deliver(s *snapshot.Snapshot) (*translators.Result, []snapshot.Diagnostic) {
	c.t.Helper()
	c.s = s
	for range 10 {
		r := c.c.Compile(c.fallback.Substitute(s))
		p := c.fallback.Decide(c.t.Context(), s, r)
		if !p.Again {
			return r, append(slices.Clone(r.Diagnostics), p.Findings...)
		}
		c.c.Refuse(p.Refused)
	}
	c.t.Fatal("no end")
	return nil, nil
}

func (c *chain) put(texts ...string) *snapshot.Snapshot {
	c.t.Helper()
	var objects []*snapshot.Object
	for _, text := range texts {
		objects = append(objects, decoded(c.t, text))
	}
	return c.s.Derive(objects, nil, nil)
}

func object(kind, name, spec string) string {
	return fmt.Sprintf(`{"apiVersion":"getambassador.io/v3alpha1","kind":%q,"metadata":{"name":%q,"namespace":"app"},"spec":%s}`, kind, name, spec)
}

// routesOf returns the prefixes of the routes that forward to a cluster.
func routesOf(r *translators.Result) string {
	var out []string
	for _, x := range r.Resources[ir.TypeRouteConfig] {
		var rc routev3.RouteConfiguration
		if err := proto.Unmarshal(x.Value, &rc); err != nil {
			panic(err) // our own bytes
		}
		for _, v := range rc.VirtualHosts {
			for _, x := range v.Routes {
				if p := x.Match.GetPrefix(); x.GetRoute() != nil && !strings.HasPrefix(p, "/ambassador/") && x.Match.GetPath() == "" {
					out = append(out, p)
				}
			}
		}
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), " ")
}

func about(ds []snapshot.Diagnostic, name string) (codes []string) {
	for _, d := range ds {
		if d.Object.Name == name {
			codes = append(codes, d.Code.ID)
		}
	}
	return codes
}

// An invalid edit removes no route, whichever stage rejects it, with and without a validator.
func TestInvalidEditKeepsPreviousVersion(t *testing.T) {
	for _, unitValidator := range []evaluate.Validator{nil, &fakeValidator{}} {
		for name, bad := range map[string]string{
			"front end": `{"hostname":"*","prefix":"/new/","service":"a:99999"}`,
			"header":    `{"hostname":"*","prefix":"/new/","service":"a","add_request_headers":{"x a":{"value":"y"}}}`,
			"regex":     `{"hostname":"*","prefix":"/new/[a-","prefix_regex":true,"service":"a"}`,
			"back end":  `{"hostname":"*","prefix":"/new/","service":"a","add_request_headers":{"x-a":{"value":"%REQ("}}}`,
			"rewrite":   `{"hostname":"*","prefix":"/new/","service":"a","regex_rewrite":{"pattern":"(a)","substitution":"\\7"}}`,
		} {
			t.Run(fmt.Sprintf("%s, %T", name, unitValidator), func(t *testing.T) {
				dir := t.TempDir()
				c := newChain(t, dir, unitValidator)
				r, ds := c.deliver(c.put(listener, object("Mapping", "a", `{"hostname":"*","prefix":"/a/","service":"a"}`), object("Mapping", "b", `{"hostname":"*","prefix":"/b/","service":"b"}`)))
				if got := routesOf(r); got != "/a/ /b/" {
					t.Fatalf("the routes are %s: %v", got, ds)
				}
				r, ds = c.deliver(c.put(object("Mapping", "a", bad), object("Mapping", "b", `{"hostname":"*","prefix":"/b2/","service":"b"}`), object("Mapping", "c", bad)))
				if got := routesOf(r); got != "/a/ /b2/" {
					t.Errorf("the routes are %s: %v", got, ds)
				}
				codesOfA := about(ds, "a")
				if len(codesOfA) < 2 || !slices.Contains(codesOfA, evaluate.CodePreviousServed.ID) || c.fallback.Held() != 1 {
					t.Errorf("the diagnostics are %v", ds)
				}
				if rest := about(ds, "c"); len(rest) == 0 || slices.Contains(rest, evaluate.CodePreviousServed.ID) { // new: it simply loses
					t.Errorf("the diagnostics are %v", ds)
				}
				for _, d := range ds {
					if d.Object.Name == "a" && d.Severity == snapshot.Error && d.Path == "" && !strings.HasPrefix(d.Code.ID, "CH-ENVOY") {
						t.Errorf("no field is named: %v", d)
					}
				}
				if err := c.fallback.Save(); err != nil {
					t.Fatal(err)
				}
				bads := c.s

				later := newChain(t, dir, unitValidator) // a restart
				r, _ = later.deliver(bads)
				if routesOf(r) != "/a/ /b2/" {
					t.Errorf("after a restart the routes are %s", routesOf(r))
				}
				r, ds = c.deliver(c.put(object("Mapping", "a", `{"hostname":"*","prefix":"/cured/","service":"a"}`)))
				if got := routesOf(r); got != "/b2/ /cured/" || c.fallback.Held() != 0 || len(about(ds, "a")) > 0 {
					t.Errorf("fixed: %s, %v", got, ds)
				}
				r, _ = c.deliver(c.put(object("Mapping", "a", bad)))
				if got := routesOf(r); got != "/b2/ /cured/" {
					t.Errorf("bad again: %s", got)
				}
				mapping := snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: "Mapping", Namespace: "app", Name: "a"}
				r, ds = c.deliver(c.s.Derive(nil, []snapshot.Ref{mapping}, nil))
				if got := routesOf(r); got != "/b2/" || len(about(ds, "a")) > 0 {
					t.Errorf("deleted: %s, %v", got, ds)
				}
				r, _ = c.deliver(c.put(object("Mapping", "a", bad))) // a new one of the name
				if got := routesOf(r); got != "/b2/" {
					t.Errorf("rebuilt: %s", got)
				}
			})
		}
	}
}

// An object that is unreadable at start-up is served in its stored version.
func TestUnreadableAtStart(t *testing.T) {
	dir := t.TempDir()
	c := newChain(t, dir, nil)
	c.deliver(c.put(listener, object("Mapping", "a", `{"hostname":"*","prefix":"/a/","service":"a"}`)))
	if err := c.fallback.Save(); err != nil {
		t.Fatal(err)
	}
	_, found := api.Decode([]byte(object("Mapping", "a", `{"hostname":"*","prefix":7}`)), snapshot.Source{}, nil)
	if len(found) == 0 {
		t.Fatal("the invalid Mapping has no diagnostic")
	}
	later := newChain(t, dir, nil)
	s := later.put(listener).Derive(nil, nil, found)
	for range 2 {
		r, ds := later.deliver(s)
		if got := routesOf(r); got != "/a/" || !slices.Contains(about(ds, "a"), evaluate.CodePreviousServed.ID) {
			t.Errorf("the routes are %s: %v", got, ds)
		}
	}
	r, ds := later.deliver(s.Derive(nil, nil, nil))
	if got := routesOf(r); got != "" || len(about(ds, "a")) > 0 {
		t.Errorf("deleted: %s, %v", got, ds)
	}
}

// A recreated object has no previous version, even if no snapshot showed its deletion.
func TestRecreatedObjectHasNoPreviousVersion(t *testing.T) {
	c := newChain(t, "", nil)
	with := func(uid, spec string) string {
		return strings.Replace(object("Mapping", "a", spec), `"name"`, `"uid":"`+uid+`","name"`, 1)
	}
	c.deliver(c.put(listener, with("1", `{"hostname":"*","prefix":"/a/","service":"a"}`)))
	r, _ := c.deliver(c.put(with("2", `{"hostname":"*","prefix":"/b/","service":"a:99999"}`)))
	if got := routesOf(r); got != "" {
		t.Errorf("the routes are %s", got)
	}
}

// wordValidator rejects the units that contain its word.
type wordValidator struct{ word string }

func (p wordValidator) Judge(_ context.Context, units []*ir.Unit) (validator.Verdicts, error) {
	out := validator.Verdicts{Refused: map[*ir.Unit]string{}}
	for _, u := range units {
		if strings.Contains(string(u.Value), p.word) {
			out.Refused[u] = "no " + p.word
		}
	}
	return out, nil
}

// After a change of Envoy, the new validator decides about every version again.
func TestReopen(t *testing.T) {
	unitValidator := wordValidator{"large"}
	c := newChain(t, "", nil)
	opened := 0
	c.fallback, _ = evaluate.NewFallback(evaluate.FallbackOptions{OpenValidator: func(context.Context, *ir.Bootstrap) (evaluate.Validator, error) { opened++; return unitValidator, nil }})
	mapping := func(name, prefix string) string {
		return object("Mapping", name, fmt.Sprintf(`{"hostname":"*","prefix":"/%s/","service":"s"}`, prefix))
	}
	c.deliver(c.put(listener, mapping("a", "a"), mapping("b", "b")))
	r, _ := c.deliver(c.put(mapping("a", "large-a"), mapping("c", "large-c"), mapping("d", "old")))
	if got := routesOf(r); got != "/a/ /b/ /old/" {
		t.Fatalf("the routes are %s", got)
	}
	unitValidator = wordValidator{"old"}
	c.fallback.Reopen()
	c.c = translators.New(translators.Options{FrontEnds: []translators.FrontEnd{emissary.New(emissary.Options{})}}) // as Pipeline.Renew does
	r, ds := c.deliver(c.s)
	if got := routesOf(r); got != "/b/ /large-a/ /large-c/" || opened != 2 || c.fallback.Held() != 0 {
		t.Errorf("the routes are %s after %d validators: %v", got, opened, ds)
	}
}
