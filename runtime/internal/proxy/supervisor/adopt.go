package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"syscall"
	"time"
)

// serverInfo holds the fields that the supervisor reads from Envoy's /server_info.
type serverInfo struct {
	Version string `json:"version"`
	State   string `json:"state"`
	Options struct {
		Epoch int `json:"restart_epoch"`
	} `json:"command_line_options"`
}

// fetchServerInfo queries the Envoy at the admin address (Envoy docs: "/server_info").
func fetchServerInfo(ctx context.Context, admin string) (info serverInfo, err error) {
	bounded, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(bounded, http.MethodGet, "http://"+admin+"/server_info", nil)
	if err != nil {
		return info, err
	}
	r.Close = true // the next request may have to reach another Envoy process
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return info, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&info); err != nil {
		return info, err
	}
	if info.Version == "" || info.State == "" {
		return info, errors.New("no response from Envoy")
	}
	return info, nil
}

// maxMissedProbes is the number of consecutive failed probes after which Envoy is considered dead. One is not enough,
// because the admin interface does not respond while Envoy applies configuration.
const maxMissedProbes = 3

// Alive reports whether an Envoy responds on the admin address.
func Alive(ctx context.Context, admin string) bool {
	for range maxMissedProbes {
		_, err := fetchServerInfo(ctx, admin)
		if err == nil {
			return true
		}
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return false
		}
	}
	return false
}

// adopt monitors an Envoy that outlived the process that started it, until it exits. If ctx is canceled first, adopt
// drains and stops it like a child process.
func (s *Supervisor) adopt(ctx context.Context) {
	s.set(func(st *Status) { st.State, st.Since = Running, time.Now() })
	s.options.Log.Info("adopted the Envoy of an earlier run", "admin", s.options.AdminAddress)
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for missed := 0; missed < maxMissedProbes; {
		select {
		case <-ctx.Done():
			s.StopOrphan(context.Cause(ctx))
			return
		case request := <-s.restarts:
			request.done <- errors.New("cannot hot restart an adopted Envoy; it keeps serving")
			continue
		case <-tick.C:
		}
		missed++
		if _, err := fetchServerInfo(ctx, s.options.AdminAddress); err == nil {
			missed = 0
		}
	}
	s.options.Log.Warn("the adopted Envoy exited")
}

// orphanExitTimeout is how long StopOrphan waits for a busy Envoy. Unlike a child process, it cannot be killed.
const orphanExitTimeout = 30 * time.Second

// StopOrphan drains the Envoy that an earlier process left at the admin address, if there is one, and stops it through the admin
// interface. cause may be ErrHurry.
func (s *Supervisor) StopOrphan(cause error) {
	admin := s.options.AdminAddress
	if isPortClosed(admin) {
		return
	}
	s.drain(errors.Is(cause, ErrHurry), nil)
	ctx, cancel := context.WithTimeout(context.Background(), orphanExitTimeout)
	defer cancel()
	for !isPortClosed(admin) {
		err := s.post(ctx, "/quitquitquit")
		if ctx.Err() != nil {
			s.options.Log.Error("cannot stop the Envoy of an earlier run; kill it, because it gets no more updates", "admin", admin, "error", err)
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// isPortClosed distinguishes an Envoy that has exited from a busy one, for which the kernel still accepts connections.
func isPortClosed(address string) bool {
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
