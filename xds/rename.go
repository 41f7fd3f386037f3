package xds

import (
	"bytes"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// A draining filter chain still receives the updates of its route configuration. After an upgrade, it may lack the filters that the
// new routes need. An Envoy that an earlier release started therefore gets route configurations under other names, and its draining
// chains keep their last routes.

const (
	// renamedSuffix must change together with Options.CurrentFeature. Version 0.3.0 uses "@2".
	renamedSuffix = "@3"
	// restoredSuffix is for the last known good configuration of an earlier release.
	restoredSuffix = "@restored"
)

func (s *Server) isFromEarlierRelease(set ir.ResourceSet) bool {
	isCurrent := func(listener *ir.Resource) bool { return bytes.Contains(listener.Value, []byte(s.currentFilter)) }
	return s.currentFilter != "" && !slices.ContainsFunc(set[ir.TypeListener], isCurrent)
}

// renameSet renames the route configurations of a set. Versions stay the same, so an Envoy that already has the listeners keeps them.
func renameSet(set ir.ResourceSet, suffix string) ir.ResourceSet {
	out := ir.ResourceSet{}
	for typeURL, list := range set {
		out[typeURL] = renameResources(typeURL, list, suffix)
	}
	return out
}

func renameResources(typeURL string, list []*ir.Resource, suffix string) []*ir.Resource {
	switch typeURL {
	case ir.TypeListener:
		addSuffix := func(_ []byte, routes string) string { return routes + suffix }
		return ir.Replace(list, func(r *ir.Resource) *ir.Resource { return withRenamedRoutes(r, addSuffix) })
	case ir.TypeRouteConfig:
		return ir.Replace(list, func(r *ir.Resource) *ir.Resource { return renamedRoutes(r, suffix) })
	}
	return list
}

// renamingWire renames the route configurations of an Envoy that lacks a client feature.
type renamingWire struct {
	wire
	feature string
	// active is set if that Envoy subscribes to listeners before routes. Otherwise, its bootstrap names the route configurations.
	active atomic.Bool
	// Only recv uses these.
	outdated, subscribed bool
}

func (w *renamingWire) recv() (*request, error) {
	for {
		q, err := w.wire.recv()
		if err != nil {
			return nil, err
		}
		if q.node != nil {
			w.outdated = q.node.UserAgentName == "envoy" && !slices.Contains(q.node.ClientFeatures, w.feature)
		}
		if q.typeURL == ir.TypeListener && w.outdated && !w.subscribed {
			w.active.Store(true)
		}
		if q.typeURL != ir.TypeRouteConfig {
			return q, nil
		}
		if w.active.Load() {
			// A first request without names would subscribe to everything.
			if restoreNames(q); !w.subscribed && len(q.names)+len(q.subscribe) == 0 {
				continue
			}
		}
		w.subscribed = true
		return q, nil
	}
}

// restoreNames gives the route configurations in a request their published names, and removes those that the earlier release sent.
func restoreNames(q *request) {
	restore := func(names []string) (out []string) {
		for _, name := range names {
			if name, renamed := strings.CutSuffix(name, renamedSuffix); renamed {
				out = append(out, name)
			}
		}
		return out
	}
	q.names, q.subscribe, q.unsubscribe = restore(q.names), restore(q.subscribe), restore(q.unsubscribe)
	held := map[string]string{}
	for _, name := range q.subscribe {
		if version, ok := q.initialVersions[name+renamedSuffix]; ok {
			held[name] = version
		}
	}
	q.initialVersions = held
}

func (w *renamingWire) send(r *reply) error {
	if !w.active.Load() {
		return w.wire.send(r)
	}
	out := *r
	out.resources = renameResources(r.typeURL, r.resources, renamedSuffix)
	if r.typeURL == ir.TypeRouteConfig {
		out.removed = nil
		for _, name := range r.removed {
			out.removed = append(out.removed, name+renamedSuffix)
		}
	}
	return w.wire.send(&out)
}

func renamedRoutes(r *ir.Resource, suffix string) *ir.Resource {
	out := *r
	out.Name += suffix
	out.Value = appendName(slices.Clip(r.Value), out.Name) // Clip makes it copy the shared bytes.
	return &out
}

// withRenamedRoutes returns a listener in which each HTTP filter chain uses the route configuration that rename returns for it.
func withRenamedRoutes(r *ir.Resource, rename func(chain []byte, routes string) string) *ir.Resource {
	editChain := func(chain []byte) []byte {
		return editRouteConfigName(chain, func(name string) string { return rename(chain, name) })
	}
	value := editAt(r.Value, []protowire.Number{fieldChains}, editChain)
	value = editAt(value, []protowire.Number{fieldDefaultChain}, editChain)
	if bytes.Equal(value, r.Value) {
		return r
	}
	out := *r
	out.Value = value
	return &out
}
