package files

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// fingerprint returns a digest of the parts of a kustomization or Helm chart that can affect routing once it is rendered, or "" if
// it has none. It does not depend on where the input is. owner is the kustomization file or Chart.yaml, and users are the
// kustomizations that include it.
func (r *repository) fingerprint(owner string, users []string) string {
	k := r.parsed[owner]
	if k == nil {
		return digest(chartEffects(filepath.Dir(owner)))
	}
	effects := slices.Concat(k.patchEffects(filepath.Dir(owner)), r.effects[owner])
	if len(effects) == 0 {
		return ""
	}
	return digest(append(effects, users...))
}

func digest(parts []string) string {
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", parts)))
}

// users maps a directory to the sorted relative paths of the kustomizations that include it.
func (r *repository) users() map[string][]string {
	users := map[string][]string{}
	for name, k := range r.parsed {
		for _, resource := range k.inputs() {
			dir := filepath.Join(filepath.Dir(name), resource)
			user, _ := filepath.Rel(dir, name) // "" for a path outside the input
			users[dir] = append(users[dir], user)
		}
	}
	for _, list := range users {
		slices.Sort(list)
	}
	return users
}

// patchEffects returns the target and the text of each patch that can change an object that Chancery reads.
func (k *kustomization) patchEffects(dir string) (effects []string) {
	patches := slices.Concat(k.Patches, k.PatchesJSON6902, k.Replacements)
	for _, entry := range slices.Concat(k.PatchesStrategicMerge, k.Configurations) {
		patches = append(patches, fileReference{Path: entry, Patch: entry}) // a file name or the patch itself
	}
	for _, p := range patches {
		if name := filepath.Join(dir, p.Path); isRegular(name) {
			p.Patch = readText(name)
		}
		if p.patchesKnownKind() {
			effects = append(effects, fmt.Sprintf("%q %s", p.Target, p.Patch))
		}
	}
	return effects
}

// outsideEffects returns the name of a kustomization's resource that is not in the input, and the parts of it that can affect routing.
func outsideEffects(owner, resource string, seen map[string]bool) []string {
	path := filepath.Join(filepath.Dir(owner), resource)
	effects := []string{resource}
	if seen[path] {
		return effects
	}
	seen[path] = true
	name := KustomizationFile(path)
	if name == "" {
		if text := readText(path); ourObject().MatchString(text) {
			effects = append(effects, text)
		}
	} else if k := parseKustomization(name); k != nil {
		effects = append(effects, k.patchEffects(path)...)
		for _, inner := range k.inputs() {
			effects = append(effects, outsideEffects(name, inner, seen)...)
		}
	}
	return effects
}

// anyKind matches the parts of a chart that can produce objects of kinds that it does not name.
var anyKind = regexp.MustCompile(`(?m)^(kind: *["']?\{\{|dependencies:)`)

// chartEffects returns the files of a chart, or nil if none of them can produce an object that Chancery reads.
func chartEffects(dir string) (effects []string) {
	relevant := false
	_ = filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error { // an unreadable file counts as empty
		switch {
		case err != nil || name == dir:
		case e.IsDir() && strings.HasPrefix(e.Name(), "."):
			return fs.SkipDir
		case !e.IsDir() && filepath.Ext(name) != ".md":
			relative, _ := filepath.Rel(dir, name)
			text := readText(name)
			isPackedChart := filepath.Ext(name) == ".tgz" // its kinds are not visible
			relevant = relevant || isPackedChart || ourObject().MatchString(text) || anyKind.MatchString(text)
			effects = append(effects, relative, digest([]string{string(WithoutImages(relative, []byte(text)))}))
		}
		return nil
	})
	if !relevant {
		return nil
	}
	return effects
}

// readText returns "" for anything but a readable regular file.
func readText(name string) string {
	if !isRegular(name) {
		return ""
	}
	data, _ := os.ReadFile(name)
	return string(data)
}
