package envoy

import (
	"maps"
	"slices"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	filev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/file/v3"
	grpcv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/grpc/v3"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// accessLogs builds the access loggers, omitting those that are off or whose cluster does not exist.
func accessLogs(list []ir.AccessLog, present func(string) bool, f *checks.Errors) []*accesslogv3.AccessLog {
	var out []*accesslogv3.AccessLog
	for i := range list {
		if isOff(list[i]) {
			continue
		}
		if l := &list[i]; l.Cluster == "" || present(l.Cluster) {
			out = append(out, accessLog(l, f))
		}
	}
	return out
}

func accessLog(l *ir.AccessLog, f *checks.Errors) *accesslogv3.AccessLog {
	var name string
	var config checks.Validated
	switch l.Type {
	case "file":
		name, config = fileLogger, fileLog(l, f)
	case "grpc_http":
		name, config = "envoy.access_loggers.http_grpc", &grpcv3.HttpGrpcAccessLogConfig{
			CommonConfig:                    grpcLog(l),
			AdditionalRequestHeadersToLog:   l.RequestHeaders,
			AdditionalResponseHeadersToLog:  l.ResponseHeaders,
			AdditionalResponseTrailersToLog: l.Trailers,
		}
	case "grpc_tcp":
		name, config = "envoy.access_loggers.tcp_grpc", &grpcv3.TcpGrpcAccessLogConfig{CommonConfig: grpcLog(l)}
	default:
		f.Add(checks.CodeValue, "access_log", "the type %q must be one of file, grpc_http, grpc_tcp", l.Type)
		return nil
	}
	filter := levelFilter(l.Level, f)
	if l.RouteLevels {
		filter = withRouteLevels(filter, f)
	}
	return &accesslogv3.AccessLog{Name: name, Filter: filter, ConfigType: &accesslogv3.AccessLog_TypedConfig{TypedConfig: f.Pack("access_log", config)}}
}

// levelFilter selects the requests of an ir.AccessLog.Level other than "Off".
func levelFilter(level string, f *checks.Errors) *accesslogv3.AccessLogFilter {
	if level == "" {
		return nil
	}
	if level != "Errors" {
		f.Add(checks.CodeValue, "access_log.filter", "the level %q must be one of Errors, Off", level)
	}
	status := &accesslogv3.StatusCodeFilter{Comparison: &accesslogv3.ComparisonFilter{
		Op: accesslogv3.ComparisonFilter_GE, Value: &corev3.RuntimeUInt32{DefaultValue: 400, RuntimeKey: "chancery.access_log.min_status"},
	}}
	either := &accesslogv3.OrFilter{Filters: []*accesslogv3.AccessLogFilter{
		{FilterSpecifier: &accesslogv3.AccessLogFilter_StatusCodeFilter{StatusCodeFilter: status}},
		{FilterSpecifier: &accesslogv3.AccessLogFilter_ResponseFlagFilter{ResponseFlagFilter: &accesslogv3.ResponseFlagFilter{}}}, // any flag
		expressionFilter(celCallFailed, f),
	}}
	return &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_OrFilter{OrFilter: either}}
}

func isOff(l ir.AccessLog) bool { return l.Level == "Off" }

// fileLog builds a file logger. Envoy's json_format preserves the type of a value that consists of a single command.
func fileLog(l *ir.AccessLog, f *checks.Errors) *filev3.FileAccessLog {
	checks.FilePath("access_log.path", l.Path, f)
	out := &filev3.FileAccessLog{Path: l.Path}
	switch {
	case len(l.JSON)+len(l.NestedJSON) > 0:
		for _, k := range slices.Sorted(maps.Keys(l.JSON)) {
			checks.Format("access_log.log_format.json_format."+k, l.JSON[k], f)
		}
		fields, err := structpb.NewStruct(l.NestedJSON)
		if err != nil {
			f.Add(checks.CodeValue, "access_log.log_format.json_format", "%v", err)
			break
		}
		for k, v := range l.JSON {
			fields.Fields[k] = structpb.NewStringValue(v)
		}
		out.AccessLogFormat = &filev3.FileAccessLog_LogFormat{LogFormat: &corev3.SubstitutionFormatString{
			Format: &corev3.SubstitutionFormatString_JsonFormat{JsonFormat: fields}}}
	case l.Format != "":
		checks.Format("access_log.log_format.text_format_source", l.Format, f)
		out.AccessLogFormat = &filev3.FileAccessLog_LogFormat{LogFormat: &corev3.SubstitutionFormatString{
			Format: &corev3.SubstitutionFormatString_TextFormatSource{TextFormatSource: &corev3.DataSource{
				Specifier: &corev3.DataSource_InlineString{InlineString: l.Format}}}}}
	}
	return out
}

// grpcLog builds the configuration that the HTTP and TCP gRPC loggers share.
func grpcLog(l *ir.AccessLog) *grpcv3.CommonGrpcAccessLogConfig {
	out := &grpcv3.CommonGrpcAccessLogConfig{
		LogName:             l.LogName,
		TransportApiVersion: corev3.ApiVersion_V3,
		GrpcService:         &corev3.GrpcService{TargetSpecifier: &corev3.GrpcService_EnvoyGrpc_{EnvoyGrpc: &corev3.GrpcService_EnvoyGrpc{ClusterName: l.Cluster}}},
	}
	if l.FlushMillis != 0 {
		out.BufferFlushInterval = build.Millis(l.FlushMillis)
	}
	if l.FlushBytes != 0 {
		out.BufferSizeBytes = wrapperspb.UInt32(l.FlushBytes)
	}
	return out
}
