package confine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// recommendedBuffer is the size above which a route gets a warning if its Tenant has no maxBufferedBytes.
const recommendedBuffer = 1 << 20

// bufferLimiter is a *bufferCache, for the same reason as hostRewriter.
type bufferLimiter interface {
	apply(*Stage, *ir.Program, PolicyReader) (*ir.Program, []snapshot.Diagnostic)
}

// bufferCache holds the results of Buffers.
type bufferCache struct {
	tables ir.Rewriter[[]snapshot.Diagnostic]
	routes routecache.Cache[*bufferedRoute]
}

// bufferedRoute is a route within the limit of its tenant.
type bufferedRoute struct {
	route       *ir.Route
	diagnostics []snapshot.Diagnostic
	// object is the origin of the route that belongs to the tenant.
	object ir.Origin
	tenant *tenancy.Tenant
	limit  int64
}

// PolicyReader returns the translation of a RoutePolicy, or nil for any other object.
type PolicyReader interface {
	RoutePolicy(snapshot.Ref) *ir.RoutePolicy
}

// Buffers applies maxBufferedBytes to the routes of tenants. It needs the final routes: a body limit streams if it is too large or its
// backend uses HTTP/2, and a Wasm module can add a buffer. Unchanged nodes keep their pointers.
func (s *Stage) Buffers(p *ir.Program, policies PolicyReader) (*ir.Program, []snapshot.Diagnostic) {
	return s.buffers.apply(s, p, policies)
}

func (c *bufferCache) apply(s *Stage, p *ir.Program, policies PolicyReader) (*ir.Program, []snapshot.Diagnostic) {
	var diagnostics []snapshot.Diagnostic
	out := c.tables.Routes(p, func(t *ir.RouteTable[[]snapshot.Diagnostic]) {
		if t.Changed {
			t.State = nil
			t.Routes = ir.Replace(t.Routes, func(r *ir.Route) *ir.Route {
				if r.BufferedBytes() == 0 && retryBytes(r) == 0 {
					return r
				}
				b := c.routes.Entries[r]
				if b == nil {
					b = s.limitBuffers(r, policies)
					c.routes.Entries[r] = b
				}
				t.State = append(t.State, b.diagnostics...)
				return b.route
			})
		}
		diagnostics = append(diagnostics, t.State...)
	})
	c.routes.Sweep(p.RouteConfigs)
	return out, diagnostics
}

// retryBytes returns the route's retry.maxBodyBytes, or 0 if that is not set.
func retryBytes(r *ir.Route) int64 {
	if r.Forward == nil || r.Forward.Retry == nil {
		return 0
	}
	return int64(r.Forward.Retry.MaxBodyBytes)
}

func (s *Stage) limitBuffers(r *ir.Route, policies PolicyReader) *bufferedRoute {
	i := slices.IndexFunc(r.Origins, func(o ir.Origin) bool { return s.grants.Owner(o.Namespace).Tenant != nil })
	if i < 0 {
		return &bufferedRoute{route: r}
	}
	tenant := s.grants.Owner(r.Origins[i].Namespace).Tenant
	b := &bufferedRoute{route: new(*r), object: r.Origins[i], tenant: tenant, limit: recommendedBuffer}
	if b.hasLimit() {
		b.limit = *tenant.MaxBufferedBytes
	}
	// The origin alone does not exempt a setting: the platform's bodyLimit inherits the buffer of a tenant's annotation.
	platformSettings := func(o ir.Origin) ir.TrafficSettings {
		if policy := policies.RoutePolicy(o); policy != nil && s.grants.Owner(o.Namespace).Platform {
			return policy.Settings
		}
		return ir.TrafficSettings{}
	}
	b.route.Features = ir.Replace(r.Features, func(f *ir.Feature) *ir.Feature {
		if f.BodyLimit == nil || !f.BodyLimit.Buffer || r.BufferedBytes() <= b.limit {
			return f
		}
		granted := platformSettings(cmp.Or(f.Origins...)).BodyLimit
		if granted != nil && granted.BodyLimit.Buffer && granted.BodyLimit.MaxBytes >= f.BodyLimit.MaxBytes {
			return f
		}
		s.reportExcess(b, ir.Source{Field: "bodyLimit.maxBytes", Object: cmp.Or(f.Origins...), At: f.At, Asked: f.BodyLimit.MaxBytes}, "gets 413")
		lowered := *f
		lowered.BodyLimit = &ir.BodyLimit{MaxBytes: b.limit, Buffer: true}
		return &lowered
	})
	source, _ := r.Sources.Of("retry.maxBodyBytes")
	granted := platformSettings(source.Object).Retry
	isGranted := granted != nil && int64(granted.MaxBodyBytes) >= retryBytes(r)
	if retryBytes(r) > b.limit && !isGranted {
		s.reportExcess(b, ir.Source{Field: "retry.maxBodyBytes", Object: source.Object, Asked: retryBytes(r)}, "is not retried")
		b.route.Forward = new(*r.Forward)
		b.route.Forward.Retry = new(*r.Forward.Retry)
		b.route.Forward.Retry.MaxBodyBytes = uint32(b.limit)
	}
	if len(b.diagnostics) == 0 || !b.hasLimit() || !s.grants.Enforced() {
		b.route = r
	}
	return b
}

// hasLimit is false for an invalid value too, which is reported on the Tenant.
func (b *bufferedRoute) hasLimit() bool {
	return b.tenant.MaxBufferedBytes != nil && *b.tenant.MaxBufferedBytes > 0
}

// reportExcess warns about a setting above the limit, and records the Tenant as the source of the lower value.
func (s *Stage) reportExcess(b *bufferedRoute, written ir.Source, effect string) {
	setting := cmp.Or(written.At, "spec."+written.Field)
	if written.Object != (ir.Origin{}) && written.Object != b.object {
		setting += " of " + written.Object.String()
	}
	d := snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeUnlimitedBuffer, Object: b.object, Help: codeUnlimitedBuffer.Cure}
	d.Message = fmt.Sprintf("%s holds up to %d bytes of each request in the memory that all teams share, and %s has no maxBufferedBytes",
		setting, written.Asked, b.tenant)
	if b.hasLimit() {
		d.Code = codeLoweredBuffer
		d.Help = codeLoweredBuffer.Cure
		d.Message = fmt.Sprintf("%s is lowered from %d to %d bytes, the maxBufferedBytes of %s, so a larger body %s",
			setting, written.Asked, b.limit, b.tenant, effect)
		d = s.inMode(d)
	}
	b.diagnostics = append(b.diagnostics, d)
	tenant := snapshot.Ref{Group: tenancy.Kind.Group, Kind: tenancy.Kind.Kind, Name: b.tenant.Name}
	b.route.Sources = b.route.Sources.With(ir.Source{Field: written.Field, Object: tenant, At: "spec.maxBufferedBytes", Asked: written.Asked})
}
