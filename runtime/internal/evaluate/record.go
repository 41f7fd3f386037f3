package evaluate

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"sync/atomic"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// fallbackRecord is one replica's fallback for one rejected version of an object. Its JSON form is stored in the cluster,
// and in the state directory without Rejected.
type fallbackRecord struct {
	Object snapshot.Ref `json:"object"`
	// Rejected is the fingerprint of the only version that the record applies to.
	Rejected string `json:"rejected"`
	// Previous is the last known good version. Even if it is not served, it determines which requests are closed. If it is
	// embedded, the objects that carry it come first.
	Previous []storedObject `json:"previous,omitempty"`
	// Admitted is the hash of the version that the admission stage passes on for a denied object. Mutated is that version, in the
	// same form as Previous, if it differs from Previous.
	Admitted string         `json:"admitted,omitempty"`
	Mutated  []storedObject `json:"mutated,omitempty"`
	// Withdrawn means that the previous version is too open. Dropped means that the object is new and breaks shared configuration.
	Withdrawn bool `json:"withdrawn,omitempty"`
	Dropped   bool `json:"dropped,omitempty"`
	// Unserved means that no version of the object is admitted.
	Unserved bool `json:"unserved,omitempty"`

	// admitted is nil if the record has only the hash.
	previous, admitted *snapshot.Object
	// obsolete is set in an imported record once the object has changed. A Secret has no generation, so its fingerprint can recur later.
	obsolete *atomic.Bool
}

type storedObject struct {
	// APIVersion is the version before conversion.
	APIVersion string          `json:"apiVersion"`
	JSON       json.RawMessage `json:"json"`
}

func recordName(ref snapshot.Ref) string {
	return path.Join(ref.Namespace, ref.Kind+"."+ref.Group+"_"+ref.Name)
}

func (r fallbackRecord) withAdmitted(o *snapshot.Object) *fallbackRecord {
	r.admitted, r.Admitted = o, o.Hash.String()
	return &r
}

// describes reports whether o is the rejected version of an imported record, or the previous version that replaces it.
func (r *fallbackRecord) describes(o *snapshot.Object) bool {
	return !r.obsolete.Load() && (r.Rejected == fingerprint(o) || r.previous != nil && fingerprint(r.previous) == fingerprint(o))
}

// encode returns nil if the previous version is of a kind that is not stored.
func (r fallbackRecord) encode() []byte {
	if r.Previous = encodeWithParents(r.previous); r.Previous == nil && r.previous != nil {
		return nil
	}
	if r.Mutated = nil; hashOf(r.admitted) != hashOf(r.previous) {
		r.Mutated = encodeWithParents(r.admitted)
	}
	data, _ := json.Marshal(r) // The objects are valid JSON.
	return data
}

func encodeWithParents(o *snapshot.Object) (chain []storedObject) {
	for ; o != nil; o = o.Parent {
		data, err := text(o)
		if err != nil || data == nil {
			return nil
		}
		chain = slices.Insert(chain, 0, storedObject{o.APIVersion, data})
	}
	return chain
}

// decodeRecord returns nil if this build cannot read the record.
func decodeRecord(data []byte) *fallbackRecord {
	r := &fallbackRecord{obsolete: new(atomic.Bool)}
	if json.Unmarshal(data, r) != nil {
		return nil
	}
	r.previous, r.admitted = decodeWithParents(r.Previous, r.Object), decodeWithParents(r.Mutated, r.Object)
	if r.previous == nil && r.Previous != nil || r.admitted == nil && r.Mutated != nil {
		return nil
	}
	if r.previous != nil && r.Admitted == r.previous.Hash.String() {
		r.admitted = r.previous
	}
	return r
}

// decodeWithParents returns nil unless the chain ends with a readable object of this name.
func decodeWithParents(chain []storedObject, ref snapshot.Ref) (last *snapshot.Object) {
	for _, stored := range chain {
		o, _ := api.Decode(stored.JSON, snapshot.Source{}, nil)
		if o == nil {
			return nil
		}
		o.APIVersion, o.Parent, last = stored.APIVersion, last, o
	}
	if last == nil || last.Ref != ref {
		return nil
	}
	return last
}

// fingerprint identifies a version in every replica. It covers the UID, so it never matches a recreated object.
func fingerprint(o *snapshot.Object) string { return o.Root().UID + "/" + o.Hash.String() }

// fingerprint returns "" if nothing is known about the rejected version.
func (x *rejection) fingerprint() string {
	switch {
	case x.version.cause != nil && x.version.cause.Document != "":
		document := []byte(x.version.cause.Document)
		var object map[string]any
		if json.Unmarshal(document, &object) == nil {
			metadata, _ := object["metadata"].(map[string]any) // A status update changes these fields.
			delete(metadata, "resourceVersion")
			delete(metadata, "managedFields")
			document, _ = json.Marshal(object)
		}
		return fmt.Sprintf("%.16x", sha256.Sum256(document))
	case x.version.cause == nil && x.written != nil:
		return fingerprint(x.written)
	}
	return ""
}
