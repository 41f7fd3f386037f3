package effective

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file keeps input.route.takes_from current.

// Owners describes the admitted objects.
type Owners interface {
	// Object returns nil for an unknown object.
	Object(snapshot.Ref) *snapshot.Object
	Tenant(namespace string) string
	Platform(namespace string) bool
	// Confined reports whether the routes of a namespace are limited to its tenant's grant.
	Confined(namespace string) bool
}

// successor is a route of another object that would get some requests of a route, if that were deleted.
type successor struct {
	object     snapshot.Ref
	host, path string
}

// successors has them for all routes.
type successors struct {
	byHost   map[*virtualHost]hostSuccessors
	byStream map[streamKey][]successor
	byMatch  map[Dependency][]successor
}

type hostSuccessors struct {
	// searched is the result of withFallbacks.
	searched []*ir.VirtualHost
	byRoute  map[*ir.Route][]successor
}

type streamKey struct {
	chain Node
	route snapshot.Ref
}

// TrackSuccessors turns takes_from on or off, and reports whether that changes all inputs.
func (t *Tracker) TrackSuccessors(on bool) (changed bool) {
	if on == (t.successors != nil) {
		return false
	}
	t.successors = nil
	if on {
		t.successors = &successors{byMatch: map[Dependency][]successor{}}
		for ref, f := range t.fragments {
			t.updateRivals(ref, nil, f)
		}
	}
	return true
}

// updateSuccessors searches the changed virtual hosts, and marks the objects whose successors differ.
func (t *Tracker) updateSuccessors(p *ir.Program) {
	old := t.successors
	if old == nil {
		return
	}
	t.successors = &successors{byHost: make(map[*virtualHost]hostSuccessors, len(old.byHost)), byStream: old.byStream, byMatch: old.byMatch}
	search := newSuccessorSearch(t)
	for _, c := range t.configs {
		for _, h := range c.hosts {
			before := old.byHost[h]
			now := hostSuccessors{searched: h.withFallbacks(), byRoute: before.byRoute}
			if !slices.Equal(before.searched, now.searched) {
				now.byRoute = search.all(now.searched, c.node.IgnorePort)
				for _, r := range differingKeys(before.byRoute, now.byRoute) {
					t.changed[r.Origins[0]] = true
				}
			}
			t.successors.byHost[h] = now
		}
	}
	if t.moved || old.byStream == nil {
		t.successors.byStream = searchStreams(p.Listeners)
		for _, key := range differingKeys(old.byStream, t.successors.byStream) {
			t.changed[key.route] = true
		}
	}
}

func differingKeys[K comparable](before, after map[K][]successor) []K {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	return slices.DeleteFunc(keys, func(key K) bool { return slices.Equal(before[key], after[key]) })
}

// withFallbacks returns the virtual host, and those that would get its requests if it disappeared with its routes.
func (h *virtualHost) withFallbacks() []*ir.VirtualHost {
	hosts := []*ir.VirtualHost{h.node}
	if h.isOnlyOfGateway() { // The linker copies a listener's wildcard routes, and other listeners never get its hosts.
		return hosts
	}
	for _, domain := range h.node.Domains {
		for wider := range hostname.CoveringByLabel(domain) {
			if next := h.config.domains[wider]; next != nil && next != h {
				hosts = append(hosts, next.node)
				break
			}
		}
	}
	return slices.Compact(hosts)
}

// OnObject is the dependency of takes_from on another route's object.
func OnObject(ref snapshot.Ref) Dependency {
	return Dependency{ref.Kind, ref.Namespace + "/" + ref.Name}
}

// OnTenants is the dependency of takes_from on the namespaces of the Tenants.
var OnTenants = Dependency{Table: "tenants"}

// authorOf returns the namespace that is responsible for an object. An embedded one can name any namespace.
func authorOf(o *snapshot.Object) string { return cmp.Or(o.Root().Namespace, o.Namespace) }

// otherRoutes returns takes_from, which is never nil.
func (b *builder) otherRoutes(all []successor) []OtherRoute {
	slices.SortFunc(all, func(x, y successor) int {
		return cmp.Or(x.object.Compare(y.object), cmp.Compare(x.host, y.host), cmp.Compare(x.path, y.path))
	})
	out := []OtherRoute{}
	for _, s := range slices.Compact(all) {
		if s.object == b.object.Ref {
			continue
		}
		b.reads = append(b.reads, OnObject(s.object), OnTenants)
		o := b.Owners.Object(s.object)
		if o == nil {
			continue
		}
		author := authorOf(o)
		tenant := b.Owners.Tenant(author)
		isSameTenant := tenant != "" && tenant == b.Owners.Tenant(authorOf(b.object))
		// No tenant gets another's requests. The search cannot see that a route for / excludes the exception /blog.
		areIsolated := b.Owners.Confined(author) && b.Owners.Confined(authorOf(b.object))
		if isSameTenant || areIsolated || author == authorOf(b.object) {
			continue
		}
		annotations := once(b, s.object, func(parts *partSet) map[string]string {
			return parts.entries(labels.Merge(o.Annotations, api.SourceOf(o).Annotations))
		})
		out = append(out, OtherRoute{o.Kind, o.Namespace, o.Name, tenant, b.Owners.Platform(author), annotations, s.host, s.path})
	}
	return out
}
