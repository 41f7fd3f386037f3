package allowlist

import (
	"encoding/pem"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestIntendedHeaders(t *testing.T) {
	for entry, want := range map[string]string{
		"X-User ": "x-user", "x-user:": "x-user", "'x-user'": "x-user", "x user": "user x x-user xuser", "a, b": "a a-b ab b", "": "", " : ": "", "host ": "",
	} {
		if got := strings.Join(IntendedHeaders(entry), " "); got != want {
			t.Errorf("%q: got %q, want %q", entry, got, want)
		}
	}
}

func TestCertificates(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	block := func(kind string, data []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data}))
	}
	good, bad, crl := block("CERTIFICATE", server.Certificate().Raw), block("CERTIFICATE", []byte("x")), block("X509 CRL", []byte("x"))
	for _, c := range []struct{ bundle, want, problem string }{
		{good + good, good + good, ""},
		{bad, bad, ""},
		{good + bad + crl, good + "\n" + crl, "position 2;"},
		{good[:100] + "\n" + good + bad, good + "\n", "position 1 (and 1 more);"},
	} {
		got, problem := Certificates([]byte(c.bundle))
		if string(got) != c.want || !strings.Contains(problem, c.problem) || (problem == "") != (c.problem == "") {
			t.Errorf("%s: got %q and\n%s", c.bundle, problem, got)
		}
	}
}
