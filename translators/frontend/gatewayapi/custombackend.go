package gatewayapi

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file resolves a backendRef of a custom kind to the Services that a Wasm module generates from that object.

// generatedBySource does not use the generated names, so a user's Service never takes the place of a custom backend.
var generatedBySource = snapshot.NewIndex("gatewayapi/generated", func(o *snapshot.Object) []string {
	if !isGenerated(o) {
		return nil
	}
	source := o.Parent.Ref
	source.Namespace = cmp.Or(source.Namespace, "default") // A custom object in a file gets no default namespace.
	if o.Namespace != source.Namespace {
		return nil
	}
	return []string{backendKey(source)}
}, snapshot.KindService, snapshot.KindEndpointSlice, snapshot.KindEndpoints)

func isGenerated(o *snapshot.Object) bool { return o.Parent != nil && !api.Known(o.Parent.GroupKind()) }

// isOnlyForSource reports whether a generated Service has a name that no Service of a cluster can have. A reference to that name
// would avoid the ReferenceGrants and TLS settings of its source.
func isOnlyForSource(service *snapshot.Object) bool {
	return isGenerated(service) && strings.Contains(service.Name, ":")
}

// generatedServices returns the Services of a custom object, and all addresses to which they lead.
func generatedServices(v *snapshot.View, source snapshot.Ref) (services []*snapshot.Object, addresses []string) {
	for o := range v.Lookup(generatedBySource, backendKey(source)) {
		switch spec := o.Spec.(type) {
		case *snapshot.Service:
			services = append(services, o)
			addresses = append(addresses, spec.ExternalName)
		case *snapshot.EndpointSlice:
			for _, e := range spec.Endpoints {
				addresses = append(addresses, e.Addresses...)
			}
		}
	}
	return services, addresses
}

// customBackend is backend for an object of a custom kind.
func (t *translation) customBackend(gateway *snapshot.Object, path string, to snapshot.Ref, number *gw.PortNumber, proto protocol) string {
	var targets []emissary.Backend
	for _, service := range t.customServices(path, to) {
		port := number
		if ports := service.Spec.(*snapshot.Service).Ports; len(ports) == 1 {
			port = &ports[0].Port
		}
		b := t.connection(gateway, path, to, service, port, proto)
		if b == nil {
			return ""
		}
		targets = append(targets, *b)
	}
	needsOwnCluster := func(b emissary.Backend) bool {
		return b.ExternalName == "" || b.HTTP2 != targets[0].HTTP2 || !reflect.DeepEqual(b.TLS, targets[0].TLS)
	}
	switch {
	case len(targets) == 0:
		return ""
	case !slices.ContainsFunc(targets, needsOwnCluster):
		return t.externalCluster(to, targets, proto)
	case len(targets) == 1:
		return t.cluster(targets[0], proto)
	}
	t.rejectBackend(path, gw.RouteReasonUnsupportedValue, fmt.Sprintf("the endpoints of %s differ in TLS or protocol, or are not all external", to),
		"give each endpoint its own "+to.Kind)
	return ""
}

// customServices returns the Services of a custom backend. If the route cannot use them, it reports why and returns nil.
func (t *translation) customServices(path string, to snapshot.Ref) []*snapshot.Object {
	services, addresses := generatedServices(t.view, to)
	isInCluster := len(services) > 0 && services[0].Parent.UID != ""
	isLoopback := func(address string) bool { return destination.Parse(address, "").Loopback }
	switch {
	case len(services) == 0:
		t.rejectBackend(path, gw.RouteReasonInvalidKind,
			fmt.Sprintf("backends of kind %s need a Wasm module, and none generates a Service from %s/%s", to.GroupKind(), to.Namespace, to.Name),
			kindHelp(to.Group, "refer to a Service; or load the Wasm module for the kind, "+
				"check that the object exists, and fix its warnings"))
	case !granted(t.view, t.object, to):
		t.rejectBackend(path, gw.RouteReasonRefNotPermitted, notGranted(t.object, to.Namespace, to.Kind+" "+to.Name), referenceGrantHelp(t.object, to))
	case !t.frontEnd.externalNames:
		t.rejectBackend(path, gw.RouteReasonInvalidKind, fmt.Sprintf("backends of kind %s are disabled", to.GroupKind()),
			"refer to a Service, or set --external-name-backends")
	case isInCluster && slices.ContainsFunc(addresses, isLoopback):
		t.rejectBackend(path, gw.RouteReasonRefNotPermitted, fmt.Sprintf("%s has a loopback address, which would reach the gateway's own pod", to),
			"use the server's address in the network")
	default:
		return services
	}
	return nil
}

// externalCluster adds a cluster that balances over external names, and returns its name. The cluster does not mention the generated
// Services, so that host rewrites, tenancy, policies and route tests see the real addresses.
func (t *translation) externalCluster(source snapshot.Ref, targets []emissary.Backend, proto protocol) string {
	first := targets[0]
	first.Service = source.Name // for statistics
	c, _ := t.frontEnd.emissary.Backend(t.object, first, t.view)
	c.Host, c.ClusterIP, c.DNSName, c.Namespace, c.Service = first.ExternalName, "", "", "", ""
	for _, b := range targets[1:] {
		c.More = append(c.More, ir.Target{Host: b.ExternalName, Port: b.Port})
	}
	to := destination.Parse(c.Host, t.frontEnd.options.ClusterDomain)
	if len(targets) == 1 && to.Form == destination.Qualified && to.Pod == "" {
		c.Namespace, c.Service = to.Namespace, to.Service // The access comparison finds the Service's other routes by these.
	}
	needsDNS := func(b emissary.Backend) bool { return !destination.Parse(b.ExternalName, "").IP.IsValid() }
	if !slices.ContainsFunc(targets, needsDNS) {
		c.Discovery, c.DNSFamily = ir.DiscoveryStatic, ""
	}
	// Tenancy checks the addresses against the grants of both origins.
	c.Origins = append(slices.Clone(c.Origins), source)
	slices.SortFunc(c.Origins, ir.Origin.Compare)
	c.Name = clustername.Of(c)
	if proto == protocolTCP || proto == protocolTLS {
		c.UseStreamDefaults()
		c.Name = clustername.OfStream(c, t.object.Ref, c.StatName)
	}
	if !t.hasCluster(c.Name) {
		t.out.Clusters = append(t.out.Clusters, c)
	}
	return c.Name
}

// annotationTLS holds the TLS settings of a custom backend on its generated Service. A generated BackendTLSPolicy could be denied
// or lose its name to another object, and requests would then travel in clear text.
const annotationTLS = "chancery.dev/backend-tls"

// tlsSettings is the value of annotationTLS.
type tlsSettings struct {
	gw.BackendTLSPolicyValidation
	InsecureSkipVerify bool `json:"insecureSkipVerify"`
}
