package wasm

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/statefile"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

var acceptedFormat = statefile.Format{Name: "accepted modules", Version: 1, Layout: statefile.JSONMember}

// acceptedState is the content of accepted.json: the live version of each configured module, by name.
type acceptedState struct {
	Modules map[string]acceptedVersion `json:"modules"`
}

// acceptedVersion holds everything that is needed to run a version again without its source or its configuration.
type acceptedVersion struct {
	// Document is the configuration that the version was accepted with. Its SHA256 identifies the stored bytes.
	Document    Document          `json:"document"`
	Fingerprint []byte            `json:"fingerprint"`
	Origin      string            `json:"origin,omitempty"`
	Rejected    []rejectedVersion `json:"rejected,omitempty"`
	// Source is moduleHistory.acceptedSource.
	Source string `json:"source,omitempty"`
	// Predecessor is module.predecessor.
	Predecessor string `json:"predecessor,omitempty"`
}

// rejectedVersion is a rejection that depended on live input or on an operator, so a new process could not repeat it.
type rejectedVersion struct {
	Digest      string `json:"digest"`
	Fingerprint []byte `json:"fingerprint"`
	Version     string `json:"version"`
	Stage       Stage  `json:"stage"`
	Code        string `json:"code"`
	Message     string `json:"message"`
}

func (c *cache) acceptedFile() string { return filepath.Join(c.dir, "accepted.json") }

// loadAcceptedState reads accepted.json and protects the modules that it refers to from pruning.
func (c *cache) loadAcceptedState() {
	stored, err := statefile.ReadJSON[acceptedState](acceptedFormat, c.acceptedFile())
	c.reportDamage(err)
	if len(stored.Modules) == 0 {
		c.unrecorded = c.storedModules()
	}
	for name, v := range stored.Modules {
		if d, err := ParseDigest(v.Document.SHA256); err == nil {
			c.accepted[name] = v
			c.touch(c.moduleFile(d), c.moduleFile(d)+".sig")
		}
	}
}

// saveAcceptedState writes accepted.json. It requires Host.mu.
func (c *cache) saveAcceptedState() {
	if !c.durable {
		return
	}
	write := func() error { return acceptedFormat.WriteJSON(c.acceptedFile(), acceptedState{c.accepted}) }
	if err := write(); err != nil {
		c.failedWrites[c.acceptedFile()] = write
		c.log.Warn("cannot store the accepted Wasm module versions; retrying", "error", err)
	}
}

// Accepted returns Spec.Origin by name for each module that has an accepted version, in this process or in the state directory.
func (h *Host) Accepted() map[string]string {
	h.mu.Lock()
	defer h.mu.Unlock()
	origins := map[string]string{}
	for name, v := range h.cache.accepted {
		origins[name] = v.Origin
	}
	return origins
}

// persist records the live version and the rejections. It requires Host.mu.
func (mh *moduleHistory) persist() {
	if mh.live == nil {
		return
	}
	s := mh.live.spec
	v := acceptedVersion{Fingerprint: slices.Clone(mh.live.fingerprint[:]), Origin: mh.spec.Origin, Source: mh.acceptedSource, Document: Document{
		SHA256: mh.live.code.info.Digest.String(), Phases: s.Phases, Grant: &s.Grant, Settings: s.Settings,
		FailurePolicy: s.Failure, Priority: s.Priority, Interpreter: s.Interpreter, Fresh: s.Fresh,
	}}
	v.Predecessor = mh.live.predecessor
	for k, r := range mh.rejected {
		if e, ok := errors.AsType[*fault.Error](r.err); ok && (r.stage == StageShadow || r.stage == StagePromoted) {
			v.Rejected = append(v.Rejected, rejectedVersion{k.digest.String(), slices.Clone(mh.fingerprint[:]), r.version, r.stage, e.Code.ID, e.Message})
		}
	}
	slices.SortFunc(v.Rejected, func(a, b rejectedVersion) int { return strings.Compare(a.Digest, b.Digest) })
	v.Rejected = slices.CompactFunc(v.Rejected, func(a, b rejectedVersion) bool { return a.Digest == b.Digest })
	mh.host.cache.accepted[s.Name] = v
	mh.host.cache.saveAcceptedState()
}

// applyRejections applies the stored rejections that match the current spec. It requires Host.mu.
func (mh *moduleHistory) applyRejections(stored []rejectedVersion) {
	for _, r := range stored {
		digest, err := ParseDigest(r.Digest)
		if err != nil || !bytes.Equal(r.Fingerprint, mh.fingerprint[:]) {
			continue
		}
		reason := fault.New(fault.Regression, "%s", r.Message)
		for _, code := range snapshot.Codes() {
			if code.ID == r.Code {
				reason.Code = code
			}
		}
		mh.reject(rejectionKey{digest: digest}, rejection{stage: r.Stage, version: r.Version, err: reason})
	}
}

// restore makes the version that the previous process accepted live again.
func (mh *moduleHistory) restore() {
	h := mh.host
	h.mu.Lock()
	name := mh.spec.Name
	v, found := h.cache.accepted[name]
	mh.acceptedSource = v.Source
	h.mu.Unlock()
	if !found {
		return
	}
	m, err := h.loadAccepted(mh.ctx, name, v)
	if err != nil {
		h.log.Warn("cannot restore the last accepted version of a Wasm module", "module", name, "error", err)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if mh.ctx.Err() != nil {
		h.drop(m)
		return
	}
	mh.live, mh.since = m, h.config.Now()
	h.log.Info("restored the last accepted version of a Wasm module", "module", name, "digest", m.code.info.Digest.Short())
	h.publishSet()
}

// loadAccepted builds a module from stored bytes. The signature must satisfy the keys that are trusted now.
func (h *Host) loadAccepted(ctx context.Context, name string, v acceptedVersion) (*module, error) {
	spec, err := v.Document.Spec(name, "")
	if err != nil {
		return nil, err
	}
	binary, signature := h.cache.load(*spec.Digest)
	if binary == nil {
		return nil, fault.New(fault.Cache, "the state directory does not contain %s", spec.Digest)
	}
	info, err := Inspect(binary)
	if err != nil {
		return nil, err
	}
	signers, err := h.verifySignatures(info, binary, signature)
	if err != nil {
		return nil, err
	}
	guard, err := spec.guard(info)
	if err != nil {
		return nil, err
	}
	m, err := h.build(ctx, spec, info, binary, guard)
	if err != nil {
		return nil, err
	}
	m.signers = signers
	m.predecessor = v.Predecessor
	// The version may be another replica's. If the write fails, it is still recorded in memory.
	_ = h.cache.recordPromotion(info.Manifest.Name, info.Manifest.Version, false)
	copy(m.fingerprint[:], v.Fingerprint)
	return m, nil
}
