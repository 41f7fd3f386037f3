package command

import (
	"strings"
	"testing"
)

// TestHelpShowsOwnFlags checks that settings do not hide a command's own flags, and that the commands that need all settings
// list them.
func TestHelpShowsOwnFlags(t *testing.T) {
	quiet(t)
	for command, all := range map[string]bool{"": false, "serve": true, "entrypoint": true, "check": false, "status": false, "policy test": false, "module run": false} {
		_, out, _ := call(t, "", append(strings.Fields(command), "--help")...)
		if strings.Contains(out, "--drain-time") != all || strings.Contains(out, `See "chancery entrypoint --help"`) == all || strings.Contains(out, "Global Flags") {
			t.Errorf("%q shows\n%s", command, out)
		}
	}
}

// The error names the extra or missing argument, and refers to the command's help.
func TestArgumentsAreNamed(t *testing.T) {
	quiet(t)
	for line, want := range map[string]string{
		"module frob":           `unknown command "frob"; see "chancery module --help"`,
		"policy tes":            `unknown command "tes", did you mean "test"; see "chancery policy --help"`,
		"kubestatus":            `kubestatus needs KIND and an optional NAME; see "chancery kubestatus --help"`,
		"kubestatus host a b":   `kubestatus takes KIND and an optional NAME; unexpected argument "b"; see "chancery kubestatus --help"`,
		"version x":             `version takes no arguments, not "x"; see "chancery version --help"`,
		"entrypoint x":          `entrypoint takes no arguments, not "x"`,
		"module crd x":          `crd takes no arguments, not "x"; see "chancery module crd --help"`,
		"policy schema index b": `schema takes one NAME; unexpected argument "b"; see "chancery policy schema --help"`,
	} {
		if code, _, errs := call(t, "", strings.Fields(line)...); code != exitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s ends with %d and prints %s, want %s", line, code, errs, want)
		}
	}
}
