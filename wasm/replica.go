package wasm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/wasm/fault"
)

// SharedState is what other replicas need to run the same version of a module while its source does not provide that version.
type SharedState struct {
	// Data is one line of JSON followed by the module's bytes, or nil.
	Data []byte
	// Decided is the time of the last rollback, reset or rejection by a shadow run.
	Decided time.Time
}

// sharedVersion is the first line of SharedState.Data.
type sharedVersion struct {
	acceptedVersion
	Signature []byte `json:"signature,omitempty"`
}

// sharing is a module's state for Exchange. Host.mu guards it.
type sharing struct {
	decided time.Time
	// acceptedElsewhere is the Promotion.Revision of the stored version.
	acceptedElsewhere string
	// tried identifies the last attempt to switch to another replica's version. loading is set while it runs.
	tried   string
	loading bool
	// exported caches the encoded state that exportKey identifies.
	exported  []byte
	exportKey string
}

// recordDecision timestamps a decision so that it takes precedence over every known one, even if another replica's clock is ahead.
func (mh *moduleHistory) recordDecision() {
	mh.sharing.decided = slices.MaxFunc([]time.Time{mh.host.config.Now().Round(0), mh.sharing.decided.Add(1)}, time.Time.Compare)
}

func (s SharedState) decode() (v sharedVersion, binary []byte, ok bool) {
	header, binary, _ := bytes.Cut(s.Data, []byte("\n"))
	ok = json.Unmarshal(header, &v) == nil
	return v, binary, ok
}

// Seed makes another replica's version the accepted one of a module that this host has never run. Call it before the Apply that
// configures the module. Digest and signatures are verified as for the state directory.
func (h *Host) Seed(name string, stored SharedState) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, known := h.cache.accepted[name]; known || h.histories[name] != nil {
		return
	}
	if v, binary, ok := stored.decode(); ok && len(binary) > 0 && h.cache.store(DigestOf(binary), binary, v.Signature) == nil {
		h.cache.accepted[name] = v.acceptedVersion
	}
}

// Exchange applies the state that another replica has stored for a module, and returns this host's. A reset stays in the state for
// the duration of window.
func (h *Host) Exchange(name string, stored SharedState, window time.Duration) SharedState {
	h.mu.Lock()
	defer h.mu.Unlock()
	mh := h.histories[name]
	if mh == nil {
		return SharedState{}
	}
	s := &mh.sharing
	if !mh.busy || mh.retrying != nil {
		mh.adopt(stored)
	}
	failing := mh.specErr != nil || mh.retrying != nil || mh.candidate.err != nil
	// A new replica may be the first to find the registry unreachable.
	isRemote := mh.spec.Source != nil && mh.spec.Source.Remote()
	needed := failing || isRemote || mh.reviewsAgainstLive()
	switch {
	case mh.live == nil || s.loading || mh.busy && !failing:
		return stored
	case !needed && h.config.Now().Sub(s.decided) > window:
		s.exported, s.exportKey = nil, ""
		return SharedState{Decided: s.decided}
	}
	v := sharedVersion{acceptedVersion: h.cache.accepted[name]}
	header, _ := json.Marshal(v) // The settings of a live version are valid JSON.
	if key := fmt.Sprint(needed, string(header)); key != s.exportKey {
		var binary []byte
		if needed {
			binary, v.Signature = h.cache.load(mh.live.code.info.Digest)
			header, _ = json.Marshal(v)
		}
		s.exported, s.exportKey = slices.Concat(header, []byte("\n"), binary), key
	}
	return SharedState{s.exported, s.decided}
}

// reviewsAgainstLive reports whether a new replica needs the live version in order to hold a candidate.
func (mh *moduleHistory) reviewsAgainstLive() bool {
	return mh.host.config.ShareLive || mh.spec.Shadow.HoldWidening
}

// adopt applies another replica's rejections, and loads its version if the live one is missing or rejected.
func (mh *moduleHistory) adopt(stored SharedState) {
	h, s := mh.host, &mh.sharing
	v, binary, ok := stored.decode()
	if id := revision(v.Document.SHA256, v.Fingerprint); id != s.acceptedElsewhere {
		s.acceptedElsewhere = id
		if fault.IsTemporary(mh.candidate.err) { // The other replica may have accepted a version that is held here.
			mh.wake()
		}
	}
	if !ok || s.loading || stored.Decided.Before(s.decided) {
		return
	}
	if stored.Decided.After(s.decided) {
		s.decided = stored.Decided
		clear(mh.rejected)
		defer mh.wake()
		defer mh.persist()
	}
	mh.applyRejections(v.Rejected)
	live := mh.live
	if live != nil {
		digest := live.code.info.Digest
		_, rejected := mh.rejected[rejectionKey{digest: digest}]
		if !rejected || digest.String() == v.Document.SHA256 && bytes.Equal(live.fingerprint[:], v.Fingerprint) {
			return
		}
	}
	attempt := fmt.Sprint(v.Document.SHA256, v.Fingerprint, mh.since)
	if len(binary) == 0 || s.tried == attempt || mh.ctx.Err() != nil {
		return
	}
	s.tried, s.loading = attempt, true
	name := mh.spec.Name
	h.group.Go(func() { mh.replaceLive(name, live, v, binary) })
}

// replaceLive makes another replica's version live, unless the live version has changed from old in the meantime.
func (mh *moduleHistory) replaceLive(name string, old *module, v sharedVersion, binary []byte) {
	h := mh.host
	var m *module
	err := h.cache.store(DigestOf(binary), binary, v.Signature)
	if err == nil {
		m, err = h.loadAccepted(mh.ctx, name, v.acceptedVersion)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch mh.sharing.loading = false; {
	case err != nil:
		h.log.Warn("cannot use another replica's version of a Wasm module", "module", name, "error", err)
		return
	case mh.live != old || mh.ctx.Err() != nil:
		h.drop(m)
		return
	case old != nil:
		h.drop(old)
	}
	if len(mh.previous) > 0 && mh.previous[0].code == m.code && mh.previous[0].fingerprint == m.fingerprint { // The next rollback goes further back.
		h.drop(mh.previous[0])
		mh.previous = mh.previous[1:]
	}
	mh.live, mh.since, mh.watch = m, h.config.Now(), nil
	mh.acceptedSource = v.Source
	h.log.Info("switched to another replica's version of a Wasm module", "module", name, "digest", m.code.info.Digest.Short())
	mh.persist()
	mh.wake()
	h.publishSet()
}
