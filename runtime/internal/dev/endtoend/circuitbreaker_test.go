package endtoend

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestRoutePolicyCircuitBreakerTrips(t *testing.T) {
	t.Parallel()
	arrived, released := make(chan struct{}), make(chan struct{})
	backend := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/wait" {
			close(arrived)
			<-released
		}
	}))
	defer backend.Close()
	release := sync.OnceFunc(func() { close(released) })
	defer release()
	port := porttest.Free(t, 1)[0]
	start(t, map[string]string{"site.yaml": join(plainSite(port, backend.Listener.Addr().(*net.TCPAddr).Port), policyOn("p", "Mapping/m", "circuitBreaker: {maxRequests: 1}"))})
	admits := func() bool { return plainStatus(port, "/") == http.StatusOK }
	testenv.Eventually(t, "the route", admits)

	first := make(chan int, 1)
	go func() {
		status := http.StatusServiceUnavailable
		for try := 0; try < 100 && status == http.StatusServiceUnavailable; try++ { // the previous request can still count
			status = plainStatus(port, "/wait")
		}
		first <- status
	}()
	select {
	case <-arrived:
	case status := <-first:
		t.Fatalf("the first request gets %d", status)
	}
	if status := plainStatus(port, "/"); status != http.StatusServiceUnavailable {
		t.Errorf("a second concurrent request gets %d", status)
	}
	release()
	if status := <-first; status != http.StatusOK {
		t.Errorf("the first request gets %d", status)
	}
	testenv.Eventually(t, "the circuit breaker to close", admits)
}
