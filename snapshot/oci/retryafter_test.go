package oci

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestPollingObeysRetryAfter(t *testing.T) {
	t.Parallel()
	for name, value := range map[string]string{"seconds": "3600", "date": time.Now().Add(time.Hour).UTC().Format(http.TimeFormat)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Path == "/v2/":
				case requests.Add(1) == 1:
					w.Header().Set("Retry-After", value)
					w.WriteHeader(http.StatusTooManyRequests)
				default:
					w.WriteHeader(http.StatusNotFound)
				}
			}))
			defer server.Close()
			var cache Cache
			poll := func(wantError string, wantRequests int32) {
				t.Helper()
				_, err := cache.Pull(t.Context(), server.Listener.Addr().String()+"/test:latest", Access{DockerConfig: "{}"})
				if err == nil || !strings.Contains(err.Error(), wantError) || requests.Load() != wantRequests {
					t.Fatalf("got %v after %d requests, want %q after %d", err, requests.Load(), wantError, wantRequests)
				}
			}
			poll("Retry-After", 1)
			poll("Retry-After", 1)
			cache.notBefore.Add(-int64(time.Hour))
			poll("no such manifest", 2)
		})
	}
}
