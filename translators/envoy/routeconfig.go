package envoy

import (
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// configState is the cached state of a route configuration, in addition to its cachedResource.
type configState struct {
	hosts []*cachedHost
	// revisions are those of the hosts' lists.
	revisions []uint64
	// owners maps each domain, in lower case, to the name of its virtual host. The next state takes the map over.
	owners map[string]string
	// lostDomains holds, by host index, the domains that an earlier virtual host already has. It is nil if there are none.
	lostDomains map[int][]string
	diagnostics []snapshot.Diagnostic
	// scopes are those for which the guards were placed.
	scopes []*scope
	slots  guards.SlotSet
	// removesClaim is that of the last hostSummary.
	removesClaim bool
	// inheritedSize has the bytes that guards added to the last encoding, less those that shared defaults saved, and a margin for an edit.
	inheritedSize int
	// rewritten is the last output of an extension, and restored is that with the slots.
	rewritten, restored *ir.Resource
}

// hostSummary has the facts about the virtual hosts that decide how their route configuration is assembled.
type hostSummary struct {
	// changed is set if a virtual host or its routes differ from the previous state.
	changed bool
	// inherits is set if a route has guards or defaults to inherit.
	inherits bool
	// marksRetries is set if a route retries only idempotent requests.
	marksRetries bool
	// removesClaim is set if the requests of the hosts can have ir.ClaimedProtoHeader.
	removesClaim bool
	// size estimates the encoding of the virtual hosts, without inherited settings.
	size int
}

// routeConfig emits one route configuration.
func (e *Emitter) routeConfig(rc *ir.RouteConfig, old *cachedResource[ir.RouteConfig]) *cachedResource[ir.RouteConfig] {
	prev := e.routeCache.configs[rc.Name]
	if prev == nil {
		prev = &configState{}
	}
	now := &configState{hosts: make([]*cachedHost, len(rc.VirtualHosts)), revisions: make([]uint64, len(rc.VirtualHosts))}
	now.findDomainConflicts(rc, prev)
	hosts := e.encodeHosts(rc, prev, now)
	hosts.removesClaim = e.slots.keepsClaim[rc.Name]
	now.removesClaim = hosts.removesClaim
	changed := hosts.changed || old == nil || old.src != rc || old.resource == nil || now.removesClaim != prev.removesClaim
	now.scopes = e.slots.ofHosts(rc.Name)
	if hosts.inherits {
		now.slots, now.inheritedSize = prev.slots, prev.inheritedSize
		changed = changed || !slices.Equal(now.scopes, prev.scopes)
	}
	e.routeCache.replace(rc.Name, now)
	if !changed {
		return old
	}
	e.units.RouteConfigs++
	var f checks.Errors
	frame := frameOf(rc, hosts, &f)
	var value []byte
	var hash uint64
	if hosts.inherits {
		value, hash = e.assembleInheriting(rc, now, frame)
	} else {
		value, hash = e.assemblePlain(now, frame)
	}
	diagnostics := now.diagnostics
	for _, h := range now.hosts {
		diagnostics = append(append(diagnostics, h.diagnostics...), h.list.diagnostics...)
	}
	if len(f) > 0 {
		omitted := f.Diagnostics(checks.UnitName("route configuration", rc.Name), checks.EffectOmitted, rc.Origins)
		return &cachedResource[ir.RouteConfig]{diagnostics: append(diagnostics, omitted...)}
	}
	return &cachedResource[ir.RouteConfig]{
		resource:    &ir.Resource{Type: ir.TypeRouteConfig, Name: rc.Name, Version: wire.Version(hash), Value: value, Origins: rc.Origins},
		diagnostics: diagnostics,
	}
}

// encodeHosts fills the hosts of now, and reuses those of prev. Both are sorted by name.
func (e *Emitter) encodeHosts(rc *ir.RouteConfig, prev, now *configState) (summary hostSummary) {
	before := prev.hosts
	for i, v := range rc.VirtualHosts {
		for len(before) > 0 && before[0].src != v && before[0].src.Name < v.Name {
			before = before[1:]
		}
		var previous *cachedHost
		if len(before) > 0 && before[0].src.Name == v.Name {
			previous = before[0]
			before = before[1:]
		}
		h := e.host(v, now.lostDomains[i], previous)
		now.hosts[i], now.revisions[i] = h, h.list.revision
		isUnchanged := i < len(prev.hosts) && prev.hosts[i] == h && prev.revisions[i] == h.list.revision
		summary.changed = summary.changed || !isUnchanged
		e.refreshHost(h)
		summary.size += len(h.head) + h.list.size() + 16
		summary.inherits = summary.inherits || len(h.list.guards().sets) > 0 || h.list.defaults != nil
		summary.marksRetries = summary.marksRetries || h.list.idempotent > 0
	}
	return summary
}

// configFrame is the encoding of a route configuration's fields before and after its virtual hosts.
type configFrame struct {
	head, tail []byte
	// size estimates the whole encoding, without inherited settings.
	size int
}

func frameOf(rc *ir.RouteConfig, hosts hostSummary, f *checks.Errors) configFrame {
	before := &routev3.RouteConfiguration{Name: rc.Name}
	f.Check("", before)
	if rc.Name == "" {
		f.Add(checks.CodeValue, "name", "a route configuration must have a name")
	}
	after := &routev3.RouteConfiguration{ValidateClusters: wrapperspb.Bool(false), IgnorePortInHostMatching: rc.IgnorePort}
	if hosts.marksRetries {
		after.RequestHeadersToAdd = encode.RetryMarkedRequests
	}
	if rc.Sources != nil {
		after.RequestHeadersToRemove = []string{ir.LabelHeader}
	}
	if hosts.removesClaim {
		after.RequestHeadersToRemove = append(after.RequestHeadersToRemove, ir.ClaimedProtoHeader)
	}
	head := f.Marshal("", before)
	tail := f.Marshal("", after)
	return configFrame{head: head, tail: tail, size: len(head) + hosts.size + len(tail)}
}

// hashWith combines the cached hashes of the virtual hosts with the frame's.
func (frame configFrame) hashWith(hosts []*cachedHost) *wire.HashCombiner {
	hash := wire.NewHashCombiner()
	hash.Add(wire.Hash(frame.head))
	hash.Add(wire.Hash(frame.tail))
	for _, h := range hosts {
		if h.head != nil {
			hash.Add(h.hash)
		}
	}
	return hash
}

// assemblePlain encodes a route configuration whose routes inherit nothing, by copying their cached bytes.
func (e *Emitter) assemblePlain(state *configState, frame configFrame) (value []byte, hash uint64) {
	value = append(make([]byte, 0, frame.size), frame.head...)
	for _, h := range state.hosts {
		if h.head == nil {
			continue
		}
		h.assembled, h.assembledFrom = nil, assemblyInputs{} // It would keep an old buffer alive.
		value = h.appendHead(value, h.list.size())
		value = h.list.appendTo(value)
	}
	e.fillScopes(state.slots, state.scopes...)
	return append(value, frame.tail...), frame.hashWith(state.hosts).Sum()
}

// assembleInheriting encodes a route configuration with guards or defaults, and fills the slots of its scopes.
func (e *Emitter) assembleInheriting(rc *ir.RouteConfig, state *configState, frame configFrame) (value []byte, hash uint64) {
	value = append(make([]byte, 0, max(0, frame.size+state.inheritedSize)), frame.head...)
	value = e.appendInheritingHosts(value, state)
	combined := frame.hashWith(state.hosts)
	combined.Add(wire.Hash(value)) // The hashes of the virtual hosts lack the inherited settings.
	if rc.Sources != nil {
		e.fillSharedScopes(rc, state)
	} else {
		e.fillScopes(state.slots, state.scopes...)
	}
	value = append(value, frame.tail...)
	state.inheritedSize = len(value) + len(value)/64 - frame.size
	return value, combined.Sum()
}
