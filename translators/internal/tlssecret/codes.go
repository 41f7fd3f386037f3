package tlssecret

import (
	"github.com/chancery-gateway/chancery/snapshot"
)

// The codes for a Secret's content.
var (
	CodeMaterial = snapshot.Unresolved.Code("CH-TLS-003", "A Secret's content is unusable",
		"A key is empty or missing, or its PEM does not parse.", "Put a PEM certificate chain in tls.crt and its key in tls.key.")
	CodeMismatch = snapshot.Unresolved.Code("CH-TLS-004", "Certificate and key do not match",
		"The private key does not match the certificate.", "Replace both with a matching pair.")
)
