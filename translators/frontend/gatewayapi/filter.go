package gatewayapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/cors"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/weights"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// filterEffect is the combined result of the filters of a rule or backend.
type filterEffect struct {
	request, response ir.HeaderChanges
	redirect          *gw.HTTPRequestRedirectFilter
	rewrite           *gw.HTTPURLRewriteFilter
	mirrors           []ir.Mirror
	cors              *ir.CORS
	features          []*ir.Feature
	// located has the paths of the filters, except for those of mirrors, which mirrorPaths has.
	located     []ir.Source
	mirrorPaths []string
	// rejected is set if a filter cannot be applied. Requests then get status 500, because they must not bypass the filter.
	rejected bool
}

// changesOnlyHeaders reports whether the filters change only headers.
func (e *filterEffect) changesOnlyHeaders() bool {
	return e.redirect == nil && e.rewrite == nil && len(e.mirrors) == 0 && e.cors == nil && len(e.features) == 0 && !e.rejected
}

// filters translates a list of filters. The caller converts those of a GRPCRoute with httpFilters.
func (t *translation) filters(gateway *snapshot.Object, path string, list []gw.HTTPRouteFilter, proto protocol) *filterEffect {
	e := &filterEffect{}
	if name := api.MisspelledFilters(t.object, path); name != "" {
		message := fmt.Sprintf("the unknown field %q has a filter that can restrict access", name)
		t.rejectRule(e, codeValue, gw.RouteReasonUnsupportedValue, path+"."+name, message, `rename the field to "filters"`)
	}
	seen := map[gw.HTTPRouteFilterType]bool{}
	for i := range list {
		f := &list[i]
		at := fmt.Sprintf("%s.filters[%d]", path, i)
		switch {
		case seen[f.Type] && !isRepeatable(f.Type):
			message := fmt.Sprintf("duplicate filter %s", f.Type)
			t.rejectRule(e, codeValue, gw.RouteReasonIncompatibleFilters, at+".type", message, "remove one of the two")
		case lacksSettings(f):
			message := fmt.Sprintf("the settings of filter %s are missing", f.Type)
			t.rejectRule(e, codeValue, gw.RouteReasonUnsupportedValue, at, message, "add the field that corresponds to type")
		default:
			t.filter(gateway, at, f, e, proto)
		}
		seen[f.Type] = true
	}
	if e.redirect != nil && e.rewrite != nil {
		e.rejected = true
		const why = "a rule cannot have both a redirect and a rewrite"
		t.invalid.fail(string(gw.RouteReasonIncompatibleFilters), path+".filters: "+why)
		t.fail(codeValue, path+".filters", why+"; its requests get status 500", "remove one of the two")
	}
	return e
}

// isRepeatable reports whether one list may have several filters of the type.
func isRepeatable(kind gw.HTTPRouteFilterType) bool {
	return kind == gw.HTTPRouteFilterRequestMirror || kind == gw.HTTPRouteFilterExtensionRef || kind == gw.HTTPRouteFilterExternalAuth
}

// lacksSettings reports whether the field for the filter's type is absent. externalAuth reports that for its own type.
func lacksSettings(f *gw.HTTPRouteFilter) bool {
	switch f.Type {
	case gw.HTTPRouteFilterRequestHeaderModifier:
		return f.RequestHeaderModifier == nil
	case gw.HTTPRouteFilterResponseHeaderModifier:
		return f.ResponseHeaderModifier == nil
	case gw.HTTPRouteFilterRequestRedirect:
		return f.RequestRedirect == nil
	case gw.HTTPRouteFilterURLRewrite:
		return f.URLRewrite == nil
	case gw.HTTPRouteFilterRequestMirror:
		return f.RequestMirror == nil
	case gw.HTTPRouteFilterCORS:
		return f.CORS == nil
	case gw.HTTPRouteFilterExtensionRef:
		return f.ExtensionRef == nil
	}
	return false
}

// rejectRule reports an error in a rule, whose requests then get status 500.
func (t *translation) rejectRule(e *filterEffect, code *snapshot.Code, reason gw.RouteConditionReason, path, message, help string) {
	e.rejected = true
	t.invalid.fail(string(reason), path+": "+message)
	t.fail(code, path, message+"; requests of the rule get status 500", help)
}

// filter adds the effect of one filter to e.
func (t *translation) filter(gateway *snapshot.Object, path string, f *gw.HTTPRouteFilter, e *filterEffect, proto protocol) {
	reject := func(code *snapshot.Code, field, message, help string) {
		t.rejectRule(e, code, gw.RouteReasonUnsupportedValue, path+field, message, help)
	}
	switch f.Type {
	case gw.HTTPRouteFilterRequestHeaderModifier:
		e.request = t.headerChanges(path+".requestHeaderModifier", "requestHeaders", f.RequestHeaderModifier, e)
		e.locateHeaders("requestHeaders", path+".requestHeaderModifier", e.request)
	case gw.HTTPRouteFilterResponseHeaderModifier:
		at := path + ".responseHeaderModifier"
		e.response = t.headerChanges(at, "responseHeaders", f.ResponseHeaderModifier, e)
		e.locateHeaders("responseHeaders", at, e.response)
		if changesHeader(e.response, "server") {
			t.ignored(at, "Envoy overwrites the Server header of every response", "set serverName in defaults.yaml of the ConfigMap chancery-defaults")
		}
	case gw.HTTPRouteFilterRequestRedirect:
		e.redirect = f.RequestRedirect
		e.locate("requestRedirect", path+".requestRedirect")
		if why := checkRedirect(e.redirect); why != "" {
			reject(codeValue, ".requestRedirect", why, "use scheme http or https, and statusCode 301, 302, 303, 307 or 308")
		}
		t.checkPathGroups(path+".requestRedirect.path", e.redirect.Path, "redirect")
	case gw.HTTPRouteFilterURLRewrite:
		e.rewrite = f.URLRewrite
		if e.rewrite.Hostname != nil {
			e.locate("urlRewrite.hostname", path+".urlRewrite.hostname")
		}
		if e.rewrite.Path != nil {
			e.locate("urlRewrite.path", path+".urlRewrite.path")
			e.locate("rewrite", path+".urlRewrite.path")
		}
		if why := checkModifier(e.rewrite.Path); why != "" {
			reject(codeValue, ".urlRewrite.path", why, "")
		}
		t.checkRewriteQuery(path+".urlRewrite.path", e.rewrite.Path)
		t.checkPathGroups(path+".urlRewrite.path", e.rewrite.Path, "rewrite")
	case gw.HTTPRouteFilterRequestMirror:
		t.mirror(gateway, path+".requestMirror", f.RequestMirror, e, proto)
	case gw.HTTPRouteFilterExternalAuth:
		t.externalAuth(gateway, path+".externalAuth", value(f.ExternalAuth, gw.HTTPExternalAuthFilter{}), e)
		t.checkFilterOrder(e, e.features[len(e.features)-1])
	case gw.HTTPRouteFilterCORS:
		if why := checkCORS(f.CORS); why != "" {
			reject(codeValue, ".cors", why, "")
			return
		}
		e.cors = t.cors(path+".cors", f.CORS)
		e.locate("cors", path+".cors")
	case gw.HTTPRouteFilterExtensionRef:
		if why := t.extensionRef(path, f.ExtensionRef, e); why != "" {
			reject(codeUnsupported, ".extensionRef", why, knownFilters(proto))
			t.awaitModule(path, f.ExtensionRef)
		}
	default:
		reject(codeUnsupported, ".type", fmt.Sprintf("filter %s is not supported", f.Type), knownFilters(proto))
	}
}

func knownFilters(proto protocol) string {
	if proto == protocolGRPC {
		return "use RequestHeaderModifier, ResponseHeaderModifier or RequestMirror"
	}
	return "use RequestHeaderModifier, ResponseHeaderModifier, RequestRedirect, URLRewrite, RequestMirror, CORS or ExternalAuth"
}

// headerChanges translates a header filter. Values are literal, so "%" is escaped to keep Envoy from expanding variables.
// setting is the field of a RoutePolicy for the same headers.
func (t *translation) headerChanges(path, setting string, f *gw.HTTPHeaderFilter, e *filterEffect) (out ir.HeaderChanges) {
	reject := func(at, name string, err error) {
		t.rejectRule(e, codeValue, gw.RouteReasonUnsupportedValue, at, err.Error(), t.headerHelp(setting, name))
	}
	warnIfRepeated := func(at, name string) {
		if changesHeader(out, name) {
			message := fmt.Sprintf("a filter permits only one action for header %q; they are applied in the order remove, set, add", name)
			t.warn(codeValue, at, message, "keep one action")
		}
	}
	addValues := func(field string, headers []gw.HTTPHeader) {
		for i, h := range headers {
			at := fmt.Sprintf("%s.%s[%d]", path, field, i)
			name := string(h.Name)
			hasSameName := func(other gw.HTTPHeader) bool { return strings.EqualFold(string(other.Name), name) }
			if slices.ContainsFunc(headers[:i], hasSameName) {
				t.ignored(at, "an earlier entry has the same header name", "separate multiple values with commas")
				continue
			}
			warnIfRepeated(at, name)
			if err := cmp.Or(httptext.CheckHeaderName(name), httptext.CheckHeaderText(h.Value)); err != nil {
				reject(at, name, err)
				continue
			}
			t.noteVariable(at+".value", h.Value, setting)
			out.Add = append(out.Add, ir.HeaderValue{Name: name, Value: strings.ReplaceAll(h.Value, "%", "%%"), Append: field == "add"})
		}
	}
	addValues("set", f.Set)
	addValues("add", f.Add)
	for i, name := range f.Remove {
		at := fmt.Sprintf("%s.remove[%d]", path, i)
		warnIfRepeated(at, name)
		if err := httptext.CheckHeaderName(name); err != nil {
			reject(at, name, err)
		} else {
			out.Remove = append(out.Remove, name)
		}
	}
	return out
}

// headerHelp returns the fix for a header that a filter cannot change, or "".
func (t *translation) headerHelp(setting, name string) string {
	hasURLRewrite := t.object.Kind == "HTTPRoute"
	switch {
	case !strings.EqualFold(name, "host"):
		return ""
	case setting == "requestHeaders" && hasURLRewrite:
		return "remove the entry; to change the Host header, use a URLRewrite filter with hostname"
	}
	return "remove the entry"
}

// mirror adds a request mirror. A mirror with an unusable backend is skipped, because responses do not depend on it.
func (t *translation) mirror(gateway *snapshot.Object, path string, f *gw.HTTPRequestMirrorFilter, e *filterEffect, proto protocol) {
	m := ir.Mirror{Cluster: t.backend(gateway, path+".backendRef", &f.BackendRef, proto), Origins: t.origins, KeepHost: true}
	if m.Cluster == "" {
		return
	}
	switch {
	case f.Percent != nil && *f.Percent < 100:
		m.Fraction = &ir.Fraction{Numerator: uint32(max(*f.Percent, 0)), Denominator: 100}
	case f.Fraction != nil:
		total := max(int64(value(f.Fraction.Denominator, 100)), 1)
		if part := max(int64(f.Fraction.Numerator), 0); part < total {
			m.Fraction = weights.Fractions([]int64{part, total - part})[0]
		}
	}
	e.mirrors = append(e.mirrors, m)
	e.mirrorPaths = append(e.mirrorPaths, path)
}

// cors translates a CORS filter.
func (t *translation) cors(path string, f *gw.HTTPCORSFilter) *ir.CORS {
	out := &ir.CORS{Credentials: f.AllowCredentials, MaxAge: "5", KeepPreflights: true, Exclusive: true} // the age is the specification's default
	if f.MaxAge > 0 {
		out.MaxAge = fmt.Sprint(f.MaxAge)
	}
	for _, origin := range f.AllowOrigins {
		cors.AddOrigin(out, string(origin))
	}
	expose := f.ExposeHeaders
	if i := slices.Index(expose, "*"); i >= 0 && value(f.AllowCredentials, false) {
		t.ignored(fmt.Sprintf("%s.exposeHeaders[%d]", path, i), `"*" cannot be used with allowCredentials`, "list the headers")
		expose = slices.Delete(slices.Clone(expose), i, i+1)
	}
	out.Methods = joined(f.AllowMethods)
	out.Headers = joined(f.AllowHeaders)
	out.ExposeHeaders = joined(expose)
	return out
}

// checkCORS returns an error message if a value is invalid in a response header, and "" otherwise.
func checkCORS(f *gw.HTTPCORSFilter) string {
	lists := []struct{ field, text string }{
		{"allowMethods", joined(f.AllowMethods)},
		{"allowHeaders", joined(f.AllowHeaders)},
		{"exposeHeaders", joined(f.ExposeHeaders)},
	}
	for _, list := range lists {
		if httptext.CheckHeaderText(list.text) != nil {
			return list.field + " has control characters"
		}
	}
	return ""
}

func joined[T ~string](list []T) string {
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = string(s)
	}
	return strings.Join(out, ", ")
}

// checkRedirect returns an error message for an invalid redirect, and "" otherwise.
func checkRedirect(r *gw.HTTPRequestRedirectFilter) string {
	if code := value(r.StatusCode, 302); !slices.Contains([]int{301, 302, 303, 307, 308}, code) {
		return fmt.Sprintf("%d is not a valid redirect status code", code)
	}
	if s := value(r.Scheme, "http"); s != "http" && s != "https" {
		return fmt.Sprintf("%q is not a valid redirect scheme", s)
	}
	if r.Hostname != nil && httptext.CheckHostname(string(*r.Hostname)) != nil {
		return fmt.Sprintf("%q is not a valid host name", *r.Hostname)
	}
	if r.Port != nil && !isValidPort(*r.Port) {
		return fmt.Sprintf("%d is not a valid port", *r.Port)
	}
	return checkModifier(r.Path)
}

// checkModifier returns an error message for an invalid path modifier, and "" otherwise. m may be nil.
func checkModifier(m *gw.HTTPPathModifier) string {
	if m == nil {
		return ""
	}
	switch m.Type {
	case gw.FullPathHTTPPathModifier:
		if p := value(m.ReplaceFullPath, ""); httptext.CheckHeaderText(p) != nil {
			return "the path has control characters"
		}
	case gw.PrefixMatchHTTPPathModifier:
		if p := value(m.ReplacePrefixMatch, ""); httptext.CheckHeaderText(p) != nil {
			return "the path has control characters"
		}
	default:
		return fmt.Sprintf("unknown type %q", m.Type)
	}
	return ""
}
