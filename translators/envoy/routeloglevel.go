package envoy

import (
	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A route's log level is in its metadata, and one filter reads it for all routes. So an edit of a level changes no listener.

const (
	logMetadata = "chancery.log"
	// celHasLogLevel is false for a request without a route, which is therefore logged.
	celHasLogLevel = "'route_metadata' in xds && '" + logMetadata + "' in " + celMetadata
	// celIsError has the meaning of the level Errors in levelFilter.
	celIsError    = "response.flags != 0 || response.code >= 400 || " + celCallFailed
	celRouteLevel = "!(" + celHasLogLevel + ") || " + celMetadata + "['" + logMetadata + "'].level == 'Errors' && (" + celIsError + ")"
)

// writeLogLevel appends the metadata for a route's log level to its encoding.
func writeLogLevel(w *encode.Writer, r *ir.Route) {
	if r.LogLevel != "" {
		w.Trusted(encode.FieldRouteMetadata, build.RouteMetadata(logMetadata, map[string]string{"level": r.LogLevel}))
	}
}

// withRouteLevels narrows the filter of a log, which may be nil, to the requests that the level of their route selects.
func withRouteLevels(filter *accesslogv3.AccessLogFilter, f *checks.Errors) *accesslogv3.AccessLogFilter {
	ofRoute := expressionFilter(celRouteLevel, f)
	if filter == nil {
		return ofRoute
	}
	both := &accesslogv3.AndFilter{Filters: []*accesslogv3.AccessLogFilter{filter, ofRoute}}
	return &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_AndFilter{AndFilter: both}}
}
