package endtoend

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// envoyPIDs returns the processes whose bootstrap is in the state directory. It finds none without Linux's /proc.
func (m *gatewayProcess) envoyPIDs() (pids []int) {
	processes, _ := os.ReadDir("/proc")
	for _, p := range processes {
		pid, err := strconv.Atoi(p.Name())
		if err != nil {
			continue
		}
		arguments, _ := os.ReadFile(filepath.Join("/proc", p.Name(), "cmdline")) // It may have exited.
		if strings.Contains(string(arguments), "\x00-c\x00"+m.state+"/") {
			pids = append(pids, pid)
		}
	}
	return pids
}

// expectNoEnvoyRemains runs after the shutdown. Without --envoy-outlives, the kernel ends Envoy with its parent.
func (m *gatewayProcess) expectNoEnvoyRemains() {
	deadline := time.Now().Add(30 * time.Second)
	for len(m.envoyPIDs()) > 0 && time.Now().Before(deadline) {
		time.Sleep(50 * time.Millisecond)
	}
	for _, pid := range m.envoyPIDs() {
		m.t.Errorf("Envoy %d outlived the shutdown:\n%s", pid, m.logText())
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
}

func TestShutdownBeforeAdoptionStopsEnvoy(t *testing.T) {
	t.Parallel()
	m := startGatewayProcess(t, map[string]string{"base.yaml": clearTextListener(porttest.Free(t, 1)[0])})
	m.kill()
	// With neither a stored bootstrap nor a first compile, the next run never starts its supervisor.
	stored, _ := filepath.Glob(filepath.Join(m.state, "*", "last-bootstrap.json"))
	if err := os.Remove(stored[0]); err != nil {
		t.Fatal(err)
	}
	m.write(compileBlocker, "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {}, spec: {}}\n")
	m.launch()
	testenv.Eventually(t, "Chancery runs", func() bool { return plainStatus(m.health, "/ambassador/v0/check_alive") == 200 })
	if plainStatus(m.admin, "/server_info") != 200 {
		t.Fatal("Envoy did not outlive the first run")
	}
	m.process.StopCleanly()
	if plainStatus(m.admin, "/server_info") != 0 {
		t.Error("Envoy still runs")
	}
	if strings.Contains(m.logText(), "adopted the Envoy") {
		t.Error("the shutdown came after the adoption")
	}
}
