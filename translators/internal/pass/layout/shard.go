package layout

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// shard is a route configuration that several certificates share. Each filter chain sets ir.LabelHeader to the label of its
// certificate, and the first route of each host responds to other labels with 421, as their own route configurations would.
type shard struct {
	parts  []*part
	config *ir.RouteConfig
}

// newShard merges the parts, or returns last if they have not changed. It leaves out a part whose responses would change.
func newShard(name string, parts []*part, last *shard) *shard {
	if last != nil && slices.Equal(parts, last.parts) {
		return last
	}
	first, servedBy := parts[0], map[string]*part{}
	var merged []*part
	for _, p := range parts {
		taken := slices.ContainsFunc(p.hosts, func(v *ir.VirtualHost) bool { return servedBy[v.Name] != nil })
		if taken || !slices.Equal(p.roots, first.roots) || !reflect.DeepEqual(p.misdirected.Routes, first.misdirected.Routes) {
			continue
		}
		merged = append(merged, p)
		for _, v := range p.hosts {
			servedBy[v.Name] = p
		}
	}
	conflicts := findConflicts(merged, servedBy)
	config := &ir.RouteConfig{Name: name, IgnorePort: true, Sources: map[string]*ir.RouteConfig{}, Labels: make(map[string]string, len(servedBy))}
	foreign := map[string]bool{}
	for _, p := range slices.DeleteFunc(merged, func(p *part) bool { return conflicts[p] }) {
		config.Sources[p.label], config.VirtualHosts = p.source, append(config.VirtualHosts, p.hosts...)
		for name, v := range p.byName {
			if v == p.misdirected {
				foreign[name] = true
			} else {
				config.Labels[name] = p.label
			}
		}
	}
	maps.DeleteFunc(foreign, func(name string, _ bool) bool { return config.Labels[name] != "" })
	if len(foreign) == 0 {
		// A virtual host needs a domain, and static output needs this virtual host for the hosts of other labels.
		foreign["misdirected.invalid"] = true
	}
	misdirected := new(*first.misdirected)
	misdirected.Domains = slices.Sorted(maps.Keys(foreign))
	misdirected.Name = misdirected.Domains[0] // The linker's name can be a domain that another part serves.
	config.VirtualHosts = append(config.VirtualHosts, misdirected)
	slices.SortStableFunc(config.VirtualHosts, func(a, b *ir.VirtualHost) int { return strings.Compare(a.Name, b.Name) })
	return &shard{parts, config}
}

// findConflicts returns the parts with a wildcard from which a name of another part would take requests.
func findConflicts(parts []*part, servedBy map[string]*part) map[*part]bool {
	conflicts := map[*part]bool{}
	for _, p := range parts {
		for name := range p.byName {
			for wider := range hostname.CoveringByLabel(name) {
				if other := servedBy[wider]; other != nil && other != servedBy[name] && hostname.Lookup(other.byName, name) != other.misdirected {
					conflicts[other] = true
				}
			}
		}
	}
	return conflicts
}
