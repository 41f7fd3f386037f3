package routepolicy

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeNodeAddress = snapshot.Notice.Code("CH-ATTACH-105", "Address guards may see a node's address",
	"The Gateway's load balancer has externalTrafficPolicy: Cluster, with which kube-proxy replaces the client's address with a node's. "+
		"A rule for a private range, such as 10.0.0.0/8, then allows every client.",
	"Ask the platform team to keep the client's address. It can set the chart value service.externalTrafficPolicy to Local, or give the "+
		"Gateway the client setting trustedProxies or proxyProtocol.")

// serviceExposure has the fields of a Service, or of an EnvoyProxy's envoyService, that decide how clients reach it.
type serviceExposure struct {
	Type, LoadBalancerClass, ExternalTrafficPolicy string
	LoadBalancerSourceRanges                       []string
	Annotations                                    map[string]string
}

// exposureOf describes the Service in front of a port. It returns the zero value if the input lacks that Service.
func (f *FrontEnd) exposureOf(port *ir.Listener, v *snapshot.View) serviceExposure {
	service := v.Service(f.options.Namespace, port.Service)
	if port.Service == "" {
		service = f.mainService(v)
	}
	var doc struct{ Spec serviceExposure }
	if service != nil {
		_ = json.Unmarshal(service.Raw, &doc) // The other fields are still decoded.
		doc.Spec.Annotations = service.Annotations
	}
	return doc.Spec
}

func (f *FrontEnd) mainService(v *snapshot.View) *snapshot.Object {
	for o := range v.ListIn(snapshot.KindService, f.options.Namespace) {
		if o.Labels["app.kubernetes.io/component"] == "ambassador-service" {
			return o
		}
	}
	return nil
}

// HiddenAddresses warns about each Gateway or ListenerSet with an address guard whose load balancer hides the client's address.
func (f *FrontEnd) HiddenAddresses(s *snapshot.Snapshot, p *ir.Program) (warnings []snapshot.Diagnostic) {
	v := snapshot.NewView(s)
	reported := map[snapshot.Ref]bool{}
	for _, port := range p.Listeners {
		if port.ProxyProtocol || port.UDP || !api.HasListeners(cmp.Or(port.Origins...).GroupKind()) {
			continue
		}
		if e := f.exposureOf(port, v); e.Type != "LoadBalancer" || e.ExternalTrafficPolicy == "Local" {
			continue
		}
		for _, ref := range parentsGuardedByPeer(port, p) {
			if o := v.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil && !reported[ref] {
				const message = "its load balancer has externalTrafficPolicy: Cluster, so the address guards of its routes may see a node instead of the client"
				reported[ref], warnings = true, append(warnings, o.About(snapshot.Warning, codeNodeAddress, "", message, codeNodeAddress.Cure))
			}
		}
	}
	return warnings
}

// parentsGuardedByPeer returns the Gateways and ListenerSets of a port whose guards test the address of the connection's peer.
func parentsGuardedByPeer(port *ir.Listener, p *ir.Program) (parents []snapshot.Ref) {
	isGuarded := func(r *ir.Route) bool { return slices.ContainsFunc(r.Features, (*ir.Feature).GuardsByAddress) }
	for _, c := range port.Chains {
		if c.TCP != nil && len(c.TCP.Features) > 0 {
			parents = append(parents, cmp.Or(c.Origins...))
		}
		if c.HTTP == nil || port.TrustsProxy(c.HTTP) {
			continue
		}
		guardsAll := hasGlobalAddressList(c)
		for _, host := range cmp.Or(ir.Find(p.RouteConfigs, c.HTTP.RouteConfig), &ir.RouteConfig{}).VirtualHosts {
			if guardsAll || slices.ContainsFunc(host.Routes, isGuarded) {
				parents = append(parents, cmp.Or(host.Origins...))
			}
		}
	}
	return parents
}
