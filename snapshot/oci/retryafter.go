package oci

import (
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"
)

const (
	// maxRetryAfter keeps a wrong header from stopping updates for good.
	maxRetryAfter = 6 * time.Hour
	// maxRequestDelay is the longest time that a request waits. During a longer pause it fails, and its poller tries again.
	maxRequestDelay = 5 * time.Second
)

// obeyRetryAfter sends no request before the time in a registry's last Retry-After. It is a transport, so that it also covers the
// library's own retries.
type obeyRetryAfter struct {
	next http.RoundTripper
	// notBefore is a Unix time in nanoseconds.
	notBefore *atomic.Int64
}

func (t obeyRetryAfter) RoundTrip(r *http.Request) (*http.Response, error) {
	notBefore := time.Unix(0, t.notBefore.Load())
	if time.Until(notBefore) > maxRequestDelay {
		return nil, fmt.Errorf("the registry's Retry-After allows no request before %s", notBefore.UTC().Format(time.RFC3339))
	}
	select {
	case <-r.Context().Done():
		return nil, r.Context().Err()
	case <-time.After(time.Until(notBefore)):
	}
	response, err := t.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if pause := retryAfter(response); pause > 0 {
		t.notBefore.Store(time.Now().Add(min(pause, maxRetryAfter)).UnixNano())
	}
	return response, nil
}

// retryAfter returns the pause that an error response asks for. The header has seconds or a date.
func retryAfter(response *http.Response) time.Duration {
	if response.StatusCode < http.StatusBadRequest {
		return 0
	}
	value := response.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if date, err := http.ParseTime(value); err == nil {
		return time.Until(date)
	}
	return 0
}
