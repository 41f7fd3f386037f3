package evaluate

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/decision"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/knative"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

// Config holds everything besides the snapshot that determines a result.
type Config struct {
	Settings *settings.Settings
	// EnvoyVersion is the version to generate configuration for; "" means the newest.
	EnvoyVersion string
	// Environment is emissary.Options.Environment.
	Environment map[string]string
	// SeparateAdopted is gatewayapi.Options.SeparateAdopted.
	SeparateAdopted bool
	// AssumesCluster is emissary.Options.AssumesCluster.
	AssumesCluster bool
	// Policies returns the active revision of the policy sources; nil for none. Point is the enforcement point.
	Policies func() *policies.Supply
	Point    policy.Point
	// RoutePoint, if set, replaces Point for route and host policies.
	RoutePoint policy.Point
	// ServicesOnly is policies.Options.ServicesOnly.
	ServicesOnly bool
	// Stored is policies.Options.Stored.
	Stored func(*snapshot.Object) []byte
	// Update is policies.Options.Update.
	Update func(*snapshot.Object) policies.Update
	// Shared supplies the previous versions of this and other processes; nil for none.
	Shared *Shared
	// Extender runs the Wasm modules; nil for none.
	Extender translators.Extender
	// KeepsCompiler leaves the compiler in the result of an Offline, which otherwise releases its caches.
	KeepsCompiler bool
	// Decided receives changed policy decisions, and Admitting each new admitter. Both may be nil.
	Decided   func(decision.Transition)
	Admitting func(*policies.Admitter)
}

// ForDryRun returns a configuration whose results leave no trace in the decision log or in the status of policies and Wasm modules.
func (c Config) ForDryRun() Config {
	c.Decided, c.Admitting = nil, nil
	if x, ok := c.Extender.(translators.DryRunExtender); ok {
		c.Extender = x.Aside()
	}
	return c
}

var (
	_ translators.Authority     = (*policies.Admitter)(nil)
	_ translators.Expiring      = (*policies.Admitter)(nil)
	_ translators.LinkObserver  = (*policies.Admitter)(nil)
	_ translators.RoundObserver = (*policies.Admitter)(nil)
)

// NewAdmitter returns the stage that evaluates policies.
func (c Config) NewAdmitter() *policies.Admitter {
	s := c.Settings
	o := policies.Options{Point: c.Point, Supply: c.Policies, AmbassadorID: s.AmbassadorID, Namespaces: s.PlatformNamespaces(), Decided: c.Decided,
		Tenancy: tenancy.Mode(s.Tenancy), RoutePoint: c.RoutePoint, ClusterDomain: s.ClusterDomain, Foreign: installation.Of(s).Ignored, Stored: c.Stored}
	o.Update = c.Update
	o.ServicesOnly = c.ServicesOnly
	o.ServicesReviewed = s.WebhookServices
	if c.Shared != nil {
		o.History, o.Previous = c.Shared.store().PolicyHistory, c.Shared.store().LastAdmitted
	}
	a := policies.New(o)
	if c.Admitting != nil {
		c.Admitting(a)
	}
	return a
}

// NewCompiler returns a compiler with empty caches.
func (c Config) NewCompiler() *translators.Compiler {
	s, front := c.Settings, c.FrontEnd()
	fronts := []translators.FrontEnd{front, ingress.New(front), gatewayapi.New(front, c.gatewayOptions())}
	fronts = append(fronts, routepolicy.New(front))
	if s.Knative {
		fronts = append(fronts, knative.New(front, s.AmbassadorID))
	}
	admitter := c.NewAdmitter()
	o := translators.Options{FrontEnds: fronts, Admitter: admitter, Guardrails: admitter, Grants: admitter.Grants, Extender: c.Extender, EnvoyVersion: c.EnvoyVersion, Locate: locate}
	o.ClientTimeouts.RequestHeaders, o.ClientTimeouts.TLSHandshake = s.RequestHeadersTimeout, s.TLSHandshakeTimeout
	o.WasServed = c.Shared.store().WasServed
	o.Attribution = s.TrafficAttribution
	o.RouteMetrics = s.RouteMetrics
	o.SharedRouteConfigs = s.SharedRouteConfigs
	o.ZoneRouting = s.ZoneRouting
	return translators.New(o)
}

func (c Config) gatewayOptions() gatewayapi.Options {
	s := c.Settings
	o := gatewayapi.Options{Addresses: s.GatewayAddresses, SeparateAdopted: c.SeparateAdopted, ExternalNameBackends: s.ExternalNameBackends}
	if s.ProvisionsServices() {
		o.Services = &gatewayapi.Services{Template: s.GatewayServiceTemplate, SharedPorts: s.GatewaySharedPorts}
	}
	return o
}

// locate moves a diagnostic from the object's first line to the line of its field.
func locate(o *snapshot.Object, d *snapshot.Diagnostic) {
	if d.Position == o.Source.Position {
		manifest.Resolve(o.Source, d)
	}
}

// FrontEnd returns the front end for Emissary's kinds that the settings describe.
func (c Config) FrontEnd() *emissary.FrontEnd {
	s := c.Settings
	template := ""
	if s.ProvisionsServices() {
		template = s.GatewayServiceTemplate
	}
	return emissary.New(emissary.Options{
		AmbassadorID: s.AmbassadorID, Namespace: s.Namespace, PlatformNamespaces: s.PlatformNamespaces(), ClusterDomain: s.ClusterDomain,
		SingleNamespace: s.SingleNamespace, CertsSingleNamespace: s.CertsSingleNamespace, TenantVariables: s.TenantVariables(), Environment: c.Environment,
		BindAddress: s.BindAddress, ReadyPort: uint32(s.ReadyPort), DiagService: s.DiagnosticsAddress(), LooseLabelSelectors: s.LooseLabelSelectors,
		EmissaryIngress: s.EmissaryIngress, DefaultListeners: s.DefaultListeners, GatewayServiceTemplate: template,
		AdoptIngressClasses: strings.Fields(strings.ReplaceAll(s.AdoptIngressClasses, ",", " ")),
		AdoptGatewayClasses: strings.Fields(strings.ReplaceAll(s.AdoptGatewayClasses, ",", " ")),
		ControlPorts:        s.ControlPorts(), HideDiagnostics: !s.PublishDiagnostics, Attribution: s.TrafficAttribution,
		DefaultCertificate: s.DefaultCertificate, IngressSecretNamespaces: strings.Fields(strings.ReplaceAll(s.IngressSecretNamespaces, ",", " ")),
		ServeWithoutSNI: s.ServeWithoutSNI, IPv6Only: s.IPv6Only, HasLabelSelector: s.LabelSelector != "", AssumesCluster: c.AssumesCluster,
	})
}

// FrontEndKinds reports whether a front end reads the kind. It omits the policies of other gateways, which Wasm modules may translate.
func FrontEndKinds() func(snapshot.GroupKind) bool {
	known := map[snapshot.GroupKind]bool{}
	front := emissary.New(emissary.Options{})
	for _, k := range slices.Concat(front.Kinds(), ingress.New(front).Kinds(), gatewayapi.New(front, gatewayapi.Options{}).Kinds(), routepolicy.New(front).Kinds()) {
		known[k] = !api.IsForeignPolicy(k)
	}
	return func(k snapshot.GroupKind) bool { return known[k] }
}
