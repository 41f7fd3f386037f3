package supervisor

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// stop drains the child and sends it SIGTERM, followed by SIGKILL if it does not exit in time.
func (s *Supervisor) stop(cause error, p *os.Process, exited <-chan error) error {
	if err, dead := s.drain(errors.Is(cause, ErrHurry), exited); dead {
		return err
	}
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return <-exited
	}
	select {
	case err := <-exited:
		return err
	case <-time.After(s.options.Kill):
	}
	s.options.Log.Warn("Envoy did not exit after SIGTERM; killing it", "pid", p.Pid)
	_ = p.Kill()
	return <-exited
}

// drain fails the health check, drains the listeners, and waits until Envoy is idle or the grace period expires.
func (s *Supervisor) drain(requestsOnly bool, exited <-chan error) (err error, dead bool) {
	s.set(func(st *Status) { st.State = Draining })
	if s.options.Delay > 0 && !requestsOnly {
		if dead, err := s.keepAccepting(exited); dead {
			return err, true
		}
	}
	start := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), s.options.Grace)
	defer cancel()
	if s.post(ctx, "/healthcheck/fail") == nil && s.post(ctx, "/drain_listeners?graceful&skip_exit") == nil {
		err, dead = s.waitIdle(ctx, requestsOnly, exited)
	}
	s.options.Log.Info("Envoy drained", "took", time.Since(start).Round(time.Millisecond))
	return err, dead
}

// keepAccepting gives load balancers time to stop sending connections. With a failed health check, Envoy also asks the clients of
// persistent connections to reconnect.
func (s *Supervisor) keepAccepting(exited <-chan error) (dead bool, err error) {
	s.options.Log.Info("accepting connections until the shutdown delay ends", "delay", s.options.Delay)
	ctx, cancel := context.WithTimeout(context.Background(), s.options.Delay)
	defer cancel()
	_ = s.post(ctx, "/healthcheck/fail") // drain sends it again
	select {
	case err := <-exited:
		return true, err
	case <-ctx.Done():
		return false, nil
	}
}

// waitIdle returns when Envoy is idle, ctx is done, or the child exits. dead is true in the last case.
func (s *Supervisor) waitIdle(ctx context.Context, requestsOnly bool, exited <-chan error) (err error, dead bool) {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		if n, err := s.active(ctx, requestsOnly); err != nil || n == 0 {
			return nil, false
		}
		select {
		case err := <-exited:
			return err, true
		case <-ctx.Done():
			return nil, false
		case <-tick.C:
		}
	}
}

func (s *Supervisor) post(ctx context.Context, path string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.options.AdminAddress+path, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// active counts the HTTP requests in flight, and also open connections unless requestsOnly is set (Envoy docs: "HTTP
// connection manager statistics", "Listener statistics").
func (s *Supervisor) active(ctx context.Context, requestsOnly bool) (int, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.options.AdminAddress+`/stats?filter=downstream_(rq|cx)_active$`, nil)
	if err != nil {
		return 0, err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	ready := ""
	if host, port, err := net.SplitHostPort(s.options.ReadyAddress); err == nil {
		ready = "listener." + host + "_" + port + "."
	}
	sum := 0
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() {
		name, value, _ := strings.Cut(lines.Text(), ": ")
		own := strings.HasPrefix(name, "http.admin.") || strings.HasPrefix(name, "listener.admin.") || ready != "" && strings.HasPrefix(name, ready)
		requests := strings.HasPrefix(name, "http.") && strings.HasSuffix(name, ".downstream_rq_active")
		connections := strings.HasPrefix(name, "listener.") && strings.HasSuffix(name, ".downstream_cx_active") && !strings.Contains(name, ".worker_")
		if own || !requests && (requestsOnly || !connections) {
			continue
		}
		n, err := strconv.Atoi(value)
		if err != nil {
			continue
		}
		sum += n
	}
	return sum, lines.Err()
}
