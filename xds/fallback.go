package xds

import "github.com/chancery-gateway/chancery/translators/ir"

// An Envoy that NACKs an update keeps its previous version, but a new Envoy has none. The server therefore keeps the last ACKed
// version of each resource, and sends it to a client that NACKs its first version.

// Restore publishes a set that an Envoy accepted in an earlier run, and makes it the fallback for later versions.
func (s *Server) Restore(set ir.ResourceSet) uint64 {
	if s.isFromEarlierRelease(set) {
		set = renameSet(set, restoredSuffix)
	}
	publication := s.Publish(set)
	for typeURL, list := range s.newest().set {
		s.keepAccepted(typeURL, list)
	}
	return publication
}

// keepAccepted records resources as the last accepted versions, unless they are no longer published.
func (s *Server) keepAccepted(typeURL string, list []*ir.Resource) {
	if typeURL == ir.TypeEndpoint || len(list) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.accepted[typeURL] == nil {
		s.accepted[typeURL] = map[string]*ir.Resource{}
	}
	for _, r := range list {
		if s.current.find(typeURL, r.Name) != nil {
			s.accepted[typeURL][r.Name] = r
		}
	}
}

// evictAccepted drops the accepted versions of deleted resources. The caller holds the lock.
func (s *Server) evictAccepted(old, next ir.ResourceSet) {
	for typeURL, accepted := range s.accepted {
		diffSorted(old[typeURL], next[typeURL], func(was, now *ir.Resource) {
			if now == nil {
				delete(accepted, was.Name)
			}
		})
	}
}

// recordAccepted notes that the client has applied the resources.
func (st *stream) recordAccepted(sub *subscription, resources []*ir.Resource) {
	var published []*ir.Resource
	for _, r := range resources {
		delete(sub.initial, r.Name)
		if sub.typeURL != ir.TypeCluster && sub.typeURL != ir.TypeEndpoint && sub.wants(r.Name) {
			sub.acked[r.Name] = r
		}
		if sub.updates[r.Name] != nil {
			sub.markDirty(r.Name, false) // the update has another step, or is finished
		}
		switch f, adapted := sub.adapted[r.Name]; {
		case st.restrictions.noSecrets: // an unauthenticated client does not choose the fallback of others
		case sub.rejected[r.Name].fallback == r:
		case !adapted:
			published = append(published, r)
		case f.to != nil && f.to.Version == r.Version:
			published = append(published, f.from)
		}
	}
	sub.initial = shrunk(sub.initial)
	st.server.keepAccepted(sub.typeURL, published)
}

// lastAccepted returns the last version of a resource that any client has ACKed, as adapted to this client, or nil.
func (st *stream) lastAccepted(typeURL, name string) *ir.Resource {
	st.server.mu.RLock()
	accepted := st.server.accepted[typeURL][name]
	st.server.mu.RUnlock()
	if accepted != nil && st.adapts(typeURL) {
		return st.adapt(typeURL, accepted).to
	}
	return accepted
}

// fallback returns the version to send in place of a rejected one, or nil if there is none or the client keeps its own.
func (st *stream) fallback(sub *subscription, rejected *ir.Resource) *ir.Resource {
	// Envoy stores a secret even if it rejects it, and then rejects valid listener updates, so a secret is always replaced.
	if _, initial := sub.initial[rejected.Name]; !initial && sub.typeURL != ir.TypeSecret {
		return nil
	}
	good := sub.acked[rejected.Name]
	if good == nil || good.Value == nil { // A reconnecting client reports only the version.
		good = st.lastAccepted(sub.typeURL, rejected.Name)
	}
	if good == nil || good.Version == rejected.Version {
		return nil
	}
	return good
}

// retrySeparately schedules the resources of a NACKed response to be sent again, one per response, because Envoy stops at the first
// invalid one and does not name it. It applies to extension configurations, and to route configurations if the client lacks one.
func (s *subscription) retrySeparately(r response) bool {
	applies := s.typeURL == ir.TypeExtension || s.typeURL == ir.TypeRouteConfig && len(s.initial) > 0
	if !applies || s.wildcard || len(r.resources) < 2 {
		return false
	}
	s.separately = true
	for _, res := range r.resources {
		s.markDirty(res.Name, true)
	}
	return true
}

// recordRejected notes the NACK for each suspect of a response, and schedules their fallbacks.
func (st *stream) recordRejected(sub *subscription, r response, suspects []*ir.Resource, n *NACK) {
	rejections := make(map[string]rejection, len(suspects))
	n.Fallback = len(suspects) > 0
	for _, res := range suspects {
		f := sub.rejected[res.Name]
		if f.fallback != nil && f.fallback.Version == res.Version {
			n.Fallback = false // the fallback was rejected too, and neither version is sent again
		} else {
			f = rejection{version: res.Version, fallback: st.fallback(sub, res)}
			n.Fallback = n.Fallback && f.fallback != nil
		}
		rejections[res.Name] = f
	}
	var applied []*ir.Resource
	for _, res := range r.resources {
		switch f, suspect := rejections[res.Name]; {
		case suspect && sub.wants(res.Name):
			f.nack = *n
			sub.rejected[res.Name] = f
			sub.markDirty(res.Name, false)
		case !suspect && (sub.typeURL == ir.TypeCluster || sub.typeURL == ir.TypeListener):
			applied = append(applied, res) // Envoy applies these types one by one and names each failure
		}
	}
	st.recordAccepted(sub, applied)
}
