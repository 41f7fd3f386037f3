package xds

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// Envoy hashes and compares all filter chains of a changed listener, and nearly all of a chain is its HTTP connection manager.
// This file moves each TLS chain's manager into an extension configuration. managers.go delivers those.

const (
	// managerPrefix and a hash of the content are the name of a manager. Under a fixed name, open connections would keep their old
	// guards, because Envoy drains only the chains that have changed.
	managerPrefix = "hcm/"
	// splitMark ends the version of a split listener. A release that does not split would otherwise keep that listener, and remove
	// its managers.
	splitMark = "+split"
)

// Field numbers (Envoy docs: config.listener.v3.Filter, config.core.v3.ExtensionConfigSource and TypedExtensionConfig).
const (
	fieldConfigDiscovery protowire.Number = 5
	fieldConfigSource    protowire.Number = 1
	fieldTypeURLs        protowire.Number = 4
	fieldExtensionConfig protowire.Number = 2
)

// managerSource is the encoded ConfigSource {ads: {}, initial_fetch_timeout: 0s, resource_api_version: V3}. After a timeout, Envoy
// would activate a chain without its manager. The source must never change, because Envoy allows one subscription for each name.
const managerSource = "\x1a\x00\x22\x00\x30\x02"

// splitListener is a listener that names its managers, and those managers by name. It is immutable.
type splitListener struct {
	resource *ir.Resource
	managers map[string]*manager
}

// manager is the HTTP connection manager of one or more filter chains.
type manager struct {
	// config is the encoded Any. It is a part of the published listener.
	config []byte
	// resource copies config when the first stream needs it. Envoy already holds most managers of a changed listener.
	resource func() *ir.Resource
}

func newManager(name string, config []byte) *manager {
	encode := func() *ir.Resource {
		value := appendBytes(appendName(nil, name), fieldExtensionConfig, withFixedRouteResponses(config))
		return &ir.Resource{Type: ir.TypeExtension, Name: name, Version: name, Value: value}
	}
	return &manager{config: config, resource: sync.OnceValue(encode)}
}

func isManagerName(name string) bool { return strings.HasPrefix(name, managerPrefix) }

// newSplitListener moves the managers out of a listener's TLS chains. A QUIC chain has another transport socket, and so keeps its manager,
// as Envoy requires.
func newSplitListener(listener *ir.Resource) *splitListener {
	managers := map[string]*manager{}
	value := editTLSFilters(listener.Value, func(filter []byte) []byte {
		config := protofield.First(filter, fieldFilterConfig)
		content := unpack(config, httpManagerType)
		if content == nil || hasOtherSubscription(content) {
			return filter
		}
		hash := sha256.Sum256(config)
		name := managerPrefix + hex.EncodeToString(hash[:16])
		managers[name] = newManager(name, config)
		source := appendBytes(nil, fieldConfigSource, []byte(managerSource))
		source = appendBytes(source, fieldTypeURLs, protofield.First(config, fieldAnyType))
		return appendBytes(appendName(nil, name), fieldConfigDiscovery, source)
	})
	if len(managers) == 0 {
		return &splitListener{resource: listener}
	}
	out := *listener
	out.Value = value
	out.Version += splitMark
	return &splitListener{&out, managers}
}

// withNames returns the listener with the manager names that rename returns. It returns l if none changes.
func (l *splitListener) withNames(rename func(string) string) *splitListener {
	changed := false
	for name := range l.managers {
		changed = changed || rename(name) != name
	}
	if !changed {
		return l
	}
	out := &splitListener{new(*l.resource), map[string]*manager{}}
	editName := func(name []byte) []byte {
		m := l.managers[string(name)]
		if m == nil {
			return name
		}
		renamed := rename(string(name))
		if renamed != string(name) {
			m = newManager(renamed, m.config)
		}
		out.managers[renamed] = m
		return []byte(renamed)
	}
	out.resource.Value = editTLSFilters(l.resource.Value, func(filter []byte) []byte {
		return editAt(filter, []protowire.Number{fieldName}, editName)
	})
	return out
}

// split returns the split form of a listener. All streams share that of a published one.
func (p *publishedSet) split(listener *ir.Resource) *splitListener {
	for _, l := range p.listeners {
		if l.resource == listener {
			return l.split()
		}
	}
	return newSplitListener(listener)
}

// editTLSFilters replaces each network filter of a listener's TLS chains.
func editTLSFilters(listener []byte, edit func(filter []byte) []byte) []byte {
	editChain := func(chain []byte) []byte {
		if tlsContextOf(chain) == nil {
			return chain
		}
		return editAt(chain, []protowire.Number{fieldNetworkFilters}, edit)
	}
	listener = editAt(listener, []protowire.Number{fieldChains}, editChain)
	return editAt(listener, []protowire.Number{fieldDefaultChain}, editChain)
}

func appendBytes(message []byte, field protowire.Number, value []byte) []byte {
	message = protowire.AppendTag(message, field, protowire.BytesType)
	return protowire.AppendBytes(message, value)
}
