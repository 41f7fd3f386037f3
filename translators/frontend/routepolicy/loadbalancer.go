package routepolicy

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/balancer"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	codeNodeAddress = snapshot.Notice.Code("CH-ATTACH-105", "Address guards may not see the client's address",
		"The Gateway's load balancer replaces the client's address with its own, or has externalTrafficPolicy: Cluster, with which "+
			"kube-proxy replaces it with a node's. A rule for a private range, such as 10.0.0.0/8, then allows every client.",
		"Ask the platform team to keep the client's address. It can set the chart value service.externalTrafficPolicy to Local, or give the "+
			"Gateway the client setting trustedProxies or proxyProtocol. An AWS Network Load Balancer with IP targets needs the target "+
			"group attribute preserve_client_ip.enabled=true instead of Local.")
	codePublicClass = snapshot.Notice.Code("CH-ATTACH-114", "An internal Gateway has a public load balancer",
		"The Gateway's Service has GKE's annotation for an internal load balancer, and an external loadBalancerClass. GKE then ignores "+
			"the annotation. Kubernetes cannot change a Service's class, and Chancery does not replace the Service, because its address would change.",
		"Delete the Service. Chancery creates it again without the class, and with a new, private address.")
)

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

// BalancerWarnings warns about each Gateway or ListenerSet whose load balancer defeats its restrictions.
func (f *FrontEnd) BalancerWarnings(s *snapshot.Snapshot, p *ir.Program) (warnings []snapshot.Diagnostic) {
	v := snapshot.NewView(s)
	type subject struct {
		ref  snapshot.Ref
		code *snapshot.Code
	}
	reported := map[subject]bool{}
	warn := func(ref snapshot.Ref, code *snapshot.Code, message, help string) {
		if o := v.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil && !reported[subject{ref, code}] {
			reported[subject{ref, code}] = true
			warnings = append(warnings, o.About(snapshot.Warning, code, "", message, help))
		}
	}
	for _, port := range p.Listeners {
		owner := cmp.Or(port.Origins...)
		if !api.HasListeners(owner.GroupKind()) {
			continue
		}
		e := f.exposureOf(port, v)
		if e.Type != "LoadBalancer" {
			continue
		}
		service := balancer.Service{Class: e.LoadBalancerClass, Annotations: e.Annotations}
		if port.Service != "" && service.HasPublicGKEClass() && service.AsksGKEForInternal() {
			message := "it asks for an internal load balancer, but its Service " + f.options.Namespace + "/" + port.Service +
				" has the loadBalancerClass " + service.Class + ", so its address is public"
			warn(owner, codePublicClass, message, codePublicClass.Cure)
		}
		message, help := hiddenAddress(service, e.ExternalTrafficPolicy, port.UDP)
		isHTTP3 := port.UDP && !port.ProxiesDatagrams() // Its TCP port has the same routes.
		if message == "" || port.ProxyProtocol || isHTTP3 {
			continue
		}
		for _, ref := range parentsGuardedByPeer(port, p) {
			warn(ref, codeNodeAddress, message, help)
		}
	}
	return warnings
}

// hiddenAddress returns why a load balancer hides the client's address and how to keep it, or "".
func hiddenAddress(service balancer.Service, trafficPolicy string, udp bool) (message, help string) {
	const seesBalancer = ", so the address guards of its routes may see the load balancer instead of the client"
	const proxyProtocol = "turn on the PROXY protocol in both the load balancer and the Gateway's client settings"
	const seesNode = "its load balancer has externalTrafficPolicy: Cluster, so the address guards of its routes may see a node instead of the client"
	const setLocal = "ask the platform team to set the chart value service.externalTrafficPolicy to Local"
	passesNodes := trafficPolicy != "Local" && !service.TargetsPods()
	switch {
	case udp && passesNodes:
		return seesNode, setLocal
	case udp:
		// The other cases concern only TCP.
	case service.ReplacesAddressInNLB():
		return "its AWS load balancer lacks preserve_client_ip.enabled=true" + seesBalancer,
			"add that attribute to the annotation service.beta.kubernetes.io/aws-load-balancer-target-group-attributes, or " + proxyProtocol
	case service.IsClassicELB():
		return "its Service has AWS's annotations but selects no Network Load Balancer" + seesBalancer,
			"use a Network Load Balancer, or " + proxyProtocol
	case passesNodes:
		return seesNode, setLocal + ", or give the Gateway the client setting trustedProxies or proxyProtocol"
	}
	return "", ""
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
