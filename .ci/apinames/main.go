// Command apinames prints the exported names of the Go module in the current directory, with fields and methods, one per line.
// It omits commands and internal packages. `make apidiff` compares the output with .ci/api.txt.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// listedPackage is a part of the output of `go list -json`.
type listedPackage struct {
	ImportPath, Name, Export string
	GoFiles                  []string
	Module                   struct{ Path string }
}

func main() {
	log.SetFlags(0)
	packages, err := publicPackages()
	if err != nil {
		log.Fatal(err)
	}
	exportData := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(packages[path].Export)
	})
	var lines []string
	for path, listed := range packages {
		imported, err := exportData.Import(path)
		if err != nil {
			log.Fatal(err)
		}
		directory := strings.TrimPrefix(path, listed.Module.Path+"/")
		for _, name := range exportedNames(imported.Scope()) {
			lines = append(lines, directory+"."+name)
		}
	}
	slices.Sort(lines)
	fmt.Println("# The public Go names. `make api-list` writes this file, and `make apidiff` checks it.")
	fmt.Println(strings.Join(slices.Compact(lines), "\n"))
}

// publicPackages compiles the Go module, and returns the packages that another can import, by import path.
func publicPackages() (map[string]listedPackage, error) {
	list := exec.Command("go", "list", "-export", "-json=ImportPath,Name,Export,GoFiles,Module", "./...")
	list.Stderr = os.Stderr
	output, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	packages := map[string]listedPackage{}
	decoder := json.NewDecoder(bytes.NewReader(output))
	for decoder.More() {
		var listed listedPackage
		if err := decoder.Decode(&listed); err != nil {
			return nil, err
		}
		isLibrary := listed.Name != "main" && len(listed.GoFiles) > 0
		if isLibrary && !isInternal(listed.ImportPath) {
			packages[listed.ImportPath] = listed
		}
	}
	return packages, nil
}

func isInternal(path string) bool {
	return slices.Contains(strings.Split(path, "/"), "internal")
}

// exportedNames returns names such as New, Compiler and Compiler.Compile.
func exportedNames(scope *types.Scope) []string {
	var names []string
	for _, name := range scope.Names() {
		if !token.IsExported(name) {
			continue
		}
		names = append(names, name)
		declared, isType := scope.Lookup(name).(*types.TypeName)
		if !isType {
			continue
		}
		if declared.IsAlias() && isPublic(declared.Type()) {
			continue
		}
		for _, member := range members(declared.Type(), nil) {
			if token.IsExported(member) {
				names = append(names, name+"."+member)
			}
		}
	}
	return names
}

// members returns the names of a type's fields and methods. The type is embedded in the types of outer.
func members(t types.Type, outer []types.Type) []string {
	t = baseType(t)
	if slices.Contains(outer, t) {
		return nil // a struct can embed a pointer to itself
	}
	var names []string
	if named, ok := t.(*types.Named); ok {
		for method := range named.Methods() {
			names = append(names, method.Name())
		}
	}
	switch underlying := t.Underlying().(type) {
	case *types.Interface:
		for method := range underlying.Methods() {
			names = append(names, method.Name())
		}
	case *types.Struct:
		for field := range underlying.Fields() {
			names = append(names, field.Name())
			if field.Embedded() && !isPublic(field.Type()) {
				names = append(names, members(field.Type(), append(outer, t))...)
			}
		}
	}
	return names
}

// isPublic reports whether any program can name the type. The members of such a type are not repeated for its aliases or for
// structs that embed it: they have their own lines, or belong to a dependency.
func isPublic(t types.Type) bool {
	named, ok := baseType(t).(*types.Named)
	return ok && named.Obj().Exported() && !isInternal(named.Obj().Pkg().Path())
}

// baseType resolves aliases and pointers.
func baseType(t types.Type) types.Type {
	t = types.Unalias(t)
	if pointer, ok := t.(*types.Pointer); ok {
		return baseType(pointer.Elem())
	}
	return t
}
