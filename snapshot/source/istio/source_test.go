package istio_test

import (
	"context"
	"crypto/tls"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/istio"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

type fixture struct {
	t   testing.TB
	dir string
	mu  sync.Mutex
	all []*snapshot.Snapshot
}

func start(t testing.TB, dir string, gone time.Duration) *fixture {
	t.Helper()
	b := &fixture{t: t, dir: dir}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	s := istio.New(istio.Options{Dir: dir, Namespace: "gw", Gone: gone})
	go func() {
		ended <- s.Run(ctx, func(s *snapshot.Snapshot) {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.all = append(b.all, s)
		})
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return b
}

func (b *fixture) write(name string, text []byte) {
	b.t.Helper()
	if err := os.WriteFile(filepath.Join(b.dir, name), text, 0o600); err != nil {
		b.t.Fatal(err)
	}
}

// place replaces a file atomically.
func (b *fixture) place(name string, text []byte) {
	b.t.Helper()
	b.write(name+".new", text)
	if err := os.Rename(filepath.Join(b.dir, name+".new"), filepath.Join(b.dir, name)); err != nil {
		b.t.Fatal(err)
	}
}

func (b *fixture) snapshots() []*snapshot.Snapshot {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.all)
}

func secret(s *snapshot.Snapshot) *snapshot.Secret {
	if o := s.Get(snapshot.KindSecret, "gw", istio.Name); o != nil {
		return o.Spec.(*snapshot.Secret)
	}
	return nil
}

func (b *fixture) until(what string, ok func(*snapshot.Snapshot) bool) {
	b.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(2 * time.Millisecond) {
		if all := b.snapshots(); len(all) > 0 && ok(all[len(all)-1]) {
			return
		}
		if time.Now().After(deadline) {
			b.t.Fatalf("timed out: %s", what)
		}
	}
}

func (b *fixture) holds(cert []byte) {
	b.t.Helper()
	b.until("the certificate is there", func(s *snapshot.Snapshot) bool {
		x := secret(s)
		return x != nil && string(x.Data["tls.crt"]) == string(cert)
	})
}

func hasDiagnostic(part string) func(*snapshot.Snapshot) bool {
	return func(s *snapshot.Snapshot) bool {
		return len(s.Findings()) == 1 && strings.Contains(s.Findings()[0].Severity.String()+" "+s.Findings()[0].Code.ID+" "+s.Findings()[0].Message, part)
	}
}

// However the files are written, no snapshot has a certificate without its own key.
func TestMismatchedKeyPairIsNotServed(t *testing.T) {
	b := start(t, t.TempDir(), 10*time.Minute) // long enough for any machine
	b.until("the missing certificate is reported", hasDiagnostic("warning CH-ISTIO-001 cert-chain.pem: no such file"))
	var last []byte
	for i := range 12 {
		cert, key := testenv.Certificate{Serial: int64(i + 1)}.Issue()
		files := []struct {
			name string
			text []byte
		}{{"cert-chain.pem", cert}, {"key.pem", key}}
		if i%2 == 1 {
			slices.Reverse(files)
		}
		for _, f := range files {
			switch i % 3 {
			case 0:
				b.write(f.name, f.text)
			case 1: // in pieces
				b.write(f.name, f.text[:len(f.text)/2])
				time.Sleep(80 * time.Millisecond)
				b.write(f.name, f.text)
			case 2: // by an atomic replacement
				b.place(f.name, f.text)
			}
			time.Sleep(80 * time.Millisecond)
		}
		b.holds(cert)
		last = cert
	}
	b.write("root-cert.pem", last)
	b.until("the root is there", func(s *snapshot.Snapshot) bool { return string(secret(s).Data["root-cert.pem"]) == string(last) })
	served := 0
	for i, s := range b.snapshots() {
		x := secret(s)
		if x == nil {
			if i > 0 && secret(b.snapshots()[i-1]) != nil {
				t.Errorf("snapshot %d has lost the Secret", i)
			}
			continue
		}
		served++
		if _, err := tls.X509KeyPair(x.Data["tls.crt"], x.Data["tls.key"]); err != nil {
			t.Errorf("snapshot %d: %v", i, err)
		}
	}
	if served != 13 {
		t.Errorf("%d snapshots for 12 certificates and a root", served)
	}
}

// Kubernetes updates a volume by pointing a symbolic link to a new directory.
func TestVolumesAreFollowed(t *testing.T) {
	dir := t.TempDir()
	place := func(name string, serial int64) []byte {
		cert, key := testenv.Certificate{Serial: serial}.Issue()
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
		for file, text := range map[string][]byte{"cert-chain.pem": cert, "key.pem": key} {
			if err := os.WriteFile(filepath.Join(dir, name, file), text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		next := filepath.Join(dir, "..data_tmp")
		if err := os.Symlink(name, next); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(next, filepath.Join(dir, "..data")); err != nil {
			t.Fatal(err)
		}
		return cert
	}
	first := place("..1", 1)
	for _, file := range []string{"cert-chain.pem", "key.pem"} {
		if err := os.Symlink(filepath.Join("..data", file), filepath.Join(dir, file)); err != nil {
			t.Fatal(err)
		}
	}
	b := start(t, dir, 0)
	b.holds(first)
	b.holds(place("..2", 2))
}

func TestInvalidOrMissingFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "later")
	b := start(t, dir, 300*time.Millisecond)
	b.until("the missing directory is reported", hasDiagnostic("warning CH-ISTIO-002 directory "+dir))
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	cert, key := testenv.Certificate{Serial: 1}.Issue()
	_, other := testenv.Certificate{Serial: 2}.Issue()
	b.place("cert-chain.pem", cert)
	b.place("key.pem", key)
	b.holds(cert)
	b.until("no diagnostic remains", func(s *snapshot.Snapshot) bool { return len(s.Findings()) == 0 })
	b.place("key.pem", other)
	b.until("the wrong key is found", hasDiagnostic("error CH-ISTIO-001 cert-chain.pem and key.pem are not a valid key pair"))
	b.holds(cert)
	if text := b.snapshots()[len(b.snapshots())-1].Findings()[0].Message; !strings.HasSuffix(text, "the last valid pair stays active") || strings.Contains(text, "BEGIN") {
		t.Error(text)
	}
	b.place("key.pem", key)
	b.until("no diagnostic remains", func(s *snapshot.Snapshot) bool { return len(s.Findings()) == 0 && secret(s) != nil })
	if err := os.Remove(filepath.Join(dir, "key.pem")); err != nil {
		t.Fatal(err)
	}
	b.until("the Secret is gone", func(s *snapshot.Snapshot) bool {
		return secret(s) == nil && hasDiagnostic("warning CH-ISTIO-001 key.pem: no such file")(s)
	})
}
