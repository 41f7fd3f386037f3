package effective

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// routerHeader is a request header that a route adds and Envoy's router may read.
type routerHeader struct {
	name, value, field string
	// variable is set if the value depends on the request.
	variable bool
}

// number returns the header's value, or unlimited if it is variable. Envoy ignores a value that is not a number.
func (h routerHeader) number(unlimited uint32) (n uint32, ok bool) {
	if h.variable {
		return unlimited, true
	}
	parsed, err := strconv.ParseUint(strings.TrimPrefix(strings.TrimSpace(h.value), "+"), 10, 32)
	return uint32(parsed), !errors.Is(err, strconv.ErrSyntax) // a larger number is parsed as the maximum
}

func (r *builtRoute) routerHeaders(features []*ir.Feature) (out []routerHeader) {
	for _, h := range r.HeaderChanges {
		if h.Direction == "request" && h.Action != "remove" && strings.HasPrefix(h.Name, "x-envoy-") {
			out = append(out, routerHeader{h.Name, h.Value, h.Field, strings.Contains(strings.ReplaceAll(h.Value, "%%", ""), "%")})
		}
	}
	for _, f := range features {
		if traits := f.Traits(); traits.Guard != "" { // a guard can copy a claim or a response header into the request
			for _, name := range traits.IdentityHeaders {
				out = append(out, routerHeader{name: strings.ToLower(name), variable: true})
			}
		}
	}
	return out
}

// applyRouterHeaders applies the request headers that turn retries on, or raise their number or a timeout. A lower value does
// not count, because it may not take effect: it can belong to one backend, and Envoy 1.40 reads the timeouts before it adds a
// route's headers, unlike 1.36. Hedged requests count toward the number of retries, so the hedging header changes nothing here.
func (r *builtRoute) applyRouterHeaders(features []*ir.Feature) {
	headers := r.routerHeaders(features)
	for _, h := range headers {
		if h.name != "x-envoy-retry-on" && h.name != "x-envoy-retry-grpc-on" {
			continue
		}
		r.Retries = cmp.Or(r.Retries, &Retries{Attempts: 1})
		for condition := range strings.SplitSeq(h.value, ",") {
			condition = strings.TrimSpace(condition)
			if condition != "" && !slices.Contains(r.Retries.On, condition) {
				r.Retries.On = append(r.Retries.On, condition)
			}
		}
	}
	for _, h := range headers {
		switch retries := r.Retries; {
		case h.name == "x-envoy-max-retries" && retries != nil:
			if n, ok := h.number(math.MaxUint32); ok && n > retries.Attempts {
				retries.Attempts, r.source.attempts = n, h.field
			}
		case h.name == "x-envoy-upstream-rq-timeout-ms":
			if ms, ok := h.raises(*r.Timeout); ok {
				r.Timeout, r.TimeoutOmitted, r.source.timeout = &ms, r.TimeoutOmitted && ms != 0, h.field
			}
		case h.name == "x-envoy-upstream-rq-per-try-timeout-ms" && retries != nil && retries.PerTryTimeout != nil:
			if ms, ok := h.raises(*retries.PerTryTimeout); ok {
				retries.PerTryTimeout = &ms
			}
		}
	}
}

// raises returns the header's timeout, and whether it is unlimited or longer than current. 0 means unlimited.
func (h routerHeader) raises(current int64) (ms int64, ok bool) {
	n, ok := h.number(0)
	longer := current != 0 && int64(n) > current
	raised := n == 0 || longer
	return int64(n), ok && raised
}
