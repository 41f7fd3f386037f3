package cabundle

import (
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestBundleChangesWhenItsCABecomesValid(t *testing.T) {
	t.Parallel()
	bundle := []byte(newCA("a", time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)))
	ca, err := ParseChain(bundle)
	if err != nil {
		t.Fatal(err)
	}
	var v snapshot.View
	_, problem := Certificates(bundle, ca.NotBefore.Add(-time.Second), &v)
	if want := "has only CA certificates that are expired or not yet valid, so they verify no peer"; problem != want {
		t.Errorf("the problem is %q, want %q", problem, want)
	}
	if !v.Expiry().Equal(ca.NotBefore) {
		t.Errorf("the result expires at %s, want %s", v.Expiry(), ca.NotBefore)
	}
}

func TestParseChainReadsOnlyCertificateBlocks(t *testing.T) {
	t.Parallel()
	ca := newCA("a", time.Time{})
	if first, err := ParseChain([]byte(strings.ReplaceAll(ca, " CERTIFICATE", " TRUSTED CERTIFICATE"))); err != nil || first.Subject.CommonName != "a" {
		t.Errorf("a trusted certificate is not read: %v", err)
	}
	_, err := ParseChain([]byte(strings.ReplaceAll(ca, " CERTIFICATE", " X509 CRL")))
	if want := "holds no PEM block of type CERTIFICATE"; err == nil || err.Error() != want {
		t.Errorf("the error is %v, want %q", err, want)
	}
}
