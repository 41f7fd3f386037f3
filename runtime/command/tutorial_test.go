package command

import (
	"context"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// TestMain lets shell commands and Makefiles run the test binary as "chancery".
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) != "chancery" {
		os.Exit(m.Run())
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	code := Run(ctx, os.Args, os.Stdin, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// TestTutorials follows each page in an empty directory. A code block that starts with "# NAME" is a file.
// A console block has commands with their output, in which "..." matches any text.
func TestTutorials(t *testing.T) {
	testenv.Integration(t)
	blocks, fileName := regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```"), regexp.MustCompile(`^# (\S+\.(rego|yaml))\n`)
	for name, minCommands := range map[string]int{"guides/getting-started": 10, "reference/policies": 7, "guides/policy-audit": 2, "reference/tenants": 1, "reference/wasm-modules": 11} {
		t.Run(name, func(t *testing.T) {
			page, err := os.ReadFile("../../docs/" + name + ".md")
			if err != nil {
				t.Fatal(err)
			}
			ports, commands := enterTutorial(t), 0
			for _, block := range blocks.FindAllStringSubmatch(ports.Replace(string(page)), -1) {
				if file := fileName.FindStringSubmatch(block[2]); file != nil {
					if err := os.MkdirAll(filepath.Dir(file[1]), 0o700); err != nil {
						t.Fatal(err)
					}
					if err := os.WriteFile(file[1], []byte(block[2]), 0o600); err != nil {
						t.Fatal(err)
					}
				} else if block[1] == "console" {
					for _, step := range strings.Split("\n"+block[2], "\n$ ")[1:] {
						command, output, _ := strings.Cut(step, "\n")
						runTutorialStep(t, command, strings.TrimSpace(output))
						commands++
					}
				}
			}
			if commands < minCommands {
				t.Errorf("ran %d commands, want at least %d", commands, minCommands)
			}
		})
	}
}

// enterTutorial changes to an empty directory, with chancery on the PATH. The result replaces the pages' ports with free ones.
func enterTutorial(t *testing.T) *strings.Replacer {
	quiet(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	bin, ports := t.TempDir(), porttest.Free(t, 5)
	if err := os.Symlink(self, filepath.Join(bin, "chancery")); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"PATH": bin + ":" + os.Getenv("PATH"), "CHANCERY": "chancery", "GOFLAGS": "", "GOWORK": "off", "MAKEFLAGS": "", "MAKELEVEL": "",
		"CHANCERY_ENVOY": testenv.Envoy(t), "CHANCERY_ENVOY_CONCURRENCY": "1", "CHANCERY_SHUTDOWN_GRACE": "1s",
		"CHANCERY_BIND_ADDRESS": "127.0.0.1", "CHANCERY_HEALTH_ADDRESS": "127.0.0.1", "CHANCERY_ADS_ADDRESS": "127.0.0.1:0",
		"CHANCERY_HEALTH_PORT": strconv.Itoa(ports[4]), "CHANCERY_ADMIN_PORT": strconv.Itoa(ports[2]), "CHANCERY_READY_PORT": strconv.Itoa(ports[3]),
	} {
		t.Setenv(name, value)
	}
	t.Chdir(t.TempDir())
	return strings.NewReplacer("8080", strconv.Itoa(ports[0]), "9000", strconv.Itoa(ports[1]))
}

func runTutorialStep(t *testing.T, command, want string) {
	switch program, argument, _ := strings.Cut(command, " "); {
	case program == "cd":
		t.Chdir(argument)
	case program == "curl":
		target, err := url.Parse(argument)
		if err != nil {
			t.Fatal(err)
		}
		port, _ := strconv.Atoi(target.Port())
		testenv.Eventually(t, command+" returns "+want, func() bool {
			_, body := (&served{t: t, clear: port}).get(target.Host, target.Path)
			return strings.TrimSpace(body) == want
		})
	case strings.HasSuffix(command, "&"):
		job := exec.Command("sh", "-c", "exec "+strings.TrimSuffix(command, "&"))
		job.Stderr = t.Output()
		if err := job.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			job.Process.Signal(syscall.SIGTERM)
			job.Wait()
		})
	default:
		got, err := exec.Command("sh", "-c", command).CombinedOutput()
		pattern := strings.NewReplacer(`\.\.\.`+"\n", ".*", `\.\.\.`, ".*").Replace(regexp.QuoteMeta(want))
		if !regexp.MustCompile(`(?s)^`+pattern+`\n?$`).Match(got) || (err != nil) != strings.Contains(want, ": error") {
			t.Fatalf("%s (error: %v) printed:\n%s\nwant:\n%s", command, err, got, want)
		}
	}
}
