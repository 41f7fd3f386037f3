package kube

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"
)

func TestFailureHasItsCurrentCause(t *testing.T) {
	t.Parallel()
	get := func(address string, cause error) error { return &url.Error{Op: "Get", URL: address, Err: cause} }
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	lookup := func(port string) error { return &net.DNSError{Err: "read udp 192.0.2.1:" + port + ": i/o timeout"} }
	for name, c := range map[string]struct {
		first, second error
		replaces      bool
	}{
		"another CA":            {get("/version", refused), get("/version", x509.UnknownAuthorityError{}), true},
		"a timeout":             {get("/version", refused), get("/version", context.DeadlineExceeded), true},
		"another URL":           {get("/pods?watch=true", refused), get("/pods?limit=500", refused), false},
		"another port":          {get("/version", lookup("40001")), get("/version", lookup("40002")), false},
		"a close, then a reset": {get("/version", io.EOF), get("/version", &net.OpError{Op: "read", Err: syscall.ECONNRESET}), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first := (*failure)(nil).continued(c.first)
			second := first.continued(c.second)
			if errors.Is(second.err, c.second) != c.replaces || !second.since.Equal(first.since) {
				t.Errorf("the failure has %q since %s, after %q since %s", second.err, second.since, first.err, first.since)
			}
		})
	}
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func response(status int, contentType, body string) *http.Response {
	return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {contentType}}, Body: io.NopCloser(strings.NewReader(body))}
}

// runQuery runs a query for Services on the fake clock, and returns it after that time.
func runQuery(t *testing.T, d time.Duration, server transportFunc) *query {
	s, err := New(Options{Config: &rest.Config{Host: "http://api.invalid", Transport: server}})
	if err != nil {
		t.Fatal(err)
	}
	services := &servedKind{resource: &Resource{Kind: "Service", Name: "services", builtIn: true}, version: "v1"}
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(func() { cancel(); s.running.Wait() })
	s.startQueries(ctx, services)
	time.Sleep(d)
	synctest.Wait()
	return services.queries[0]
}

// Priority and Fairness responds with plain text, so its delay is only in the header.
func TestRetryAfterInTheHeaderIsHonored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int64
		runQuery(t, 50*time.Second, func(*http.Request) (*http.Response, error) {
			requests.Add(1)
			r := response(http.StatusTooManyRequests, "text/plain", "Too many requests, please try again later.")
			r.Header.Set("Retry-After", "20")
			return r, nil
		})
		if n := requests.Load(); n != 3 {
			t.Errorf("%d requests in 50 s, want 3", n)
		}
	})
}

// A load balancer without backends accepts a connection and closes it. client-go returns an empty watch for that.
func TestClosedConnectionResumesNoWatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := runQuery(t, time.Minute, func(r *http.Request) (*http.Response, error) {
			switch options := r.URL.Query(); {
			case options.Has("sendInitialEvents"):
				return response(http.StatusUnprocessableEntity, "text/plain", "no WatchList"), nil
			case options.Has("watch"):
				return nil, io.EOF
			}
			return response(http.StatusOK, "application/json", `{"apiVersion": "v1", "kind": "ServiceList", "metadata": {"resourceVersion": "1"}}`), nil
		})
		if r := q.source.state.resumption; r.since.IsZero() || !r.deadline.IsZero() {
			t.Errorf("the wait is %+v, want one that has begun and has no deadline", r)
		}
	})
}
