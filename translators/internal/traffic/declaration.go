// Package traffic declares the traffic settings of a RoutePolicy.
package traffic

import (
	"cmp"
	"maps"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

type (
	spec   = v1alpha1.RoutePolicySpec
	values = ir.TrafficSettings
)

// setting declares one traffic setting with the API type From and the IR type To. The first four fields are required.
type setting[From, To any] struct {
	path      string
	from      func(*spec) *From
	to        func(*values) **To
	translate func(t policyfield.Checker, path string, from *From) *To
	// keepsValidPart is set if translate omits what is invalid, so that its result applies in spite of errors.
	keepsValidPart bool
	// own reports whether the route's source object has the setting itself, and returns the value that then replaces the
	// inherited one. A nil value leaves the route as it is.
	own func(r *Route, inherited *To) (*To, bool)
	// merge and fields are set if policies override single fields of the setting. fields reports which of them a policy sets.
	merge  func(defaults, value *To) *To
	fields func(*From) map[string]bool
	// numbers replaces the numbers that a merge policy can bound, in a shallow copy of the value.
	numbers func(*To, NumberFunc)
	// route and cluster apply the value. cluster is called only for a field of ir.BackendSettings.
	route   func(*Route, *To)
	cluster func(*Route, *ir.Cluster, *To)
}

// declaration is a setting of any type.
type declaration interface {
	appendPaths([]string, *spec, *values) []string
	appendValues([]fieldValue, *values) []fieldValue
	read(policyfield.Checker, *spec, *values)
	inherit(s, defaults *values)
	useOwn(*values, *Route)
	mapNumbers(*values, NumberFunc)
	apply(*values, *Route, *ir.Cluster)
}

// Route is a forwarding route that settings may change in place.
type Route struct {
	*ir.Route
	Source *snapshot.Object
	// Mapping and HTTPRule are empty for a route of another kind.
	Mapping  v3alpha1.MappingSpec
	HTTPRule gw.HTTPRouteRule
	// Cluster is the route's first cluster, or nil. It is shared, and must not be changed.
	Cluster *ir.Cluster
	// Rewriter is the policy whose rewrite the route inherits, or nil.
	Rewriter    *snapshot.Object
	Diagnostics []snapshot.Diagnostic
}

// NumberFunc returns the replacement for a number. The path is that of the same field below a Mapping's spec.
type NumberFunc func(path string, n int64) int64

func (f NumberFunc) count(path string, n *uint32) *uint32 {
	if n == nil {
		return nil
	}
	return new(uint32(f(path, int64(*n))))
}

// Paths lists the valid settings of a spec, in the units in which one policy overrides another.
func Paths(policy *spec) (paths []string) {
	ignore := func(_, _, _ string) {}
	s := Translate(policyfield.Checker{Invalid: ignore, Omitted: ignore}, policy)
	for _, d := range settings {
		paths = d.appendPaths(paths, policy, &s)
	}
	return paths
}

func (d *setting[From, To]) appendPaths(paths []string, policy *spec, s *values) []string {
	if *d.to(s) == nil {
		return paths
	}
	if d.fields == nil {
		return append(paths, d.path)
	}
	isSet := d.fields(d.from(policy))
	for _, name := range slices.Sorted(maps.Keys(isSet)) {
		if isSet[name] {
			paths = append(paths, d.path+"."+name)
		}
	}
	return paths
}

// Translate returns the valid settings of a spec.
func Translate(t policyfield.Checker, policy *spec) (s values) {
	for _, d := range settings {
		d.read(t, policy, &s)
	}
	return s
}

func (d *setting[From, To]) read(t policyfield.Checker, policy *spec, s *values) {
	if from := d.from(policy); from != nil {
		valid, report := true, t.Invalid
		t.Invalid = func(path, message, help string) { valid = false; report(path, message, help) }
		if value := d.translate(t, d.path, from); valid || d.keepsValidPart {
			*d.to(s) = value
		}
	}
}

// Override returns the defaults with the settings that s has.
func Override(defaults, s values) values {
	for _, d := range settings {
		d.inherit(&s, &defaults)
	}
	return s
}

func (d *setting[From, To]) inherit(s, defaults *values) {
	if value := d.to(s); d.merge != nil {
		*value = d.merge(*d.to(defaults), *value)
	} else {
		*value = cmp.Or(*value, *d.to(defaults))
	}
}

// WithOwnFields lets the fields of the route's source object override s. The IR alone does not tell them from global defaults.
func (r *Route) WithOwnFields(s values) values {
	inherited := s
	for _, d := range settings {
		d.useOwn(&s, r)
	}
	timeoutSource, _ := r.Sources.Of("timeouts.request")
	r.recordOwnFields(&inherited, &s)
	if r.HasBackendRequest() {
		r.useBackendRequest(&s, inherited.TimeoutMillis)
		r.recordBackendRequest(&inherited, &s, timeoutSource)
	}
	return s
}

func (d *setting[From, To]) useOwn(s *values, r *Route) {
	if d.own == nil {
		return
	}
	if value, ok := d.own(r, *d.to(s)); ok {
		*d.to(s) = value
	}
}

// MapNumbers returns a copy of the settings with f applied to each number that a merge policy can bound.
func MapNumbers(s values, f NumberFunc) values {
	for _, d := range settings {
		d.mapNumbers(&s, f)
	}
	return s
}

func (d *setting[From, To]) mapNumbers(s *values, f NumberFunc) {
	if value := d.to(s); *value != nil && d.numbers != nil {
		*value = new(**value)
		d.numbers(*value, f)
	}
}

// Apply applies the settings to c, which is a copy of one of the route's clusters. If c is nil, it applies them to the route.
func (r *Route) Apply(s values, c *ir.Cluster) {
	if c == nil {
		s.BodyLimit = r.limitForProtocol(&s)
	}
	for _, d := range settings {
		d.apply(&s, r, c)
	}
}

func (d *setting[From, To]) apply(s *values, r *Route, c *ir.Cluster) {
	switch value := *d.to(s); {
	case value == nil:
	case c == nil && d.route != nil:
		d.route(r, value)
	case c != nil && d.cluster != nil:
		d.cluster(r, c, value)
	}
}
