package evaluate

import (
	"github.com/chancery-gateway/chancery/runtime/internal/input/gatewayschema"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// CRDDefaults gives the custom objects from files the defaults of their CRDs. It precedes the fallbacks, so that a previous version
// is the object that the Wasm modules have read. The zero value is ready for use.
type CRDDefaults struct{ custom gatewayschema.CustomDefaults }

// Apply returns the snapshot to evaluate with a compiler.
func (d *CRDDefaults) Apply(s *snapshot.Snapshot, c Compiler) *snapshot.Snapshot {
	compiler, isComplete := c.(*translators.Compiler)
	if !isComplete {
		return s
	}
	modules, hasModules := compiler.Extender().(gatewayschema.KindReader)
	if !hasModules {
		return s
	}
	return d.custom.Apply(s, modules)
}
