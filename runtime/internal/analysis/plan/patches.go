package plan

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file lists the patches of the phase xds as settings of their owners.

type patchKey struct{ key, field, replaced string }

// patchSettings describes patches. backend tells apart those of a route's clusters.
func (d *Describer) patchSettings(patches []*xdswrites.Patch, backend string) (settings []Setting) {
	for _, patch := range patches {
		key := patchKey{patch.Key, patch.Field(), string(patch.Before)}
		if d.patchValues[key] == nil {
			d.patchValues[key] = d.describePatch(patch)
		}
		for _, s := range d.patchValues[key] {
			s.Instance += " " + backend
			// An Ingress has two routes for each path, and a split has a cluster for each backend.
			isRepeated := func(other Setting) bool {
				return other.Field == s.Field && other.origin == s.origin && other.SameValue(s)
			}
			if !slices.ContainsFunc(settings, isRepeated) {
				settings = append(settings, s)
			}
		}
	}
	return joinElements(settings)
}

// joinElements makes one setting of the elements that a translator inserts into one list.
func joinElements(settings []Setting) (joined []Setting) {
	for _, s := range settings {
		i := slices.IndexFunc(joined, func(other Setting) bool { return other.Field == s.Field && other.origin == s.origin })
		if i < 0 {
			joined = append(joined, s)
			continue
		}
		joined[i].Value += ", " + s.Value
		joined[i].original += s.original
		joined[i].Hidden = joined[i].Hidden || s.Hidden
	}
	return joined
}

func (d *Describer) describePatch(patch *xdswrites.Patch) []Setting {
	c, p := d.start(nil)
	p.origin.translator = patch.Module
	p.instance = patch.Module
	for _, v := range d.patches().Values(patch) {
		p.name = v.Field
		s := c.addHidden(p, v.Shown, v.Original)
		if v.Replaced != "" {
			s.replaced = printable(v.Replaced)
		}
	}
	return c.settings
}

func (d *Describer) patchSource(translator string) Source {
	if ref := xdswrites.TranslatorOf(translator); ref.Name != "" {
		return d.located(Source{Object: ref})
	}
	return Source{By: "translator " + translator}
}

// routePatches returns the patches of a route, its virtual host and its clusters.
func (d *Describer) routePatches(chain *ir.FilterChain, virtualHost string, r *ir.Route) []Setting {
	if d.patches() == nil {
		return nil
	}
	return slices.Concat(d.hostPatches(chain, virtualHost), d.ownPatches(chain, virtualHost, r))
}

// hostKey names a route configuration and one of its virtual hosts.
type hostKey [2]string

// hostPatches has a cache, because a host can have a patch for each of its routes.
func (d *Describer) hostPatches(chain *ir.FilterChain, virtualHost string) []Setting {
	key := hostKey{chain.HTTP.RouteConfig, virtualHost}
	if _, isKnown := d.patchesOfHosts[key]; !isKnown {
		d.patchesOfHosts[key] = d.patchSettings(d.patches().OnHost(key[0], key[1]), "")
	}
	return d.patchesOfHosts[key]
}

func (d *Describer) ownPatches(chain *ir.FilterChain, virtualHost string, r *ir.Route) []Setting {
	own := d.patchSettings(d.patches().InRoute(chain.HTTP.RouteConfig, virtualHost, r), "")
	return append(own, d.clusterPatches(chain, r)...)
}

// clusterPatches returns the patches of the backends and the guards' servers of a route, which is nil for a TCP filter chain.
func (d *Describer) clusterPatches(chain *ir.FilterChain, r *ir.Route) (settings []Setting) {
	if d.patches() == nil {
		return nil
	}
	backends := xdswrites.Backends(chain, r)
	for _, name := range slices.Concat(backends, xdswrites.GuardServers(chain, r)) {
		patches := d.patches().OnClusters(name)
		if len(patches) == 0 {
			continue
		}
		backend := routetable.BackendName(d.cluster(name))
		for _, s := range d.patchSettings(patches, backend) {
			if !slices.Equal(backends, []string{name}) {
				s.Field += " (" + printable(backend) + ")"
			}
			settings = append(settings, s)
		}
	}
	return settings
}

func (d *Describer) hasPatchesOf(translator snapshot.Ref) bool {
	isOwn := func(p *xdswrites.Patch) bool { return xdswrites.TranslatorOf(p.Module) == translator }
	return translator.GroupKind() == xdswrites.KindTranslator && slices.ContainsFunc(d.patches().All(), isOwn)
}

// patchedBy returns the routes and listeners that a Translator patches, with only its settings.
func (d *Describer) patchedBy(translator snapshot.Ref) (sections []Section) {
	ownerless := Section{Object: translator, Listener: true, Settings: d.Lines(d.patchSettings(d.patches().Ownerless(), ""))}
	for _, s := range append(d.All(), ownerless) {
		s.Settings = slices.DeleteFunc(slices.Clone(s.Settings), func(l Line) bool { return l.Source.Object != translator })
		if len(s.Settings) > 0 {
			sections = append(sections, s)
		}
	}
	return sections
}

// PatchesOn describes the patches that a request passes. chain and r may be nil.
func (d *Describer) PatchesOn(listener string, chain *ir.FilterChain, virtualHost string, r *ir.Route) (lines []string) {
	settings := d.patchSettings(d.patches().Everywhere(), "")
	if chain != nil {
		settings = append(settings, d.patchSettings(d.patches().OnConnection(listener, chain), "")...)
		if chain.HTTP != nil {
			settings = append(settings, d.routePatches(chain, virtualHost, r)...)
		}
	}
	for _, s := range settings {
		lines = append(lines, s.Field+": "+s.Value+", from "+s.Source().String())
	}
	return lines
}

func (c *comparer) hasPatches() bool { return c.old.patches() != nil || c.now.patches() != nil }

// patchDifferences compares two partners. The description of a TCP filter chain has its patches already.
func (c *comparer) patchDifferences(old, now *placement) []difference {
	if !c.hasPatches() || now.route == nil {
		return nil
	}
	hosts := [2]hostKey{{old.table, old.virtualHost}, {now.table, now.virtualHost}}
	if _, isKnown := c.patchesOfHosts[hosts]; !isKnown {
		c.patchesOfHosts[hosts] = differences(c.old.hostPatches(old.chain, old.virtualHost), c.now.hostPatches(now.chain, now.virtualHost))
	}
	own := differences(c.old.ownPatches(old.chain, old.virtualHost, old.route), c.now.ownPatches(now.chain, now.virtualHost, now.route))
	return slices.Concat(c.patchesOfHosts[hosts], own)
}

// compareOwnerlessPatches lists the resources that translators add, as changes of their Translators.
func (c *comparer) compareOwnerlessPatches() {
	byTranslator := map[string][]difference{}
	old := c.old.patchSettings(c.old.patches().Ownerless(), "")
	for _, d := range differences(old, c.now.patchSettings(c.now.patches().Ownerless(), "")) {
		name := d.setting().origin.translator
		byTranslator[name] = append(byTranslator[name], d)
	}
	for _, name := range slices.Sorted(maps.Keys(byTranslator)) {
		subject := xdswrites.TranslatorOf(name)
		if subject.Name == "" {
			subject = snapshot.Ref{Kind: "Translator", Name: name}
		}
		for _, g := range c.groupsOf(byTranslator[name], true) {
			g.add(subject, "")
		}
	}
}
