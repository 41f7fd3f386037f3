package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

// site is one clause of a condition. Its mutant behaves as if the clause were missing.
type site struct {
	file string
	line int
	// start and end are the clause's offsets in the file.
	start, end int
	text       string
	// forced is the value that removes the clause: true next to &&, and otherwise false.
	forced bool
}

func (s site) position() string { return fmt.Sprintf("%s:%d", s.file, s.line) }

// sitesOf returns the clauses of a file's if statements, switches without a tag, and returned && and || expressions.
func sitesOf(name string, source []byte) (packageName string, sites []site, err error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return "", nil, err
	}
	var add func(condition ast.Expr, forced bool)
	add = func(condition ast.Expr, forced bool) {
		if joined := asLogical(condition); joined != nil {
			add(joined.X, joined.Op == token.LAND)
			add(joined.Y, joined.Op == token.LAND)
			return
		}
		start, end := positions.Position(condition.Pos()), positions.Position(condition.End())
		text := strings.Join(strings.Fields(string(source[start.Offset:end.Offset])), " ")
		if text != "err != nil" { // It passes an error on, and is no rule.
			sites = append(sites, site{file: name, line: start.Line, start: start.Offset, end: end.Offset, text: text, forced: forced})
		}
	}
	for node := range ast.Preorder(file) {
		for _, condition := range conditionsOf(node) {
			add(condition, false)
		}
	}
	return file.Name.Name, sites, nil
}

func asLogical(e ast.Expr) *ast.BinaryExpr {
	binary, ok := ast.Unparen(e).(*ast.BinaryExpr)
	if !ok || !slices.Contains([]token.Token{token.LAND, token.LOR}, binary.Op) {
		return nil
	}
	return binary
}

func conditionsOf(node ast.Node) (conditions []ast.Expr) {
	switch node := node.(type) {
	case *ast.IfStmt:
		conditions = append(conditions, node.Cond)
	case *ast.ReturnStmt:
		for _, result := range node.Results {
			if asLogical(result) != nil {
				conditions = append(conditions, result)
			}
		}
	case *ast.SwitchStmt:
		for _, statement := range node.Body.List {
			if clause, ok := statement.(*ast.CaseClause); ok && node.Tag == nil {
				conditions = append(conditions, clause.List...)
			}
		}
	}
	return conditions
}

// instrument passes each of the file's sites through mutantClause. A mutant's ID is its index in the sample.
func instrument(name string, source []byte, sample []site) []byte {
	type insertion struct {
		offset int
		text   string
	}
	var insertions []insertion
	for id, s := range sample {
		if s.file == name {
			insertions = append(insertions, insertion{s.start, fmt.Sprintf("mutantClause(%q, %t, bool(", fmt.Sprint(id), s.forced)}, insertion{s.end, "))"})
		}
	}
	// From the end, so that the offsets stay valid. A clause can contain a function with clauses of its own.
	slices.SortFunc(insertions, func(a, b insertion) int { return b.offset - a.offset })
	out := slices.Clone(source)
	for _, i := range insertions {
		out = slices.Insert(out, i.offset, []byte(i.text)...)
	}
	return out
}

// switchSource is added to each package with sites. $MUTANT selects one mutant, so that one build serves all of them.
// A file in $MUTANT_MARKS records each mutant that would have changed its clause. The others cannot fail these tests.
const switchSource = `package %s

import (
	mutantOS "os"
	mutantSync "sync"
)

var (
	activeMutant = mutantOS.Getenv("MUTANT")
	mutantMarks  = mutantOS.Getenv("MUTANT_MARKS")
	markedMutants mutantSync.Map
)

func mutantClause(id string, forced, value bool) bool {
	if id == activeMutant {
		return forced
	}
	if value != forced && mutantMarks != "" {
		if _, isMarked := markedMutants.Load(id); !isMarked {
			markedMutants.Store(id, true)
			_ = mutantOS.WriteFile(mutantMarks+"/"+id, nil, 0o600)
		}
	}
	return value
}
`
