package routetest

import (
	"hash/maphash"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// headerUses selects the logged headers that can affect a prediction, so that thousands of user agents share one.
type headerUses struct {
	// conditions has those of all routes, by header.
	conditions map[string][]ir.ValueMatch
	// readByEnvoy matter without a condition. changed are those that a route sets or removes.
	readByEnvoy []string
	changed     map[string]bool
	// results caches the hash of the conditions' results by the hash of a header.
	results map[uint64]uint64
	seed    maphash.Seed
}

func newHeaderUses() *headerUses {
	return &headerUses{
		conditions: map[string][]ir.ValueMatch{}, changed: map[string]bool{}, results: map[uint64]uint64{}, seed: maphash.MakeSeed(),
		readByEnvoy: []string{"origin", "access-control-request-method", "x-forwarded-proto", "connection", "upgrade"},
	}
}

func (u *headerUses) add(s *Side) {
	u.readByEnvoy = listset.Union(u.readByEnvoy, s.connections.clientHeaders...)
	for r := range ir.AllRoutes(s.program.RouteConfigs) {
		for _, condition := range r.Match.Headers {
			if !strings.HasPrefix(condition.Name, ":") {
				u.conditions[condition.Name] = listset.Union(u.conditions[condition.Name], condition)
			}
		}
		for _, h := range r.RequestHeaders.Add {
			u.changed[strings.ToLower(h.Name)] = true
		}
		for _, name := range r.RequestHeaders.Remove {
			u.changed[strings.ToLower(name)] = true
		}
	}
}

// dropUnused removes the headers that nothing reads, and those that Envoy may have logged after a route had changed them.
func (u *headerUses) dropUnused(l *accesslog.Line) {
	l.Headers = slices.DeleteFunc(l.Headers, func(h accesslog.Header) bool {
		isRead := u.conditions[h.Name] != nil || slices.Contains(u.readByEnvoy, h.Name)
		isOriginal := l.IsNginx || !u.changed[h.Name]
		return !isRead || !isOriginal
	})
}

// hash is equal for lines that have the same prediction.
func (u *headerUses) hash(l *accesslog.Line) uint64 {
	sum := maphash.Comparable(u.seed, l.Exchange)
	for _, h := range l.Headers {
		sum ^= u.hashHeader(h)
	}
	return sum
}

func (u *headerUses) hashHeader(h accesslog.Header) uint64 {
	key := maphash.Comparable(u.seed, h)
	if h.Value == "" || slices.Contains(u.readByEnvoy, h.Name) {
		return key
	}
	if sum, isCached := u.results[key]; isCached {
		return sum
	}
	if len(u.results) == maxCachedLines {
		clear(u.results)
	}
	var results maphash.Hash
	results.SetSeed(u.seed)
	maphash.WriteComparable(&results, h.Name)
	for _, condition := range u.conditions[h.Name] {
		maphash.WriteComparable(&results, simulator.MatchesValue(&condition, h.Value))
	}
	u.results[key] = results.Sum64()
	return u.results[key]
}
