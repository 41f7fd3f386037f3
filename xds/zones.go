package xds

import (
	"sync/atomic"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// zones holds the server's settings for zone routing. prefer is nil without it.
type zones struct {
	prefer func(*ir.Resource, string) *ir.Resource
	locate func(*core.Node) (zone, nodeName string)
	// ofNode is the argument of the last SetNodeZones.
	ofNode atomic.Pointer[func(nodeName string) string]
}

// location is where a client runs. Its zone is empty while it is unknown.
type location struct {
	zone string
	// nodeName is set if the zone has to be looked up, and source is the function that was asked last.
	nodeName string
	source   *func(string) string
}

// SetNodeZones sets the function that returns the zone of a Kubernetes node, or "" if that is unknown. It is called for the clients
// that state only their node, and must be safe for concurrent use. A client keeps its zone if a later function does not know it.
func (s *Server) SetNodeZones(zoneOf func(nodeName string) string) {
	s.zones.ofNode.Store(&zoneOf)
	s.mu.RLock()
	defer s.mu.RUnlock()
	for st := range s.streams {
		st.notify(nil)
	}
}

// locate records the location that the client states.
func (st *stream) locate(n *core.Node) {
	if st.server.zones.prefer == nil {
		return
	}
	zone, nodeName := st.server.zones.locate(n)
	switch {
	case zone != "":
		st.setZone(zone)
	case nodeName != "":
		st.location.nodeName = nodeName
	default:
		st.server.log.Warn("a proxy states no zone, so it uses the endpoints of all zones", "node", st.node(), "help", "set --zone or --node-name")
	}
}

// followNodeZone looks up the zone of the client's node, once after each SetNodeZones.
func (st *stream) followNodeZone() {
	source := st.server.zones.ofNode.Load()
	if st.location.nodeName == "" || source == st.location.source {
		return
	}
	st.location.source = source
	if zone := (*source)(st.location.nodeName); zone != "" {
		st.setZone(zone)
	}
}

// setZone makes the stream compare its endpoint sets again if the zone has changed.
func (st *stream) setZone(zone string) {
	if zone == st.location.zone {
		return
	}
	st.location.zone = zone
	st.server.log.Info("zone of a proxy", "node", st.node(), "zone", zone)
	if sub := st.subs[ir.TypeEndpoint]; sub != nil {
		clear(sub.adapted)
		for name := range sub.sent {
			sub.markDirty(name, false)
		}
	}
}
