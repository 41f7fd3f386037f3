package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/exp/apidiff"
)

// documentedDirectory matches the packages that docs/reference/go-api.md lists.
var documentedDirectory = regexp.MustCompile(`^(runtime/(compiler|command|report)|wasm/(sdk|abi)|snapshot/api/v\d\w*)$`)

// listedPackage is a part of the output of `go list -json`.
type listedPackage struct {
	ImportPath, Dir, Name string
	GoFiles               []string
	ImportMap             map[string]string
	Module                struct {
		Main bool
		Path string
	}
}

// loader type-checks declarations from source. That takes seconds, while compiling a release with its dependencies takes minutes.
type loader struct {
	positions *token.FileSet
	// files holds the parsed files by path. Both versions share most of their dependencies.
	files map[string]*ast.File
}

func newLoader() *loader {
	return &loader{positions: token.NewFileSet(), files: map[string]*ast.File{}}
}

// isDocumented reports whether outside programs may import the package.
func (p listedPackage) isDocumented() bool {
	return p.Module.Main && documentedDirectory.MatchString(strings.TrimPrefix(p.ImportPath, p.Module.Path+"/"))
}

// comparedPath is the path under which apidiff matches the package with that of the other version. For an undocumented package of
// the Go module it has no directory, so that a move is not a change.
func (p listedPackage) comparedPath() string {
	if p.Module.Main && !p.isDocumented() {
		return p.Module.Path + "/" + p.Name
	}
	return p.ImportPath
}

// load returns the API of the Go module in dir.
func (l *loader) load(dir string) (*apidiff.Module, error) {
	list := exec.Command("go", "list", "-C", dir, "-deps", "-json=ImportPath,Dir,Name,GoFiles,ImportMap,Module", "./...")
	list.Env = append(os.Environ(), "CGO_ENABLED=0")
	list.Stderr = os.Stderr
	output, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	module := &apidiff.Module{}
	checked := map[string]*types.Package{}
	undocumented := map[*types.Package]bool{}
	// go list prints each package after its imports.
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var listed listedPackage
		if err := decoder.Decode(&listed); err != nil {
			return nil, err
		}
		p, err := l.check(listed, checked)
		if err != nil {
			return nil, err
		}
		checked[listed.ImportPath] = p
		switch {
		case listed.isDocumented():
			module.Path = listed.Module.Path
			module.Packages = append(module.Packages, p)
		case listed.Module.Main:
			undocumented[p] = true
		}
	}
	exposed, err := exposedParts(module.Packages, undocumented)
	module.Packages = append(module.Packages, exposed...)
	return module, err
}

func (l *loader) check(listed listedPackage, checked map[string]*types.Package) (*types.Package, error) {
	if listed.ImportPath == "unsafe" {
		return types.Unsafe, nil
	}
	var files []*ast.File
	for _, name := range listed.GoFiles {
		file, err := l.parse(filepath.Join(listed.Dir, name))
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	config := types.Config{IgnoreFuncBodies: true, Importer: importer{checked: checked, vendored: listed.ImportMap}}
	return config.Check(listed.comparedPath(), l.positions, files, nil)
}

func (l *loader) parse(path string) (*ast.File, error) {
	if file, ok := l.files[path]; ok {
		return file, nil
	}
	file, err := parser.ParseFile(l.positions, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, declaration := range file.Decls {
		if function, ok := declaration.(*ast.FuncDecl); ok && function.Body != nil {
			function.Body.List = nil // the statements would take most of the memory
		}
	}
	l.files[path] = file
	return file, nil
}

// importer resolves the imports of one package.
type importer struct {
	checked  map[string]*types.Package
	vendored map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	return i.checked[cmp.Or(i.vendored[path], path)], nil
}
