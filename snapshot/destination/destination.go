// Package destination interprets the host of a backend as the cluster's DNS would, without queries. Callers decide whether a short
// name refers to a Service and follow ExternalName Services, because their rules differ.
package destination

import (
	"cmp"
	"net/netip"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// DefaultClusterDomain is the cluster domain that Kubernetes uses unless it is configured otherwise.
const DefaultClusterDomain = "cluster.local"

// Form is the way in which a host refers to a Service.
type Form uint8

// The forms. A pod's name or "_port._protocol" may precede the Service's name.
const (
	// None is an IP address, or a DNS name that cannot refer to a Service.
	None Form = iota
	// Bare is "service". Its namespace depends on the API.
	Bare
	// Short is "service.namespace". Only the existing Services and namespaces distinguish it from a name such as "example.com".
	Short
	// Qualified is "service.namespace.svc", alone or followed by the cluster domain.
	Qualified
	// OtherDomain is "service.namespace.svc" followed by another domain, or by the root ("."). It is an external name.
	OtherDomain
)

// Destination is a parsed host.
type Destination struct {
	// Name is the host in lower case, without a trailing dot.
	Name string
	// IP is valid if the host is an IP address. An IPv4-mapped address is converted to IPv4.
	IP netip.Addr
	// Loopback is set if a connection reaches the proxy itself: for localhost and its subdomains, and for loopback and
	// unspecified addresses.
	Loopback bool
	Form     Form
	// Namespace and Service are those that the name spells. Pod holds the labels in front of them.
	Namespace, Service, Pod string
}

// Parse interprets a host without scheme, brackets and port. clusterDomain is in lower case and has no trailing dot; ""
// means DefaultClusterDomain.
func Parse(host, clusterDomain string) Destination {
	name, absolute := strings.CutSuffix(strings.ToLower(host), ".")
	d := Destination{Name: name, Loopback: name == "localhost" || strings.HasSuffix(name, ".localhost")}
	if ip, ok := parseIP(name); ok {
		d.IP = ip.Unmap()
		d.Loopback = d.IP.IsLoopback() || d.IP.WithZone("").IsUnspecified()
		return d
	}
	labels, domain, qualified := cutAtSvc(name)
	switch dots := strings.Count(name, "."); {
	case qualified && (domain == cmp.Or(clusterDomain, DefaultClusterDomain) || domain == "" && !absolute):
		d.Form = Qualified
	case qualified:
		d.Form = OtherDomain
	case absolute || dots > 2 || name == "" || name == "localhost":
		return d
	case dots == 0:
		d.Form, d.Service = Bare, name
		return d
	default:
		d.Form, labels = Short, name
	}
	labels, d.Namespace = cutLastLabel(labels)
	d.Pod, d.Service = cutLastLabel(labels)
	return d
}

// servicesByIP leaves out the Services of Wasm modules, because only the API server guarantees that a cluster IP is unique.
var servicesByIP = snapshot.NewIndex("destination/clusterIP", func(o *snapshot.Object) []string {
	if spec, ok := o.Spec.(*snapshot.Service); ok && o.Parent == nil && spec.ClusterIP != "" && spec.ClusterIP != "None" {
		return []string{spec.ClusterIP}
	}
	return nil
}, snapshot.KindService)

// ServiceWithIP returns the Service whose cluster IP the destination is, or the zero value.
func (d Destination) ServiceWithIP(v *snapshot.View) snapshot.Ref {
	if d.IP.IsValid() && !d.Loopback {
		for o := range v.Lookup(servicesByIP, d.IP.String()) {
			return o.Ref
		}
	}
	return snapshot.Ref{}
}

// parseIP avoids the allocation of an error for most DNS names.
func parseIP(name string) (netip.Addr, bool) {
	if !strings.Contains(name, ":") && strings.Trim(name, "0123456789.") != "" {
		return netip.Addr{}, false
	}
	ip, err := netip.ParseAddr(name)
	return ip, err == nil
}

// cutAtSvc splits a name around the first label "svc" that follows two to four labels.
func cutAtSvc(name string) (labels, domain string, found bool) {
	rest := name
	for i := 0; i <= 4 && rest != ""; i++ {
		label, after, _ := strings.Cut(rest, ".")
		if i >= 2 && label == "svc" {
			return name[:len(name)-len(rest)-1], after, true
		}
		rest = after
	}
	return "", "", false
}

func cutLastLabel(name string) (rest, label string) {
	i := strings.LastIndexByte(name, '.')
	return name[:max(i, 0)], name[i+1:]
}
