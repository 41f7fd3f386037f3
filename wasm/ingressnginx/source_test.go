package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// annotationsInSource returns the annotations that the module reads, which are the possible keys of each lookup in ingress.values.
// It follows a key back through variables and parameters. A search for literals would miss "permanent-redirect" + "-code".
func annotationsInSource(t *testing.T) (names []string) {
	f := newValueFlow(t)
	written := map[ast.Expr]bool{}
	for _, node := range f.nodes {
		switch node := node.(type) {
		case *ast.AssignStmt:
			written[node.Lhs[0]] = true
		case *ast.IndexExpr:
			if field, ok := node.X.(*ast.SelectorExpr); ok && field.Sel.Name == "values" && !written[node] {
				names = append(names, f.texts(node.Index)...)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// valueFlow knows the expressions that each constant, variable and parameter of the module can hold.
type valueFlow struct {
	t      *testing.T
	files  *token.FileSet
	nodes  []ast.Node
	info   *types.Info
	values map[types.Object][]ast.Expr
}

func newValueFlow(t *testing.T) *valueFlow {
	f := &valueFlow{t: t, files: token.NewFileSet(), values: map[types.Object][]ast.Expr{}}
	f.load()
	for _, node := range f.nodes {
		f.addAssignments(node)
	}
	// Calls come second, because a variable can hold the function, as after read := l.text.
	for _, node := range f.nodes {
		if call, ok := node.(*ast.CallExpr); ok {
			f.addArguments(call.Fun, call.Args)
		}
	}
	return f
}

func (f *valueFlow) load() {
	paths, err := filepath.Glob("*.go")
	if err != nil {
		f.t.Fatal(err)
	}
	var files []*ast.File
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(f.files, path, nil, 0)
		if err != nil {
			f.t.Fatal(err)
		}
		files = append(files, file)
		f.nodes = slices.AppendSeq(f.nodes, ast.Preorder(file))
	}
	f.info = &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
	// Only the module's own names matter, so its imports are not loaded, and the errors about them are expected.
	config := types.Config{Error: func(error) {}}
	_, _ = config.Check("main", f.files, files, f.info)
}

func (f *valueFlow) addAssignments(node ast.Node) {
	assign := func(to, value ast.Expr) {
		if name, ok := to.(*ast.Ident); ok {
			object := f.info.ObjectOf(name)
			f.values[object] = append(f.values[object], value)
		}
	}
	switch node := node.(type) {
	case *ast.AssignStmt:
		for i, value := range node.Rhs {
			assign(node.Lhs[i], value)
		}
	case *ast.ValueSpec:
		for i, value := range node.Values {
			assign(node.Names[i], value)
		}
	case *ast.RangeStmt:
		assign(node.Value, node.X)
	}
}

// addArguments assigns the arguments of a call to the parameters of each function that the callee can be.
func (f *valueFlow) addArguments(callee ast.Expr, arguments []ast.Expr) {
	var parameters []types.Object
	switch callee := callee.(type) {
	case *ast.SelectorExpr:
		f.addArguments(callee.Sel, arguments)
	case *ast.FuncLit:
		for _, field := range callee.Type.Params.List {
			for _, name := range field.Names {
				parameters = append(parameters, f.info.Defs[name])
			}
		}
	case *ast.Ident:
		switch object := f.info.Uses[callee].(type) {
		case *types.Func:
			for parameter := range object.Signature().Params().Variables() {
				parameters = append(parameters, parameter)
			}
		case *types.Var:
			for _, function := range f.values[object] {
				f.addArguments(function, arguments)
			}
		}
	}
	for i := range min(len(parameters), len(arguments)) {
		f.values[parameters[i]] = append(f.values[parameters[i]], arguments[i])
	}
}

// texts returns the strings that an expression can be, or a list's elements. The test fails if they cannot be determined.
func (f *valueFlow) texts(e ast.Expr) (texts []string) {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			texts = append(texts, text)
		}
	case *ast.Ident:
		for _, value := range f.values[f.info.Uses[e]] {
			texts = append(texts, f.texts(value)...)
		}
	case *ast.CompositeLit:
		for _, element := range e.Elts {
			texts = append(texts, f.texts(element)...)
		}
	case *ast.BinaryExpr:
		for _, start := range f.texts(e.X) {
			for _, end := range f.texts(e.Y) {
				texts = append(texts, start+end)
			}
		}
	case *ast.CallExpr:
		if types.ExprString(e.Fun) == "strings.ToLower" {
			for _, text := range f.texts(e.Args[0]) {
				texts = append(texts, strings.ToLower(text))
			}
		}
	}
	if len(texts) == 0 {
		f.t.Fatalf("%s: cannot determine which annotations %s names; use a constant", f.files.Position(e.Pos()), types.ExprString(e))
	}
	return texts
}
