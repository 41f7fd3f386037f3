package linker

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// resolveSettings rejects the sections whose settings differ from those of the port's owner: the oldest Gateway, preferring those
// without a tenant. Otherwise one Gateway could make another trust forged client addresses.
func (p *sectionPlan) resolveSettings() {
	owner := p.preferred(p.sections)
	p.settingsOwner = owner
	p.out.ProxyProtocol, p.out.BufferLimit = owner.Settings.ProxyProtocol, owner.BufferLimit
	p.sections = slices.DeleteFunc(p.sections, func(s *ir.SectionFragment) bool {
		if s.Settings != owner.Settings {
			p.topology.rejectSection(s, fmt.Sprintf("%s uses port %d with other client settings", nameOf(owner.Origin), s.Port))
		}
		return s.Settings != owner.Settings
	})
}

// preferred returns the section whose client settings take precedence. The list must not be empty.
func (p *sectionPlan) preferred(sections []*ir.SectionFragment) *ir.SectionFragment {
	// The platform comes before tenants, and both before adopted classes.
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
