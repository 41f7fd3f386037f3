package status

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/classes"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

var reportVersion = schema.GroupVersion{Group: "wgpolicyk8s.io", Version: "v1alpha2"}

const (
	clusterReportKind = "ClusterPolicyReport"
	// reportInterval batches changes. reportResync finds a newly installed CRD, retries failures and undoes edits by others.
	reportInterval = time.Second
	reportResync   = time.Minute
	// These limits keep a report below the API server's object size limit.
	maxReportResults = 500
	maxReportMessage = 300
)

// policyReport is the content of a PolicyReport or ClusterPolicyReport.
type policyReport struct {
	Summary struct {
		Fail int `json:"fail"`
		Warn int `json:"warn,omitzero"`
	} `json:"summary"`
	Results []policyResult `json:"results"`
}

type policyResult struct {
	Source     string              `json:"source"`
	Policy     string              `json:"policy"`
	Rule       string              `json:"rule"`
	Result     string              `json:"result"`
	Severity   string              `json:"severity,omitempty"`
	Message    string              `json:"message"`
	Resources  []map[string]string `json:"resources"`
	Properties map[string]string   `json:"properties"`
	// Timestamp is the time at which the result appeared or changed. Only withTimes sets it.
	Timestamp metav1.Timestamp `json:"timestamp,omitzero"`
}

// timedReport is a report whose times depend on its stored version, so that they outlast a leader.
type timedReport[T any] interface {
	withTimes(stored T, now time.Time) T
}

// withTimes returns a copy in which the unchanged results keep their stored time.
func (r policyReport) withTimes(stored policyReport, now time.Time) policyReport {
	times := map[string]int64{}
	for _, result := range stored.Results {
		seconds := result.Timestamp.Seconds
		result.Timestamp = metav1.Timestamp{}
		times[toJSON(result)] = seconds
	}
	r.Results = slices.Clone(r.Results)
	for i, result := range r.Results {
		r.Results[i].Timestamp.Seconds = cmp.Or(times[toJSON(result)], now.Unix())
	}
	return r
}

// policyReports returns the violations of served objects by namespace: the results of audit and dryrun policies, the denials that
// are only reported, and all violations of the objects of adopted classes, which get no status and no Event.
func policyReports(o Observation) map[string]policyReport {
	reports, severities := map[string]policyReport{}, reportSeverities(o.Policies)
	served := classes.Of(o.Result)
	for i := range o.Findings {
		d := &o.Findings[i]
		if !isViolation(d) {
			continue
		}
		object := o.Snapshot.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name)
		if object == nil || object.Root().UID == "" { // not an object of the cluster
			continue
		}
		if !isOnlyReported(d) && !served.IsAdopted(object) {
			continue
		}
		root := object.Root()
		report := reports[root.Namespace]
		result := "fail"
		if d.Code == engine.CodeWarned {
			result = "warn"
			report.Summary.Warn++
		} else {
			report.Summary.Fail++
		}
		if len(report.Results) < maxReportResults {
			policy, rule := d.Policy, d.Rule.String()
			if policy == "" { // a Tenant's grant
				policy = "tenancy"
				rule = d.Code.ID
			}
			report.Results = append(report.Results, policyResult{
				Source: "chancery", Policy: policy, Rule: rule, Result: result, Message: fmt.Sprintf("%.*s", maxReportMessage, d.Message),
				Resources: []map[string]string{objectReference(root)}, Properties: map[string]string{"object": d.Object.String(), "field": d.Path},
				Severity: severities[d.Policy],
			})
		}
		reports[root.Namespace] = report
	}
	return reports
}

// isViolation reports whether a diagnostic is about a violation of a policy or of a Tenant's grant.
func isViolation(d *snapshot.Diagnostic) bool {
	if d.Policy == "" {
		return d.Code.Class == snapshot.Forbidden
	}
	return coverage.OutcomeOf(d) > coverage.Waived
}

// isOnlyReported reports whether Chancery serves the object in spite of the violation, and that is meant for a PolicyReport.
func isOnlyReported(d *snapshot.Diagnostic) bool {
	keepsServing := d.Code == engine.CodeDenied && d.KeepServing
	return keepsServing || d.Code == engine.CodeDryRun
}

// reportSeverities returns the severities by policy ID. It leaves out those for which the CRD would reject the whole report.
func reportSeverities(set *engine.Set) map[string]string {
	if set == nil {
		return nil
	}
	severities := map[string]string{}
	for _, p := range set.Policies {
		switch p.Meta.Severity {
		case "critical", "high", "medium", "low", "info":
			severities[p.ID] = p.Meta.Severity
		}
	}
	return severities
}

func objectReference(o *snapshot.Object) map[string]string {
	return map[string]string{"apiVersion": o.APIVersion, "kind": o.Kind, "namespace": o.Namespace, "name": o.Name, "uid": o.UID}
}

// writePolicyReports keeps the reports up to date until ctx ends. Call it on the leader, after the first observation.
func (w *Writer) writePolicyReports(ctx context.Context) {
	var last map[string]policyReport
	var synced time.Time
	for delay.Sleep(ctx, reportInterval) {
		wanted := policyReports(*w.latest.Load())
		if reflect.DeepEqual(wanted, last) && time.Since(synced) < reportResync {
			continue
		}
		last, synced = wanted, time.Now()
		err := errors.Join(syncReports(ctx, w, "PolicyReport", reportVersion.WithResource("policyreports"), wanted),
			syncReports(ctx, w, clusterReportKind, reportVersion.WithResource("clusterpolicyreports"), wanted))
		if err != nil && len(wanted) > 0 && ctx.Err() == nil {
			w.options.Log.Warn("cannot write PolicyReports", "error", err)
		}
	}
}

// reportName is unique to the installation.
func (w *Writer) reportName() string {
	return fmt.Sprintf("chancery-%.4x", sha256.Sum256([]byte(w.options.Namespace+"/"+w.options.ID)))
}

// syncReports creates, updates and deletes the installation's reports of one kind. It does nothing without the CRD.
func syncReports[T any](ctx context.Context, w *Writer, kind string, resource schema.GroupVersionResource, wanted map[string]T) error {
	client, name, namespaced := w.client.Resource(resource), w.reportName(), kind != clusterReportKind
	own := metav1.ListOptions{FieldSelector: "metadata.name=" + name}
	list, err := client.List(ctx, own)
	if apierrors.IsForbidden(err) && namespaced { // an installation for a single namespace
		list, err = client.Namespace(w.options.Namespace).List(ctx, own)
	}
	if _, needed := wanted[""]; apierrors.IsNotFound(err) || err != nil && !namespaced && !needed {
		return nil
	}
	if err != nil {
		return err
	}
	current := map[string]T{}
	for _, item := range list.Items {
		var stored T
		if _, ok := wanted[item.GetNamespace()]; !ok {
			err = errors.Join(err, client.Namespace(item.GetNamespace()).Delete(ctx, name, metav1.DeleteOptions{}))
		} else if json.Unmarshal([]byte(toJSON(item.Object)), &stored) == nil {
			current[item.GetNamespace()] = stored
		}
	}
	for namespace, report := range wanted {
		if (namespace != "") != namespaced {
			continue
		}
		stored, exists := current[namespace]
		if timed, ok := any(report).(timedReport[T]); ok {
			report = timed.withTimes(stored, time.Now())
		}
		if !exists || toJSON(stored) != toJSON(report) {
			applyErr := applyReport(ctx, client.Namespace(namespace), resource.GroupVersion().WithKind(kind), name, report)
			err = errors.Join(err, applyErr)
		}
	}
	return err
}

func applyReport(ctx context.Context, client dynamic.ResourceInterface, kind schema.GroupVersionKind, name string, report any) error {
	o := &unstructured.Unstructured{Object: normalize(report).(map[string]any)}
	o.SetGroupVersionKind(kind)
	o.SetName(name)
	o.SetLabels(map[string]string{"app.kubernetes.io/managed-by": "chancery"})
	_, err := client.Apply(ctx, name, o, metav1.ApplyOptions{FieldManager: "chancery", Force: true})
	return err
}
