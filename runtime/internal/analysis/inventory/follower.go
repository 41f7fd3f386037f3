package inventory

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Follower lists the results of a running gateway, and skips the objects whose rows cannot have changed. The zero value lists all.
type Follower struct {
	listeners  []*ir.Listener
	hadPatches bool
	sources    map[snapshot.Ref][]rowSource
}

// rowSource has everything that the row of one route depends on, except for listeners and patches.
type rowSource struct {
	// host is nil for a stream. The compiler keeps the pointer of a virtual host that does not change.
	host       *ir.VirtualHost
	config     string
	ignorePort bool
	// otherDomains is set for a wildcard, which loses a name to the virtual host that has it.
	otherDomains            uint64
	backends, tenant, owner string
}

// Next returns the rows of each object that may differ from the last call, without health probes. An object that has lost all its rows
// has an empty entry.
func (f *Follower) Next(in Input) map[snapshot.Ref][]Route {
	l := lister{Input: in, program: in.Effective(), problems: problemsOf(in)}
	l.patchedBy = patchedRoutes(xdswrites.NewIndex(in.Result), l.program)
	sources := l.rowSources()
	hasPatches := len(l.patchedBy) > 0
	affectsAll := hasPatches || f.hadPatches || !reflect.DeepEqual(f.listeners, l.program.Listeners)

	rows := map[snapshot.Ref][]Route{}
	needed := map[*ir.VirtualHost]bool{}
	for ref := range f.sources {
		if sources[ref] == nil {
			rows[ref] = nil
		}
	}
	for ref, list := range sources {
		if affectsAll || !slices.Equal(list, f.sources[ref]) {
			rows[ref] = nil
			for _, source := range list {
				needed[source.host] = true
			}
		}
	}
	l.program = withRoutesOf(l.program, needed)
	for _, row := range slices.Concat(l.httpRoutes(), l.streams()) {
		// Another object on a needed host would get only a part of its rows.
		if _, isAffected := rows[row.ref]; isAffected && !row.isProbe {
			rows[row.ref] = append(rows[row.ref], row)
		}
	}
	f.listeners = l.program.Listeners
	f.hadPatches = hasPatches
	f.sources = sources
	return rows
}

func (l lister) rowSources() map[snapshot.Ref][]rowSource {
	sources := map[snapshot.Ref][]rowSource{}
	add := func(ref snapshot.Ref, source rowSource, backends []string) {
		source.backends = strings.Join(backends, " ")
		source.tenant = l.Admitter.Tenant(ref.Namespace)
		source.owner = l.Admitter.TenantOwner(ref.Namespace)
		sources[ref] = append(sources[ref], source)
	}
	for _, config := range l.program.RouteConfigs {
		domains := domainsOf(config)
		for _, host := range config.VirtualHosts {
			source := rowSource{host: host, config: config.Name, ignorePort: config.IgnorePort}
			if slices.ContainsFunc(host.Domains, hostname.IsWildcard) {
				source.otherDomains = domains
			}
			for _, r := range host.Routes {
				if isListed(r) && r.Role != ir.RoleProbe {
					ref := routetable.WrittenOrigins(l.Admitted, []ir.Origin{cmp.Or(r.Origins...)})[0]
					add(ref, source, l.backendsAndMirrors(r.Forward))
				}
			}
		}
	}
	for _, row := range l.streams() {
		add(row.ref, rowSource{}, row.Backends)
	}
	return sources
}

// domainsOf returns a digest, which each route of a wildcard compares.
func domainsOf(config *ir.RouteConfig) uint64 {
	h := xxhash.New()
	for _, host := range config.VirtualHosts {
		for _, domain := range host.Domains {
			_, _ = h.WriteString(domain + " ") // It never fails.
		}
	}
	return h.Sum64()
}

// withRoutesOf returns a program in which the other virtual hosts have only their domains.
func withRoutesOf(p *ir.Program, hosts map[*ir.VirtualHost]bool) *ir.Program {
	out := &ir.Program{Listeners: p.Listeners, Clusters: p.Clusters}
	for _, config := range p.RouteConfigs {
		config = new(*config)
		config.VirtualHosts = ir.Replace(config.VirtualHosts, func(host *ir.VirtualHost) *ir.VirtualHost {
			if hosts[host] {
				return host
			}
			return &ir.VirtualHost{Domains: host.Domains}
		})
		out.RouteConfigs = append(out.RouteConfigs, config)
	}
	return out
}
