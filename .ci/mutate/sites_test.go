package main

import (
	"strings"
	"testing"
)

func TestEachClauseBecomesAMutantThatRemovesIt(t *testing.T) {
	t.Parallel()
	const source = `package p
func f() bool {
	if err != nil {}
	if a && (b || some(func() bool { return c && d })) {}
	switch { case e: }
	switch x { case y: }
	return z
}`
	_, sites, err := sitesOf("p.go", []byte(source))
	if err != nil {
		t.Fatal(err)
	}
	got := string(instrument("p.go", []byte(source), sites))
	for _, want := range []string{
		"if err != nil {}",
		`if mutantClause("0", true, bool(a)) && (mutantClause("1", false, bool(b)) || mutantClause("2", false, bool(some(`,
		`return mutantClause("3", true, bool(c)) && mutantClause("4", true, bool(d)) })))) {}`,
		`case mutantClause("5", false, bool(e)):`,
		"case y:",
		"return z",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("missing %s in\n%s", want, got)
		}
	}
}
