package wasm

import (
	"context"
	"crypto/sha256"
	"errors"
	"time"

	"github.com/chancery-gateway/chancery/wasm/fault"
)

// Stage is a step in loading a candidate.
type Stage string

// The stages, in order.
const (
	StageFetch    Stage = "fetch"
	StageVerify   Stage = "verify"
	StageInspect  Stage = "inspect"
	StageCompile  Stage = "compile"
	StageSelfTest Stage = "self_test"
	StageShadow   Stage = "shadow"
	StagePromoted Stage = "promoted"
)

// moduleHistory tracks one configured module over time: its live version, its previous versions and its current candidate. It holds
// a reference to live and to each element of previous.
//
// host, ctx, cancel and wakeups never change. Host.mu guards the other fields. The methods require Host.mu, except for run,
// loadOnce, restore, review and replaceLive, which acquire it.
type moduleHistory struct {
	host        *Host
	spec        Spec
	fingerprint [sha256.Size]byte
	ctx         context.Context
	cancel      context.CancelFunc
	wakeups     chan struct{}

	configured bool // spec is valid
	optional   bool // the configuration may be served without the module
	specErr    error
	live       *module
	since      time.Time
	previous   []*module // newest first
	candidate  candidate
	// acceptedSource names the source of the last promotion, or is "" if that is unknown.
	acceptedSource string
	// retrying is the failed candidate while the next attempt runs, so that its error stays visible.
	retrying *candidate
	rejected map[rejectionKey]rejection
	watch    *watchPeriod
	sharing  sharing
	busy     bool // an attempt is running or has been requested
}

// candidate is the progress of the most recent attempt to load a version.
type candidate struct {
	digest  *Digest
	version string
	stage   Stage
	err     error
	since   time.Time
	retryAt time.Time
	shadow  *ShadowReport
	signers []string
}

// rejectionKey identifies a rejected candidate. It includes the signature's hash, because the same bytes may be accepted with
// another signature. A rolled-back version is rejected with any signature, so its key has a zero hash.
type rejectionKey struct {
	digest    Digest
	signature [sha256.Size]byte
}

// rejection caches the failure of a candidate, so that it is not loaded again for the same spec.
type rejection struct {
	stage   Stage
	version string
	err     error
	shadow  *ShadowReport
}

func newModuleHistory(h *Host, s Spec) *moduleHistory {
	mh := &moduleHistory{host: h, spec: s, wakeups: make(chan struct{}, 1), rejected: map[rejectionKey]rejection{}}
	mh.ctx, mh.cancel = context.WithCancel(h.ctx)
	return mh
}

func (mh *moduleHistory) start() {
	mh.busy = true
	mh.host.group.Go(mh.run)
}

// update applies a valid spec.
func (mh *moduleHistory) update(s Spec) {
	fingerprint, originChanged := specFingerprint(&s), s.Origin != mh.spec.Origin
	if sameRegistry(mh.spec.Source, s.Source) {
		s.Source = mh.spec.Source // Keep the registry client's cache.
	}
	mh.spec = s
	if fingerprint != mh.fingerprint {
		mh.fingerprint, mh.configured, mh.retrying = fingerprint, true, nil
		clear(mh.rejected)
		mh.applyRejections(mh.host.cache.accepted[s.Name].Rejected)
		mh.candidate = candidate{stage: StageFetch, since: mh.host.config.Now()}
		mh.wake()
	} else if !originChanged {
		return
	}
	mh.persist()
}

// wake requests a new attempt.
func (mh *moduleHistory) wake() {
	mh.busy = true
	select {
	case mh.wakeups <- struct{}{}:
	default:
	}
}

// takeModules removes all versions from the history. The caller must drop their references.
func (mh *moduleHistory) takeModules() []*module {
	out := mh.previous
	if mh.live != nil {
		out = append(out, mh.live)
	}
	mh.live, mh.previous, mh.watch = nil, nil, nil
	return out
}

// run is the module's goroutine. It starts an attempt when it is woken, after an exponential backoff if the last failure was
// temporary, and otherwise at the poll interval.
func (mh *moduleHistory) run() {
	mh.restore()
	pause := time.Duration(0)
	for {
		err := mh.loadOnce()
		var timer <-chan time.Time
		mh.host.mu.Lock()
		mh.host.cache.repeatWrites()
		if mh.busy = len(mh.wakeups) > 0; fault.IsTemporary(err) {
			pause = min(max(2*pause, mh.host.config.backoff), maxBackoff)
			if mh.live == nil && !mh.optional {
				pause = min(pause, maxBackoffMissing)
			}
			if e, _ := errors.AsType[*fault.Error](err); !e.Until.IsZero() {
				pause = min(pause, e.Until.Sub(mh.host.config.Now()))
			}
			mh.candidate.retryAt = mh.host.config.Now().Add(pause)
			timer = time.After(pause)
		} else if pause = 0; mh.host.config.Poll > 0 {
			timer = time.After(mh.host.config.Poll)
		}
		mh.host.mu.Unlock()
		select {
		case <-mh.ctx.Done():
			return
		case <-mh.wakeups:
			pause = 0
		case <-timer:
		}
	}
}

// loadOnce loads one candidate from the source, and promotes it or records its failure.
func (mh *moduleHistory) loadOnce() error {
	h := mh.host
	h.mu.Lock()
	spec, fingerprint, configured := mh.spec, mh.fingerprint, mh.configured
	if mh.candidate.err != nil {
		mh.retrying = new(mh.candidate)
	}
	select {
	case <-mh.wakeups: // this attempt satisfies the request
		mh.busy = true
	default:
	}
	h.mu.Unlock()
	if !configured {
		return nil
	}
	a := &attempt{history: mh, spec: spec, fingerprint: fingerprint}
	m, err := a.load(mh.ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.removeUnreachable(a.digest)
	mh.retrying = nil
	if mh.fingerprint != fingerprint || mh.ctx.Err() != nil {
		if m != nil {
			h.drop(m)
		}
		return fault.Retry(fault.Canceled, "the configuration changed during loading")
	}
	if err != nil {
		mh.candidate.err = err
		if a.alreadyRejected || fault.IsTemporary(err) || a.info == nil && a.digest == (Digest{}) {
			return err
		}
		mh.reject(rejectionKey{a.digest, a.signature}, rejection{mh.candidate.stage, mh.candidate.version, err, mh.candidate.shadow})
		if mh.live != nil && mh.candidate.stage == StageShadow {
			mh.recordDecision()
		}
		mh.persist()
		h.log.Warn("Wasm module rejected", "module", mh.spec.Name, "digest", a.digest.Short(), "stage", string(mh.candidate.stage), "error", err.Error())
		return err
	}
	if m != nil {
		mh.promote(m)
	}
	// After a rollback, an edited source can provide the version that is live already.
	if m != nil || mh.acceptedSource != spec.Source.String() {
		mh.acceptSource(a.isChosen())
	}
	return nil
}

func (mh *moduleHistory) reject(k rejectionKey, r rejection) {
	if len(mh.rejected) >= maxRejections {
		clear(mh.rejected)
	}
	mh.rejected[k] = r
}
