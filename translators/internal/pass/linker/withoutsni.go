package linker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file serves hosts on the filter chain without server names, in addition to their own. Such a guest has the same virtual host
// there, so later passes give it the same guards.

var codeNeedsSNI = snapshot.Notice.Code("CH-LINK-041", "A host is not served without a server name",
	"The setting serve-without-sni or the client setting defaultListener does not apply to this host or port. Its "+
		"clients must send a TLS server name. A port has one default listener, and a tenant can choose it only on a port "+
		"that the tenant owns. If a platform Gateway chooses it, a team's HTTPS or TLS listener on that port needs a "+
		"hostname, or it is rejected. "+
		"A host gets 421 without a server name if it asks for client certificates, has a stricter TLS version, cipher list "+
		"or curve list, treats slashes or underscores differently from the default listener, or belongs to another Gateway.",
	"See the message and docs/reference/client-address.md#https-without-a-server-name.")

// guestObstacle returns why a host's clients could bypass its TLS settings on the default connections, or "".
func guestObstacle(own, byDefault *ir.DownstreamTLS) string {
	const envoyMinimum = "1.2"
	a, b := &own.Params, &byDefault.Params
	hasHigherVersion := cmp.Or(a.MinVersion, envoyMinimum) > cmp.Or(b.MinVersion, envoyMinimum)
	switch {
	case own.RequireClientCertificate || own.Validation != "":
		return "it asks for client certificates"
	case hasHigherVersion || excludesSome(a.CipherSuites, b.CipherSuites) || excludesSome(a.Curves, b.Curves):
		return "its TLS settings are stricter than those of the default certificate"
	}
	return ""
}

// excludesSome compares lists of algorithms. An empty list restricts nothing.
func excludesSome(allowed, offered []string) bool {
	if len(allowed) == 0 {
		return false
	}
	return len(offered) == 0 || slices.ContainsFunc(offered, func(name string) bool { return !slices.Contains(allowed, name) })
}

func (t *topology) reportNeedsSNI(o *snapshot.Object, severity snapshot.Severity, path, name, reason string) {
	if o != nil {
		message := fmt.Sprintf("%s is not served without a server name: %s", name, reason)
		t.diagnostics = append(t.diagnostics, o.About(severity, codeNeedsSNI, path, message, "see docs/reference/client-address.md#https-without-a-server-name"))
	}
}

// guestsByConfig returns the hosts that the route configuration of the host "*" serves in addition to its own.
func (p *httpPlan) guestsByConfig(byConfig map[string][]*ir.HostFragment) map[string][]*ir.HostFragment {
	if !p.listener.ServeWithoutSNI || p.listener.UDP || len(byConfig) == 0 {
		return nil
	}
	i := slices.IndexFunc(p.out.Chains, func(c *ir.FilterChain) bool { return c.HTTP != nil && len(c.Match.ServerNames) == 0 })
	if i < 0 {
		const reason = `serve-without-sni needs a certificate for the host "*", such as that of the setting default-certificate`
		p.topology.reportNeedsSNI(p.listener.Origin, snapshot.Warning, "", fmt.Sprint("port ", p.listener.Port), reason)
		return nil
	}
	byDefault := p.out.Chains[i]
	var guests []*ir.HostFragment
	for _, config := range slices.Sorted(maps.Keys(byConfig)) {
		if config == byDefault.HTTP.RouteConfig {
			continue
		}
		for _, h := range byConfig[config] {
			reason := guestObstacle(p.withListenerTLS(h.TLS), byDefault.TLS)
			if h.Domain != h.SNI { // Its requests for other ports would reach "*", without its guards.
				reason = "its hostname has a port"
			}
			if reason == "" {
				guests = append(guests, h)
			} else {
				p.topology.reportNeedsSNI(h.Origin, snapshot.Info, h.At, h.Domain, reason)
			}
		}
	}
	return map[string][]*ir.HostFragment{byDefault.HTTP.RouteConfig: guests}
}

// protectDefaultListener rejects a team's TLS listener without a hostname, which would take the connections of the platform's
// defaultListener.
func (p *sectionPlan) protectDefaultListener() {
	defaults := filter(p.sections, func(s *ir.SectionFragment) bool {
		return s.ServeWithoutSNI && p.linker.ofPlatform(s) && servesHTTPS(s) && guestObstacle(s.TLS, s.TLS) == ""
	})
	if len(defaults) == 0 {
		return
	}
	owner := p.preferred(defaults)
	reason := fmt.Sprintf("the defaultListener %s of %s receives the connections without a server name on port %d", owner.Listener, nameOf(owner.Origin), owner.Port)
	p.rejectSections(reason, "give the listener a hostname, or another port", func(s *ir.SectionFragment) bool {
		return s.ReadTLS && s.Hostname == "*" && !p.linker.ofPlatform(s)
	})
}

// defaultSection returns the section that serves its Gateway's hosts without a server name, or nil.
func (p *sectionPlan) defaultSection() *ir.SectionFragment {
	wanting := filter(p.sections, func(s *ir.SectionFragment) bool { return s.ServeWithoutSNI && servesHTTPS(s) })
	if len(wanting) == 0 {
		return nil
	}
	// A listener without a hostname has these connections already.
	receiver := cmp.Or(p.named[sectionName{true, "*"}], p.preferred(wanting))
	var chosen *ir.SectionFragment
	for _, s := range wanting {
		reason := guestObstacle(s.TLS, s.TLS)
		tenant := p.linker.tenantOf(s.Origin)
		switch {
		case s != receiver:
			reason = fmt.Sprintf("listener %s of %s receives those connections", receiver.Listener, nameOf(receiver.Origin))
		case tenant != nil && tenant != p.linker.tenantOf(p.settingsOwner.Origin):
			reason = nameOf(p.settingsOwner.Origin) + " owns the port"
		}
		if reason == "" {
			chosen = s
		} else {
			p.topology.reportNeedsSNI(s.Origin, snapshot.Warning, s.At, "the defaultListener "+s.Listener, reason)
		}
	}
	return chosen
}

func servesHTTPS(s *ir.SectionFragment) bool { return s.TLS != nil && s.HTTP != nil && s.Closed == "" }

// addGatewayDomains adds the virtual hosts of the HTTPS sections of the default section's Gateway. The port's other hosts get 421.
func (p *sectionPlan) addGatewayDomains(plan *configPlan, byDefault *ir.SectionFragment) {
	var rejected []string
	for _, s := range p.sections {
		normalizesAlike := s.Settings.Normalization == byDefault.Settings.Normalization
		if servesHTTPS(s) && s.Gateway == byDefault.Gateway && normalizesAlike && guestObstacle(s.TLS, byDefault.TLS) == "" {
			p.addDomains(plan, s)
		} else if s.ReadTLS {
			rejected = append(rejected, s.Hostname)
		}
	}
	plan.addMisdirected(rejected)
}
