// Package compare reports the differences between two compile results: the changed objects, settings, routes and Envoy
// resources, and the connections that Envoy would drain.
package compare

import (
	"io"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The kinds of changes.
const (
	Added   = "added"
	Removed = "removed"
	Changed = "changed"
)

// Change is one object, route or resource that differs.
type Change struct {
	Change string `json:"change"`
	Name   string `json:"name"`
	// Before and After describe a route's old and new behavior. They are empty for objects and resources.
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
}

// Drain is a set of connections that Envoy would drain.
type Drain struct {
	Listener string `json:"listener"`
	// Chain is "" when the whole listener drains.
	Chain  string `json:"chain,omitempty"`
	Reason string `json:"reason"`
}

// Report lists the differences between two results. Every list is sorted.
type Report struct {
	Objects   []Change `json:"objects"`
	Routes    []Change `json:"routes"`
	Resources []Change `json:"resources"`
	Drains    []Drain  `json:"drains"`
	// Settings are the effective settings that change on routes and listeners. Only their JSON form is stable.
	Settings []plan.Change `json:"settings"`

	// routes has the details of Routes, by which Write groups them.
	routes []routeChange
}

// Results compares two results.
func Results(a, b *translators.Result) *Report {
	r := &Report{Settings: plan.Compare(a, b), Routes: []Change{}}
	r.Objects = diff(objectHashes(a.Snapshot), objectHashes(b.Snapshot))
	r.routes = changedRoutes(a.Program, b.Program, r.Settings)
	for _, c := range r.routes {
		r.Routes = append(r.Routes, c.Change)
	}
	r.Resources = diff(resourceVersions(a.Resources), resourceVersions(b.Resources))
	r.Drains = exported(plan.DrainsWithPatches(a, b))
	return r
}

// Empty reports whether nothing differs.
func (r *Report) Empty() bool {
	return len(r.Objects)+len(r.Settings)+len(r.Routes)+len(r.Resources)+len(r.Drains) == 0
}

// diff compares two maps from name to content.
func diff(a, b map[string]string) []Change {
	out := []Change{}
	for name, before := range a {
		after, ok := b[name]
		switch {
		case !ok:
			out = append(out, Change{Change: Removed, Name: name})
		case after != before:
			out = append(out, Change{Change: Changed, Name: name})
		}
	}
	for name := range b {
		if _, ok := a[name]; !ok {
			out = append(out, Change{Change: Added, Name: name})
		}
	}
	slices.SortFunc(out, byName)
	return out
}

func objectHashes(s *snapshot.Snapshot) map[string]string {
	all := map[string]string{}
	for _, k := range s.Kinds() {
		for o := range s.List(k) {
			all[k.String()+"/"+strings.TrimPrefix(o.Ref.String(), o.Kind+"/")] = o.Hash.String()
		}
	}
	return all
}

func resourceVersions(set ir.ResourceSet) map[string]string {
	all := map[string]string{}
	for url, rs := range set {
		for _, r := range rs {
			all[url[strings.LastIndexByte(url, '.')+1:]+" "+r.Name] = r.Version
		}
	}
	return all
}

func exported(drains []plan.Drain) []Drain {
	all := []Drain{}
	for _, d := range drains {
		all = append(all, Drain(d))
	}
	return all
}

// isSlot reports whether a resource is an ECDS filter, which repeats the guards of a route configuration.
func isSlot(c Change) bool { return strings.HasPrefix(c.Name, "TypedExtensionConfig chancery.slot/") }

// Write writes the report as abbreviated text, with one entry for the routes of each object, and without the slots of route guards.
func (r *Report) Write(w io.Writer) error {
	var b strings.Builder
	writeNames(&b, "objects", r.Objects, 20)
	writeSettings(&b, r.Settings)
	r.writeRoutes(&b)
	writeCounts(&b, "Envoy resources", slices.DeleteFunc(slices.Clone(r.Resources), isSlot))
	if len(r.Drains) > 0 {
		b.WriteString("connections that would be drained\n")
		for _, d := range r.Drains {
			reportformat.Linef(&b, "  ! %s: %s", plan.Drain(d).Place(), d.Reason)
		}
	} else if !r.Empty() {
		b.WriteString("no connection would be drained\n")
	}
	if r.Empty() {
		b.WriteString("no difference\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}
