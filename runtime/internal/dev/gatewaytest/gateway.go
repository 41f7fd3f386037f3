package gatewaytest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// Ports are a gateway's own ports. If ADS is 0, the gateway chooses that port.
type Ports struct{ Health, Admin, Ready, ADS int }

// Args returns the command with the flags for a gateway on loopback, followed by more flags, which take precedence.
// Envoy has one worker, because several would each apply an update at their own time.
func (p Ports) Args(command []string, more ...string) []string {
	flags := []string{
		"--bind-address", "127.0.0.1",
		"--health-address", "127.0.0.1",
		"--health-port", strconv.Itoa(p.Health),
		"--admin-port", strconv.Itoa(p.Admin),
		"--ready-port", strconv.Itoa(p.Ready),
		"--ads-address", "127.0.0.1:" + strconv.Itoa(p.ADS),
		"--envoy-concurrency", "1",
		"--shutdown-grace", "1s",
	}
	return WithOverrides(slices.Concat(command, flags, more))
}

// Probe returns the status of a health check, such as "check_alive", or 0 if there is no response.
func Probe(healthPort int, name string) int {
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ambassador/v0/%s", healthPort, name))
	if err != nil {
		return 0
	}
	defer r.Body.Close()
	return r.StatusCode
}

// AwaitReady waits until the readiness check passes.
func AwaitReady(t testing.TB, healthPort int) {
	t.Helper()
	testenv.Eventually(t, "ready", func() bool { return Probe(healthPort, "check_ready") == http.StatusOK })
}

// WriteManifest replaces a file atomically, as an editor does.
func WriteManifest(t testing.TB, dir, name, content string) {
	t.Helper()
	temp := filepath.Join(dir, "."+name+".new")
	if err := os.WriteFile(temp, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(temp, filepath.Join(dir, name)); err != nil {
		t.Fatal(err)
	}
}
