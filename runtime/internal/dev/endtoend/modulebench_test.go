package endtoend

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// BenchmarkModuleOverhead compares `chancery compile` of 10,000 routes with and without the header example, which changes every route.
func BenchmarkModuleOverhead(b *testing.B) {
	documents := []string{object("Listener", "l", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")}
	for host := range 500 {
		documents = append(documents, object("Host", fmt.Sprint("h", host), fmt.Sprintf("hostname: h%d.test, requestPolicy: {insecure: {action: Route}}", host)))
		for i := range 20 {
			documents = append(documents, object("Mapping", fmt.Sprintf("m%d-%d, labels: {team: red}", host, i), fmt.Sprintf("hostname: h%d.test, prefix: /m%d/, service: s%[2]d", host, i)))
		}
	}
	input, modules, state := filepath.Join(b.TempDir(), "in.yaml"), b.TempDir(), b.TempDir()
	put(b, input, []byte(join(documents...)))
	put(b, filepath.Join(modules, "header.wasm"), wasmtest.Example(b, "header", "1.0.0"))
	put(b, filepath.Join(modules, "header.json"), []byte(`{"settings": {"label": "team", "header": "x-team"}}`))
	type cost struct{ cpu, memory float64 }
	compile := func(sum *cost, args ...string) {
		c := exec.Command(os.Args[0], append([]string{"compile", input, "--envoy", "none", "--state-dir", state}, args...)...)
		c.Env, c.Stderr = append(os.Environ(), "CHANCERY_TEST_PROGRAM=1"), os.Stderr
		if err := c.Run(); err != nil {
			b.Fatal(err)
		}
		sum.cpu += (c.ProcessState.UserTime() + c.ProcessState.SystemTime()).Seconds()
		sum.memory += float64(c.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	}
	var first, without, with cost
	compile(&first, "--modules", modules) // also compiles the module to machine code
	for b.Loop() {
		compile(&without)
		compile(&with, "--modules", modules)
	}
	b.ReportMetric(without.cpu/float64(b.N), "plain-cpu-s")
	b.ReportMetric(first.cpu, "first-cpu-s")
	b.ReportMetric(with.cpu/without.cpu, "cpu-ratio")
	b.ReportMetric(with.memory/without.memory, "memory-ratio")
}
