package envoy

import (
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// dispensable reports whether a chain is served without a filter that is faulty. Without one that keeps somebody or something out, the
// chain itself is left out: that is so for what asks a service or looks at addresses and sizes, and for scripts that answer requests.
func dispensable(x *ir.Filter) bool {
	switch c := x.Config.(type) {
	case *ir.Compressor:
		return x.Name == ir.FilterCompressor
	case *ir.GRPCStats:
		return x.Name == ir.FilterGRPCStats
	case *ir.ErrorResponses:
		return x.Name == ir.FilterCustomResponse
	case *ir.Lua:
		return x.Name == ir.FilterLua && !strings.Contains(c.Script, "respond")
	}
	return false
}

// partUnit is the cached validation of a dispensable filter, or of the access logs of an *ir.HTTPSettings. Envoy validates the part
// alone, in the same round as the chains that contain it.
type partUnit struct {
	id          uint64
	faults      faults
	diagnostics []snapshot.Diagnostic
}

// withoutFaulty returns the chain without its invalid dispensable filters and access logs, with their names and diagnostics.
func (e *Emitter) withoutFaulty(c *ir.FilterChain) (_ *ir.FilterChain, omitted string, diagnostics []snapshot.Diagnostic) {
	if c.HTTP == nil {
		return c, "", nil
	}
	invalid := func(part any, what, name string, origins []ir.Origin) bool {
		found := e.validatePart(part, what, name, origins)
		if len(found) > 0 {
			diagnostics, omitted = append(diagnostics, found...), omitted+name+"\n"
		}
		return len(found) > 0
	}
	filters, settings := c.HTTP.Filters, c.HTTP.Settings
	if slices.ContainsFunc(filters, dispensable) {
		filters = slices.DeleteFunc(slices.Clone(filters), func(x *ir.Filter) bool { return dispensable(x) && invalid(x, "HTTP filter", x.Name, x.Origins) })
	}
	if hasOwnLogs(settings) && invalid(settings, "access log", settings.AccessLogs[0].Path, settings.Origins) {
		withoutLogs := *settings
		withoutLogs.AccessLogs, settings = nil, &withoutLogs
	}
	if omitted == "" {
		return c, "", nil
	}
	chain, http := *c, *c.HTTP
	chain.HTTP, http.Filters, http.Settings = &http, filters, settings
	return &chain, omitted, diagnostics
}

// hasOwnLogs reports whether an object, and not the default configuration, defines the access logs.
func hasOwnLogs(s *ir.HTTPSettings) bool {
	return s != nil && len(s.AccessLogs) > 0 && len(s.Origins) > 0
}

// encodePart returns a unit that holds only the part. A listener on any free port carries access logs.
func (e *Emitter) encodePart(part any, f *faults) (kind ir.UnitKind, value []byte) {
	switch part := part.(type) {
	case *ir.Filter:
		if m := filterMessage(part, e.clusters.world.has, f); m != nil && len(*f) == 0 {
			return ir.UnitExtension, f.marshal("", &corev3.TypedExtensionConfig{Name: part.Name, TypedConfig: httpFilter(part.Name, m, f).GetTypedConfig()})
		}
	case *ir.HTTPSettings:
		if logs := accessLogs(part.AccessLogs, e.clusters.world.has, f); len(*f) == 0 {
			return ir.UnitListener, f.marshal("", &listenerv3.Listener{Name: "chancery/access-log", Address: address("127.0.0.1", 0), AccessLog: logs})
		}
	}
	return "", nil
}

// validatePart returns the errors of a part, and sends it to Envoy for validation if it is new.
func (e *Emitter) validatePart(part any, what, name string, origins []ir.Origin) []snapshot.Diagnostic {
	u := e.chains.parts[part]
	if u != nil && !e.refused.has(u.id) {
		return u.diagnostics
	}
	if u == nil {
		u = &partUnit{}
		e.chains.parts[part] = u
		if kind, value := e.encodePart(part, &u.faults); value != nil && len(u.faults) == 0 {
			u.id = e.refused.show(kind, name, value, contentHash(value), origins, &u.faults)
		}
	} else {
		u.faults = nil
		e.refused.blame(u.id, &u.faults)
	}
	u.diagnostics = u.faults.diagnostics(unitName(what, name), leftOut, origins)
	return u.diagnostics
}
