package xds

import (
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// retainLetters makes a server keep the replaced entries of mergeLetters.
func retainLetters(s *Server) {
	letters := func(r *ir.Resource) *ir.Resource {
		if _, all, retains := strings.Cut(r.Version, retainedMark); retains {
			return slot(r.Name, all)
		}
		return r
	}
	s.merge = func(old, new *ir.Resource) (*ir.Resource, []string) { return mergeLetters(letters(old), letters(new)) }
	s.prune = func(r *ir.Resource, entries []string) *ir.Resource {
		left := letters(r).Version
		for _, entry := range entries {
			left = strings.ReplaceAll(left, strings.TrimPrefix(entry, r.Name+"/"), "")
		}
		return slot(r.Name, left)
	}
}

func TestReplacedEntriesExpireUnderContinuousEdits(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		s, c, set := driveSlots(t, delta)
		retainLetters(s)
		edit := func(entry, want string) {
			t.Helper()
			n := s.Publish(with(set, slot("jwt", entry), res(ir.TypeRouteConfig, "r1", entry, "jwt/"+entry)))
			c.ack(c.receives(want)[0])
			c.ack(c.receives("r1@" + entry)[0])
			c.receives()
			waitAcknowledged(t, s, n)
		}
		edit("b", "jwt@b+ab")
		c.pass(40 * time.Second)
		edit("c", "jwt@c+abc")
		c.pass(19 * time.Second)
		c.receives()
		c.pass(time.Second)
		c.ack(c.receives("jwt@c+bc")[0])

		edit("d", "jwt@d+bcd")
		c.pass(entryRetention)
		c.ack(c.receives("jwt@d")[0])

		// The client keeps the routes that select d.
		s.Publish(with(set, slot("jwt", "e"), res(ir.TypeRouteConfig, "r1", "e", "jwt/e")))
		c.ack(c.receives("jwt@e+de")[0])
		c.answer(c.receives("r1@e")[0], "invalid")
		c.pass(2 * entryRetention)
		c.receives()
	})
}

func TestReconnectingClientKeepsReplacedEntries(t *testing.T) {
	s := newServer(Options{})
	retainLetters(s)
	s.Publish(setOf(slot("jwt", "b"), slot("limit", "c")))
	c := connect(t, serve(t, s), true)
	c.resume(ir.TypeCluster, map[string]string{"old": "1"})
	c.resume(ir.TypeExtension, map[string]string{"jwt": "b+ab", "limit": "b+ab"}, "jwt", "limit")
	c.expect(ir.TypeExtension, []string{"limit"})
}
