package wasm

import (
	"crypto/sha256"
	"encoding/binary"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// Unit is the input of one module call: a virtual host, a listener, a set of clusters, or objects of one kind.
type Unit struct {
	// Key identifies the unit within its phase. It does not change with the content. In phase lower it is a kind. For a part of
	// that kind, which only modules with look-ups receive, a space and the part's name follow.
	Key string
	// Tenant is the namespace that the unit belongs to, "" for one that belongs to the platform. Only modules that were
	// granted the namespace see the unit. A shared unit joins its namespaces with "+"; see Batch.Confined.
	Tenant string
	// Hash covers everything that Items returns: equal hashes mean equal items.
	Hash snapshot.Hash
	// Items returns the unit's content. It is called only if a module must process the unit, and at most once per run.
	Items func() []abi.Item
	// Divide, if set, lets the host cut a unit that is too large and confine a failure to the members that cause it. It
	// receives the items as earlier modules left them, and returns nil if they cannot be divided.
	Divide func([]abi.Item) *Batch
	// Lookup returns the objects that a query selects, as read-only items sorted by name. The host applies the grant. It repeats
	// the queries of a cached result, so the calls of Lookup show everything that the outcome depends on.
	Lookup func(abi.Query) []abi.Item
	// Sources, if set, returns the objects that the unit is made from. Host.DropResults passes them on.
	Sources func() []snapshot.Ref
	// Origins, if set, is called for each Rego translator that receives the unit.
	Origins func() Origins
}

// kind returns the kind of a unit of phase lower.
func (u *Unit) kind() string {
	kind, _, _ := strings.Cut(u.Key, " ")
	return kind
}

// receives reports whether the module runs on a unit.
func (m *module) receives(p abi.Phase, u *Unit) bool {
	switch {
	case m.covers(u) == coversNone:
		return false
	case m.looksUp(p):
		return m.manifest.Lower[u.kind()].Unit != ""
	}
	isPartOfKind := u.Lookup != nil && u.Key != u.kind()
	return !isPartOfKind
}

// Outcome is the result of passing a unit through the modules of a phase.
type Outcome struct {
	// Changed reports that modules changed the unit. Items is then its new content, sorted by kind, namespace and name.
	Changed bool
	Items   []abi.Item
	// Hash is the unit's hash if nothing changed. Otherwise it also covers the changes.
	Hash snapshot.Hash
	// Writes lists each field that a module wrote.
	Writes []Write
	// Findings are the modules' own diagnostics.
	Findings []Finding
	// Failures lists the modules that failed on the whole unit.
	Failures []Failure
	// Excluded are the members that a module failed on. The rest of the unit is translated.
	Excluded []Exclusion
	// Blocked reports that the unit must not be updated, so the served configuration stays.
	Blocked bool
}

// Finding is a module's diagnostic.
type Finding struct {
	Module string
	abi.Diagnostic
}

// Failure is one module's failure on one unit.
type Failure struct {
	Module string
	Digest Digest
	Err    error
	// Action is the module's failure policy, or block if there was no output to keep.
	Action FailurePolicy
}

func hashItems(items []abi.Item) snapshot.Hash {
	h := sha256.New()
	var size [4]byte
	put := func(s []byte) {
		binary.LittleEndian.PutUint32(size[:], uint32(len(s)))
		h.Write(size[:])
		h.Write(s)
	}
	for i := range items {
		put([]byte(items[i].Kind))
		put([]byte(items[i].Namespace))
		put([]byte(items[i].Name))
		put(items[i].Value)
	}
	var out snapshot.Hash
	copy(out[:], h.Sum(nil))
	return out
}

// HashItems returns a hash of a unit's content, for callers that have no cheaper one.
func HashItems(items []abi.Item) snapshot.Hash { return hashItems(items) }

func chainHashes(a, b snapshot.Hash) snapshot.Hash {
	sum := sha256.Sum256(append(a[:], b[:]...))
	var out snapshot.Hash
	copy(out[:], sum[:])
	return out
}
