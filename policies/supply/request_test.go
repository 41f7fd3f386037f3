package supply

import (
	"bytes"
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/registrytest"
)

// bundleServer serves a bundle with one Rego module, and can hold its responses.
type bundleServer struct {
	t        *testing.T
	url      string
	requests atomic.Int64

	mu       sync.Mutex
	name     string
	body     []byte
	released chan struct{}
}

func serveBundle(t *testing.T, name string) *bundleServer {
	b := &bundleServer{t: t, released: make(chan struct{})}
	close(b.released)
	b.publish(name)
	server := httptest.NewServer(b)
	t.Cleanup(server.Close)
	b.url = server.URL + "/bundle.tar.gz"
	return b
}

func (b *bundleServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	etag, body, released := b.name, b.body, b.released
	b.mu.Unlock()
	b.requests.Add(1)
	select {
	case <-released:
	case <-r.Context().Done():
	}
	w.Header().Set("ETag", etag)
	if r.Header.Get("If-None-Match") == etag {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	_, _ = w.Write(body) // The client may have left.
}

func (b *bundleServer) publish(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.name, b.body = name, archive(b.t, map[string]string{name + ".rego": rego})
}

func (b *bundleServer) hold() (release func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	released := make(chan struct{})
	b.released = released
	return func() { close(released) }
}

// watchPaths returns a watcher that waits for a remote source for as long as a test runs.
func watchPaths(t *testing.T, o Options, paths ...string) *Watcher {
	t.Helper()
	w, err := New(t.Context(), paths, o)
	must(t, err)
	w.patience = time.Hour
	return w
}

// describe returns the names of the current Rego modules, and the codes of the diagnostics.
func describe(w *Watcher) string {
	var names []string
	s := w.Current()
	for _, m := range s.Modules {
		names = append(names, strings.TrimSuffix(path.Base(m.File), ".rego"))
	}
	return strings.TrimSpace(strings.Join(names, " ") + " " + found(s))
}

func expectCurrent(t *testing.T, w *Watcher, want string) {
	t.Helper()
	if got := describe(w); got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

// lookAfterResponse calls look once the source with that index has its response.
func lookAfterResponse(t *testing.T, w *Watcher, index int) {
	<-w.sources[index].request.done
	w.look(t.Context(), false)
}

// runWatcher runs the watcher until stop returns. next returns its description at the next call of changed.
func runWatcher(t *testing.T, w *Watcher) (next func() string, stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	changes := make(chan string, 100)
	var running sync.WaitGroup
	running.Go(func() { w.Run(ctx, func() { changes <- describe(w) }) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return func() string {
		t.Helper()
		testenv.Eventually(t, "a change", func() bool { return len(changes) > 0 })
		return <-changes
	}, stop
}

func TestSilentSourceDelaysNoEditRollbackOrShutdown(t *testing.T) {
	t.Parallel()
	silent, dir := serveBundle(t, "remote"), writeDir(t, map[string]string{"a.rego": rego})
	w := watchPaths(t, Options{}, silent.url, dir)
	silent.hold()
	next, stop := runWatcher(t, w)
	testenv.Eventually(t, "the next request", func() bool { return silent.requests.Load() == 2 })

	must(t, os.Rename(writeDir(t, map[string]string{"b.rego": rego})+"/b.rego", dir+"/b.rego"))
	if got := next(); got != "remote a b" {
		t.Errorf("after the edit: %q", got)
	}
	must(t, w.Rollback(""))
	if got := next(); got != "remote a CH-POLICY-085" {
		t.Errorf("after the rollback: %q", got)
	}
	stop()
	if n := silent.requests.Load(); n != 2 {
		t.Errorf("%d requests, want 2", n)
	}
}

func TestSourcesThatChangeTogetherMakeOneRevision(t *testing.T) {
	t.Parallel()
	a, b, dir := serveBundle(t, "a1"), serveBundle(t, "b1"), writeDir(t, map[string]string{"c.rego": rego})
	w := watchPaths(t, Options{}, a.url, b.url, dir)
	a.publish("a2")
	b.publish("b2")
	release := b.hold()
	w.look(t.Context(), true)
	lookAfterResponse(t, w, 0)
	expectCurrent(t, w, "a1 b1 c")

	put(t, dir, "d.rego", rego)
	w.look(t.Context(), true)
	expectCurrent(t, w, "a1 b1 c d")

	release()
	lookAfterResponse(t, w, 1)
	expectCurrent(t, w, "a2 b2 c d")
}

func TestSilentSourceDelaysNoOtherRemoteSource(t *testing.T) {
	t.Parallel()
	silent, other := serveBundle(t, "a1"), serveBundle(t, "b1")
	w := watchPaths(t, Options{}, silent.url, other.url)
	silent.publish("a2")
	release := silent.hold()
	w.patience = 0
	other.publish("b2")
	w.look(t.Context(), true)
	lookAfterResponse(t, w, 1)
	expectCurrent(t, w, "a1 b2") // A slow source has not failed.

	w.patience = time.Hour
	release()
	<-w.sources[0].request.done
	w.sources[0].request.took = w.patience
	w.look(t.Context(), false)
	expectCurrent(t, w, "a2 b2")

	// The next request to the late source is not awaited at all.
	silent.hold()
	other.publish("b3")
	w.look(t.Context(), true)
	lookAfterResponse(t, w, 1)
	expectCurrent(t, w, "a2 b3")
}

func TestBackgroundStart(t *testing.T) {
	t.Parallel()
	// restart returns a second watcher of two servers, which have published other bundles since the first and hold their responses.
	restart := func(t *testing.T) (w *Watcher, a, b *bundleServer, releaseA, releaseB func()) {
		a, b = serveBundle(t, "a1"), serveBundle(t, "b1")
		o := Options{Dir: t.TempDir()}
		watchPaths(t, o, a.url, b.url)
		a.publish("a2")
		b.publish("b2")
		releaseA, releaseB = a.hold(), b.hold()
		o.Background = true
		return watchPaths(t, o, a.url, b.url), a, b, releaseA, releaseB
	}
	t.Run("the first change has the current content of healthy sources", func(t *testing.T) {
		t.Parallel()
		w, a, b, releaseA, releaseB := restart(t)
		next, _ := runWatcher(t, w)
		testenv.Eventually(t, "both requests at once", func() bool { return a.requests.Load() == 2 && b.requests.Load() == 2 })
		releaseA()
		releaseB()
		if got := next(); got != "a2 b2" || len(w.Revisions()) != 2 {
			t.Errorf("got %q and the revisions %+v", got, w.Revisions())
		}
	})
	t.Run("silent sources keep their stored content until they respond", func(t *testing.T) {
		t.Parallel()
		w, _, _, releaseA, releaseB := restart(t)
		w.patience = 0
		next, _ := runWatcher(t, w)
		got := []string{next()}
		releaseB()
		got = append(got, next())
		releaseA()
		got = append(got, next())
		if want := []string{"a1 b1 CH-POLICY-080 CH-POLICY-080", "a1 b2 CH-POLICY-080", "a2 b2"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
	t.Run("a shutdown ends the wait", func(t *testing.T) {
		t.Parallel()
		w, a, _, _, _ := restart(t)
		_, stop := runWatcher(t, w)
		testenv.Eventually(t, "the request", func() bool { return a.requests.Load() == 2 })
		stop()
	})
	t.Run("a rollback works at once, and survives the next start", func(t *testing.T) {
		t.Parallel()
		server, o := serveBundle(t, "a1"), Options{Dir: t.TempDir()}
		watchPaths(t, o, server.url)
		server.publish("a2")
		watchPaths(t, o, server.url)
		o.Background = true
		must(t, watchPaths(t, o, server.url).Rollback(""))
		next, _ := runWatcher(t, watchPaths(t, o, server.url))
		if got := next(); got != "a1 CH-POLICY-085" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("the stored content of the remaining paths is no revision", func(t *testing.T) {
		t.Parallel()
		a, b, o := serveBundle(t, "a1"), serveBundle(t, "b1"), Options{Dir: t.TempDir()}
		watchPaths(t, o, a.url, b.url)
		b.publish("b2")
		o.Background = true
		w := watchPaths(t, o, b.url)
		w.readAll(t.Context(), w.patience)
		expectCurrent(t, w, "b2")
		must(t, w.Rollback(""))
		expectCurrent(t, w, "a1 b1 CH-POLICY-085")
	})
	t.Run("without a revision the watcher is not ready, and logs the source", func(t *testing.T) {
		t.Parallel()
		var log bytes.Buffer
		silent, dir := serveBundle(t, "remote"), writeDir(t, map[string]string{"a.rego": rego})
		release := silent.hold()
		w := watchPaths(t, Options{Background: true, Log: slog.New(slog.NewTextHandler(&log, nil))}, dir, silent.url)
		if w.Ready() || w.Rollback("") == nil || log.Len() > 0 {
			t.Fatalf("before the first read: ready %t, log %s", w.Ready(), &log)
		}
		w.readAll(t.Context(), 0)
		if w.Ready() || !strings.Contains(log.String(), silent.url) {
			t.Fatalf("ready %t, log %s", w.Ready(), &log)
		}
		release()
		lookAfterResponse(t, w, 1)
		expectCurrent(t, w, "a remote")
	})
}

func TestNewWaitsForSlowSource(t *testing.T) {
	t.Parallel()
	slow := serveBundle(t, "a1")
	time.AfterFunc(defaultPatience+Interval, slow.hold())
	expectCurrent(t, watchPaths(t, Options{Wait: true}, slow.url), "a1")
}

// A 304 confirms the content that the source had before the revision of another replica replaced it.
func TestSharedRevisionOutdatesRequestInFlight(t *testing.T) {
	t.Parallel()
	server, dir := serveBundle(t, "a1"), writeDir(t, map[string]string{"b.rego": rego})
	leader := watchPaths(t, Options{}, server.url, dir)
	put(t, dir, "b.rego", "")
	leader.look(t.Context(), false)
	server.publish("a2")
	w := watchPaths(t, Options{Wait: true}, server.url, dir)
	w.patience = 0
	release := server.hold()
	w.look(t.Context(), true)

	w.Exchange(leader.Exchange(SharedState{}, 0), 0)
	w.look(t.Context(), false)
	expectCurrent(t, w, "a1 b CH-POLICY-086")
	release()
	lookAfterResponse(t, w, 0)
	w.readAll(t.Context(), time.Hour)
	expectCurrent(t, w, "a2 b CH-POLICY-086")
}

func TestStartWaitsForASourceThatKeepsResponding(t *testing.T) {
	t.Run("a pull records its responses", func(t *testing.T) {
		image := registrytest.Start(t).Push(conftestLayer(mediaConftestPolicy, "a.rego", rego))
		w := watchPaths(t, Options{Background: true}, image)
		w.sendRequests(t.Context())
		r := w.sources[0].request
		<-r.done
		if r.err != nil || r.lastResponse.Load() == 0 {
			t.Errorf("no response is recorded; error: %v", r.err)
		}
	})
	for name, c := range map[string]struct {
		pauses   []time.Duration // before each response, in seconds of synctest's clock
		wantDone bool
	}{
		"several responses":    {[]time.Duration{2, 2, 2, 2}, true},
		"silent":               {[]time.Duration{4}, false},
		"silent after a while": {[]time.Duration{2, 2, 4}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &request{sent: time.Now(), done: make(chan struct{})}
				go func() {
					defer close(r.done)
					for _, pause := range c.pauses {
						time.Sleep(pause * time.Second)
						r.lastResponse.Store(int64(time.Since(r.sent)))
					}
				}()
				r.wait(defaultPatience)
				if got := r.isDone(); got != c.wantDone {
					t.Errorf("done after the wait: %v, want %v", got, c.wantDone)
				}
				<-r.done
			})
		})
	}
}
