package wasm

import (
	"cmp"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	. "github.com/chancery-gateway/chancery/wasm/internal/assemble"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const (
	kindApp, kindGuard = "App.example.com", "Guard.example.com"
	officeQuery        = `{"kind":"Guard.example.com","namespace":"shop","name":"office"}`
	queryAt, bufferAt  = 4096, 8192
)

// ask is code that leaves the size of the answer on the stack.
func ask(query string) []byte {
	return Code(Const32(queryAt), Const32(int32(len(query))), Const32(bufferAt), Const32(4096), Call(0))
}

// lookupGuest logs the answer to a query, and traps on a request that contains "boom".
func lookupGuest(unit, query, response string) wasmtest.Guest {
	return wasmtest.Guest{
		Manifest: abi.Manifest{
			ABI: "1.1", Name: "test", Version: "1.0.0", Features: []string{abi.FeatureLookup}, Phases: []abi.Phase{abi.Lower},
			Reads: []string{kindApp, kindGuard}, Optional: abi.Kinds{Reads: []string{kindGuard}},
			Fields: map[string][]string{kindGuard: {"/spec"}}, Lower: map[string]abi.LowerOptions{kindApp: {Unit: unit}},
		},
		Prepare: func(m *Module) {
			m.Import(abi.HostModule, "lookup", []byte{I32, I32, I32, I32}, []byte{I32})
			m.Import(abi.HostModule, "log", []byte{I32, I32, I32}, nil)
			m.Data(queryAt, []byte(query))
		},
		Answer:    response,
		Translate: Code(Const32(1), Const32(bufferAt), ask(query), Call(1), wasmtest.Containing("boom", wasmtest.Trap, response)),
	}
}

func guardItems(value string) []abi.Item {
	if value == "" {
		return nil
	}
	return []abi.Item{{Kind: kindGuard, Namespace: "shop", Name: "office", ReadOnly: true, Value: []byte(value)}}
}

func appUnit(guard string, names ...string) Unit {
	var items []abi.Item
	for _, name := range names {
		items = append(items, abi.Item{Kind: kindApp, Namespace: "blog", Name: name, Value: []byte("{}")})
	}
	return Unit{Key: kindApp, Hash: HashItems(items), Items: func() []abi.Item { return items }, Lookup: lookupAmong(guardItems(guard))}
}

func loadGuest(t *testing.T, g wasmtest.Guest) *Set {
	t.Helper()
	h := newTestHost(t, nil)
	if s := applyOne(t, h, Spec{Name: "test", Source: &memorySource{module: g.Bytes()}, Grant: grantAll()}); s.Live == nil {
		t.Fatal(s.Candidate.Err)
	}
	set := h.Acquire()
	t.Cleanup(set.Release)
	return set
}

// guestCalls counts the calls of a lookupGuest by its log lines.
func guestCalls(s *Set) int64 {
	counts, _ := s.modules[0].stats.read()
	return counts.LogLines + counts.LogLost
}

func TestLookupObeysGrantAndLimits(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		query, want string
		grant       func(*Grant)
		code        []byte
	}{
		"declared fields":       {want: `"readOnly":true,"value":{"spec":1}}]`},
		"list":                  {query: `{"kind":"Guard.example.com","namespace":"shop"}`, want: "office"},
		"missing object":        {query: strings.Replace(officeQuery, "office", "other", 1), want: "[]"},
		"namespace not granted": {grant: func(g *Grant) { g.Namespaces = []string{"blog"} }, want: "[]"},
		"kind not granted":      {grant: func(g *Grant) { g.Reads = []string{kindApp} }, want: "[]"},
		"kind not declared":     {query: `{"kind":"Service"}`, want: fault.Scope.ID},
		"unknown member":        {query: `{"kind":"Guard.example.com","labels":{}}`, want: fault.Output.ID},
		"input limit":           {grant: func(g *Grant) { g.Limits.InputBytes = 200 }, want: fault.InputSize.ID},
		"fuel":                  {grant: func(g *Grant) { g.Limits.Fuel = fuelPerLookup }, code: ask(officeQuery), want: fault.Fuel.ID},
		"buffer outside memory": {code: Code(Const32(0), Const32(1), Const32(-1), Const32(9), Call(0)), want: "outside of memory"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g, spec := lookupGuest(abi.UnitObject, cmp.Or(c.query, officeQuery), ""), Spec{Grant: grantAll()}
			if c.code != nil {
				g.Translate = Code(c.code, Put(2), c.code, Put(2), wasmtest.Packed(0, 0))
			}
			if c.grant != nil {
				c.grant(&spec.Grant)
			}
			trial, err := Try(t.Context(), g.Bytes(), spec)
			if err != nil {
				t.Fatal(err)
			}
			defer trial.Close()
			items := append(appUnit("", "a").Items(), guardItems(`{"spec":1,"other":2}`)...)
			_, _, err = trial.Translate(t.Context(), abi.Lower, Unit{Key: kindApp, Items: func() []abi.Item { return items }})
			var got string
			if err != nil {
				got = codeOf(err) + " " + err.Error()
			} else {
				_, logs := trial.module.stats.read()
				got = logs[0].Text
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestOnlyAChangedAnswerRepeatsACall(t *testing.T) {
	t.Parallel()
	set := loadGuest(t, lookupGuest(abi.UnitObject, officeQuery, ""))
	for _, step := range []struct {
		name, guard, apps string
		calls             int64
	}{
		{"first run", "", "a b", 2},
		{"still missing", "", "a b", 0},
		{"appears", `{"spec":1}`, "a b", 2},
		{"undeclared field", `{"spec":1,"other":1}`, "a b", 0},
		{"new object", `{"spec":1}`, "a b c", 1},
		{"declared field", `{"spec":2}`, "a b c", 3},
		{"disappears", "", "a b c", 3},
	} {
		before := guestCalls(set)
		set.Run(t.Context(), abi.Lower, []Unit{appUnit(step.guard, strings.Fields(step.apps)...)})
		if got := guestCalls(set) - before; got != step.calls {
			t.Errorf("%s: %d calls, want %d", step.name, got, step.calls)
		}
	}
}

func TestCrashWithLookupsExcludesOneObject(t *testing.T) {
	t.Parallel()
	names := []string{"boom"}
	for i := range 99 {
		names = append(names, fmt.Sprint("c", i))
	}
	for unit, want := range map[string]struct{ calls, instances int }{abi.UnitObject: {101, 2}, abi.UnitNamespace: {14, 8}} {
		t.Run(unit, func(t *testing.T) {
			t.Parallel()
			set := loadGuest(t, lookupGuest(unit, officeQuery, ""))
			_, before := set.modules[0].pool.size()
			for range 2 { // The failure is cached.
				o := set.Run(t.Context(), abi.Lower, []Unit{appUnit("", names...)})[0]
				if len(o.Failures) > 0 || len(o.Excluded) != 1 || o.Excluded[0].Object.Name != "boom" {
					t.Fatal(o.Failures, o.Excluded)
				}
			}
			if _, after := set.modules[0].pool.size(); int(guestCalls(set)) != want.calls || after-before > want.instances {
				t.Errorf("%d calls and %d new instances, want %+v", guestCalls(set), after-before, want)
			}
		})
	}
}

func TestStoppedCallsOfOneTenantAreBounded(t *testing.T) {
	t.Parallel()
	g := lookupGuest(abi.UnitObject, officeQuery, "")
	g.Translate, g.Manifest.Limits.Fuel = wasmtest.Containing("boom", Loop(Br(0)), ""), 10_000
	set, most := loadGuest(t, g), maxStoppedCalls+runtime.GOMAXPROCS(0)
	var units []Unit
	add := func(tenant, name string) {
		u := appUnit("", name)
		u.Key, u.Tenant = kindApp+" "+name, tenant
		units = append(units, u)
	}
	for i := range 2 * most {
		add("blog", fmt.Sprint("boom", i))
	}
	add("blog", "valid")
	add("shop", "other")
	outcomes := set.Run(t.Context(), abi.Lower, units)
	if counts, _ := set.modules[0].stats.read(); int(counts.Calls) > most || outcomes[2*most+1].Blocked {
		t.Errorf("%d calls; the other tenant has %v", counts.Calls, outcomes[2*most+1].Failures)
	}
	for range most {
		outcomes = set.Run(t.Context(), abi.Lower, units)
	}
	if valid := outcomes[2*most]; len(valid.Failures)+len(valid.Excluded) > 0 {
		t.Errorf("later runs do not reach the valid object: %+v", valid)
	}
}

func TestErrorAboutLookedUpObjectFailsItsReaders(t *testing.T) {
	t.Parallel()
	set := loadGuest(t, lookupGuest(abi.UnitNamespace, officeQuery, `{"diagnostics":[{"severity":"error","message":"bad","item":`+officeQuery+`}]}`))
	got := ""
	for _, f := range set.Run(t.Context(), abi.Lower, []Unit{appUnit("{}", "a", "b")})[0].Findings {
		got += f.Item.Name + ": " + f.Message + "; "
	}
	if got != "a: Guard.example.com shop/office: bad; b: Guard.example.com shop/office: bad; " {
		t.Error(got)
	}
}

func TestInvalidModuleWithLookupsIsRejected(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*wasmtest.Guest){
		"call sdk.UseLookups":         func(g *wasmtest.Guest) { g.Prepare, g.Translate = nil, nil },
		`must include "lookup"`:       func(g *wasmtest.Guest) { g.Manifest.Features = nil },
		"needs a kind":                func(g *wasmtest.Guest) { g.Manifest.Lower = nil },
		"must be object or namespace": func(g *wasmtest.Guest) { g.Manifest.Lower[kindApp] = abi.LowerOptions{Unit: "kind"} },
		`must be "1.1"`:               func(g *wasmtest.Guest) { g.Manifest.ABI = "1.0" },
		"only in phase lower":         func(g *wasmtest.Guest) { g.Configure = Code(ask(officeQuery), Put(0), Const64(0)) },
		"Service cannot have a unit": func(g *wasmtest.Guest) {
			g.Manifest.Reads = append(g.Manifest.Reads, "Service")
			g.Manifest.Lower["Service"] = abi.LowerOptions{Unit: abi.UnitObject}
		},
		"two runs on one input differ": func(g *wasmtest.Guest) {
			g.Answer = `{"diagnostics":[{"severity":"info","message":"0"}]}`
			g.Translate = wasmtest.Counting(g.Answer, strings.Index(g.Answer, "0"))
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			g := lookupGuest(abi.UnitObject, officeQuery, "")
			change(&g)
			h := newTestHost(t, func(c *Config) { c.Sample = sampleOf(appUnit("", "a", "b")) })
			s := applyOne(t, h, Spec{Name: "test", Source: &memorySource{module: g.Bytes()}, Grant: grantAll()})
			if !strings.Contains(fmt.Sprint(s.Candidate.Err), want) {
				t.Error(s.Candidate.Err)
			}
		})
	}
}

func TestGuestLogReachesTheHostLogWithinItsLimit(t *testing.T) {
	var log strings.Builder
	var seconds atomic.Int64
	h := newTestHost(t, func(c *Config) {
		c.Logger = slog.New(slog.NewTextHandler(&log, nil))
		c.Now = func() time.Time { return time.Unix(seconds.Load(), 0) }
	})
	logging := lookupGuest(abi.UnitObject, `{"kind":"`+kindGuard+`"}`, "{}")
	applyOne(t, h, Spec{Name: "test", Source: &memorySource{module: logging.Bytes()}, Grant: grantAll()})
	set := h.Acquire()
	defer set.Release()
	for call := range 4 * forwardRate {
		seconds.Store(int64(call / (2 * forwardRate) * 60))
		set.Run(t.Context(), abi.Lower, []Unit{appUnit("", fmt.Sprint("app", call))})
	}
	for line, want := range map[string]int{`level=INFO msg="Wasm module log" module=test text=[]`: 2 * forwardRate, "dropping": 2} {
		if got := strings.Count(log.String(), line); got != want {
			t.Errorf("two minutes have %d lines with %q, want %d", got, line, want)
		}
	}
}
