package guidetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// Shell is a reader's terminal. It changes neither the directory nor the environment of the test process.
type Shell struct {
	// Dir is the working directory, which starts empty.
	Dir string
	Env []string
	// Replacer adapts files, commands and output to the test, for example to its ports.
	Replacer *strings.Replacer
	// After is called after each run of a foreground command, if it is set.
	After func(command string)
	// AfterStep is called once for each command of a guide, with the output that the guide shows, if it is set.
	AfterStep func(command, output string)

	t        *testing.T
	home     string // holds the programs and curl's settings
	guides   []*Guide
	followed []*Guide
	exitCode int
	// jobs has a function that stops each background job.
	jobs []func()
}

var (
	// Queries are repeated until their output matches, because the gateway applies changes in the background.
	query = regexp.MustCompile(`^(curl|grep|chancery status|kubectl get|kubectl wait)|--dry-run=server`)
	// These variables of the developer would change the output, or point a command at a real cluster or repository.
	foreignSetting = regexp.MustCompile(`^(CHANCERY|AMBASSADOR|KUBE|HELM|ETCD|GIT|MAKE|GOFLAGS)`)
	errorOutput    = regexp.MustCompile(`: error|Error from server`)
)

// NewShell returns a shell for the guides. programs maps further command names to their executables.
func NewShell(t *testing.T, guides []*Guide, programs map[string]string) *Shell {
	s := &Shell{t: t, guides: guides, Dir: t.TempDir(), home: t.TempDir(), Replacer: strings.NewReplacer()}
	for name, path := range programs {
		s.check(os.Symlink(path, filepath.Join(s.home, name)))
	}
	s.Env = append(slices.DeleteFunc(os.Environ(), foreignSetting.MatchString),
		"PATH="+s.home+":"+os.Getenv("PATH"), "CURL_HOME="+s.home, "LC_ALL=C", "GOWORK=off", "KUBECONFIG=/no/such",
		"CHANCERY=chancery", "CHANCERY_ENVOY="+testenv.Envoy(t), "CHANCERY_STATE_DIR="+t.TempDir(), "CHANCERY_CLUSTER_DOMAIN=cluster.local",
		"GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL="+filepath.Join(s.home, "gitconfig"))
	s.write(filepath.Join(s.home, "gitconfig"), "[user]\nname = Anna\nemail = anna@example.com\n")
	s.ConfigureCurl()
	return s
}

// ConfigureCurl sets further lines of curl's configuration file.
func (s *Shell) ConfigureCurl(lines ...string) {
	// Without a terminal, curl would print a progress meter.
	s.write(filepath.Join(s.home, ".curlrc"), "no-progress-meter\nnoproxy = *\nmax-time = 60\n"+strings.Join(lines, "\n")+"\n")
}

// Follow runs a guide after those that it needs. No guide runs twice.
func (s *Shell) Follow(g *Guide) {
	if slices.Contains(s.followed, g) {
		return
	}
	s.followed = append(s.followed, g)
	for _, name := range g.Needs {
		s.Follow(Find(s.t, s.guides, name))
	}
	if !slices.ContainsFunc(g.steps, func(each step) bool { return each.output != "" }) {
		s.t.Fatalf("%s.md has no command with output", g.Name)
	}
	s.t.Logf("following %s.md", g.Name)
	for i, each := range g.steps {
		if each.file != "" {
			s.write(filepath.Join(s.Dir, each.file), s.Replacer.Replace(each.content))
			continue
		}
		showsExitCode := i+1 < len(g.steps) && g.steps[i+1].command == "echo $?"
		s.run(s.Replacer.Replace(each.command), s.Replacer.Replace(each.output), showsExitCode)
		if s.AfterStep != nil {
			s.AfterStep(each.command, each.output)
		}
	}
}

func (s *Shell) run(command, want string, showsExitCode bool) {
	program, argument, _ := strings.Cut(command, " ")
	switch {
	case program == "cd":
		s.Dir = filepath.Join(s.Dir, argument)
	case program == "export":
		name, _, _ := strings.Cut(argument, "=")
		value := s.expect(argument+` && echo "$`+name+`"`, "...", false)
		s.Env = append(s.Env, name+"="+normalize(value))
	case command == "echo $?":
		s.expect("echo "+strconv.Itoa(s.exitCode), want, false)
	case command == "kill %1 && wait":
		s.jobs[0]()
		s.jobs = s.jobs[1:]
	case strings.HasSuffix(command, "&"):
		s.startJob(command)
	default:
		s.expect(command, want, showsExitCode)
	}
}

// expect runs a command and returns its output, which must match want.
func (s *Shell) expect(command, want string, anyExitCode bool) (got string) {
	// grep succeeds when it finds an error in a log.
	mustFail := errorOutput.MatchString(want) && !strings.HasPrefix(command, "grep ")
	var mismatch string
	// A timeout ends the goroutine, so only a deferred call can report the last attempt.
	defer func() {
		if mismatch != "" {
			s.t.Fatal(mismatch)
		}
	}()
	testenv.Eventually(s.t, command+" prints the guide's output", func() bool {
		process := s.command(command)
		output, err := process.CombinedOutput()
		got, s.exitCode = string(output), process.ProcessState.ExitCode()
		mismatch = fmt.Sprintf("$ %s\n%s\n(error: %v), want:\n%s", command, got, err, want)
		exitedAsShown := anyExitCode || (err != nil) == mustFail
		isAsShown := matches(got, want) || matches(withoutLagWarnings(got), want)
		if exitedAsShown && isAsShown {
			mismatch = ""
		}
		if s.After != nil {
			s.After(command)
		}
		return mismatch == "" || !query.MatchString(command)
	})
	return got
}

// withoutLagWarnings removes the webhook's warnings about a missing object, if the same kubectl apply has just stored an object.
// The webhook's watch can lag behind that write, for example for a Service that is followed by its route.
func withoutLagWarnings(output string) string {
	var kept strings.Builder
	hasStored := false
	for line := range strings.Lines(output) {
		isAboutMissing := func(c *snapshot.Code) bool {
			return c.Class == snapshot.Unresolved && strings.Contains(line, "["+c.ID+"]")
		}
		if hasStored && strings.HasPrefix(line, "Warning: ") && slices.ContainsFunc(snapshot.Codes(), isAboutMissing) {
			continue
		}
		hasStored = hasStored || strings.HasSuffix(line, " created\n")
		kept.WriteString(line)
	}
	return kept.String()
}

// startJob runs a command that ends in "&" until the test ends.
func (s *Shell) startJob(command string) {
	// The job stops when its input closes, which also happens if the test binary panics or is killed.
	job := s.command(command + " read line; kill $!; wait")
	job.Stderr = s.t.Output()
	input, err := job.StdinPipe()
	s.check(err)
	s.check(job.Start())
	stop := sync.OnceFunc(func() {
		s.check(input.Close())
		s.check(job.Wait())
	})
	s.jobs = append(s.jobs, stop)
	s.t.Cleanup(stop)
}

func (s *Shell) command(line string) *exec.Cmd {
	process := exec.Command("sh", "-c", line)
	process.Dir, process.Env = s.Dir, s.Env
	return process
}

// write replaces a file atomically, because a gateway may be watching it.
func (s *Shell) write(path, content string) {
	draft := filepath.Join(s.home, "draft")
	s.check(os.MkdirAll(filepath.Dir(path), 0o700))
	s.check(os.WriteFile(draft, []byte(content), 0o600))
	s.check(os.Rename(draft, path))
}

func (s *Shell) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}
