package evaluate

import (
	"context"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Fork returns a configuration and a Fallback that start from the previous versions in c.Shared. They keep further versions to
// themselves. open may be nil.
func (c Config) Fork(open func(context.Context, *ir.Bootstrap) (Validator, error)) (Config, *Fallback) {
	parent := c.Shared
	c.Shared = &Shared{}
	c.Shared.Exchange(parent.current().encoded)
	return c, resume(parent, FallbackOptions{OpenValidator: open, Shared: c.Shared})
}

// resume returns a Fallback that starts from the previous versions in from, which may be nil.
func resume(from *Shared, o FallbackOptions) *Fallback {
	state := from.state()
	f, _ := NewFallback(o) // Nothing is loaded.
	if state != nil {
		f.remember(state)
	}
	return f
}

// Serving returns the previous versions of a gateway that serves every object of s. A command that cannot ask the gateway assumes
// that an object under `onDeny: keepLastGood` is older than the policy.
func Serving(s *snapshot.Snapshot) *Shared {
	shared := &Shared{}
	shared.local.Store(&lastGood{accepted: s, admitted: s})
	return shared
}

// Follow gives a dry run the gateway's previous versions of the objects that are unchanged from live. With a nil gateway, it
// assumes Serving(live).
func (f *Fallback) Follow(gateway *Shared, live *snapshot.Snapshot) {
	if f.gateway, f.live = gateway, live; gateway == nil {
		f.gateway = Serving(live)
	}
}

// history returns the state from which a rejected version of an object takes its previous version.
func (f *Fallback) history(ref snapshot.Ref, version snapshot.Hash) *lastGood {
	if state := f.gateway.state(); state != nil && hashOf(get(f.live, ref)) == version {
		return state
	}
	return f.state.Load()
}
