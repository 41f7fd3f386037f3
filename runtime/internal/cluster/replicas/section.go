package replicas

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// DecisionWindow is the time that every replica gets to apply a rollback decision. Replicas see a change of a volume or a
// registry at different times.
const DecisionWindow = 5 * time.Minute

// Exchange applies the stored entries to a component, and returns the entries that the component needs now. It returns a stored
// entry unchanged until it has evaluated it. It is called every second.
type Exchange func(stored Entries) Entries

// Section is the shared state of one component.
type Section struct {
	store    store
	exchange Exchange
	outdated atomic.Bool // the Secrets changed since they were read

	stored Entries
	// decisions holds the newest decision that has been stored for each local entry.
	decisions map[string]time.Time
	// wanted is the last input of store.fit; fitted and omitted are its results.
	wanted, fitted    Entries
	omitted           []string
	readErr, writeErr error
	retryAt           time.Time
}

// Stored returns the entries that Replica.Load found. It must not be called after Replica.Run.
func (s *Section) Stored() Entries { return s.stored }

// Connect sets the component. It must be called before Replica.Run.
func (s *Section) Connect(exchange Exchange) { s.exchange = exchange }

func (s *Section) read(ctx context.Context) {
	s.outdated.Store(false)
	s.stored, s.readErr = s.store.read(ctx)
}

// known reports whether the last read reached the Secrets.
func (s *Section) known() bool { return s.readErr == nil || errors.Is(s.readErr, errDamaged) }

// sync exchanges entries with the component and stores what has changed.
func (s *Section) sync(ctx context.Context, isLeader func() (bool, error)) {
	if time.Now().Before(s.retryAt) {
		return
	}
	if s.outdated.Load() || s.readErr != nil {
		s.read(ctx)
	}
	var local Entries
	if s.exchange != nil {
		local = s.exchange(s.stored)
	}
	if s.writeErr = nil; s.known() {
		s.writeErr = s.write(ctx, local, isLeader)
	}
	if s.writeErr != nil || apierrors.IsForbidden(s.readErr) {
		s.retryAt = time.Now().Add(heartbeat)
	}
}

func (s *Section) write(ctx context.Context, local Entries, isLeader func() (bool, error)) error {
	asLeader, asFollower := s.merge(local, time.Now())
	if !asLeader.equal(s.wanted) {
		s.wanted = asLeader
		s.fitted, s.omitted = s.store.fit(asLeader)
	}
	next := s.fitted
	if next.equal(s.stored) && s.readErr == nil {
		return nil
	}
	if leader, err := isLeader(); !leader {
		if asFollower.equal(s.stored) {
			return err
		}
		next, _ = s.store.fit(asFollower)
	}
	s.outdated.Store(true)
	return s.store.write(ctx, next)
}

// merge returns what this replica would store in each role. The leader replaces everything except recent decisions that it has not
// applied yet. A follower only adds its own new decisions, because an operator's command reaches an arbitrary replica.
func (s *Section) merge(local Entries, now time.Time) (asLeader, asFollower Entries) {
	asLeader, asFollower = Entries{}, Entries{}
	maps.Copy(asFollower, s.stored)
	decisions := map[string]time.Time{}
	for name, e := range local {
		if decisions[name] = s.decisions[name]; s.stored[name].Decided.After(decisions[name]) {
			decisions[name] = s.stored[name].Decided
		}
		if len(e.Data) == 0 {
			continue
		}
		if asLeader[name] = e; e.Decided.After(decisions[name]) {
			asFollower[name] = e
		}
	}
	s.decisions = decisions
	for name, e := range s.stored {
		if e.Decided.After(local[name].Decided) && now.Sub(e.Decided) < DecisionWindow {
			asLeader[name] = e
		}
	}
	return asLeader, asFollower
}

// problem returns why a new pod may lack this section's state, or "".
func (s *Section) problem() string {
	name := s.store.secrets[0].Namespace + "/" + s.store.secrets[0].Name
	switch {
	case apierrors.IsForbidden(s.readErr) || errors.Is(s.readErr, errDamaged): // The source reports an outage of the API server.
		return fmt.Sprintf("cannot read Secret %s: %v", name, s.readErr)
	case s.writeErr != nil:
		return fmt.Sprintf("cannot update Secret %s: %v", name, s.writeErr)
	case len(s.omitted) > 0:
		return fmt.Sprintf("Secret %s is full; it lacks %d of %d entries, including %s", name, len(s.omitted), len(s.wanted), s.omitted[0])
	}
	return ""
}
