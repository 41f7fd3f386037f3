package evaluate

import (
	"bytes"
	"cmp"
	"maps"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Shared passes the previous versions of a Fallback to the admission stage, and exchanges fallbacks with other replicas. A version
// from another replica is only a candidate: it goes through the same policies, validation and access check as a local one. The zero
// value is ready to use, and a nil Shared shares nothing.
type Shared struct {
	local    atomic.Pointer[lastGood]
	imported atomic.Pointer[importedRecords]
	exported atomic.Pointer[exportedRecords]
}

type importedRecords struct {
	encoded map[string][]byte
	records map[snapshot.Ref]*fallbackRecord
	lost    map[binding]*lostTarget
	history *policies.History
	// revision increases with each import that needs a new evaluation.
	revision int
}

type exportedRecords struct {
	encoded func() map[string][]byte
	// revision is that of the import that was evaluated.
	revision int
}

var noRecords = &importedRecords{}

func (s *Shared) current() *importedRecords {
	if s == nil {
		return noRecords
	}
	return cmp.Or(s.imported.Load(), noRecords)
}

func (s *Shared) state() *lastGood {
	if s == nil {
		return nil
	}
	return s.local.Load()
}

func (s *Shared) history() *policies.History { return s.current().history }

// wasServed implements translators.Options.WasServed.
func (s *Shared) wasServed(ref snapshot.Ref) bool {
	state := s.state()
	return state != nil && served(state.admitted, ref) != nil
}

// lastAdmitted implements policies.Options.Previous. A shared record takes precedence, so that replicas agree.
func (s *Shared) lastAdmitted(o *snapshot.Object) *snapshot.Object {
	if r := s.current().records[o.Ref]; r != nil && r.describes(o) && (r.Withdrawn || r.admitted != nil) {
		return r.admitted
	}
	if local := s.local.Load(); local != nil {
		return served(local.admitted, o.Ref)
	}
	return nil
}

// Exchange imports the stored records and returns this replica's. If reevaluate is set, the caller must evaluate its snapshot
// again; until then, Exchange returns the stored records. Calls must not overlap.
func (s *Shared) Exchange(stored map[string][]byte) (own map[string][]byte, reevaluate bool) {
	in, out := s.current(), s.exported.Load()
	if out != nil {
		own = out.encoded()
	}
	if !maps.EqualFunc(stored, in.encoded, bytes.Equal) {
		in = &importedRecords{encoded: stored, records: map[snapshot.Ref]*fallbackRecord{}, lost: map[binding]*lostTarget{}, history: in.history, revision: in.revision}
		for name, data := range stored {
			if l := decodeLostTarget(data); l != nil {
				in.lost[l.binding] = l
			} else if r := decodeRecord(data); r != nil {
				in.records[r.Object] = r
			} else {
				continue
			}
			reevaluate = reevaluate || !bytes.Equal(data, own[name])
		}
		if history := policyHistory(in.records); !reflect.DeepEqual(history, in.history) {
			in.history = history
		}
		if reevaluate {
			in.revision++
		}
		s.imported.Store(in)
	}
	if out == nil || out.revision != in.revision {
		return stored, reevaluate
	}
	return own, false
}

// policyHistory returns the part of the records that the admission stage needs, or nil.
func policyHistory(records map[snapshot.Ref]*fallbackRecord) *policies.History {
	h := &policies.History{Admitted: map[snapshot.Ref]string{}, Accepted: map[string]*snapshot.Object{}}
	for ref, r := range records {
		if r.Admitted != "" {
			h.Admitted[ref] = r.Admitted
		}
		if _, hash, _ := strings.Cut(r.Rejected, "/"); r.previous != nil && configuresEvaluation(ref) {
			h.Accepted[hash] = r.previous
		}
	}
	if len(h.Admitted)+len(h.Accepted) == 0 {
		return nil
	}
	return h
}

// previousOf returns the last known good version of a readable object, or nil.
func (f *Fallback) previousOf(o *snapshot.Object) *snapshot.Object {
	if r := f.shared.records[o.Ref]; r != nil && !r.obsolete.Load() && r.previous != nil && r.Rejected == fingerprint(o) {
		return r.previous
	}
	return get(f.accepted.Load(), o.Ref)
}

// adopt applies the shared record for the rejected version, if there is one. It reports whether the candidates changed.
func (f *Fallback) adopt(in *round, x *rejection) (changed bool) {
	r := f.shared.records[x.ref]
	if r == nil || r.obsolete.Load() || r.Rejected != x.fingerprint() {
		return false
	}
	switch {
	case r.Dropped && x.previous == nil && x.tooOpen == "":
		x.droppedElsewhere = true
		x.optional = x.optional || x.class == snapshot.Invalid
	case r.previous != nil && r.previous.Hash != hashOf(x.previous) && !x.vetoed[r.previous.Hash]:
		// The fingerprint of an unreadable embedded object has no UID.
		if root := get(in.given, r.previous.Root().Ref); root == nil || root.UID == r.previous.Root().UID {
			x.previous, x.previousFailed, x.optional, changed = r.previous, false, false, true
			x.drafts, x.withheldCopy = nil, nil // Both use the previous version.
			x.unserved = r.Unserved
		}
	}
	if r.Withdrawn && x.previous != nil {
		x.vetoed[x.previous.Hash] = true
	}
	return changed
}

// retire stops using the record of a rejection that has ended, even if the leader fails to remove it.
func (f *Fallback) retire(x *rejection) {
	if r := f.shared.records[x.ref]; r != nil && x.written != nil && r.Rejected == fingerprint(x.written) {
		r.obsolete.Store(true)
	}
}

// export offers the fallbacks of a final round to other replicas.
func (f *Fallback) export(in *round) {
	if f.options.Shared == nil {
		return
	}
	records := map[snapshot.Ref]*fallbackRecord{}
	for _, d := range in.given.Findings() {
		if d.Object.Name == "" && d.Code.Class == snapshot.Unresolved { // The kind cannot be listed, so its objects may still exist.
			for ref, r := range f.shared.records {
				if ref.GroupKind() == d.Object.GroupKind() {
					records[ref] = r
				}
			}
		}
	}
	for _, x := range f.rejections {
		if r := in.record(x); r != nil {
			records[x.ref] = r
		}
	}
	for rejected, kept := range in.admission().Kept {
		r := records[kept.Ref]
		switch {
		case r != nil:
		case configuresEvaluation(kept.Ref):
			r = &fallbackRecord{Object: kept.Ref, Rejected: fingerprint(rejected), previous: kept}
		default: // generated by a Wasm module, or served without validation
			r = &fallbackRecord{Object: kept.Ref, Rejected: fingerprint(rejected)}
		}
		if !configuresEvaluation(kept.Ref) {
			r = r.withAdmitted(kept)
		}
		records[kept.Ref] = r
	}
	lost := f.access.outliving.lost
	f.options.Shared.exported.Store(&exportedRecords{revision: f.shared.revision, encoded: sync.OnceValue(func() map[string][]byte {
		encoded := map[string][]byte{}
		for _, r := range records {
			if data := r.encode(); data != nil {
				encoded[recordName(r.Object)] = data
			}
		}
		for _, l := range lost {
			encoded[l.name()] = l.encode()
		}
		return encoded
	})})
}

// record describes the fallback of x. It returns nil if a replica without history reaches the same result.
func (in *round) record(x *rejection) *fallbackRecord {
	r := &fallbackRecord{Object: x.ref}
	switch admitted := served(in.admission().Objects, x.ref); {
	case x.previous == nil:
		r.Dropped = x.action == drop && x.optional
	case x.vetoed[x.previous.Hash]:
		r.previous, r.Withdrawn = x.previous, true
	case x.class == snapshot.Denied && x.action != drop && admitted != nil:
		r.previous, r.Admitted = x.previous, admitted.Hash.String()
	case x.class == snapshot.Unreadable, x.class == snapshot.Invalid && x.previous.Hash != x.version.hash:
		r.previous, r.Unserved = x.previous, admitted == nil
	}
	if r.previous == nil && !r.Dropped {
		return nil
	}
	if r.Rejected = x.fingerprint(); r.Rejected == "" {
		return nil
	}
	return r
}
