package server

import (
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/decision"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
)

// PolicyMetrics collects the metrics of the active policies on each scrape.
type PolicyMetrics struct {
	set        func() *engine.Set
	log        *decision.Log
	exceptions func() []*api.Exception
	coverage   *coverage.Live
}

var (
	descPolicySet         = prometheus.NewDesc("chancery_policy_set_info", "Active policies. The value is always 1.", []string{"digest", "profile"}, nil)
	descPolicyEvaluations = prometheus.NewDesc("chancery_policy_evaluations_total", "Policy decisions, evaluated or read from the cache.", []string{"policy", "tenant", "how"}, nil)
	descPolicySeconds     = prometheus.NewDesc("chancery_policy_seconds_total", "Total evaluation time. Policies that are evaluated together share the time.", []string{"policy", "tenant"}, nil)
	descPolicyLatency     = prometheus.NewDesc("chancery_policy_evaluation_seconds", "Duration of individually timed evaluations, which include a sample and all slow evaluations.", []string{"policy", "tenant"}, nil)
	descPolicyResults     = prometheus.NewDesc("chancery_policy_results_total", "Results returned by policy rules.", []string{"policy", "tenant", "result"}, nil)
	descPolicyHit         = prometheus.NewDesc("chancery_policy_last_hit_timestamp_seconds", "Time of a rule's last result. Absent if the rule has returned none.", []string{"policy", "tenant"}, nil)
	descPolicyBroken      = prometheus.NewDesc("chancery_policy_out_of_order", "1 if the policy is invalid or quarantined.", []string{"policy", "tenant"}, nil)
	descExceptionExpiry   = prometheus.NewDesc("chancery_policy_exception_expiry_timestamp_seconds", "Time at which a PolicyException expires.", []string{"exception", "policy"}, nil)
	descPolicyObjects     = prometheus.NewDesc("chancery_policy_objects",
		"Objects of a policy, by state: matched, failing, waived or skipped. Matched includes the others. Absent if the gateway does not evaluate the policy.",
		[]string{"policy", "tenant", "state"}, nil)
	descPolicyUnevaluated = prometheus.NewDesc("chancery_policy_unevaluated_objects",
		"Objects for which the policy's evaluation currently fails or exceeds its deadline.", []string{"policy", "tenant"}, nil)
	descPolicyLog = prometheus.NewDesc("chancery_policy_log_transitions_total", "Decision changes submitted to the decision log.", []string{"outcome"}, nil)
)

// Describe implements prometheus.Collector.
func (m *PolicyMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descPolicySet, descPolicyEvaluations, descPolicySeconds, descPolicyLatency, descPolicyResults, descPolicyHit, descPolicyBroken, descPolicyObjects, descPolicyUnevaluated, descExceptionExpiry, descPolicyLog} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *PolicyMetrics) Collect(out chan<- prometheus.Metric) {
	if m.log != nil {
		written, dropped := m.log.Counts()
		out <- prometheus.MustNewConstMetric(descPolicyLog, prometheus.CounterValue, float64(written), "written")
		out <- prometheus.MustNewConstMetric(descPolicyLog, prometheus.CounterValue, float64(dropped), "dropped")
	}
	s := m.set()
	if s == nil {
		return
	}
	out <- prometheus.MustNewConstMetric(descPolicySet, prometheus.GaugeValue, 1, s.Digest, engine.ProfileDigest())
	// --policies and the cluster can have exceptions of the same name, and a repeated series would fail the scrape.
	expiries := map[[2]string]int64{}
	for _, x := range m.exceptions() {
		labels := [2]string{x.Object.Namespace + "/" + x.Object.Name, x.Spec.Policy}
		expiries[labels] = max(expiries[labels], x.Expiry.Unix())
	}
	for labels, at := range expiries {
		out <- prometheus.MustNewConstMetric(descExceptionExpiry, prometheus.GaugeValue, float64(at), labels[:]...)
	}
	covered := m.coverage.Report().Policies
	for _, p := range s.Policies {
		if c := covered[p.ID].Counts(); c != nil {
			for state, count := range map[string]int{"matched": c.Matched, "failing": c.Failing, "waived": c.Waived, "skipped": c.Skipped} {
				out <- prometheus.MustNewConstMetric(descPolicyObjects, prometheus.GaugeValue, float64(count), p.ID, p.Tenant, state)
			}
		}
		out <- prometheus.MustNewConstMetric(descPolicyUnevaluated, prometheus.GaugeValue, float64(covered[p.ID].Unevaluated()), p.ID, p.Tenant)
		n := p.Stats
		out <- prometheus.MustNewConstMetric(descPolicyEvaluations, prometheus.CounterValue, float64(n.Evaluations.Load()), p.ID, p.Tenant, "evaluated")
		out <- prometheus.MustNewConstMetric(descPolicyEvaluations, prometheus.CounterValue, float64(n.Remembered.Load()), p.ID, p.Tenant, "remembered")
		out <- prometheus.MustNewConstMetric(descPolicySeconds, prometheus.CounterValue, float64(n.Nanos.Load())/1e9, p.ID, p.Tenant)
		buckets, all := map[float64]uint64{}, uint64(0)
		for i := range n.Times {
			all += uint64(n.Times[i].Load())
			if i < len(engine.Bounds) {
				buckets[engine.Bounds[i].Seconds()] = all
			}
		}
		out <- prometheus.MustNewConstHistogram(descPolicyLatency, all, float64(n.Measured.Load())/1e9, buckets, p.ID, p.Tenant)
		for result, count := range map[string]int64{"deny": n.Denials.Load(), "warn": n.Warnings.Load(), "mutate": n.Mutations.Load(), "resolve": n.Resolved.Load(), "error": n.Errors.Load(), "timeout": n.Timeouts.Load()} {
			out <- prometheus.MustNewConstMetric(descPolicyResults, prometheus.CounterValue, float64(count), p.ID, p.Tenant, result)
		}
		if at := n.LastHit.Load(); at > 0 {
			out <- prometheus.MustNewConstMetric(descPolicyHit, prometheus.GaugeValue, float64(at), p.ID, p.Tenant)
		}
		broken := 0.0
		if p.Broken != nil || p.Quarantined() {
			broken = 1
		}
		out <- prometheus.MustNewConstMetric(descPolicyBroken, prometheus.GaugeValue, broken, p.ID, p.Tenant)
	}
}

func (srv *process) exceptions() []*api.Exception {
	if admitter := srv.admitter.Load(); admitter != nil {
		return admitter.Exceptions()
	}
	return nil
}

// decisionLog opens the decision log. It returns a nil log without --policy-log.
func (srv *process) decisionLog() (log *decision.Log, closeLog func(), err error) {
	if srv.Settings.PolicyLog == "" {
		return nil, func() {}, nil
	}
	f, err := os.OpenFile(srv.Settings.PolicyLog, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o640)
	if err != nil {
		return nil, nil, cli.Usage("--policy-log: %w", err)
	}
	log = decision.New(f, 4096, load.List(srv.Settings.PolicyLogMask))
	return log, func() {
		// An unread pipe, such as /dev/stderr, must not block the exit. A regular file takes no deadline, and needs none.
		_ = f.SetWriteDeadline(time.Now().Add(2 * time.Second))
		log.Close()
		f.Close()
	}, nil
}
