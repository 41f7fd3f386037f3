package emissary

import (
	"github.com/chancery-gateway/chancery/snapshot"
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

// HasRouteLogLevels reports whether the platform lets routes reduce the access log.
func (f *FrontEnd) HasRouteLogLevels(v *snapshot.View) bool {
	return f.module(v).defaults.logRouteLevels
}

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
	return &Certificate{Secret: s, Names: f.pairs.Check(s.Certificate, s.Key).Names, Diagnostics: l.out.Diagnostics}, nil
}
