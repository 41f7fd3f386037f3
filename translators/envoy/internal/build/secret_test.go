package build

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestSecretHasEitherAKeyPairOrCACertificates(t *testing.T) {
	t.Parallel()
	const (
		noKey         = "the certificate has no key"
		noCertificate = "the key has no certificate"
		notOneKind    = "a secret must hold either a certificate and key or CA certificates"
	)
	pem := []byte("PEM")
	for name, tc := range map[string]struct {
		secret ir.Secret
		want   string
	}{
		"key pair":           {ir.Secret{Certificate: pem, Key: pem}, ""},
		"CA":                 {ir.Secret{CA: pem}, ""},
		"nothing":            {ir.Secret{}, notOneKind},
		"key pair and CA":    {ir.Secret{Certificate: pem, Key: pem, CA: pem}, notOneKind},
		"certificate":        {ir.Secret{Certificate: pem}, noKey},
		"certificate and CA": {ir.Secret{Certificate: pem, CA: pem}, noKey},
		"key":                {ir.Secret{Key: pem}, noCertificate},
		"key and CA":         {ir.Secret{Key: pem, CA: pem}, noCertificate},
		"device":             {ir.Secret{CAFile: "/dev/zero"}, "/dev/zero is not in an allowed directory"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var f checks.Errors
			Secret(&tc.secret, &f)
			checkMessages(t, f, tc.want)
		})
	}
}

func checkMessages(t *testing.T, f checks.Errors, want string) {
	t.Helper()
	var lines []string
	for _, e := range f {
		lines = append(lines, e.Message)
	}
	if got := strings.Join(lines, "\n"); got != want {
		t.Errorf("got the errors %q, want %q", got, want)
	}
}
