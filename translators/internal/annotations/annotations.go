// Package annotations classifies the annotations of Ingress controllers other than ingress-nginx. Chancery applies none of them.
package annotations

import (
	"encoding/json"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// IgnoreKey is the annotation that lists the keys which Chancery neither reports nor closes a route for.
const IgnoreKey = "chancery.dev/ignore-annotations"

// Scope is the set of requests that an annotation can restrict.
type Scope uint8

// The scopes. From Paths on, each includes the paths of the annotated Ingress.
const (
	Unrelated    Scope = iota // not an annotation of the controller, or listed in IgnoreKey
	Setting                   // restricts nothing
	Paths                     // only those paths
	Backend                   // on a Service, every path to that Service
	Host                      // every Ingress with the same host
	LoadBalancer              // every Ingress of the same IngressGroup
)

// Restricts reports whether the annotation is a guard.
func (s Scope) Restricts() bool { return s >= Paths }

type controller struct {
	// marker is a part of spec.controller of its IngressClass, and usually of the name of that class.
	marker   string
	prefixes []string
	guards   []guard
}

type guard struct {
	// names are patterns for path.Match, separated by spaces.
	names string
	scope Scope
	// isOpen, if set, recognizes the values that restrict nothing.
	isOpen func(value string) bool
}

// AnyController makes Classify consider the annotations of all controllers. So does any other unknown name.
const AnyController = ""

// Classify returns the scope that the named controller gives an annotation of the object.
func Classify(o *snapshot.Object, key, controllerName string) Scope {
	prefix, name, _ := strings.Cut(key, "/")
	i := slices.IndexFunc(controllers, func(c controller) bool { return slices.Contains(c.prefixes, prefix) })
	if i < 0 || !controllers[i].mayBe(controllerName) || IsIgnored(o, key) {
		return Unrelated
	}
	for _, g := range controllers[i].guards {
		if !g.hasName(name) || !g.restricts(strings.TrimSpace(o.Annotations[key])) {
			continue
		}
		if o.Annotations["nginx.org/mergeable-ingress-type"] == "master" {
			return Host // A master has no paths. Its minions inherit the guard.
		}
		return g.scope
	}
	return Setting
}

// IsIgnored reports whether the object lists the key in IgnoreKey.
func IsIgnored(o *snapshot.Object, key string) bool { return includes(key)(o.Annotations[IgnoreKey]) }

// IsKnownController reports whether the name of a controller, or of its class, is one whose annotations Chancery recognizes.
func IsKnownController(name string) bool {
	return slices.ContainsFunc(controllers, func(c controller) bool { return strings.Contains(name, c.marker) })
}

func (c controller) mayBe(name string) bool {
	if strings.Contains(name, "ingress-nginx") { // This name contains F5's marker.
		return false
	}
	return strings.Contains(name, c.marker) || !IsKnownController(name)
}

// hasName ignores letter case, which is the safe choice where a controller does so too.
func (g guard) hasName(name string) bool {
	return slices.ContainsFunc(strings.Fields(g.names), func(pattern string) bool {
		matches, _ := path.Match(pattern, strings.ToLower(name)) // The patterns are valid.
		return matches
	})
}

func (g guard) restricts(value string) bool {
	isOpen := g.isOpen != nil && g.isOpen(value)
	return value != "" && !isOpen
}

// includes returns a test for lists that have one of the words, in any letter case. Commas or white space separate the entries.
func includes(words ...string) func(list string) bool {
	return func(list string) bool {
		entries := strings.Fields(strings.ToLower(strings.ReplaceAll(list, ",", " ")))
		return slices.ContainsFunc(words, func(word string) bool { return slices.Contains(entries, strings.ToLower(word)) })
	}
}

// AllowsEveryone reports whether a valid list of ranges includes every IPv4 address.
func AllowsEveryone(ranges string) bool {
	all := false
	for text := range strings.SplitSeq(ranges, ",") {
		prefix, err := netip.ParsePrefix(strings.TrimSpace(text))
		if err != nil {
			return false
		}
		if prefix.Bits() == 0 && prefix.Addr().Is4() {
			all = true
		}
	}
	return all
}

// verifiesNoClient accepts only the mode "off". With "passthrough", the backend trusts a header that a client could then forge.
func verifiesNoClient(value string) bool {
	type listener struct{ Mode string }
	var listeners []listener
	err := json.Unmarshal([]byte(value), &listeners)
	return err == nil && !slices.ContainsFunc(listeners, func(l listener) bool { return l.Mode != "off" })
}
