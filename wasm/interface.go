package wasm

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
	"github.com/chancery-gateway/chancery/wasm/internal/sandbox"
)

// exportSpec describes a function that the ABI expects a module to export.
type exportSpec struct {
	signature string
	optional  bool
}

// Names of the exported functions.
const (
	exportMemory     = "memory"
	exportInitialize = "_initialize"
	exportVersion    = "abi_version"
	exportAlloc      = "alloc"
	exportFree       = "free"
	exportConfigure  = "configure"
	exportTranslate  = "translate"
	exportValidate   = "validate"
	exportSelfTest   = "self_test"
)

// abiExports lists the exported functions of the ABI. Other exports are ignored.
var abiExports = map[string]exportSpec{
	exportInitialize: {"->", true},
	exportVersion:    {"->i32", false},
	exportAlloc:      {"i32->i32", false},
	exportFree:       {"i32,i32->", false},
	exportConfigure:  {"i32,i32->i64", false},
	exportTranslate:  {"i32,i32->i64", false},
	exportValidate:   {"i32,i32->i64", true},
	exportSelfTest:   {"->i64", true},
}

// checkInterface validates a module's imports and exports against the ABI.
func checkInterface(d *fuel.Interface) error {
	for _, i := range d.Imports {
		h, ok := sandbox.Functions[sandbox.Name{Module: i.Module, Field: i.Name}]
		if !ok {
			return fault.New(fault.Import, "the module imports %s.%s; there is no such function in the sandbox", safetext.Escape(i.Module, 100), safetext.Escape(i.Name, 100))
		}
		if want := h.Signature(); want != i.Signature {
			return fault.New(fault.Import, "the module imports %s.%s as %s; it is %s", i.Module, i.Name, i.Signature, want)
		}
	}
	have := make(map[string]string, len(d.Exports))
	for _, e := range d.Exports {
		have[e.Name] = e.Signature
	}
	if have[exportMemory] != "memory" {
		return fault.New(fault.Export, "the module does not export a memory named \"memory\"")
	}
	for _, name := range slices.Sorted(maps.Keys(abiExports)) {
		e := abiExports[name]
		got, exported := have[name]
		switch {
		case !exported && !e.optional:
			return fault.New(fault.Export, "the module does not export the function %s (%s)", name, e.signature)
		case exported && got != e.signature:
			return fault.New(fault.Export, "the module exports %s as %s; it has to be %s", name, strings.TrimSuffix(got, "->"), e.signature)
		}
	}
	return nil
}

// isGoCommand reports whether Go has built a module as a program. Its exports then fail, because the host never calls _start.
// Other languages need no initialization, so their modules can have that export.
func isGoCommand(d *fuel.Interface, sections []fuel.Section) bool {
	isFromGo := slices.ContainsFunc(sections, func(s fuel.Section) bool { return s.Name == "go:buildid" })
	for _, e := range d.Exports {
		if e.Name == "_start" {
			return isFromGo
		}
	}
	return false
}
