package emissary

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/cabundle"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Frame holds the settings that the Module resource and the gateway-wide services apply to the listeners of every API.
type Frame struct {
	// Chain is the template of HTTP chains, without StatPrefix.
	Chain         ir.HTTPChain
	TCPAccessLogs []ir.AccessLog
	BufferLimit   uint32
	// LogFailedHandshakes has the same meaning as in ir.Listener.
	LogFailedHandshakes bool
	// RegexMaxSize limits the RE2 program size of a regular expression.
	RegexMaxSize uint32
	Diagnostics  []snapshot.Diagnostic
}

// Frame returns the global settings for the listeners of the object.
func (f *FrontEnd) Frame(o *snapshot.Object, v *snapshot.View) *Frame {
	l := &translation{}
	l.reset(f, o, v)
	l.set = f.module(v)
	out := &Frame{TCPAccessLogs: l.tcpAccessLogs(), BufferLimit: l.set.bufferLimit, RegexMaxSize: l.set.regexMaxSize}
	out.Chain = ir.HTTPChain{TrustedProxies: l.set.proxies, Filters: l.filters(), AccessLogs: l.accessLogs(), Tracing: l.tracer()}
	out.Chain.Settings = withTraceIDs(l.set.http, out.Chain.Tracing)
	out.LogFailedHandshakes = l.set.defaults.logFailedHandshakes
	out.Diagnostics = l.out.Diagnostics
	return out
}

// RegexMaxSize returns the RE2 program size limit that the Module resource sets, or the default.
func (f *FrontEnd) RegexMaxSize(v *snapshot.View) uint32 { return f.module(v).regexMaxSize }

// Certificate is a certificate and private key that an object of any API refers to.
type Certificate struct {
	Secret *ir.Secret
	// Names are the DNS names that the certificate is for.
	Names []string
	// Diagnostics are warnings about the certificate, such as that it has expired.
	Diagnostics []snapshot.Diagnostic
}

// Certificate reads a certificate and its key from a Secret. path is the field of o that refers to the Secret. An error
// never includes the Secret's content.
func (f *FrontEnd) Certificate(o *snapshot.Object, path, namespace, name string, v *snapshot.View) (*Certificate, error) {
	l := &translation{}
	l.reset(f, o, v)
	_, _, problem := l.certificate(path, secretName{namespace, name})
	if problem != nil {
		return nil, problem
	}
	s := l.out.Secrets[0]
	return &Certificate{Secret: s, Names: f.pairs.check(s.Certificate, s.Key).names, Diagnostics: l.out.Diagnostics}, nil
}

// Anchors builds an IR Secret from PEM CA certificates. An error message has no subject, as in "is empty or missing", so
// that the caller can add one.
func Anchors(name string, text []byte, origins ...ir.Origin) (*ir.Secret, error) {
	if err := cabundle.Validate(text); err != nil {
		return nil, err
	}
	return &ir.Secret{Name: name, CA: text, Fingerprint: fingerprint(text, nil), Origins: origins}, nil
}

// ClusterName derives a name from all fields of the cluster except Name and Origins.
func ClusterName(c *ir.Cluster) string { return clusterName(c, "", make([]byte, 0, 512)) }

// DefaultConnectTimeout is in milliseconds.
const DefaultConnectTimeout = defaultConnectTimeout

// CheckRegex validates the syntax and size of a regular expression as Envoy does, and returns the number of capture
// groups.
func CheckRegex(expr string, maxSize uint32) (groups int, err error) {
	return checkRegex(expr, maxSize)
}

// CheckHeaderName rejects the names of headers that a route cannot modify: invalid tokens, pseudo-headers and Host.
func CheckHeaderName(name string) error { return checkHeaderName(name) }

// CheckMatchName rejects a header name that is not valid in a match. Pseudo-headers are allowed.
func CheckMatchName(name string) error { return checkMatchName(name) }

// CheckHeaderText rejects a header value with control characters.
func CheckHeaderText(value string) error { return checkHeaderText(value) }

// CheckHostname rejects an invalid DNS name.
func CheckHostname(name string) error { return checkHostname(name) }
