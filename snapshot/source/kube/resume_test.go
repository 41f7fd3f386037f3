package kube

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// threeKinds is a source whose watches a test ends and resumes by hand, on the fake clock of synctest.
type threeKinds struct {
	*Source
	t                         *testing.T
	routes, guards, endpoints *query
}

func newThreeKinds(t *testing.T) *threeKinds {
	s := &threeKinds{t: t, Source: &Source{state: newClusterState(), log: slog.New(slog.DiscardHandler)}}
	add := func(group, kind string) *query {
		q := &query{source: s.Source, kind: &Resource{Group: group, Kind: kind}, cancel: func() {}, objects: map[string]*decodedObject{}}
		s.state.queries[q] = struct{}{}
		q.recordResumed()
		return q
	}
	s.routes, s.guards = add(snapshot.EmissaryGroup, "Mapping"), add(groupChancery, "RoutePolicy")
	s.endpoints = add(snapshot.KindEndpointSlice.Group, snapshot.KindEndpointSlice.Kind)
	return s
}

func (s *threeKinds) cut() {
	for q := range s.state.queries {
		q.recordInterrupted()
	}
}

func (s *threeKinds) resume(queries ...*query) {
	for _, q := range queries {
		q.recordResumed()
	}
}

func (s *threeKinds) event(q *query) {
	if err := q.Delete(kubetest.Objects(s.t, []byte("{apiVersion: v1, kind: Any, metadata: {name: a}}"))[0]); err != nil {
		s.t.Fatal(err)
	}
}

// failProbes lets an outage last for some seconds.
func (s *threeKinds) failProbes(seconds int) {
	for range seconds {
		s.recordProbe(errors.New("connection refused"))
		time.Sleep(time.Second)
	}
	s.recordProbe(nil)
}

// waitsAfter checks whether snapshots wait after a pause.
func (s *threeKinds) waitsAfter(pause time.Duration, want bool) {
	s.t.Helper()
	time.Sleep(pause)
	if got := s.state.isResuming(); got != want {
		s.t.Fatalf("after %s, waits = %t, want %t", pause, got, want)
	}
}

func TestSnapshotsWaitForInterruptedWatches(t *testing.T) {
	t.Parallel()
	for name, scenario := range map[string]func(*threeKinds){
		"until the last one has resumed": func(s *threeKinds) {
			s.cut()
			s.failProbes(60)
			s.resume(s.routes, s.endpoints)
			s.waitsAfter(15*time.Second, true)
			s.resume(s.guards)
			s.waitsAfter(0, true)
			s.waitsAfter(time.Second, false)
		},
		"after an outage that no probe notices": func(s *threeKinds) {
			s.cut()
			s.resume(s.routes, s.endpoints)
			s.waitsAfter(time.Second, true)
		},
		"at most 20 s after the first, and only once": func(s *threeKinds) {
			s.cut()
			s.failProbes(5)
			s.waitsAfter(time.Minute, true) // a starting API server responds to the probe first
			s.resume(s.routes, s.endpoints)
			s.waitsAfter(19*time.Second, true)
			s.waitsAfter(2*time.Second, false)
			s.event(s.routes)
			s.waitsAfter(0, false)
		},
		"again if the outage returns": func(s *threeKinds) {
			s.cut()
			s.resume(s.routes)
			s.cut()
			s.failProbes(60)
			s.waitsAfter(time.Second, true)
		},
		"for the list after an expired watch": func(s *threeKinds) {
			s.cut()
			s.resume(s.routes, s.guards, s.endpoints)
			s.guards.recordInterrupted()
			s.waitsAfter(5*time.Second, true)
			if err := s.guards.Replace(nil, ""); err != nil {
				s.t.Fatal(err)
			}
			s.waitsAfter(time.Second, false)
		},
		"for a long replay of events": func(s *threeKinds) {
			s.cut()
			s.resume(s.routes, s.guards, s.endpoints)
			for range 500 {
				s.event(s.guards)
				s.waitsAfter(10*time.Millisecond, true)
			}
			s.waitsAfter(time.Second, false)
		},
		"for a Secret that has changed": func(s *threeKinds) {
			s.cut()
			s.resume(s.routes, s.guards, s.endpoints)
			s.state.mentions.reading[&decodedObject{}] = time.Now()
			s.waitsAfter(time.Second, true)
			clear(s.state.mentions.reading)
			s.waitsAfter(0, false)
		},
		"for watches that end one by one while the token is rejected": func(s *threeKinds) {
			s.recordProbe(errors.New("Unauthorized"))
			time.Sleep(time.Minute)
			s.guards.recordInterrupted()
			s.failProbes(60)
			s.event(s.routes)
			s.waitsAfter(time.Second, true)
		},
		"for the burst after dropped packets": func(s *threeKinds) {
			s.started.Store(true)
			s.recordLateProbe()
			time.Sleep(3 * time.Second)
			s.event(s.routes)
			s.waitsAfter(0, true)
			s.waitsAfter(time.Second, false)
		},
		"not for endpoints that keep changing": func(s *threeKinds) {
			s.cut()
			s.resume(s.routes, s.guards, s.endpoints)
			for range 10 {
				time.Sleep(100 * time.Millisecond)
				s.event(s.endpoints)
			}
			s.waitsAfter(0, false)
		},
		"not for steady edits": func(s *threeKinds) {
			s.cut()
			s.resume(s.routes, s.guards, s.endpoints)
			for range 15 {
				time.Sleep(100 * time.Millisecond)
				s.event(s.routes)
			}
			s.waitsAfter(50*time.Millisecond, false)
		},
		"not for Secrets that keep changing": func(s *threeKinds) {
			s.guards.kind.metadataOnly = true
			s.cut()
			s.resume(s.routes, s.guards, s.endpoints)
			for range 50 {
				time.Sleep(10 * time.Millisecond)
				s.event(s.guards)
			}
			s.state.mentions.reading[&decodedObject{}] = time.Now()
			s.waitsAfter(0, false)
		},
		"not for a slow probe at the start": func(s *threeKinds) {
			s.recordLateProbe()
			s.resume(s.routes)
			s.waitsAfter(0, false)
		},
		"at most 20 s while only the probe and one kind fail": func(s *threeKinds) {
			s.guards.recordInterrupted()
			s.recordProbe(errors.New("service unavailable"))
			s.event(s.routes)
			s.failProbes(21)
			s.waitsAfter(0, false)
		},
		"not for a kind that fails alone": func(s *threeKinds) {
			s.guards.recordInterrupted()
			s.recordProbe(nil)
			s.event(s.routes)
			s.waitsAfter(0, false)
			s.routes.recordInterrupted() // every watch expires after some minutes
			s.resume(s.routes)
			s.waitsAfter(0, false)
		},
		"not for a kind that failed before the outage": func(s *threeKinds) {
			s.guards.recordInterrupted()
			time.Sleep(time.Minute)
			s.cut()
			s.failProbes(10)
			s.resume(s.routes, s.endpoints)
			s.waitsAfter(time.Second, false)
		},
		"not for a kind whose CRD was deleted": func(s *threeKinds) {
			s.cut()
			s.resume(s.routes, s.endpoints)
			s.stopQueries(&servedKind{queries: []*query{s.guards}}, false)
			s.waitsAfter(time.Second, false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { scenario(newThreeKinds(t)) })
		})
	}
}

func TestNewRequestsWaitWhileRoutePoliciesCannotBeRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newThreeKinds(t)
		put := func(name, spec string) {
			text := fmt.Appendf(nil, `{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": %q}, "spec": {%s}}`, name, spec)
			o, _ := api.Decode(text, snapshot.Source{}, nil)
			updated := &decodedObject{objects: []*snapshot.Object{o}}
			s.state.replace(s.routes.objects[name], updated)
			s.routes.objects[name] = updated
		}
		expect := func(want string, waiting int) {
			t.Helper()
			current, _ := s.state.snapshot()
			var got []string
			for o := range current.List(v3alpha1.KindMapping) {
				spec := o.Spec.(*v3alpha1.MappingSpec)
				got = append(got, spec.Prefix+spec.Service)
			}
			if slices.Sort(got); strings.Join(got, " ") != want || len(current.Findings()) != waiting {
				t.Errorf("got %v with %v, want %s with %d warnings", got, current.Findings(), want, waiting)
			}
		}
		s.guards.synced = true
		s.guards.recordError(t.Context(), errors.New("the watch is forbidden"))
		put("a", `"prefix": "/a/", "service": "old"`)
		put("b", `"prefix": "/b/", "service": "old"`)
		expect("/a/old /b/old", 0) // the first snapshot

		s.started.Store(true)
		put("a", `"prefix": "/a/", "service": "new"`)
		put("b", `"prefix": "/moved/", "service": "old"`)
		put("c", `"prefix": "/c/", "service": "old"`)
		expect("/a/new /b/old", 2)
		s.failProbes(1)
		expect("/a/new /b/old", 2)

		s.resume(s.guards)
		s.waitsAfter(0, true)
		expect("/a/new /c/old /moved/old", 0)
	})
}

func TestWaitProlongsButNeverStartsBehind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newThreeKinds(t)
		s.started.Store(true)
		s.prolongCatchUp()
		if s.Behind() {
			t.Error("behind without a failed probe")
		}
		s.failProbes(1)
		for range 20 {
			time.Sleep(time.Second)
			s.prolongCatchUp()
		}
		if !s.Behind() {
			t.Error("not behind at the end of the wait")
		}
		time.Sleep(listAndCompile)
		if s.Behind() {
			t.Error("still behind after the compile")
		}
	})
}
