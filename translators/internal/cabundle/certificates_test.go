package cabundle

import (
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func newCA(name string, notAfter time.Time) string {
	cert, _ := testenv.Certificate{Names: []string{name}, NotAfter: notAfter}.Issue()
	return string(cert)
}

func TestCertificates(t *testing.T) {
	t.Parallel()
	now := time.Now()
	block := func(kind string) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: []byte("x")}))
	}
	good, twin, bad, crl := newCA("a", now.Add(time.Hour)), newCA("a", now.Add(2*time.Hour)), block("CERTIFICATE"), block("X509 CRL")
	expired, otherExpired := newCA("a", now.Add(-time.Hour)), newCA("b", now.Add(-time.Hour))
	trusted := strings.ReplaceAll(good, " CERTIFICATE", " TRUSTED CERTIFICATE")
	for _, c := range []struct{ name, bundle, want, problem string }{
		{"two current CAs with one name", good + twin, good + twin, ""},
		{"only invalid", bad, bad, ""},
		{"invalid before a revocation list", good + bad + crl, good + "\n" + crl, "position 2;"},
		{"two invalid", good[:100] + "\n" + good + bad, good + "\n", "position 1 (and 1 more);"},
		{"byte order marks", "\ufeff" + good + "\ufeff" + twin, good + twin, ""},
		{"no newline", strings.TrimSpace(good) + twin, good + twin, ""},
		{"renewed", expired + good, good, ""},
		{"expired without a renewal", otherExpired + good, otherExpired + good, ""},
		{"current CA with another label", trusted + otherExpired, trusted + otherExpired, ""},
		{"only expired", expired + otherExpired, expired + otherExpired, "expired"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, problem := Certificates([]byte(c.bundle), now, &snapshot.View{})
			if string(got) != c.want || !strings.Contains(problem, c.problem) || (problem == "") != (c.problem == "") {
				t.Errorf("got %q and\n%s", problem, got)
			}
		})
	}
}

func TestBundleChangesWhenItsCAExpires(t *testing.T) {
	t.Parallel()
	end := time.Now().Add(time.Hour).Truncate(time.Second)
	old, renewed := newCA("a", end), newCA("a", end.Add(time.Hour))
	var v snapshot.View
	if got, _ := Certificates([]byte(old+renewed), time.Now(), &v); string(got) != old+renewed {
		t.Errorf("before the expiry, got\n%s", got)
	}
	if want := end.Add(time.Nanosecond); !v.Expiry().Equal(want) {
		t.Fatalf("the result expires at %s, want %s", v.Expiry(), want)
	}
	if got, _ := Certificates([]byte(old+renewed), v.Expiry(), &v); string(got) != renewed {
		t.Errorf("after the expiry, got\n%s", got)
	}
}

func TestKnownBundleIsNotParsedAgain(t *testing.T) {
	const size = 50
	var bundle []byte
	for range size {
		bundle = append(bundle, newCA("a", time.Now().Add(time.Hour))...)
	}
	// Parsing one certificate takes dozens of allocations. AllocsPerRun does not count its first run.
	allocations := testing.AllocsPerRun(3, func() {
		usable, _ := Certificates(bundle, time.Now(), &snapshot.View{})
		if err := Validate(usable); err != nil {
			t.Error(err)
		}
	})
	if allocations >= size {
		t.Errorf("a known bundle of %d CAs takes %.0f allocations", size, allocations)
	}
}
