package docgen

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

// CLI returns the page of the commands below root, with their own flags.
func CLI(root *cobra.Command) string {
	p := newPage("Command line", "Every command also accepts the [settings](settings.md) as flags.")
	p.block("```text\n%s\n```", root.Long)
	commands := subcommands(root)
	p.table("Command", "Purpose")
	for _, c := range commands {
		p.row("["+c.CommandPath()+"](#"+strings.ReplaceAll(c.CommandPath(), " ", "-")+")", prose(c.Short))
	}
	shared := inputFlags(commands)
	p.block("## Input flags\n\nThese flags select the [input](../guides/check.md#input-of-the-commands). Each command lists those that it takes.")
	p.flags(slices.Collect(maps.Values(shared)))
	for _, c := range commands {
		p.block("## %s", c.CommandPath())
		p.block("```text\n%s\n\n%s\n```", c.UseLine(), cmp.Or(c.Long, c.Short))
		var own []*pflag.Flag
		var names []string
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if shared[f.Name+f.Usage] != nil {
				names = append(names, "--"+f.Name)
			} else if !f.Hidden {
				own = append(own, f)
			}
		})
		p.flags(own)
		if len(names) > 0 {
			p.block("[Input flags](#input-flags): %s", inputFlagList(names, shared))
		}
		if c.HasExample() {
			p.block("```sh%s\n```", strings.ReplaceAll("\n"+c.Example, "\n  ", "\n"))
		}
	}
	return p.String()
}

func subcommands(parent *cobra.Command) (all []*cobra.Command) {
	for _, c := range parent.Commands() {
		if c.IsAvailableCommand() {
			all = append(append(all, c), subcommands(c)...)
		}
	}
	return all
}

// inputFlags returns the flags that at least five commands share, by their name and usage.
func inputFlags(commands []*cobra.Command) map[string]*pflag.Flag {
	shared, uses := map[string]*pflag.Flag{}, map[string]int{}
	for _, c := range commands {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			key := f.Name + f.Usage
			uses[key]++
			if uses[key] >= 5 && f.Name != "format" {
				shared[key] = f
			}
		})
	}
	return shared
}

// inputFlagList lists the names, or the other shared flags if those are fewer.
func inputFlagList(names []string, shared map[string]*pflag.Flag) string {
	var others []string
	for _, f := range shared {
		if !slices.Contains(names, "--"+f.Name) {
			others = append(others, "--"+f.Name)
		}
	}
	slices.Sort(others)
	switch {
	case len(others) == 0:
		return "all"
	case len(others) < len(names):
		return "all except " + code(others...)
	}
	return code(names...)
}

func (p *page) flags(flags []*pflag.Flag) {
	if len(flags) > 0 {
		p.table("Flag", "Value", "Default", "Description")
	}
	slices.SortFunc(flags, func(a, b *pflag.Flag) int { return cmp.Compare(a.Name, b.Name) })
	for _, f := range flags {
		p.flag(f)
	}
}

func (p *page) flag(f *pflag.Flag) {
	short, preset := "", f.DefValue
	if f.Shorthand != "" {
		short = "-" + f.Shorthand
	}
	if slices.Contains([]string{"false", "[]"}, preset) {
		preset = ""
	}
	value, usage := pflag.UnquoteUsage(f)
	p.row(code(short, "--"+f.Name), value, code(preset), prose(usage))
}

// Settings returns the page of settings.
func Settings() string {
	p := newPage("Settings", "Each setting is read from the first of these sources that sets it:\n\n"+
		"1. The flag, such as `--drain-time 30s`. A repeated flag adds to a list, and is otherwise an error. Turn a boolean off with `--validator=false`.\n"+
		"2. Its environment variable, such as `CHANCERY_DRAIN_TIME`. An empty variable is ignored.\n"+
		"3. The other variables in the table, most of which are [Emissary's](../guides/emissary-migration.md#environment-variables).\n"+
		"4. The key, such as `drain-time: 30s`, in `./"+settings.File+"` or in the file that `--config` or `CHANCERY_CONFIG` names.\n"+
		"   Commands that run no gateway [ignore some keys of a file that you did not name](../guides/check.md#keep-the-options-in-a-file).\n"+
		"   A setting of type `list` also accepts a YAML list there, such as `policies: [guardrails, labels]`.\n\n"+
		"`chancery settings` prints each effective value and its source. "+
		"In a pull request, the edit of a setting that decides access, rules or tenancy "+
		"[needs an approval](../guides/review.md#chancerys-own-settings).")
	for _, group := range settings.Groups() {
		p.block("## %s", group.Title)
		p.table("Setting", "Value", "Default", "Description", "Other variables", "Decides")
		for _, d := range group.Settings {
			preset := code(d.Default)
			if d.Name == "state-dir" { // The default depends on the machine.
				preset = "`chancery` in the user's cache directory"
			}
			var variables []string
			for _, v := range d.Environment {
				variables = append(variables, v.Name)
			}
			decides := string(d.Mark())
			if d.Mark() == settings.Harmless {
				decides = ""
			}
			p.row(code(d.Name), d.Type(), preset, prose(d.Usage), code(variables...), decides)
		}
	}
	return p.String()
}
