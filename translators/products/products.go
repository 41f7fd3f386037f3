// Package products classifies the fields and annotations of gateways and load balancers. The compiler warns about the guards that it
// does not apply, and the review of a change reports the edits that are not harmless.
package products

import (
	"path"
	"slices"
	"strings"
)

// Class is a set of fields and annotations.
type Class uint8

// The classes. They can overlap.
const (
	Harmless Class = iota // cannot admit a client
	Guard                 // can only reject requests
	Shown                 // has no confidential value
)

// Has reports whether an API group and a kind, or the prefix and the name of an annotation, belong to a product.
func Has(domain, name string) bool { return productsOf(domain, name) != nil }

// Fields returns the patterns of a kind's fields in the class, separated by white space.
func (c Class) Fields(group, kind string) (patterns string) {
	for _, p := range append(productsOf(group, kind), everyProduct) {
		columns := [...]string{Harmless: p.harmless, Guard: p.guards, Shown: p.shown}
		patterns += " " + columns[c]
	}
	return patterns
}

// HasAnnotation reports whether the annotation PREFIX/NAME is in the class. Common names count with any prefix.
func (c Class) HasAnnotation(prefix, name string) bool {
	return slices.ContainsFunc(strings.Fields(c.Fields(prefix, name)), func(pattern string) bool {
		// The user chooses the text after a dot, as in conditions.my-timeout.
		return strings.Contains(name, ".") == strings.Contains(pattern, ".") && matches(pattern, "@"+name)
	})
}

func productsOf(domain, name string) (rows []product) {
	key := domain + "/" + name
	selects := func(pattern string) bool {
		if strings.Contains(pattern, "/") {
			return matches(pattern, key)
		}
		return matches(pattern, domain) || strings.HasSuffix(domain, "."+pattern)
	}
	for _, p := range products {
		if slices.ContainsFunc(strings.Fields(p.domains), selects) {
			rows = append(rows, p)
		}
	}
	return rows
}

func matches(pattern, text string) bool {
	ok, _ := path.Match(pattern, text) // The patterns are valid.
	return ok
}
