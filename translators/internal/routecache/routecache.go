// Package routecache caches what a compiler pass computes from each route.
package routecache

import "github.com/chancery-gateway/chancery/translators/ir"

// slack is the number of unused entries that are not worth a visit to all routes.
const slack = 64

// Cache holds a value for each route. Routes are immutable, so an edit adds an entry and leaves the old one unused.
type Cache[V any] struct {
	Entries map[*ir.Route]V
	// live is the number of entries after the last eviction, or after the first pass that added any.
	live int
}

// New returns an empty cache.
func New[V any]() Cache[V] { return Cache[V]{Entries: map[*ir.Route]V{}} }

// Sweep evicts the routes that configs lack, once the cache has doubled. Call it after each pass, with the input of that pass.
func (c *Cache[V]) Sweep(configs []*ir.RouteConfig) {
	if c.live == 0 {
		c.live = len(c.Entries)
	}
	if len(c.Entries) <= 2*c.live+slack {
		return
	}
	kept := make(map[*ir.Route]V, c.live)
	for r := range ir.AllRoutes(configs) {
		if value, ok := c.Entries[r]; ok {
			kept[r] = value
		}
	}
	c.Entries, c.live = kept, len(kept)
}
