package layout

import (
	"iter"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// routeUses counts the routes of several lists by a hash.
type routeUses struct {
	byHash map[uint64]int
	// total is the weight of the routes, frequent the number of frequent hashes, and copies the weight of their routes.
	total, frequent, copies int
}

// count adds or removes a list, in which each route has the weight 1. All calls must have the same hash function.
func (u *routeUses) count(routes []*ir.Route, delta, frequent int, hashOf func(*ir.Route) uint64) {
	for _, r := range routes {
		u.add(hashOf(r), 1, delta, frequent)
	}
}

// add adds or removes a route. A hash must always have the same weight, and the same count from which it is frequent.
func (u *routeUses) add(hash uint64, weight, delta, frequent int) {
	if u.byHash == nil {
		u.byHash = map[uint64]int{}
	}
	n := u.byHash[hash]
	if n >= frequent {
		u.copies -= n * weight
		u.frequent--
	}
	n += delta
	if n >= frequent {
		u.copies += n * weight
		u.frequent++
	}
	u.total += delta * weight
	u.byHash[hash] = n
	if n == 0 {
		delete(u.byHash, hash)
	}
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
