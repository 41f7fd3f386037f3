package supply

import (
	"context"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Ready reports whether a revision has been accepted, in this run or an earlier one. Until then, Current admits no object.
func (w *Watcher) Ready() bool { return w.Current().Incomplete == nil }

// resume gives the sources the content of the last accepted revision of an earlier run.
func (w *Watcher) resume(key *Key) {
	for _, r := range slices.Backward(w.record.Revisions) {
		if r.Rejected {
			continue
		}
		old, err := r.restore(key)
		if err != nil {
			w.log.Warn("ignoring the stored policy revision", "error", err)
			return
		}
		for _, s := range w.sources {
			if at := slices.IndexFunc(old, func(o *source) bool { return o.name() == s.name() }); at >= 0 {
				s.image, s.hasUnsignedHidden = old[at].image, old[at].hasUnsignedHidden
				s.tree, s.revision, s.order.last, s.good = old[at].tree, old[at].revision, old[at].revision, true
			}
		}
		sources := w.sources
		if w.review != nil { // A change of the paths is reviewed like any other.
			sources = old
		}
		if slices.ContainsFunc(sources, func(s *source) bool { return !s.good }) {
			return
		}
		// Earlier releases stored revisions without checking them.
		if s, _ := join(sources); len(w.check(s)) == 0 {
			w.accepted = s
			return
		}
		r.Rejected = true
	}
}

// check returns the errors that reject a revision. It caches the result for the last revision.
func (w *Watcher) check(s *policies.Supply) []snapshot.Diagnostic {
	if s.Digest != w.checked {
		w.checked, w.rejections = s.Digest, s.Check()
	}
	return w.rejections
}

// startUnread makes the stored revision current, if there is one, without reading any source.
func (w *Watcher) startUnread() {
	for _, s := range w.sources {
		s.fail(codeUnreadable, errNoResponse)
	}
	if w.accepted != nil {
		// update would record a new revision if a path has been removed, and a rollback could then select that one.
		w.apply(nil, []snapshot.Diagnostic{*w.sources[0].failure}, nil)
		return
	}
	// apply would log an error, although no source has failed.
	w.current.Store(&policies.Supply{Incomplete: w.sources[0].failure})
}

// readAll reads all sources at once, and reports whether Current changed. A remote source that is silent for longer than patience keeps
// its content, and a later look takes its response.
func (w *Watcher) readAll(ctx context.Context, patience time.Duration) bool {
	w.sendRequests(ctx)
	for _, s := range w.sources {
		if s.request != nil {
			s.request.wait(patience)
		}
	}
	w.takeResponses()
	w.readFiles(ctx, true)
	return w.update(ctx)
}

// look takes the changes of files and the responses of remote sources, and reports whether Current changed. With retry, it also
// reads failed files and sends new requests. Once a revision has been accepted, it waits for no remote source.
func (w *Watcher) look(ctx context.Context, retry bool) bool {
	w.reloadKey()
	read := w.readFiles(ctx, retry)
	if !w.awaitsResponse() {
		read = w.takeResponses() || read
		if w.resumeShared() {
			return w.readAll(ctx, w.patience)
		}
	}
	if retry {
		w.sendRequests(ctx)
	}
	return read && w.update(ctx)
}

// readFiles reads the local sources that have changed, and with retry those that failed. It reports whether there were any.
func (w *Watcher) readFiles(ctx context.Context, retry bool) (read bool) {
	for _, s := range w.sources {
		if s.remote() {
			continue
		}
		root, _, _ := splitLayout(s.path)
		now := stamp(root)
		retries := retry && s.failure != nil
		if now != s.stamp || retries {
			s.stamp, read = now, true
			s.setResult(s.load(ctx))
		}
	}
	return read
}

// update accepts or rejects the content of the sources as a whole, and reports whether Current changed.
func (w *Watcher) update(ctx context.Context) bool {
	next, unusable := join(w.sources)
	if unusable != nil {
		return w.apply(nil, []snapshot.Diagnostic{unusable.Finding}, nil)
	}
	if rejections := w.check(next); len(rejections) > 0 {
		return w.apply(next, rejections, nil)
	}
	return w.apply(next, nil, w.hold(ctx, next))
}

// apply records the decision on a revision, and reports whether Current changed. next is nil if a source is unusable.
func (w *Watcher) apply(next *policies.Supply, rejections []snapshot.Diagnostic, held *heldRevision) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.held = held; held != nil {
		rejections = held.rejections
	}
	w.sharing.failing = len(rejections) > 0 || slices.ContainsFunc(w.sources, func(s *source) bool { return s.failure != nil })
	switch {
	case held != nil && held.undecided:
		next = w.accepted
	case next == nil:
		next = w.fallback(&policies.Supply{}, rejections)
	case len(rejections) > 0:
		w.remember(next, true)
		next = w.fallback(next, rejections)
	default:
		w.accept(next)
		w.remember(next, false)
	}
	if w.newest != nil && next.Digest == w.newest.Digest && slices.Equal(next.Findings, w.newest.Findings) {
		return false
	}
	if w.accepted == nil {
		for _, d := range rejections {
			w.log.Error("not ready: cannot load --policies", "error", d.String())
		}
	}
	w.newest = next
	if w.record.Chosen != "" && w.accepted != nil {
		err := w.rollback(w.record.Chosen)
		if err == nil {
			return true
		}
		w.log.Warn("cannot restore the policy rollback", "error", err)
		w.record.Chosen, w.record.Instead = "", ""
	}
	w.current.Store(next)
	return true
}

// accept makes s the revision to fall back to. A new revision ends a rollback.
func (w *Watcher) accept(s *policies.Supply) {
	if w.newest != nil && w.newest.Digest != s.Digest {
		w.log.Info("policies reloaded", "revision", s.Revision, "digest", s.Digest)
	}
	if w.record.Instead != s.Digest {
		w.record.Chosen, w.record.Instead = "", ""
	}
	w.accepted = s
	for _, one := range w.sources {
		if one.order.accept(one.revision); one.order.highest != "" {
			w.record.Highest[one.name()] = one.order.highest
		}
	}
}

// fallback returns the supply to use in place of a rejected one.
func (w *Watcher) fallback(rejected *policies.Supply, rejections []snapshot.Diagnostic) *policies.Supply {
	found := snapshot.SortDiagnostics(slices.Concat(rejected.Findings, rejections))
	if w.accepted == nil {
		return &policies.Supply{Findings: found, Incomplete: &rejections[0]}
	}
	previous := *w.accepted
	previous.Findings = append(found, engine.Kept(rejections[0]))
	return &previous
}

// remember adds a revision to the history. Only the latest rejected revision stays, so rejections cannot evict accepted ones.
func (w *Watcher) remember(s *policies.Supply, rejected bool) {
	all := w.record.Revisions
	if n := len(all); n > 0 && all[n-1].Digest == s.Digest && all[n-1].Rejected == rejected {
		return
	}
	r := &Revision{Digest: s.Digest, Bundle: s.Revision, Taken: time.Now().UTC(), Rejected: rejected, supply: s}
	for _, one := range w.sources {
		r.sources = append(r.sources, content{one.path, one.revision, one.etag, one.tree, one.image})
	}
	all = append(slices.DeleteFunc(all, func(o *Revision) bool { return o.Digest == s.Digest || rejected && o.Rejected }), r)
	if len(all) > kept {
		oldest := slices.IndexFunc(all, func(o *Revision) bool { return o.Digest != w.record.Chosen })
		all = slices.Delete(all, oldest, oldest+1)
	}
	w.record.Revisions = all
	w.store.save(w.record)
}
