package policies

import (
	"cmp"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// recordCeilings makes the Module resource the source of each number that applyCeilings has replaced. It changes the routes of
// bounded, which are new copies wherever they differ from those of asked.
func (a *Admitter) recordCeilings(asked, bounded *ir.Fragments, warnings []snapshot.Diagnostic) {
	for i, fragment := range bounded.Routes {
		r, original := fragment.Route, asked.Routes[i].Route
		if r == original {
			continue
		}
		record := func(path, key string, was, now int64) {
			for _, w := range warnings {
				if w.Detail == path && was != now {
					r.Sources = r.Sources.With(ir.Source{
						Field: ir.RoutePolicyField(path), Object: a.defaults.module.Ref, At: "spec.config." + key, Ceiling: w.Policy, Asked: was,
					})
					return
				}
			}
		}
		record("timeout_ms", "cluster_request_timeout_ms", original.Forward.TimeoutMillis, r.Forward.TimeoutMillis)
		record("retry_policy.num_retries", "retry_policy.num_retries", retriesOf(original.Forward), retriesOf(r.Forward))
	}
}

func retriesOf(f *ir.Forward) int64 {
	if f.Retry == nil {
		return 0
	}
	return int64(*cmp.Or(f.Retry.NumRetries, new(uint32(1)))) // Envoy's default
}
