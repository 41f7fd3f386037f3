package status

import (
	"context"
	"time"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

const (
	// countInterval is the time between two counts while the policies stay the same.
	countInterval = 10 * time.Second
	// countPause is the least time between two writes of a Policy's counts. An edit of the Policy ends it.
	countPause = 30 * time.Second
)

// policyStatus has the fields of a Policy's status other than its conditions. It is zero for a Policy that is not loaded.
type policyStatus struct {
	onDeny    string
	hasCounts bool
	counts    coverage.Counts
}

// addTo adds the fields to a merge patch, in which nil removes a field.
func (s policyStatus) addTo(status map[string]any) {
	status["onDeny"] = nil
	status["objects"] = nil
	if s.onDeny != "" {
		status["onDeny"] = s.onDeny
	}
	if s.hasCounts {
		status["objects"] = s.counts
	}
}

// countedPolicy is the status of one version of a Policy, and the time of its last change.
type countedPolicy struct {
	policyStatus
	uid, revision string
	changed       time.Time
}

// followPolicyCounts keeps the counts up to date until ctx ends. report is the last one that was applied.
func (w *Writer) followPolicyCounts(ctx context.Context, report coverage.Report) {
	counted := time.Now()
	for delay.Sleep(ctx, time.Second) {
		if w.latest.Load().Policies == report.Set && time.Since(counted) < countInterval {
			continue
		}
		report = w.options.Coverage.Report()
		counted = time.Now()
		w.setPolicyCounts(report, counted)
	}
}

// setPolicyCounts queues the Policies whose counts have changed and may be written again.
func (w *Writer) setPolicyCounts(report coverage.Report, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.policyCounts
	w.policyCounts = countedPolicies(report, now)
	outdated := map[snapshot.Ref]bool{}
	for ref := range before {
		outdated[ref] = true
	}
	for ref, next := range w.policyCounts {
		last := before[ref]
		isSameVersion := last.uid == next.uid && last.revision == next.revision
		needsNoWrite := last.policyStatus == next.policyStatus || now.Sub(last.changed) < countPause
		if isSameVersion && needsNoWrite {
			w.policyCounts[ref] = last
			delete(outdated, ref)
		} else {
			outdated[ref] = true
		}
	}
	if len(outdated) > 0 {
		w.refreshWanted()
		w.deriveOnly(*w.observed, outdated)
		w.wake()
	}
}

func countedPolicies(report coverage.Report, now time.Time) map[snapshot.Ref]countedPolicy {
	if report.Set == nil {
		return nil
	}
	all := map[snapshot.Ref]countedPolicy{}
	for _, p := range report.Set.Policies {
		// A Policy of --policies can have the name of one in the cluster.
		if p.Object == nil || p.Object.UID == "" || p.Object.GroupKind() != policy.KindPolicy {
			continue
		}
		one := countedPolicy{uid: p.Object.UID, revision: p.Revision, changed: now}
		one.onDeny = "remove"
		if p.Spec.KeepsLastGood() || p.Spec.OnDeny == "report" {
			one.onDeny = p.Spec.OnDeny
		}
		if c := report.Policies[p.ID].Counts(); c != nil {
			one.hasCounts = true
			one.counts = *c
		}
		all[p.Object.Ref] = one
	}
	return all
}

func (w *Writer) addPolicyCounts(outcomes map[snapshot.Ref]Outcome) {
	for ref, counted := range w.policyCounts {
		if out, ok := outcomes[ref]; ok && out.UID == counted.uid {
			out.policy = counted.policyStatus
			outcomes[ref] = out
		}
	}
}
