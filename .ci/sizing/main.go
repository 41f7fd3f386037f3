// Command sizing measures the memory of a pod for each shape of package shapes, and prints the table of docs/sizing.md.
// It needs Linux.
package main

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

var (
	binary = flag.String("chancery", "bin/chancery", "binary to measure")
	sizes  = flag.String("hosts", "2000", "numbers of hosts")
	only   = flag.String("shapes", ".", "regular expression that selects shapes")
)

// workers is the number of worker threads of the serving Envoy. The validating Envoy has fewer.
const workers = "2"

func main() {
	flag.Parse()
	backend := must(net.Listen("tcp", "127.0.0.1:0"))
	go http.Serve(backend, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	fmt.Println("| Shape | Hosts | Chancery | Serving Envoy | Validating Envoy | Pod |\n|---|---|---|---|---|---|")
	for _, s := range shapes.All() {
		if !regexp.MustCompile(*only).MatchString(s.String()) {
			continue
		}
		s.BackendPort = backend.Addr().(*net.TCPAddr).Port
		for size := range strings.SplitSeq(*sizes, ",") {
			peak := measure(s, must(strconv.Atoi(size)))
			fmt.Printf("| `%s` | %s | %d | %d | %d | %d |\n", s, size, peak.chancery>>10, peak.serving>>10, peak.validating>>10, peak.pod>>10)
		}
	}
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// measure starts Chancery, adds five routes one by one, scrapes the metrics, and returns the highest usage on the way.
func measure(s shapes.Shape, hosts int) usage {
	const routes, edits = 4, 5
	dir := must(os.MkdirTemp("", "chancery-sizing"))
	defer os.RemoveAll(dir)
	ports, release, err := porttest.Reserve(6)
	check(err)
	defer release()
	s.HTTPPort, s.HTTPSPort = ports[0], ports[1]
	input := filepath.Join(dir, "input")
	check(os.Mkdir(input, 0o755))
	write := func(name, text string) {
		check(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
		check(os.Rename(filepath.Join(dir, name), filepath.Join(input, name)))
	}
	var others strings.Builder
	for i := 1; i < hosts; i++ {
		others.WriteString(s.HostRoutes(i, routes))
	}
	write("others.yaml", s.Base(hosts)+others.String())
	write("first.yaml", s.HostRoutes(0, routes))

	cmd := exec.Command(*binary, "serve", input, "--state-dir", filepath.Join(dir, "state"), "--envoy-concurrency", workers, "--shutdown-grace", "0s",
		"--log-level", "error", "--bind-address", "127.0.0.1", "--health-address", "127.0.0.1", "--health-port", strconv.Itoa(ports[2]),
		"--admin-port", strconv.Itoa(ports[3]), "--ready-port", strconv.Itoa(ports[4]), "--ads-address", fmt.Sprint("127.0.0.1:", ports[5]))
	cmd.Stderr = os.Stderr
	check(cmd.Start())
	defer cmd.Wait()
	defer cmd.Process.Signal(syscall.SIGTERM)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	peak := make(chan usage, 1)
	go func() { peak <- watch(ctx, cmd.Process.Pid) }()

	scheme := map[bool]string{true: "http", false: "https"}[s.TLS == "clear"]
	for added := range edits + 1 {
		write("first.yaml", s.HostRoutes(0, routes+added))
		await(fmt.Sprintf("%s://%s/p%d", scheme, shapes.Hostname(0), routes+added-1), s.Port())
	}
	await("http://localhost/metrics", ports[2])
	time.Sleep(2 * time.Second) // the state is saved
	stop()
	return <-peak
}

// await requests the URL from a loopback port until it gets 200.
func await(url string, port int) {
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		},
	}}
	for end := time.Now().Add(5 * time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		if response, err := client.Get(url); err == nil {
			_, _ = io.Copy(io.Discard, response.Body) // only the status counts
			if response.Body.Close(); response.StatusCode == http.StatusOK {
				return
			}
		}
	}
	log.Panicf("%s does not return 200", url)
}
