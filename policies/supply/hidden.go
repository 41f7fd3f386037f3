package supply

import (
	"bytes"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// This file selects the files in an archive's hidden directories that no policy can depend on. They stay in the source's tree,
// because a signature can cover them, and because replicas of earlier releases must compute the same digest.

func inHiddenDirectory(name string) bool {
	directory, _ := path.Split(name)
	return strings.Contains("/"+directory, "/.")
}

// withoutHidden returns a copy without the files in hidden directories that match.
func (t tree) withoutHidden(match func(name string) bool) tree {
	out := maps.Clone(t)
	maps.DeleteFunc(out, func(name string, _ []byte) bool { return inHiddenDirectory(name) && match(name) })
	return out
}

// visible returns the files outside hidden directories.
func (t tree) visible() tree { return t.withoutHidden(func(string) bool { return true }) }

// loaded returns the files that policies are loaded from. all has the sources of the revision.
func (s *source) loaded(all []*source) tree {
	if s.hasUnsignedHidden {
		return s.tree.visible()
	}
	if !slices.ContainsFunc(s.tree.names(), inHiddenDirectory) {
		return s.tree
	}
	files := s.tree.withoutHidden(s.tree.belongsToTool)
	if files.checkEmpty(nil) != nil { // addSource then warns that the source has no policy.
		return s.tree
	}
	// `opa build` always writes data.json, and keeps the paths of its arguments, such as .github/policies.
	_, isBuilt := files["data.json"]
	if isBuilt || !files.visible().hasPolicy() {
		return files
	}
	// The hidden policies are drafts, unless another file extends, reads or configures one of them.
	rest := files.withoutHidden(func(name string) bool { return files.isRegoPolicy(name) || isTest(name) })
	for name := range files {
		if _, stays := rest[name]; stays || isTest(name) {
			continue
		}
		pkg := files.packageOf(name)
		if rest.refersTo(pkg) || slices.ContainsFunc(all, func(other *source) bool { return other.tree.visible().refersTo(pkg) }) {
			return files
		}
	}
	return rest
}

// belongsToTool reports whether a file is a rule for Regal, or has settings such as those of an editor.
func (t tree) belongsToTool(name string) bool {
	if path.Ext(name) == ".rego" {
		return strings.Contains("/"+name, "/.regal/") && !t.isRegoPolicy(name)
	}
	mayBeDamagedManifest := bytes.Contains(t[name], []byte("apiVersion"))
	return !isData(name) && !mayBeDamagedManifest && len(t.objectsIn(name)) == 0
}

// isRegoPolicy reports whether a file belongs to a package that is enforced, including that of conftest.
func (t tree) isRegoPolicy(name string) bool {
	pkg := t.packageOf(name)
	return isPolicyPackage(pkg) || pkg == "main"
}

// hasPolicy reports whether the files have a policy, or none.yaml instead.
func (t tree) hasPolicy() bool {
	isPolicy := func(o *snapshot.Object) bool {
		return o.GroupKind() == policy.KindPolicy || o.Group == "constraints.gatekeeper.sh"
	}
	return slices.ContainsFunc(t.names(), func(name string) bool {
		return t.isRegoPolicy(name) || path.Base(name) == "none.yaml" || slices.ContainsFunc(t.objectsIn(name), isPolicy)
	})
}

// objectsIn returns the objects of a manifest that belong in a policy source.
func (t tree) objectsIn(name string) []*snapshot.Object {
	if path.Ext(name) == ".rego" || isData(name) {
		return nil
	}
	var j joiner
	for _, d := range manifest.Documents(name, t[name]) {
		j.addDocument(d)
	}
	return append(j.Objects, j.gatekeeper...)
}

// refersTo reports whether a file has the name of a package, or reads an ancestor, as "import data.chancery.route" does.
func (t tree) refersTo(pkg string) bool {
	pattern := `\b` + regexp.QuoteMeta(pkg) + `\b`
	for parent := path.Dir(pkg); parent != "." && parent != "/"; parent = path.Dir(parent) {
		pattern += `|\bdata/` + regexp.QuoteMeta(parent) + `[^\w/]`
	}
	reference, err := regexp.Compile(pattern)
	if err != nil { // The name is not valid UTF-8, so no file can use the package.
		return false
	}
	return slices.ContainsFunc(t.names(), func(name string) bool {
		return reference.MatchString(packageToPath.Replace(string(t[name])))
	})
}

// warnAboutHidden reports the skipped files that would have changed a decision.
func (j *joiner) warnAboutHidden(s *source, loaded tree) {
	skipped := slices.DeleteFunc(s.tree.names(), func(name string) bool {
		_, isLoaded := loaded[name]
		return isLoaded || isTest(name) || s.tree.belongsToTool(name)
	})
	if len(skipped) > 0 {
		j.warn(codeHidden, s.label(), "policies in hidden directories are skipped: "+strings.Join(skipped, ", "),
			"move them to a visible directory, or leave them out of the archive")
	}
}
