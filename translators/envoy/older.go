package envoy

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	compressorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/compressor/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// Envoy silently ignores unknown fields, so the back end must know which of its fields an older version lacks. Of the API additions
// between 1.36 and 1.40, it sets core.v3.HealthCheck.name, the compressor's content_type_matcher and
// weaken_etag_on_compress, and the guard fields in internal/guards/olderguards.go.
//
// The Emitter targets the local Envoy, and Fit converts its output for older remote proxies. Unsupported format commands and similar
// values need no code here: the validator has the local Envoy's version and rejects them.

const fieldHealthChecks protowire.Number = 8 // Cluster.health_checks

// minor returns the minor number of a version such as "1.36.4", or 0 if it cannot be parsed.
func minor(version string) int {
	first, rest, _ := strings.Cut(version, ".")
	second, _, _ := strings.Cut(rest, ".")
	n, err := strconv.Atoi(second)
	if first != "1" || err != nil {
		return 0
	}
	return n
}

// older reports whether the Envoy is known to be older than 1.n.
func (e *Emitter) older(n int) bool { return e.minor != 0 && e.minor < n }

// fitCluster returns the cluster without the settings that the Envoy version lacks, and warnings about them.
func (e *Emitter) fitCluster(c *ir.Cluster) (*ir.Cluster, []snapshot.Diagnostic) {
	if len(c.HealthChecks) < 2 || !e.older(40) {
		return c, nil
	}
	var f checks.Errors
	f.Add(checks.TooOld, "health_checks", "Envoy 1.%d supports one health check per cluster; multiple checks require 1.40", e.minor)
	fit := *c
	fit.HealthChecks = c.HealthChecks[:1]
	found := f.Diagnostics(checks.UnitName("cluster", c.Name), "uses only its first health check", c.Origins)
	for i := range found {
		found[i].Severity = snapshot.Warning
	}
	return &fit, found
}

// fitChain converts a filter chain if the Envoy is older than 1.40.
func (e *Emitter) fitChain(m *listenerv3.FilterChain, f *checks.Errors) {
	if e.older(40) {
		fitHTTPFilters(m, f)
	}
}

// fitHTTPFilters converts compressors, attribution and the filters of guards for an Envoy before 1.40. It reports whether that changes anything.
func fitHTTPFilters(m *listenerv3.FilterChain, f *checks.Errors) (changed bool) {
	for _, filter := range m.GetFilters() {
		var manager hcmv3.HttpConnectionManager
		if filter.GetTypedConfig().UnmarshalTo(&manager) != nil {
			continue // TCP
		}
		fit, scope := fitAttribution(&manager), scopeIDOf(&manager)
		fit = guards.AddOlderFilters(&manager) || fit
		for i, h := range manager.HttpFilters {
			if x := guards.FitGuardFilter(h, scope); x != nil {
				manager.HttpFilters[i], fit = x, true
			}
			fit = fitCompressor(h, f) || fit
		}
		if fit {
			filter.ConfigType = &listenerv3.Filter_TypedConfig{TypedConfig: f.Pack("filters", &manager)}
			changed = true
		}
	}
	return changed
}

// fitCompressor converts the filter if it is a compressor, and reports whether that changes it.
func fitCompressor(h *hcmv3.HttpFilter, f *checks.Errors) (changed bool) {
	var c compressorv3.Compressor
	if !h.GetTypedConfig().MessageIs(&c) || h.GetTypedConfig().UnmarshalTo(&c) != nil {
		return false
	}
	responses := c.GetResponseDirectionConfig()
	common := responses.GetCommonConfig()
	if len(common.GetContentTypeMatcher()) == 0 && !responses.GetWeakenEtagOnCompress() {
		return false
	}
	responses.WeakenEtagOnCompress = false
	if common != nil {
		for _, t := range common.ContentTypeMatcher {
			//lint:ignore SA1019 this is what Envoys before 1.40 know
			common.ContentType = append(common.ContentType, t.GetExact())
		}
		common.ContentTypeMatcher = nil
	}
	h.ConfigType = &hcmv3.HttpFilter_TypedConfig{TypedConfig: f.Pack("http_filters."+h.Name, &c)}
	return true
}

// Fit returns a function that converts resources for a remote Envoy of an older version, or nil if the version needs no conversion.
// lacks describes the behavior that the conversion loses, or is "". The function is for one Envoy, because it compares each listener
// with the previous version.
func Fit(version string) func(*ir.Resource) (fit *ir.Resource, lacks string) {
	n := minor(version)
	if n == 0 || n >= 40 {
		return nil
	}
	histories := map[string]*chainHistory{}
	return func(r *ir.Resource) (*ir.Resource, string) {
		switch {
		case r.Type == ir.TypeCluster && len(protofield.Values(r.Value, fieldHealthChecks)) > 1:
			var m clusterv3.Cluster
			if proto.Unmarshal(r.Value, &m) != nil {
				break
			}
			count := len(m.HealthChecks)
			m.HealthChecks = m.HealthChecks[:1]
			m.HealthChecks[0].Name = "" // also new in 1.40
			return wire.WithMessage(r, &m), fmt.Sprintf("%s uses only the first of its %d health_checks: Envoy 1.%d supports one per cluster; multiple checks require 1.40",
				checks.UnitName("cluster", r.Name), count, n)
		case r.Type == ir.TypeRouteConfig:
			return guards.FitRoutes(r, n)
		case r.Type == ir.TypeExtension:
			return guards.FitSlot(r), ""
		case r.Type == ir.TypeListener:
			var m listenerv3.Listener
			if proto.Unmarshal(r.Value, &m) != nil {
				break
			}
			if histories[r.Name] == nil {
				histories[r.Name] = &chainHistory{}
			}
			changed := histories[r.Name].drainAfterMoves(&m)
			var f checks.Errors
			for _, chain := range append(slices.Clone(m.FilterChains), m.DefaultFilterChain) {
				changed = fitHTTPFilters(chain, &f) || changed
			}
			lacks := ""
			if bytes.Contains(r.Value, []byte(routeStatsLogger)) {
				lacks = noRouteMetrics(n)
			}
			if changed && len(f) == 0 {
				return wire.WithMessage(r, &m), lacks
			}
		}
		return r, ""
	}
}
