package kube

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"

	"github.com/chancery-gateway/chancery/snapshot/delay"
)

var (
	// relistBackoff paces lists. It starts fast, because an API server is usually back at once.
	relistBackoff = wait.Backoff{Duration: 100 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 8, Cap: 10 * time.Second}
	// watchBackoff paces watches after a refused connection or a 429.
	watchBackoff = wait.Backoff{Duration: 100 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 8, Cap: 2 * time.Second}
)

// runReflector keeps a store up to date until ctx ends. Unlike Reflector.Run, it resets the backoff after a working watch, so
// that earlier errors do not delay the next list.
func runReflector(ctx context.Context, lw *cache.ListWatch, client any, of runtime.Object, store cache.ReflectorStore, r schema.GroupVersionResource) {
	var watchingSince time.Time
	start := lw.WatchFuncWithContext
	lw.WatchFuncWithContext = func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
		w, err := start(ctx, o)
		if err == nil && watchingSince.IsZero() {
			watchingSince = time.Now()
		}
		return w, err
	}
	logger := klog.FromContext(ctx)
	reflector := cache.NewReflectorWithOptions(cache.ToListWatcherWithWatchListSemantics(lw, client), of, store, cache.ReflectorOptions{
		Logger: &logger, Name: r.String(), TypeDescription: r.String(), Backoff: &watchBackoff,
	})
	for backoff := relistBackoff; ctx.Err() == nil; delay.Sleep(ctx, backoff.Step()) {
		watchingSince = time.Time{}
		if err := reflector.ListAndWatchWithContext(ctx); err != nil {
			logger.Info("list and watch failed", "resource", r.String(), "error", err)
		}
		if !watchingSince.IsZero() && time.Since(watchingSince) > time.Second {
			backoff = relistBackoff
		}
	}
}

// maxRetryAfter is the longest delay that Priority and Fairness asks for.
const maxRetryAfter = 32 * time.Second

// singleAttempt describes the response to a request that the client must not repeat. The client would wait for Retry-After up to
// ten times, which hides the API server's error for minutes and can exceed the request's timeout.
type singleAttempt struct {
	// accepted is set by a 200. If a watch request times out or loses its connection, client-go returns an empty watch and no error.
	accepted bool
	// retryAfter is the delay in the header of a 429, in seconds.
	retryAfter int
}

type singleAttemptKey struct{}

// in returns the context for the request.
func (a *singleAttempt) in(ctx context.Context) context.Context {
	return context.WithValue(ctx, singleAttemptKey{}, a)
}

// honorRetryAfter waits for as long as the response asks, within a limit. Priority and Fairness sends its delay only in the header.
func (a *singleAttempt) honorRetryAfter(ctx context.Context, err error) {
	inBody, _ := apierrors.SuggestsClientDelay(err)
	delay.Sleep(ctx, min(time.Duration(max(inBody, a.retryAfter))*time.Second, maxRetryAfter))
}

// retryFilter fills in the singleAttempt of a request, and then hides Retry-After from the client.
type retryFilter struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (f retryFilter) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := f.RoundTripper.RoundTrip(r)
	attempt, isSingle := r.Context().Value(singleAttemptKey{}).(*singleAttempt)
	if err != nil || !isSingle {
		return response, err
	}
	attempt.accepted = response.StatusCode == http.StatusOK
	if response.StatusCode == http.StatusTooManyRequests {
		attempt.retryAfter, _ = strconv.Atoi(response.Header.Get("Retry-After")) // without a number, only the backoff applies
	}
	response.Header.Del("Retry-After")
	return response, nil
}

// isExpiry reports whether the API server no longer has the requested resourceVersion.
func isExpiry(err error) bool { return apierrors.IsResourceExpired(err) || apierrors.IsGone(err) }

// isOrdinaryExpiry reports whether the reflector can fix the error by asking for the latest resourceVersion.
func isOrdinaryExpiry(o metav1.ListOptions, err error) bool {
	return isExpiry(err) && (o.ResourceVersion != "" || o.Continue != "")
}

// fallsBackToList reports whether the reflector follows this error of a WatchList request with a plain list. An API server
// without the WatchList feature returns 422, so only the result of that list counts.
func fallsBackToList(err error) bool {
	return !isExpiry(err) && !apierrors.IsTooManyRequests(err) && !utilnet.IsConnectionRefused(err)
}

const (
	// requestTimeout limits a get, a discovery request, and the wait for the response headers of a watch.
	requestTimeout = 30 * time.Second
	// listTimeout is longer than the API server's own default limit of one minute.
	listTimeout = 90 * time.Second
)

// watchWithTimeout starts a watch that ends even if the API server never responds or never closes it.
func watchWithTimeout(ctx context.Context, o metav1.ListOptions, start func(context.Context, metav1.ListOptions) (watch.Interface, error)) (watch.Interface, error) {
	request, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(requestTimeout, cancel)
	w, err := start(request, o)
	if !timer.Stop() && err != nil {
		err = fmt.Errorf("no response to a watch request within %s", requestTimeout)
	}
	if err != nil {
		cancel()
		if isExpiry(err) && o.ResourceVersion == "" {
			delay.Sleep(ctx, time.Second) // the reflector repeats this request without a pause
		}
		return nil, err
	}
	if o.TimeoutSeconds != nil {
		timer.Reset(time.Duration(*o.TimeoutSeconds)*time.Second + requestTimeout)
	}
	return &notifyingWatch{w, func() { timer.Stop(); cancel() }}, nil
}

// notifyingWatch calls a function when it is stopped. The reflector stops every watch that has ended.
type notifyingWatch struct {
	watch.Interface
	stopped func()
}

// Stop implements watch.Interface.
func (w *notifyingWatch) Stop() {
	w.Interface.Stop()
	w.stopped()
}
