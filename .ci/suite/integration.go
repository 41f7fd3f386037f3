package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
)

// fixtures make an integration test of each test that calls them, directly or through functions of its package's test files.
var fixtures = []string{
	"testenv.Integration", "kubetest.Shared", "kubetest.Dedicated", "kubetest.Oldest", "kubetest.Program", "consultest.Start", "browser.Start",
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// testFiles describes the test files of one directory.
type testFiles struct {
	tests []string
	// callers maps each called function to its callers. A method is named ".method".
	callers map[string][]string
}

func readTestFiles(dir string) (*testFiles, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	files := &testFiles{callers: map[string][]string{}}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, declaration := range file.Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok {
				files.add(function)
			}
		}
	}
	return files, nil
}

func (f *testFiles) add(function *ast.FuncDecl) {
	caller := function.Name.Name
	if function.Recv != nil {
		caller = "." + caller
	}
	if testName.MatchString(caller) && caller != "TestMain" {
		f.tests = append(f.tests, caller)
	}
	for node := range ast.Preorder(function) {
		call, ok := node.(*ast.CallExpr)
		if !ok {
			continue
		}
		callee := types.ExprString(call.Fun)
		if method, ok := call.Fun.(*ast.SelectorExpr); ok && !slices.Contains(fixtures, callee) {
			callee = "." + method.Sel.Name
		}
		f.callers[callee] = append(f.callers[callee], caller)
	}
}

// reaching returns the functions and all their direct and indirect callers.
func (f *testFiles) reaching(functions []string) []string {
	reached := slices.Clone(functions)
	for i := 0; i < len(reached); i++ {
		for _, caller := range f.callers[reached[i]] {
			if !slices.Contains(reached, caller) {
				reached = append(reached, caller)
			}
		}
	}
	return reached
}
