package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/snapshot/api"
)

// NoCommand rejects the arguments of a command that only has subcommands.
func NoCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	hint := ""
	if near := c.SuggestionsFor(args[0]); len(near) > 0 {
		hint = fmt.Sprintf(", did you mean %q", strings.Join(near, `" or "`))
	}
	return Usage("unknown command %q%s; see %q", args[0], hint, c.CommandPath()+" --help")
}

// ArgRange validates the number of positional arguments. description names them in the error.
func ArgRange(minArgs, maxArgs int, description string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		switch {
		case len(args) < minArgs:
			return Usage("%s needs %s; see %q", c.Name(), description, c.CommandPath()+" --help")
		case len(args) > maxArgs && maxArgs == 0:
			return Usage("%s takes no arguments, not %q; see %q", c.Name(), args[0], c.CommandPath()+" --help")
		case len(args) > maxArgs:
			return Usage("%s takes %s; unexpected argument %q; see %q", c.Name(), description, args[maxArgs], c.CommandPath()+" --help")
		}
		return nil
	}
}

// NeedPaths is cobra's check of positional arguments for commands that take PATH...
func NeedPaths(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return Usage("%s needs at least one PATH: a file, a directory, or - for standard input; see %q", c.Name(), c.CommandPath()+" --help")
	}
	return nil
}

// SettingsHelp is the annotation of the commands that read so many settings that their help lists them by subject.
const SettingsHelp = "settings"

// AddExcludeFlag adds --exclude to a command that reads files.
func AddExcludeFlag(c *cobra.Command, patterns *[]string) {
	c.Flags().StringArrayVar(patterns, "exclude", nil, "Glob `pattern` of files and directories to ignore. Can be repeated.")
}

// TextOrJSON adds the flag --format to a command, and validates its value before RunE.
func TextOrJSON(c *cobra.Command, format *string) {
	c.Flags().StringVar(format, "format", "text", "Output `format`: text or json.")
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if *format != "text" && *format != "json" {
			return Usage(`--format %q must be "text" or "json"`, *format)
		}
		return run(c, args)
	}
}

// FlagError returns the usage error for a flag that does not parse, with a suggestion if its name is unknown.
func FlagError(c *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		var names []string
		c.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
		// In -follow, pflag reads each letter as a flag.
		name := cmp.Or(unknown.GetSpecifiedShortnames(), unknown.GetSpecifiedName())
		// "policy" is too far from "policies" for a typo.
		if hint := cmp.Or(api.DidYouMean(name, names), api.DidYouMean(strings.TrimSuffix(name, "y")+"ies", names)); hint != "" {
			err = fmt.Errorf("%w, %s", err, strings.TrimSuffix(hint, "?"))
		}
	}
	return Usage("%w; see %q", err, c.CommandPath()+" --help")
}
