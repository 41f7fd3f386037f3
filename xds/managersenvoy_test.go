package xds

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The host "steady" never changes. Every version of "guarded" denies all requests, in its chain or in its routes.
func TestRealEnvoySurvivesDisturbedManagers(t *testing.T) {
	for seed := range uint64(testenv.Effort(1, 2, 40)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			// A late manager crashes Envoy only after an old listener is deleted, so the drain time is short.
			s := newManagerSite(t, "0", map[string]siteHost{"steady": {}, "guarded": {routeGuard: true}})
			var requests, failures, openings atomic.Int64
			isSteady := func(response string) {
				if response != "200 0" && failures.Add(1) == 1 {
					t.Errorf("the unchanged host responds with %s", response)
				}
			}
			isClosed := func(response string) {
				if strings.HasPrefix(response, "200") {
					openings.Add(1)
				}
			}
			ctx, cancel := context.WithCancel(t.Context())
			var clients sync.WaitGroup
			defer clients.Wait()
			defer cancel()
			load := func(c *siteClient, check func(string)) {
				clients.Go(func() {
					for ; ctx.Err() == nil; testenv.PaceTraffic() {
						check(c.get())
						requests.Add(1)
					}
				})
			}
			persistent := s.client("steady", true)
			load(persistent, isSteady)
			load(s.client("steady", false), isSteady)
			load(s.client("guarded", true), isClosed)
			load(s.client("guarded", false), isClosed)

			random := rand.New(rand.NewPCG(seed, 0))
			rejections := 0
			for round := 1; round <= 12; round++ {
				for step := range 5 {
					s.disturb(random)
					s.edit(random, 10*round+step)
					s.publish()
					testenv.AwaitMore(t, random.Int64N(12), "requests", requests.Load)
				}
				s.hosts["new"] = siteHost{edition: round, invalid: true}
				rejections += min(len(s.publishAndWait()), 1)
				s.repair(10*round + 9)
				s.publish()
				s.awaitHosts()
			}
			cancel()
			clients.Wait()
			testenv.Same(t, "connections of the unchanged host's client", persistent.connections, 1)
			testenv.Same(t, "requests that passed the guards", openings.Load(), 0)
			testenv.Same(t, "reported rejections", rejections, 12)
			if s.interruptions.Load() == 0 {
				t.Error("no stream was interrupted")
			}
		})
	}
}

// disturb chooses the faults of the next messages.
func (s *managerSite) disturb(random *rand.Rand) {
	s.delay.Store(random.Int64N(3) * int64(3*time.Millisecond))
	switch random.IntN(8) {
	case 0:
		s.restart()
	case 1, 2, 3:
		s.countdown.Store(1 + random.Int64N(10))
	}
}

// edit makes some changes. Editions of hosts repeat, so that the names of managers return.
func (s *managerSite) edit(random *rand.Rand, filterEdition int) {
	for range 1 + random.IntN(3) {
		host := fmt.Sprint("host", random.IntN(3))
		switch random.IntN(8) {
		case 0:
			delete(s.hosts, host)
		case 1:
			s.hosts[host] = siteHost{invalid: true}
		case 2, 3:
			s.filter = sharedFilterResource(s.t, filterEdition, random.IntN(3) > 0)
		case 4, 5:
			inChain := !s.hosts["guarded"].chainGuard
			s.hosts["guarded"] = siteHost{edition: random.IntN(2), chainGuard: inChain, routeGuard: !inChain}
		default:
			s.hosts[host] = siteHost{edition: random.IntN(3)}
		}
	}
}

// repair makes all resources valid.
func (s *managerSite) repair(filterEdition int) {
	s.filter = sharedFilterResource(s.t, filterEdition, false)
	for name, h := range s.hosts {
		h.invalid = false
		s.hosts[name] = h
	}
}

func TestRealEnvoyGetsThePreviousListenerAfterARejectedManager(t *testing.T) {
	s := newManagerSite(t, "600", map[string]siteHost{"steady": {}, "edited": {}})
	testenv.Same(t, "NACKs of the first version", len(s.publishAndWait()), 0)
	steady := s.client("steady", true)
	testenv.Same(t, "the unchanged host", steady.get(), "200 0")

	s.hosts["edited"] = siteHost{edition: 1}
	s.hosts["new"] = siteHost{invalid: true}
	nacks := s.publishAndWait()
	if len(nacks) != 1 || nacks[0].Type != ir.TypeListener || !nacks[0].Fallback || !strings.Contains(nacks[0].Text, "non-terminal filter") {
		t.Fatalf("the NACKs are %+v", nacks)
	}
	s.await("edited", "200 0")

	// The valid manager of the rejected listener is needed again, while a draining chain still subscribes to it.
	delete(s.hosts, "new")
	testenv.Same(t, "NACKs of the fixed version", len(s.publishAndWait()), 0)
	s.awaitHosts()
	edited := s.client("edited", true)
	testenv.Same(t, "the edited host", edited.get(), "200 1")

	// Another server keeps the name that Envoy has for that manager.
	s.hosts["new"] = siteHost{}
	s.restart()
	s.awaitHosts()
	for range 2 { // A draining connection still serves one request.
		testenv.Same(t, "the unchanged host", steady.get(), "200 0")
		testenv.Same(t, "the edited host", edited.get(), "200 1")
	}
	testenv.Same(t, "connections", steady.connections+edited.connections, 2)
}

// Draining chains still subscribe to the managers that the older server has removed.
func TestRealEnvoyMovesToAServerThatDoesNotSplitAndBack(t *testing.T) {
	s := newManagerSite(t, "600", map[string]siteHost{"steady": {}})
	for i, isOlder := range []bool{true, false, true, false} {
		s.hidesFeature.Store(isOlder)
		s.hosts["edited"] = siteHost{edition: i}
		s.restart()
		testenv.Same(t, "NACKs", len(s.publishAndWait()), 0)
		s.awaitHosts()
	}
}
