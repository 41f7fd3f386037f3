package access

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file compares TLS from the client, to the backend and to the servers of guards.

const noCertificate = "a client certificate is no longer required"

// tlsWeakenings compares the handshakes that two filter chains accept.
func (c *connection) tlsWeakenings(was, now *ir.DownstreamTLS) (out []Weakening) {
	if was == nil {
		return nil
	}
	if now == nil {
		return []Weakening{{Guard: TLS, Detail: "TLS is no longer terminated"}}
	}
	switch {
	case was.RequireClientCertificate && !now.RequireClientCertificate:
		out = append(out, Weakening{Guard: ClientCertificate, Detail: noCertificate})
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
	return out
}

func describeNewNames(was, now []string) string {
	if len(now) == 0 {
		return "client certificates are no longer limited by subjectAltNames"
	}
	added := slices.DeleteFunc(slices.Clone(now), membership(was))
	return "subjectAltNames also allows " + strings.Join(added, ", ")
}

func validatesClients(t *ir.DownstreamTLS) bool { return t.Validation != "" && !t.AcceptUntrusted }

// minVersion returns "1.0" to "1.3", which compare as strings.
func minVersion(t *ir.DownstreamTLS) string {
	const envoyDefault = "1.2"
	return cmp.Or(t.Params.MinVersion, envoyDefault)
}

// trustDiffers compares two CA Secrets by content. A renamed Secret admits the same certificates, and an edited one may admit more.
func (c *connection) trustDiffers(was, now string) bool {
	return c.base.trust(was) != c.next.trust(now)
}

// upstreamWeakenings compares the connections to each backend that both routes forward to. If a Mapping changes from https://web:443
// to http://web:443, GET / crosses the network in clear text with its cookies.
func (c *connection) upstreamWeakenings(was, now []ir.WeightedCluster, origins []ir.Origin) (out []Weakening) {
	for _, old := range was {
		for _, current := range now {
			if hasCluster(was, current.Cluster) {
				continue // The name of a cluster includes a hash of its TLS settings.
			}
			service := c.next.service(current.Cluster)
			if service != c.base.service(old.Cluster) {
				continue
			}
			from, to := c.base.cluster(old.Cluster).TLS, c.next.cluster(current.Cluster).TLS
			switch {
			case tlsStrength(to) < tlsStrength(from):
				out = append(out, Weakening{Guard: UpstreamTLS, Origins: origins,
					Detail: "the connection to " + service + " is no longer encrypted or verified"})
			case tlsStrength(from) == verified && c.acceptsOtherServers(from, to):
				out = append(out, Weakening{Guard: TLS, Origins: origins, Replaced: true,
					Detail: "the certificate of " + service + " is verified against other CAs or names"})
			}
		}
	}
	return out
}

// serverTrustWeakening compares the CAs for each server that the guards of both routes call. With a certificate of a new CA,
// another server can pose as the issuer and publish its own keys.
func (c *connection) serverTrustWeakening(was, now *ir.Route) *Weakening {
	servers := xdswrites.GuardServers(c.base.chain, was)
	for _, current := range xdswrites.GuardServers(c.next.chain, now) {
		service, to := c.next.service(current), c.next.cluster(current).TLS
		same := slices.DeleteFunc(slices.Clone(servers), func(old string) bool { return c.base.service(old) != service })
		trustedLess := func(old string) bool { return c.trustsFurtherServer(c.base.cluster(old).TLS, to) }
		if len(same) > 0 && every(same, trustedLess) {
			server := strings.TrimPrefix(c.next.target(current), ir.ServiceSetPrefix)
			return &Weakening{Guard: Authentication, Replaced: true, Origins: c.next.sourcesOfCA(to),
				Detail: "the guard's server " + server + " may present a certificate that was not trusted before"}
		}
	}
	return nil
}

func (c *connection) trustsFurtherServer(was, now *ir.UpstreamTLS) bool {
	switch {
	case tlsStrength(was) != verified:
		return false
	case tlsStrength(now) != verified || !acceptsNoMore(now.VerifySAN, was.VerifySAN):
		return true
	case was.Validation == now.Validation:
		return slices.Contains(c.newCredentials, now.Validation)
	}
	return addsCA(c.base.secret(was.Validation), c.next.secret(now.Validation))
}

// sourcesOfCA returns the Secrets and ConfigMaps with the CAs of t, which may be nil.
func (s side) sourcesOfCA(t *ir.UpstreamTLS) []ir.Origin {
	if t == nil {
		return nil
	}
	return s.secret(t.Validation).Sources
}

// addsCA reports whether now may trust a certificate that was rejects. Removing the old CA at the end of a rotation does not.
func addsCA(was, now *ir.Secret) bool {
	if was.CAFile != now.CAFile || !bytes.Equal(was.CRL, now.CRL) {
		return true
	}
	return !bytes.Equal(was.CA, now.CA) && !subset(certificates(now.CA), certificates(was.CA))
}

func certificates(bundle []byte) (all []string) {
	for block, rest := pem.Decode(bundle); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, string(block.Bytes))
	}
	return all
}

// acceptsOtherServers reports whether now may accept a backend's certificate that was rejects. Both must verify certificates.
func (c *connection) acceptsOtherServers(was, now *ir.UpstreamTLS) bool {
	return c.trustDiffers(was.Validation, now.Validation) || !acceptsNoMore(now.VerifySAN, was.VerifySAN)
}

// The results of tlsStrength, weakest first.
const (
	clearText = iota
	encrypted
	verified
)

func tlsStrength(t *ir.UpstreamTLS) int {
	switch {
	case t == nil:
		return clearText
	case t.Validation == "":
		return encrypted
	}
	return verified
}
