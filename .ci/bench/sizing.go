package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

// workers is the number of worker threads of the serving Envoy. The validating Envoy has fewer.
const workers = "2"

// printSizing prints the table of docs/performance.md#sizing.
func printSizing() {
	fmt.Println("| Shape | Hosts | Chancery | Serving Envoy | Validating Envoy | Pod | Heap |\n|---|---|---|---|---|---|---|")
	for _, s := range shapes.All() {
		if !regexp.MustCompile(*matchedShapes).MatchString(s.String()) {
			continue
		}
		for hosts := range strings.SplitSeq(*sizedHosts, ",") {
			peak, heapBytes := peakUsage(s, must(strconv.Atoi(hosts)))
			fmt.Printf("| `%s` | %s | %d | %d | %d | %d | %d |\n",
				s, hosts, peak.chancery>>10, peak.serving>>10, peak.validating>>10, peak.pod>>10, heapBytes>>20)
		}
	}
}

// peakUsage starts a server, adds five routes, scrapes the metrics, and returns the highest usage on the way. The peak of
// Envoy's heap also covers a new host, which has a new certificate if the shape has one for each host.
func peakUsage(shape shapes.Shape, hosts int) (peak usage, heapBytes int) {
	usagePeak, heapPeak := make(chan usage, 1), make(chan int, 1)
	// The backends are idle, but a pod must have the memory for the statistics of busy ones.
	serve(shape, hosts, []string{"--envoy-concurrency", workers, "--all-envoy-stats"}, func(s *server) {
		watchingHeap, stopHeap := context.WithCancel(context.Background())
		defer stopHeap()
		watchingUsage, stopUsage := context.WithCancel(watchingHeap)
		go func() { usagePeak <- watch(watchingUsage, s.cmd.Process.Pid) }()
		go func() { heapPeak <- watchHeap(watchingHeap, s.adminPort) }()
		s.await(hosts-1, 0)
		s.addRoutes(5)
		metrics := must(http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", s.healthPort)))
		defer metrics.Body.Close()
		must(io.Copy(io.Discard, metrics.Body))
		time.Sleep(2 * time.Second) // the state is saved
		stopUsage()

		s.addHost(hosts)
		time.Sleep(time.Second) // for one more sample
	})
	return <-usagePeak, <-heapPeak
}

// watchHeap returns the most bytes that Envoy's overload manager would count until ctx ends.
func watchHeap(ctx context.Context, adminPort int) (peak int) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/memory", adminPort))
		if err != nil {
			continue // Envoy has not started yet.
		}
		var heap struct {
			Size     int `json:"heap_size,string"`
			Unmapped int `json:"pageheap_unmapped,string"`
			Free     int `json:"pageheap_free,string"`
		}
		err = json.NewDecoder(response.Body).Decode(&heap)
		if errors.Join(err, response.Body.Close()) == nil {
			peak = max(peak, heap.Size-heap.Unmapped-heap.Free)
		}
	}
	return peak
}

// usage is in KiB. The processes count their private memory. The pod also counts the mapped files, of Envoy only once.
type usage struct{ chancery, serving, validating, pod int }

// watch returns the highest value of each part until ctx ends.
func watch(ctx context.Context, pid int) (peak usage) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		var now usage
		var ownFiles, envoyFiles int
		now.chancery, ownFiles = resident(pid)
		for _, child := range children(pid) {
			command := readProc(child, "cmdline")
			private, files := resident(child)
			switch {
			case command == readProc(pid, "cmdline"):
				continue // until it executes Envoy, a child shares Chancery's memory
			case strings.Contains(command, "--concurrency\x00"+workers):
				now.serving += private
			default:
				now.validating += private
			}
			envoyFiles = max(envoyFiles, files)
		}
		now.pod = now.chancery + now.serving + now.validating + ownFiles + envoyFiles
		peak = usage{max(peak.chancery, now.chancery), max(peak.serving, now.serving), max(peak.validating, now.validating), max(peak.pod, now.pod)}
	}
	return peak
}

func resident(pid int) (private, files int) {
	for line := range strings.Lines(readProc(pid, "status")) {
		var key string
		var kib int
		_, _ = fmt.Sscan(line, &key, &kib) // the lines of interest have a number
		switch key {
		case "RssAnon:", "RssShmem:", "VmPTE:":
			private += kib
		case "RssFile:":
			files = kib
		}
	}
	return private, files
}
