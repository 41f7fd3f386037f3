package wasm

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot/memo"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// Shared lets several hosts compile a Wasm module once, and share the work of equal calls, as both sides of a comparison make them.
// Without look-ups, the output of a Wasm module depends only on its code, configuration and input. Failures are not shared, and each
// host has its own instances, and checks and applies the output itself. The zero value is ready for use.
type Shared struct {
	// responses are kept only in a scope of package memo.
	responses memo.Table[knownResponse]
	codes     sync.Map // from codeKey to *code
}

type knownResponse struct {
	output []byte
	spent  usage
}

// Close frees the compiled code. The hosts must be closed first.
func (s *Shared) Close() {
	for _, c := range s.codes.Range {
		c.(*code).close()
	}
}

// compiled returns the code of a key, or nil. s may be nil.
func (s *Shared) compiled(k codeKey) *code {
	if s == nil {
		return nil
	}
	stored, _ := s.codes.Load(k)
	c, _ := stored.(*code)
	return c
}

// keep takes over the code from its host, unless another host was first. s may be nil.
func (s *Shared) keep(k codeKey, c *code) {
	if s != nil && c.rules == nil { // Rego records the inputs on which it has failed.
		s.codes.LoadOrStore(k, c)
	}
}

// sharedTranslation is exchange for a translation without look-ups, unless an equal call has succeeded.
func (m *module) sharedTranslation(ctx context.Context, input []byte) (*abi.Response, usage, error) {
	key := fmt.Appendf(nil, "%s %#v %x %x", m.code.info.Digest, m.limits, sha256.Sum256(m.config), sha256.Sum256(input))
	if known, isKnown := m.shared.responses.Load(key); isKnown {
		response, err := parseResponse(known.output)
		return response, known.spent, err
	}
	response, output, spent, err := m.exchangeOutput(ctx, exportTranslate, input, nil, pooledInstance)
	if err == nil {
		m.shared.responses.Store(key, knownResponse{output, spent})
	}
	return response, spent, err
}
