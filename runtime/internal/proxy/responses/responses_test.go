package responses

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

func TestReadingsCoverThePeriodSinceTheLastOne(t *testing.T) {
	t.Parallel()
	var reads atomic.Int32
	var counters atomic.Pointer[Counts]
	envoy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		reads.Add(1)
		c := counters.Load()
		if c == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintf(w, "cluster.a.b_80.external.upstream_rq_5xx: 999\ncluster.a.b_80.upstream_rq_5xx: %d\ncluster.a.b_80.upstream_rq_completed: %d\n", c.Failed, c.All)
	}))
	defer envoy.Close()
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	var reader Reader
	for _, step := range []struct {
		name         string
		started, now int64
		counters     *Counts
		want         string
	}{
		{"first", 0, 100, &Counts{3, 10}, "{3 10} since 0, 1 reads"},
		{"within 10 s", 0, 109, &Counts{4, 11}, "{3 10} since 0, 1 reads"},
		{"after 10 s", 0, 110, &Counts{5, 20}, "{2 10} since 100, 2 reads"},
		{"error", 0, 120, nil, "error, 3 reads"},
		{"an error is not repeated at once", 0, 121, &Counts{6, 30}, "error, 3 reads"},
		{"after the error", 0, 130, &Counts{6, 30}, "{1 10} since 110, 4 reads"},
		{"recreated cluster", 0, 140, &Counts{1, 2}, "{1 2} since 130, 5 reads"},
		{"restarted Envoy", 145, 150, &Counts{7, 40}, "{7 40} since 145, 6 reads"},
	} {
		counters.Store(step.counters)
		r := reader.Read(t.Context(), envoy.Listener.Addr().String(), at(step.started), at(step.now))
		period, _ := r.Of("a.b:80")
		got := fmt.Sprint(period, " since ", r.Since.Unix())
		if r.Err != nil {
			got = "error"
		}
		if got = fmt.Sprintf("%s, %d reads", got, reads.Load()); got != step.want {
			t.Errorf("%s: got %s, want %s", step.name, got, step.want)
		}
	}
}
