package kube

import (
	"context"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Mentioned is MissingFrom for the source's newest snapshot.
func (s *Source) Mentioned(ctx context.Context, o *snapshot.Object) []*snapshot.Object {
	s.state.mu.Lock()
	newest := s.state.last
	s.state.mu.Unlock()
	return s.MissingFrom(ctx, newest, o)
}

// Outage returns how long the API server has been unreachable or has rejected the credentials, and 0 while it responds.
func (s *Source) Outage() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outage.age()
}
