package gatewayapi

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	// All Gateways share Envoy's memory, so a connection's buffer is bounded.
	maxBufferBytes = 256 << 20
	// Envoy accepts no higher max_request_headers_kb.
	maxHeadersKB = 8192
)

// clientLimits are the limits among a Gateway's client settings. A zero field keeps the value of the Module resource.
type clientLimits struct {
	idleTimeout                     *time.Duration
	bufferBytes, headers, headersKB uint32
}

func (c clientLimits) check() error {
	switch idle := value(c.idleTimeout, 0); {
	case idle != 0 && idle < time.Millisecond:
		return errors.New("idleTimeout must be at least 1ms, or 0s for no timeout")
	case c.bufferBytes > maxBufferBytes:
		return fmt.Errorf("bufferLimitBytes must be at most %d", maxBufferBytes)
	case c.headersKB > maxHeadersKB:
		return fmt.Errorf("maxRequestHeadersKB must be at most %d", maxHeadersKB)
	}
	return nil
}

// key is equal for equal limits, and empty if none is set.
func (c clientLimits) key() string {
	if c == (clientLimits{}) {
		return ""
	}
	return fmt.Sprint(value(c.idleTimeout, -1), c.bufferBytes, c.headers, c.headersKB)
}

func (c clientLimits) apply(f *ir.SectionFragment) {
	f.BufferLimit = cmp.Or(c.bufferBytes, f.BufferLimit)
	if f.HTTP == nil || c == (clientLimits{}) {
		return
	}
	settings := *f.HTTP.Settings // all Gateways share the original
	settings.MaxRequestHeaders = c.headers
	settings.MaxRequestHeadersKB = cmp.Or(c.headersKB, settings.MaxRequestHeadersKB)
	if c.idleTimeout != nil {
		settings.IdleTimeoutMillis = new(c.idleTimeout.Milliseconds())
	}
	f.HTTP.Settings = &settings
}
