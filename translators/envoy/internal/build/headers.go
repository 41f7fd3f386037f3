package build

import (
	rulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// HeadersToAdd builds a list of headers to write. side is "request" or "response".
func HeadersToAdd(side string, list []ir.HeaderValue, f *checks.Errors) []*corev3.HeaderValueOption {
	if len(list) == 0 {
		return nil
	}
	out := make([]*corev3.HeaderValueOption, len(list))
	for i := range list {
		h := &list[i]
		path := side + "_headers_to_add"
		checks.HeaderName(path, h.Name, f)
		checks.HeaderValue(path, h, f)
		checks.Format(path, h.Value, f)
		action := corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD
		if h.Append {
			action = corev3.HeaderValueOption_APPEND_IF_EXISTS_OR_ADD
		}
		out[i] = &corev3.HeaderValueOption{
			Header:       &corev3.HeaderValue{Key: h.Name, Value: h.Value},
			AppendAction: action,
			// By default, Envoy drops a header with an empty value.
			KeepEmptyValue: h.Value == "",
		}
	}
	return out
}

// HeadersToRemove validates the names and returns them. side is "request" or "response".
func HeadersToRemove(side string, names []string, f *checks.Errors) []string {
	for _, n := range names {
		checks.HeaderName(side+"_headers_to_remove", n, f)
	}
	return names
}

// SetHeader overwrites a header, unless the format gives no text.
func SetHeader(name, format string) *rulesv3.HeaderMutation {
	header := &corev3.HeaderValueOption{
		Header: &corev3.HeaderValue{Key: name, Value: format}, AppendAction: corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD,
	}
	return &rulesv3.HeaderMutation{Action: &rulesv3.HeaderMutation_Append{Append: header}}
}
