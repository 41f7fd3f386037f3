package translators

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// UseKeys makes fetched JWT keys an input of later compiles. keys returns the valid key set of a source in the program, or nil
// to let Envoy fetch it. It must not block. Intermediate.KeySources then lists the sources to fetch.
func (c *Compiler) UseKeys(keys func(*ir.Program, envoy.KeySource) []byte) { c.keys = keys }

// addKeys adds a secret for each source that has keys. emitted holds the resources from before the Wasm xds phase.
func (c *Compiler) addKeys(x *compilation, emitted ir.ResourceSet) {
	if c.keys == nil {
		return
	}
	sources := c.emitter.KeySources(x.Program)
	var secrets []*ir.Resource
	for i := range sources {
		s := &sources[i]
		before := ir.Find(emitted[ir.TypeCluster], s.Cluster.Name)
		after := ir.Find(x.output.Resources[ir.TypeCluster], s.Cluster.Name)
		s.CompareCluster(before, after)
		if keys := c.keys(x.Program, *s); keys != nil {
			secrets = append(secrets, s.Secret(keys))
		}
	}
	x.Intermediate.KeySources = sources
	if len(secrets) == 0 {
		return
	}
	secrets = append(secrets, x.output.Resources[ir.TypeSecret]...)
	slices.SortFunc(secrets, func(a, b *ir.Resource) int { return strings.Compare(a.Name, b.Name) })
	x.output.Resources = maps.Clone(x.output.Resources)
	// Several guards can have the same provider.
	x.output.Resources[ir.TypeSecret] = slices.CompactFunc(secrets, func(a, b *ir.Resource) bool { return a.Name == b.Name })
}
