// Package accesslog reads the access logs of Chancery and ingress-nginx, for `chancery replay`.
package accesslog

import (
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

// Line is a logged request and its outcome. A field is empty if the format lacks it.
type Line struct {
	Exchange
	// Headers has the request headers that the format records, other than those in Exchange.
	Headers []Header
	Time    time.Time
	// Number is the position in the log, starting at 1. An unreadable line has it too.
	Number int
}

// Header has a name in lower case. Its value is empty if the request lacked the header.
type Header struct{ Name, Value string }

// Records reports whether the line shows if the request had a header.
func (l *Line) Records(header string) bool {
	return slices.ContainsFunc(l.Headers, func(h Header) bool { return h.Name == header })
}

// Exchange is the part of a Line that repeats in a log.
type Exchange struct {
	Method, Scheme, Protocol string
	// Host can be the value after a host rewrite.
	Host string
	// LacksHost is set if the format has no host.
	LacksHost bool
	// Target is the path, with the bytes that the client sent. It includes the query if LogsQuery is set.
	Target    string
	LogsQuery bool
	// Port is the pod's port. A format with a port also has the ServerName of a TLS connection.
	Port       uint32
	ServerName string
	// Client is the address that trusted proxies have reported. It is set only if the format lacks ForwardedFor.
	Client, ForwardedFor string
	// BodyBytes is at most the size of the request's body.
	BodyBytes   int64
	AsksUpgrade bool

	Status   uint32
	Handling Handling
	// Guard lists the guards of which one has rejected the request, separated by commas.
	Guard string
	// Route is the object whose route matched, as KIND/NAMESPACE/NAME.
	Route string
	// Cluster is the statistics name of Envoy's cluster, and Upstream is ingress-nginx's NAMESPACE-SERVICE-PORT.
	Cluster, Upstream string
	// HasDefaultBackend is set if no rule of an Ingress matched, or if that backend sent an error page.
	HasDefaultBackend bool
	IsNginx           bool
}

// Handling is the proxy's part in the outcome of a request.
type Handling uint8

const (
	// Answered means that the proxy sent the status itself.
	Answered Handling = iota
	// Forwarded means that the proxy tried to reach a backend, whatever the status.
	Forwarded
	// Limited means that the request had a route, but exceeded a rate limit. In nginx, the backend may also have had no endpoints.
	Limited
	// Aborted means that the request was malformed, or ended before the proxy had decided it.
	Aborted
)

// The errors of unreadable lines never quote the line, which can hold a secret.
var (
	errOtherLine   = errors.New("the line has no known access log format; a custom format of ingress-nginx needs --nginx-log-format")
	errNoRequest   = errors.New("the line is not about an HTTP request with a valid method, host and path")
	errAuditRecord = errors.New("the line is an audit record")
	errLineLength  = errors.New("the line is longer than 64 KiB")
)

// Parse reads one line of a built-in format, or of the custom format unless that is nil.
func Parse(text string, custom *NginxFormat) (Line, error) {
	if custom == nil {
		return parseWrapped(text, parseBuiltIn)
	}
	l, err := parseWrapped(text, custom.parse)
	if err == errOtherLine {
		err = errNginxFormat
	}
	return l, err
}

func parseWrapped(text string, parse func(string) (Line, error)) (Line, error) {
	for range maxWrappers {
		text = strings.TrimSpace(text)
		if strings.HasPrefix(text, `{"audit":"`) {
			return Line{}, errAuditRecord
		}
		l, err := parse(text)
		if err == nil {
			return validated(l)
		}
		if err == errOtherLine {
			text, err = unwrap(text)
		}
		if err != nil {
			return Line{}, err
		}
	}
	return Line{}, errOtherLine
}

func parseBuiltIn(text string) (Line, error) {
	switch {
	case strings.HasPrefix(text, "[pod/"): // the prefix of kubectl
		return Line{}, errOtherLine
	case strings.HasPrefix(text, "{"):
		return parseJSON(text)
	case strings.HasPrefix(text, textMarker), strings.HasPrefix(text, "["):
		return parseText(text)
	}
	return parseNginx(text)
}

func validated(l Line) (Line, error) {
	hasHost := l.Host != "" || l.LacksHost
	if !hasHost || !httpguts.ValidHostHeader(l.Host) || !httpguts.ValidHeaderFieldName(l.Method) || !strings.HasPrefix(l.Target, "/") {
		return Line{}, errNoRequest
	}
	if l.Status == http.StatusSwitchingProtocols {
		l.AsksUpgrade, l.BodyBytes = true, 0 // The bytes are those of the connection.
	}
	return l, nil
}

// parseTime returns the zero time for an invalid text, because no prediction depends on it.
func parseTime(layout, text string) time.Time {
	parsed, err := time.Parse(layout, text)
	if err != nil {
		return time.Time{}
	}
	return parsed.UTC()
}

// isMalformed reports whether a proxy's own status is about the form or the end of a request, and not about its route.
func isMalformed(status uint32) bool {
	switch status {
	case 0, http.StatusBadRequest, http.StatusRequestTimeout, http.StatusRequestURITooLong, http.StatusMisdirectedRequest,
		http.StatusUpgradeRequired, http.StatusRequestHeaderFieldsTooLarge, http.StatusHTTPVersionNotSupported:
		return true
	}
	const firstOfNginx, lastOfNginx = 494, 499
	return firstOfNginx <= status && status <= lastOfNginx
}

// address returns the IP address of a text that can have a port, or "".
func address(text string) string {
	if plain, err := netip.ParseAddr(text); err == nil {
		return plain.Unmap().String()
	}
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		return withPort.Addr().Unmap().String()
	}
	return ""
}

// orEmpty returns "" for the dash that stands for an absent value.
func orEmpty(value string) string {
	if value == "-" {
		return ""
	}
	return value
}
