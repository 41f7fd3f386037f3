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

	"github.com/chancery-gateway/chancery/snapshot/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

// servingCost holds CPU times in ms: of Chancery and of Envoy for one new route, and of Envoy for one request.
type servingCost struct{ edit, envoyEdit, request float64 }

// serveCost serves the shape on loopback with a real Envoy. It needs Linux's /proc.
func serveCost(s shapes.Shape, hosts int) (cost servingCost) {
	const edits, requests = 10, 3000
	backend := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer backend.Close()
	ports, release, err := porttest.Reserve(8)
	check(err)
	defer release()
	s.HTTPPort, s.HTTPSPort, s.BackendPort = ports[0], ports[1], backend.Listener.Addr().(*net.TCPAddr).Port

	dir := must(os.MkdirTemp("", "chancery-bench"))
	defer os.RemoveAll(dir)
	input, paths := filepath.Join(dir, "input"), cmp.Or(s.Routes, 4)
	check(os.Mkdir(input, 0o755))
	replace := func(name, text string) {
		check(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
		check(os.Rename(filepath.Join(dir, name), filepath.Join(input, name)))
	}
	edited := s.HostRoutes(0, paths)
	replace("rest.yaml", strings.Replace(s.Manifests(hosts), edited, "", 1))
	replace("edited.yaml", edited)

	port := func(i int) string { return strconv.Itoa(ports[i]) }
	cmd := exec.Command(*binary, "serve", input, "--envoy", *envoy, "--validator=false", "--state-dir", filepath.Join(dir, "state"),
		"--envoy-concurrency", "1", "--shutdown-grace", "0s", "--bind-address", "127.0.0.1", "--health-address", "127.0.0.1", "--health-port", port(2),
		"--admin-port", port(3), "--ready-port", port(4), "--ads-address", "127.0.0.1:"+port(5),
		"--snapshot-address", "127.0.0.1:"+port(6), "--snapshot-external-address", "127.0.0.1:"+port(7))
	check(cmd.Start())
	defer func() {
		check(cmd.Process.Signal(syscall.SIGTERM))
		if err := cmd.Wait(); err != nil {
			log.Printf("%s: %v", cmd, err)
		}
	}()

	c := newClient(s)
	c.await(hosts-1, 0)
	time.Sleep(2 * time.Second) // for the work that follows the first configuration
	chancery, proxy := cmd.Process.Pid, childOf(cmd.Process.Pid)
	before, envoyBefore := cpuTime(chancery), cpuTime(proxy)
	for i := range edits {
		replace("edited.yaml", s.HostRoutes(0, paths+i+1))
		c.await(0, paths+i)
	}
	cost.edit, cost.envoyEdit = (cpuTime(chancery)-before)/edits, (cpuTime(proxy)-envoyBefore)/edits
	for _, host := range []int{0, hosts / 2, hosts - 1} {
		before := cpuTime(proxy)
		for range requests {
			check(c.get(host, 0))
		}
		cost.request = max(cost.request, (cpuTime(proxy)-before)/requests)
	}
	return cost
}

// client sends the requests for every host to the shape's port on loopback.
type client struct {
	*http.Transport
	scheme string
}

func newClient(s shapes.Shape) client {
	c := client{scheme: "https", Transport: &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // the certificates are self-signed
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("tcp", fmt.Sprint("127.0.0.1:", s.Port()))
		},
		TLSHandshakeTimeout: time.Minute, ResponseHeaderTimeout: time.Minute,
	}}
	if s.TLS == "clear" {
		c.scheme = "http"
	}
	return c
}

func (c client) get(host, path int) error {
	url := fmt.Sprintf("%s://%s/p%d", c.scheme, shapes.Hostname(host), path)
	response, err := c.RoundTrip(must(http.NewRequest(http.MethodGet, url, nil)))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err = io.Copy(io.Discard, response.Body); err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", url, response.Status)
	}
	return err
}

func (c client) await(host, path int) {
	deadline := time.Now().Add(5 * time.Minute)
	for err := c.get(host, path); err != nil; err = c.get(host, path) {
		if time.Now().After(deadline) {
			log.Panic(err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// procStat returns the fields of /proc/PID/stat that follow the command, or nil if the process has ended.
func procStat(pid string) []string {
	text, _ := os.ReadFile("/proc/" + pid + "/stat")
	return strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
}

// cpuTime returns the user and system time of a process in ms. The kernel reports ticks of 10 ms.
func cpuTime(pid int) float64 {
	fields := procStat(strconv.Itoa(pid))
	return 10 * float64(must(strconv.Atoi(fields[11]))+must(strconv.Atoi(fields[12])))
}

func childOf(parent int) int {
	for _, entry := range must(os.ReadDir("/proc")) {
		if fields := procStat(entry.Name()); len(fields) > 1 && fields[1] == strconv.Itoa(parent) {
			return must(strconv.Atoi(entry.Name()))
		}
	}
	panic("Chancery has not started Envoy")
}
