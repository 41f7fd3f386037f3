package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

// server is a Chancery process that serves a shape on loopback with a real Envoy. Its measurements need Linux's /proc.
type server struct {
	shape      shapes.Shape
	dir        string
	cmd        *exec.Cmd
	client     *http.Transport
	healthPort int
	adminPort  int
	paths      int // of the first host
	moves      int // calls of moveRoute
}

// serve starts a server with additional flags, and calls measure without waiting for it to be ready.
func serve(shape shapes.Shape, hosts int, flags []string, measure func(*server)) {
	backend := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer backend.Close()
	ports, release, err := porttest.Reserve(8)
	check(err)
	defer release()
	shape.HTTPPort, shape.HTTPSPort, shape.BackendPort = ports[0], ports[1], backend.Listener.Addr().(*net.TCPAddr).Port
	s := &server{shape: shape, dir: must(os.MkdirTemp("", "chancery-bench")), healthPort: ports[2], paths: cmp.Or(shape.Routes, 4)}
	s.adminPort = ports[3]
	defer os.RemoveAll(s.dir)
	s.client = &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // the certificates are self-signed
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("tcp", fmt.Sprint("127.0.0.1:", shape.Port()))
		},
		TLSHandshakeTimeout: time.Minute, ResponseHeaderTimeout: time.Minute,
	}
	input, edited := filepath.Join(s.dir, "input"), shape.HostRoutes(0, s.paths)
	check(os.Mkdir(input, 0o755))
	s.write("rest.yaml", strings.Replace(shape.Manifests(hosts), edited, "", 1))
	s.write("edited.yaml", edited)

	port := func(i int) string { return strconv.Itoa(ports[i]) }
	s.cmd = startChancery(append([]string{"serve", input, "--state-dir", filepath.Join(s.dir, "state"),
		"--bind-address", "127.0.0.1", "--health-port", port(2),
		"--admin-port", port(3), "--ready-port", port(4), "--ads-address", "127.0.0.1:" + port(5),
		"--snapshot-address", "127.0.0.1:" + port(6), "--snapshot-external-address", "127.0.0.1:" + port(7)}, flags...))
	defer stopChancery(s.cmd)
	measure(s)
}

// startChancery starts the command serve or proxy.
func startChancery(args []string) *exec.Cmd {
	args = append(args, "--envoy", *envoy, "--log-level", "error", "--shutdown-grace", "0s", "--health-address", "127.0.0.1")
	cmd := exec.Command(*binary, args...)
	cmd.Stderr = os.Stderr
	check(cmd.Start())
	return cmd
}

func stopChancery(cmd *exec.Cmd) {
	check(cmd.Process.Signal(syscall.SIGTERM))
	if err := cmd.Wait(); err != nil {
		log.Printf("%s: %v", cmd, err)
	}
}

func (s *server) write(name, text string) {
	check(os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o644))
	check(os.Rename(filepath.Join(s.dir, name), filepath.Join(s.dir, "input", name)))
}

// addRoutes adds routes to the first host, each after the one before is served.
func (s *server) addRoutes(n int) {
	for range n {
		s.paths++
		s.write("edited.yaml", s.shape.HostRoutes(0, s.paths))
		s.await(0, s.paths-1)
	}
}

// moveRoute gives the first host one further route with a new path, and waits until that is served. Unlike addRoutes, it can be
// repeated without exceeding the 16 rules of an HTTPRoute.
func (s *server) moveRoute() {
	s.moves++
	last, moved := s.paths, s.paths+s.moves
	routes := s.shape.HostRoutes(0, last+1)
	s.write("edited.yaml", strings.Replace(routes, fmt.Sprintf(`"/p%d"`, last), fmt.Sprintf(`"/p%d"`, moved), 1))
	s.await(0, moved)
}

// addHost adds the host that follows the existing ones, and waits until it is served.
func (s *server) addHost(existing int) {
	const separator = "---\n"
	// Base issues all certificates again, so only its additional documents are used.
	known := strings.Count(s.shape.Base(existing), separator)
	added := strings.Split(s.shape.Base(existing+1), separator)[known+1:]
	s.write("added.yaml", strings.Join(added, separator)+s.shape.HostRoutes(existing, 1))
	s.await(existing, 0)
}

func (s *server) get(host, path int) error {
	scheme := "https"
	if s.shape.TLS == "clear" {
		scheme = "http"
	}
	url := fmt.Sprintf("%s://%s/p%d", scheme, shapes.Hostname(host), path)
	response, err := s.client.RoundTrip(must(http.NewRequest(http.MethodGet, url, nil)))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err = io.Copy(io.Discard, response.Body); err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", url, response.Status)
	}
	return err
}

func (s *server) await(host, path int) {
	deadline := time.Now().Add(5 * time.Minute)
	for err := s.get(host, path); err != nil; err = s.get(host, path) {
		if time.Now().After(deadline) {
			log.Panic(err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// readProc returns a file of /proc/PID, or "" if the process has ended.
func readProc(pid int, name string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	return string(text)
}

// procStat returns the fields of /proc/PID/stat that follow the command.
func procStat(pid int) []string {
	text := readProc(pid, "stat")
	return strings.Fields(text[strings.LastIndexByte(text, ')')+1:])
}

// cpuTime returns the user and system time of a process in ms. The kernel reports ticks of 10 ms.
func cpuTime(pid int) float64 {
	fields := procStat(pid)
	return 10 * float64(must(strconv.Atoi(fields[11]))+must(strconv.Atoi(fields[12])))
}

func children(parent int) (pids []int) {
	for _, entry := range must(os.ReadDir("/proc")) {
		pid, _ := strconv.Atoi(entry.Name()) // 0 has no files
		if fields := procStat(pid); len(fields) > 1 && fields[1] == strconv.Itoa(parent) {
			pids = append(pids, pid)
		}
	}
	return pids
}
