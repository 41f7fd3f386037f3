// Package smoke does each of Chancery's main jobs once, on a real Envoy. It has only tests. A plain `make test` runs them in place
// of the other tests of runtime, so they must stay few and quick. A test of a rule belongs next to that rule, or in endtoend.
package smoke
