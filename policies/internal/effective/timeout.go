package effective

import (
	"cmp"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// setTimeouts sets the request and idle timeouts, and marks those that no object asks for. declared is the action before
// RoutePolicies and ir-phase Wasm modules, or nil.
func (b *builder) setTimeouts(r builtRoute, node *ir.Route, declared *ir.Forward) (policySetsTimeout bool) {
	f := node.Forward
	declared = cmp.Or(declared, f)
	r.Timeout, r.IdleTimeout = &f.TimeoutMillis, f.IdleTimeoutMillis
	setsIdle := equals(b.mapping().IdleTimeout, 0)
	for _, p := range r.policies {
		policySetsTimeout = policySetsTimeout || equals(p.Settings.TimeoutMillis, f.TimeoutMillis)
		setsIdle = setsIdle || equals(p.Settings.IdleTimeoutMillis, 0)
	}
	if declared.TimeoutMillis == f.TimeoutMillis && !policySetsTimeout {
		mappingOmits := r.source.api == mappingAPI && b.mapping().Timeout == nil
		ruleOmits := r.source.api == gatewayAPI && f.TimeoutMillis == 0 && !b.rule(r.source).setsTimeout()
		ingressOmits := node.Defaults.NoTimeout && f.TimeoutMillis == 0
		r.TimeoutOmitted = mappingOmits || ruleOmits || ingressOmits
	}
	if tryReplacesTimeout(node) {
		r.Timeout = f.Retry.PerTryTimeoutMillis
	}
	if retriesRemoveTimeout(node) {
		r.Timeout = new(int64)
		r.TimeoutOmitted = true
	}
	if equals(f.IdleTimeoutMillis, 0) && !setsIdle {
		// The idle timeout stays off if a policy replaces the request timeout of 0. A Gateway API rule has no idle timeout field.
		sourceImplies := declared.TimeoutMillis == 0 || r.source.api == gatewayAPI
		staysOff := equals(declared.IdleTimeoutMillis, 0) && sourceImplies
		r.IdleImplied = f.TimeoutMillis == 0 || staysOff
	}
	return policySetsTimeout
}

// tryReplacesTimeout reports whether a written perTryTimeout takes the place of the default timeout of an Ingress.
func tryReplacesTimeout(node *ir.Route) bool {
	f := node.Forward
	return limitsTries(f) && node.EffectiveForward().TimeoutMillis != f.TimeoutMillis
}

// retriesRemoveTimeout reports whether written retry conditions leave an Ingress without its default timeout.
func retriesRemoveTimeout(node *ir.Route) bool {
	f := node.EffectiveForward()
	return f.TimeoutMillis != node.Forward.TimeoutMillis && !limitsTries(f)
}

func limitsTries(f *ir.Forward) bool {
	return f.Retry != nil && f.Retry.PerTryTimeoutMillis != nil && *f.Retry.PerTryTimeoutMillis > 0
}

// markDefaults lists the fields that still have the default values of a Wasm module. d may be nil.
func (r *Route) markDefaults(d *ir.RouteDefaults, policySetsTimeout bool) {
	if d == nil {
		return
	}
	mark := func(field string, isDefault bool) {
		if isDefault {
			r.Defaults = append(r.Defaults, field)
		}
	}
	mark("timeout_ms", equals(d.TimeoutMillis, *r.Timeout) && !policySetsTimeout)
	mark("idle_timeout_ms", r.IdleTimeout != nil && equals(d.IdleTimeoutMillis, *r.IdleTimeout))
	mark("connect_timeout_ms", equals(d.ConnectTimeoutMillis, r.ConnectTimeout))
	mark("retries", r.Retries != nil && equals(d.NumRetries, r.Retries.Attempts))
}

// setsTimeout reports whether the rule sets the request timeout, or turns it off with a backendRequest of 0.
func (r sourceRule) setsTimeout() bool {
	perTry, err := time.ParseDuration(r.Timeouts.BackendRequest)
	turnsOff := err == nil && perTry == 0
	return r.Timeouts.Request != "" || turnsOff
}

func equals[T comparable](p *T, value T) bool { return p != nil && *p == value }
