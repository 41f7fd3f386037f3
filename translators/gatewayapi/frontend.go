// Package gatewayapi is the front end for Gateway API. It translates the listeners of Gateways and ListenerSets to
// sections (ir.SectionFragment), and HTTPRoutes, GRPCRoutes, TLSRoutes, TCPRoutes and UDPRoutes to routes on those
// sections. It also computes each object's status. docs/reference/gateway-api.md lists the supported features and the
// implementation-specific choices.
package gatewayapi

import (
	"net/netip"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Options are an installation's settings.
type Options struct {
	// Addresses is the range from which each Gateway gets its own address. If it is the zero value, Gateways share the
	// bind address.
	Addresses netip.Prefix
	// Services gives Gateways their own Services; nil for none. It excludes Addresses.
	Services *Services
	// SeparateAdopted assumes a Service for each Gateway of an adopted class, if neither Addresses nor Services is set. Envoy does
	// not bind the ports of these Gateways, so it is only for results that carry no traffic.
	SeparateAdopted bool
	// ExternalNameBackends lets routes refer to ExternalName Services.
	ExternalNameBackends bool
}

// FrontEnd implements translators.FrontEnd.
type FrontEnd struct {
	emissary  *emissary.FrontEnd
	options   emissary.Options
	addresses netip.Prefix
	services  *Services
	// adoptedServices replaces services for the Gateways of adopted classes.
	adoptedServices *Services
	externalNames   bool
}

// New returns the Gateway API front end. f supplies the installation's options, Module resource and gateway-wide services.
func New(f *emissary.FrontEnd, o Options) *FrontEnd {
	front := &FrontEnd{emissary: f, options: f.Options(), addresses: o.Addresses, services: o.Services, adoptedServices: o.Services}
	front.externalNames = o.ExternalNameBackends
	if o.SeparateAdopted && o.Services == nil && !o.Addresses.IsValid() {
		front.adoptedServices = &Services{}
	}
	return front
}

// Name returns "gatewayapi".
func (*FrontEnd) Name() string { return "gatewayapi" }

// Kinds returns the kinds that have a status. ReferenceGrants are read only while other objects are translated.
func (*FrontEnd) Kinds() []snapshot.GroupKind {
	return []snapshot.GroupKind{
		api.KindBackendTLSPolicy, api.KindGRPCRoute, api.KindGateway, api.KindGatewayClass, api.KindHTTPRoute, api.KindListenerSet,
		api.KindTCPRoute, api.KindTLSRoute, api.KindUDPRoute,
	}
}

// Ambient returns nil, because Gateway API has no global configuration.
func (*FrontEnd) Ambient(*snapshot.View) *ir.Fragments { return nil }

// LowerWith is like Lower, but extensions lists the route's ExtensionRefs that Wasm modules apply.
func (f *FrontEnd) LowerWith(o *snapshot.Object, v *snapshot.View, extensions Extensions) *ir.Fragments {
	if f.options.SingleNamespace && o.Namespace != "" && o.Namespace != f.options.Namespace {
		return nil
	}
	l := &translation{f: f, o: o, v: v, out: &ir.Fragments{}, refs: []ir.Origin{o.Ref}, extensions: extensions}
	owned := false
	switch spec := o.Spec.(type) {
	case *gw.GatewayClassSpec:
		owned = l.class(spec)
	case *gw.GatewaySpec:
		owned = l.gateway(spec)
	case *gw.ListenerSetSpec:
		owned = l.listenerSet(spec)
	case *gw.HTTPRouteSpec:
		owned = translateRules(l, &spec.CommonRouteSpec, spec.Hostnames, spec.Rules, l.httpRule)
	case *gw.GRPCRouteSpec:
		owned = translateRules(l, &spec.CommonRouteSpec, spec.Hostnames, spec.Rules, l.grpcRule)
	case *gw.TLSRouteSpec:
		owned = l.streamRoute(&spec.CommonRouteSpec, spec.Hostnames, streamRules(spec))
	case *gw.TCPRouteSpec:
		owned = l.streamRoute(&spec.CommonRouteSpec, nil, streamRules(spec))
	case *gw.UDPRouteSpec:
		owned = l.streamRoute(&spec.CommonRouteSpec, nil, streamRules(spec))
	case *gw.BackendTLSPolicySpec:
		owned = l.backendTLSPolicy(spec)
	}
	if !owned && len(l.out.Diagnostics) == 0 {
		return nil
	}
	f.emissary.ApplyRouteDefaults(o, l.out, v)
	return l.out
}

// translation holds the state of one object's translation.
type translation struct {
	f          *FrontEnd
	o          *snapshot.Object
	v          *snapshot.View
	out        *ir.Fragments
	extensions Extensions
	// refs is the origin list; nodes share it.
	refs []ir.Origin
	// resolved is a route's ResolvedRefs condition. invalid records the errors in its rules.
	resolved, invalid conditionState
	// clientCertificateErrors holds, by Gateway, why its client certificate for backends is unusable.
	clientCertificateErrors map[*snapshot.Object]string
}

// report adds a diagnostic, unless it was already added, for example for another parent.
func (l *translation) report(s snapshot.Severity, c *snapshot.Code, path, message, help string) {
	if d := l.o.About(s, c, path, message, help); !slices.Contains(l.out.Diagnostics, d) {
		l.out.Diagnostics = append(l.out.Diagnostics, d)
	}
}

// fail reports an error for a part of the object that is not served.
func (l *translation) fail(c *snapshot.Code, path, message, help string) {
	l.report(snapshot.Error, c, path, message, help)
}

// warn reports a problem that does not prevent serving, or that creating another object may fix.
func (l *translation) warn(c *snapshot.Code, path, message, help string) {
	l.report(snapshot.Warning, c, path, message, help)
}

// status initializes and returns the object's status.
func (l *translation) status() *ir.Status {
	l.out.Status = &ir.Status{Object: l.o.Ref, APIVersion: l.o.APIVersion, Generation: l.o.Generation}
	return l.out.Status
}

// value returns *p, or absent if p is nil.
func value[T any](p *T, absent T) T {
	if p == nil {
		return absent
	}
	return *p
}
