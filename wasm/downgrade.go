package wasm

import (
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/semver"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// This file keeps a source from replaying an old version, as when a tag moves. The rule does not bind the writer of a spec, who could
// also set Force.

// checkDowngrade rejects new content with a lower version under an unchanged source. live may be nil.
func (a *attempt) checkDowngrade(live *module) error {
	h, m := a.history.host, a.info.Manifest
	isLive := live != nil && live.code.info.Digest == a.digest
	if a.spec.Force || a.mayRevert() || isLive {
		return nil
	}
	earlier := []string{h.cache.highest(m.Name)}
	if live != nil && live.manifest.Name == m.Name {
		earlier = append(earlier, live.manifest.Version) // Another spec for the same module may have lowered the record.
	}
	for _, version := range earlier {
		if semver.Older(m.Version, version) {
			return fault.New(fault.Downgrade, "%s %s is lower than %s, which was live", m.Name, m.Version, version)
		}
	}
	return nil
}

// mayRevert reports whether a lower version is the operator's choice. Without required signatures, the writer of a local file could
// also choose any version.
func (a *attempt) mayRevert() bool {
	_, isFile := a.spec.Source.(source.File)
	isUnsignedFile := isFile && a.history.host.config.Trust.Required == 0
	return isUnsignedFile || a.isChosen()
}

// isChosen reports whether the spec's writer selected the version. Replicas must agree on it whichever versions each has seen.
func (a *attempt) isChosen() bool { return a.spec.pinned() || a.sourceEdited }

// hasEditedSource reports whether no version from the spec's source has been accepted yet. It requires Host.mu.
func (mh *moduleHistory) hasEditedSource() bool {
	switch {
	case mh.acceptedSource != "":
		return mh.acceptedSource != mh.spec.Source.String()
	case mh.live != nil: // 0.7.0 stored no source, so any edit of the spec counts.
		return mh.live.fingerprint != mh.fingerprint
	}
	// The module is new. A file does not count, because it can reappear in a directory without an edit of any spec.
	return mh.spec.Source.Remote()
}

// acceptSource records that the live version is the one that the spec's source provides. It requires Host.mu.
func (mh *moduleHistory) acceptSource(isChosen bool) {
	h, m := mh.host, mh.live.manifest
	if err := h.cache.recordPromotion(m.Name, m.Version, isChosen); err != nil {
		h.cache.failedWrites[h.cache.promotedFile()] = h.cache.savePromoted
		h.log.Warn("promotion not recorded", "module", mh.spec.Name, "error", err.Error())
	}
	mh.acceptedSource = mh.spec.Source.String()
	mh.persist()
}
