package layout

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxPorts bounds the ports that the domains of a part can distinguish.
const maxPorts = 8

// part is the route configuration of one certificate in the form that a shard needs: its domains have no ports.
type part struct {
	source *ir.RouteConfig
	label  string
	// hosts has a virtual host for each name that the certificate serves.
	hosts []*ir.VirtualHost
	// misdirected is the source's virtual host for the hosts of other certificates.
	misdirected *ir.VirtualHost
	// byName has one of those for each name in the source.
	byName map[string]*ir.VirtualHost
	// roots are the names that no other covers, sorted. Parts with equal roots have the same 404 responses.
	roots []string
}

// noOtherHosts replaces the virtual host for other certificates' hosts, which the only listener on a Gateway's port lacks.
var noOtherHosts = &ir.VirtualHost{Name: "misdirected", Routes: []*ir.Route{{
	Name: "misdirected", Own: true, Role: ir.RoleRejection, Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"},
	Direct: &ir.DirectResponse{Status: http.StatusMisdirectedRequest, Reason: ir.ReasonMisdirected},
}}}

// newPart returns nil if the route configuration cannot be in a shard.
func newPart(c *ir.RouteConfig) *part {
	sum := sha256.Sum256([]byte(c.Name))
	p := &part{source: c, label: hex.EncodeToString(sum[:8]), misdirected: noOtherHosts, byName: map[string]*ir.VirtualHost{}}
	if i := slices.IndexFunc(c.VirtualHosts, isMisdirected); i >= 0 {
		p.misdirected = c.VirtualHosts[i]
	}
	var index domainIndex
	if !index.indexDomains(c) {
		return nil
	}
	owners, ports := index.owners, portsOf(c)
	// A shard can respond to an unknown port only with 421.
	keepsUnknownPorts := !c.IgnorePort && owners[anyHost] != p.misdirected
	if ports == nil || keepsUnknownPorts {
		return nil
	}
	for d := range owners {
		p.byName[hostname.WithoutPort(d)] = p.misdirected
	}
	for _, name := range slices.Sorted(maps.Keys(p.byName)) {
		var served *ir.VirtualHost
		var servedPorts []string
		for _, port := range ports {
			v := hostname.Lookup(owners, name+port)
			if v == p.misdirected {
				continue
			}
			if served != nil && served != v {
				return nil
			}
			served, servedPorts = v, append(servedPorts, port)
		}
		if !p.hasWider(name) {
			p.roots = append(p.roots, name)
		}
		switch allPorts := len(servedPorts) == len(ports); {
		case served == nil:
		case name == anyHost, !allPorts && slices.Contains(servedPorts, ir.AnyPort):
			return nil
		case allPorts:
			p.addHost(name, served, nil)
		default:
			p.addHost(name, served, servedPorts)
		}
	}
	return p
}

// portsOf returns a representative of each class of ports that c treats alike. It returns nil if there are too many, or if a domain is
// not a plain pattern with an optional port.
func portsOf(c *ir.RouteConfig) []string {
	ports := []string{""}
	if !c.IgnorePort { // A route edit can change this setting, so both values must be able to share.
		ports = append(ports, ir.AnyPort)
	}
	for _, v := range c.VirtualHosts {
		for _, d := range v.Domains {
			if !isPlainDomain(d, c.IgnorePort) {
				return nil
			}
			if port := d[len(hostname.WithoutPort(d)):]; !slices.Contains(ports, port) {
				ports = append(ports, port)
			}
			if len(ports) > maxPorts {
				return nil
			}
		}
	}
	return ports
}

// isPlainDomain reports whether d is "*", or a plain pattern with an optional port that requests can match.
func isPlainDomain(d string, ignorePort bool) bool {
	name := hostname.WithoutPort(d)
	port := d[len(name):]
	anyPortOfName := port == ir.AnyPort && !hostname.IsWildcard(name)
	validPort := port == "" || isNumber(port[1:]) || anyPortOfName
	ignoredPort := port != "" && ignorePort
	validName := d == anyHost || isPlainPattern(name)
	return validPort && !ignoredPort && validName
}

func (p *part) hasWider(name string) bool {
	for wider := range hostname.CoveringByLabel(name) {
		if wider != name && p.byName[wider] != nil {
			return true
		}
	}
	return false
}

// addHost adds a virtual host with the routes of v. It rejects other labels and, unless ports is nil, other ports.
func (p *part) addHost(name string, v *ir.VirtualHost, ports []string) {
	reject := func(conditions ...ir.ValueMatch) *ir.Route {
		r := new(*p.misdirected.Routes[0])
		r.Match.Headers = conditions
		return r
	}
	first := []*ir.Route{reject(ir.ValueMatch{Name: ir.LabelHeader, Kind: ir.ValueExact, Value: p.label, Invert: true})}
	var otherPorts []ir.ValueMatch
	for _, port := range ports {
		otherPorts = append(otherPorts, ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueSuffix, Value: strings.TrimPrefix(name, "*") + port, IgnoreCase: true, Invert: true})
	}
	if ports != nil {
		first = append(first, reject(otherPorts...))
	}
	host := new(*v)
	host.Name, host.Domains, host.Routes = name, []string{name}, slices.Concat(first, v.Routes)
	p.hosts, p.byName[name] = append(p.hosts, host), host
}

// isMisdirected reports whether v responds to every request with 421.
func isMisdirected(v *ir.VirtualHost) bool {
	if len(v.Routes) != 1 || v.HTTP3Port != 0 {
		return false
	}
	r := v.Routes[0]
	return r.Own && r.Direct != nil && r.Direct.Status == http.StatusMisdirectedRequest && len(r.Features) == 0 &&
		reflect.DeepEqual(r.Match, ir.Match{PathKind: ir.PathPrefix, Path: "/"})
}
