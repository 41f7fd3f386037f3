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
		l.enqueue(record{Audit: "admission", Time: formatTime(time.Now()), User: a.User, Operation: a.Operation, DryRun: a.DryRun,
			Object: a.Ref.String(), Hash: hashOf(a.Object), Verdict: a.Verdict, Findings: findings})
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
	l.enqueue(record{Audit: "change", Time: formatTime(e.Time), Operation: e.Operation, Object: e.Ref.String(), Hash: hashOf(e.Object)})
}

// hashOf returns "" for a Secret, whose hash would let a reader test guesses of a password. o may be nil.
func hashOf(o *snapshot.Object) string {
	if o == nil || o.GroupKind() == snapshot.KindSecret {
		return ""
	}
	return o.Hash.String()
}
