// Package sharedcode lets test processes share compiled code. Most tests have a state directory of their own, and would each spend
// seconds on compiling the same examples.
package sharedcode

// Dir returns the directory for a Wasm module's compiled code, given the host's own. Only package wasmtest replaces it.
var Dir = func(own string, module []byte) string { return own }
