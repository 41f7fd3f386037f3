package layout

import (
	"iter"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// routeUses counts the routes of several lists by a hash.
type routeUses struct {
	byHash map[uint64]int
	// total is the number of routes in the lists, frequent that of the frequent hashes, and copies that of their routes.
	lists, total, frequent, copies int
	// generation changes whenever a hash becomes frequent or ceases to be.
	generation int
}

// count adds or removes a list. All calls must have the same hash function, and the same count from which a hash is frequent.
func (u *routeUses) count(routes []*ir.Route, delta, frequent int, hashOf func(*ir.Route) uint64) {
	if len(routes) == 0 {
		return
	}
	if u.byHash == nil {
		u.byHash = map[uint64]int{}
	}
	u.lists, u.total = u.lists+delta, u.total+delta*len(routes)
	for _, r := range routes {
		hash := hashOf(r)
		n := u.byHash[hash]
		if n >= frequent {
			u.copies, u.frequent = u.copies-n, u.frequent-1
		}
		wasFrequent := n >= frequent
		n += delta
		if wasFrequent != (n >= frequent) {
			u.generation++
		}
		if n >= frequent {
			u.copies, u.frequent = u.copies+n, u.frequent+1
		}
		u.byHash[hash] = n
		if n == 0 {
			delete(u.byHash, hash)
		}
	}
}

// replace is count for a changed list. It skips the routes at the start and end that both versions have.
func (u *routeUses) replace(old, now []*ir.Route, frequent int, hashOf func(*ir.Route) uint64) {
	lists := u.lists - min(len(old), 1) + min(len(now), 1)
	head, tail := ir.CommonEnds(old, now)
	u.count(old[head:len(old)-tail], -1, frequent, hashOf)
	u.count(now[head:len(now)-tail], 1, frequent, hashOf)
	u.lists = lists
}

func (u *routeUses) mostlyCopies() bool { return 2*u.copies > u.total }

// keyHash is equal for all routes that were made from one rule.
func keyHash(r *ir.Route) (hash uint64) {
	key := keyOf(r)
	for _, text := range [...]string{key.name, key.path, key.origin.Namespace, key.origin.Name} {
		hash = hash*31 + xxhash.Sum64String(text)
	}
	return hash
}

// linkedHash is equal for routes that differ at most in their policies. It covers the other usual differences between two hosts'
// copies of a route.
func linkedHash(r *ir.Route) uint64 {
	hash := keyHash(r)
	if len(r.Match.Headers) > 0 {
		hash = hash*31 + xxhash.Sum64String(r.Match.Headers[0].Value)
	}
	if r.Direct != nil {
		hash += uint64(r.Direct.Status)
	}
	return hash
}

// withPolicies extends the linkedHash of a route. The result is equal for equal routes.
func withPolicies(hash uint64, r *ir.Route) uint64 {
	for _, policy := range r.Policies {
		hash = (hash*31+xxhash.Sum64String(policy.Namespace))*31 + xxhash.Sum64String(policy.Name)
	}
	return hash
}

// hostDeltas yields each old virtual host with -1, and each new one with 1.
func hostDeltas(changes iter.Seq2[*ir.VirtualHost, *ir.VirtualHost]) iter.Seq2[*ir.VirtualHost, int] {
	return func(yield func(*ir.VirtualHost, int) bool) {
		for old, now := range changes {
			if old != nil && !yield(old, -1) {
				return
			}
			if now != nil && !yield(now, 1) {
				return
			}
		}
	}
}
