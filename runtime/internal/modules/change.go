package modules

import (
	"context"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm"
)

// Change is a promotion, prepared for dry runs. It is valid until the function that receives it returns.
type Change struct {
	wasm.Promotion
	// Without and With run the live modules without and with the promotion.
	Without, With translators.Extender
	// Snapshot is the last argument of Take.
	Snapshot *snapshot.Snapshot
	// Early means that Without may lack routes that are about to be served: another Wasm module is still loading, or Snapshot
	// lacks a kind that one reads.
	Early bool
	// Widening is the change of access that HoldWidening or HoldOpening holds, or "". It is set only for Options.Review.
	Widening string
}

func (m *Modules) change(p wasm.Promotion) Change {
	without, with := m.fork(), m.fork()
	without.fixed, with.fixed = p.Before, p.After
	// The kinds are checked first, so that the snapshot is at least as new as their listing.
	early := m.awaitsOtherModule(p) || m.awaitsListing(without.Kinds())
	return Change{Promotion: p, Without: without, With: with, Snapshot: m.Snapshot(), Early: early}
}

// awaitsOtherModule reports whether p.Before lacks a Wasm module that is live by now, or that is in its first attempt to load.
// One that has failed does not count, because it may need the candidate.
func (m *Modules) awaitsOtherModule(p wasm.Promotion) bool {
	return slices.ContainsFunc(m.host.Status(), func(s wasm.Status) bool {
		switch {
		case s.Name == p.Name:
			return false
		case s.Live != nil:
			return !slices.Contains(p.Before.Digests(), s.Live.Digest)
		}
		return s.SpecErr == nil && s.Candidate.Err == nil
	})
}

func (m *Modules) awaitsListing(kinds []snapshot.GroupKind) bool {
	listed := m.listedKinds.Load()
	return listed != nil && slices.ContainsFunc(kinds, func(k snapshot.GroupKind) bool { return !slices.Contains(*listed, k) })
}

// Stage loads the inline Rego of a Translator and passes it to review, without making it live. It does not call review if the
// Translator is invalid, does not load, or has another source: a Translator that is not stored must cause no fetch, which would
// send the platform's credentials to its URL.
func (m *Modules) Stage(ctx context.Context, translator *snapshot.Object, _ *snapshot.Snapshot, review func(Change)) {
	spec, err := m.spec(translator.Namespace+"/"+translator.Name, translator)
	if err == nil && spec.IsRego() {
		m.host.Stage(ctx, spec, func(p wasm.Promotion) { review(m.change(p)) })
	}
}
