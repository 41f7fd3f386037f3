package status

import (
	"fmt"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
)

func TestPolicyCountsFollowEditsWithAPause(t *testing.T) {
	t.Parallel()
	route := func(name string, timeout int) string {
		return fmt.Sprintf("Mapping app/%s hostname: a.test, prefix: /%[1]s/, service: web, timeout_ms: %d", name, timeout)
	}
	for stage, field := range map[string]string{"route": "route", "admission": "object.spec"} {
		for _, onDeny := range []string{"remove", "keepLastGood", "report"} {
			t.Run(stage+"/"+onDeny, func(t *testing.T) {
				t.Parallel()
				const rego = "# METADATA\n# custom: {onDeny: %s}\npackage chancery.%s.p\ndeny contains \"slow\" if input.%s.timeout_ms > 5"
				policy := fmt.Sprintf("Policy default/p match: {kinds: [Mapping]}, rego: %q", fmt.Sprintf(rego, onDeny, stage, field))
				cluster := newObserver(t, platform...)
				cluster.put(policy, route("a", 1), "Service app/web ports: [{port: 80}]")
				ref := cluster.decode(policy).Ref
				w := newDeriver()
				for _, step := range []struct {
					second     int64
					edit, want string
					writes     int
				}{
					{0, route("b", 1), `{"matched":2,"failing":0,"waived":0,"skipped":0}`, 1},
					{29, route("b", 9), `{"matched":2,"failing":0,"waived":0,"skipped":0}`, 0},
					{30, route("a", 2), `{"matched":2,"failing":1,"waived":0,"skipped":0}`, 1},
					{70, route("a", 3), `{"matched":2,"failing":1,"waived":0,"skipped":0}`, 0},
					{71, route("b", 1), `{"matched":2,"failing":0,"waived":0,"skipped":0}`, 1},
					{110, route("c", 9), `{"matched":3,"failing":1,"waived":0,"skipped":0}`, 1},
					{111, policy + ", points: [cli]", "null", 1},
				} {
					cluster.put(step.edit)
					o := cluster.observe()
					w.refreshed(o)
					clear(w.pending)
					work := coverage.AdmitterOf(o.Result).Counts()
					evaluations := work.Evaluated.Load() + work.Routes.Load()
					before := w.wanted[ref]

					w.setPolicyCounts(coverage.Of(o.Result, o.Findings), time.Unix(step.second, 0))
					status := map[string]any{}
					w.wanted[ref].policy.addTo(status)
					if toJSON(status["objects"]) != step.want || status["onDeny"] != onDeny || len(w.pending) != step.writes {
						t.Errorf("%+v: got %v, and writes of %v", step, status, w.pending)
					}
					before.policy = w.wanted[ref].policy
					if before != w.wanted[ref] || work.Evaluated.Load()+work.Routes.Load() != evaluations {
						t.Errorf("%+v: counting has changed a condition or evaluated a policy", step)
					}
				}
			})
		}
	}
}

func TestReportResultsHaveTheTimeOfTheirLastChange(t *testing.T) {
	t.Parallel()
	report := func(second string) policyReport {
		return policyReport{Results: []policyResult{{Message: "same"}, {Message: second}}}
	}
	stored := report("old").withTimes(policyReport{}, time.Unix(10, 0))
	got := report("new").withTimes(stored, time.Unix(20, 0)).Results
	if got[0].Timestamp.Seconds != 10 || got[1].Timestamp.Seconds != 20 {
		t.Errorf("got %s", toJSON(got))
	}
}
