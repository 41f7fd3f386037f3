package envoy

import (
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// headersToAdd builds a list of headers to write. side is "request" or "response".
func headersToAdd(side string, list []ir.HeaderValue, f *fieldErrors) []*corev3.HeaderValueOption {
	if len(list) == 0 {
		return nil
	}
	out := make([]*corev3.HeaderValueOption, len(list))
	for i := range list {
		h := &list[i]
		path := side + "_headers_to_add"
		checkHeaderName(path, h.Name, f)
		checkHeaderValue(path, h, f)
		checkFormat(path, h.Value, f)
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

func headersToRemove(side string, names []string, f *fieldErrors) []string {
	for _, n := range names {
		checkHeaderName(side+"_headers_to_remove", n, f)
	}
	return names
}

// maxMixedWords limits a header to 16 spellings, because Envoy removes each of them from every request.
const maxMixedWords = 5

// headerSpellings returns a header name with each mix of "-" and "_", which many backends read alike.
func headerSpellings(name string) []string {
	words := strings.Split(strings.ReplaceAll(name, "_", "-"), "-")
	if len(words) > maxMixedWords {
		return []string{name, strings.Join(words, "-"), strings.Join(words, "_")}
	}
	spellings := words[:1]
	for _, word := range words[1:] {
		var longer []string
		for _, start := range spellings {
			longer = append(longer, start+"-"+word, start+"_"+word)
		}
		spellings = longer
	}
	return spellings
}
