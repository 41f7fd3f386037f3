package files

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// unapplied lists, for each kustomization among the files, the effects that reading the files one by one does not have:
// inline patches, resources outside the input, and the omission of a manifest in its directory.
func (r *repository) unapplied(all []*fileContent) map[string][]string {
	read, listed := map[string]bool{}, map[string]bool{}
	for _, c := range all {
		for name := filepath.Clean(c.name); !read[name]; name = filepath.Dir(name) {
			read[name] = true
		}
	}
	out := map[string][]string{}
	for name, k := range r.parsed {
		if !read[name] {
			continue
		}
		if slices.ContainsFunc(slices.Concat(k.Patches, k.PatchesJSON6902), fileReference.patchesKnownKind) ||
			slices.ContainsFunc(k.PatchesStrategicMerge, ourObject().MatchString) {
			out[name] = append(out[name], "inline patches")
		}
		for _, resource := range slices.Concat(k.Resources, k.Bases, k.Components) {
			path := filepath.Join(filepath.Dir(name), resource)
			// A resource below the kustomization is unread only if the user excluded it.
			if listed[path] = true; !read[path] && (strings.HasPrefix(resource, "..") || strings.Contains(resource, "//")) {
				out[name] = append(out[name], snapshot.RedactURLs(resource))
				r.effects[name] = append(r.effects[name], outsideEffects(name, resource, map[string]bool{})...)
			}
		}
	}
	for _, c := range all {
		name := r.nearest[filepath.Dir(c.name)]
		if r.parsed[name] != nil && read[name] && filepath.Dir(name) == filepath.Dir(c.name) && !listed[filepath.Clean(c.name)] && r.patches[c.name] == "" &&
			slices.ContainsFunc(c.documents, func(u document) bool { return len(u.objects) > 0 && u.foreign == nil }) {
			out[name] = append(out[name], "the omission of "+filepath.Base(c.name))
			r.effects[name] = append(r.effects[name], "omits "+filepath.Base(c.name))
		}
	}
	return out
}

// releaseRoute matches a patch of the values with which a Helm release asks for a route.
var releaseRoute = regexp.MustCompile(`(?is)\bvalues(Object)?\b.*\b(ingress(es)?|(http)?routes?)\b`)

// patchesKnownKind reports whether p is an inline patch that can change an object that Chancery reads.
func (p fileReference) patchesKnownKind() bool {
	if p.Patch == "" {
		return false
	}
	if releaseRoute.MatchString(p.Patch) {
		return true
	}
	if p.Target.Kind == "" {
		return !strings.Contains(p.Patch, "apiVersion") || ourObject().MatchString(p.Patch)
	}
	target, err := regexp.Compile("^(?:" + p.Target.Kind + ")$")
	return err != nil || slices.ContainsFunc(knownKinds(), func(k snapshot.GroupKind) bool { return target.MatchString(k.Kind) })
}
