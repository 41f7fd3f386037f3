package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// usage is in KiB. The processes count their private memory. The pod also counts the mapped files, of Envoy only once.
type usage struct{ chancery, serving, validating, pod int }

// watch returns the highest value of each part until ctx ends.
func watch(ctx context.Context, pid int) (peak usage) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		var now usage
		var ownFiles, envoyFiles int
		now.chancery, ownFiles = resident(fmt.Sprint(pid))
		for _, child := range children(pid) {
			private, files := resident(child)
			if strings.Contains(read("/proc/"+child+"/cmdline"), "--concurrency\x00"+workers) {
				now.serving += private
			} else {
				now.validating += private
			}
			envoyFiles = max(envoyFiles, files)
		}
		now.pod = now.chancery + now.serving + now.validating + ownFiles + envoyFiles
		peak = usage{max(peak.chancery, now.chancery), max(peak.serving, now.serving), max(peak.validating, now.validating), max(peak.pod, now.pod)}
	}
	return peak
}

// read returns "" for a process that has ended.
func read(name string) string {
	text, _ := os.ReadFile(name)
	return string(text)
}

func children(pid int) (pids []string) {
	for _, name := range must(filepath.Glob("/proc/[0-9]*/stat")) {
		text := read(name)
		if fields := strings.Fields(text[strings.LastIndexByte(text, ')')+1:]); len(fields) > 1 && fields[1] == fmt.Sprint(pid) {
			pids = append(pids, filepath.Base(filepath.Dir(name)))
		}
	}
	return pids
}

func resident(pid string) (private, files int) {
	for line := range strings.Lines(read("/proc/" + pid + "/status")) {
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
