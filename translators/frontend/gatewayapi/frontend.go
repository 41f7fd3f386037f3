// Package gatewayapi is the front end for Gateway API. It translates the listeners of Gateways and ListenerSets to
// sections (ir.SectionFragment), and HTTPRoutes, GRPCRoutes, TLSRoutes, TCPRoutes and UDPRoutes to routes on those
// sections. It also computes each object's status. docs/reference/gateway-api.md lists the supported features and the
// implementation-specific choices.
//
// Each object is translated on its own, by a translation. Only addresses and listener conflicts depend on all Gateways, so
// planListeners computes them once for each snapshot. A method that translates a whole object reports whether the object
// belongs to this installation.
package gatewayapi

import (
	"net/netip"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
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
	front := &FrontEnd{
		emissary:        f,
		options:         f.Options(),
		addresses:       o.Addresses,
		services:        o.Services,
		adoptedServices: o.Services,
		externalNames:   o.ExternalNameBackends,
	}
	if o.SeparateAdopted && o.Services == nil && !o.Addresses.IsValid() {
		front.adoptedServices = &Services{}
	}
	f.UseTLSPolicies(sharedPolicies{front})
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
	if o.Namespace != "" && !f.watches(o.Namespace) {
		return nil
	}
	t := f.newTranslation(o, v)
	t.extensions = extensions
	owned := false
	switch spec := o.Spec.(type) {
	case *gw.GatewayClassSpec:
		owned = t.class(spec)
	case *gw.GatewaySpec:
		owned = t.gateway(spec)
	case *gw.ListenerSetSpec:
		owned = t.listenerSet(spec)
	case *gw.HTTPRouteSpec:
		owned = translateRules(t, &spec.CommonRouteSpec, spec.Hostnames, spec.Rules, t.httpRule)
	case *gw.GRPCRouteSpec:
		owned = translateRules(t, &spec.CommonRouteSpec, spec.Hostnames, spec.Rules, t.grpcRule)
	case *gw.TLSRouteSpec:
		owned = t.streamRoute(&spec.CommonRouteSpec, spec.Hostnames, streamRules(spec))
	case *gw.TCPRouteSpec:
		owned = t.streamRoute(&spec.CommonRouteSpec, nil, streamRules(spec))
	case *gw.UDPRouteSpec:
		owned = t.streamRoute(&spec.CommonRouteSpec, nil, streamRules(spec))
	case *gw.BackendTLSPolicySpec:
		owned = t.backendTLSPolicy(spec)
	}
	if !owned && len(t.out.Diagnostics) == 0 {
		return nil
	}
	if owned {
		t.checkAnnotations(o, "")
		t.reportIgnoredSharing()
	}
	f.emissary.ApplyRouteDefaults(o, t.out, v)
	return t.out
}

// watches reports whether the installation reads the objects of a namespace.
func (f *FrontEnd) watches(namespace string) bool {
	return !f.options.SingleNamespace || namespace == f.options.Namespace
}

// translation holds the state of one object's translation.
type translation struct {
	frontEnd   *FrontEnd
	object     *snapshot.Object
	view       *snapshot.View
	out        *ir.Fragments
	extensions Extensions
	// origins names the object. All nodes in out share the slice.
	origins []ir.Origin
	// resolved is a route's ResolvedRefs condition. invalid records the errors in its rules.
	resolved, invalid conditionState
	// clientCertificateErrors holds, by Gateway, why its client certificate for backends is unusable.
	clientCertificateErrors map[*snapshot.Object]string
}

func (f *FrontEnd) newTranslation(o *snapshot.Object, v *snapshot.View) *translation {
	return &translation{frontEnd: f, object: o, view: v, out: &ir.Fragments{}, origins: []ir.Origin{o.Ref}}
}

// addDiagnostics adds the diagnostics that were not already added, for example for another parent.
func (t *translation) addDiagnostics(diagnostics ...snapshot.Diagnostic) {
	for _, d := range diagnostics {
		if !slices.Contains(t.out.Diagnostics, d) {
			t.out.Diagnostics = append(t.out.Diagnostics, d)
		}
	}
}

// report adds a diagnostic about the object.
func (t *translation) report(s snapshot.Severity, c *snapshot.Code, path, message, help string) {
	t.addDiagnostics(t.object.About(s, c, path, message, help))
}

// fail reports an error for a part of the object that is not served.
func (t *translation) fail(c *snapshot.Code, path, message, help string) {
	t.report(snapshot.Error, c, path, message, help)
}

// warn reports a problem that does not prevent serving, or that creating another object may fix.
func (t *translation) warn(c *snapshot.Code, path, message, help string) {
	t.report(snapshot.Warning, c, path, message, help)
}

// warnMissing reports an object that is absent or rejected. The text format omits the warning if it prints that object's error.
func (t *translation) warnMissing(missing snapshot.Ref, c *snapshot.Code, path, message, help string) {
	d := t.object.About(snapshot.Warning, c, path, message, help)
	d.Detail = missing.String()
	t.addDiagnostics(d)
}

// status initializes and returns the object's status.
func (t *translation) status() *ir.Status {
	t.out.Status = &ir.Status{Object: t.object.Ref, APIVersion: t.object.APIVersion, Generation: t.object.Generation}
	return t.out.Status
}

// value returns *p, or absent if p is nil.
func value[T any](p *T, absent T) T {
	if p == nil {
		return absent
	}
	return *p
}
