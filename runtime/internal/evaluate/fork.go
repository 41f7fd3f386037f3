package evaluate

import (
	"cmp"
	"context"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/losttarget"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/scope"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Detach returns a configuration that starts from the previous versions in c.Shared, and keeps further versions to itself.
func (c Config) Detach() Config {
	parent := c.Shared.store()
	c.Shared = &Shared{}
	c.Shared.store().ImportFrom(parent)
	if state := parent.Local(); state != nil {
		c.Shared.store().SetLocal(state)
	}
	return c
}

// Fork returns the result of Detach with a Fallback for it. open may be nil.
func (c Config) Fork(open func(context.Context, *ir.Bootstrap) (Validator, error)) (Config, *Fallback) {
	c = c.Detach()
	return c, resume(FallbackOptions{OpenValidator: open, Shared: c.Shared})
}

// resume returns a Fallback that starts from the previous versions in o.Shared, which may be nil. It writes to o.Shared, so no
// gateway may use that.
func resume(o FallbackOptions) *Fallback {
	state := o.Shared.store().Local()
	f, _ := NewFallback(o) // Nothing is loaded.
	if state != nil {
		f.setState(state)
	}
	return f
}

// Serving returns the previous versions of a gateway that serves every object of s. A command that cannot ask the gateway assumes
// that an object under `onDeny: keepLastGood` is older than the policy.
func Serving(s *snapshot.Snapshot) *Shared {
	shared := &Shared{}
	shared.store().SetLocal(&lastgood.State{Accepted: s, Baseline: losttarget.Baseline{Admitted: s}})
	return shared
}

// Follow gives a dry run the gateway's previous versions of the objects that are unchanged from live. With a nil gateway, it
// assumes Serving(live).
func (f *Fallback) Follow(gateway *Shared, live *snapshot.Snapshot) {
	if gateway == nil {
		gateway = Serving(live)
	}
	f.gateway, f.live = gateway.store(), live
}

// baseline returns the last served configuration. For a dry run that follows a gateway, it is the gateway's.
func (f *Fallback) baseline() *losttarget.Baseline {
	served := &cmp.Or(f.gateway.Local(), f.state.Load()).Baseline
	if f.part == nil {
		return served
	}
	return &losttarget.Baseline{Admitted: served.Admitted, Program: f.part, Grants: served.Grants, Lost: served.Lost}
}

// CompareWith replaces the gateway's program for a dry run that has only some of the routes. The others would count as deleted.
func (f *Fallback) CompareWith(part *ir.Program) { f.part = part }

// History returns nil until this process has served a configuration of its own. s may be nil.
func (s *Shared) History() *scope.History {
	state := s.store().Local()
	if state == nil || state.Rules == nil {
		return nil
	}
	history := &scope.History{Accepted: state.Accepted, Admitted: state.Admitted, Clusters: state.Program.Clusters, Rules: state.Rules}
	history.Lost = map[snapshot.Ref][]string{}
	for binding, lost := range state.Lost {
		for _, area := range lost.Areas {
			hosts := area.RuleHosts()
			history.Lost[binding.Policy] = append(history.Lost[binding.Policy], hosts...)
			history.Lost[binding.Target.Object] = append(history.Lost[binding.Target.Object], hosts...)
		}
	}
	return history
}

// historyOf returns the state from which a rejected version of an object takes its previous version.
func (f *Fallback) historyOf(ref snapshot.Ref, version snapshot.Hash) *lastgood.State {
	if state := f.gateway.Local(); state != nil && object.Hash(object.Get(f.live, ref)) == version {
		return state
	}
	return f.state.Load()
}
