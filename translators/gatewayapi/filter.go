package gatewayapi

import (
	"fmt"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/cors"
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
	// rejected is set if a filter cannot be applied. Requests then get status 500, because they must not bypass the filter.
	rejected bool
}

// changesOnlyHeaders reports whether the filters change only headers.
func (e *filterEffect) changesOnlyHeaders() bool {
	return e.redirect == nil && e.rewrite == nil && len(e.mirrors) == 0 && e.cors == nil && len(e.features) == 0 && !e.rejected
}

// filters translates a list of filters. The caller converts those of a GRPCRoute with httpFilters.
func (l *translation) filters(g *snapshot.Object, path string, list []gw.HTTPRouteFilter, proto protocol) *filterEffect {
	e := &filterEffect{}
	seen := map[gw.HTTPRouteFilterType]bool{}
	for i := range list {
		f := &list[i]
		at := fmt.Sprintf("%s.filters[%d]", path, i)
		reject := func(code *snapshot.Code, reason gw.RouteConditionReason, field, message, help string) {
			e.rejected = true
			l.invalid.fail(string(reason), at+field+": "+message)
			l.fail(code, at+field, message+"; requests of the rule get status 500", help)
		}
		if seen[f.Type] && f.Type != gw.HTTPRouteFilterRequestMirror && f.Type != gw.HTTPRouteFilterExtensionRef && f.Type != gw.HTTPRouteFilterExternalAuth {
			reject(codeValue, gw.RouteReasonIncompatibleFilters, ".type", fmt.Sprintf("duplicate filter %s", f.Type), "remove one of the two")
			continue
		}
		seen[f.Type] = true
		missing := func() {
			reject(codeValue, gw.RouteReasonUnsupportedValue, "", fmt.Sprintf("the settings of filter %s are missing", f.Type), "add the field that corresponds to type")
		}
		switch f.Type {
		case gw.HTTPRouteFilterRequestHeaderModifier:
			if f.RequestHeaderModifier == nil {
				missing()
				continue
			}
			e.request = l.headerChanges(at+".requestHeaderModifier", f.RequestHeaderModifier, &e.rejected)
		case gw.HTTPRouteFilterResponseHeaderModifier:
			if f.ResponseHeaderModifier == nil {
				missing()
				continue
			}
			e.response = l.headerChanges(at+".responseHeaderModifier", f.ResponseHeaderModifier, &e.rejected)
			if changesHeader(e.response, "server") {
				l.ignored(at+".responseHeaderModifier", "Envoy overwrites the Server header of every response", "set server_name in the Module resource")
			}
		case gw.HTTPRouteFilterRequestRedirect:
			if e.redirect = f.RequestRedirect; e.redirect == nil {
				missing()
				continue
			}
			if why := checkRedirect(e.redirect); why != "" {
				reject(codeValue, gw.RouteReasonUnsupportedValue, ".requestRedirect", why, "use scheme http or https, and statusCode 301, 302, 303, 307 or 308")
			}
		case gw.HTTPRouteFilterURLRewrite:
			if e.rewrite = f.URLRewrite; e.rewrite == nil {
				missing()
				continue
			}
			if why := checkModifier(e.rewrite.Path); why != "" {
				reject(codeValue, gw.RouteReasonUnsupportedValue, ".urlRewrite.path", why, "")
			}
			l.checkRewriteQuery(at+".urlRewrite.path", e.rewrite.Path)
		case gw.HTTPRouteFilterRequestMirror:
			if f.RequestMirror == nil {
				missing()
				continue
			}
			l.mirror(g, at+".requestMirror", f.RequestMirror, e, proto)
		case gw.HTTPRouteFilterExternalAuth:
			l.externalAuth(g, at+".externalAuth", value(f.ExternalAuth, gw.HTTPExternalAuthFilter{}), e)
		case gw.HTTPRouteFilterCORS:
			if f.CORS == nil {
				missing()
				continue
			}
			if why := checkCORS(f.CORS); why != "" {
				reject(codeValue, gw.RouteReasonUnsupportedValue, ".cors", why, "")
				continue
			}
			e.cors = l.cors(at+".cors", f.CORS)
		case gw.HTTPRouteFilterExtensionRef:
			if f.ExtensionRef == nil {
				missing()
			} else if why := l.extensionRef(at, f.ExtensionRef, e); why != "" {
				reject(codeUnsupported, gw.RouteReasonUnsupportedValue, ".extensionRef", why, knownFilters(proto))
				l.awaitModule(at, f.ExtensionRef)
			}
		default:
			reject(codeUnsupported, gw.RouteReasonUnsupportedValue, ".type", fmt.Sprintf("filter %s is not supported", f.Type), knownFilters(proto))
		}
	}
	if e.redirect != nil && e.rewrite != nil {
		e.rejected = true
		const why = "a rule cannot have both a redirect and a rewrite"
		l.invalid.fail(string(gw.RouteReasonIncompatibleFilters), path+".filters: "+why)
		l.fail(codeValue, path+".filters", why+"; its requests get status 500", "remove one of the two")
	}
	return e
}

func knownFilters(proto protocol) string {
	if proto == protocolGRPC {
		return "use RequestHeaderModifier, ResponseHeaderModifier or RequestMirror"
	}
	return "use RequestHeaderModifier, ResponseHeaderModifier, RequestRedirect, URLRewrite, RequestMirror, CORS or ExternalAuth"
}

// headerChanges translates a header filter. Values are literal, so "%" is escaped to keep Envoy from expanding variables.
func (l *translation) headerChanges(path string, f *gw.HTTPHeaderFilter, invalidFilter *bool) (out ir.HeaderChanges) {
	check := func(at string, errs ...error) bool {
		for _, err := range errs {
			if err != nil {
				*invalidFilter = true
				l.invalid.fail(string(gw.RouteReasonUnsupportedValue), at+": "+err.Error())
				l.fail(codeValue, at, err.Error()+"; requests of the rule get status 500", "")
				return false
			}
		}
		return true
	}
	repeated := func(at, name string) {
		if changesHeader(out, name) {
			l.warn(codeValue, at, fmt.Sprintf("a filter permits only one action for header %q; they are applied in the order remove, set, add", name), "keep one action")
		}
	}
	for _, list := range []struct {
		field   string
		headers []gw.HTTPHeader
		add     bool
	}{{"set", f.Set, false}, {"add", f.Add, true}} {
		for i, h := range list.headers {
			at := fmt.Sprintf("%s.%s[%d]", path, list.field, i)
			if slices.ContainsFunc(list.headers[:i], func(o gw.HTTPHeader) bool { return strings.EqualFold(string(o.Name), string(h.Name)) }) {
				l.ignored(at, "an earlier entry has the same header name", "separate multiple values with commas")
				continue
			}
			repeated(at, string(h.Name))
			l.noteVariable(at+".value", h.Value)
			if check(at, emissary.CheckHeaderName(string(h.Name)), emissary.CheckHeaderText(h.Value)) {
				out.Add = append(out.Add, ir.HeaderValue{Name: string(h.Name), Value: strings.ReplaceAll(h.Value, "%", "%%"), Append: list.add})
			}
		}
	}
	for i, name := range f.Remove {
		at := fmt.Sprintf("%s.remove[%d]", path, i)
		repeated(at, name)
		if check(at, emissary.CheckHeaderName(name)) {
			out.Remove = append(out.Remove, name)
		}
	}
	return out
}

// mirror adds a request mirror. A mirror with an unusable backend is skipped, because responses do not depend on it.
func (l *translation) mirror(g *snapshot.Object, path string, f *gw.HTTPRequestMirrorFilter, e *filterEffect, proto protocol) {
	m := ir.Mirror{Cluster: l.backend(g, path+".backendRef", &f.BackendRef, proto), Origins: l.refs, KeepHost: true}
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
}

// cors makes a cross-origin policy.
func (l *translation) cors(path string, f *gw.HTTPCORSFilter) *ir.CORS {
	out := &ir.CORS{Credentials: f.AllowCredentials, MaxAge: "5", KeepPreflights: true} // the age is the specification's default
	if f.MaxAge > 0 {
		out.MaxAge = fmt.Sprint(f.MaxAge)
	}
	for _, origin := range f.AllowOrigins {
		cors.AddOrigin(out, string(origin))
	}
	expose := f.ExposeHeaders
	if i := slices.Index(expose, "*"); i >= 0 && value(f.AllowCredentials, false) {
		l.ignored(fmt.Sprintf("%s.exposeHeaders[%d]", path, i), `"*" cannot be used with allowCredentials`, "list the headers")
		expose = slices.Delete(slices.Clone(expose), i, i+1)
	}
	out.Methods, out.Headers, out.ExposeHeaders = joined(f.AllowMethods), joined(f.AllowHeaders), joined(expose)
	return out
}

// checkCORS returns an error message if a value is invalid in a response header, and "" otherwise.
func checkCORS(f *gw.HTTPCORSFilter) string {
	for _, list := range [][2]string{{"allowMethods", joined(f.AllowMethods)}, {"allowHeaders", joined(f.AllowHeaders)}, {"exposeHeaders", joined(f.ExposeHeaders)}} {
		if emissary.CheckHeaderText(list[1]) != nil {
			return list[0] + " has control characters"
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

func checkRedirect(r *gw.HTTPRequestRedirectFilter) string {
	if code := value(r.StatusCode, 302); !slices.Contains([]int{301, 302, 303, 307, 308}, code) {
		return fmt.Sprintf("%d is not a valid redirect status code", code)
	}
	if s := value(r.Scheme, "http"); s != "http" && s != "https" {
		return fmt.Sprintf("%q is not a valid redirect scheme", s)
	}
	if h := string(value(r.Hostname, "a")); emissary.CheckHostname(h) != nil {
		return fmt.Sprintf("%q is not a valid host name", h)
	}
	if p := value(r.Port, 80); p < 1 || p > 65535 {
		return fmt.Sprintf("%d is not a valid port", p)
	}
	return checkModifier(r.Path)
}

func checkModifier(m *gw.HTTPPathModifier) string {
	if m == nil {
		return ""
	}
	switch m.Type {
	case gw.FullPathHTTPPathModifier:
		if p := value(m.ReplaceFullPath, ""); emissary.CheckHeaderText(p) != nil {
			return "the path has control characters"
		}
	case gw.PrefixMatchHTTPPathModifier:
		if p := value(m.ReplacePrefixMatch, ""); emissary.CheckHeaderText(p) != nil {
			return "the path has control characters"
		}
	default:
		return fmt.Sprintf("unknown type %q", m.Type)
	}
	return ""
}
