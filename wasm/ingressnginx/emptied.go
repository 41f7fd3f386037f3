package main

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// This file places the 404 of a location block that had only harmless directives. It is not a guard, so it follows the order of
// nginx: an exact location, the longest prefix if it has ^~, the first regular expression, and the longest prefix.

func (l *location) applyEmptied(a response) {
	switch a.modifier {
	case "=":
		if !a.fromPeer {
			l.addToHost(a)
		}
		a.applyTo(l.insertIf(a.conditions...))
	case "~", "~*":
		l.applyEmptiedRegex(a)
	default:
		l.applyEmptiedPrefix(a)
	}
}

func (l *location) applyEmptiedRegex(a response) {
	if l.route.Match.PathKind == "exact" {
		return
	}
	r := l.insertIf(a.conditions...)
	if r.Match.PathKind == "segments" && l.path.Path != "/" { // The Prefix path /api also has the location "= /api".
		r.Match.Headers = append(r.Match.Headers, inverted(pathCondition("^"+regexp.QuoteMeta(l.path.Path)+"$")))
	}
	a.applyTo(r)
}

func (l *location) applyEmptiedPrefix(a response) {
	if l.server.regex && a.modifier == "" { // Every path is a regular expression, and such a host always has one for "/".
		return
	}
	if !a.fromPeer && l.isFirstOnHost("emptied"+a.match.Path) {
		l.addEmptiedPrefixToHost(a)
	}
	// The host's route misses other spellings, and yields to longer regular expressions.
	if l.server.regex || len(a.match.Path) > len(l.path.Path) {
		a.applyTo(l.insertIf(a.conditions...))
	}
}

func (l *location) addEmptiedPrefixToHost(a response) {
	// The Prefix path /api takes precedence over "location /api", and can be in an Ingress that is not a peer. Routes are ordered
	// by the length of their paths, so this one has /ap. Its condition has the whole prefix.
	m, conditions := *a.match, slices.Clone(a.conditions)
	if _, size := utf8.DecodeLastRuneInString(m.Path); m.Path != "/" {
		m.Path = m.Path[:len(m.Path)-size]
	}
	for _, other := range l.server.snippet.responses {
		if a.modifier == "" && strings.HasPrefix(other.modifier, "~") {
			other.applyTo(l.insertStandalone(m, slices.Concat(conditions, other.conditions)...))
			conditions = append(conditions, inverted(other.conditions[0]))
		}
	}
	a.applyTo(l.insertStandalone(m, conditions...))
}

func inverted(condition sdk.ValueMatch) sdk.ValueMatch {
	condition.Invert = true
	return condition
}
