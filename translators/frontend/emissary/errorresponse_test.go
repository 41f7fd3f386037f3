package emissary

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestInvalidErrorResponseIsSkipped(t *testing.T) {
	t.Parallel()
	const (
		badStatus = "has no effect: on_status_code must be between 400 and 599"
		badBody   = "has no effect: body must have exactly one of text_format, json_format and text_format_source"
		file      = "text_format_source: {filename: /page.html}"
	)
	for _, c := range []struct {
		name, namespace string
		status          int
		body, message   string
		applies         bool
	}{
		{"status 399", "app", 399, "text_format: a", badStatus, false},
		{"status 600", "app", 600, "text_format: a", badStatus, false},
		{"status 401", "app", 401, "text_format: a", "the replacement for status 401 has no WWW-Authenticate header", true},
		{"no body", "app", 404, "", badBody, false},
		{"two bodies", "app", 404, "text_format: a, json_format: {a: b}", badBody, false},
		{"file without a name", "app", 404, "text_format_source: {}", badBody, false},
		{"file of a team", "app", 404, file, "has no effect: only platform namespaces may serve a file with text_format_source", false},
		{"file of the platform", "gw", 404, file, "", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			module := moduleDoc(c.namespace, "ambassador", fmt.Sprintf("error_response_overrides: [{on_status_code: %d, body: {%s}}]", c.status, c.body))
			f := newFixture(t, module).translate(t, "Module/"+c.namespace+"/ambassador")
			wantValue(t, "messages", formatMessages(f), c.message)
			wantValue(t, "the override applies", filter(chainOf(t, module), ir.FilterCustomResponse) != nil, c.applies)
		})
	}
}

func TestModuleErrorResponsesEnableTheFilter(t *testing.T) {
	t.Parallel()
	chain := chainOf(t, moduleDoc("gw", "ambassador", "error_response_overrides: [{on_status_code: 404, body: {text_format: gone}}]"))
	expected := &ir.ErrorResponses{Rules: []ir.ErrorResponse{{Status: 404, Text: "gone"}}}
	equal(t, "filter", filter(chain, ir.FilterCustomResponse), compact(t, expected))
}
