// Command integration prints the `go test` arguments that select the integration tests in the given package directories.
// These are the tests that reach a fixture with an outside prerequisite, directly or through functions of their test files.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

var fixtures = []string{"testenv.Integration", "kubetest.Shared", "kubetest.Dedicated", "kubetest.Program", "consultest.Start", "browser.Start"}

func main() {
	var tests, dirs []string
	for _, dir := range os.Args[1:] {
		callers, err := readCallers(dir)
		if err != nil {
			log.Fatal(err)
		}
		if found := testsReaching(fixtures, callers); len(found) > 0 {
			tests, dirs = append(tests, found...), append(dirs, dir)
		}
	}
	fmt.Printf("-run ^(%s)$ %s\n", strings.Join(tests, "|"), strings.Join(dirs, " "))
}

// readCallers maps each function that the directory's test files call to its callers. A method is named ".method".
func readCallers(dir string) (map[string][]string, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	callers := map[string][]string{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		var caller string
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.FuncDecl:
				if caller = node.Name.Name; node.Recv != nil {
					caller = "." + caller
				}
			case *ast.CallExpr:
				callee := types.ExprString(node.Fun)
				if method, ok := node.Fun.(*ast.SelectorExpr); ok && !slices.Contains(fixtures, callee) {
					callee = "." + method.Sel.Name
				}
				callers[callee] = append(callers[callee], caller)
			}
		}
	}
	return callers, nil
}

func testsReaching(functions []string, callers map[string][]string) []string {
	reached := slices.Clone(functions)
	for i := 0; i < len(reached); i++ {
		for _, caller := range callers[reached[i]] {
			if !slices.Contains(reached, caller) {
				reached = append(reached, caller)
			}
		}
	}
	return slices.DeleteFunc(reached, func(name string) bool { return !strings.HasPrefix(name, "Test") })
}
