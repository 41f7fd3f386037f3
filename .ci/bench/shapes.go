package main

import (
	"fmt"
	"log"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

// manyListenerSets is the largest test of gateway-api-bench at 2,500 hosts.
var manyListenerSets = shapes.Shape{API: "httproute", TLS: "own", Split: true, Routes: 16}

var shapeTargets = []target{
	{"worst shape, 2,000 / 200 hosts: CPU of check", "WorstShape", "", "check-growth", 15},
	{"worst / median shape: CPU of check", "WorstShape", "", "check-spread", 2.5},
	{"worst shape / clear-text HTTPRoutes: CPU of an edit", "WorstShape", "", "edit-spread", 2.5},
	{"worst shape, 2,000 / 10 hosts: CPU of a request", "WorstShape", "", "request-growth", 1.6},
	{"2,500 / 250 ListenerSets: CPU of check", "Shape/2500-listenersets", "", "check-growth", 15},
	{"2,500 ListenerSets: MiB of check", "Shape/2500-listenersets", "", "check-MiB", 1024},
}

// measureShapes measures a compile, an edit and a request for every shape.
func (r *results) measureShapes() {
	if runtime.GOOS != "linux" {
		log.Print("the shapes are measured only on Linux")
		return
	}
	dir := must(os.MkdirTemp("", "chancery-bench"))
	defer os.RemoveAll(dir)
	var checks, edits []float64
	rows := map[string]map[string]float64{}
	for _, s := range shapes.All() {
		row := measureShape(dir, s, 2000)
		rows[s.String()], checks, edits = row, append(checks, row["check-ms"]), append(edits, row["edit-ms"]+row["envoy-edit-ms"])
		r.add("Shape/"+s.String(), row)
	}
	r.add("Shape/2500-listenersets", measureShape(dir, manyListenerSets, 2500))
	slices.Sort(checks)
	reference := rows["httproute-clear"]
	worst := map[string]float64{
		"check-spread": slices.Max(checks) / checks[len(checks)/2],
		"edit-spread":  slices.Max(edits) / (reference["edit-ms"] + reference["envoy-edit-ms"]),
	}
	for _, row := range rows {
		for _, unit := range []string{"check-growth", "request-growth"} {
			worst[unit] = max(worst[unit], row[unit])
		}
	}
	r.add("WorstShape", worst)
}

// measureShape compares the compile with one of a tenth of the hosts, and the request with one among ten hosts.
func measureShape(dir string, s shapes.Shape, hosts int) map[string]float64 {
	small, _ := checkCost(dir, s, hosts/10)
	large, peak := checkCost(dir, s, hosts)
	row := map[string]float64{"check-ms": large, "check-MiB": peak, "check-growth": large / small}
	few, many := serveCost(s, 10), serveCost(s, hosts)
	row["edit-ms"], row["envoy-edit-ms"] = many.edit, many.envoyEdit
	row["request-us"], row["request-growth"] = many.request*1e3, many.request/few.request
	return row
}

// checkCost returns the lowest CPU time in ms and peak memory in MiB.
func checkCost(dir string, s shapes.Shape, hosts int) (cpu, peak float64) {
	input := filepath.Join(dir, fmt.Sprintf("%s-%d.yaml", s, hosts))
	check(os.WriteFile(input, []byte(s.Manifests(hosts)), 0o644))
	cpu, peak = math.Inf(1), math.Inf(1)
	for range *runs {
		cost := runCommand(*binary, "check", input)
		cpu, peak = min(cpu, cost["cpu-ms"]), min(peak, cost["peak-MiB"])
	}
	return cpu, peak
}

// servingCost holds CPU times in ms: of Chancery and of Envoy for one new route, and of Envoy for one request.
type servingCost struct{ edit, envoyEdit, request float64 }

func serveCost(shape shapes.Shape, hosts int) (cost servingCost) {
	const edits, requests = 10, 3000
	serve(shape, hosts, []string{"--validator=false", "--envoy-concurrency", "1"}, func(s *server) {
		s.await(hosts-1, 0)
		time.Sleep(2 * time.Second) // for the work that follows the first configuration
		chancery := s.cmd.Process.Pid
		proxy := children(chancery)[0]
		before, envoyBefore := cpuTime(chancery), cpuTime(proxy)
		s.addRoutes(edits)
		cost.edit, cost.envoyEdit = (cpuTime(chancery)-before)/edits, (cpuTime(proxy)-envoyBefore)/edits
		for _, host := range []int{0, hosts / 2, hosts - 1} {
			before := cpuTime(proxy)
			for range requests {
				check(s.get(host, 0))
			}
			cost.request = max(cost.request, (cpuTime(proxy)-before)/requests)
		}
	})
	return cost
}
