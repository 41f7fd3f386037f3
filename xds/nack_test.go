package xds

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestNACKIsRecordedWithOrigins(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		var notifications []NACK
		s := newServer(Options{OnNACK: func(n NACK) { notifications = append(notifications, n) }})
		set := small()
		s.Publish(set)
		c := connect(t, serve(t, s), delta)
		c.boot(set)
		n := s.Publish(with(set, cluster("c1", "2", ""), cluster("c2", "2", "")))
		c.reply(c.next(ir.TypeCluster), "Error adding/updating cluster(s) c2: no such thing")
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		var refusal *Refusal
		if err := s.Acknowledged(ctx, n); !errors.As(err, &refusal) || len(refusal.NACKs) != 1 {
			t.Fatalf("Acknowledged returned %v", err)
		}
		got := refusal.NACKs[0]
		if got.Node != "envoy-1" || got.Type != ir.TypeCluster || len(got.Names) != 1 || got.Names[0] != "c2" || len(got.Origins) != 1 || got.Origins[0].Name != "c2" {
			t.Errorf("rejection %+v", got)
		}
		if len(notifications) != 1 || notifications[0].Text != got.Text {
			t.Errorf("the hook received %v", notifications)
		}
		c.silent() // the rejected version is not sent again
		testenv.Eventually(t, "the status shows the rejection", func() bool {
			st := s.Status()
			return len(st) == 1 && len(st[0].Types[0].Refused) == 1 && st[0].ID == "envoy-1"
		})
		n = s.Publish(with(set, cluster("c1", "2", ""), cluster("c2", "3", "")))
		c.ack(c.next(ir.TypeCluster))
		waitAcknowledged(t, s, n)
		c.silent()
		testenv.Eventually(t, "the rejection ends with its resource", func() bool { return len(s.Status()[0].Types[0].Refused) == 0 })
	})
}

// Nothing else may happen after a NACK, so a caller that reads Status only when it is notified must find the NACK there.
func TestOnStatusSeesNACKAndItsEnd(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		var s *Server
		var open atomic.Int64
		s = newServer(Options{OnStatus: func() {
			for _, node := range s.Status() {
				open.Store(int64(len(nacksOf(node.Types))))
			}
		}})
		set := small()
		s.Publish(set)
		c := connect(t, serve(t, s), delta)
		c.boot(set)

		n := s.Publish(with(set, cluster("c1", "2", "")))
		c.reply(c.next(ir.TypeCluster), "Error adding/updating cluster(s) c1: no such thing")
		if err := s.Acknowledged(t.Context(), n); err == nil || open.Load() != 1 {
			t.Fatalf("Acknowledged returned %v, and OnStatus saw %d NACKs, want 1", err, open.Load())
		}

		n = s.Publish(with(set, cluster("c1", "3", "")))
		c.ack(c.next(ir.TypeCluster))
		waitAcknowledged(t, s, n)
		if open.Load() != 0 {
			t.Error("OnStatus did not see the end of the NACK")
		}
	})
}

func TestStatus(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		s := newServer(Options{})
		if got := s.Status(); len(got) != 0 {
			t.Errorf("status without clients: %v", got)
		}
		set := small()
		n := s.Publish(set)
		c := connect(t, serve(t, s), delta)
		c.boot(set)
		waitAcknowledged(t, s, n)
		c.silent()
		testenv.Eventually(t, "the publication is recorded", func() bool { return s.Status()[0].Publication == n })
		got := s.Status()[0]
		if got.ID != "envoy-1" || got.Cluster != "ambassador" || got.Address == "" || got.Delta != delta || got.Since.IsZero() || got.Publication != n {
			t.Errorf("status %+v", got)
		}
		var types []string
		for _, typ := range got.Types {
			types = append(types, shortType(typ.Type))
			if typ.Sent != len(set[typ.Type]) || typ.Unanswered != 0 || typ.SentVersion == "" || typ.SentVersion != typ.AckedVersion || typ.AckedAt.Before(typ.SentAt) {
				t.Errorf("type %+v", typ)
			}
		}
		if want := []string{"Cluster", "ClusterLoadAssignment", "Listener", "RouteConfiguration"}; !slices.Equal(types, want) {
			t.Errorf("types %v, want %v", types, want)
		}
		s.Publish(with(set, res(ir.TypeRouteConfig, "r1", "2")))
		c.next(ir.TypeRouteConfig)
		c.silent()
		testenv.Eventually(t, "an unanswered response is shown", func() bool {
			typ := s.Status()[0].Types[3]
			return typ.SentVersion == "2" && typ.AckedVersion == "1" && typ.Unanswered == 1
		})
	})
}

func TestRejectedSecretIsReplacedAtOnce(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		s := newServer(Options{})
		set := with(small(), res(ir.TypeSecret, "s1", "1"), res(ir.TypeSecret, "s2", "1"))
		s.Publish(set)
		conn := serve(t, s)
		c := connect(t, conn, delta)
		c.boot(set)
		// Two secrets change. Each is sent separately, so that a NACK identifies it.
		bad := with(set, res(ir.TypeSecret, "s1", "2"), res(ir.TypeSecret, "s2", "2"))
		n := s.Publish(bad)
		a := c.peek(ir.TypeSecret, []string{"s1"})
		b := c.peek(ir.TypeSecret, []string{"s2"})
		if a.got["s1"] != "2" {
			t.Fatalf("got %v", a.got)
		}
		c.reply(a, "Failed to load certificate chain from <inline>")
		c.ack(b)
		if got := c.expect(ir.TypeSecret, []string{"s1"}); got.got["s1"] != "1" {
			t.Errorf("stand-in %v", got.got)
		}
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		var refusal *Refusal
		if err := s.Acknowledged(ctx, n); !errors.As(err, &refusal) || refusal.NACKs[0].Names[0] != "s1" {
			t.Fatalf("Acknowledged returned %v", err)
		}
		s.Publish(with(bad, res(ir.TypeRouteConfig, "r1", "2")))
		c.expect(ir.TypeRouteConfig, []string{"r1"}) // the rejected version is not sent again
		n = s.Publish(with(bad, res(ir.TypeSecret, "s1", "3")))
		if got := c.expect(ir.TypeSecret, []string{"s1"}); got.got["s1"] != "3" {
			t.Errorf("got %v", got.got)
		}
		c.expect(ir.TypeRouteConfig, []string{"r1"})
		waitAcknowledged(t, s, n)
	})
}

func TestRejectedSecretInOrder(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		s := newServer(Options{})
		set := with(small(), res(ir.TypeSecret, "s1", "1"))
		s.Publish(set)
		conn := serve(t, s)
		c := connect(t, conn, delta)
		c.boot(set)
		bad := with(set, res(ir.TypeSecret, "s1", "2"))
		s.Publish(bad)
		c.reply(c.peek(ir.TypeSecret, []string{"s1"}), "key does not match")
		if got := c.expect(ir.TypeSecret, []string{"s1"}); got.got["s1"] != "1" {
			t.Errorf("stand-in %v", got.got)
		}
		// Reverting the change clears the NACK, and there is nothing to send.
		n := s.Publish(set)
		waitAcknowledged(t, s, n)
		c.silent()
		// A new Envoy that NACKs its first version receives the last version that any Envoy ACKed.
		s.Publish(bad)
		c.reply(c.peek(ir.TypeSecret, []string{"s1"}), "key does not match")
		c.expect(ir.TypeSecret, []string{"s1"})
		d := connect(t, conn, delta)
		d.subscribe(ir.TypeSecret, "s1")
		d.reply(d.peek(ir.TypeSecret, []string{"s1"}), "key does not match")
		if got := d.expect(ir.TypeSecret, []string{"s1"}); got.got["s1"] != "1" {
			t.Errorf("stand-in %v", got.got)
		}
	})
}
