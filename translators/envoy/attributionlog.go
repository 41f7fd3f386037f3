package envoy

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	filev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/file/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	metadatav3 "github.com/envoyproxy/go-control-plane/envoy/type/metadata/v3"
	tagv3 "github.com/envoyproxy/go-control-plane/envoy/type/tracing/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/filters"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file writes the metadata of attribution.go to the access log and spans. Envoy compiles each CEL expression
// for each filter chain, at about 3 kB for a comparison, so the expressions only select entries of the metadata. An expression
// that fails, for example on a missing key, has no value.

const (
	fileLogger     = "envoy.access_loggers.file"
	standardOutput = "/dev/fd/1"
	spanPrefix     = "chancery."
	// clientHost names the filter and the filter state that keep the client's host. Envoy's x-envoy-original-host is no
	// replacement: a client can forge it without use_remote_address, and suppress_envoy_headers omits it.
	clientHost = "chancery.host"
)

const (
	celMetadata   = "xds.route_metadata.filter_metadata"
	celRejections = celMetadata + "['" + rejectionMetadata + "']"

	tenantFormat = "%CEL(('route_metadata' in xds && '" + ownerMetadata + "' in " + celMetadata +
		" ? xds.route_metadata : xds.virtual_host_metadata).filter_metadata['" + ownerMetadata + "'].tenant)%"
	// No filter runs for a request that the connection manager rejects.
	hostFormat   = "%CEL('" + clientHost + "' in filter_state ? filter_state['" + clientHost + "'] : request.host)%"
	reasonFormat = "%CEL(" + guards.CELDetails + " == '" + directRejection + "' && '" + rejectionMetadata + "' in " + celMetadata +
		" && 'reason' in " + celRejections + " ? " + celRejections + ".reason : " + irname.RedactedDetails + ")%"
)

// logKeys maps the keys of ownerMetadata to those of the access log.
var logKeys = map[string]string{"tenant": "tenant", "namespace": "namespace", "kind": "route_kind", "name": "route_name", "rule": "rule"}

// connectionFields are in the logs of all protocols.
var connectionFields = map[string]string{
	"time": "%START_TIME%", "duration_ms": "%DURATION%", "bytes_received": "%BYTES_RECEIVED%", "bytes_sent": "%BYTES_SENT%",
	"flags": "%RESPONSE_FLAGS%", "client": "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%", "port": "%DOWNSTREAM_LOCAL_PORT%",
	"server_name": "%REQUESTED_SERVER_NAME%", "cluster": "%UPSTREAM_CLUSTER%", "endpoint": "%UPSTREAM_HOST%",
	"upstream_failure": "%UPSTREAM_TRANSPORT_FAILURE_REASON%",
}

// requestFields omit the query and every header that can hold credentials.
var requestFields = map[string]string{
	"protocol": "%PROTOCOL%", "method": "%REQ(:METHOD)%", "host": hostFormat, "path": "%PATH(NQ:ORIG_OR_PATH)%",
	"status": "%RESPONSE_CODE%", "reason": reasonFormat, "filter": "%FILTER_STATE(" + guards.ReplyOwnerKey + ":PLAIN)%",
	"user_agent": "%REQ(USER-AGENT)%", "request_id": "%REQ(X-REQUEST-ID)%", "trace_id": "%TRACE_ID%",
}

// attributeChain adds the access log, span attributes and statistics to the encoding of a filter chain.
func (e *Emitter) attributeChain(m *listenerv3.FilterChain, c *ir.FilterChain, f *checks.Errors) {
	for _, filter := range m.Filters {
		switch config, _ := filter.GetTypedConfig().UnmarshalNew(); config := config.(type) {
		case *hcmv3.HttpConnectionManager:
			rejection := rejectionExpression(c.HTTP.Filters)
			if e.attributionLog {
				attributeRequests(config, c.HTTP.Settings, rejection, f)
			}
			if e.routeMetrics {
				config.AccessLog = append(config.AccessLog, routeStatistics(rejection, f))
			}
			filter.ConfigType = &listenerv3.Filter_TypedConfig{TypedConfig: f.Pack("http_connection_manager", config)}
		case *tcpv3.TcpProxy:
			if !e.attributionLog {
				continue
			}
			config.AccessLog = append(config.AccessLog, e.connectionLog(c, "TCP", f))
			filter.ConfigType = &listenerv3.Filter_TypedConfig{TypedConfig: f.Pack("tcp_proxy", config)}
		}
	}
}

// ownerFormat returns the format for a key of the route's ownerMetadata.
func ownerFormat(key string) string { return "%METADATA(ROUTE:" + ownerMetadata + ":" + key + ")%" }

// attributeRequests replaces the manager's log to a file. It keeps the path, the level, and the JSON fields that have other names.
func attributeRequests(m *hcmv3.HttpConnectionManager, s *ir.HTTPSettings, rejection string, f *checks.Errors) {
	owner := map[string]string{}
	for key := range logKeys {
		owner[key] = ownerFormat(key)
	}
	owner["tenant"] = tenantFormat

	fields, path := logFields(owner), standardOutput
	maps.Copy(fields, requestFields)
	fields["rejection"] = "%TYPED_CEL(" + rejection + ")%"
	format := build.StringStruct(fields)
	var level *accesslogv3.AccessLogFilter
	for i, l := range slices.Backward(m.AccessLog) {
		if file := (&filev3.FileAccessLog{}); l.GetTypedConfig().UnmarshalTo(file) == nil {
			path, level, m.AccessLog = file.Path, l.Filter, slices.Delete(m.AccessLog, i, i+1)
			addMissingFields(format, file.GetLogFormat().GetJsonFormat())
			break
		}
	}
	addMissingFields(format, build.StringStruct(map[string]string{irname.GRPCStatusField: irname.GRPCStatusFormat}))
	if s == nil || !slices.ContainsFunc(s.AccessLogs, isOff) {
		log := jsonLog(path, format, f)
		log.Filter = level
		m.AccessLog = append(m.AccessLog, log)
		m.HttpFilters = slices.Insert(m.HttpFilters, 0, guards.StateFilter(clientHost, "%REQ(:AUTHORITY)%"))
	}
	m.AccessLog = append(m.AccessLog, tenantStatistics(f))

	if m.Tracing == nil {
		return
	}
	attributes := map[string]string{"guard": "%CEL((" + rejection + ").guard)%", "policy": "%CEL((" + rejection + ").policy)%", "reason": reasonFormat}
	for key, format := range owner {
		attributes[logKeys[key]] = format
	}
	tags := slices.DeleteFunc(m.Tracing.CustomTags, func(t *tagv3.CustomTag) bool { return isAttribute(t, attributes) })
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		tags = append(tags, &tagv3.CustomTag{Tag: spanPrefix + name, Type: &tagv3.CustomTag_Value{Value: attributes[name]}})
	}
	m.Tracing.CustomTags = tags
}

func addMissingFields(to, from *structpb.Struct) {
	for name, value := range from.GetFields() {
		if to.Fields[name] == nil {
			to.Fields[name] = value
		}
	}
}

func isAttribute(t *tagv3.CustomTag, attributes map[string]string) bool {
	name, found := strings.CutPrefix(t.Tag, spanPrefix)
	return found && attributes[name] != ""
}

// rejectionExpression returns a CEL expression for the guard and the policy that have rejected a request.
func rejectionExpression(list []*ir.Filter) string {
	var b strings.Builder
	gatewayGuard := func(filter, guard string, origins []ir.Origin) {
		fields := rejections{}.add("", guard, origins).fields()
		var entries []string
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			entries = append(entries, guards.CELString(key)+": "+guards.CELString(fields[key]))
		}
		fmt.Fprintf(&b, "%s ? {%s} : ", guards.CELRepliedBy(filter), strings.Join(entries, ", "))
	}
	fmt.Fprintf(&b, "%[1]s == %[2]s ? %[3]s[%[2]s] : ", guards.CELDetails, guards.CELString(guards.LoginRedirect), celRejections)
	gatewayGuard(filters.TraversalFilterName, "pathTraversal", nil)
	gatewayGuard(guards.CheckFilter, "finalRouteCheck", nil)
	guardNames := map[string]string{
		ir.FilterExtAuthz: "authService", ir.FilterRBAC: "addresses", ir.FilterBuffer: "bodyLimit", ir.FilterLua: "script",
	}
	for _, x := range list {
		if guard := guardNames[x.Name]; guard != "" {
			gatewayGuard(x.Name, guard, x.Origins)
		}
		if auth, ok := x.Config.(*ir.ExtAuthz); ok && auth.Body.Limit() > 0 {
			for _, name := range guards.AuthServiceFilters {
				gatewayGuard(name, guardNames[x.Name], x.Origins)
			}
		}
	}

	return b.String() + celRejections + "[" + guards.RejectionKeyExpression() + "]"
}

// connectionLog returns the log of a TCP or UDP proxy, which serves one route object.
func (e *Emitter) connectionLog(c *ir.FilterChain, protocol string, f *checks.Errors) *accesslogv3.AccessLog {
	owner := map[string]string{}
	if len(c.Origins) > 0 { // The first origin opens the port.
		for key, value := range e.ownerFields(c.Origins[min(1, len(c.Origins)-1)]) {
			owner[key] = strings.ReplaceAll(value, "%", "%%")
		}
	}
	fields := logFields(owner)
	fields["protocol"] = protocol
	if slices.ContainsFunc(c.TCP.Clusters, func(x ir.WeightedCluster) bool { return x.Cluster == ir.ClosedCluster }) {
		fields["reason"] = string(ir.ReasonFailClosed)
	}
	return jsonLog(standardOutput, build.StringStruct(fields), f)
}

func logFields(owner map[string]string) map[string]string {
	fields := maps.Clone(connectionFields)
	for key, value := range owner {
		fields[logKeys[key]] = value
	}
	return fields
}

func jsonLog(path string, fields *structpb.Struct, f *checks.Errors) *accesslogv3.AccessLog {
	format := &corev3.SubstitutionFormatString{OmitEmptyValues: true, Format: &corev3.SubstitutionFormatString_JsonFormat{JsonFormat: fields}}
	config := &filev3.FileAccessLog{Path: path, AccessLogFormat: &filev3.FileAccessLog_LogFormat{LogFormat: format}}
	return &accesslogv3.AccessLog{Name: fileLogger, ConfigType: &accesslogv3.AccessLog_TypedConfig{TypedConfig: f.Pack("access_log", config)}}
}

// fitAttribution converts a manager for an Envoy before 1.40, and reports whether that changes it. Such an Envoy has no logger for
// statistics, and no formats in span attributes, so its spans get only the route metadata that applies to every request.
func fitAttribution(m *hcmv3.HttpConnectionManager) bool {
	if !slices.ContainsFunc(m.AccessLog, isStatistics) {
		return false
	}
	m.AccessLog = slices.DeleteFunc(m.AccessLog, isStatistics)
	paths := map[string][]string{
		"guard": {rejectionMetadata, directRejection, "guard"}, "policy": {rejectionMetadata, directRejection, "policy"}, "reason": {rejectionMetadata, "reason"},
	}
	for key, name := range logKeys {
		paths[name] = []string{ownerMetadata, key}
	}
	for _, t := range m.GetTracing().GetCustomTags() {
		path := paths[strings.TrimPrefix(t.Tag, spanPrefix)]
		if path == nil || t.GetValue() == "" {
			continue
		}
		key := &metadatav3.MetadataKey{Key: path[0]}
		for _, segment := range path[1:] {
			key.Path = append(key.Path, &metadatav3.MetadataKey_PathSegment{Segment: &metadatav3.MetadataKey_PathSegment_Key{Key: segment}})
		}
		kind := &metadatav3.MetadataKind{Kind: &metadatav3.MetadataKind_Route_{Route: &metadatav3.MetadataKind_Route{}}}
		t.Type = &tagv3.CustomTag_Metadata_{Metadata: &tagv3.CustomTag_Metadata{Kind: kind, MetadataKey: key}}
	}
	return true
}
