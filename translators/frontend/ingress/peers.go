package ingress

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
)

// HostCache summarizes the Ingresses that share a host, so that translating all of them takes linear time. It is valid for one
// snapshot, and safe for concurrent use.
type HostCache struct {
	// The values are functions that compute their result once.
	hosts, secrets, peers sync.Map
}

func cached[T any](m *sync.Map, key any, compute func() T) T {
	once, _ := m.LoadOrStore(key, sync.OnceValue(compute))
	return once.(func() T)()
}

// sharedHost describes the served Ingresses of one namespace and host.
type sharedHost struct {
	name string
	// annotated is sorted oldest first.
	annotated []*snapshot.Object
	// guards has one Ingress for each distinct set of guards for the whole host.
	guards []*snapshot.Object
	// added are the names that annotations add to the host, without repetitions.
	added []addedHost
}

// lookupHost records the reads behind a cached result, which every view that uses the result must do.
func lookupHost(v *snapshot.View, key string) iter.Seq[*snapshot.Object] {
	v.List(KindClass) // for isOurs
	return v.Lookup(byHost, key)
}

func (c *HostCache) host(f *FrontEnd, namespace, name string, v *snapshot.View) *sharedHost {
	key := namespace + "/" + name
	annotated := lookupHost(v, "annotated/"+key)
	return cached(&c.hosts, key, func() *sharedHost {
		h, seen := &sharedHost{name: name}, map[string]bool{}
		for _, o := range slices.SortedFunc(annotated, snapshot.OldestFirst) {
			if !f.isOurs(o, v) {
				continue
			}
			h.annotated = append(h.annotated, o)
			h.collectAdded(o)
			guards := hostGuardValues(o)
			id := strings.Join(guards, "\x00") + "\x00" + o.Annotations[annotations.IgnoreKey]
			if len(guards) > 0 && !seen[id] && rulePaths(o)[name] != nil {
				seen[id], h.guards = true, append(h.guards, o)
			}
		}
		return h
	})
}

// hostSecrets are the distinct certificate Secrets of the Ingresses that name a host.
type hostSecrets struct {
	// listed are those of the tls entries with the host. ingress-nginx also uses one of the others if it is valid for the host.
	listed, unlisted []string
}

func (c *HostCache) secretNames(f *FrontEnd, namespace, host string, v *snapshot.View) hostSecrets {
	key := namespace + "/" + host
	secured := lookupHost(v, "tls/"+key)
	return cached(&c.secrets, key, func() (names hostSecrets) {
		for o := range secured {
			_, secrets, _ := hostNames(o)
			if !f.isOurs(o, v) {
				continue
			}
			if secrets[host] == nil && host != "*" && f.followsNginx(o, v) {
				names.unlisted = append(names.unlisted, slices.Concat(slices.Collect(maps.Values(secrets))...)...)
			}
			// For ingress-nginx, an entry without hosts is for the rules of its own Ingress.
			if host != "*" || !f.followsNginx(o, v) || !namesEveryHost(o) {
				names.listed = append(names.listed, secrets[host]...)
			}
		}
		slices.Sort(names.listed)
		slices.Sort(names.unlisted)
		return hostSecrets{slices.Compact(names.listed), slices.Compact(names.unlisted)}
	})
}

// namesEveryHost reports whether the Ingress has rules, and each of them has a host.
func namesEveryHost(o *snapshot.Object) bool {
	paths := rulePaths(o)
	return len(paths) > 0 && paths["*"] == nil
}

// hostGuardValues returns the sorted annotations that guard a whole host, as "key=value".
func hostGuardValues(o *snapshot.Object) (guards []string) {
	for key, value := range o.Annotations {
		if classify(o, key) == guardsHost && !IsCanary(o) {
			guards = append(guards, key+"="+value)
		}
	}
	slices.Sort(guards)
	return guards
}

type rulePath struct{ path, pathType string }

// rulePaths returns the paths by host. A rule without a host counts as "*".
func rulePaths(o *snapshot.Object) map[string][]rulePath {
	spec, _, _ := decode(o) // after a type error, spec holds the readable part
	paths := map[string][]rulePath{}
	for _, r := range spec.Rules {
		host := cmp.Or(strings.ToLower(r.Host), "*")
		if r.HTTP == nil || len(r.HTTP.Paths) == 0 {
			paths[host] = append(paths[host], rulePath{path: "/"})
			continue
		}
		for _, p := range r.HTTP.Paths {
			one := rulePath{path: cmp.Or(p.Path, "/")}
			if p.PathType != nil {
				one.pathType = string(*p.PathType)
			}
			paths[host] = append(paths[host], one)
		}
	}
	return paths
}

// peerSet holds the Ingresses of a host that have peer annotations.
type peerSet struct {
	distinct []*snapshot.Object
	byPath   map[rulePath][]*snapshot.Object
}

func (h *sharedHost) peers(scopes map[string]string) *peerSet {
	set := &peerSet{byPath: map[rulePath][]*snapshot.Object{}}
	keys, seen := slices.Sorted(maps.Keys(scopes)), map[string]bool{}
	for _, o := range h.annotated {
		present := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return strings.TrimSpace(o.Annotations[key]) == "" })
		if len(present) == 0 {
			continue
		}
		paths, id, hostWide := rulePaths(o)[h.name], "", false
		for _, key := range present {
			value := strings.TrimSpace(o.Annotations[key])
			switch scopes[key] {
			case "path":
				for _, p := range paths {
					set.byPath[p] = append(set.byPath[p], o)
				}
			case "rewrite":
				value, hostWide = fmt.Sprint(slices.ContainsFunc(paths, func(p rulePath) bool { return p.path != value })), true
			default:
				hostWide = true
			}
			id += fmt.Sprintf("%q%q", key, value)
		}
		if hostWide && paths != nil && !seen[id] {
			seen[id], set.distinct = true, append(set.distinct, o)
		}
	}
	return set
}

// Peers returns the other Ingresses that affect this one, oldest first, and those of them that were selected by path. scopes
// is the peerAnnotations member of the named Wasm module's manifest.
func (x *Outline) Peers(module string, scopes map[string]string) (all, samePath []*snapshot.Object) {
	type key struct {
		module string
		host   *sharedHost
	}
	for _, h := range x.shared {
		set := cached(&x.cache.peers, key{module, h}, func() *peerSet { return h.peers(scopes) })
		all = append(all, set.distinct...)
		if len(set.byPath) > 0 {
			for _, p := range rulePaths(x.object)[h.name] {
				samePath = append(samePath, set.byPath[p]...)
			}
		}
	}
	all = slices.DeleteFunc(append(all, samePath...), func(o *snapshot.Object) bool { return o.Ref == x.object.Ref })
	slices.SortFunc(all, snapshot.OldestFirst)
	return slices.Compact(all), samePath
}
