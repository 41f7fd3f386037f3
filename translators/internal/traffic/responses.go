package traffic

import (
	"cmp"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// These settings also concern routes without a backend, so the attach stage applies them itself.

var responseSetting = &setting[v1alpha1.Response, ir.Route]{
	path:      "spec.response",
	from:      func(s *spec) *v1alpha1.Response { return s.Response },
	to:        func(s *values) **ir.Route { return &s.Response },
	translate: response,
}

var errorPagesSetting = &setting[[]v1alpha1.ErrorPage, ir.ErrorResponses]{
	path:      "spec.errorPages",
	from:      func(s *spec) *[]v1alpha1.ErrorPage { return nonNil(s.ErrorPages) },
	to:        func(s *values) **ir.ErrorResponses { return &s.ErrorPages },
	translate: errorPages,
}

var redirectSetting = &setting[v1alpha1.Rewrite, ir.RegexRewrite]{
	path: "spec.redirect",
	from: func(s *spec) *v1alpha1.Rewrite { return s.Redirect },
	to:   func(s *values) **ir.RegexRewrite { return &s.Redirect },
	translate: func(t policyfield.Checker, path string, c *v1alpha1.Rewrite) *ir.RegexRewrite {
		if strings.Contains(c.Substitution, "?") {
			t.Invalid(path+".substitution", `a redirect cannot add a query, because Envoy appends the client's query with a second "?"`, "put the value in the path")
		}
		return rewrite(t, path, c)
	},
}

var logLevelSetting = &setting[v1alpha1.AccessLog, string]{
	path: "spec.accessLog",
	from: func(s *spec) *v1alpha1.AccessLog { return s.AccessLog },
	to:   func(s *values) **string { return &s.LogLevel },
	translate: func(t policyfield.Checker, path string, c *v1alpha1.AccessLog) *string {
		return new(t.OneOf(path+".level", string(c.Level), "All", "Errors", "Off"))
	},
}

const (
	// maxBody is Envoy's limit for a direct response. It bounds error pages too, because each route has a copy of them.
	maxBody        = 4096
	maxErrorPages  = 16
	maxContentType = 256
)

func response(t policyfield.Checker, path string, c *v1alpha1.Response) *ir.Route {
	if !t.Require(path+".status", c.Status != 0) {
		return nil
	}
	checkContent(t, path, c.Body, c.ContentType)
	forbidsBody := c.Status == http.StatusNoContent || c.Status == http.StatusNotModified
	if forbidsBody && c.Body != "" {
		t.Invalid(path+".body", fmt.Sprintf("a response with status %d cannot have a body", c.Status), "remove the field")
	}
	out := &ir.Route{Direct: &ir.DirectResponse{Status: *t.Number(path+".status", &c.Status, 200, 599), Body: c.Body, FromPolicy: true}}
	if c.ContentType != "" {
		out.ResponseHeaders.Add = []ir.HeaderValue{{Name: "content-type", Value: literal(c.ContentType)}}
	}
	return out
}

func errorPages(t policyfield.Checker, path string, pages *[]v1alpha1.ErrorPage) *ir.ErrorResponses {
	if len(*pages) == 0 {
		return &ir.ErrorResponses{} // overrides the inherited pages
	}
	if len(*pages) > maxErrorPages {
		t.Invalid(path, fmt.Sprintf("there are more than %d pages", maxErrorPages), "list several codes for one page")
	}
	rules := policyfield.Each(t, path, *pages, func(path string, c v1alpha1.ErrorPage) []ir.ErrorResponse {
		t.Require(path+".codes", c.Codes != nil)
		t.Require(path+".body", c.Body != "")
		checkContent(t, path, c.Body, c.ContentType)
		page := ir.ErrorResponse{Text: literal(c.Body), ContentType: c.ContentType, NewStatus: pageStatus(t, path+".status", c.Status)}
		page.From = t.OneOf(path+".from", cmp.Or(c.From, "Gateway"), "Gateway", "Backend", "Any")
		codes := policyfield.Each(t, path+".codes", c.Codes, func(path string, code int64) uint32 { return *t.Number(path, &code, 400, 599) })
		slices.Sort(codes)
		var byStatus []ir.ErrorResponse
		for _, code := range slices.Compact(codes) {
			page.Status = code
			byStatus = append(byStatus, page)
		}
		return byStatus
	})
	return &ir.ErrorResponses{Rules: slices.Concat(rules...)}
}

// pageStatus returns 0 if the page keeps the status of the error.
func pageStatus(t policyfield.Checker, path string, value *int64) uint32 {
	status := policyfield.ValueOr(t.Number(path, value, 200, 599), 0)
	switch {
	case status == http.StatusNoContent, status == http.StatusResetContent:
		t.Invalid(path, fmt.Sprintf("a response with status %d cannot have a body", status), "use 200, or a status from 400 to 599")
	case status/100 == 3:
		t.Invalid(path, "a page cannot redirect", "use 200, or a status from 400 to 599")
	}
	return status
}

func checkContent(t policyfield.Checker, path, body, contentType string) {
	if len(body) > maxBody {
		t.Invalid(path+".body", fmt.Sprintf("the body has %d bytes, and the limit is %d", len(body), maxBody), "link to styles and images")
	}
	if contentType == "" {
		return
	}
	mediaType, _, err := mime.ParseMediaType(t.Text(path+".contentType", contentType))
	if err != nil || !strings.Contains(mediaType, "/") || len(contentType) > maxContentType {
		t.Invalid(path+".contentType", fmt.Sprintf("%.40q is not a valid content type", contentType), "use a value such as text/html")
	}
}

// literal escapes text for a field in which Envoy expands %VARIABLES%.
func literal(text string) string { return strings.ReplaceAll(text, "%", "%%") }
