// Package cabundle prepares bundles of CA certificates for Envoy, in the same way for every front end.
package cabundle

import (
	"bytes"
	"fmt"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Certificates returns a CA bundle in a form in which Envoy trusts every valid CA, and a message about its problems that follows
// the name of the bundle. It keeps other PEM blocks, because they can be revocation lists. A bundle without a readable certificate
// keeps its invalid ones, so that the caller can report them. v records when the result changes.
//
// Envoy tries only one of the CAs with the same name and key, and its sort does not keep their order. A CA outside its validity
// period is therefore left out while a current one has its name. It could verify no peer anyway. All current CAs stay, because a
// cross-signed CA also has the name and key of another.
func Certificates(bundle []byte, now time.Time, v *snapshot.View) (usable []byte, problem string) {
	bundle = ir.WithoutByteOrderMarks(bundle)
	blocks := blocksOf(bundle)
	var problems []string
	currentNames := map[string]bool{}
	for i, ca := range blocks {
		switch {
		case !ca.isReadable:
			problems = append(problems, fmt.Sprintf("has an invalid certificate at position %d", i+1))
		case ca.isCurrent(now):
			currentNames[ca.subject] = true
			v.ExpireAt(ca.notAfter.Add(time.Nanosecond))
		case now.Before(ca.notBefore):
			v.ExpireAt(ca.notBefore)
		}
	}
	if len(problems) == len(blocks) {
		return bundle, ""
	}
	usable = make([]byte, 0, len(bundle))
	copied := 0
	for _, ca := range blocks {
		usable = append(usable, bundle[copied:ca.start]...)
		copied = ca.end
		hidesRenewal := !ca.isCurrent(now) && currentNames[ca.subject]
		switch {
		case !ca.isReadable, hidesRenewal:
			usable = append(usable, '\n')
		case ca.rewritten != nil:
			usable = append(usable, ca.rewritten...)
		default:
			usable = append(usable, bundle[ca.start:ca.end]...)
		}
	}
	usable = append(usable, bundle[copied:]...)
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
