package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestLogsOfManyServersDoNotHideTheFailedStep(t *testing.T) {
	const failure = "    guide_test.go:20: status: \"ready\" is missing from\n        chancery 1.0, 1 error\n"
	log := "    live_test.go:111: log:\n" + strings.Repeat("        level=INFO msg=published\n", 40)
	output := "=== RUN   TestGuide\n" + failure + strings.Repeat(log, 10) + "--- FAIL: TestGuide (1.00s)\n"
	if got := lastMessages(slices.Collect(strings.Lines(output))); got != failure {
		t.Errorf("got\n%swant\n%s", got, failure)
	}
}

// TestMain lets a test run the test binary as the command.
func TestMain(m *testing.M) {
	if os.Getenv("TALLY_AS_PROGRAM") == "" {
		os.Exit(m.Run())
	}
	main()
}

// events returns those of a passed test, followed by results such as "pass A" or "skip A/sub the reason".
func events(results ...string) string {
	var text strings.Builder
	for _, result := range append([]string{"pass Other"}, results...) {
		action, rest, _ := strings.Cut(result, " ")
		name, output, _ := strings.Cut(rest, " ")
		fmt.Fprintf(&text, `{"Action":"output","Package":"p","Test":%q,"Output":%q}`+"\n", name, output+"\n")
		fmt.Fprintf(&text, `{"Action":%q,"Package":"p","Test":%q}`+"\n", action, name)
	}
	return text.String()
}

func TestOnlyTheSkipsOfItsTierPassARun(t *testing.T) {
	const slow, integration = "skip A SKIP_SLOW is set", "skip A SKIP_INTEGRATION is set"
	const oneLeftOut = "left out of this run: 1; `make test-integration SKIP_SLOW=` includes them\n"
	const release, gate, quick = "CI=true", "CI=true SKIP_SLOW=1", "CI=true SKIP_INTEGRATION=1"
	for name, c := range map[string]struct {
		environment, input, want string
		fails                    bool
	}{
		"a slow test in the gate":           {gate, events(slow), oneLeftOut + "1 passed, 0 failed, 0 skipped", false},
		"a slow test in the release run":    {release, events(slow), "1 passed, 0 failed, 1 skipped", true},
		"a missing program in the gate":     {gate, events("skip A no Helm"), "1 passed, 0 failed, 1 skipped", true},
		"an integration test in make test":  {quick, events(integration), oneLeftOut + "1 passed, 0 failed, 0 skipped", false},
		"a test that no stage has run":      {gate, events(integration), "1 passed, 0 failed, 1 skipped", true},
		"a test that a later stage has run": {gate, events(integration, "pass A"), "2 passed, 0 failed, 0 skipped", false},
		"stages in the other order":         {gate, events("pass A", integration), "2 passed, 0 failed, 0 skipped", false},
		"a failure that a pass follows":     {release, events("fail A", "pass A"), "1 passed, 1 failed, 0 skipped", true},
		"a skip after a subtest":            {release, events("pass A/sub", "skip A"), "2 passed, 0 failed, 1 skipped", true},
	} {
		t.Run(name, func(t *testing.T) {
			tally := exec.Command(os.Args[0])
			tally.Env = strings.Fields("TALLY_AS_PROGRAM=1 " + c.environment)
			tally.Stdin = strings.NewReader(c.input)
			output, err := tally.Output()
			if !strings.HasSuffix(string(output), c.want+"\n") || (err != nil) != c.fails {
				t.Errorf("got the error %v and\n%swant the ending %q, and a failure: %t", err, output, c.want, c.fails)
			}
		})
	}
}
