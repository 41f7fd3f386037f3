package wasm

import (
	"context"
	"crypto/sha256"
	"runtime/debug"
	"time"

	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/semver"
	"github.com/chancery-gateway/chancery/wasm/internal/settings"
	"github.com/chancery-gateway/chancery/wasm/source"
	"github.com/chancery-gateway/chancery/wasm/trust"
)

// attempt is the state of loading one candidate. It belongs to one goroutine and runs without Host.mu. It has its own copy of the
// spec; once the history's fingerprint differs, the attempt is obsolete and no longer updates the candidate.
type attempt struct {
	history         *moduleHistory
	spec            Spec
	fingerprint     [sha256.Size]byte
	digest          Digest
	info            *Info
	alreadyRejected bool // the failure is a cached rejection
	// signature is the hash of the signatures. cached is set if they and the module came from the cache.
	signature [sha256.Size]byte
	cached    bool
	signers   []string
	// sourceEdited is the result of moduleHistory.hasEditedSource.
	sourceEdited bool
	// staged, if set, replaces the shadow run and the host's review.
	staged func(context.Context, Promotion) error
}

// enter records that the candidate reached a stage.
func (a *attempt) enter(s Stage) {
	h := a.history.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if a.history.fingerprint != a.fingerprint {
		return
	}
	current := &a.history.candidate
	if current.stage != s || current.err != nil {
		current.since = h.config.Now()
	}
	current.stage, current.err, current.retryAt = s, nil, time.Time{}
}

func (a *attempt) updateCandidate(f func(*candidate)) {
	h := a.history.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if a.history.fingerprint == a.fingerprint {
		f(&a.history.candidate)
	}
}

// load runs all stages before promotion. It returns a module with one reference, or nil if the source's version is already live.
func (a *attempt) load(ctx context.Context) (m *module, err error) {
	h, mh := a.history.host, a.history
	defer func() { // a panic in the host or in a hook fails only this candidate
		if reason := recover(); reason != nil {
			if m != nil {
				h.mu.Lock()
				h.drop(m)
				h.mu.Unlock()
			}
			m, err = nil, fault.New(fault.Host, "loading the translator failed: %v", reason)
			h.log.Error("loading a Wasm module failed", "module", a.spec.Name, "panic", reason, "stack", string(debug.Stack()))
		}
	}()
	h.mu.Lock()
	previous := mh.candidate
	h.mu.Unlock()
	a.enter(StageFetch)
	artifact, err := a.fetch(ctx, previous.err)
	if err != nil {
		return nil, err
	}
	a.digest = DigestOf(artifact.Module)
	h.mu.Lock()
	if mh.fingerprint != a.fingerprint {
		h.mu.Unlock()
		return nil, fault.Retry(fault.Canceled, "the configuration changed during loading")
	}
	live := mh.live
	a.sourceEdited = mh.hasEditedSource()
	a.signature = sha256.Sum256(artifact.Signature)
	rejected, known := mh.rejected[rejectionKey{digest: a.digest}]
	if !known {
		rejected, known = mh.rejected[rejectionKey{a.digest, a.signature}]
	}
	if live != nil && live.code.info.Digest == a.digest && live.fingerprint == a.fingerprint {
		mh.candidate = previous
		if previous.stage != StagePromoted || previous.err != nil {
			mh.candidate = candidate{stage: StagePromoted, since: mh.since, digest: &live.code.info.Digest, version: live.code.info.Manifest.Version, signers: live.signers}
		}
		h.mu.Unlock()
		return nil, nil
	}
	mh.candidate.digest, mh.candidate.shadow, mh.candidate.version, mh.candidate.signers = &a.digest, nil, "", nil
	if known {
		a.alreadyRejected = true
		mh.candidate.stage, mh.candidate.version, mh.candidate.shadow = rejected.stage, rejected.version, rejected.shadow
		h.mu.Unlock()
		return nil, rejected.err
	}
	h.mu.Unlock()

	a.enter(StageVerify)
	if pinned := a.spec.Digest; pinned != nil && *pinned != a.digest {
		return nil, fault.New(fault.Digest, "%s has %s; the configuration requires %s", a.spec.Source, a.digest, pinned)
	}
	a.enter(StageInspect)
	cachedMetered := h.cache.loadMetered(a.digest)
	if a.spec.IsRego() { // The source decides, so a file or an image is always Wasm.
		a.info, err = inspectRego(artifact.Module)
	} else {
		a.info, err = inspect(artifact.Module, a.digest, cachedMetered)
	}
	if err != nil {
		return nil, err
	}
	manifest := a.info.Manifest
	a.updateCandidate(func(n *candidate) { n.version = manifest.Version })
	a.enter(StageVerify)
	if err := a.verify(ctx, artifact); err != nil {
		return nil, err
	}
	if err := a.checkDowngrade(live); err != nil {
		return nil, err
	}
	a.enter(StageInspect)
	if err := a.spec.checkGrant(manifest); err != nil {
		return nil, err
	}
	if err := settings.Check(manifest.Settings, a.spec.Settings); err != nil {
		return nil, err
	}
	guard, err := a.spec.guard(a.info)
	if err != nil {
		return nil, err
	}

	a.enter(StageCompile)
	if cachedMetered == nil && guard == GuardFuel && !a.info.IsRego() {
		h.cache.storeMetered(a.digest, a.info.metered)
	}
	if m, err = h.build(ctx, a.spec, a.info, artifact.Module, guard); err != nil {
		return nil, err
	}
	m.fingerprint, m.signers = a.fingerprint, a.signers
	m.reverted = a.isChosen() && live != nil && semver.Older(manifest.Version, live.code.info.Manifest.Version)
	if err := a.test(ctx, m, live); err != nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.drop(m)
		return nil, err
	}
	if h.config.Durable {
		digest := a.digest
		write := func() error { return h.cache.store(digest, artifact.Module, artifact.Signature) }
		if err := write(); err != nil {
			h.log.Warn("cannot store the accepted Wasm module; retrying", "module", a.spec.Name, "error", err)
			h.mu.Lock()
			defer h.mu.Unlock()
			h.cache.failedWrites["module "+a.spec.Name] = write
		}
	}
	return m, nil
}

// fetch returns the module's bytes. A pinned remote module comes from the cache if possible. failure is the last attempt's error.
func (a *attempt) fetch(ctx context.Context, failure error) (*source.Artifact, error) {
	h := a.history.host
	if d := a.spec.Digest; d != nil && a.spec.Source.Remote() {
		if module, signature := h.cache.load(*d); module != nil {
			a.cached = true
			return &source.Artifact{Module: module, Signature: signature}, nil
		}
	}
	unsigned := fault.Is(failure, fault.Signature) || fault.Is(failure, fault.UnknownKey)
	if registry, ok := a.spec.Source.(*source.Registry); ok && !unsigned {
		return registry.Poll(ctx)
	}
	return a.spec.Source.Fetch(ctx)
}

// verify checks the signatures. It caches a pinned remote module once its signatures are valid.
func (a *attempt) verify(ctx context.Context, artifact *source.Artifact) error {
	h := a.history.host
	signers, err := h.verifySignatures(a.info, artifact.Module, artifact.Signature)
	if err != nil && a.cached { // the source may have another signature by now
		fresh, fetchErr := a.spec.Source.Fetch(ctx)
		if fetchErr != nil || DigestOf(fresh.Module) != a.digest {
			return err
		}
		a.cached, a.signature = false, sha256.Sum256(fresh.Signature)
		*artifact = *fresh
		signers, err = h.verifySignatures(a.info, artifact.Module, artifact.Signature)
	}
	if err != nil {
		return err
	}
	if pinned := a.spec.Digest; a.spec.Source.Remote() && pinned != nil && !a.cached {
		if err := h.cache.store(a.digest, artifact.Module, artifact.Signature); err != nil {
			h.log.Warn("module not cached", "module", a.spec.Name, "error", err.Error())
		}
	}
	a.updateCandidate(func(n *candidate) { n.signers = signers })
	a.signers = signers
	return nil
}

// StatementOf returns the statement that a signature of the module covers, without the start of its validity.
func StatementOf(i *Info) trust.Statement {
	return trust.Statement{Digest: i.Digest.String(), Name: i.Manifest.Name, Version: i.Manifest.Version, Manifest: i.ManifestDigest.String()}
}

// test runs the candidate's self-test, the shadow run and the review.
func (a *attempt) test(ctx context.Context, m, live *module) error {
	a.enter(StageSelfTest)
	if err := m.selfTest(ctx); err != nil {
		return err
	}
	if a.staged != nil {
		return a.history.review(ctx, a.staged, m, live)
	}
	a.enter(StageShadow)
	report, err := a.history.host.shadow(ctx, m, live)
	a.updateCandidate(func(n *candidate) { n.shadow = report })
	if err != nil {
		return err
	}
	return a.history.review(ctx, a.history.host.config.Review, m, live)
}
