package linker

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeSettingDiffers = snapshot.Notice.Code("CH-LINK-040", "Another gateway's client setting is not applied on a shared port",
	"Envoy applies the setting to a whole port, and the Gateways of that port have different values. They are served without the translated setting or default.",
	"Give the Gateways the same settings, or separate ports or Services.")

// UseTranslatedDefaults selects the namespaces whose adopted Gateways get the defaults of their own controller. "*" means all.
func (l *Linker) UseTranslatedDefaults(namespaces []string) {
	if !slices.Equal(namespaces, l.withDefaults) {
		l.withDefaults, l.topologyDirty = namespaces, true
	}
}

// portSettings lists the parts of ir.PortSettings on which sections agree separately.
var portSettings = []struct {
	name string
	copy func(to, from *ir.PortSettings)
}{
	{"the PROXY protocol", func(to, from *ir.PortSettings) { to.ProxyProtocol = from.ProxyProtocol }},
	{"client addresses", func(to, from *ir.PortSettings) {
		to.TrustedHops, to.TrustedProxies = from.TrustedHops, from.TrustedProxies
	}},
	{"trailing dots", func(to, from *ir.PortSettings) { to.StripTrailingHostDot = from.StripTrailingHostDot }},
	{"terminated TLS", func(to, from *ir.PortSettings) { to.TLSTerminated = from.TLSTerminated }},
	{"forwarded headers", func(to, from *ir.PortSettings) { to.ForwardedPort = from.ForwardedPort }},
	{"connection limits", func(to, from *ir.PortSettings) { to.Limits = from.Limits }},
	{"repeated slashes", func(to, from *ir.PortSettings) { to.MergeSlashes = from.MergeSlashes }},
	{"escaped slashes", func(to, from *ir.PortSettings) {
		to.RejectEscapedSlashes, to.RedirectEscapedSlashes = from.RejectEscapedSlashes, from.RedirectEscapedSlashes
	}},
	{"underscores in header names", func(to, from *ir.PortSettings) {
		to.RejectUnderscores, to.DropUnderscores = from.RejectUnderscores, from.DropUnderscores
	}},
}

// resolveTranslatedSettings removes each translated setting on which the sections of the port disagree, so that it rejects none of them.
func (p *sectionPlan) resolveTranslatedSettings() {
	var translated []*ir.SectionFragment
	for i, s := range p.sections {
		if s.Translated == nil {
			continue
		}
		s = new(*s)
		if slices.Contains(p.linker.withDefaults, "*") || slices.Contains(p.linker.withDefaults, s.Gateway.Namespace) {
			s.Settings.Normalization = s.Translated.WithDefaults
		}
		p.sections[i], translated = s, append(translated, s)
	}
	if len(translated) == 0 {
		return
	}
	for _, setting := range portSettings {
		differs := func(s *ir.SectionFragment) bool {
			changed := s.Settings
			setting.copy(&changed, &p.sections[0].Settings)
			return changed != s.Settings
		}
		if !slices.ContainsFunc(p.sections, differs) {
			continue
		}
		for _, s := range translated {
			before := s.Settings
			setting.copy(&s.Settings, &ir.PortSettings{})
			if s.Settings.Limits != before.Limits {
				restoreLimits(s)
			}
			if s.Settings != before {
				message := fmt.Sprintf("the setting for %s is not applied to port %d of %s: another Gateway there has another value", setting.name, s.Port, s.Gateway)
				d := s.Translated.Source.About(snapshot.Warning, codeSettingDiffers, "spec", message, codeSettingDiffers.Cure)
				p.topology.diagnostics = append(p.topology.diagnostics, d)
			}
		}
	}
}

func restoreLimits(s *ir.SectionFragment) {
	s.BufferLimit = s.Translated.BufferLimit
	if s.HTTP != nil {
		s.HTTP = new(*s.HTTP)
		s.HTTP.Settings = s.Translated.HTTP
	}
}
