package routecache

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// List identifies a slice of routes by its address. Virtual hosts share such slices, so a pass handles each once.
type List struct {
	first  **ir.Route
	length int
}

// ListOf returns the identity of a slice that is not empty.
func ListOf(routes []*ir.Route) List { return List{&routes[0], len(routes)} }

// AddsRoute reports whether a route of now meets the condition. No route of before does.
func AddsRoute(before, now []*ir.RouteConfig, meets func(*ir.Route) bool) bool {
	searched := map[List]bool{}
	for _, host := range ir.HostChanges(before, now) {
		if host == nil || len(host.Routes) == 0 {
			continue
		}
		key := ListOf(host.Routes)
		if !searched[key] && slices.ContainsFunc(host.Routes, meets) {
			return true
		}
		searched[key] = true
	}
	return false
}
