package emissary

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// addedHeaders checks headers to add, sorted by name. Append defaults to true, as in Emissary.
func (l *translation) addedHeaders(path string, headers map[string]api.AddedHeader) []ir.HeaderValue {
	if len(headers) == 0 {
		return nil
	}
	out := make([]ir.HeaderValue, 0, len(headers))
	for name, h := range headers {
		out = append(out, ir.HeaderValue{Name: name, Value: h.Value, Append: h.Append == nil || *h.Append})
	}
	slices.SortFunc(out, func(a, b ir.HeaderValue) int { return strings.Compare(a.Name, b.Name) })
	for i := range out {
		at := path + "[" + out[i].Name + "]"
		if err := httptext.CheckHeaderName(out[i].Name); err != nil {
			help := ""
			if strings.EqualFold(at, "spec.add_request_headers[host]") {
				help = "to change the Host header, use host_rewrite"
			}
			l.fail(codeMappingHeader, at, err.Error(), help)
		} else if err := httptext.CheckHeaderText(out[i].Value); err != nil {
			l.fail(codeMappingHeader, at+".value", err.Error(), "")
		} else if err := httptext.CheckPrivateFormat(out[i].Value); err != nil {
			l.fail(codeMappingHeader, at+".value", err.Error(), "")
		}
	}
	return out
}

func (l *translation) removedHeaders(path string, names []string) []string {
	for i, name := range names {
		if err := httptext.CheckHeaderName(name); err != nil {
			l.fail(codeMappingHeader, path+"["+strconv.Itoa(i)+"]", err.Error(), "")
		}
	}
	return names
}

// headerChanges sets the route's header changes. Fields that the Mapping omits get the defaults of the Module resource.
func (l *translation) headerChanges(r *ir.Route, spec *api.MappingSpec) {
	r.RequestHeaders = ir.HeaderChanges{Add: l.set.add.request, Remove: l.set.remove.request}
	r.ResponseHeaders = ir.HeaderChanges{Add: l.set.add.response, Remove: l.set.remove.response}
	if spec.AddRequestHeaders != nil {
		r.RequestHeaders.Add = l.addedHeaders("spec.add_request_headers", spec.AddRequestHeaders)
	}
	if spec.AddResponseHeaders != nil {
		r.ResponseHeaders.Add = l.addedHeaders("spec.add_response_headers", spec.AddResponseHeaders)
	}
	if spec.RemoveRequestHeaders != nil {
		r.RequestHeaders.Remove = l.removedHeaders("spec.remove_request_headers", spec.RemoveRequestHeaders)
	}
	if spec.RemoveResponseHeaders != nil {
		r.ResponseHeaders.Remove = l.removedHeaders("spec.remove_response_headers", spec.RemoveResponseHeaders)
	}
}

// cors makes a cross-origin policy.
func (l *translation) cors(path string, c *api.CORS) *ir.CORS {
	join := func(field string, list []string) string {
		var valid []string
		for i, entry := range list {
			if err := httptext.CheckHeaderText(entry); err != nil {
				l.omit(codeMappingValue, fmt.Sprintf("%s.%s[%d]", path, field, i), err.Error(), "")
			} else {
				valid = append(valid, entry)
			}
		}
		return strings.Join(valid, ", ")
	}
	out := &ir.CORS{
		Methods: join("methods", c.Methods), Headers: join("headers", c.Headers),
		ExposeHeaders: join("exposed_headers", c.ExposedHeaders), MaxAge: c.MaxAge, Credentials: c.Credentials,
	}
	for i, origin := range c.Origins {
		if origin == "" || httptext.CheckHeaderText(origin) != nil {
			l.omit(codeMappingValue, path+".origins["+strconv.Itoa(i)+"]", fmt.Sprintf("%q is not a valid origin", origin), "use an origin such as https://example.com, or \"*\" for all")
			continue
		}
		out.Origins = append(out.Origins, origin)
	}
	if err := httptext.CheckHeaderText(out.MaxAge); err != nil {
		l.fail(codeMappingValue, path+".max_age", err.Error(), "")
	}
	return out
}

// retryConditions are the valid values of retry_on (Emissary docs: "Automatic retries").
var retryConditions = []string{"5xx", "gateway-error", "connect-failure", "retriable-4xx", "refused-stream", "retriable-status-codes"}

// retry makes a retry policy.
func (l *translation) retry(path string, p *api.RetryPolicy) *ir.RetryPolicy {
	if !slices.Contains(retryConditions, p.RetryOn) {
		l.fail(codeMappingValue, path+".retry_on", fmt.Sprintf("unknown condition %q", p.RetryOn), strings.Join(retryConditions, ", "))
	}
	out := &ir.RetryPolicy{On: p.RetryOn, NumRetries: l.checkNumber(path+".num_retries", p.NumRetries)}
	if p.PerTryTimeout == "" {
		return out
	}
	duration, err := time.ParseDuration(p.PerTryTimeout)
	if err != nil || duration < 0 {
		l.fail(codeMappingValue, path+".per_try_timeout", fmt.Sprintf("%q is not a valid duration", p.PerTryTimeout), "use a duration such as \"0.25s\"")
		return out
	}
	ms := duration.Milliseconds()
	out.PerTryTimeoutMillis = &ms
	return out
}
