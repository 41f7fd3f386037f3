package checks

import (
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"golang.org/x/net/http/httpguts"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file checks for values that Envoy either accepts and then ignores, or rejects together with the whole enclosing resource.

// IsToken reports whether s is an RFC 9110 token.
func IsToken(s string) bool { return httpguts.ValidHeaderFieldName(s) }

// HeaderName rejects a header name that is malformed or that Envoy does not allow modifying.
func HeaderName(path, name string, f *Errors) {
	switch {
	case strings.HasPrefix(name, ":"), strings.EqualFold(name, "host"):
		f.Add(CodeHeaderName, path, "Envoy does not allow modifying the header %q", name)
	case !IsToken(name):
		f.Add(CodeHeaderName, path, "%q is not a valid header name", name)
	}
}

// Domain rejects a * that Envoy would match literally.
func Domain(path, d string, f *Errors) {
	inner := strings.TrimSuffix(strings.TrimPrefix(d, "*"), "*")
	atBothEnds := len(d) > len(inner)+1
	if strings.Contains(inner, "*") || atBothEnds {
		f.Add(CodeValue, path, "the * in %q must be first or last; Envoy would match it literally", d)
	}
}

// maxHeader is the longest header name or value that Envoy's protobuf rules allow, in bytes.
const maxHeader = 16384

// HeaderValue rejects a header that is too long, or whose value has a NUL byte or a line break.
func HeaderValue(path string, h *ir.HeaderValue, f *Errors) {
	if len(h.Name) > maxHeader || len(h.Value) > maxHeader {
		f.Add(CodeRule, path, "header %.40q is longer than %d bytes", h.Name, maxHeader)
	}
	if strings.ContainsAny(h.Value, "\x00\r\n") {
		f.Add(CodeRule, path, "the value of header %q has a zero byte or a line break", h.Name)
	}
}

// ParseRegex returns the number of capture groups. If RE2 cannot parse the pattern, it adds an error and returns -1.
func ParseRegex(path, pattern string, f *Errors) int {
	re := analyzeRegex(pattern)
	if re.err != nil {
		f.Add(CodeRegex, path, "%s", strings.TrimPrefix(re.err.Error(), "error parsing regexp: "))
		return -1
	}
	return re.groups
}

// Substitution checks that each \N of the text names a group of the pattern.
func Substitution(path string, r *ir.RegexRewrite, f *Errors) {
	groups := ParseRegex(path+".pattern", r.Pattern, f)
	if groups < 0 {
		return
	}
	s := r.Substitution
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' {
			continue
		}
		i++
		switch {
		case i == len(s):
			f.Add(CodeSubstitution, path+".substitution", "the text ends in a single backslash")
		case s[i] == '\\':
		case s[i] < '0' || s[i] > '9':
			f.Add(CodeSubstitution, path+".substitution", "\\%c is not a valid group reference", s[i])
		case int(s[i]-'0') > groups:
			f.Add(CodeSubstitution, path+".substitution", "\\%c is referenced, but the pattern has %d groups", s[i], groups)
		}
	}
}

// Format checks that each % of a header value is %% or opens a command that is closed.
func Format(path, value string, f *Errors) {
	for rest := value; ; {
		i := strings.IndexByte(rest, '%')
		if i < 0 {
			return
		}
		n := commandLength(rest[i:])
		if n == 0 {
			f.Add(CodeFormat, path, "the value has no valid command at position %d", len(value)-len(rest)+i)
			return
		}
		rest = rest[i+n:]
	}
}

// commandLength returns the length of the %COMMAND(arguments):length% or %% at the start of s, or 0 if there is none.
func commandLength(s string) int {
	if strings.HasPrefix(s, "%%") {
		return 2
	}
	i := 1
	for i < len(s) && isCommandChar(s[i]) {
		i++
	}
	if i == 1 || i == len(s) {
		return 0
	}
	if s[i] == '(' {
		for {
			end := strings.IndexByte(s[i:], ')')
			if end < 0 {
				return 0
			}
			i += end + 1
			if i == len(s) {
				return 0
			}
			if s[i] == '%' || s[i] == ':' {
				break
			}
		}
	}
	if s[i] == ':' {
		for i++; i < len(s) && s[i] >= '0' && s[i] <= '9'; i++ {
		}
	}
	if i < len(s) && s[i] == '%' {
		return i + 1
	}
	return 0
}

// retryConditions are the values of retry_on (Envoy docs: HTTP filters, Router, x-envoy-retry-on and x-envoy-retry-grpc-on).
var retryConditions = map[string]bool{
	"5xx": true, "gateway-error": true, "reset": true, "reset-before-request": true, "connect-failure": true,
	"envoy-ratelimited": true, "retriable-4xx": true, "refused-stream": true, "retriable-status-codes": true,
	"retriable-headers": true, "http3-post-connect-failure": true, "cancelled": true, "deadline-exceeded": true, "internal": true,
	"resource-exhausted": true, "unavailable": true,
}

// RetryOn rejects the retry conditions that Envoy would silently ignore.
func RetryOn(path, words string, f *Errors) {
	for word := range strings.SplitSeq(words, ",") {
		if w := strings.TrimSpace(word); !retryConditions[w] {
			f.Add(CodeRetryOn, path, "%q is not a valid Envoy retry condition", w)
		}
	}
}

// Weights checks that a split of more than one target has a usable sum.
func Weights(path string, targets []ir.WeightedCluster, f *Errors) {
	var sum uint64
	for i := range targets {
		sum += uint64(targets[i].Weight)
	}
	switch {
	case len(targets) == 0:
		f.Add(CodeWeights, path, "there is no target")
	case len(targets) > 1 && sum == 0:
		f.Add(CodeWeights, path, "all weights are zero")
	case sum > 1<<32-1:
		f.Add(CodeWeights, path, "the sum of the weights is above 4294967295")
	}
}

// NonNegative rejects a negative duration.
func NonNegative(path string, ms int64, f *Errors) {
	if ms < 0 {
		f.Add(CodeValue, path, "%d ms is negative", ms)
	}
}

// TLSRange rejects a minimum version above the maximum. Envoy's default minimum is 1.2 (Envoy docs: TlsParameters).
func TLSRange(path string, lowest, highest tlsv3.TlsParameters_TlsProtocol, f *Errors) {
	if lowest == tlsv3.TlsParameters_TLS_AUTO {
		lowest = tlsv3.TlsParameters_TLSv1_2
	}
	if highest != tlsv3.TlsParameters_TLS_AUTO && lowest > highest {
		f.Add(CodeTLSVersions, path, "the minimum %s is above the maximum %s", tlsNames[lowest], tlsNames[highest])
	}
}

var tlsNames = map[tlsv3.TlsParameters_TlsProtocol]string{
	tlsv3.TlsParameters_TLSv1_0: "1.0", tlsv3.TlsParameters_TLSv1_1: "1.1", tlsv3.TlsParameters_TLSv1_2: "1.2", tlsv3.TlsParameters_TLSv1_3: "1.3",
}

// isConnectionless reports whether a listener uses UDP without QUIC, and therefore has no filter chains.
func isConnectionless(m *listenerv3.Listener) bool {
	return m.GetAddress().GetSocketAddress().GetProtocol() == corev3.SocketAddress_UDP && m.GetUdpListenerConfig().GetQuicOptions() == nil
}

func isCommandChar(c byte) bool { return isUpper(c) || isDigit(c) || c == '_' }
