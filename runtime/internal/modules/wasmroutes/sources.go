package wasmroutes

import (
	"reflect"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// sourcesOfCluster returns the sources of one of the object's clusters, which a module's input lacks.
func (t *translation) sourcesOfCluster(name string) *ir.Sources {
	for _, c := range t.fragments.Clusters {
		if c.Name == name {
			return c.Sources
		}
	}
	return nil
}

// replacedSettings returns the records that cancel the sources of the settings that a Wasm module has changed. For example, an
// annotation can replace the timeout of the Module resource.
func replacedSettings(r, original *ir.Route) (records []ir.Source) {
	if original.Sources == nil {
		return nil
	}
	compare := func(field string, now, was any) {
		if _, isInherited := original.Sources.Of(field); isInherited && !reflect.DeepEqual(now, was) {
			records = append(records, ir.Source{Field: field})
		}
	}
	compare("cors", r.CORS, original.CORS)
	if now, was := r.Forward, original.Forward; now != nil && was != nil {
		compare("timeouts.request", now.TimeoutMillis, was.TimeoutMillis)
		compare("retry", now.Retry, was.Retry)
		compare("loadBalancer", now.Hash, was.Hash)
	}
	return records
}
