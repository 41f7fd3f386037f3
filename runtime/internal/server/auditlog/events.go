package auditlog

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/snapshot"
)

// The values of Admission.Verdict.
const (
	Allowed = "allowed"
	Denied  = "denied"
	// Skipped means that the object is admitted without a check that could have rejected it.
	Skipped = "skipped"
)

// Admission is a request that the webhook has reviewed.
type Admission struct {
	User, Operation string
	DryRun          bool
	Ref             snapshot.Ref
	// Removes is set for the request that starts the object's deletion, or that takes it out of the installation.
	Removes bool
	// Object is nil if it cannot be decoded.
	Object   *snapshot.Object
	Verdict  string
	Findings []Finding
}

// Finding is a diagnostic without its message, because a rule can quote a credential.
type Finding struct {
	Code      string `json:"code"`
	Policy    string `json:"policy,omitzero"`
	Revision  string `json:"revision,omitzero"`
	Exception string `json:"exception,omitzero"`
}

// RecordAdmission queues the record of a review, and returns the auditAnnotations for its response.
func (l *Log) RecordAdmission(a Admission) map[string]string {
	var findings []json.RawMessage
	for _, f := range a.Findings {
		findings = append(findings, encodeAbridged(f))
	}
	// Flux repeats a dry run of each object at every sync. After a denied one, it sends no other request.
	if !a.DryRun || a.Verdict == Denied {
		r := record{Audit: "admission", Time: formatTime(time.Now()), User: a.User, Operation: a.Operation, DryRun: a.DryRun,
			Object: a.Ref.String(), Removes: a.Removes, Verdict: a.Verdict, Findings: findings}
		r.identify(a.Object)
		l.enqueue(r)
	}
	annotations := map[string]string{"verdict": a.Verdict}
	if len(findings) == 0 {
		return annotations
	}
	first := batches(findings)[0]
	annotations["findings"] = string(encode(first))
	if len(first) < len(findings) {
		annotations["omitted-findings"] = strconv.Itoa(len(findings) - len(first))
	}
	return annotations
}

// RecordEdit implements recent.Recorder.
func (l *Log) RecordEdit(e recent.Edit) {
	if raisesOnlyGeneration(e.Previous, e.Object) { // No user has requested an update, and the deletion gets its record later.
		return
	}
	r := record{Audit: "change", Time: formatTime(e.Time), Operation: e.Operation, Object: e.Ref.String()}
	r.identify(e.Object)
	l.enqueue(r)
}
