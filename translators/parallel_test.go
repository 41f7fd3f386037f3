package translators_test

import (
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

//test:race
func TestOutputDoesNotDependOnCores(t *testing.T) {
	const hosts = 200
	docs := append(benchDocuments(1000, hosts, false), benchPolicy(10, 1), benchPolicy(500, 1),
		`{"apiVersion":"getambassador.io/v3alpha1","kind":"Module","metadata":{"name":"ambassador"},"spec":{"config":{"gzip":{"enabled":true}}}}`,
		strings.Replace(benchMapping(1005, hosts, false, 1), `"timeout_ms"`, `"error_response_overrides":[{"on_status_code":404,"body":{"text_format":"x"}}],"timeout_ms"`, 1),
		benchMapping(1006, hosts, true, 1), serviceJSON("a", "s0"), gatewayBenchRoute(0, 0))
	frame, _ := parse(t, "in.json", gatewayFrame)
	s := snapshot.Empty().Derive(append(decodeAll(t, docs), frame...), nil, nil)
	edited := s.Derive(decodeAll(t, []string{benchMapping(7, hosts, false, 1)}), nil, nil)
	compile := func(cores int) []*translators.Result {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cores))
		c := newCompiler()
		return []*translators.Result{c.Compile(s), c.Compile(edited)}
	}
	toValidate := func(r *translators.Result) (ids []uint64) {
		for _, u := range r.Changed {
			ids = append(ids, u.ID)
		}
		slices.Sort(ids)
		return ids
	}
	parallel := compile(8)
	for i, want := range compile(1) {
		got := parallel[i]
		if !reflect.DeepEqual(want.Resources, got.Resources) || !reflect.DeepEqual(want.Diagnostics, got.Diagnostics) || want.Counts != got.Counts {
			t.Errorf("compile %d differs: %+v on one core, %+v on eight", i, want.Counts, got.Counts)
		}
		if !slices.Equal(toValidate(want), toValidate(got)) {
			t.Errorf("compile %d gives the validator different units: %d on one core, %d on eight", i, len(want.Changed), len(got.Changed))
		}
	}
}
