package envoy

import (
	"fmt"
	"slices"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	statsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/stats/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
)

// These access loggers count requests by the metadata of attribution.go, so a client cannot add a series. All filter chains share
// the series of a logger, which therefore outlast an edit of a listener.
const (
	tenantStatsLogger = "chancery.tenant_stats"
	routeStatsLogger  = "chancery.route_stats"
)

func isStatistics(l *accesslogv3.AccessLog) bool {
	return l.Name == tenantStatsLogger || l.Name == routeStatsLogger
}

// tenantStatistics returns the logger that counts the requests of each tenant.
func tenantStatistics(f *checks.Errors) *accesslogv3.AccessLog {
	return statistics(&typev3.Scope{Prefix: "tenant", SharingName: tenantStatsLogger}, statusClass, nil, nil, f)
}

// routeStatistics returns the logger that counts the requests of each route object. rejection is the chain's rejectionExpression.
func routeStatistics(rejection string, f *checks.Errors) *accesslogv3.AccessLog {
	var route []*statsv3.Config_Tag
	for _, key := range []string{"namespace", "kind", "name"} {
		route = append(route, &statsv3.Config_Tag{Name: "route_" + key, ValueFormat: ownerFormat(key)})
	}
	// Most responses come from a backend, and skip the search for a guard.
	guard := &statsv3.Config_Tag{Name: "guard", ValueFormat: "%CEL(" + guards.CELDetails + " == 'via_upstream' ? '' : (" + rejection + ").guard)%"}
	return statistics(&typev3.Scope{Prefix: "route", SharingName: routeStatsLogger}, outcomeClass(), route, []*statsv3.Config_Tag{guard}, f)
}

const statusClass = "response.code / 100"

const (
	// Without a status, Envoy reports UNKNOWN. That is right if the backend resets the stream, but not if the client ends it.
	celCallEnded = irname.HasGRPCStatus + " || " + guards.CELDetails + ".startsWith('upstream_reset')"
	celIsGRPC    = "'content-type' in response.headers && response.headers['content-type'].startsWith('application/grpc')"
	// celCallFailed is true for a gRPC call that has failed with the HTTP status 200.
	celCallFailed = celIsGRPC + " && response.code == 200 && response.grpc_status != 0 && (" + celCallEnded + ")"
)

// outcomeClass returns a CEL expression like statusClass, which also finds the failures without an error status. A request without
// a response has the class 0. A failed gRPC call has the status 200, and the class grpc4 or grpc5 for a client's or server's error.
func outcomeClass() string {
	// These are UNKNOWN, DEADLINE_EXCEEDED, INTERNAL, UNAVAILABLE and DATA_LOSS. Envoy turns a rate limit's 429 into UNAVAILABLE too.
	const isServerError = "response.grpc_status in [2, 4, 13, 14, 15] && !" + guards.CELDetails + ".endsWith('rate_limited')"
	return fmt.Sprintf("!has(response.code) ? 0 : %s ? (%s ? 'grpc5' : 'grpc4') : %s", celCallFailed, isServerError, statusClass)
}

// statistics returns a logger with a counter and a histogram. Both have the tenant and the tags. The counter also has the status
// class and counterTags.
func statistics(scope *typev3.Scope, classExpression string, tags, counterTags []*statsv3.Config_Tag, f *checks.Errors) *accesslogv3.AccessLog {
	tenant := []*statsv3.Config_Tag{{Name: "tenant", ValueFormat: tenantFormat}}
	class := []*statsv3.Config_Tag{{Name: "envoy_response_code_class", ValueFormat: "%CEL(" + classExpression + ")%"}}
	config := &statsv3.Config{
		StatsScope: scope,
		Counters: []*statsv3.Config_Counter{{
			Stat: &statsv3.Config_Stat{Name: "requests_total", Tags: slices.Concat(tenant, tags, class, counterTags)}, ValueFixed: wrapperspb.UInt64(1),
		}},
		Histograms: []*statsv3.Config_Histogram{{
			Stat: &statsv3.Config_Stat{Name: "request_duration_milliseconds", Tags: slices.Concat(tenant, tags)},
			Unit: statsv3.Config_Histogram_Milliseconds, ValueFormat: "%DURATION%",
		}},
	}
	return &accesslogv3.AccessLog{Name: scope.SharingName, ConfigType: &accesslogv3.AccessLog_TypedConfig{TypedConfig: f.Pack("access_log", config)}}
}

// unsupportedRouteMetrics returns a warning if the local Envoy cannot count the requests of routes.
func (e *Emitter) unsupportedRouteMetrics() []snapshot.Diagnostic {
	if !e.routeMetrics || !e.older(40) {
		return nil
	}
	return []snapshot.Diagnostic{{Severity: snapshot.Warning, Code: checks.TooOld, Message: noRouteMetrics(e.minor), Help: checks.TooOld.Cure}}
}

func noRouteMetrics(minor int) string {
	return fmt.Sprintf("--route-metrics has no effect: Envoy 1.%d cannot count requests by route, which requires 1.40", minor)
}
