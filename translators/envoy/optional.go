package envoy

import (
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/filters"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// isOptional reports whether a chain can be served without the filter if the filter is invalid. Filters that restrict access are not
// optional, so their errors omit the whole chain. Those are the filters that call a service or check addresses or sizes, and scripts
// that respond to requests.
func isOptional(x *ir.Filter) bool {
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

// cachedOptional is the validation result of an optional filter, or of the access logs of an *ir.HTTPSettings. Envoy validates such a
// part alone, in the same round as the chains that contain it.
type cachedOptional struct {
	id          uint64
	errs        checks.Errors
	diagnostics []snapshot.Diagnostic
}

// withoutInvalidOptional returns the chain without its invalid optional filters and access logs, with their names and diagnostics.
func (e *Emitter) withoutInvalidOptional(c *ir.FilterChain) (_ *ir.FilterChain, omitted string, diagnostics []snapshot.Diagnostic) {
	if c.HTTP == nil {
		return c, "", nil
	}
	invalid := func(part any, what, name string, origins []ir.Origin) bool {
		found := e.validateOptional(part, what, name, origins)
		if len(found) > 0 {
			diagnostics, omitted = append(diagnostics, found...), omitted+name+"\n"
		}
		return len(found) > 0
	}
	list, settings := c.HTTP.Filters, c.HTTP.Settings
	if slices.ContainsFunc(list, isOptional) {
		list = slices.DeleteFunc(slices.Clone(list), func(x *ir.Filter) bool { return isOptional(x) && invalid(x, "HTTP filter", x.Name, x.Origins) })
	}
	if origins := logOrigins(settings); len(origins) > 0 && invalid(settings, "access log", settings.AccessLogs[0].Path, origins) {
		withoutLogs := *settings
		withoutLogs.AccessLogs, settings = nil, &withoutLogs
	}
	if omitted == "" {
		return c, "", nil
	}
	chain, http := *c, *c.HTTP
	chain.HTTP, http.Filters, http.Settings = &http, list, settings
	return &chain, omitted, diagnostics
}

// logOrigins returns the objects that define the access logs. The default configuration has none.
func logOrigins(s *ir.HTTPSettings) []ir.Origin {
	switch {
	case s == nil || len(s.AccessLogs) == 0:
		return nil
	case len(s.AccessLogs[0].Origins) > 0:
		return s.AccessLogs[0].Origins
	}
	return s.Origins
}

// encodeOptional encodes a validation unit that holds only the part. Access logs are wrapped in a listener on an ephemeral port.
func (e *Emitter) encodeOptional(part any, f *checks.Errors) (kind ir.UnitKind, value []byte) {
	switch part := part.(type) {
	case *ir.Filter:
		if m := filters.Message(part, e.clusters.usable.has, f); m != nil && len(*f) == 0 {
			filter := build.HTTPFilter(part.Name, m, f)
			if e.older(40) {
				fitCompressor(filter, f)
			}
			return ir.UnitExtension, f.Marshal("", &corev3.TypedExtensionConfig{Name: part.Name, TypedConfig: filter.GetTypedConfig()})
		}
	case *ir.HTTPSettings:
		if logs := accessLogs(part.AccessLogs, e.clusters.usable.has, f); len(*f) == 0 {
			return ir.UnitListener, f.Marshal("", &listenerv3.Listener{Name: "chancery/access-log", Address: build.Address("127.0.0.1", 0), AccessLog: logs})
		}
	}
	return "", nil
}

// validateOptional returns the errors of a part, and sends it to Envoy for validation if it is new.
func (e *Emitter) validateOptional(part any, what, name string, origins []ir.Origin) []snapshot.Diagnostic {
	u := e.chains.optional[part]
	if u != nil && !e.validation.isRejected(u.id) {
		return u.diagnostics
	}
	if u == nil {
		u = &cachedOptional{}
		e.chains.optional[part] = u
		if kind, value := e.encodeOptional(part, &u.errs); value != nil && len(u.errs) == 0 {
			u.id = e.validation.submit(kind, name, value, wire.Hash(value), origins, &u.errs)
		}
	} else {
		u.errs = nil
		e.validation.addRejection(u.id, &u.errs)
	}
	u.diagnostics = u.errs.Diagnostics(checks.UnitName(what, name), checks.EffectOmitted, origins)
	return u.diagnostics
}

// CodeChangeRejected reports an invalid change of a translator. For an omitted filter, Detail has the translator's name.
var CodeChangeRejected = snapshot.Notice.Code("CH-EXTEND-005", "A translator's change was rejected",
	"The validator rejected a resource that a translator changed or a filter that it added, or the resource has a dangling reference.",
	"Fix the translator. The rejected part fails closed; with failure policy skip, it is served without the change. "+
		"A route returns 503 even with skip if the translator also gave it a guard or identity headers.")

// withoutRejectedFilters returns a route and its translated features without the optional custom filters that Envoy rejects.
func withoutRejectedFilters(r *ir.Route, list []*cachedFeature) (_ *ir.Route, kept []*cachedFeature, diagnostics []snapshot.Diagnostic) {
	if !slices.ContainsFunc(list, isOmitted) {
		return r, list, nil
	}
	served := *r
	served.Features = nil
	for i, c := range list {
		x := r.Features[i]
		if !isOmitted(c) {
			served.Features = append(served.Features, x)
			kept = append(kept, c)
			continue
		}
		subject := x.String() + " of translator " + x.OptionalFor
		// These remain errors, so that an upgrade is rejected. Their code does not make the route fall back to its previous version.
		for _, d := range c.Errs.Diagnostics(subject, checks.EffectOmitted, checks.OrElse(x.Origins, r.Origins)) {
			d.Code = CodeChangeRejected
			d.Path = x.At
			d.Detail = x.OptionalFor
			diagnostics = append(diagnostics, d)
		}
	}
	return &served, kept, diagnostics
}

func isOmitted(c *cachedFeature) bool {
	if len(c.Errs) == 0 || c.key.feature == nil || c.key.feature.OptionalFor == "" {
		return false
	}
	return !slices.ContainsFunc(c.Errs, func(err checks.Error) bool { return !isInvalidForEnvoy(err) })
}

// isInvalidForEnvoy reports whether Envoy has rejected a custom filter, or its configuration violates Envoy's protobuf definitions.
// Other errors, such as a missing cluster, close the route.
func isInvalidForEnvoy(err checks.Error) bool {
	switch err.Code {
	case checks.CodeRejected, checks.CodeRule:
		return true
	case checks.CodeValue:
		return err.Path == "config" || err.Path == "routeConfig"
	}
	return false
}
