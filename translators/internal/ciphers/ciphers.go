// Package ciphers validates TLS cipher suites for every front end.
package ciphers

import (
	"fmt"
	"slices"
	"strings"
)

// Suites are the cipher suites that Envoy's BoringSSL knows (Envoy docs: TlsParameters.cipher_suites).
var Suites = []string{
	"ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384", "ECDHE-ECDSA-CHACHA20-POLY1305",
	"ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES256-GCM-SHA384", "ECDHE-RSA-CHACHA20-POLY1305",
	"ECDHE-ECDSA-AES128-SHA", "ECDHE-ECDSA-AES256-SHA", "ECDHE-RSA-AES128-SHA", "ECDHE-RSA-AES256-SHA",
	"ECDHE-RSA-AES128-SHA256", "ECDHE-ECDSA-AES128-SHA256", "ECDHE-PSK-AES128-CBC-SHA", "ECDHE-PSK-AES256-CBC-SHA", "ECDHE-PSK-CHACHA20-POLY1305",
	"AES128-GCM-SHA256", "AES256-GCM-SHA384", "AES128-SHA", "AES256-SHA", "PSK-AES128-CBC-SHA", "PSK-AES256-CBC-SHA", "DES-CBC3-SHA",
}

// groups are names that stand for several suites.
var groups = []string{"ALL", "DEFAULT", "HIGH", "FIPS", "AES", "ECDHE"}

// Check validates one entry of a cipher list, such as "AES128-SHA" or "[AES128-SHA|AES256-SHA]".
func Check(entry string) error {
	for _, term := range strings.FieldsFunc(entry, func(r rune) bool { return strings.ContainsRune("[]|:", r) }) {
		name := strings.TrimLeft(term, "-!+")
		if !slices.Contains(Suites, name) && !slices.Contains(groups, name) {
			return fmt.Errorf("unknown cipher suite %q", name)
		}
	}
	return nil
}
