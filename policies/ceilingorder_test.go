package policies

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// mergeResultOf returns an enforced result. An empty answer stands for a failure.
func mergeResultOf(t *testing.T, id, answer string) mergeResult {
	t.Helper()
	r := mergeResult{by: &decidingRule{policy: &engine.Policy{ID: id}}, isActive: true}
	if answer == "" {
		r.failure = &engine.Failure{}
	} else if err := json.Unmarshal([]byte(answer), &r.answer); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestLaterResultAddsNumbersUnlessTheFirstDecidesEverything(t *testing.T) {
	t.Parallel()
	const retries, ceiling = `{"fields": {"spec.retry_policy": "min"}}`, `{"fields": {"spec.timeout_ms": "parent-ceiling"}}`
	for name, c := range map[string]struct {
		first, later string
		boundsOnly   bool
		want         merge.Strategy
	}{
		"another field":               {retries, ceiling, false, merge.ParentCeiling},
		"failure":                     {"", ceiling, false, ""},
		"default":                     {`{"default": "last-wins"}`, ceiling, false, ""},
		"rejection":                   {`{"reject": [{"id": "a"}]}`, ceiling, false, ""},
		"require-equal cannot reject": {retries, `{"fields": {"spec.timeout_ms": "require-equal"}}`, false, merge.FirstWins},
		"floor without the parent":    {retries, `{"fields": {"spec.timeout_ms": "parent-floor"}}`, true, merge.ParentFloor},
		"fields with an empty reject": {retries, `{"reject": [], "fields": {"spec.timeout_ms": "min"}}`, false, merge.Min},
	} {
		t.Run(name, func(t *testing.T) {
			later := mergeResultOf(t, "later", c.later)
			later.boundsOnly = c.boundsOnly
			var got merge.Strategy
			for _, r := range planDefaults([]mergeResult{mergeResultOf(t, "first", c.first), later}).added {
				got = r.answer.Fields["spec.timeout_ms"]
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestResultSelectsTheInheritedOrTheOwnNumber(t *testing.T) {
	t.Parallel()
	parent, child := &snapshot.Object{Ref: snapshot.Ref{Kind: "Module", Name: "a"}}, &snapshot.Object{Ref: snapshot.Ref{Kind: "HTTPRoute", Name: "b"}}
	for answer, want := range map[string]int64{
		`{"reject": [{"id": "HTTPRoute/b"}]}`:                1,
		`{"winner": "Module/a"}`:                             1,
		`{"winner": "HTTPRoute/b"}`:                          2,
		`{"reject": [{"id": "Module/a"}], "default": "min"}`: 2,
	} {
		got, failure := mergeNumbers(mergeResultOf(t, "p", answer).answer, parent, child, map[string]int64{"n": 1}, map[string]int64{"n": 2})
		if failure != nil || got["n"] != want {
			t.Errorf("%s: got %v, %v, want %d", answer, got, failure, want)
		}
	}
}

func TestOnlyALimitOfABreakerBoundsATCPMapping(t *testing.T) {
	t.Parallel()
	for answer, want := range map[string]bool{
		"": false,
		`{"fields": {"spec.timeout_ms": "parent-ceiling"}}`:                       false,
		`{"fields": {"spec.circuit_breakers.max_connections": "parent-ceiling"}}`: true,
	} {
		if got := boundsBreakers(mergeResultOf(t, "p", answer).answer); got != want {
			t.Errorf("%s: got %t", answer, got)
		}
	}
}

func TestCeilingOnAnUnknownFieldLimitsNothingUnlessItDecidesMore(t *testing.T) {
	t.Parallel()
	for rest, want := range map[string]int{"": 1, `, "winner": "a"`: 0, `, "default": "min"`: 0, `, "reject": [{"id": "a"}]`: 0} {
		if got := unknownFields(mergeResultOf(t, "p", `{"fields": {"spec.timeout": "parent-ceiling"}`+rest+"}").answer); len(got) != want {
			t.Errorf("%s: got %q", rest, got)
		}
	}
}

func TestDefaultsIgnoreNullsAndNumbersThatAreNotLimits(t *testing.T) {
	t.Parallel()
	const config = `{"cluster_request_timeout_ms": -1, "cluster_idle_timeout_ms": 1.5, "keepalive": {"probes": 3}, "cors": null, "defaults": {"stats_name": null}}`
	d := readDefaults(&snapshot.Object{Raw: []byte(`{"spec": {"config": ` + config + "}}")})
	if got, want := slices.Sorted(maps.Keys(d.fields)), []string{"cluster_idle_timeout_ms", "keepalive", "timeout_ms"}; !slices.Equal(got, want) {
		t.Errorf("got the fields %q, want %q", got, want)
	}
	if got := flattenNumbers(d.fields); !maps.Equal(got, map[string]int64{"keepalive.probes": 3}) {
		t.Errorf("got the numbers %v", got)
	}
	if got := readDefaults(nil).fields; len(got) > 0 {
		t.Errorf("got %v without a Module resource", got)
	}
}

func TestMessagesUseTheFieldNamesOfTheRoutesAPI(t *testing.T) {
	t.Parallel()
	module := &snapshot.Object{Ref: snapshot.Ref{Kind: "Module", Name: "a"}}
	mapping := &snapshot.Object{Ref: snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: "Mapping"}}
	if got, want := describeBound(module, mapping, "timeout_ms", 1, 2), "timeout_ms is 1 instead of 2, as Module/a sets"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := fieldName(&snapshot.Object{}, "bypass_auth"), "the exemption from the AuthService"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCeilingsApplyOnlyToRoutesOfSourceObjects(t *testing.T) {
	t.Parallel()
	source := &snapshot.Object{Raw: []byte("{}")}
	for name, c := range map[string]struct {
		origin    *snapshot.Object
		own, want bool
	}{"written": {source, false, true}, "synthesized": {&snapshot.Object{}, false, false}, "probe": {source, true, false}} {
		if got := forwardsForObject(&ir.RouteFragment{Origin: c.origin, Route: &ir.Route{Forward: &ir.Forward{}, Own: c.own}}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
