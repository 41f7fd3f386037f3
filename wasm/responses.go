package wasm

import (
	"context"
	"crypto/sha256"
	"sync"

	"github.com/chancery-gateway/chancery/wasm/abi"
)

// Responses lets several hosts share the work of equal calls, as both sides of a comparison make them. Without look-ups, the output
// of a Wasm module depends only on its code, configuration and input. Failures are not shared, and each host checks and applies
// the output itself. Nothing is evicted, so it is only for commands that end soon. The zero value is ready for use.
type Responses struct {
	known sync.Map // from responseKey to knownResponse
}

type responseKey struct {
	code          Digest
	limits        abi.Limits
	config, input [sha256.Size]byte
}

type knownResponse struct {
	output []byte
	spent  usage
}

// sharedTranslation is exchange for a translation without look-ups, unless an equal call has succeeded.
func (m *module) sharedTranslation(ctx context.Context, input []byte) (*abi.Response, usage, error) {
	key := responseKey{m.code.info.Digest, m.limits, sha256.Sum256(m.config), sha256.Sum256(input)}
	if value, isKnown := m.responses.known.Load(key); isKnown {
		known := value.(knownResponse)
		response, err := parseResponse(known.output)
		return response, known.spent, err
	}
	response, output, spent, err := m.exchangeOutput(ctx, exportTranslate, input, nil, pooledInstance)
	if err == nil {
		m.responses.known.Store(key, knownResponse{output, spent})
	}
	return response, spent, err
}
