package linker

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeNotPortOwner = snapshot.Notice.Code("CH-LINK-042", "Only the owner of a port can use this client setting",
	"healthPath, and a listener's settings for slashes and underscores, apply only if the Gateway owns the port. "+
		"healthPath hides a path of every host, so the Gateway must also be in a platform namespace or have its own Service. The listener is served without the setting. "+
		"On a shared port, the first of these is the owner: a Gateway in a platform namespace (even of an adopted class), "+
		"one in a namespace without a Tenant, a tenant's Gateway, and one of an adopted class.",
	"Remove the setting, or give the Gateway its own Service.")

// alignFailedSettings gives a section the value of the port's owner if either has an error in that setting. Otherwise a typo in
// idleTimeout would be a disagreement, which rejects a whole listener.
func (p *sectionPlan) alignFailedSettings() {
	owner := p.preferred(p.sections)
	for i, s := range p.sections {
		for _, setting := range portSettings {
			hasFailed := setting.isAmong(s.FailedSettings) || setting.isAmong(owner.FailedSettings)
			if hasFailed && setting.valueOf(s) != setting.valueOf(owner) {
				s = new(*s)
				p.replaceSetting(s, setting, owner)
			}
		}
		p.sections[i] = s
	}
}

// resolveSettings rejects the sections whose settings differ from those of the port's owner, which is the preferred section.
// Otherwise one Gateway could make another trust forged client addresses.
func (p *sectionPlan) resolveSettings() {
	owner := p.preferred(p.sections)
	p.settingsOwner = owner
	p.out.ProxyProtocol, p.out.BufferLimit = owner.Settings.ProxyProtocol, owner.BufferLimit
	p.out.LogFailedHandshakes = owner.LogFailedHandshakes
	reason := fmt.Sprintf("%s uses port %d with other client settings", nameOf(owner.Origin), owner.Port)
	p.rejectSections(reason, helpOtherPort, func(s *ir.SectionFragment) bool { return s.Settings != owner.Settings })
}

// applyListenerSettings gives the listeners of the port's owner their own settings for slashes and underscores.
func (p *sectionPlan) applyListenerSettings() {
	for i, s := range p.sections {
		if len(s.OverriddenSettings) == 0 {
			continue
		}
		own := *s
		for _, setting := range portSettings {
			if setting.isAmong(s.OverriddenSettings) {
				setting.copy(&own.Settings, &ir.PortSettings{Normalization: s.Overrides})
			}
		}
		if s.Gateway == p.settingsOwner.Gateway {
			p.sections[i] = &own
		} else if own.Settings != s.Settings {
			p.reportNotOwner(s, "the listener's setting for slashes or underscores")
		}
	}
}

func (p *sectionPlan) resolveHealthPath() {
	if owner := p.settingsOwner; owner.Service != "" || p.linker.onPlatformGateway(owner) {
		p.healthPath = owner.HealthPath
	}
	for _, s := range p.sections {
		if s.HTTP != nil && s.HealthPath != "" && s.HealthPath != p.healthPath {
			p.reportNotOwner(s, "healthPath")
		}
	}
}

func (p *sectionPlan) reportNotOwner(s *ir.SectionFragment, setting string) {
	reason := p.settingsOwner.Gateway.String() + " owns the port"
	if s.Gateway == p.settingsOwner.Gateway {
		reason = "the Gateway is not in a platform namespace, and has no Service of its own"
	}
	message := fmt.Sprintf("%s is not applied to port %d: %s", setting, s.Port, reason)
	p.topology.diagnostics = append(p.topology.diagnostics, s.Origin.About(snapshot.Warning, codeNotPortOwner, s.At, message, codeNotPortOwner.Cure))
}

// rejectSections reports and removes the sections that meet the condition.
func (p *sectionPlan) rejectSections(reason, help string, condition func(*ir.SectionFragment) bool) {
	for _, s := range filter(p.sections, condition) {
		p.topology.rejectSection(s, reason, help)
	}
	p.sections = slices.DeleteFunc(p.sections, condition)
}

// platformOwners returns the sections that have the platform's client settings. Teams' ListenerSets count only if there are no others.
func (p *sectionPlan) platformOwners(sections []*ir.SectionFragment) []*ir.SectionFragment {
	return preferring(filter(sections, p.linker.onPlatformGateway), p.linker.ofPlatform)
}

// preferred returns the section whose client settings take precedence. The list must not be empty.
func (p *sectionPlan) preferred(sections []*ir.SectionFragment) *ir.SectionFragment {
	if platform := p.platformOwners(sections); len(platform) > 0 {
		sections = platform
	}
	// Namespaces without a Tenant come before tenants, and both before adopted classes.
	rank := func(s *ir.SectionFragment) int { return btoi(p.linker.tenantOf(s.Origin) != nil) + 2*btoi(s.Adopted) }
	owner := sections[0]
	for _, s := range sections[1:] {
		own, best := rank(s), rank(owner)
		winsTie := own == best && older(s.Origin, owner.Origin)
		if own < best || winsTie {
			owner = s
		}
	}
	return owner
}
