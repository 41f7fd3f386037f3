package modules

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/source"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const kindText = "Text.example.com"

func specOfBinary(t testing.TB, binary []byte) wasm.Spec {
	path := filepath.Join(t.TempDir(), "m.wasm")
	must(t, os.WriteFile(path, binary, 0o600))
	return wasm.Spec{Name: "m", Source: source.File{Path: path}, Grant: wasm.Grant{Limits: abi.Limits{Milliseconds: 60_000}}.WithDefault(fullGrant)}
}

// pagesSpec builds testdata/lookups.
func pagesSpec(t testing.TB) wasm.Spec {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		must(t, err)
		return string(text)
	}
	binary, err := wasm.SetManifest(wasmtest.Example(t, "lower", "1.0.0", read("../../../wasm/sdk/examples/lower/main.go"), read("testdata/lookups/main.go")),
		[]byte(`{"abi": "1.1", "name": "pages", "version": "1.0.0", "phases": ["lower"], "features": ["lookup"], "settings": {"type": "object"},
"reads": ["Page.example.com", "Text.example.com", "Secret"], "lower": {"Page.example.com": {"unit": "object"}},
"writes": [{"kind": "ir/RouteFragment"}, {"kind": "RoutePolicy.chancery.dev"}]}`))
	must(t, err)
	return specOfBinary(t, binary)
}

// naming returns a Page or Text that names another object.
func naming(kind, name, otherKind, otherName string) string {
	return inShop("example.com/v1", kind, name, fmt.Sprintf("kind: %q, name: %q", otherKind, otherName))
}

// checkEditsAgainstFreshCompiles adds, replaces, withholds and deletes the objects that next returns.
func checkEditsAgainstFreshCompiles(t *testing.T, specs []wasm.Spec, site string, next func(pick func(...string) string) string) {
	// The second host gets only dry runs, so it caches no result.
	m, uncached := start(t, specs...), start(t, specs...)
	r := rand.New(rand.NewPCG(1, 2))
	s, warm := snapshotOf(t, site), adoptingCompiler(m)
	for step := range testenv.Effort(60, 150, 2000) {
		text := next(func(values ...string) string { return values[r.IntN(len(values))] })
		o, action := parse(t, text)[0], r.IntN(8)
		if action == 0 && o.Spec == nil {
			o.Withheld, o.Hash[0] = true, ^o.Hash[0]
		}
		if action > 5 {
			s = s.Derive(nil, []snapshot.Ref{o.Ref}, nil)
		} else {
			s = s.Derive([]*snapshot.Object{o}, nil, nil)
		}
		fresh, history := uncached.fork(), m.Outputs()
		fresh.UseHistory(func(o *snapshot.Object) (*lastgood.Output, *snapshot.Object) { return history[o.Ref], nil })
		got, want := warm.Compile(s), adoptingCompiler(fresh).Compile(s)
		if !maps.Equal(everything(t, got), everything(t, want)) {
			t.Fatalf("step %d, action %d on %s\n%v\nfresh:\n%v", step, action, text, got.Diagnostics, want.Diagnostics)
		}
	}
}

func TestEditWithLookupsEqualsFreshCompile(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	pages := func(pick func(...string) string) string {
		return naming(pick("Page", "Text"), pick("a", "b", "c"), pick("", kindText, kindText, kindPage), pick("a", "b", "c", "a", "b", "c", "boom"))
	}
	t.Run("objects", func(t *testing.T) { checkEditsAgainstFreshCompiles(t, []wasm.Spec{pagesSpec(t)}, base, pages) })
	t.Run("next to a module without look-ups", func(t *testing.T) {
		old := fragileGuest(abi.Lower, "", kindPage)
		old.Translate = nil
		checkEditsAgainstFreshCompiles(t, []wasm.Spec{pagesSpec(t), guestSpec(t, old)}, base, pages)
	})
	t.Run("envoy-gateway", func(t *testing.T) {
		module := specOfBinary(t, wasmtest.Example(t, "../../envoygateway", "1.0.0"))
		checkEditsAgainstFreshCompiles(t, []wasm.Spec{module}, movingSite(), func(pick func(...string) string) string {
			rules := "authorization: " + pick("{defaultAction: Allow}", "{rules: [{action: Deny, principal: {clientCIDRs: [10.0.0.0/8]}}]}", "{typo: 1}")
			inBlog := func(text string) string { return strings.Replace(text, "namespace: shop", "namespace: blog", 1) }
			return pick(
				gatewayAPIObject("Gateway", "edge", "gatewayClassName: eg, listeners: [{name: "+pick("http", "web")+", port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]"),
				policyFor("SecurityPolicy", pick("a", "b"), pick("Gateway/edge", "Gateway/edge/http"), rules),
				inBlog(policyFor("SecurityPolicy", pick("a", "b"), "HTTPRoute/a", "mergeType: JSONMerge, "+rules)),
				inBlog(inShop("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", "c", "targetSelectors: [{kind: HTTPRoute}], "+rules)),
				inBlog(gatewayAPIObject("HTTPRoute", pick("a", "b"), "hostnames: [blog.test], parentRefs: [{name: edge, namespace: shop, kind: "+pick("Gateway", "Service")+"}]")),
			)
		})
	})
}

func TestLookups(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	module := pagesSpec(t)
	m := start(t, module)
	site := snapshotOf(t, base+naming("Page", "a", kindText, "a")+naming("Page", "b", kindText, "b")+naming("Text", "b", "", ""))
	with := func(text string) *snapshot.Snapshot { return site.Derive(parse(t, text), nil, nil) }

	t.Run("an edit calls only its readers", func(t *testing.T) {
		c := newCompiler(m)
		c.Compile(site)
		for _, step := range []struct {
			text   string
			calls  int64
			status uint32
		}{{naming("Text", "unused", "", ""), 0, 503}, {naming("Text", "a", "", ""), 1, 202}, {"", 1, 503}} {
			before, _ := calls(m)
			expectStatus(t, c.Compile(with(step.text)), map[string]uint32{"/a": step.status, "/b": 202})
			if after, _ := calls(m); after-before != step.calls {
				t.Errorf("%d calls for %q, want %d", after-before, step.text, step.calls)
			}
		}
	})
	t.Run("no Secret is found", func(t *testing.T) {
		s := with(naming("Page", "a", "Secret", "cert") + certificateSecret())
		expectStatus(t, newCompiler(m.fork()).Compile(s), map[string]uint32{"/a": 503})
	})
	t.Run("a denied object of a kind without a unit fails its reader", func(t *testing.T) {
		denied := parse(t, naming("Text", "a", "", ""))
		denied[0].Withheld = true
		expectStatus(t, newCompiler(m.fork()).Compile(site.Derive(denied, nil, nil)), map[string]uint32{"/a": 503, "/b": 202})
	})
	fromFile := func(text string) *snapshot.Snapshot {
		s, err := files.Load([]string{"-"}, strings.NewReader(base+naming("Page", "a", "", "")+naming("Page", "b", "", "")+text))
		must(t, err)
		return s
	}
	t.Run("an unreadable optional object fails its reader", func(t *testing.T) {
		c := newCompiler(m.fork())
		c.Compile(fromFile(""))
		expectStatus(t, c.Compile(fromFile(naming("Text", "optional-a, labels: {v: 1}", "", ""))), map[string]uint32{"/a": 503, "/b": 202})
		expectStatus(t, c.Compile(fromFile("")), map[string]uint32{"/a": 202})
	})
	t.Run("a duplicate is reported only if a module reads it", func(t *testing.T) {
		for kind, want := range map[string]bool{"Text": true, "Other": false} {
			r := newCompiler(m.fork()).Compile(fromFile(naming(kind, "t", "", "first") + naming(kind, "t", "", "second")))
			if got := slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return problem.IsDuplicateCustom(d.Code) }); got != want {
				t.Errorf("%s: got the diagnostics %v", kind, r.Diagnostics)
			}
		}
	})
	t.Run("the webhook's validation has its own look-ups", func(t *testing.T) {
		c := newCompiler(m.Aside().(*Modules))
		expectErrorsOn(t, c.Compile(site), "a")
		expectErrorsOn(t, c.Compile(with(naming("Text", "freeze", "", ""))), "a", "a", "b")
	})
	t.Run("a crash keeps only the output of unchanged inputs", func(t *testing.T) {
		newCompiler(m).Compile(with(naming("Text", "a", "", "old")))
		module.Settings = []byte(`{"crash": true}`)
		pod := start(t, module)
		pod.outputs = m.Outputs()
		expectStatus(t, newCompiler(pod).Compile(with(naming("Text", "a", "", "new"))), map[string]uint32{"/a": 503, "/b": 202})
	})
}

// BenchmarkEditWithLookups edits one of 1,000 objects, which then passes or panics.
func BenchmarkEditWithLookups(b *testing.B) {
	var text strings.Builder
	for i := range 1000 {
		text.WriteString(naming("Page", fmt.Sprint("p", i), kindText, "t"))
	}
	s, m := snapshotOf(b, text.String()+naming("Text", "t", "", "")), start(b, pagesSpec(b))
	lower := func() translators.Lowered {
		x := m.Begin()
		defer x.End()
		return x.Lower(s, nil)
	}
	lower()
	version := 0
	for name, reference := range map[string]string{"pass": "t", "panic": "boom"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				version++
				s = s.Derive(parse(b, inShop("example.com/v1", "Page", "p7", fmt.Sprintf("kind: %s, name: %s, version: %d", kindText, reference, version))), nil, nil)
				if failed := len(lower().Untranslated) == 1; failed != (name == "panic") {
					b.Fatalf("failed is %t", failed)
				}
			}
		})
	}
}
