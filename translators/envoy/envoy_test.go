package envoy

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var warningPattern = regexp.MustCompile(`(?i)deprecat|unknown field|\[(warning|error|critical)\]`)

// validate runs envoy --mode validate on a bootstrap, and fails on errors and warnings.
func validate(t *testing.T, text []byte) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "envoy.json")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	log, err := exec.Command(testenv.Envoy(t), "--mode", "validate", "-c", file, "-l", "warning", "--disable-hot-restart").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, log)
	}
	for _, line := range bytes.Split(log, []byte("\n")) {
		if warningPattern.Match(line) {
			t.Errorf("Envoy complains: %s", line)
		}
	}
}

func TestEnvoyAcceptsEveryField(t *testing.T) {
	prog := full()
	out := clean(t, emit(t, prog))
	var text bytes.Buffer
	if err := WriteStatic(&text, prog.Bootstrap, out.Resources); err != nil {
		t.Fatal(err)
	}
	validate(t, text.Bytes())
}

// TestEnvoyAcceptsStatsd covers both sink types and both address families. A host name must be rejected.
func TestEnvoyAcceptsStatsd(t *testing.T) {
	for _, to := range []*ir.Statsd{
		{Address: "192.0.2.1", Port: 8125, FlushMillis: 1500}, {Address: "2001:db8::1", Port: 1},
		{Address: "192.0.2.1", Port: 65535, Datadog: true, EntityID: "pod-1"}, {Address: "192.0.2.1", Port: 8125, Datadog: true},
	} {
		b, err := Bootstrap(&ir.Bootstrap{Statsd: to}, BootstrapOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if (to.EntityID != "") != (b.StatsConfig.GetStatsTags() != nil) || (to.FlushMillis > 0) != (b.StatsFlushInterval != nil) || len(b.StatsSinks) != 1 {
			t.Errorf("%+v becomes %v", to, b)
		}
		var text bytes.Buffer
		if err := WriteBootstrap(&text, b); err != nil {
			t.Fatal(err)
		}
		validate(t, text.Bytes())
	}
	if _, err := Bootstrap(&ir.Bootstrap{Statsd: &ir.Statsd{Address: "statsd-sink", Port: 8125}}, BootstrapOptions{}); err == nil || !strings.Contains(err.Error(), `"statsd-sink" is not a valid IP address`) {
		t.Errorf("a name: %v", err)
	}
}

func TestEnvoyAcceptsBootstrap(t *testing.T) {
	for _, o := range []BootstrapOptions{{}, {ADSAddress: "/run/chancery/ads.sock"}, {ADSAddress: "[::1]:8003", StateOfTheWorld: true}} {
		b, err := Bootstrap(full().Bootstrap, o)
		if err != nil {
			t.Fatal(err)
		}
		var text bytes.Buffer
		if err := WriteBootstrap(&text, b); err != nil {
			t.Fatal(err)
		}
		validate(t, text.Bytes())
	}
	for _, bad := range []string{"localhost", "localhost:8003", "1.2.3.4:x", "1.2.3.4:70000"} {
		if _, err := Bootstrap(nil, BootstrapOptions{ADSAddress: bad}); err == nil {
			t.Errorf("ADS address %q: no error", bad)
		}
	}
}
