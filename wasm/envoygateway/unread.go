package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// This file reports the fields that the translation has not read, by their class in fields.go.

const (
	noEquivalent = "Chancery has no equivalent of this field"
	helpRemove   = "check that the routes work without it, and then remove it"
)

// reportUnread reports each part of f that has not been read.
func (s *source) reportUnread(f *sdk.Field) {
	for _, unread := range f.Unread() {
		s.reportField(unread)
	}
}

// reportField reports a field that is not applied.
func (s *source) reportField(f *sdk.Field) {
	if !f.IsSet() {
		return
	}
	row := s.rowOf(tablePath(f))
	switch {
	case row.class == unknown:
		s.unsupported(f, "the field is unknown", "write the field as Envoy Gateway 1.10 defines it, or remove it")
	case row.class == translated && s.enterObject(f):
		s.reportUnread(f) // No code reads connection.connectionLimit, but each of its members has its own fix.
	case row.class == translated:
		s.reportMisfit(f)
	case f.JSON() == row.silent:
	case row.class == ignored:
		s.warn(f, "not applied: "+noEquivalent, cmp.Or(row.help, helpRemove))
	default:
		s.unsupported(f, noEquivalent, cmp.Or(row.help, helpRemove))
	}
}

// reportMisfit reports a translated field that the translation could not use.
func (s *source) reportMisfit(f *sdk.Field) {
	s.unsupported(f, "the value has the wrong type, or the field does not fit the others",
		"write the field as Envoy Gateway 1.10 defines it, or remove it")
}

var listIndex = regexp.MustCompile(`\[\d+\]`)

// tablePath returns the path of a field as the table writes it, such as "jwt.providers.issuer".
func tablePath(f *sdk.Field) string {
	return strings.TrimPrefix(listIndex.ReplaceAllString(f.Path(), ""), "spec.")
}

func (s *source) rows() []fieldRow { return slices.Concat(targetFields, tables[s.Kind].fields) }

// rowOf returns the row of a field. For an unknown field, that is the zero value.
func (s *source) rowOf(path string) fieldRow {
	at, name, isNested := strings.CutLast(path, ".")
	if !isNested {
		at, name = ".", path
	}
	for _, row := range s.rows() {
		if lists(row.at, at) && lists(row.members, name) {
			return row
		}
	}
	return fieldRow{}
}

// enterObject reports whether a field is an object whose members the table classifies. If so, only those remain to be read.
func (s *source) enterObject(f *sdk.Field) bool {
	path := tablePath(f)
	if !slices.ContainsFunc(s.rows(), func(row fieldRow) bool { return lists(row.at, path) }) {
		return false
	}
	f.Keys() // A value of another type stays unread.
	return !slices.Contains(f.Unread(), f)
}

// lists reports whether a list of the table has the word.
func lists(words, word string) bool { return slices.Contains(strings.Fields(words), word) }

// dropUnless warns about a translated field that has no effect here, unless it has the value that needs no warning.
func (s *source) dropUnless(f *sdk.Field, silentJSON string) {
	if f.IsSet() && f.JSON() != silentJSON {
		s.warn(f, "not applied: "+noEquivalent, helpRemove)
	}
}
