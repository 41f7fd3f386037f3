package effective

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// addRetryHeaders applies the request headers that turn retries on or raise their number. Envoy reads them after it has added the
// route's headers. It reads the timeout and hedging headers before that, so a route's header changes do not affect those.
func (r builtRoute) addRetryHeaders(features []*ir.Feature) {
	var attempts uint32
	var field string
	apply := func(name, value string, variable bool, from string) {
		switch name {
		case "x-envoy-retry-on", "x-envoy-retry-grpc-on":
			r.Retries = cmp.Or(r.Retries, &Retries{Attempts: 1})
			for condition := range strings.SplitSeq(value, ",") {
				if condition = strings.TrimSpace(condition); condition != "" && !slices.Contains(r.Retries.On, condition) {
					r.Retries.On = append(r.Retries.On, condition)
				}
			}
		case "x-envoy-max-retries":
			// ParseUint returns 0 for text, which Envoy ignores, and the maximum for a larger number.
			n, _ := strconv.ParseUint(strings.TrimPrefix(strings.TrimSpace(value), "+"), 10, 32)
			if variable {
				n = math.MaxUint32
			}
			if uint32(n) > attempts {
				attempts, field = uint32(n), from
			}
		}
	}
	for _, h := range r.HeaderChanges {
		if h.Direction == "request" && h.Action != "remove" {
			apply(h.Name, h.Value, strings.Contains(strings.ReplaceAll(h.Value, "%%", ""), "%"), h.Field)
		}
	}
	for _, f := range features {
		if traits := f.Traits(); traits.Guard != "" { // a guard can copy a claim or a response header into the request
			for _, name := range traits.IdentityHeaders {
				apply(strings.ToLower(name), "", true, "")
			}
		}
	}
	// A lower value may not take effect: it can belong to one backend, or be appended to another value.
	if r.Retries != nil && attempts > r.Retries.Attempts {
		r.Retries.Attempts, r.Retries.Field = attempts, field
	}
}
