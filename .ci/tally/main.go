// Command tally reads what `go test -json` writes, shows each package's verdict and the output of what failed, and ends
// with "N passed, N failed, N skipped". It fails if a test or build failed, if nothing ran, or, with CI set, if a test skipped itself.
// A test that SKIP_SLOW or SKIP_INTEGRATION has left out is counted apart, but only while that variable is set here too.
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

type event struct {
	Action, Package, Test, Output, ImportPath string
	Elapsed                                   float64
	Time                                      time.Time
}

func (e event) isPassedPackage() bool { return e.Test == "" && e.Action == "pass" }

func (e event) isTopLevelResult() bool {
	finished := e.Action == "pass" || e.Action == "fail"
	return finished && e.Test != "" && !strings.Contains(e.Test, "/")
}

func printSlowest(results []event, n int) {
	slices.SortStableFunc(results, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	for _, e := range results[:min(n, len(results))] {
		fmt.Printf("%6.1fs  %s.%s\n", e.Elapsed, path.Base(e.Package), e.Test)
	}
}

type test struct{ pkg, name string }

func main() {
	slowest := flag.Int("slowest", 0, "list this many of the slowest tests instead of the packages")
	flag.Parse()
	output := map[test][]string{}
	verdict := map[test]string{}
	parents := map[test]bool{}
	failedIn := map[string]bool{}
	var passed, failed, skipped, leftOut int
	var results []event
	started := map[test]time.Time{}
	in := bufio.NewReaderSize(os.Stdin, 1<<20)
	for {
		line, err := in.ReadBytes('\n')
		if len(line) > 0 {
			var e event
			if json.Unmarshal(line, &e) != nil {
				os.Stdout.Write(line)
			} else if *slowest == 0 || !e.isPassedPackage() {
				if e.Action == "run" || e.Action == "cont" {
					started[test{e.Package, e.Test}] = e.Time
				}
				if e.isTopLevelResult() {
					e.Elapsed = e.Time.Sub(started[test{e.Package, e.Test}]).Seconds() // Go's own figure omits parallel subtests.
					results = append(results, e)
				}
				take(e, output, verdict, parents, failedIn, &failed)
			}
		}
		if err != nil {
			break
		}
	}
	strict := os.Getenv("CI") != ""
	for t, v := range verdict {
		if parents[t] && v == "pass" {
			continue // its subtests are counted
		}
		switch v {
		case "pass":
			passed++
		case "fail":
			failed++
		case "skip":
			if isLeftOut(output[t]) {
				leftOut++
				break
			}
			skipped++
			fmt.Printf("skipped: %s %s\n%s", t.pkg, t.name, strings.Join(output[t], ""))
		}
	}
	printSlowest(results, *slowest)
	if leftOut > 0 {
		fmt.Printf("left out of this run: %d; `make test-integration SKIP_SLOW=` includes them\n", leftOut)
	}
	if passed+failed == 0 {
		fmt.Println("no test ran, which counts as a failure")
	}
	if strict && skipped > 0 {
		fmt.Println("a test that skips itself proves nothing: skipped tests fail here")
	}
	fmt.Printf("%d passed, %d failed, %d skipped\n", passed, failed, skipped)
	if failed > 0 || passed == 0 || strict && skipped > 0 {
		os.Exit(1)
	}
}

// isLeftOut reports whether a test's output has the message of testenv.Slow or testenv.Integration for a variable that is set.
func isLeftOut(output []string) bool {
	text := strings.Join(output, "")
	for _, variable := range []string{"SKIP_SLOW", "SKIP_INTEGRATION"} {
		if os.Getenv(variable) != "" && strings.Contains(text, variable+" is set") {
			return true
		}
	}
	return false
}

// combine returns the result of a test that two stages have run, in either order. No pass hides a failure.
func combine(earlier, later string) string {
	switch {
	case earlier == "fail", later == "fail":
		return "fail"
	case earlier == "pass":
		return earlier
	default:
		return later
	}
}

func take(e event, output map[test][]string, verdict map[test]string, parents map[test]bool, failedIn map[string]bool, failed *int) {
	t := test{e.Package, e.Test}
	switch e.Action {
	case "output", "build-output":
		if e.Package == "" {
			t.pkg = e.ImportPath
		}
		output[t] = append(output[t], e.Output)
	case "pass", "fail", "skip":
		if e.Test != "" {
			verdict[t] = combine(verdict[t], e.Action)
			if i := strings.LastIndexByte(e.Test, '/'); i > 0 {
				parents[test{e.Package, e.Test[:i]}] = true
			}
			if e.Action == "fail" {
				failedIn[e.Package] = true
				printFailure(output[t])
			} else if e.Action == "pass" {
				delete(output, t)
			}
			return
		}
		if e.Action == "skip" {
			return // it has no tests
		}
		fmt.Printf("%-4s %s (%.1fs)\n", e.Action, e.Package, e.Elapsed)
		if e.Action == "fail" && !failedIn[e.Package] {
			*failed++ // it did not build, panicked, or ran out of time
			fmt.Printf("%s", strings.Join(output[t], ""))
		}
	case "build-fail":
		fmt.Printf("%s", strings.Join(output[test{pkg: e.ImportPath}], ""))
	}
}

var (
	testMessage = regexp.MustCompile(`^ +\w+\.go:\d+: `)
	// serverLog starts the message in which a failed test prints a server's log. A test with several servers has one for each.
	serverLog = regexp.MustCompile(`^ +\w+\.go:\d+: log\b.*:\n`)
)

// printFailure prints a test's output. After a long one, it repeats the test's last messages, which the servers' logs would hide.
func printFailure(lines []string) {
	const long = 30
	fmt.Print(strings.Join(lines, ""))
	if len(lines) > long {
		fmt.Print(lastMessages(lines))
	}
}

// lastMessages returns the first lines of each of the last messages that is not a server's log.
func lastMessages(lines []string) string {
	const maxMessages, maxLines = 8, 12
	var messages []string
	room := 0
	for _, line := range lines {
		switch {
		case serverLog.MatchString(line) || strings.HasPrefix(strings.TrimSpace(line), "--- FAIL"):
			room = 0
		case testMessage.MatchString(line):
			messages = append(messages, line)
			room = maxLines - 1
		case room > 0:
			messages[len(messages)-1] += line
			room--
		}
	}
	return strings.Join(messages[max(0, len(messages)-maxMessages):], "")
}
