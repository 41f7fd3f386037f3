package kube_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// switchFixture has a Host with the Secret "old", and an unused Secret and ConfigMap named "new".
type switchFixture struct {
	*kubetest.Client
	proxy   *kubetest.Proxy
	options kube.Options
}

func newSwitchFixture(t *testing.T) switchFixture {
	c, client, ns := newFixture(t)
	f := switchFixture{client, kubetest.NewProxy(t, c), kube.Options{Config: c.Config(), Namespace: ns}}
	f.options.Config.Host = f.proxy.URL
	f.Apply(fmt.Sprintf(oneSecret, "old", ns, "Opaque", "old") + fmt.Sprintf(oneSecret, "new", ns, "Opaque", "new"))
	f.Apply("{apiVersion: v1, kind: ConfigMap, metadata: {name: new, namespace: " + ns + "}, data: {ca.crt: new}}")
	f.switchTo("old")
	return f
}

func (f switchFixture) switchTo(secret string) {
	f.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h, namespace: %s},
  spec: {hostname: a.test, tlsSecret: {name: %s}}}`, f.options.Namespace, secret))
}

func (f switchFixture) isSwitched(s *snapshot.Snapshot) bool {
	return s.Get(v3alpha1.KindHost, f.options.Namespace, "h").Generation > 1
}

// failReads injects a status, or kubetest.Hang, into the requests for the objects named "new".
func (f switchFixture) failReads(status int) {
	f.proxy.Inject(func(_ string, r *http.Request) int {
		if strings.HasSuffix(r.URL.Path, "/new") {
			return status
		}
		return 0
	})
}

// pausingLog blocks the source in its warning about the state directory, which directly precedes a snapshot.
type pausingLog struct{ paused, resume chan struct{} }

func (l pausingLog) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "cannot record the listed kinds") {
		close(l.paused)
		<-l.resume
	}
	return len(p), nil
}

func TestEditJustBeforeASnapshotWaitsForItsSecret(t *testing.T) {
	f, log := newSwitchFixture(t), pausingLog{make(chan struct{}), make(chan struct{})}
	f.options.Patience = waitTimeout
	f.options.StateDir = t.TempDir() + "/state"
	if err := os.Mkdir(f.options.StateDir, 0o700); err != nil {
		t.Fatal(err)
	}
	f.options.Logger = slog.New(slog.NewTextHandler(log, nil))
	w := start(t, f.options)
	resume := sync.OnceFunc(func() { close(log.resume) })
	defer resume()
	w.first()

	// Another kind makes the source write to its state directory, and a file in that place makes the write fail.
	if err := errors.Join(os.RemoveAll(f.options.StateDir), os.WriteFile(f.options.StateDir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	w.Also([]snapshot.GroupKind{{Group: "apps", Kind: "Deployment"}})
	select {
	case <-log.paused:
	case <-time.After(waitTimeout):
		t.Fatal("the source has not paused")
	}
	f.failReads(http.StatusInternalServerError)
	f.switchTo("new")
	awaitReads := func(n int) {
		kubetest.Eventually(t, waitTimeout, "reads of the Secret", func(context.Context) bool { return f.proxy.Injected()["secrets"] >= n })
	}
	awaitReads(1)
	resume()
	awaitReads(f.proxy.Injected()["secrets"] + 2) // The retries give the source time for a snapshot.
	f.proxy.Inject(nil)

	isComplete := func(s *snapshot.Snapshot) bool {
		return crt(s, f.options.Namespace, "new") != "" && s.Get(snapshot.KindConfigMap, f.options.Namespace, "new") != nil
	}
	w.until("the edit and the new kind", func(s *snapshot.Snapshot) bool { return isComplete(s) && w.Listed() })
	incomplete := 0
	for _, s := range w.since(0) {
		if f.isSwitched(s) && !isComplete(s) {
			incomplete++
		}
	}
	if incomplete > 0 {
		t.Errorf("%d snapshots have the edit without its Secret or ConfigMap", incomplete)
	}
}

func TestMissingSecretDelaysNoSnapshot(t *testing.T) {
	f := newSwitchFixture(t)
	f.options.Patience = 2 * waitTimeout
	w := start(t, f.options)
	w.first()
	f.switchTo("absent")
	w.until("the edit", f.isSwitched)
}

func TestUnreadableSecretCannotStallSnapshots(t *testing.T) {
	for name, status := range map[string]int{"forbidden": http.StatusForbidden, "hanging": kubetest.Hang} {
		t.Run(name, func(t *testing.T) {
			f := newSwitchFixture(t)
			f.options.Patience = 500 * time.Millisecond
			w, ns := start(t, f.options), f.options.Namespace
			w.first()
			f.failReads(status)
			f.switchTo("new")
			version := 0
			w.until("the edit, without its Secret", func(s *snapshot.Snapshot) bool {
				version++ // Each version of the Secret starts another read.
				f.Apply(fmt.Sprintf(oneSecret, "new", ns, "Opaque", fmt.Sprint("v", version)))
				return f.isSwitched(s) && crt(s, ns, "new") == ""
			})
			f.proxy.Inject(nil)
			w.until("the Secret", func(s *snapshot.Snapshot) bool { return crt(s, ns, "new") != "" })
		})
	}
}
