package emissary

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// errorResponses translates error_response_overrides. An invalid rule is skipped with a warning, so that it cannot take a
// route down. The result is nil if no rule is valid.
func (l *translation) errorResponses(code *snapshot.Code, path string, overrides []api.ErrorResponseOverride) *ir.ErrorResponses {
	var rules []ir.ErrorResponse
	for i, o := range overrides {
		at := fmt.Sprintf("%s[%d]", path, i)
		rule, err := l.errorResponse(o)
		if err == nil && slices.ContainsFunc(rules, func(r ir.ErrorResponse) bool { return r.Status == rule.Status }) {
			err = fmt.Errorf("an earlier rule has status %d", rule.Status)
		}
		if err != nil {
			l.warn(code, at, "has no effect: "+err.Error(), "")
			continue
		}
		if rule.Status == http.StatusUnauthorized {
			l.warn(codeErrorResponse, at, "the replacement for status 401 has no WWW-Authenticate header", "set the header with add_response_headers if clients need it")
		}
		rules = append(rules, rule)
	}
	if rules == nil {
		return nil
	}
	return &ir.ErrorResponses{Rules: rules}
}

func (l *translation) errorResponse(o api.ErrorResponseOverride) (ir.ErrorResponse, error) {
	body := cmp.Or(o.Body, &api.ErrorResponseOverrideBody{})
	rule := ir.ErrorResponse{Status: uint32(o.OnStatusCode), JSON: body.JSONFormat, ContentType: body.ContentType}
	forms := min(len(body.JSONFormat), 1)
	if body.TextFormat != nil {
		rule.Text = *body.TextFormat
		forms++
	}
	if s := body.TextFormatSource; s != nil && s.Filename != "" {
		rule.File = s.Filename
		forms++
	}
	switch {
	case o.OnStatusCode < 400 || o.OnStatusCode > 599:
		return rule, errors.New("on_status_code must be between 400 and 599")
	case forms != 1:
		return rule, errors.New("body must have exactly one of text_format, json_format and text_format_source")
	case rule.File != "" && !l.f.platform(author(l.o)):
		return rule, errors.New("only platform namespaces may serve a file with text_format_source")
	}
	err := cmp.Or(httptext.CheckHeaderText(rule.ContentType), httptext.CheckPrivateFormat(rule.Text))
	for _, key := range slices.Sorted(maps.Keys(rule.JSON)) {
		err = cmp.Or(err, httptext.CheckPrivateFormat(rule.JSON[key]))
	}
	return rule, err
}

// routeErrorResponses applies a Mapping's overrides, which replace all of the global ones.
func (l *translation) routeErrorResponses(r *ir.Route, spec *api.MappingSpec) {
	const path = "spec.error_response_overrides"
	if spec.BypassErrorResponseOverrides {
		setFilter(r, ir.FilterCustomResponse, &ir.ErrorResponses{})
		if len(spec.ErrorResponseOverrides) > 0 {
			l.warn(codeMappingNoEffect, path, "has no effect with bypass_error_response_overrides", "")
		}
	} else if config := l.errorResponses(codeMappingNoEffect, path, spec.ErrorResponseOverrides); config != nil {
		setFilter(r, ir.FilterCustomResponse, config)
	}
}

// errorResponses reads the global overrides.
func (r *reader) errorResponses() *ir.ErrorResponses {
	const key = "error_response_overrides"
	var overrides []api.ErrorResponseOverride
	if !r.decode(key, &overrides) {
		return nil
	}
	return r.l.errorResponses(codeModuleNoEffect, r.path+"."+key, overrides)
}
