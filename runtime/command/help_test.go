package command

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

func TestRootHelpIsShortAndGroupedByTask(t *testing.T) {
	quiet(t)
	_, out, _ := call(t, "", "--help")
	if lines := strings.Count(out, "\n"); lines > 60 {
		t.Errorf("the help has %d lines, want at most 60:\n%s", lines, out)
	}
	for name, pattern := range map[string]string{
		"the demo is listed":               `Try Chancery:\n  demo `,
		"commands are in the order of use": `Check manifests:\n  review .*\n  check .*\n  test .*\n  replay .*\n  explain `,
		"only rare commands have no task":  `Additional Commands:\n  apiext .*\n  completion .*\n  help .*\n  kubestatus .*\n  version .*\n\n`,
	} {
		t.Run(name, func(t *testing.T) {
			if !regexp.MustCompile(pattern).MatchString(out) {
				t.Errorf("the help does not match %s:\n%s", pattern, out)
			}
		})
	}
}

func TestSettingsAreFlagsOfTheRootCommand(t *testing.T) {
	quiet(t)
	code, out, errs := call(t, "", "--zone", "eu-1a", "settings")
	if code != exitOK || !strings.Contains(out, "eu-1a") {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
}

func TestHelpGroupsSettings(t *testing.T) {
	quiet(t)
	for _, command := range []string{"serve", "entrypoint"} {
		_, out, _ := call(t, "", command, "--help")
		for want, title := range map[string]string{
			"--config file": "General", "--state-dir directory": "General", "--bind-address ip ": "Routing",
			"--drain-time duration": "Envoy", "(default 8001)": "Envoy", "--envoy-max-heap-mib int": "Client limits",
			"--ads-address ip:port": "Validation and xDS", "--require-validator  ": "Validation and xDS",
		} {
			_, section, _ := strings.Cut(out, "\n"+title+":\n")
			if section, _, _ = strings.Cut(section, "\n\n"); !strings.Contains(section, want) {
				t.Errorf("%q: group %q lacks %q:\n%s", command, title, want, section)
			}
		}
	}
}

func TestHelpIsWrappedAndListsEachFlagOnce(t *testing.T) {
	quiet(t)
	for queue := rootCommand(new(cli.Env)).Commands(); len(queue) > 0; queue = queue[1:] {
		c := queue[0]
		queue = append(queue, c.Commands()...)
		_, out, _ := call(t, "", append(strings.Fields(c.CommandPath())[1:], "--help")...)
		for line := range strings.SplitSeq(out, "\n") {
			isExample := strings.Contains(c.Example, line) // It must stay one shell command.
			if len(line) > helpWidth && !isExample {
				t.Errorf("%s has a long line: %s", c.CommandPath(), line)
			}
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			ending := " "
			if f.DefValue == "true" {
				ending = `\[`
			}
			listed := regexp.MustCompile(`(?m)^  (-\w,|   ) --`+f.Name+ending).FindAllString(out, -1)
			if !f.Hidden && len(listed) != 1 {
				t.Errorf("%s lists --%s %d times:\n%s", c.CommandPath(), f.Name, len(listed), out)
			}
		})
	}
}

func TestHelpStartsWithTheCommonFlags(t *testing.T) {
	quiet(t)
	for _, command := range []string{"check", "review"} {
		_, out, _ := call(t, "", command, "--help")
		_, common, _ := strings.Cut(out, "\nFlags:\n")
		common, _, _ = strings.Cut(common, "\n\n")
		for flag, want := range map[string]bool{"policies": true, "modules": true, "namespace": true, "envoy": true, "format": true, "helm": false} {
			if strings.Contains(common, "  --"+flag+" ") != want {
				t.Errorf("%s: --%s is listed first: %t, want %t\n%s", command, flag, !want, want, common)
			}
		}
	}
}

func TestHelpListsTheSettingsThatACommandUses(t *testing.T) {
	quiet(t)
	for _, c := range []struct {
		command, flag string
		want          int
	}{
		{"check", "envoy", 1},
		{"check", "adopt-gateway-classes", 1},
		{"check", "drain-time", 0},
		{"compile", "policies", 1},
		{"status", "health-port", 1},
		{"module push", "source-ca", 1},
		{"module verify", "module-keys", 1},
		{"policy rollback", "state-dir", 1},
		{"kubestatus", "label-selector", 1},
		{"check", "platform-namespaces", 1},
		{"serve", "platform-namespaces", 1},
		{"serve", "policy-namespaces", 0},
		{"serve", "webhook-address", 0},
		{"entrypoint", "webhook-address", 1},
		{"entrypoint", "pool", 0},
		{"proxy", "pool", 1},
		{"proxy", "policies", 0},
		{"policy sign", "policies", 0},
		{"apiext", "apiext-address", 0},
	} {
		_, out, _ := call(t, "", append(strings.Fields(c.command), "--help")...)
		if got := len(regexp.MustCompile(`(?m)^  (-\w,|   ) --`+c.flag+" ").FindAllString(out, -1)); got != c.want {
			t.Errorf("%s lists --%s %d times, want %d:\n%s", c.command, c.flag, got, c.want, out)
		}
	}
}

func TestEverySettingIsInTheHelpOfAServer(t *testing.T) {
	quiet(t)
	_, entrypoint, _ := call(t, "", "entrypoint", "--help")
	_, proxy, _ := call(t, "", "proxy", "--help")
	for _, d := range settings.Definitions() {
		if !strings.Contains(entrypoint+proxy, "\n      --"+d.FlagName()+" ") {
			t.Errorf("neither entrypoint nor proxy lists --%s", d.FlagName())
		}
	}
}

func TestHelpTablesNameExistingCommandsAndSettings(t *testing.T) {
	t.Parallel()
	root := rootCommand(new(cli.Env))
	for _, table := range []map[string]string{listedSettings, unlistedSettings} {
		for command, names := range table {
			if c, _, _ := root.Find(strings.Fields(command)); c.CommandPath() != "chancery "+command {
				t.Errorf("there is no command %q", command)
			}
			for name := range strings.FieldsSeq(names) {
				if root.Flag(name) == nil {
					t.Errorf("%s: there is no setting %q", command, name)
				}
			}
		}
	}
}

func TestFlagsThatTheHelpOmitsStillWork(t *testing.T) {
	quiet(t)
	expectCommand(t, "", "settings --policy-namespaces infra --pool internal", exitOK, "infra", "internal")
}
