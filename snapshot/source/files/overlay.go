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
	// read has the files of the input and all directories above them. listed has the resources of the kustomizations.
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
		if k.hasRelevantInlinePatches() {
			out[name] = append(out[name], "inline patches")
		}
		for _, resource := range k.inputs() {
			path := filepath.Join(filepath.Dir(name), resource)
			listed[path] = true
			// A resource below the kustomization is unread only if the user excluded it.
			isAboveOrRemote := strings.HasPrefix(resource, "..") || strings.Contains(resource, "//")
			if !read[path] && isAboveOrRemote {
				out[name] = append(out[name], snapshot.RedactURLs(resource))
				r.effects[name] = append(r.effects[name], outsideEffects(name, resource, map[string]bool{})...)
			}
		}
	}
	for _, c := range all {
		name := r.nearest[filepath.Dir(c.name)]
		nextToKustomization := r.parsed[name] != nil && read[name] && filepath.Dir(name) == filepath.Dir(c.name)
		usedByKustomization := listed[filepath.Clean(c.name)] || r.patches[c.name] != ""
		if nextToKustomization && !usedByKustomization && slices.ContainsFunc(c.documents, document.hasOurObject) {
			out[name] = append(out[name], "the omission of "+filepath.Base(c.name))
			r.effects[name] = append(r.effects[name], "omits "+filepath.Base(c.name))
		}
	}
	return out
}

// hasRelevantInlinePatches reports whether a patch in the kustomization file itself can change an object that Chancery reads.
func (k *kustomization) hasRelevantInlinePatches() bool {
	return slices.ContainsFunc(slices.Concat(k.Patches, k.PatchesJSON6902), fileReference.patchesKnownKind) ||
		slices.ContainsFunc(k.PatchesStrategicMerge, ourObject().MatchString)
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
		// A strategic merge patch names its own kind. Any other patch without a target kind can apply to every kind.
		return !strings.Contains(p.Patch, "apiVersion") || ourObject().MatchString(p.Patch)
	}
	target, err := regexp.Compile("^(?:" + p.Target.Kind + ")$") // kustomize reads the kind as a regular expression
	return err != nil || slices.ContainsFunc(knownKinds(), func(k snapshot.GroupKind) bool { return target.MatchString(k.Kind) })
}
