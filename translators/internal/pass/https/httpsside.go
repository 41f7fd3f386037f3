package https

import (
	"cmp"
	"crypto/x509"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// secureHost is one domain of a virtual host that is served over HTTPS.
type secureHost struct {
	domain string
	host   *ir.VirtualHost
	// port is the public port of a Gateway's listener, or 0.
	port uint32
	// certificate is set if the host also serves Ingresses or Mappings for names that it may have no certificate for.
	certificate *ir.Secret
	// verifiesClients is set if the listener requires client certificates, unless it is closed and keeps clear text.
	verifiesClients bool
	// closed is set for a listener that is not served. host then only names that listener, and has no routes.
	closed *ir.SectionFragment
}

// httpsSide finds the HTTPS hosts of one program that have the names of a clear-text host.
type httpsSide struct {
	objects *snapshot.Snapshot
	guards  *listenerGuards
	// byGateway has the zero key for the hosts of Ingresses and Mappings. Another Gateway can have another address.
	byGateway map[ir.Origin]*hostname.Index[secureHost]
	rules     map[*ir.VirtualHost]map[ruleName]bool
	leaves    map[*ir.Secret]*x509.Certificate
}

// ruleName is equal for the routes of one rule on all listeners.
type ruleName struct {
	object ir.Origin
	name   string
}

func newHTTPSSide(objects *snapshot.Snapshot, p *ir.Program, guards *listenerGuards) *httpsSide {
	x := &httpsSide{
		objects:   objects,
		guards:    guards,
		byGateway: map[ir.Origin]*hostname.Index[secureHost]{},
		rules:     map[*ir.VirtualHost]map[ruleName]bool{},
		leaves:    map[*ir.Secret]*x509.Certificate{},
	}
	chains := map[string]*ir.FilterChain{}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.HTTP != nil && c.ServesHTTPS() {
				chains[c.HTTP.RouteConfig] = cmp.Or(chains[c.HTTP.RouteConfig], c)
			}
		}
	}
	hosts := map[ir.Origin][]secureHost{}
	for _, config := range p.RouteConfigs {
		chain := chains[config.Name]
		if chain == nil {
			continue
		}
		for _, v := range config.VirtualHosts {
			if !slices.ContainsFunc(v.Routes, isRule) { // such as the names of other certificates, which get 421
				continue
			}
			gateway := x.gatewayOf(v)
			for _, domain := range v.Domains {
				s := secureHost{domain: hostname.WithoutPort(domain), host: v, port: chain.PublicPort}
				s.verifiesClients = isOfGateway(v) && chain.TLS.VerifiesClients() && !guards.drafts[gateway]
				isCatchAll := s.domain == "*" && v.Listener == ""
				borrowsCertificate := v.Parents != nil && hasWideCertificate(chain)
				if (isCatchAll || borrowsCertificate) && chain.TLS != nil {
					s.certificate = cmp.Or(ir.Find(p.Secrets, cmp.Or(chain.TLS.Certificates...)), noCertificate)
				}
				hosts[gateway] = append(hosts[gateway], s)
			}
		}
	}
	for _, section := range guards.closed {
		// The host is new in each compile, so the redirects follow an edit of the listener's policies.
		v := &ir.VirtualHost{Listener: section.Listener, Origins: []ir.Origin{section.Origin.Ref}}
		s := secureHost{domain: section.Hostname, host: v, port: section.PublicPort, closed: section}
		s.verifiesClients = section.Demanding && !section.KeepsClearText && !guards.drafts[section.Gateway]
		gateway := section.Gateway
		if section.WithIngresses {
			gateway = ir.Origin{}
		}
		hosts[gateway] = append(hosts[gateway], s)
	}
	for gateway, list := range hosts {
		x.byGateway[gateway] = hostname.NewIndex(list, func(s secureHost) string { return s.domain })
	}
	return x
}

// hasWideCertificate reports whether the chain has a default certificate or that of a Gateway, which an Ingress has not chosen.
func hasWideCertificate(c *ir.FilterChain) bool {
	return len(c.Match.ServerNames) == 0 || slices.ContainsFunc(c.Origins, isGatewayAPI)
}

func isGatewayAPI(o ir.Origin) bool { return o.Group == api.KindGateway.Group }

// isOfSection reports whether the virtual host has only the routes of a Gateway's listener.
func isOfSection(v *ir.VirtualHost) bool { return v.Listener != "" && v.Parents == nil }

var noCertificate = &ir.Secret{}

func isRule(r *ir.Route) bool { return !r.Own && len(r.Origins) > 0 }

// gatewayOf returns the Gateway of a virtual host, also through a ListenerSet. It returns the zero value for other hosts.
func (x *httpsSide) gatewayOf(v *ir.VirtualHost) ir.Origin {
	if !isOfSection(v) {
		return ir.Origin{}
	}
	owner := cmp.Or(v.Origins...)
	if o := x.objects.Get(api.KindListenerSet, owner.Namespace, owner.Name); o != nil && o.Ref == owner {
		owner, _ = api.GatewayOf(o) // A served ListenerSet has a Gateway.
	}
	return owner
}

// counterparts returns the HTTPS hosts for the requests of a clear-text host, each with the domain that the two have in common.
// Narrower domains come first.
func (x *httpsSide) counterparts(v *ir.VirtualHost) (found []secureHost) {
	index := x.byGateway[x.gatewayOf(v)]
	if index == nil {
		return nil
	}
	for _, domain := range v.Domains {
		domain = hostname.WithoutPort(domain)
		if isOfSection(v) { // Elsewhere, a narrower host has a clear-text side of its own.
			isSame := func(s secureHost) bool { return s.domain == domain }
			found = append(found, slices.DeleteFunc(index.Covered(domain), isSame)...)
		}
		covering := index.Covering(domain)
		longest := 0
		for _, s := range covering {
			longest = max(longest, len(s.domain))
		}
		for _, s := range covering {
			if len(s.domain) == longest {
				s.domain = domain
				found = append(found, s)
			}
		}
	}
	return found
}

// serves reports whether a client can follow a redirect of the route to the HTTPS host, or could if that were not closed.
func (x *httpsSide) serves(s secureHost, r *ir.Route) bool {
	if s.closed != nil {
		return x.guards.attaches(r.Origins[0], s.closed)
	}
	if x.rules[s.host] == nil {
		x.rules[s.host] = map[ruleName]bool{}
		for _, other := range s.host.Routes {
			if isRule(other) {
				x.rules[s.host][ruleName{other.Origins[0], other.Name}] = true
			}
		}
	}
	if !x.rules[s.host][ruleName{r.Origins[0], r.Name}] {
		return false
	}
	if s.certificate == nil || isGatewayAPI(r.Origins[0]) || slices.Contains(s.host.Origins, r.Origins[0]) {
		return true
	}
	if r.ClearText == ir.ClearTextForbiddenElsewhere && x.isAssumed(s.certificate) {
		return true
	}
	leaf, isParsed := x.leaves[s.certificate]
	if !isParsed {
		leaf = ir.FirstCertificate(s.certificate.Certificate)
		x.leaves[s.certificate] = leaf
	}
	lacksCertificate := func(name string) bool { return leaf == nil || leaf.VerifyHostname(name) != nil }
	return !slices.ContainsFunc(r.Match.HostsOn([]string{s.domain}), lacksCertificate)
}

// isAssumed reports whether a certificate is a command's placeholder, whose names are unknown.
func (x *httpsSide) isAssumed(certificate *ir.Secret) bool {
	return slices.ContainsFunc(certificate.Sources, func(ref ir.Origin) bool {
		o := x.objects.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		return o != nil && o.Assumed
	})
}
