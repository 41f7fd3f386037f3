package linker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func mergingSlashesOnListener(s *sectionF) {
	s.OverriddenSettings = []string{"mergeSlashes"}
	s.Overrides.MergeSlashes = true
}

// translated marks the settings as those of another gateway, which merges slashes by default.
func translated(s *sectionF) {
	s.Translated = &ir.TranslatedSettings{Source: s.Origin, WithDefaults: ir.Normalization{MergeSlashes: true}, HTTP: &ir.HTTPSettings{}}
}

func hops(count uint32) func(*sectionF) { return func(s *sectionF) { s.Settings.TrustedHops = count } }

func writtenHops(count uint32) func(*sectionF) {
	return func(s *sectionF) {
		s.Settings.TrustedHops = count
		s.WrittenSettings = []string{"trustedHops"}
	}
}

func headerLimit(count uint32) func(*sectionF) {
	return func(s *sectionF) {
		s.Settings.Limits = fmt.Sprint(count)
		s.WrittenSettings = []string{"maxRequestHeaders"}
		if s.HTTP != nil {
			s.HTTP = &ir.HTTPChain{Settings: &ir.HTTPSettings{MaxRequestHeaders: count}}
		}
	}
}

// clientSettings has a line such as "gw/a hops=1 headers=50" for each filter chain, without the settings that have their defaults.
func clientSettings(l Linked) (lines []string) {
	for _, c := range l.Program.Listeners[0].Chains {
		line := c.TLS.Certificates[0]
		if n := c.HTTP.TrustedHops; n > 0 {
			line += fmt.Sprint(" hops=", n)
		}
		if n := c.HTTP.Settings.MaxRequestHeaders; n > 0 {
			line += fmt.Sprint(" headers=", n)
		}
		if c.HTTP.Settings.MergeSlashes {
			line += " mergeSlashes"
		}
		lines = append(lines, strings.TrimSpace(line+" "+c.HTTP.HealthPath))
	}
	return lines
}

func TestOwnerOfAPortDecidesItsClientSettings(t *testing.T) {
	t.Parallel()
	platform, team := section("gw/a", "a.test", https), section("app/b", "b.test", https)
	health := func(s *sectionF) { s.HealthPath = "/up" }
	failed := func(s *sectionF) { s.FailedSettings = []string{"trustedHops"} }
	dated := func(ref, name string, year int) *sectionF {
		return section(ref, name, https, func(s *sectionF) { createdIn(year, s.Origin) })
	}
	const rejectedTeam, notOwner = "; error CH-LINK-003 Gateway/app/b", "; warning CH-LINK-042 Gateway/app/b"
	runScenarios(t, map[string]scenario{
		"the platform":                {input{with(platform, hops(1)), team}, "gw/a hops=1" + rejectedTeam},
		"the older Gateway":           {input{with(dated("app/c", "c.test", 2000), hops(1)), dated("app/b", "b.test", 2999)}, "app/c hops=1" + rejectedTeam},
		"not an adopted Gateway":      {input{section("app/c", "c.test", https, hops(1)), with(team, adopted)}, "app/c hops=1" + rejectedTeam},
		"an invalid setting":          {input{with(platform, hops(1)), with(team, failed)}, "gw/a hops=1; app/b hops=1"},
		"an invalid, equal setting":   {input{with(platform, hops(1), failed), with(team, translated, hops(1))}, "gw/a hops=1; app/b hops=1"},
		"the owner's listener":        {input{with(platform, mergingSlashesOnListener), team}, "gw/a mergeSlashes; app/b"},
		"another Gateway's listener":  {input{platform, with(team, mergingSlashesOnListener)}, "gw/a; app/b" + notOwner},
		"the platform's health path":  {input{with(platform, health), team}, "gw/a /up; app/b /up"},
		"a health path and a Service": {input{with(team, health, ownService)}, "app/b /up"},
		"a team's health path":        {input{with(team, health)}, "app/b" + notOwner},
		"a health path without HTTP":  {input{platform, with(team, health, withoutHTTP)}, "gw/a"},
	}, clientSettings, reports)
	runScenarios(t, map[string]scenario{
		"the reason for a team's own port": {input{with(team, health)},
			"healthPath is not applied to port 443: the Gateway is not in a platform namespace, and has no Service of its own"},
	}, messages)
}

func TestTranslatedSettingsYieldOnASharedPort(t *testing.T) {
	t.Parallel()
	platform, team := section("gw/a", "a.test", https, translated), section("app/b", "b.test", https, translated)
	native := section("app/b", "b.test", https)
	const teamLoses, platformLoses = "; warning CH-LINK-040 Gateway/app/b", "; warning CH-LINK-040 Gateway/gw/a"
	const lacksTeam, lacksPlatform = "; app/b lacks settings", "; gw/a lacks settings"
	lacking := func(l Linked) (lines []string) {
		for _, s := range l.LackingSettings {
			lines = append(lines, s.Name+" lacks settings")
		}
		return lines
	}
	runScenarios(t, map[string]scenario{
		"equal values":                {input{with(platform, hops(1)), with(team, hops(1))}, "gw/a hops=1; app/b hops=1"},
		"the platform wrote no value": {input{with(platform, hops(1)), team}, "gw/a; app/b" + platformLoses + lacksPlatform},
		"a team inherits":             {input{with(platform, writtenHops(1)), team}, "gw/a hops=1; app/b hops=1"},
		"a team wrote the same value": {input{with(platform, writtenHops(1)), with(team, writtenHops(1))}, "gw/a hops=1; app/b hops=1"},
		"a team wrote another value":  {input{with(platform, writtenHops(1)), with(team, writtenHops(2))}, "gw/a hops=1; error CH-LINK-003 Gateway/app/b"},
		"a team loses a default":      {input{with(platform, writtenHops(1)), with(team, hops(2))}, "gw/a hops=1; app/b hops=1" + teamLoses + lacksTeam},
		"a native Gateway inherits":   {input{with(platform, writtenHops(1)), with(native, hops(2))}, "gw/a hops=1; app/b hops=1" + lacksTeam},
		"a native platform Gateway":   {input{section("gw/a", "a.test", https, writtenHops(1)), team}, "gw/a hops=1; error CH-LINK-003 Gateway/app/b"},
		"two platform Gateways":       {input{with(platform, writtenHops(1)), section("gw/b", "b.test", https, translated)}, "gw/a; gw/b" + platformLoses + lacksPlatform},

		"limits are restored":           {input{section("gw/a", "a.test", https), with(team, headerLimit(50))}, "gw/a; app/b" + teamLoses + lacksTeam},
		"limits are inherited":          {input{with(platform, headerLimit(50)), team}, "gw/a headers=50; app/b headers=50"},
		"other settings keep limits":    {input{with(platform, headerLimit(50), hops(1)), with(team, headerLimit(50))}, "gw/a headers=50; app/b headers=50" + platformLoses + lacksPlatform},
		"a TLS section inherits none":   {input{with(platform, headerLimit(50)), with(team, withoutHTTP)}, "gw/a headers=50"},
		"a TLS section supplies none":   {input{with(platform, withoutHTTP, headerLimit(50)), team}, "app/b"},
		"a native section loses limits": {input{section("gw/a", "a.test", https, func(s *sectionF) { s.FailedSettings = []string{"idleTimeout"} }), with(native, headerLimit(50))}, "gw/a; app/b" + lacksTeam + lacksPlatform},
	}, clientSettings, reports, lacking)
}

func TestTranslatedDefaultsApplyToTheSelectedNamespaces(t *testing.T) {
	t.Parallel()
	foreign := section("app/a", "a.test", https, translated)
	native := section("app/b", "b.test", https, func(s *sectionF) { s.Settings.MergeSlashes = true })
	in := input{foreign, native}
	l := in.linker()
	l.UseTranslatedDefaults([]string{"app"})
	testenv.Equal(t, "result", clientSettings(l.Link(in.changesSince(nil))), []string{"app/a mergeSlashes", "app/b mergeSlashes"})
	l.Link(input{foreign}.changesSince(in))
	l.UseTranslatedDefaults([]string{"other"})
	testenv.Equal(t, "result", clientSettings(l.Link(nil)), []string{"app/a"})
}
