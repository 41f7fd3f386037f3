// Package shapes generates the same hosts and routes in each route API, for scale tests and benchmarks.
package shapes

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// Shape selects how the hosts are written. Each host has its own Service, and ten hosts share a namespace.
type Shape struct {
	// API is "mapping", "ingress" or "httproute".
	API string
	// TLS is "clear", "wildcard" for one shared certificate, or "own" for one certificate per host. With HTTPRoutes, "own" gives
	// each host a ListenerSet.
	TLS string
	// Tenants gives each namespace a Tenant. Guards makes the Gateway deny 100 address ranges.
	Tenants, Guards bool
	// Split writes one HTTPRoute per path instead of one per host.
	Split bool
	// Routes is the number of paths per host, from /p0 on. The default is 4.
	Routes int
	// Aliases is the number of further host names of each HTTPRoute. No certificate has them.
	Aliases int
	// The ports default to 8080, 8443 and 9001. All endpoints are on 127.0.0.1.
	HTTPPort, HTTPSPort, BackendPort int
}

// All returns the shapes that have performance targets.
func All() []Shape {
	var all []Shape
	for _, api := range []string{"mapping", "ingress", "httproute"} {
		for _, tls := range []string{"clear", "wildcard", "own"} {
			all = append(all, Shape{API: api, TLS: tls})
		}
	}
	return append(all, Shape{API: "httproute", TLS: "clear", Tenants: true}, Shape{API: "mapping", TLS: "own", Tenants: true},
		Shape{API: "httproute", TLS: "wildcard", Guards: true})
}

// String returns a name such as "mapping-own+tenants".
func (s Shape) String() string {
	name := s.API + "-" + s.TLS
	for i, set := range []bool{s.Tenants, s.Guards, s.Split} {
		if set {
			name += []string{"+tenants", "+guards", "+split"}[i]
		}
	}
	return name
}

// Hostname returns the name of host i.
func Hostname(i int) string { return fmt.Sprintf("app-%d.example.com", i) }

// Port returns the port on which the hosts are served.
func (s Shape) Port() int {
	if s.TLS == "clear" {
		return cmp.Or(s.HTTPPort, 8080)
	}
	return cmp.Or(s.HTTPSPort, 8443)
}

// Manifests returns everything for the hosts from 0 to hosts-1, as a YAML stream of JSON documents.
func (s Shape) Manifests(hosts int) string {
	var out strings.Builder
	out.WriteString(s.Base(hosts))
	for i := range hosts {
		out.WriteString(s.HostRoutes(i, cmp.Or(s.Routes, 4)))
	}
	return out.String()
}

// Base returns Manifests without the routes.
func (s Shape) Base(hosts int) string {
	var w writer
	s.platform(&w)
	for i := range hosts {
		namespace, name := names(i)
		if s.Tenants && i%hostsPerNamespace == 0 {
			w.add(chancery, "Tenant", "", namespace, `"spec":{"owner":"team@example.com","namespaces":[%q],"hosts":[%s]}`, namespace,
				list(hostsPerNamespace, func(j int) string { return `"` + Hostname(i+j) + `"` }))
		}
		port := cmp.Or(s.BackendPort, 9001)
		w.add("v1", "Service", namespace, name, `"spec":{"selector":{"app":%q},"ports":[{"port":80,"targetPort":%d}]}`, name, port)
		fmt.Fprintf(&w, "---\n"+`{"apiVersion":"discovery.k8s.io/v1","kind":"EndpointSlice","metadata":{"namespace":%q,"name":%q,"labels":{"kubernetes.io/service-name":%[2]q}},`+
			`"addressType":"IPv4","ports":[{"port":%d}],"endpoints":[{"addresses":["127.0.0.1"]}]}`+"\n", namespace, name, port)
		if s.TLS != "own" {
			continue
		}
		w.certificate(namespace, name, Hostname(i))
		switch s.API {
		case "mapping":
			w.add(emissary, "Host", namespace, name, `"spec":{"hostname":%q,"tlsSecret":{"name":%q}}`, Hostname(i), name)
		case "httproute":
			w.add(gatewayAPI, "ListenerSet", namespace, name, `"spec":{"parentRef":%s,"listeners":[{%s}]}`, gatewayRef, s.httpsListener(Hostname(i), name))
		}
	}
	return w.String()
}

// HostRoutes returns the objects that route the paths of host i. Calling it with one more path gives an edit.
func (s Shape) HostRoutes(i, paths int) string {
	var w writer
	namespace, name := names(i)
	httpRoute := func(object, rules string) {
		parent := gatewayRef
		if s.TLS == "own" {
			parent = fmt.Sprintf(`{"kind":"ListenerSet","name":%q}`, name)
		}
		hostnames := fmt.Sprintf("%q", Hostname(i))
		for alias := range s.Aliases {
			hostnames += fmt.Sprintf(`,"%s.%d.example.com"`, name, alias)
		}
		w.add(gatewayAPI, "HTTPRoute", namespace, object, `"spec":{"parentRefs":[%s],"hostnames":[%s],"rules":[%s]}`, parent, hostnames, rules)
	}
	rule := func(p int) string {
		return fmt.Sprintf(`{"matches":[{"path":{"type":"PathPrefix","value":"/p%d"}}],"backendRefs":[{"name":%q,"port":80}]}`, p, name)
	}
	switch {
	case s.API == "mapping":
		for p := range paths {
			w.add(emissary, "Mapping", namespace, fmt.Sprintf("%s-p%d", name, p), `"spec":{"hostname":%q,"prefix":"/p%d","service":"%s.%s"}`, Hostname(i), p, name, namespace)
		}
	case s.API == "ingress":
		tls := ""
		if s.TLS == "own" {
			tls = fmt.Sprintf(`"tls":[{"hosts":[%q],"secretName":%q}],`, Hostname(i), name)
		}
		w.add(networking, "Ingress", namespace, name, `"spec":{"ingressClassName":"chancery",%s"rules":[{"host":%q,"http":{"paths":[%s]}}]}`, tls, Hostname(i),
			list(paths, func(p int) string {
				return fmt.Sprintf(`{"path":"/p%d","pathType":"Prefix","backend":{"service":{"name":%q,"port":{"number":80}}}}`, p, name)
			}))
	case s.Split:
		for p := range paths {
			httpRoute(fmt.Sprintf("%s-p%d", name, p), rule(p))
		}
	default:
		httpRoute(name, list(paths, rule))
	}
	return w.String()
}

const (
	hostsPerNamespace = 10

	emissary   = "getambassador.io/v3alpha1"
	gatewayAPI = "gateway.networking.k8s.io/v1"
	networking = "networking.k8s.io/v1"
	chancery   = "chancery.dev/v1alpha1"
	gatewayRef = `{"namespace":"default","name":"edge"}`
)

func names(i int) (namespace, name string) {
	return fmt.Sprint("team-", i/hostsPerNamespace), fmt.Sprint("app-", i)
}

func (s Shape) platform(w *writer) {
	if s.TLS == "wildcard" {
		w.certificate("default", "wildcard", "*.example.com")
	}
	if s.API == "httproute" {
		s.gateway(w)
		return
	}
	const listener = `"spec":{"port":%d,"protocol":%q,"securityModel":"XFP","hostBinding":{"namespace":{"from":"ALL"}}}`
	w.add(emissary, "Listener", "default", "http", listener, cmp.Or(s.HTTPPort, 8080), "HTTP")
	w.add(emissary, "Listener", "default", "https", listener, cmp.Or(s.HTTPSPort, 8443), "HTTPS")
	w.add(emissary, "Module", "default", "ambassador", `"spec":{"config":{"resolver":"endpoint"}}`)
	w.add(networking, "IngressClass", "", "chancery", `"spec":{"controller":"chancery.dev/ingress-controller"}`)
	switch {
	case s.TLS == "wildcard":
		w.add(emissary, "Host", "default", "all", `"spec":{"hostname":"*.example.com","tlsSecret":{"name":"wildcard"}}`)
	case s.TLS == "clear" && s.API == "mapping":
		w.add(emissary, "Host", "default", "all", `"spec":{"hostname":"*","requestPolicy":{"insecure":{"action":"Route"}}}`)
	}
}

func (s Shape) gateway(w *writer) {
	const everywhere = `{"namespaces":{"from":"All"}}`
	listener := fmt.Sprintf(`"name":"web","protocol":"HTTP","port":%d`, cmp.Or(s.HTTPPort, 8080))
	switch {
	case s.TLS == "wildcard":
		listener = s.httpsListener("*.example.com", "wildcard")
	case s.TLS == "own" && s.Tenants: // tenants can only join a port on which the platform serves TLS
		w.certificate("default", "www", "www.example.com")
		listener = s.httpsListener("www.example.com", "www")
	}
	w.add(gatewayAPI, "GatewayClass", "", "chancery", `"spec":{"controllerName":"chancery.dev/gateway-controller"}`)
	w.add(gatewayAPI, "Gateway", "default", "edge", `"spec":{"gatewayClassName":"chancery","allowedListeners":%s,"listeners":[{%s,"allowedRoutes":%[1]s}]}`, everywhere, listener)
	if s.Guards {
		w.add(chancery, "RoutePolicy", "default", "deny", `"spec":{"targetRefs":[{"group":"gateway.networking.k8s.io","kind":"Gateway","name":"edge"}],"ipDeny":[%s]}`,
			list(100, func(i int) string { return fmt.Sprintf(`"198.18.%d.0/24"`, i) }))
	}
}

func (s Shape) httpsListener(hostname, secret string) string {
	return fmt.Sprintf(`"name":"web","protocol":"HTTPS","port":%d,"hostname":%q,"tls":{"certificateRefs":[{"name":%q}]}`, s.Port(), hostname, secret)
}

type writer struct{ strings.Builder }

// add writes an object. body is a format for its JSON members after the metadata.
func (w *writer) add(apiVersion, kind, namespace, name, body string, args ...any) {
	if namespace != "" {
		namespace = fmt.Sprintf(`"namespace":%q,`, namespace)
	}
	fmt.Fprintf(w, "---\n"+`{"apiVersion":%q,"kind":%q,"metadata":{%s"name":%q},%s}`+"\n", apiVersion, kind, namespace, name, fmt.Sprintf(body, args...))
}

func (w *writer) certificate(namespace, name, hostname string) {
	cert, key := testenv.Certificate{Names: []string{hostname}}.Issue()
	encode := base64.StdEncoding.EncodeToString
	w.add("v1", "Secret", namespace, name, `"type":"kubernetes.io/tls","data":{"tls.crt":%q,"tls.key":%q}`, encode(cert), encode(key))
}

// list joins n items with commas.
func list(n int, item func(int) string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = item(i)
	}
	return strings.Join(items, ",")
}
