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

// sharing is guarded by the host's mutex.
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

// decide records a decision that takes precedence over every known one, even if another replica's clock is ahead.
func (l *line) decide() {
	l.sharing.decided = slices.MaxFunc([]time.Time{l.host.config.Now().Round(0), l.sharing.decided.Add(1)}, time.Time.Compare)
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
	if _, known := h.cache.accepted[name]; known || h.lines[name] != nil {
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
	l := h.lines[name]
	if l == nil {
		return SharedState{}
	}
	s := &l.sharing
	if !l.busy || l.retrying != nil {
		l.follow(stored)
	}
	failing := l.specErr != nil || l.retrying != nil || l.candidate.err != nil
	needed := failing || h.config.ShareLive
	switch {
	case l.live == nil || s.loading || l.busy && !failing:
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
			binary, v.Signature = h.cache.load(l.live.code.info.Digest)
			header, _ = json.Marshal(v)
		}
		s.exported, s.exportKey = slices.Concat(header, []byte("\n"), binary), key
	}
	return SharedState{s.exported, s.decided}
}

// follow takes over another replica's rejections, and its version if the live one is missing or rejected. It requires the mutex.
func (l *line) follow(stored SharedState) {
	h, s := l.host, &l.sharing
	v, binary, ok := stored.decode()
	if id := revision(v.Document.SHA256, v.Fingerprint); id != s.acceptedElsewhere {
		s.acceptedElsewhere = id
		if h.config.ShareLive && fault.IsTemporary(l.candidate.err) {
			l.poke()
		}
	}
	if !ok || s.loading || stored.Decided.Before(s.decided) {
		return
	}
	if stored.Decided.After(s.decided) {
		s.decided = stored.Decided
		clear(l.refused)
		defer l.poke()
		defer l.persist()
	}
	l.applyRejections(v.Rejected)
	live := l.live
	if live != nil {
		digest := live.code.info.Digest
		_, rejected := l.refused[refusedKey{digest: digest}]
		if !rejected || digest.String() == v.Document.SHA256 && bytes.Equal(live.print[:], v.Fingerprint) {
			return
		}
	}
	attempt := fmt.Sprint(v.Document.SHA256, v.Fingerprint, l.since)
	if len(binary) == 0 || s.tried == attempt || l.ctx.Err() != nil {
		return
	}
	s.tried, s.loading = attempt, true
	name := l.spec.Name
	h.group.Go(func() { l.replaceLive(name, live, v, binary) })
}

// replaceLive makes another replica's version live, unless the live one is no longer old.
func (l *line) replaceLive(name string, old *module, v sharedVersion, binary []byte) {
	h := l.host
	var m *module
	err := h.cache.store(DigestOf(binary), binary, v.Signature)
	if err == nil {
		m, err = h.loadAccepted(l.ctx, name, v.acceptedVersion)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch l.sharing.loading = false; {
	case err != nil:
		h.log.Warn("cannot use another replica's version of a Wasm module", "module", name, "error", err)
		return
	case l.live != old || l.ctx.Err() != nil:
		h.drop(m)
		return
	case old != nil:
		h.drop(old)
	}
	if len(l.kept) > 0 && l.kept[0].code == m.code && l.kept[0].print == m.print { // The next rollback goes further back.
		h.drop(l.kept[0])
		l.kept = l.kept[1:]
	}
	l.live, l.since, l.watching = m, h.config.Now(), nil
	h.log.Info("switched to another replica's version of a Wasm module", "module", name, "digest", m.code.info.Digest.Short())
	l.persist()
	l.poke()
	h.rebuild()
}
