package supply

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// SharedState is what other replicas need to enforce the same revision while a source fails or a rollback is active.
type SharedState struct {
	// Data is empty if the sources alone determine the revision. It can hold the credentials in source URLs.
	Data string
	// Decided is the time at which an operator last started or ended a rollback.
	Decided time.Time
}

// sharedRecord is the content of SharedState.Data.
type sharedRecord struct {
	// Accepted and Chosen are digests. Chosen is empty without a rollback.
	Accepted string `json:"accepted"`
	Chosen   string `json:"chosen,omitempty"`
	// Contents holds the revisions that the sources no longer provide, by digest.
	Contents map[string][]content `json:"contents,omitempty"`
	Highest  map[string]string    `json:"highest,omitempty"`
}

// sharing is guarded by Watcher.mu.
type sharing struct {
	failing bool // a source is unusable, or its revision was rejected
	decided time.Time

	imported SharedState
	// acceptedElsewhere is the digest of the accepted revision in imported. It needs no review, so that replicas agree.
	acceptedElsewhere string
	// pending is the decoded import until it has been applied. resumed is set once it has been tried as the accepted revision.
	pending *sharedRecord
	resumed bool
	// exported caches the encoded record that exportKey identifies.
	exported, exportKey string
}

// Exchange takes the state that another replica has stored, which Run then applies, and returns this watcher's. The end of a
// rollback stays in the state for the duration of window.
func (w *Watcher) Exchange(stored SharedState, window time.Duration) SharedState {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &w.sharing
	if w.receive(stored); !w.Ready() || s.pending != nil && s.pending.Accepted == w.accepted.Digest {
		return stored
	}
	// A new pod needs the accepted revision in order to review the one in its sources.
	needed := s.failing || w.review != nil
	if !needed && w.record.Chosen == "" && time.Since(s.decided) > window {
		return SharedState{Decided: s.decided}
	}
	if key := fmt.Sprint(w.accepted.Digest, w.record.Chosen, needed); key != s.exportKey {
		record := sharedRecord{Accepted: w.accepted.Digest, Chosen: w.record.Chosen, Contents: map[string][]content{}, Highest: w.record.Highest}
		for _, r := range w.record.Revisions {
			if r.Digest == record.Chosen || r.Digest == record.Accepted && needed {
				record.Contents[r.Digest] = r.sources
			}
		}
		data, _ := json.Marshal(record) // It has only strings and bytes.
		s.exported, s.exportKey = string(data), key
	}
	return SharedState{s.exported, s.decided}
}

func (w *Watcher) receive(stored SharedState) {
	s := &w.sharing
	if stored.Data == s.imported.Data && stored.Decided.Equal(s.imported.Decided) {
		return
	}
	if s.imported, s.pending, s.resumed, s.acceptedElsewhere = stored, nil, false, ""; stored.Data == "" {
		return
	}
	if err := json.Unmarshal([]byte(stored.Data), &s.pending); err != nil {
		w.log.Warn("ignoring the policy revision of another replica", "error", err)
		s.pending = nil
	}
	if s.pending != nil {
		s.acceptedElsewhere = s.pending.Accepted
	}
}

// addShared adds a revision of the pending record to the history, as the oldest. Its signatures are verified when it is used.
func (w *Watcher) addShared(digest string) {
	sources := w.sharing.pending.Contents[digest]
	if sources == nil || !hexadecimal.MatchString(digest) || slices.ContainsFunc(w.record.Revisions, func(r *Revision) bool { return r.Digest == digest }) {
		return
	}
	r := &Revision{Digest: digest, Taken: time.Now().UTC(), sources: sources}
	for _, c := range sources {
		r.Bundle = strings.TrimSpace(r.Bundle + " " + c.Revision)
	}
	w.record.Revisions = slices.Insert(w.record.Revisions, 0, r)
}

// resumeShared gives a watcher without an accepted revision that of another replica. It reports whether the sources must be read again.
func (w *Watcher) resumeShared() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &w.sharing
	if w.accepted != nil || s.resumed || s.pending == nil || len(w.sources) == 0 {
		return false
	}
	s.resumed = true
	w.addShared(s.pending.Accepted)
	for _, source := range w.sources {
		source.order.highest = cmp.Or(source.order.highest, s.pending.Highest[source.name()])
		source.etag, source.stamp, source.notBefore = "", "", time.Time{}
	}
	w.resume(w.sources[0].key)
	return true
}

// followRollback applies another replica's decision as soon as this watcher has the revision that it was about. It reports
// whether Current changed.
func (w *Watcher) followRollback() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &w.sharing
	if s.pending == nil || w.accepted == nil || s.pending.Accepted != w.accepted.Digest {
		return false
	}
	defer func() { s.pending = nil }()
	// A record without a rollback ends a local one only if it is newer.
	chosen, order := s.pending.Chosen, s.imported.Decided.Compare(s.decided)
	if order < 0 || order == 0 && chosen == "" {
		return false
	}
	if s.decided = s.imported.Decided; chosen == w.record.Chosen {
		return false
	}
	w.addShared(chosen)
	if err := w.rollback(cmp.Or(chosen, w.accepted.Digest)); err != nil {
		w.log.Warn("cannot apply the policy rollback of another replica", "error", err)
		return false
	}
	w.store.save(w.record)
	return true
}
