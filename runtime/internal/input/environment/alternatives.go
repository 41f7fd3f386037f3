package environment

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/snapshot"
)

// alternatives maps a path to the siblings that define the same objects. If envs/dev/shop and envs/prod/shop do so, envs/dev and
// envs/prod are the alternatives, with all that is below them.
type alternatives map[string][]string

// fork returns the siblings at which two paths part, or "" if one has the other.
func fork(a, b string) (string, string) {
	first, second := strings.Split(a, "/"), strings.Split(b, "/")
	for i := range min(len(first), len(second)) {
		if first[i] != second[i] {
			return filepath.Join(first[:i+1]...), filepath.Join(second[:i+1]...)
		}
	}
	return "", ""
}

// add finds the alternatives of one side. Across the sides, a moved file would look like one.
// With byDestination, the targets for different clusters are separated later.
func (all alternatives) add(targets []*target, byDestination bool) {
	earlier := overlaps{}
	for _, a := range targets {
		defined := map[snapshot.Ref]bool{}
		for _, o := range a.objects {
			defined[o] = o.Name != "" && o.GroupKind() != snapshot.KindNamespace
		}
		for b := range earlier.add(a, defined) {
			if byDestination && deployApart(a, b) {
				continue
			}
			x, y := fork(a.location, b.location)
			// A copy in a subdirectory of plain manifests is a duplicate.
			isSubdirectory := a.isPlain && b.isPlain && slices.Contains([]string{filepath.Base(x), filepath.Base(y)}, ownFiles)
			if x != "" && !isSubdirectory && areAlternatives(a, b, defined) {
				all[x], all[y] = append(all[x], y), append(all[y], x)
			}
		}
	}
}

// overlaps lists targets by their objects and files. Only targets with one in common can be alternatives, so a repository with a
// directory for each application need not compare all pairs.
type overlaps map[any][]*target

// add lists a target, and returns the earlier ones that overlap it.
func (byPart overlaps) add(t *target, defined map[snapshot.Ref]bool) map[*target]bool {
	parts := map[any]bool{}
	for o, counts := range defined {
		parts[o] = counts
	}
	for _, file := range slices.Concat(slices.Collect(maps.Keys(t.files)), t.routeFiles, []string{t.index}) {
		parts[file] = file != ""
	}
	found := map[*target]bool{}
	for part, counts := range parts {
		if !counts {
			continue
		}
		for _, other := range byPart[part] {
			found[other] = true
		}
		byPart[part] = append(byPart[part], t)
	}
	return found
}

func areAlternatives(a, b *target, definedByA map[snapshot.Ref]bool) bool {
	// The versions of a chart or overlay need not have an object in common, as when each has its own namespace.
	sharesRoute := slices.ContainsFunc(a.routeFiles, func(file string) bool { return b.files[file] })
	if sharesRoute || a.includesIndexOf(b) || b.includesIndexOf(a) {
		return true
	}
	common := slices.DeleteFunc(slices.Clone(b.objects), func(o snapshot.Ref) bool { return !definedByA[o] })
	affectsRouting := func(o snapshot.Ref) bool {
		return classify.RoleOf(o.GroupKind()) != classify.NoRole || classify.IsProductKind(o.GroupKind()) || isDeployer(o)
	}
	// Two applications can share an object such as a ServiceAccount.
	areAlike := 2*len(common) > min(len(a.objects), len(b.objects))
	haveSameObjects := areAlike || slices.ContainsFunc(common, affectsRouting)
	return haveSameObjects && a.isEntry == b.isEntry
}

// includesIndexOf is false for plain manifests. Their index is "", as is the resolved path of a dangling link.
func (t *target) includesIndexOf(other *target) bool {
	return other.index != "" && t.files[other.index]
}

// scopeOf returns the innermost alternative that has a location, or ".".
func (all alternatives) scopeOf(location string) string {
	for location != "." && all[location] == nil {
		location = filepath.Dir(location)
	}
	return location
}

func (all alternatives) exclude(a, b string) bool {
	x, y := fork(a, b)
	return slices.Contains(all[x], y)
}

// group has the targets of an environment on both sides. Other environments have the shared ones too.
type group struct {
	// path replaces the name if another group has the same.
	name, path  string
	own, shared []*target
}

// groups returns the environments, sorted by name.
func (all alternatives) groups(targets []*target) []group {
	isEntry, isFluxDir := map[string]bool{}, map[string]bool{}
	for _, t := range targets {
		isEntry[t.location] = isEntry[t.location] || t.isEntry
		if t.isPlain && t.isEntry && t.hasDeployer {
			isFluxDir[strings.TrimSuffix(t.location, "/"+ownFiles)] = true
		}
	}
	// A cluster has only what it deploys.
	byKind := map[bool][]*target{}
	for _, t := range targets {
		// Flux also applies the subdirectories of an entry such as clusters/prod.
		scope := all.scopeOf(t.location)
		isBelowEntry := scope != "." && isFluxDir[scope]
		isInCluster := isEntry[t.location] || isBelowEntry
		byKind[isInCluster] = append(byKind[isInCluster], t)
	}
	groups := slices.Concat(all.divide(byKind[true], "cluster"), all.divide(byKind[false], "default"))
	uses := map[string]int{}
	for _, g := range groups {
		uses[g.name]++
	}
	for i, g := range groups {
		if uses[g.name] > 1 {
			groups[i].name = g.path
		}
	}
	slices.SortStableFunc(groups, func(a, b group) int { return strings.Compare(a.name, b.name) })
	return groups
}

// divide groups targets by the names of their scopes. Without alternatives, there is one group with the default name.
func (all alternatives) divide(targets []*target, defaultName string) (groups []group) {
	byScope := map[string][]*target{}
	for _, t := range targets {
		scope := all.scopeOf(t.location)
		byScope[scope] = append(byScope[scope], t)
	}
	scopes := slices.Sorted(maps.Keys(byScope))
	innermost := slices.DeleteFunc(slices.Clone(scopes), func(scope string) bool { return encloses(scope, scopes) })
	isPlaced := map[string]bool{}
	for _, first := range innermost {
		if isPlaced[first] {
			continue
		}
		g := group{name: cmp.Or(nameOf(first), defaultName), path: strings.TrimSuffix(first, "/"+ownFiles)}
		members := all.withNamesakes(first, innermost)
		for _, scope := range scopes {
			if slices.Contains(members, scope) {
				g.own, isPlaced[scope] = append(g.own, byScope[scope]...), true
			} else if encloses(scope, members) {
				g.shared = append(g.shared, byScope[scope]...)
			}
		}
		groups = append(groups, g)
	}
	return groups
}

// withNamesakes returns a scope, and as many others of its name as can be deployed together.
func (all alternatives) withNamesakes(first string, scopes []string) []string {
	members := []string{first}
	for _, scope := range scopes {
		isExcluded := slices.ContainsFunc(members, func(member string) bool { return all.exclude(member, scope) })
		if nameOf(scope) == nameOf(first) && !isExcluded {
			members = append(members, scope)
		}
	}
	return members
}

func encloses(scope string, others []string) bool {
	return slices.ContainsFunc(others, func(other string) bool { return other != scope && isWithin(scope, other) })
}

// nameOf returns "" for the root.
func nameOf(scope string) string {
	name := filepath.Base(strings.TrimSuffix(scope, ownFiles))
	return strings.TrimSuffix(manifestName.ReplaceAllString(name, ""), ".")
}
