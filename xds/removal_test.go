package xds

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// A cluster is removed one grace period after its route was replaced. The publication counts as ACKed before the removal.
func TestRemovedClustersStayForRequestsInFlight(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		const grace = 30 * time.Minute
		s := newServer(Options{RemovalGrace: grace})
		set := with(small(), res(ir.TypeRouteConfig, "r1", "1", "c1"))
		c := drive(t, s, set, delta)
		n := s.Publish(with(without(set, set[ir.TypeCluster][0], set[ir.TypeEndpoint][0]), res(ir.TypeRouteConfig, "r1", "2", "c2")))
		c.pass(0)
		route := c.sends(ir.TypeRouteConfig)[0]
		c.pass(grace + time.Minute)
		c.sends() // nothing is removed before the route is ACKed
		c.ack(route)
		waitAcknowledged(t, s, n)
		c.pass(grace - time.Minute)
		c.sends()
		c.pass(2 * time.Minute)
		c.removes("c1", "e1", "c2")

		s.Publish(set) // the cluster is published again
		c.pass(0)
		for _, r := range c.sends(ir.TypeCluster, ir.TypeEndpoint) {
			c.ack(r)
		}
		c.ack(c.sends(ir.TypeRouteConfig)[0])
		s.Publish(with(without(set, set[ir.TypeCluster][0]), res(ir.TypeRouteConfig, "r1", "2")))
		c.pass(0)
		c.ack(c.sends(ir.TypeRouteConfig)[0])
		c.pass(grace - time.Minute)
		n = s.Publish(set) // and again, before its grace period ends
		c.pass(0)
		c.ack(c.sends(ir.TypeRouteConfig)[0])
		waitAcknowledged(t, s, n)
		c.pass(2 * grace)
		c.sends()
	})
}

// A removal that is due needs no other event.
func TestRemovedClustersExpire(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		s := newServer(Options{RemovalGrace: 200 * time.Millisecond})
		set := with(small(), res(ir.TypeRouteConfig, "r1", "1", "c1"))
		s.Publish(set)
		c := connect(t, serve(t, s), delta)
		c.boot(set)
		begun := time.Now()
		n := s.Publish(with(without(set, set[ir.TypeCluster][0]), res(ir.TypeRouteConfig, "r1", "2", "c2")))
		c.expect(ir.TypeRouteConfig, []string{"r1"})
		waitAcknowledged(t, s, n)
		if delta {
			c.expect(ir.TypeCluster, nil, "c1")
		} else {
			c.expect(ir.TypeCluster, []string{"c2"})
		}
		if took := time.Since(begun); took < s.grace {
			t.Errorf("the cluster went after %v", took)
		}
	})
}

// A client that NACKs a route configuration keeps the previous one and its clusters.
func TestRejectedRouteKeepsItsDependencies(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		s := newServer(Options{})
		set := with(small(), res(ir.TypeRouteConfig, "r1", "1", "c1"))
		c := drive(t, s, set, delta)
		next := with(without(set, set[ir.TypeCluster][0]), res(ir.TypeRouteConfig, "r1", "2", "c2"))
		n := s.Publish(next)
		c.pass(0)
		c.answer(c.sends(ir.TypeRouteConfig)[0], "no")
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		var refusal *Refusal
		if err := s.Acknowledged(ctx, n); !errors.As(err, &refusal) {
			t.Fatalf("Acknowledged returned %v", err)
		}
		c.pass(2 * s.ackTimeout)
		c.sends()
		s.Publish(with(next, res(ir.TypeRouteConfig, "r1", "3", "c2")))
		c.pass(0)
		c.ack(c.sends(ir.TypeRouteConfig)[0])
		c.pass(2 * s.ackTimeout)
		c.removes("c1", "", "c2")
	})
}

// The number of clusters that are kept for requests in flight is bounded.
func TestTooManyRemovedClustersDoNotStay(t *testing.T) {
	s := newServer(Options{RemovalGrace: time.Hour})
	set := small()
	many := all(set)
	for i := range maxSurplusClusters + 10 {
		many = append(many, cluster(fmt.Sprintf("m%04d", i), "1", ""))
	}
	s.Publish(setOf(many...))
	c := connect(t, serve(t, s), true)
	c.boot(setOf(many...))
	waitAcknowledged(t, s, s.Publish(setOf(many[:len(many)-20]...)))
	c.silent()
	n := s.Publish(set)
	a := c.next(ir.TypeCluster)
	if len(a.removed) != 20 {
		t.Errorf("%d clusters were removed, want the 20 that went first", len(a.removed))
	}
	c.silent()
	c.ack(a)
	waitAcknowledged(t, s, n)
}

// A reconnecting client reports its clusters before a publication and its routes after it. An unpublished cluster stays
// until the route to it has been replaced.
func TestRemovalsAreOrderedAfterReconnect(t *testing.T) {
	s := newServer(Options{RemovalGrace: time.Millisecond})
	s.timing.resume, s.timing.partialUpdate, s.timing.newResource = time.Second, time.Hour, time.Hour
	s.Publish(setOf(res(ir.TypeListener, "l", "1")))
	c := &driven{t: t, now: time.Now(), names: map[string][]string{}}
	s.timing.now = func() time.Time { return c.now }
	c.st = &stream{server: s, wire: c, subs: map[string]*subscription{}, goal: s.newest(), wake: make(chan struct{}, 1)}
	c.handle(&request{typeURL: ir.TypeCluster, initialVersions: map[string]string{"old": "1"}})
	s.Publish(setOf(res(ir.TypeListener, "l", "1"), cluster("new", "1", "e"), res(ir.TypeEndpoint, "e", "1"), res(ir.TypeRouteConfig, "r", "2", "new")))
	c.pass(0)
	c.handle(&request{typeURL: ir.TypeRouteConfig, subscribe: []string{"r"}, initialVersions: map[string]string{"r": "1"}})
	var did []string
	var warms *reply // the client ACKs it when the new cluster is warm
	for i := range 10 {
		for len(c.sent) > 0 {
			r := c.sent[0]
			c.sent = c.sent[1:]
			for _, is := range r.resources {
				did = append(did, is.Name)
			}
			for _, name := range r.removed {
				did = append(did, "-"+name)
			}
			if warms == nil && r.typeURL == ir.TypeCluster {
				warms = r
			} else {
				c.ack(r)
			}
		}
		if c.pass(time.Second); i == 5 {
			c.ack(warms)
		}
	}
	if want := []string{"new", "r", "-old"}; !slices.Equal(did, want) {
		t.Errorf("the client receives %v, want %v", did, want)
	}
}

// If a route configuration is deleted while its update waits, its unpublished cluster stays as long as the route
// configuration.
func TestClusterStaysUntilItsRouteIsRemoved(t *testing.T) {
	s := newServer(Options{RemovalGrace: time.Millisecond})
	s.timing.partialUpdate, s.timing.newResource = time.Hour, time.Hour
	l, old := res(ir.TypeListener, "l", "1"), cluster("old", "1", "")
	c := drive(t, s, setOf(l, old, res(ir.TypeRouteConfig, "r", "1", "old")), true)
	s.Publish(setOf(l, cluster("new", "1", ""), res(ir.TypeRouteConfig, "r", "2", "new")))
	c.pass(0)
	warms := c.sends(ir.TypeCluster)[0] // r waits for it
	s.Publish(setOf(l, cluster("new", "1", "")))
	c.pass(0)
	c.ack(warms)
	var gone []string
	for range 4 {
		c.pass(time.Second)
		for len(c.sent) > 0 {
			r := c.sent[0]
			c.sent, gone = c.sent[1:], append(gone, r.removed...)
			c.ack(r)
		}
	}
	if want := []string{"r", "old"}; !slices.Equal(gone, want) {
		t.Errorf("removed are %v, want %v", gone, want)
	}
}

// Endpoints can come from a publication that the stream skips. They must still be corrected by the next one.
func TestEndpointsOfAPublicationThatIsSkipped(t *testing.T) {
	s := newServer(Options{RemovalGrace: time.Millisecond})
	l := res(ir.TypeListener, "l", "1")
	c := drive(t, s, setOf(l), true)
	c.handle(&request{typeURL: ir.TypeEndpoint, subscribe: []string{"e"}})
	for _, r := range c.sends(ir.TypeEndpoint) {
		c.ack(r)
	}
	s.PublishEndpoints([]*ir.Resource{res(ir.TypeEndpoint, "e", "1")}, nil)
	c.st.notify([]string{"e"})
	c.pass(0)
	c.ack(c.sends(ir.TypeEndpoint)[0])
	s.Publish(setOf(l, cluster("c", "1", "e"), res(ir.TypeEndpoint, "e", "1")))
	sub := c.st.subs[ir.TypeEndpoint]
	c.st.notify([]string{"e"})
	c.st.markChangedEndpoints(s.newest()) // the stream is still at the previous publication
	if err := c.st.send(sub, c.now); err != nil {
		t.Fatal(err)
	}
	s.Publish(setOf(l))
	var gone []string
	for range 3 {
		c.pass(time.Second)
		for len(c.sent) > 0 {
			r := c.sent[0]
			c.sent, gone = c.sent[1:], append(gone, r.removed...)
			c.ack(r)
		}
	}
	if !slices.Equal(gone, []string{"e"}) {
		t.Errorf("removed are %v, want [e]", gone)
	}
}

func TestEndpointUpdatesDoNotCheckPendingRemovals(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		s := newServer(Options{})
		set := with(small(), res(ir.TypeRouteConfig, "r1", "1", "c1"))
		c := drive(t, s, set, delta)
		s.Publish(with(without(set, set[ir.TypeCluster][0]), res(ir.TypeRouteConfig, "r1", "2", "c2")))
		c.pass(0)
		route := c.sends(ir.TypeRouteConfig)[0]
		wait := c.st.removalWait
		s.PublishEndpoints([]*ir.Resource{res(ir.TypeEndpoint, "e2", "new")}, nil)
		c.st.notify([]string{"e2"})
		c.pass(0)
		c.ack(c.sends(ir.TypeEndpoint)[0])
		if wait == nil || c.st.removalWait != wait {
			t.Error("the removals were checked again, although no reference changed")
		}
		c.ack(route)
		c.removes("c1", "", "c2")
	})
}
