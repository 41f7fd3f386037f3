package envoy

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// TestInvalidFilters checks that a chain is served without an invalid optional filter, and omitted if an access filter is invalid. The
// diagnostic is on the filter's own objects, and Envoy's rejection of the filter removes it from every chain.
func TestInvalidFilters(t *testing.T) {
	origin := ir.Origin{Group: snapshot.EmissaryGroup, Kind: "Module", Namespace: "app", Name: "ambassador"}
	for _, c := range []struct {
		name         string
		filter       *ir.Filter
		envoyRejects bool // Envoy rejects the filter
		served       bool
	}{
		{"a loop", &ir.Filter{Name: ir.FilterLua, Config: &ir.Lua{Script: "while true do end"}}, false, true},
		{"a loop in what answers", &ir.Filter{Name: ir.FilterLua, Config: &ir.Lua{Script: "while true do end function envoy_on_request(h) h:respond({}, '') end"}}, false, false},
		{"refused", &ir.Filter{Name: ir.FilterLua, Config: &ir.Lua{Script: "function f("}}, true, true},
		{"refused compressor", &ir.Filter{Name: ir.FilterCompressor, Config: &ir.Compressor{ContentTypes: []string{"a/b"}}}, true, true},
		{"unknown", &ir.Filter{Name: "unknown"}, false, false},
	} {
		prog := small()
		c.filter.Origins = []ir.Origin{origin}
		chains := 0
		for _, l := range prog.Listeners {
			for _, chain := range l.Chains {
				if chain.HTTP != nil {
					chain.HTTP.Filters = append(chain.HTTP.Filters, c.filter)
					chains++
				}
			}
		}
		e := NewEmitter(Options{})
		out := e.Emit(prog)
		if c.envoyRejects {
			rejected := map[*ir.Unit]string{}
			for _, u := range out.Changed {
				if u.Kind == ir.UnitExtension {
					rejected[u] = "no such thing"
				}
			}
			if len(rejected) != 1 || chains == 0 {
				t.Fatalf("%s: %d units of the filter for %d chains", c.name, len(rejected), chains)
			}
			e.Refuse(rejected)
			out = e.Emit(prog)
		}
		reported := slices.ContainsFunc(out.Diagnostics, func(d snapshot.Diagnostic) bool {
			return d.Object == origin && d.Severity == snapshot.Error && strings.HasPrefix(d.Message, "HTTP filter ")
		})
		kept := false
		for _, r := range out.Resources[ir.TypeListener] {
			kept = kept || strings.Contains(string(r.Value), c.filter.Name)
		}
		if served := len(out.Resources[ir.TypeListener]) == len(prog.Listeners); served != c.served || reported != c.served || kept {
			t.Errorf("%s: served %v, want %v; reported on the filter %v; kept %v: %v", c.name, served, c.served, reported, kept, out.Diagnostics)
		}
		if again := e.Emit(prog); again.Emitted != 0 || !slices.EqualFunc(again.Diagnostics, out.Diagnostics, func(a, b snapshot.Diagnostic) bool { return a.Message == b.Message && a.Object == b.Object }) {
			t.Errorf("%s: emitted again %d, %v", c.name, again.Emitted, again.Diagnostics)
		}
	}
}

func TestInvalidAccessLogKeepsTheChain(t *testing.T) {
	for format, byEnvoy := range map[string]bool{"%REQ(a": false, "%REQ(a?b?c)%": true} {
		prog := small()
		settings := &ir.HTTPSettings{MergeSlashes: true, Origins: from("Module", "ambassador"), AccessLogs: []ir.AccessLog{{Type: "file", Path: "/dev/null", Format: format}}}
		for _, c := range prog.Listeners[0].Chains {
			if c.HTTP != nil {
				c.HTTP.Settings = settings
			}
		}
		e := NewEmitter(Options{})
		out := e.Emit(prog)
		rejected := map[*ir.Unit]string{}
		for _, u := range out.Changed {
			if strings.Contains(string(u.Value), format) {
				rejected[u] = "invalid format"
			}
		}
		if len(rejected) > 0 != byEnvoy {
			t.Fatalf("%s: %d units have the format", format, len(rejected))
		}
		e.Refuse(rejected)
		got := e.Emit(prog)
		if ds := snapshot.SortDiagnostics(got.Diagnostics); len(ds) != 1 || ds[0].Object != settings.Origins[0] || !strings.HasPrefix(ds[0].Message, "access log ") {
			t.Errorf("%s: diagnostics %v", format, ds)
		}
		settings.AccessLogs = nil
		name := prog.Listeners[0].Name
		if l := ir.Find(got.Resources[ir.TypeListener], name); l == nil || l.Version != ir.Find(NewEmitter(Options{}).Emit(prog).Resources[ir.TypeListener], name).Version {
			t.Errorf("%s: the listener differs from one without the log", format)
		}
	}
}
