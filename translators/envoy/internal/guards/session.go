package guards

import (
	"cmp"
	"net/http"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	faultv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"
	sessionv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/stateful_session/v3"
	cookiev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/stateful_session/cookie/v3"
	envelopev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/stateful_session/envelope/v3"
	headerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/stateful_session/header/v3"
	httpv3 "github.com/envoyproxy/go-control-plane/envoy/type/http/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateSessionPersistence) }

// mcpSessionHeader carries the session ID that a server of the Model Context Protocol chooses.
const mcpSessionHeader = "mcp-session-id"

func translateSessionPersistence(b *featureBuilder, c *ir.SessionPersistence) {
	hasBoth := c.Cookie != "" && c.Header != ""
	if !checks.IsToken(c.Cookie+c.Header) || hasBoth {
		b.invalid("", "exactly one valid cookie or header name is required")
	}
	extension, state := "envoy.http.stateful_session.header", checks.Validated(&headerv3.HeaderBasedSessionState{Name: c.Header})
	// The header state would replace the server's ID. The envelope adds the pod's address to it, and removes that from requests.
	if strings.EqualFold(c.Header, mcpSessionHeader) {
		extension = "envoy.http.stateful_session.envelope"
		state = &envelopev3.EnvelopeSessionState{Header: &envelopev3.EnvelopeSessionState_Header{Name: mcpSessionHeader}}
		b.add(orderSessionID, rejectControlCharacters(&b.Errs))
	}
	if c.Cookie != "" {
		checks.HeaderValue("path", &ir.HeaderValue{Name: "set-cookie", Value: c.Path}, &b.Errs)
		cookie := &httpv3.Cookie{Name: c.Cookie, Path: cmp.Or(c.Path, "/"), Ttl: build.Millis(1000 * c.TTLSeconds)}
		for _, a := range c.Attributes {
			name, value, _ := strings.Cut(a, "=")
			cookie.Attributes = append(cookie.Attributes, &httpv3.CookieAttribute{Name: name, Value: value})
		}
		extension, state = "envoy.http.stateful_session.cookie", &cookiev3.CookieBasedSessionState{Cookie: cookie}
	}
	config := &sessionv3.StatefulSession{SessionState: &corev3.TypedExtensionConfig{Name: extension, TypedConfig: b.Errs.Pack("", state)}}
	b.add(orderSession, config)
}

// encodedControl matches an envelope whose ID, which follows "UV:" in base64, has a byte below 0x20. Each alternative is for one of
// the three bytes of a group of four characters.
const encodedControl = `.*;UV:(?:[+-z]{4})*(?:[A-H]|[+-z][ABQRghwx][+-9A-z]|[+-z]{2}[AEIMQUYcgkosw048][A-Za-f]).*`

// rejectControlCharacters responds with 400 to an ID that Envoy would decode to an invalid header, and then fail with 503.
func rejectControlCharacters(f *checks.Errors) *faultv3.HTTPFault {
	value := &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_SafeRegex{SafeRegex: build.Regex("", encodedControl, f)}}
	return &faultv3.HTTPFault{
		Headers: []*routev3.HeaderMatcher{{Name: mcpSessionHeader, HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{StringMatch: value}}},
		Abort: &faultv3.FaultAbort{
			ErrorType:  &faultv3.FaultAbort_HttpStatus{HttpStatus: http.StatusBadRequest},
			Percentage: &typev3.FractionalPercent{Numerator: 100},
		},
	}
}
