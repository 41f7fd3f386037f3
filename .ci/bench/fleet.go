package main

import (
	"bufio"
	"fmt"
	"log"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

// These are the yearly prices, the allowance for unused capacity and the Envoy replicas in the third report of gateway-api-bench.
const (
	dollarsPerGB, dollarsPerCPU = 38.94, 354.6
	allowance                   = 1.5
	dataReplicas                = 30
)

// controlReplicas is the chart's default of controlPlane.replicaCount.
const controlReplicas = 2

// fleetShape is one of the large tests of gateway-api-bench.
type fleetShape struct {
	name  string
	shape shapes.Shape
	hosts int
}

var fleetShapes = []fleetShape{
	{"5000-services", shapes.Shape{API: "httproute", TLS: "clear", Routes: 1, Aliases: 2}, 5000},
	{"2500-listenersets", manyListenerSets, 2500},
}

// pod is a Chancery process with its Envoys.
type pod struct{ pid, healthPort int }

// podCost has a pod's series, its peak private memory, its mean number of busy cores, and the scrapes that lacked Envoy's series.
type podCost struct{ series, gb, cpu, failedScrapes float64 }

func (c podCost) dollars() float64 { return allowance * (c.gb*dollarsPerGB + c.cpu*dollarsPerCPU) }

// measureFleet measures the pods of both modes, first with idle backends, and then after a request to each.
func (r *results) measureFleet() {
	if runtime.GOOS != "linux" {
		log.Print("the fleet is measured only on Linux")
		return
	}
	for _, f := range fleetShapes {
		if !regexp.MustCompile(*matchedShapes).MatchString(f.name) {
			continue
		}
		split := f.measureSplit()
		var single map[string][]podCost
		serve(f.shape, f.hosts, []string{"--envoy-concurrency", workers}, func(s *server) {
			single = f.measure(s, pod{s.cmd.Process.Pid, s.healthPort})
		})
		for _, traffic := range []string{"idle", "busy"} {
			r.add("Fleet/"+f.name+"-"+traffic, fleetRow(split[traffic][0], split[traffic][1], single[traffic][0]))
		}
	}
}

func fleetRow(data, control, single podCost) map[string]float64 {
	row := map[string]float64{
		"split-dollars":  dataReplicas*data.dollars() + controlReplicas*control.dollars(),
		"single-dollars": dataReplicas * single.dollars(),
	}
	for name, cost := range map[string]podCost{"data": data, "control": control, "single": single} {
		row[name+"-series"] = cost.series
		row[name+"-GB"] = cost.gb
		row[name+"-CPU"] = cost.cpu
		row["failed-scrapes"] += cost.failedScrapes
	}
	if saving := single.dollars() - data.dollars(); saving > 0 {
		row["split-from-replicas"] = math.Floor(controlReplicas*control.dollars()/saving) + 1
	}
	return row
}

// measureSplit is measure for a data plane pod and a control plane pod, in that order.
func (f fleetShape) measureSplit() (costs map[string][]podCost) {
	dir := must(os.MkdirTemp("", "chancery-bench"))
	defer os.RemoveAll(dir)
	// One self-signed certificate is the CA, and the identity of both sides.
	cert, key := testenv.Certificate{Names: []string{"localhost"}}.Issue()
	var identity []string
	for name, content := range map[string][]byte{"fleet-certificate": cert, "fleet-key": key, "fleet-ca": cert} {
		check(os.WriteFile(filepath.Join(dir, name), content, 0o600))
		identity = append(identity, "--"+name, filepath.Join(dir, name))
	}
	ports, release, err := porttest.Reserve(4)
	check(err)
	defer release()
	port := func(i int) string { return strconv.Itoa(ports[i]) }
	controlFlags := append([]string{"--control-plane-only", "--fleet-address", "127.0.0.1:" + port(0)}, identity...)
	serve(f.shape, f.hosts, controlFlags, func(s *server) {
		proxy := startChancery(append([]string{"proxy", "localhost:" + port(0), "--envoy-concurrency", workers,
			"--health-port", port(1), "--admin-port", port(2), "--ready-port", port(3)}, identity...))
		defer stopChancery(proxy)
		costs = f.measure(s, pod{proxy.Process.Pid, ports[1]}, pod{s.cmd.Process.Pid, s.healthPort})
	})
	return costs
}

// measure returns the costs of the pods for "idle" and "busy" backends.
func (f fleetShape) measure(s *server, pods ...pod) map[string][]podCost {
	s.await(f.hosts-1, 0)
	time.Sleep(15 * time.Second) // for the work that follows the first configuration
	idle := editAndScrape(s, pods)
	s.requestEachHost(f.hosts)
	return map[string][]podCost{"idle": idle, "busy": editAndScrape(s, pods)}
}

// requestEachHost leaves no client connection open, because those would count as the pod's memory.
func (s *server) requestEachHost(hosts int) {
	const clients = 32
	var running sync.WaitGroup
	for first := range clients {
		running.Go(func() {
			for host := first; host < hosts; host += clients {
				s.await(host, 0)
				s.client.CloseIdleConnections()
			}
		})
	}
	running.Wait()
}

// editAndScrape edits a route each second, and scrapes each pod every five seconds. A slow machine stretches that, so the CPU time
// is divided by the number of edits, and not by the elapsed time.
func editAndScrape(s *server, pods []pod) []podCost {
	costs, before := make([]podCost, len(pods)), make([]float64, len(pods))
	for i, p := range pods {
		before[i], _ = p.usage()
	}
	seconds := time.NewTicker(time.Second)
	defer seconds.Stop()
	for edit := range *fleetEdits {
		s.moveRoute()
		for i, p := range pods {
			if edit%5 == 0 {
				p.scrape(&costs[i])
			}
			_, gb := p.usage()
			costs[i].gb = max(costs[i].gb, gb)
		}
		<-seconds.C
	}
	for i, p := range pods {
		after, _ := p.usage()
		costs[i].cpu = (after - before[i]) / float64(*fleetEdits)
	}
	return costs
}

// usage returns the CPU time of the pod's processes so far, and their present private memory.
func (p pod) usage() (cpuSeconds, gb float64) {
	for _, pid := range append(children(p.pid), p.pid) {
		kib, _ := resident(pid)
		gb += float64(kib) * 1024 / 1e9
		cpuSeconds += cpuTime(pid) / 1000
	}
	return cpuSeconds, gb
}

// scrape counts the pod's series.
func (p pod) scrape(cost *podCost) {
	response := must(http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", p.healthPort)))
	defer response.Body.Close()
	series := 0.0
	lines := bufio.NewScanner(response.Body)
	for lines.Scan() {
		switch line := lines.Text(); {
		case strings.HasPrefix(line, "# incomplete"):
			cost.failedScrapes++
		case line != "" && line[0] != '#':
			series++
		}
	}
	check(lines.Err())
	cost.series = max(cost.series, series)
}
