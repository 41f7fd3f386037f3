// Package snapshot defines the compiler's immutable input: the source objects with their content hashes and positions, and their
// diagnostics. Each snapshot is derived from the previous one.
package snapshot

import (
	"strconv"
	"strings"
)

// Ref names one source object. It is comparable and small; it is what every origin, diagnostic and memo entry carries.
type Ref struct {
	// Group is the API group without version, "" for the core group (Service, Secret, Namespace).
	Group string `json:"group,omitempty"`
	// Kind is the object's kind, for example "Mapping".
	Kind string `json:"kind"`
	// Namespace is "" for cluster-scoped objects.
	Namespace string `json:"namespace,omitempty"`
	// Name is metadata.name.
	Name string `json:"name"`
}

// String returns "Kind/namespace/name", "Kind/name" for a cluster-scoped object, or "Kind" where no name is known.
func (r Ref) String() string {
	if r.Name == "" && r.Namespace == "" {
		return r.Kind
	}
	if r.Namespace == "" {
		return r.Kind + "/" + r.Name
	}
	return r.Kind + "/" + r.Namespace + "/" + r.Name
}

// GroupKind returns the group and kind of the object.
func (r Ref) GroupKind() GroupKind { return GroupKind{Group: r.Group, Kind: r.Kind} }

// IsRoute reports whether objects of the kind only add routes, so that no other object's translation depends on them.
func (r Ref) IsRoute() bool {
	return strings.HasSuffix(r.Kind, "Mapping") || strings.HasSuffix(r.Kind, "Route") || r.Kind == "Ingress"
}

// Compare orders references by group, kind, namespace and name.
func (r Ref) Compare(o Ref) int {
	switch {
	case r.Group != o.Group:
		return strings.Compare(r.Group, o.Group)
	case r.Kind != o.Kind:
		return strings.Compare(r.Kind, o.Kind)
	case r.Namespace != o.Namespace:
		return strings.Compare(r.Namespace, o.Namespace)
	}
	return strings.Compare(r.Name, o.Name)
}

// GroupKind names a kind of objects whatever its version.
type GroupKind struct {
	Group string
	Kind  string
}

// String returns "kind.group", or the kind alone for the core group.
func (g GroupKind) String() string {
	if g.Group == "" {
		return g.Kind
	}
	return g.Kind + "." + g.Group
}

// Position is a place in an input file. Line counts from 1; 0 means that only the file is known.
type Position struct {
	File string
	Line int
}

// String returns "file:line", the file alone where no line is known, or "" for an object that came from no file.
// The file's name cannot start a line with "::", which GitHub Actions would run as a command.
func (p Position) String() string {
	file := escapeLineBreaks.Replace(p.File)
	if strings.HasPrefix(strings.TrimSpace(file), "::") {
		file = "./" + file
	}
	if p.Line == 0 {
		return file
	}
	return file + ":" + strconv.Itoa(p.Line)
}

var escapeLineBreaks = strings.NewReplacer("\n", `\n`, "\r", `\r`)
