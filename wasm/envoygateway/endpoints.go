package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// This file translates the kind Backend. Each endpoint becomes an ExternalName Service, and Chancery balances over those.

const kindBackend = "Backend." + groupEnvoyGateway

type endpoint struct {
	address string
	port    int64
	// hostname is empty for an IP address without a name.
	hostname string
}

func lowerBackends(in *sdk.Input, out *sdk.Output) {
	x := newIndex(in)
	var sources []*source
	for _, item := range in.Of(kindBackend) {
		s := newSource(item)
		s.addServices(out, x)
		// Without Services, each route to the Backend has an error and responds with 500. An unused Backend fails no check.
		s.errors, s.warnings = nil, append(s.errors, s.warnings...)
		sources = append(sources, s)
	}
	sendDiagnostics(out, sources)
}

func (s *source) addServices(out *sdk.Output, x *index) {
	spec := s.Field().At("spec")
	if s.oneOf(spec.At("type"), "Endpoints") == "" {
		return
	}
	endpoints := s.endpoints(spec.At("endpoints"))
	protocol := s.appProtocol(spec.At("appProtocols"))
	annotations := object{}
	if tls := spec.At("tls"); tls.IsSet() && len(endpoints) > 0 {
		text, _ := json.Marshal(s.backendTLS(tls, endpoints, x)) // It is plain data.
		annotations["chancery.dev/backend-tls"] = string(text)
	}
	s.reportUnread(spec)
	if len(s.errors) > 0 {
		return
	}
	for i, e := range endpoints {
		// No Service of a cluster has a colon in its name.
		name := generatedName("backend:endpoint", s.Name, i)
		// A BackendTLSPolicy selects an endpoint with its port number as sectionName.
		port := compact(object{"name": fmt.Sprint(e.port), "port": e.port, "appProtocol": protocol})
		manifest := object{
			"apiVersion": "v1",
			"kind":       "Service",
			"metadata":   object{"name": name, "namespace": s.Namespace, "annotations": annotations},
			"spec":       object{"type": "ExternalName", "externalName": e.address, "ports": []object{port}},
		}
		out.Add("Service", s.Namespace, name, manifest, s.Item, "an endpoint of Backend "+s.Name)
	}
}

func (s *source) endpoints(list *sdk.Field) (endpoints []endpoint) {
	if len(list.List()) == 0 {
		s.unsupported(list, "the Backend has no endpoints", "add an endpoint with fqdn or ip")
	}
	for _, f := range list.List() {
		var e endpoint
		target := f.At("fqdn")
		switch ip := f.At("ip"); {
		case target.IsSet() == ip.IsSet():
			s.unsupported(f, "an endpoint must have either fqdn or ip", "give the server a host name or an IP address")
			continue
		case ip.IsSet():
			target, e.address = ip, ip.At("address").Text()
			if _, err := netip.ParseAddr(e.address); err != nil {
				s.unsupported(ip.At("address"), fmt.Sprintf("%q is not a valid IP address", e.address), "write an address such as 192.0.2.7, or use fqdn")
			}
		default:
			e.address = s.required(target.At("hostname"))
			e.hostname = strings.TrimSuffix(e.address, ".")
		}
		e.port, _ = target.At("port").Int()
		if e.port < 1 || e.port > 65535 {
			s.unsupported(target.At("port"), "the port is missing or out of range", "use a number from 1 to 65535")
		}
		if name := f.At("hostname"); name.IsSet() {
			e.hostname = name.Text()
			s.warn(name, "not applied to host rewrites and health checks", "set the host in a URLRewrite filter and in the health check")
		}
		endpoints = append(endpoints, e)
	}
	// Another order of the same endpoints must not replace the cluster.
	slices.SortFunc(endpoints, func(a, b endpoint) int { return cmp.Or(cmp.Compare(a.address, b.address), cmp.Compare(a.port, b.port)) })
	return slices.Compact(endpoints)
}

// appProtocol returns the appProtocol of a Service. WebSocket takes precedence, because it requires HTTP/1.1.
func (s *source) appProtocol(list *sdk.Field) string {
	const prefix = groupEnvoyGateway + "/"
	byPrecedence := []string{prefix + "ws", prefix + "wss", prefix + "h2c"}
	for _, f := range list.List() {
		s.oneOf(f, byPrecedence...)
	}
	// wss makes TLS mandatory, which is wrong for a Backend that also accepts clear text.
	if slices.Contains(texts(list), prefix+"wss") && slices.Contains(texts(list), prefix+"h2c") {
		return "kubernetes.io/ws"
	}
	for _, name := range byPrecedence {
		if slices.Contains(texts(list), name) {
			return "kubernetes.io/" + strings.TrimPrefix(name, prefix)
		}
	}
	return ""
}

func (s *source) backendTLS(tls *sdk.Field, endpoints []endpoint, x *index) object {
	var authorities []object
	for _, ref := range tls.At("caCertificateRefs").List() {
		authorities = append(authorities, object{"group": ref.At("group").Text(), "kind": s.required(ref.At("kind")), "name": s.required(ref.At("name"))})
	}
	return compact(object{
		"hostname":                s.serverName(tls, endpoints, x),
		"insecureSkipVerify":      tls.At("insecureSkipVerify").Bool(),
		"caCertificateRefs":       authorities,
		"wellKnownCACertificates": tls.At("wellKnownCACertificates").Text(),
	})
}

// serverName returns the one TLS server name of all endpoints, or "". A BackendTLSPolicy replaces it.
func (s *source) serverName(tls *sdk.Field, endpoints []endpoint, x *index) string {
	sni, isFromEndpoint := tls.At("sni"), tls.At("autoSNIFromEndpointHostname").Bool()
	if sni.Text() != "" || s.hasTLSPolicy(x) {
		return sni.Text()
	}
	name := endpoints[0].hostname
	if slices.ContainsFunc(endpoints, func(e endpoint) bool { return e.hostname != name }) {
		name = ""
	}
	const help = "set sni to a name in the server's certificate"
	needsName := isFromEndpoint || !tls.At("insecureSkipVerify").Bool()
	switch {
	case name == "" && needsName:
		s.unsupported(sni, "the endpoints have no common host name for TLS", help)
	case !isFromEndpoint:
		s.warn(sni, "the TLS server name is "+cmp.Or(name, "absent")+", and in Envoy Gateway it is the request's host", help)
	}
	return name
}

func (s *source) hasTLSPolicy(x *index) bool {
	isBackend := func(ref *sdk.Field) bool {
		return ref.At("kind").Text()+"."+ref.At("group").Text() == kindBackend && ref.At("name").Text() == s.Name
	}
	return slices.ContainsFunc(x.list("BackendTLSPolicy", s.Namespace), func(p *apiObject) bool {
		return slices.ContainsFunc(p.spec().At("targetRefs").List(), isBackend)
	})
}
