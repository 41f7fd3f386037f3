package kube

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

const (
	probeInterval = 5 * time.Second
	probeTimeout  = 10 * time.Second
	// probeLateAfter is the time without a response after which the connection may be dropping packets.
	probeLateAfter = time.Second
	// staleAfter is how long requests may fail before Stale reports that.
	staleAfter = 5 * time.Second
	// listAndCompile is the time from a watch's last attempt until its changes are served.
	listAndCompile = 5 * time.Second
)

// failure is an unbroken series of failed requests. It is immutable.
type failure struct {
	since time.Time
	err   error
}

// continued returns the series after another error. f may be nil. A connection error does not replace one with the same cause:
// their texts contain ports and URLs, so diagnostics would change with each retry.
func (f *failure) continued(err error) *failure {
	switch {
	case f == nil:
		return &failure{time.Now(), err}
	case isStatus(err) || rootCause(err) != rootCause(f.err):
		return &failure{f.since, err}
	}
	return f
}

var numbers = regexp.MustCompile(`[0-9]+`)

// rootCause returns a text that is equal for the repetitions of an error.
func rootCause(err error) string {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	// A load balancer without backends closes some connections, and resets others.
	if utilnet.IsProbableEOF(err) {
		return "EOF"
	}
	// An error of DNS has a port, and that of an expired certificate the current time.
	return numbers.ReplaceAllString(err.Error(), "")
}

func isStatus(err error) bool { return apierrors.ReasonForError(err) != metav1.StatusReasonUnknown }

// age returns the duration of the series, or 0 if f is nil.
func (f *failure) age() time.Duration {
	if f == nil {
		return 0
	}
	return time.Since(f.since)
}

// Behind reports whether the API server is unavailable, or has returned so recently that the watches may not have resumed. Errors
// of single kinds do not count, because every replica gets those.
func (s *Source) Behind() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outage != nil || time.Now().Before(s.caughtUpAt)
}

// allowCatchUp keeps Behind true after an outage. The caller must hold mu.
func (s *Source) allowCatchUp(outage time.Duration) {
	if !s.started.Load() {
		return // The first snapshot waits for all kinds.
	}
	// A watch's backoff doubles, so it grows with the outage until it reaches its cap.
	longestBackoff := time.Duration(float64(relistBackoff.Cap) * (1 + relistBackoff.Jitter))
	needed := min(2*outage, longestBackoff) + listAndCompile
	s.caughtUpAt = time.Now().Add(max(needed, time.Until(s.caughtUpAt)))
}

// prolongCatchUp keeps Behind true while snapshots wait for an interrupted watch. A proxy could otherwise move to this replica,
// and lose a guard that it got from another. It never makes Behind true, which only the probe does.
func (s *Source) prolongCatchUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if left := time.Until(s.caughtUpAt); left > 0 {
		s.caughtUpAt = time.Now().Add(max(left, listAndCompile))
	}
}

// Stale returns for how long errors have kept the source from following the cluster or a part of it, and diagnostics for these
// errors. It ignores those of the last few seconds. Snapshots do not carry the diagnostics, so they cannot affect the configuration.
func (s *Source) Stale() (longest time.Duration, found []snapshot.Diagnostic) {
	s.mu.Lock()
	outage, liveness, discovery := s.outage, s.livenessFailure, s.discoveryFailure
	s.mu.Unlock()
	consequence := "; the last known state stays active"
	if !s.started.Load() {
		consequence = "; no new configuration is compiled until it can be read"
	}
	add := func(f *failure, describe func(error) snapshot.Diagnostic) {
		if f.age() < staleAfter {
			return
		}
		longest = max(longest, f.age())
		d := describe(f.err)
		d.Message += consequence
		if !slices.ContainsFunc(found, func(seen snapshot.Diagnostic) bool { return seen.Object == d.Object }) {
			found = append(found, d)
		}
	}
	serverError := func(problem string) func(error) snapshot.Diagnostic {
		return func(err error) snapshot.Diagnostic {
			return snapshot.Diagnostic{Severity: snapshot.Error, Code: codeOutage, Message: problem + ": " + err.Error(), Help: codeOutage.Cure}
		}
	}
	if outage.age() >= staleAfter {
		add(outage, serverError("the API server is unavailable"))
		return longest, found
	}
	add(liveness, serverError("the API server is unhealthy, and may not report changes"))
	add(discovery, serverError("discovery on the API server fails"))
	cs := s.state
	cs.mu.Lock()
	defer cs.mu.Unlock()
	// Several queries and Secrets can share a kind. The oldest failure represents it, so that the diagnostic is stable.
	oldest := map[*failure]*query{}
	for q := range cs.queries {
		if reported := q.problem != nil && q.settled() && s.started.Load(); q.failure != nil && !reported && !q.isBoundDenial(q.failure.err) {
			oldest[q.failure] = q
		}
	}
	for u := range cs.mentions.reading {
		if c := u.content; c.failure != nil && !c.isDeniedByBinding() {
			oldest[c.failure] = c.query
		}
	}
	for _, f := range slices.SortedFunc(maps.Keys(oldest), func(a, b *failure) int { return a.since.Compare(b.since) }) {
		add(f, oldest[f].diagnostic)
	}
	return longest, snapshot.SortDiagnostics(append(found, cs.bindingWarnings()...))
}

// probe checks that the API server responds, until ctx ends. Watches cannot show that: an idle watch looks the same as one
// whose packets are dropped.
func (s *Source) probe(ctx context.Context) {
	for {
		request, cancel := context.WithTimeout(ctx, probeTimeout)
		late := time.AfterFunc(probeLateAfter, s.recordLateProbe)
		err := s.discovery.RESTClient().Get().AbsPath("/version").MaxRetries(0).Do(request).Error()
		late.Stop()
		cancel()
		if ctx.Err() != nil {
			return
		}
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || apierrors.IsTooManyRequests(err) {
			err = nil // the server responds, and the queries report their own errors
		}
		s.recordProbe(err)
		delay.Sleep(ctx, time.Second)
		if err != nil {
			continue
		}
		select {
		case <-ctx.Done():
		case <-s.ping:
		case <-time.After(probeInterval - time.Second):
		}
	}
}

// probeLiveness checks that the API server passes its own health checks, until ctx ends. Without etcd, it still serves /version
// and keeps its watches open. Only Stale uses the result: a slow etcd fails the check too, although writes succeed.
func (s *Source) probeLiveness(ctx context.Context) {
	for ; ctx.Err() == nil; delay.Sleep(ctx, probeInterval) {
		request, cancel := context.WithTimeout(ctx, probeTimeout)
		var status int
		// The error repeats the status and the body, and probe reports a failed connection.
		body, _ := s.discovery.RESTClient().Get().AbsPath("/livez").MaxRetries(0).Do(request).StatusCode(&status).Raw()
		cancel()
		s.mu.Lock()
		if status == http.StatusInternalServerError {
			s.livenessFailure = s.livenessFailure.continued(livenessError(string(body)))
		} else {
			s.livenessFailure = nil
		}
		s.mu.Unlock()
	}
}

// livenessError names the failed checks in a response of /livez, whose lines look like "[-]etcd failed: reason withheld".
func livenessError(body string) error {
	text := "/livez returns 500"
	for line := range strings.Lines(body) {
		if check, failed := strings.CutPrefix(line, "[-]"); failed {
			name, _, _ := strings.Cut(check, ":")
			text += ", " + strings.TrimSpace(name)
		}
	}
	return errors.New(text)
}

// probeSoon brings the next probe forward.
func (s *Source) probeSoon() { trySend(s.ping) }

func (s *Source) recordProbe(err error) {
	s.mu.Lock()
	before := s.outage
	if err != nil {
		s.outage = before.continued(err)
	} else if before != nil {
		s.outage, s.discoveryFailure = nil, nil
		s.allowCatchUp(before.age())
	}
	outage := s.outage
	s.mu.Unlock()
	if outage != nil {
		s.state.recordFailedProbe(outage.since)
	} else {
		s.recordProbeResponse()
	}
	switch {
	case err != nil && before == nil:
		s.log.Warn("the API server is unavailable; serving the last known cluster state", "error", err)
	case err == nil && before != nil:
		s.log.Info("the API server is available again", "after", before.age().Round(time.Millisecond))
		// The outage explains the failures so far. A query that still fails records that with its next attempt.
		s.state.mu.Lock()
		defer s.state.mu.Unlock()
		for q := range s.state.queries {
			q.failure = nil
		}
	}
}

func (s *Source) recordDiscovery(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.discoveryFailure = nil
		return
	}
	s.discoveryFailure = s.discoveryFailure.continued(err)
	s.probeSoon()
}
