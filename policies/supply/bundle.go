package supply

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/bundle"

	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

func isData(name string) bool { return path.Base(name) == "data.json" || bundle.IsYAMLDataFile(name) }

func isTest(name string) bool { return strings.HasSuffix(name, "_test.rego") }

func isManifest(name string) bool {
	return name == bundle.ManifestExt || name == bundle.ManifestProtoExt
}

// treeLoader presents files of a tree to OPA's bundle reader, which calls only NextFile.
type treeLoader struct {
	bundle.DirectoryLoader
	files []*bundle.Descriptor
}

func (l *treeLoader) NextFile() (*bundle.Descriptor, error) {
	if len(l.files) == 0 {
		return nil, io.EOF
	}
	next := l.files[0]
	l.files = l.files[1:]
	return next, nil
}

// readBundle reads the files that match with OPA's bundle reader. Callers leave out the Rego modules: the engine parses those
// within its limits and reports errors by file and line.
func (t tree) readBundle(match func(name string) bool) (*bundle.Bundle, error) {
	if err := t.checkExpansion(); err != nil {
		return &bundle.Bundle{}, err
	}
	loader := &treeLoader{}
	for _, name := range t.names() {
		if !match(name) {
			continue
		}
		loader.files = append(loader.files, bundle.NewDescriptor(name, "/"+name, bytes.NewReader(t[name])))
	}
	b, err := bundle.NewCustomReader(loader).WithSkipBundleVerification(true).Read()
	return &b, err
}

// checkExpansion bounds the aliases in the files that OPA parses as YAML.
func (t tree) checkExpansion() error {
	for _, name := range t.names() {
		if bundle.IsStructuredDoc(name) {
			if err := manifest.CheckExpansion(t[name]); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}

// manifest returns the bundle's manifest, or an empty one. It fails if some rules exist only as compiled Wasm.
func (t tree) manifest() (*bundle.Bundle, error) {
	b, err := t.readBundle(func(name string) bool { return isManifest(name) || name == bundle.WasmFile })
	if err != nil {
		return nil, err
	}
	for _, compiled := range b.Manifest.WasmResolvers {
		if !t.hasPackageUnder(compiled.Entrypoint) {
			return nil, fmt.Errorf("`opa build -t wasm` removed the source of %s; use its package as the entry point, or build with `-t rego`", compiled.Entrypoint)
		}
	}
	return b, nil
}

var (
	packageLine   = regexp.MustCompile(`(?m)^[ \t]*package[ \t]+([^\s#]+)`)
	packageToPath = strings.NewReplacer(".", "/", `["`, "/", `"]`, "")
)

// hasPackageUnder reports whether a Rego module declares a package at or below the slash-separated path.
func (t tree) hasPackageUnder(root string) bool {
	return slices.ContainsFunc(t.names(), func(name string) bool {
		m := packageLine.FindSubmatch(t[name])
		return path.Ext(name) == ".rego" && m != nil && strings.HasPrefix(packageToPath.Replace(string(m[1]))+"/", root+"/")
	})
}

// packageOf returns the package of a Rego module as a slash-separated path. It returns "" for a test and for another file.
func (t tree) packageOf(name string) string {
	if path.Ext(name) != ".rego" || isTest(name) {
		return ""
	}
	m := packageLine.FindSubmatch(t[name])
	if m == nil {
		return ""
	}
	return packageToPath.Replace(string(m[1]))
}

// isPolicyPackage reports whether a result of packageOf names a package whose METADATA holds a policy's options.
func isPolicyPackage(pkg string) bool {
	return strings.HasPrefix(pkg, "chancery/") && !strings.HasPrefix(pkg, "chancery/lib/")
}

// mayLackMetadata returns the policy packages that `opa build` has rewritten, and that have no METADATA now.
func (t tree) mayLackMetadata(m bundle.Manifest) (packages []string) {
	annotated := map[string]bool{}
	for name, text := range t {
		pkg := t.packageOf(name)
		if !isPolicyPackage(pkg) {
			continue
		}
		header := text[:packageLine.FindIndex(text)[0]]
		annotated[pkg] = annotated[pkg] || bytes.Contains(header, []byte("METADATA"))
		// -O names a file after its package, or numbers it if the package has unusual characters.
		isOptimized := strings.HasPrefix(name, "optimized/"+pkg+".") || strings.HasPrefix(name, "optimized/partial/")
		if isOptimized || len(m.WasmResolvers) > 0 {
			packages = append(packages, pkg)
		}
	}
	slices.Sort(packages)
	return slices.DeleteFunc(slices.Compact(packages), func(pkg string) bool { return annotated[pkg] })
}

// mergeData adds the members of from to into, recursively. For other values, from takes precedence.
func mergeData(into, from map[string]any) {
	for key, value := range from {
		have, isObject := into[key].(map[string]any)
		if more, ok := value.(map[string]any); ok && isObject {
			mergeData(have, more)
		} else {
			into[key] = value
		}
	}
}
