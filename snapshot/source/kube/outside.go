package kube

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// This file lets objects that are not in the cluster, such as those of files, name the cluster's Secrets.

// Mentions returns a function that sets the objects of one origin outside the cluster. The source reads the Secrets that they
// mention, as it does for its own objects. Each call must pass the same number of snapshots, and costs only their changes.
func (s *Source) Mentions() (report func(...*snapshot.Snapshot)) {
	var mu sync.Mutex
	var last []*snapshot.Snapshot
	return func(current ...*snapshot.Snapshot) {
		mu.Lock()
		defer mu.Unlock()
		if last == nil {
			last = slices.Repeat([]*snapshot.Snapshot{snapshot.Empty()}, len(current))
		}
		var added, removed decodedObject
		for i, next := range current {
			for _, c := range next.Changes(last[i]) {
				if c.New != nil {
					added.objects = append(added.objects, c.New)
				}
				if c.Old != nil {
					removed.objects = append(removed.objects, c.Old)
				}
			}
			if !slices.Equal(next.Findings(), last[i].Findings()) {
				added.diagnostics = append(added.diagnostics, next.Findings()...)
				removed.diagnostics = append(removed.diagnostics, last[i].Findings()...)
			}
		}
		last = current
		s.replaceMentions(added.secretReferrers(), removed.secretReferrers())
	}
}

// replaceMentions counts the added objects first, so that a Secret that both mention is not evicted.
func (s *Source) replaceMentions(added, removed []*snapshot.Object) {
	cs := s.state
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.countMentions(added, 1)
	cs.countMentionsIn(clientSettingsIn(added...), 1)
	cs.countMentions(removed, -1)
	cs.countMentionsIn(clientSettingsIn(removed...), -1)
	if len(cs.dirty) > 0 {
		s.notify()
	}
}

// ReadAllSecretsWhile has the effect of Options.AllSecrets while computesNames selects an object of the cluster or of Mentions.
// Its result must depend only on the object. At other times, a Secret that is no longer mentioned stays until it changes.
// Call it before Run and before the first report to Mentions.
func (s *Source) ReadAllSecretsWhile(computesNames func(*snapshot.Object) bool) {
	s.state.mentions.computesNames, s.state.mentions.keepsSecrets = computesNames, true
}

// BeforeFirstSnapshot sets a function that Run calls once every kind has been listed. The first snapshot has the Secrets of all
// reports to Mentions that precede its return. Call BeforeFirstSnapshot before Run.
func (s *Source) BeforeFirstSnapshot(await func(context.Context)) { s.awaitMentions = await }

// AwaitSecrets waits until the mentioned Secrets are in a delivered snapshot, but at most for Options.Patience. Before the first
// snapshot it returns at once, because that snapshot waits for them.
func (s *Source) AwaitSecrets(ctx context.Context) {
	const poll = 5 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, s.options.Patience)
	defer cancel()
	for ctx.Err() == nil && s.started.Load() && s.hasUndeliveredSecrets() {
		delay.Sleep(ctx, poll)
	}
}

// hasUndeliveredSecrets checks the stages in the order in which a Secret passes them, so that it cannot miss one.
func (s *Source) hasUndeliveredSecrets() bool {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	if s.state.secretWait(s.options.Patience) > 0 {
		return true
	}
	awaitsSnapshot := slices.ContainsFunc(s.state.dirty, func(r snapshot.Ref) bool {
		return r.GroupKind() == snapshot.KindSecret || r.GroupKind() == snapshot.KindConfigMap
	})
	return awaitsSnapshot || s.delivering.Load()
}
