package modules

import (
	"bytes"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// parsedResources holds the Envoy resources that translators have written, until the end of phase xds. Each is needed twice: when the
// host validates it, and for the phase's output. Parsing a large route configuration is most of an edit's cost.
type parsedResources struct {
	byItem sync.Map // from keyOf to parsedResource
}

type parsedResource struct {
	text     []byte
	resource *ir.Resource
}

// parse is envoy.Parse for an item. It is safe for concurrent use.
func (p *parsedResources) parse(i abi.Item, origins []ir.Origin) (*ir.Resource, error) {
	value, _ := p.byItem.Load(keyOf(i))
	last, found := value.(parsedResource)
	if !found || !bytes.Equal(last.text, i.Value) {
		resource, err := envoy.Parse(typePrefix+strings.TrimPrefix(i.Kind, kindPrefixXDS), i.Value, nil)
		if err != nil {
			return nil, err
		}
		last = parsedResource{i.Value, resource}
		p.byItem.Store(keyOf(i), last)
	}
	resource := *last.resource
	resource.Origins = origins
	return &resource, nil
}

func (p *parsedResources) clear() { p.byItem.Clear() }
