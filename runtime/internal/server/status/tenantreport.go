package status

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/teamview"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/podinput"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxReportPause bounds the time by which an expensive computation of TenantReports delays the next.
const maxReportPause = 10 * time.Second

// grants returns the active tenants, or nil.
func (o Observation) grants() *tenancy.Grants {
	if o.Result == nil {
		return nil
	}
	return o.Result.Intermediate.Grants
}

// installation describes the writer in its reports.
func (w *Writer) installation() tenantreport.Installation {
	self := tenantreport.Installation{ID: w.options.ID, Namespace: w.options.Namespace, Settings: w.options.Settings}
	self.Policies = w.options.HasPolicySources
	if w.options.PodTranslators != nil {
		self.Settings = map[string]string{podinput.ReportKey: podinput.ForTenants(w.options.PodTranslators())}
		maps.Copy(self.Settings, w.options.Settings)
	}
	return self
}

// writeTenantReports keeps the reports up to date until ctx ends. Call it on the leader, after the first observation.
func (w *Writer) writeTenantReports(ctx context.Context) {
	var builder teamview.Builder
	var observed *Observation
	var addresses map[snapshot.Ref][]string
	var last map[string]tenantreport.Report
	var synced time.Time
	elected := time.Now()
	pause := reportInterval
	for delay.Sleep(ctx, pause) {
		wanted := last
		started := time.Now()
		o := w.latest.Load()
		// A load balancer gets its address without a new observation.
		current, isPending := w.gatewayAddresses(o)
		if isPending && time.Since(elected) < maxReportPause { // A new leader would remove the addresses, and then add them again.
			continue
		}
		if o != observed || !maps.EqualFunc(current, addresses, slices.Equal) {
			observed = o
			addresses = current
			// All parts come from one observation. With separate schedules, one edit would write a report twice.
			wanted = tenantreport.Build(o.Snapshot, o.grants(), w.installation(), w.options.PlatformNamespaces...)
			builder.Complete(wanted, teamview.Input{ID: w.options.ID, Result: o.Result, Policies: o.Policies, Addresses: addresses,
				Findings: o.Findings, Exceptions: o.Exceptions})
		}
		// In a large cluster with constant edits, computing the reports takes about a tenth of a core.
		pause = max(reportInterval, min(9*time.Since(started), maxReportPause))
		if reflect.DeepEqual(wanted, last) && time.Since(synced) < reportResync {
			continue
		}
		last, synced = wanted, time.Now()
		err := syncReports(ctx, w, tenantreport.Kind, tenantreport.Resource, wanted)
		if err != nil && len(wanted) > 0 && ctx.Err() == nil {
			w.options.Log.Warn("cannot write TenantReports", "error", err)
		}
	}
}

// gatewayAddresses returns the addresses for the status of each Gateway, or nil if there are no tenants. isPending means that a
// Gateway's Service has not been reconciled yet.
func (w *Writer) gatewayAddresses(o *Observation) (all map[snapshot.Ref][]string, isPending bool) {
	if o.grants() == nil {
		return nil, false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	all = map[snapshot.Ref][]string{}
	for gateway := range o.Snapshot.List(api.KindGateway) {
		s := serving.FindStatus(o.Statuses, gateway.Ref)
		if s == nil {
			continue
		}
		outcomes := map[snapshot.Ref]Outcome{s.Object: {Status: s, Addresses: w.addresses}}
		w.addClusterState(outcomes, []*ir.Status{s})
		outcome, isKnown := outcomes[s.Object]
		if !isKnown {
			isPending = true
			continue
		}
		for _, address := range (composer{want: outcome}).addresses() {
			all[s.Object] = append(all[s.Object], address["value"])
		}
	}
	return all, isPending
}
