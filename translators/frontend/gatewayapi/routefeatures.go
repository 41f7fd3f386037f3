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
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// rejectValue reports an invalid field and makes the rule respond with 500.
func (t *translation) rejectValue(e *filterEffect, code *snapshot.Code, path, message, help string) {
	e.rejected = true
	t.invalid.fail(string(gw.RouteReasonUnsupportedValue), path+": "+message)
	t.fail(code, path, message+"; the rule responds with 500", help)
}

// externalAuth translates an ExternalAuth filter (GEP-1494). Its errors have the class Closed, so that no previous version
// without the filter is served.
func (t *translation) externalAuth(gateway *snapshot.Object, path string, from gw.HTTPExternalAuthFilter, e *filterEffect) {
	ref := &from.BackendRef
	auth := &ir.ExternalAuth{}
	auth.Service.URL = fmt.Sprintf("http://%s.%s:%d", ref.Name, namespaceOf(ref.Namespace, t.object), value(ref.Port, 0))
	proto := protocolHTTP
	switch from.ExternalAuthProtocol {
	case gw.HTTPRouteExternalAuthGRPCProtocol:
		proto = protocolGRPC
		auth.Service.GRPC = true
		c := value(from.GRPCAuthConfig, gw.GRPCAuthConfig{})
		auth.RequestHeaders = t.authHeaders(path, "grpc.allowedHeaders", c.AllowedRequestHeaders, e)
	case gw.HTTPRouteExternalAuthHTTPProtocol:
		c := value(from.HTTPAuthConfig, gw.HTTPAuthConfig{})
		if _, err := url.Parse("/" + c.Path); err != nil || strings.ContainsAny(c.Path, "?# ") {
			t.rejectValue(e, codeUnsupported, path+".http.path", fmt.Sprintf("%q is not a valid path", c.Path), "use a prefix such as /check")
		}
		auth.Service.URL += strings.TrimSuffix("/"+strings.TrimPrefix(c.Path, "/"), "/")
		auth.RequestHeaders = t.authHeaders(path, "http.allowedHeaders", c.AllowedRequestHeaders, e)
		auth.ResponseHeaders = t.authHeaders(path, "http.allowedResponseHeaders", c.AllowedResponseHeaders, e)
		// Gateway API 1.7.1 copies nothing for an empty list, which would let a client forge the identity headers of an existing
		// route. Envoy never copies ir.FramingHeaders or Host.
		auth.AllResponseHeaders = len(auth.ResponseHeaders) == 0
		t.checkAuthResponseHeaders(path+".http.allowedResponseHeaders", auth.ResponseHeaders, e)
	default:
		message := fmt.Sprintf("protocol %q is not supported", from.ExternalAuthProtocol)
		t.rejectValue(e, codeUnsupported, path+".protocol", message, "use HTTP or GRPC")
	}
	if body := from.ForwardBody; body != nil && body.MaxSize > 0 {
		auth.Body = &ir.ExtAuthzBody{MaxBytes: uint32(body.MaxSize)}
	} else if body != nil && body.MaxSize < 0 {
		t.rejectValue(e, codeValue, path+".forwardBody.maxSize", "the size is negative", "use a number of bytes, or 0 to forward no body")
	}
	auth.Service.Cluster = t.backend(gateway, path+".backendRef", ref, proto)
	if auth.Service.Cluster == "" {
		e.rejected = true // requests must not pass unchecked
	}
	e.features = append(e.features, &ir.Feature{ExternalAuth: auth, Origins: t.origins, At: path})
}

// authHeaders translates one list of header names of the ExternalAuth filter at path. An invalid entry rejects the rule, unless
// there is a safe way to read it.
func (t *translation) authHeaders(path, field string, names []string, e *filterEffect) (out []string) {
	failEntry := func(at string, err error, help string) {
		t.fail(codeValue, at, err.Error(), help)
		t.out.Diagnostics[len(t.out.Diagnostics)-1].EntryOnly = true
	}
	for i, name := range names {
		at := fmt.Sprintf("%s.%s[%d]", path, field, i)
		if err := allowlist.CheckLiteralHeader(name); err != nil { // a pattern such as x-*
			if field == "http.allowedResponseHeaders" { // The client's own headers would reach the backend.
				t.rejectValue(e, codeUnsupported, at, err.Error(), "name each header")
				continue
			}
			failEntry(at, err, "name each header")
			out = append(out, "authorization") // It is always sent. With an empty list, a gRPC server would get every header.
			continue
		}
		err := httptext.CheckMatchName(name)
		if err == nil {
			out = append(out, strings.ToLower(name))
			continue
		}
		intended := allowlist.IntendedHeaders(name)
		if len(intended) == 0 {
			t.rejectValue(e, codeUnsupported, at, err.Error(), "")
			continue
		}
		failEntry(at, err, "correct it; until then it is read as "+strings.Join(intended, ", "))
		out = append(out, intended...)
	}
	return out
}

// controlHeaders must not be copied from an authorization response, because they allow request smuggling (Gateway API 1.7.1).
var controlHeaders = []string{
	"content-length", "transfer-encoding", "te", "connection", "keep-alive", "upgrade", "proxy-connection", "trailer", "http2-settings",
	"expect", "host", "authority", ":authority", "proxy-authenticate", "proxy-authorization",
}

// checkAuthResponseHeaders warns about an empty list, and rejects the rule if the list has a control header.
func (t *translation) checkAuthResponseHeaders(path string, names []string, e *filterEffect) {
	if len(names) == 0 && !e.rejected {
		const message = "the list is empty, so all headers of the authorization response are copied, as in Gateway API 1.6; version 1.7.1 copies none"
		t.warn(codeAllAuthHeaders, path, message, "list each header that the backend trusts, such as X-User")
	}
	for _, name := range names {
		if slices.Contains(controlHeaders, name) {
			message := fmt.Sprintf("the control header %q must not be copied to the request", name)
			t.rejectValue(e, codeUnsupported, path, message, "remove it from the list")
		}
	}
}

// decodeRemovedField decodes a field of Gateway API 1.6 that the Go types cannot hold. If it is absent, into stays unchanged.
func (t *translation) decodeRemovedField(path string, into any, e *filterEffect) {
	text, isSet := t.object.Undecoded[path]
	if !isSet {
		return
	}
	if err := json.Unmarshal([]byte(text), into); err != nil {
		t.rejectValue(e, codeValue, path, "a value has the wrong type", "see the reference of Gateway API 1.6")
	}
}

// sessionPersistence translates a rule's sessionPersistence (GEP-1619), which may be nil.
func (t *translation) sessionPersistence(r *rule, from *gw.SessionPersistence) {
	if from == nil {
		return
	}
	path, e := r.path+".sessionPersistence", r.effect
	kind := value(from.Type, gw.CookieBasedSessionPersistence)
	// Rules must not share a session unless they name it.
	name, namePath := fmt.Sprintf("session-%08x", crc32.ChecksumIEEE([]byte(t.object.Ref.String()+r.path))), path+".sessionName"
	// Gateway API 1.7 replaces sessionName and cookieConfig with cookie and header, which take precedence.
	var cookieConfig gw.CookieConfig
	t.decodeRemovedField(namePath, &name, e)
	t.decodeRemovedField(path+".cookieConfig", &cookieConfig, e)
	var cookie gw.CookieConfig
	var currentName string
	if kind == gw.CookieBasedSessionPersistence {
		cookie = value(from.Cookie, cookie)
		currentName = string(value(cookie.Name, ""))
	} else if from.Header != nil {
		currentName = string(from.Header.Name)
	}
	if currentName != "" {
		name, namePath = currentName, path+"."+strings.ToLower(string(kind))+".name"
	}
	lifetime, cookiePath := cmp.Or(cookie.LifetimeType, cookieConfig.LifetimeType), value(cookie.Path, "")
	isInvalidInCookie := func(c rune) bool { return c <= ' ' || c > '~' || c == ';' }
	if strings.ContainsFunc(cookiePath, isInvalidInCookie) {
		t.rejectValue(e, codeValue, path+".cookie.path", fmt.Sprintf("%q is not a valid cookie path", cookiePath), "use a path such as /shop")
	}
	if httptext.CheckHeaderName(name) != nil {
		t.rejectValue(e, codeValue, namePath, fmt.Sprintf("%q is not a valid cookie or header name", name), `use letters, digits and "-"`)
	}

	session := &ir.SessionPersistence{}
	switch kind {
	case gw.CookieBasedSessionPersistence:
		session.Cookie = name
		session.HTTPSAttributes = []string{"Secure", "SameSite=Lax"}
		session.Path = cookiePath
	case gw.HeaderBasedSessionPersistence:
		session.Header = strings.ToLower(name)
	default:
		t.rejectValue(e, codeValue, path+".type", fmt.Sprintf("type %q is not supported", kind), "use Cookie or Header")
	}
	if session.Cookie != "" && value(lifetime, "") == gw.PermanentCookieLifetimeType {
		ttl, err := time.ParseDuration(string(value(from.AbsoluteTimeout, "")))
		session.TTLSeconds = int64(ttl / time.Second)
		if err != nil || ttl < time.Second {
			t.rejectValue(e, codeValue, path+".absoluteTimeout", "a permanent cookie needs a duration of at least 1s", "use a value such as 1h")
		}
	} else if from.AbsoluteTimeout != nil {
		t.ignored(path+".absoluteTimeout", "Envoy limits only the lifetime of a permanent cookie", "use type: Cookie with cookieConfig.lifetimeType: Permanent")
	}
	weightsOverrideSession := session.Header != "" || slices.ContainsFunc(r.branches, r.needsOwnRoute)
	if len(r.branches) > 1 && weightsOverrideSession {
		t.warn(codeUnsupported, path, "the weights select a backend for each request, so a session can move between backends",
			"use a cookie, and valid backends without filters of their own")
	}
	e.features = append(e.features, &ir.Feature{SessionPersistence: session, Origins: t.origins, At: path})
}
