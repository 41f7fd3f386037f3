package health

import (
	"context"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadinessDuringTheShutdownDelay(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		wasReady     bool
		delay, after time.Duration
		query        string
		want         int
	}{
		"a load balancer":              {true, 30 * time.Second, 0, "", 503},
		"the kubelet":                  {true, 30 * time.Second, 19 * time.Second, "?lead=10s", 200},
		"the kubelet near the end":     {true, 30 * time.Second, 20 * time.Second, "?lead=10s", 503},
		"a longer delay":               {true, 2 * time.Minute, 109 * time.Second, "?lead=10s", 200},
		"a delay below the lead":       {true, 5 * time.Second, 0, "?lead=10s", 503},
		"a pod that was not yet ready": {false, 30 * time.Second, 0, "?lead=10s", 503},
		"an invalid lead":              {true, 30 * time.Second, 0, "?lead=soon", 503},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				running, stop := context.WithCancel(t.Context())
				handler := New(Options{
					Ready:    func(context.Context) (bool, string) { return c.wasReady && running.Err() == nil, "" },
					Shutdown: NewShutdown(running, c.delay),
				})
				status := func() int {
					w := httptest.NewRecorder()
					handler.ServeHTTP(w, httptest.NewRequest("GET", "/ambassador/v0/check_ready"+c.query, nil))
					return w.Code
				}
				time.Sleep(time.Hour)
				if got := status(); (got == 200) != c.wasReady {
					t.Errorf("status %d before the shutdown", got)
				}
				stop()
				time.Sleep(c.after)
				if got := status(); got != c.want {
					t.Errorf("status %d, want %d", got, c.want)
				}
			})
		})
	}
}
