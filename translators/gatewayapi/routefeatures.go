package gatewayapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/url"
	"slices"
	"strings"
	"time"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// rejectValue reports an invalid field and makes the rule respond with 500.
func (l *translation) rejectValue(e *filterEffect, code *snapshot.Code, path, message, help string) {
	e.rejected = true
	l.invalid.fail(string(gw.RouteReasonUnsupportedValue), path+": "+message)
	l.fail(code, path, message+"; the rule responds with 500", help)
}

// externalAuth translates an ExternalAuth filter (GEP-1494). Its errors have the class Closed, so that no previous version
// without the filter is served.
func (l *translation) externalAuth(g *snapshot.Object, path string, from gw.HTTPExternalAuthFilter, e *filterEffect) {
	headers := func(field string, names []string) (out []string) {
		for i, name := range names {
			at := fmt.Sprintf("%s.%s[%d]", path, field, i)
			pattern := allowlist.CheckLiteralHeader(name)
			if pattern != nil && field == "http.allowedResponseHeaders" { // The client's own headers would reach the backend.
				l.rejectValue(e, codeUnsupported, at, pattern.Error(), "name each header")
			} else if pattern != nil {
				l.fail(codeValue, at, pattern.Error(), "name each header")
				l.out.Diagnostics[len(l.out.Diagnostics)-1].EntryOnly = true
				out = append(out, "authorization") // It is always sent. With an empty list, a gRPC server would get every header.
			} else if err := emissary.CheckMatchName(name); err == nil {
				out = append(out, strings.ToLower(name))
			} else if intended := allowlist.IntendedHeaders(name); len(intended) > 0 {
				l.fail(codeValue, at, err.Error(), "correct it; until then it is read as "+strings.Join(intended, ", "))
				l.out.Diagnostics[len(l.out.Diagnostics)-1].EntryOnly, out = true, append(out, intended...)
			} else {
				l.rejectValue(e, codeUnsupported, at, err.Error(), "")
			}
		}
		return out
	}
	ref, auth, proto := &from.BackendRef, &ir.ExternalAuth{}, protocolHTTP
	auth.Service.URL = fmt.Sprintf("http://%s.%s:%d", ref.Name, value(ref.Namespace, gw.Namespace(l.o.Namespace)), value(ref.Port, 0))
	switch from.ExternalAuthProtocol {
	case gw.HTTPRouteExternalAuthGRPCProtocol:
		auth.Service.GRPC, proto = true, protocolGRPC
		auth.RequestHeaders = headers("grpc.allowedHeaders", value(from.GRPCAuthConfig, gw.GRPCAuthConfig{}).AllowedRequestHeaders)
	case gw.HTTPRouteExternalAuthHTTPProtocol:
		c := value(from.HTTPAuthConfig, gw.HTTPAuthConfig{})
		if _, err := url.Parse("/" + c.Path); err != nil || strings.ContainsAny(c.Path, "?# ") {
			l.rejectValue(e, codeUnsupported, path+".http.path", fmt.Sprintf("%q is not a valid path", c.Path), "use a prefix such as /check")
		}
		auth.Service.URL += strings.TrimSuffix("/"+strings.TrimPrefix(c.Path, "/"), "/")
		auth.RequestHeaders = headers("http.allowedHeaders", c.AllowedRequestHeaders)
		auth.ResponseHeaders = headers("http.allowedResponseHeaders", c.AllowedResponseHeaders)
		// Gateway API 1.7.1 copies nothing for an empty list, which would let a client forge the identity headers of an existing
		// route. Envoy never copies ir.FramingHeaders or Host.
		auth.AllResponseHeaders = len(auth.ResponseHeaders) == 0
		l.checkAuthResponseHeaders(path+".http.allowedResponseHeaders", auth.ResponseHeaders, e)
	default:
		l.rejectValue(e, codeUnsupported, path+".protocol", fmt.Sprintf("protocol %q is not supported", from.ExternalAuthProtocol), "use HTTP or GRPC")
	}
	if body := from.ForwardBody; body != nil && body.MaxSize > 0 {
		auth.Body = &ir.ExtAuthzBody{MaxBytes: uint32(body.MaxSize)}
		l.decodeLaterField(path+".forwardBody.maxSize", &auth.Body.MaxBytes, e)
	}
	auth.Service.Cluster = l.backend(g, path+".backendRef", ref, proto)
	if auth.Service.Cluster == "" {
		e.rejected = true
	}
	e.features = append(e.features, &ir.Feature{ExternalAuth: auth, Origins: l.refs, At: path})
}

// controlHeaders must not be copied from an authorization response, because they allow request smuggling (Gateway API 1.7.1).
var controlHeaders = []string{
	"content-length", "transfer-encoding", "te", "connection", "keep-alive", "upgrade", "proxy-connection", "trailer", "http2-settings",
	"expect", "host", "authority", ":authority", "proxy-authenticate", "proxy-authorization",
}

func (l *translation) checkAuthResponseHeaders(path string, names []string, e *filterEffect) {
	if len(names) == 0 && !e.rejected {
		l.warn(codeAllAuthHeaders, path, "the list is empty, so all headers of the authorization response are copied, as in Gateway API 1.6; version 1.7.1 copies none",
			"list each header that the backend trusts, such as X-User")
	}
	for _, name := range names {
		if slices.Contains(controlHeaders, name) {
			l.rejectValue(e, codeUnsupported, path, fmt.Sprintf("the control header %q must not be copied to the request", name), "remove it from the list")
		}
	}
}

// decodeLaterField decodes a field of Gateway API 1.7 that the Go types cannot hold. If it is absent, into stays unchanged.
func (l *translation) decodeLaterField(path string, into any, e *filterEffect) {
	text, isSet := l.o.Undecoded[path]
	if !isSet {
		return
	}
	if err := json.Unmarshal([]byte(text), into); err != nil {
		l.rejectValue(e, codeValue, path, "a value has the wrong type", "see the reference of Gateway API 1.7")
	}
}

// sessionPersistence translates a rule's sessionPersistence (GEP-1619), which may be nil.
func (l *translation) sessionPersistence(r *rule, from *gw.SessionPersistence) {
	if from == nil {
		return
	}
	path, e, session := r.path+".sessionPersistence", r.effect, &ir.SessionPersistence{}
	// Gateway API 1.7 replaces sessionName and cookieConfig with cookie and header.
	var later struct {
		Name, Path   string
		LifetimeType *gw.CookieLifetimeType
	}
	kind := value(from.Type, gw.CookieBasedSessionPersistence)
	laterPath, namePath := path+"."+strings.ToLower(string(kind)), path+".sessionName"
	l.decodeLaterField(laterPath, &later, e)
	lifetime := cmp.Or(later.LifetimeType, value(from.CookieConfig, gw.CookieConfig{}).LifetimeType)
	if strings.ContainsFunc(later.Path, func(c rune) bool { return c <= ' ' || c > '~' || c == ';' }) {
		l.rejectValue(e, codeValue, laterPath+".path", fmt.Sprintf("%q is not a valid cookie path", later.Path), "use a path such as /shop")
	}
	// Rules must not share a session unless they name it.
	name := value(from.SessionName, fmt.Sprintf("session-%08x", crc32.ChecksumIEEE([]byte(l.o.Ref.String()+r.path))))
	if later.Name != "" {
		name, namePath = later.Name, laterPath+".name"
	}
	if emissary.CheckHeaderName(name) != nil {
		l.rejectValue(e, codeValue, namePath, fmt.Sprintf("%q is not a valid cookie or header name", name), `use letters, digits and "-"`)
	}
	switch kind {
	case gw.CookieBasedSessionPersistence:
		session.Cookie, session.HTTPSAttributes = name, []string{"Secure", "SameSite=Lax"}
		session.Path = later.Path
	case gw.HeaderBasedSessionPersistence:
		session.Header = strings.ToLower(name)
	default:
		l.rejectValue(e, codeValue, path+".type", fmt.Sprintf("type %q is not supported", kind), "use Cookie or Header")
	}
	if session.Cookie != "" && value(lifetime, "") == gw.PermanentCookieLifetimeType {
		ttl, err := time.ParseDuration(string(value(from.AbsoluteTimeout, "")))
		session.TTLSeconds = int64(ttl / time.Second)
		if err != nil || ttl < time.Second {
			l.rejectValue(e, codeValue, path+".absoluteTimeout", "a permanent cookie needs a duration of at least 1s", "use a value such as 1h")
		}
	} else if from.AbsoluteTimeout != nil {
		l.ignored(path+".absoluteTimeout", "Envoy limits only the lifetime of a permanent cookie", "set cookieConfig.lifetimeType: Permanent")
	}
	if len(r.branches) > 1 && (session.Header != "" || slices.ContainsFunc(r.branches, r.needsOwnRoute)) {
		l.warn(codeUnsupported, path, "the weights select a backend for each request, so a session can move between backends",
			"use a cookie, and valid backends without filters of their own")
	}
	e.features = append(e.features, &ir.Feature{SessionPersistence: session, Origins: l.refs, At: path})
}
