package evaluate

import (
	"context"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Fork returns a configuration and a Fallback that start from the previous versions in c.Shared. They keep further versions to
// themselves. open may be nil.
func (c Config) Fork(open func(context.Context, *ir.Bootstrap) (Validator, error)) (Config, *Fallback) {
	parent := c.Shared
	c.Shared = &Shared{}
	c.Shared.Exchange(parent.current().encoded)
	f, _ := NewFallback(FallbackOptions{OpenValidator: open, Shared: c.Shared}) // Nothing is loaded.
	if parent != nil && parent.local.Load() != nil {
		f.remember(parent.local.Load())
	}
	return c, f
}
