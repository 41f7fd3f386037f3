package lastgood

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"sync/atomic"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Record is one replica's fallback for one rejected version of an object.
type Record struct {
	Object snapshot.Ref
	// Rejected is the fingerprint of the only version that the record applies to. It is empty in the state directory.
	Rejected string
	// Previous is the last known good version, or nil. Even if it is not served, it determines which requests are closed.
	Previous *snapshot.Object
	// Admitted is the version that the admission stage passes on for a denied object. A record may have only its hash.
	Admitted     *snapshot.Object
	AdmittedHash string
	// Withdrawn means that the previous version is too open.
	Withdrawn bool
	// Dropped means that the object is new and breaks shared configuration.
	Dropped bool
	// Unserved means that no version of the object is admitted.
	Unserved bool

	// obsolete is set in an imported record by Imported.Retire.
	obsolete *atomic.Bool
}

// storedRecord is the JSON form of a Record. Object must stay first: see recordPrefix.
type storedRecord struct {
	Object   snapshot.Ref `json:"object"`
	Rejected string       `json:"rejected"`
	// Previous ends with the object. If that is embedded, the objects that carry it come first.
	Previous     []storedObject `json:"previous,omitempty"`
	AdmittedHash string         `json:"admitted,omitempty"`
	// Mutated is the admitted version in the same form, if it differs from Previous.
	Mutated   []storedObject `json:"mutated,omitempty"`
	Withdrawn bool           `json:"withdrawn,omitempty"`
	Dropped   bool           `json:"dropped,omitempty"`
	Unserved  bool           `json:"unserved,omitempty"`
}

// Fingerprint identifies a version in every replica. It covers the UID, so it never matches a recreated object.
func Fingerprint(o *snapshot.Object) string { return o.Root().UID + "/" + o.Hash.String() }

// DocumentFingerprint is Fingerprint for the text of an unreadable object.
func DocumentFingerprint(text string) string {
	document := []byte(text)
	var fields map[string]any
	if json.Unmarshal(document, &fields) == nil {
		metadata, _ := fields["metadata"].(map[string]any) // A status update changes these fields.
		delete(metadata, "resourceVersion")
		delete(metadata, "managedFields")
		document, _ = json.Marshal(fields) // decoded from JSON
	}
	return fmt.Sprintf("%.16x", sha256.Sum256(document))
}

// describes reports whether o is the rejected version, or the previous version that replaces it.
func (r *Record) describes(o *snapshot.Object) bool {
	isPrevious := r.Previous != nil && Fingerprint(r.Previous) == Fingerprint(o)
	return isPrevious || r.Rejected == Fingerprint(o)
}

// encode returns nil if the previous version is of a kind that is not stored.
func (r *Record) encode() []byte {
	stored := storedRecord{
		Object: r.Object, Rejected: r.Rejected, Previous: encodeWithParents(r.Previous), AdmittedHash: r.AdmittedHash,
		Withdrawn: r.Withdrawn, Dropped: r.Dropped, Unserved: r.Unserved,
	}
	if r.Previous != nil && stored.Previous == nil {
		return nil
	}
	if object.Hash(r.Admitted) != object.Hash(r.Previous) {
		stored.Mutated = encodeWithParents(r.Admitted)
	}
	data, _ := json.Marshal(stored) // The objects are valid JSON.
	return data
}

// decodeRecord returns nil if this build cannot read the record.
func decodeRecord(data []byte) *Record {
	var stored storedRecord
	if json.Unmarshal(data, &stored) != nil {
		return nil
	}
	r := &Record{
		Object: stored.Object, Rejected: stored.Rejected, AdmittedHash: stored.AdmittedHash,
		Withdrawn: stored.Withdrawn, Dropped: stored.Dropped, Unserved: stored.Unserved,
		Previous: decodeWithParents(stored.Previous, stored.Object),
		Admitted: decodeWithParents(stored.Mutated, stored.Object),
		obsolete: new(atomic.Bool),
	}
	lostPrevious := stored.Previous != nil && r.Previous == nil
	lostAdmitted := stored.Mutated != nil && r.Admitted == nil
	if lostPrevious || lostAdmitted {
		return nil
	}
	if r.Previous != nil && r.AdmittedHash == r.Previous.Hash.String() {
		r.Admitted = r.Previous
	}
	return r
}
