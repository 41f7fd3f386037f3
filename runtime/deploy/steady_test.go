package deploy_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// steadyChanges moves an endpoint and edits a route once a second, both of which carry traffic. No request may fail, and the
// memory of the pod's processes must stay flat.
func steadyChanges(t *testing.T, g *gateway, client *kubetest.Client, ns, address string, port int) {
	t.Helper()
	_, otherPort := backend(t, "other")
	seconds := max(2, int(soak(t, 4*time.Second).Seconds()))
	failed := g.traffic("/always/")
	before, begun := g.usage(), time.Now()
	var peaks [2]podUsage // of each half of the run
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for i := range seconds {
		client.Apply(fmt.Sprintf(slice, ns, "quote-x", address, []int{otherPort, port}[i%2]))
		client.Apply(strings.Replace(fmt.Sprintf(oneMapping, ns, "always"), `rewrite: ""`, fmt.Sprintf("rewrite: /edit%d/", i), 1))
		<-tick.C
		now, peak := g.usage(), &peaks[2*i/seconds]
		peak.chancery.mib, peak.envoys.mib = max(peak.chancery.mib, now.chancery.mib), max(peak.envoys.mib, now.envoys.mib)
	}
	after, took := g.usage(), time.Since(begun)
	g.awaitResponse("/always/", 200, fmt.Sprintf("%s /edit%d/", []string{"other", "one"}[(seconds-1)%2], seconds-1))
	if n := failed(); n > 0 {
		t.Errorf("%d requests failed", n)
	}
	report := func(name string, cpu time.Duration, first, second int) {
		t.Logf("%s during %d endpoint changes and route edits in %s: %.0f millicores; at most %d MiB in the first half and %d MiB in the second",
			name, seconds, took.Round(time.Second), 1000*cpu.Seconds()/took.Seconds(), first, second)
		if seconds >= 60 && second > first*11/10+16 { // a shorter run sees only a part of a garbage collection cycle
			t.Errorf("the memory of %s grows", name)
		}
	}
	report("Chancery", after.chancery.cpu-before.chancery.cpu, peaks[0].chancery.mib, peaks[1].chancery.mib)
	report("the Envoy processes", after.envoys.cpu-before.envoys.cpu, peaks[0].envoys.mib, peaks[1].envoys.mib)
}

// processUsage is CPU time and resident memory.
type processUsage struct {
	cpu time.Duration
	mib int
}

// podUsage is the usage of Chancery and of its children, the serving and the validating Envoy.
type podUsage struct{ chancery, envoys processUsage }

func (g *gateway) usage() (u podUsage) {
	g.t.Helper()
	own := strconv.Itoa(g.process.PID())
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue // the process has ended
		}
		fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
		number := func(field int) int { // numbered as in proc(5)
			n, _ := strconv.Atoi(fields[field-3])
			return n
		}
		sum := &u.envoys
		if filepath.Base(filepath.Dir(file)) == own {
			sum = &u.chancery
		} else if number(4) != g.process.PID() {
			continue
		}
		sum.cpu += time.Duration(number(14)+number(15)) * 10 * time.Millisecond
		sum.mib += number(24) * os.Getpagesize() >> 20
	}
	if u.chancery.mib == 0 {
		g.t.Skip("/proc does not list the process")
	}
	return u
}
