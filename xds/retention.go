package xds

import (
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// A request that waits in one filter keeps its route, but then meets the newest version of each later ECDS filter. An entry that is no
// longer published is therefore "retired": it stays while the client has routes that select it, and for entryRetention after that.

const (
	entryRetention = time.Minute
	// retainedMark follows the published version in the version of a filter that also has retired entries.
	retainedMark = "+"
)

// expireEntries decides which retired entries the client keeps in each extension configuration.
func (st *stream) expireEntries(sub *subscription, now time.Time) {
	for name := range sub.dirty {
		st.adoptRetained(sub, name)
		st.desired(sub, name) // records the update
	}
	st.startRetention(sub, now)
	for _, u := range sub.updates {
		var expired []string
		for entry, end := range u.retired {
			switch {
			case end.IsZero():
			case end.After(now):
				st.wakeAt(end)
			default:
				expired = append(expired, entry)
			}
		}
		st.dropEntries(u, expired)
	}
}

// adoptRetained leaves a reconnecting client the retired entries that it got from an earlier process, until the filter next changes.
func (st *stream) adoptRetained(sub *subscription, name string) {
	have, want := sub.sent[name], st.served(sub.typeURL, name)
	if have == nil || want == nil || !sub.onlyReported(have) {
		return
	}
	if strings.HasPrefix(have.Version, want.Version+retainedMark) {
		sub.sent[name] = want
	}
}

// startRetention sets the end of each retired entry that the client's routes have stopped selecting.
func (st *stream) startRetention(sub *subscription, now time.Time) {
	used := map[string]bool{}
	for name, u := range sub.updates {
		for entry, end := range u.retired {
			if end.IsZero() {
				used[name], used[entry] = false, false
			}
		}
	}
	if len(used) == 0 || !st.findInOutdatedRoutes(used) {
		return
	}
	end := now
	if st.server.prune != nil { // Without that, continuous edits would keep every entry forever.
		end = now.Add(entryRetention)
	}
	for name, u := range sub.updates {
		for entry := range u.retired {
			if u.retired[entry].IsZero() && !used[name] && !used[entry] {
				u.retired[entry] = end
			}
		}
	}
}

// findInOutdatedRoutes sets the names to true that an outdated route configuration of the client refers to. It returns false if the
// content of such a route configuration is unknown.
func (st *stream) findInOutdatedRoutes(names map[string]bool) (known bool) {
	held := outdated{}
	if routes := st.subs[ir.TypeRouteConfig]; routes != nil {
		st.collectOutdated(held, routes)
	}
	isWanted := inSet(names)
	for r, state := range held {
		if state.expiring {
			continue
		}
		if r.Value == nil {
			return false
		}
		refers(r.Value, func(text []byte) bool {
			if isWanted(text) {
				names[string(text)] = true
			}
			return false
		})
	}
	return true
}

// dropEntries sets the next version of an update to one without the expired entries.
func (st *stream) dropEntries(u *extensionUpdate, expired []string) {
	switch {
	case len(expired) == len(u.retired):
		u.next = u.to
	case len(expired) > u.dropped && st.server.prune != nil:
		u.next, _ = st.server.mergeExtension(st.server.prune(u.from, expired), u.to)
		u.dropped = len(expired)
	}
}

// mergeExtension calls Options.MergeExtension, and gives the result a version that adoptRetained recognizes.
func (s *Server) mergeExtension(have, want *ir.Resource) (merged *ir.Resource, added []string) {
	merged, added = s.merge(have, want)
	prefix := want.Version + retainedMark
	if s.prune == nil || merged == want || strings.HasPrefix(merged.Version, prefix) {
		return merged, added
	}
	merged = new(*merged)
	merged.Version = prefix + merged.Version
	return merged, added
}
