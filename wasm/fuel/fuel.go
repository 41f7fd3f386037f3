// Package fuel instruments a WebAssembly module to meter its own work, so that the host can interrupt it at any time.
//
// wazero's compiled code has no safe points, so a spinning guest blocks Go's garbage collector and thereby the whole
// process. wazero's WithCloseOnContextDone checks only at loop heads, misses calls without loops, and makes a Go guest
// four to five times slower. Instead, Instrument rewrites the module before compilation. The module decrements a counter
// at every function entry, at every backward branch, and after a fixed amount of straight-line code. When the counter is
// negative, it calls the host (Meter), which checks the deadline and the budget and refills the counter. Bulk operations
// are charged by length. Functions that make calls also track their native stack usage.
//
// The inserted code leaves the operand stack unchanged, so it is valid anywhere. The pass must not turn an invalid module
// into a valid one that can access the counter. It therefore checks every index against the original module's counts, and
// rejects unknown opcodes, unknown sections and reserved names.
package fuel

import "fmt"

// PassVersion changes if code from an earlier version of the pass is no longer valid. PassRevision changes with any other change
// of the output. Caches of compiled code carry both in their key.
const (
	PassVersion  = "2"
	PassRevision = "2"
)

// The names that the pass adds to a Wasm module. A module that already uses one of them is rejected.
const (
	// ImportModule and ImportName name the host function that refills the counter. Its type is () -> i64.
	ImportModule = "chancery:meter"
	ImportName   = "tick"
	// ExportPrefix starts the names of the two globals that the pass exports.
	ExportPrefix = "chancery:"
	exportFuel   = ExportPrefix + "fuel"
	exportStack  = ExportPrefix + "stack"
)

// Kind is the reason why a Wasm module was rejected.
type Kind uint8

// The reasons for a rejection.
const (
	// Malformed modules break the binary format.
	Malformed Kind = iota + 1
	// Unsupported modules have a structure that is not WebAssembly 2.0's: components, several memories, unknown sections.
	Unsupported
	// Unmetered modules are well formed as far as they were read. They have an unknown instruction, which the pass cannot
	// meter, or a function that would take too long to compile.
	Unmetered
	// Reserved modules use a name that the pass reserves.
	Reserved
)

// Refusal is the error of Instrument.
type Refusal struct {
	Kind Kind
	// Offset is the byte offset in the module.
	Offset  int
	Message string
}

// Error returns the message with the offset.
func (e *Refusal) Error() string { return fmt.Sprintf("at byte %#x: %s", e.Offset, e.Message) }

// Report holds statistics about an instrumented Wasm module.
type Report struct {
	Functions, Loops, Instructions int
	// Charges is the number of places that decrement the counter.
	Charges int
	// Before and After are the sizes in bytes.
	Before, After int
}

// Section is a custom section of a module.
type Section struct {
	Name    string
	Content []byte
}

// CustomSections returns the custom sections of a Wasm module, in order. It reads only the headers of other sections.
func CustomSections(data []byte) ([]Section, error) {
	m, err := split(data)
	if err != nil {
		return nil, err
	}
	out := make([]Section, len(m.custom))
	for i, c := range m.custom {
		out[i] = Section{c.name, c.content}
	}
	return out, nil
}

// AppendSection returns the module with one more custom section at its end.
func AppendSection(data []byte, s Section) []byte {
	return appendSection(data[:len(data):len(data)], sectionCustom, append(appendName(nil, s.Name), s.Content...))
}

// DropSections returns the module without its custom sections of the name.
func DropSections(data []byte, name string) ([]byte, error) {
	m, err := split(data)
	if err != nil {
		return nil, err
	}
	out := make([]byte, 0, len(data))
	at := 0
	for _, c := range m.custom {
		if c.name == name {
			out = append(out, data[at:c.start]...)
			at = c.end
		}
	}
	return append(out, data[at:]...), nil
}
