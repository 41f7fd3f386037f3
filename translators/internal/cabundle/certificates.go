// Package cabundle prepares bundles of CA certificates for Envoy, in the same way for every front end.
package cabundle

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var certificateBlock = regexp.MustCompile(`-----BEGIN CERTIFICATE-----[^-]*(-----END CERTIFICATE-----\r?\n?)?`)

// Certificates returns a CA bundle in a form in which Envoy trusts every valid CA, and a message about its problems that follows
// the name of the bundle. It keeps other PEM blocks, because they can be revocation lists. A bundle without a readable certificate
// keeps its invalid ones, so that the caller can report them. v records when the result changes.
//
// Envoy tries only one of the CAs with the same name and key, and its sort does not keep their order. A CA outside its validity
// period is therefore left out while a current one has its name. It could verify no peer anyway. All current CAs stay, because a
// cross-signed CA also has the name and key of another.
func Certificates(bundle []byte, now time.Time, v *snapshot.View) (usable []byte, problem string) {
	bundle = ir.WithoutByteOrderMarks(bundle)
	var problems []string
	readable := map[string]*x509.Certificate{} // by the text of the block
	currentNames := map[string]bool{}
	for i, text := range certificateBlock.FindAll(bundle, -1) {
		ca := ir.FirstCertificate(text)
		if ca == nil {
			problems = append(problems, fmt.Sprintf("has an invalid certificate at position %d", i+1))
			continue
		}
		readable[string(text)] = ca
		switch {
		case isCurrent(ca, now):
			currentNames[ca.Subject.String()] = true
			v.ExpireAt(ca.NotAfter.Add(time.Nanosecond))
		case now.Before(ca.NotBefore):
			v.ExpireAt(ca.NotBefore)
		}
	}
	if len(readable) == 0 {
		return bundle, ""
	}
	usable = certificateBlock.ReplaceAllFunc(bundle, func(text []byte) []byte {
		ca := readable[string(text)]
		if ca == nil {
			return []byte("\n")
		}
		if hidesRenewal := !isCurrent(ca, now) && currentNames[ca.Subject.String()]; hidesRenewal {
			return []byte("\n")
		}
		// Envoy rejects a whole bundle for one block with an empty line, or without a final newline.
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Raw})
	})
	// Envoy also reads the blocks of "openssl x509 -trustout", which certificateBlock does not match.
	hasOtherCAs := bytes.Contains(bundle, []byte("BEGIN TRUSTED CERTIFICATE"))
	switch {
	case len(currentNames) == 0 && !hasOtherCAs:
		problem = "has only CA certificates that are expired or not yet valid, so they verify no peer"
	case len(problems) > 0:
		problem = allowlist.Summary(problems) + "; only the valid certificates are trusted"
	}
	return bytes.TrimLeft(usable, "\r\n"), problem
}

func isCurrent(c *x509.Certificate, now time.Time) bool {
	return !now.Before(c.NotBefore) && !now.After(c.NotAfter)
}
