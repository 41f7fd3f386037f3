package webhook_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

func TestMain(m *testing.M) { kubetest.Main(m) }

func TestReplicasShareAndRenewTheCA(t *testing.T) {
	c := kubetest.Shared(t)
	client, err := dynamic.NewForConfig(c.Config())
	if err != nil {
		t.Fatal(err)
	}
	const lifetime = 8 * time.Hour
	var passed atomic.Int64 // elapsed time on the fake clock
	now := func() time.Time { return time.Now().Add(time.Duration(passed.Load())) }
	name := "ca-" + strings.ToLower(rand.Text()) // an earlier run leaves a CA that is not valid yet
	newOne := func() *webhook.Authority {
		return &webhook.Authority{Client: client, Namespace: "default", Name: name, Hosts: []string{"a.example.com", "127.0.0.1"}, Life: lifetime, Now: now,
			Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
	}
	one, two := newOne(), newOne()
	// Both at once, as replicas of a new install.
	results := make(chan error, 2)
	for _, a := range []*webhook.Authority{one, two} {
		go func() { results <- a.Refresh(t.Context()) }()
	}
	for range 2 {
		if err := <-results; err != nil {
			t.Fatal(err)
		}
	}
	if string(one.Bundle()) != string(two.Bundle()) {
		t.Fatal("two replicas have two CAs")
	}
	first := string(one.Bundle())
	// The clock stands still during a verification, or a delayed one would see its certificate expire. Refresh still runs concurrently.
	var verifying sync.Mutex
	verify := func(server, verifier *webhook.Authority) error {
		verifying.Lock()
		defer verifying.Unlock()
		cert, err := server.Certificate(&tls.ClientHelloInfo{})
		if err != nil {
			return err
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(verifier.Bundle())
		for _, host := range []string{"a.example.com", "127.0.0.1"} {
			if _, err := cert.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, CurrentTime: now()}); err != nil {
				return err
			}
		}
		return nil
	}
	// The CA is renewed while clients connect. Only one replica refreshes often, so the other lags behind for a while.
	var wrong atomic.Int64
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for n := 0; ctx.Err() == nil; n++ {
			for _, pair := range [][2]*webhook.Authority{{one, one}, {two, one}, {one, two}} {
				// The lagging replica's bundle does not trust the new CA. The configuration has the newest bundle.
				if err := verify(pair[0], pair[1]); err != nil && pair[1] == one {
					if wrong.Add(1) == 1 {
						t.Errorf("after %d rounds: %v", n, err)
					}
				}
			}
			time.Sleep(2 * time.Millisecond)
		}
	}()
	const steps = 80 // per CA lifetime; a certificate is served for at least an eighth of that
	for step := range 2 * steps {
		verifying.Lock()
		passed.Add(int64(lifetime / steps))
		verifying.Unlock()
		if err := one.Refresh(t.Context()); err != nil {
			t.Error(err)
		}
		if step%3 == 0 {
			if err := two.Refresh(t.Context()); err != nil {
				t.Error(err)
			}
		}
	}
	cancel()
	<-done
	if string(one.Bundle()) == first {
		t.Error("the CA was not renewed")
	}
}

func TestServerKeepsItsLimits(t *testing.T) {
	site := newSite(t, "limits")
	replica := site.start(func(ctx context.Context, mutate bool, review []byte) ([]byte, error) {
		if string(review) == "bad" {
			return nil, errors.New("no review")
		}
		end, _ := ctx.Deadline()
		return fmt.Appendf(nil, "%t %s", mutate, time.Until(end)), nil
	})
	path := site.awaitPathOtherThan("")
	mutationPath := strings.Replace(path, webhook.Path, webhook.MutationPath, 1)
	for _, x := range []struct {
		method, path, body string
		code               int
		want               string
		most               time.Duration // the expected timeout of Judge
	}{
		{"POST", path + "?timeout=30s", "review", 200, "false ", 27 * time.Second},
		{"POST", mutationPath + "?timeout=20s", "review", 200, "true ", 18 * time.Second},
		{"POST", path + "?timeout=1h", "review", 200, "false ", 4500 * time.Millisecond},
		{"POST", path, "bad", 400, "no review", 0},
		{"POST", path, strings.Repeat("x", 9<<20), 413, "cannot be read", 0},
		{"GET", path, "", 405, "", 0},
		{"POST", "/elsewhere", "review", 404, "", 0},
	} {
		q, err := http.NewRequestWithContext(t.Context(), x.method, "https://"+replica.address+x.path, strings.NewReader(x.body))
		if err != nil {
			t.Fatal(err)
		}
		r, err := replica.client().Do(q)
		if err != nil {
			t.Fatalf("%s %s: %v", x.method, x.path, err)
		}
		text, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil || r.StatusCode != x.code || !strings.Contains(string(text), x.want) {
			t.Errorf("%s %s with %d bytes gives %d %q, %v; not %d %q", x.method, x.path, len(x.body), r.StatusCode, text, err, x.code, x.want)
		}
		if x.most == 0 {
			continue
		}
		given, err := time.ParseDuration(strings.TrimPrefix(string(text), x.want))
		if err != nil || given > x.most || given < x.most-15*time.Second { // allows for a slow machine
			t.Errorf("%s gives the review a timeout of %s, %v; not %s", x.path, given, err, x.most)
		}
	}
}
