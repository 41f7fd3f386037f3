package strength

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file compares TLS from the client, to the backend and to the servers of guards.

// NoCertificate is the Detail for a lost client certificate.
const NoCertificate = "a client certificate is no longer required"

// tlsWeakenings compares the handshakes that two filter chains accept.
func (c *Comparison) tlsWeakenings(was, now *ir.DownstreamTLS) (out []Weakening) {
	if was == nil {
		return nil
	}
	if now == nil {
		return []Weakening{{Guard: TLS, Detail: "TLS is no longer terminated"}}
	}
	switch {
	case was.RequireClientCertificate && !now.RequireClientCertificate:
		out = append(out, Weakening{Guard: ClientCertificate, Detail: NoCertificate})
	case !validatesClients(was):
		// Any certificate passed before.
	case !validatesClients(now):
		// A self-signed certificate now passes. That matters for an optional one too, because the backend may trust its subject.
		out = append(out, Weakening{Guard: ClientCertificate, Detail: "client certificates are no longer validated"})
	case !acceptsNoMore(now.VerifySAN, was.VerifySAN):
		out = append(out, Weakening{Guard: ClientCertificate, Detail: describeNewNames(was.VerifySAN, now.VerifySAN)})
	case c.trustDiffers(was.Validation, now.Validation):
		out = append(out, Weakening{Guard: ClientCertificate, Detail: "the trusted CAs or the revocation list changed", Replaced: true})
	}
	if minVersion(now) < minVersion(was) {
		out = append(out, Weakening{Guard: TLS, Detail: "TLS " + minVersion(now) + " is accepted"})
	}
	if !acceptsNoMore(now.Params.CipherSuites, was.Params.CipherSuites) {
		out = append(out, Weakening{Guard: TLS, Detail: "more cipher suites are accepted", Replaced: true})
	}
	if c.Detailed && !reflect.DeepEqual(otherTLSSettings(*was), otherTLSSettings(*now)) {
		out = append(out, Weakening{Guard: TLS, Detail: "the TLS settings are changed", Replaced: true})
	}
	return out
}

// otherTLSSettings clears the harmless fields, and those that tlsWeakenings compares separately.
func otherTLSSettings(t ir.DownstreamTLS) ir.DownstreamTLS {
	t.Certificates = nil
	t.Params.MaxVersion = ""
	t.Params.Curves = nil
	t.Params.ALPN = nil

	t.RequireClientCertificate = false
	t.Validation = ""
	t.AcceptUntrusted = false
	t.VerifySAN = nil
	t.Params.MinVersion = ""
	t.Params.CipherSuites = nil
	return t
}

func describeNewNames(was, now []string) string {
	if len(now) == 0 {
		return "client certificates are no longer limited by subjectAltNames"
	}
	added := slices.DeleteFunc(slices.Clone(now), listutil.Membership(was))
	return "subjectAltNames also allows " + strings.Join(added, ", ")
}

func validatesClients(t *ir.DownstreamTLS) bool { return t.Validation != "" && !t.AcceptUntrusted }

// minVersion returns "1.0" to "1.3", which compare as strings.
func minVersion(t *ir.DownstreamTLS) string {
	const envoyDefault = "1.2"
	return cmp.Or(t.Params.MinVersion, envoyDefault)
}

// trustDiffers compares two CA Secrets by content. A renamed Secret admits the same certificates, and an edited one may admit more.
func (c *Comparison) trustDiffers(was, now string) bool {
	return c.Base.trust(was) != c.Next.trust(now)
}

// OfBackend compares the TLS settings of two connections to a service. The result has the origins, and is nil if now is no weaker.
func (c *Comparison) OfBackend(service string, was, now *ir.UpstreamTLS, origins []ir.Origin) *Weakening {
	switch {
	case OfUpstream(now) < OfUpstream(was):
		return &Weakening{Guard: UpstreamTLS, Origins: origins, Detail: "the connection to " + service + " is no longer encrypted or verified"}
	case OfUpstream(was) == verified && c.acceptsOtherServers(was, now):
		return &Weakening{Guard: TLS, Origins: origins, Replaced: true, Detail: "the certificate of " + service + " is verified against other CAs or names"}
	}
	return nil
}

// TrustsFurtherServer reports whether now may accept a certificate of a guard's server that was rejects.
func (c *Comparison) TrustsFurtherServer(was, now *ir.UpstreamTLS) bool {
	switch {
	case OfUpstream(was) != verified:
		return false
	case OfUpstream(now) != verified || !acceptsNoMore(now.VerifySAN, was.VerifySAN):
		return true
	case was.SNI != now.SNI: // It can select another server behind the same address.
		return true
	case was.Validation == now.Validation:
		return slices.Contains(c.NewCredentials, now.Validation)
	}
	return addsCA(c.Base.secret(was.Validation), c.Next.secret(now.Validation))
}

// addsCA reports whether now may trust a certificate that was rejects. Removing the old CA at the end of a rotation does not.
func addsCA(was, now *ir.Secret) bool {
	if was.CAFile != now.CAFile || !bytes.Equal(was.CRL, now.CRL) {
		return true
	}
	return !bytes.Equal(was.CA, now.CA) && !listutil.Subset(certificates(now.CA), certificates(was.CA))
}

func certificates(bundle []byte) (all []string) {
	for block, rest := pem.Decode(bundle); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, string(block.Bytes))
	}
	return all
}

// acceptsOtherServers reports whether now may accept a backend's certificate that was rejects. Both must verify certificates.
func (c *Comparison) acceptsOtherServers(was, now *ir.UpstreamTLS) bool {
	return c.trustDiffers(was.Validation, now.Validation) || !acceptsNoMore(now.VerifySAN, was.VerifySAN)
}

// The results of OfUpstream, weakest first.
const (
	clearText = iota
	encrypted
	verified
)

// OfUpstream ranks a connection to a backend: clear text, then encrypted, then verified.
func OfUpstream(t *ir.UpstreamTLS) int {
	switch {
	case t == nil:
		return clearText
	case t.Validation == "":
		return encrypted
	}
	return verified
}
