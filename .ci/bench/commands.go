package main

import (
	"bytes"
	"encoding/json"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
)

var commandTargets = []target{
	{"check with 20 policies / none: CPU", "Command/check-policies", "Command/check", "cpu-ms", 4},
	{"check with 20 policies / none: memory", "Command/check-policies", "Command/check", "peak-MiB", 2},
	// The live heap of 100,000 Mappings is 1.2 GB, so the collector runs, as it hardly does for 10,000.
	{"100,000 / 10,000 Mappings: CPU", "Command/compile-100000", "Command/compile", "cpu-ms", 16},
	{"100,000 Mappings: MiB", "Command/compile-100000", "", "peak-MiB", 2048},
}

// measureCommands runs whole processes in turn, and keeps the lowest of each measurement.
func (r *results) measureCommands() {
	dir := must(os.MkdirTemp("", "chancery-bench"))
	defer os.RemoveAll(dir)
	mappings, manyMappings := *input, *largeInput
	if mappings == "" {
		mappings = writeInput(filepath.Join(dir, "10000.yaml"), 10_000)
	}
	if manyMappings == "" {
		manyMappings = writeInput(filepath.Join(dir, "100000.yaml"), 100_000)
	}
	out, policies := filepath.Join(dir, "out"), writePolicies(filepath.Join(dir, "policies"))
	for range *runs {
		r.measure("check", *binary, "check", mappings)
		r.measure("check-policies", *binary, "check", mappings, "--policies", policies)
		r.measure("compile", *binary, "compile", mappings, "-o", out)
	}
	for range min(*runs, 3) { // Each takes up to a minute.
		r.measure("compile-100000", *binary, "compile", manyMappings, "-o", out)
	}
}

func (r *results) measure(name, program string, args ...string) {
	r.add("Command/"+name, runCommand(program, args...))
}

func runCommand(program string, args ...string) map[string]float64 {
	var stderr bytes.Buffer
	cmd := exec.Command(program, append(args, "--envoy", "none", "--timings")...)
	cmd.Stderr = &stderr
	err := cmd.Run()
	var timings struct{ Objects float64 }
	for line := range bytes.Lines(stderr.Bytes()) {
		if line[0] == '{' {
			err = json.Unmarshal(line, &timings) // policies may deny objects; the objects column shows that
		}
	}
	if err != nil {
		log.Panicf("%s: %v\n%s", cmd, err, &stderr)
	}
	state := cmd.ProcessState
	peak := float64(state.SysUsage().(*syscall.Rusage).Maxrss) / 1024
	if runtime.GOOS == "darwin" { // reports bytes
		peak /= 1024
	}
	return map[string]float64{
		"cpu-ms": (state.UserTime() + state.SystemTime()).Seconds() * 1e3, "peak-MiB": peak, "objects": timings.Objects,
	}
}
